package host

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// The limit is on one pod, not on the list.
func TestLargePodList(t *testing.T) {
	effort.Long(t)
	var list strings.Builder
	count := 0
	for list.WriteString(`{"items":[{}`); list.Len() <= input.MaxSize; count++ {
		fmt.Fprintf(&list, `,{"spec":"%s","metadata":{"uid":"%d"}}`, strings.Repeat("x", 1<<16), count)
	}
	if pods, err := parsePods(strings.NewReader(list.String()+"]}"), maxPodSpecs); err != nil || len(pods.names) != count {
		t.Errorf("want the names of %d pods; error %v", count, err)
	}
	if _, err := parsePods(strings.NewReader(`{"items":["`+strings.Repeat("x", maxPodSize)+`"]}`), maxPodSpecs); !strings.Contains(fmt.Sprint(err), "too large") {
		t.Error(err)
	}
}

const twoNodes = `{"items":[
{"metadata":{"uid":"a"},"spec":{"nodeName":"one","containers":[{"name":"c","resources":{"limits":{"cpu":"1"}}}]}},
{"metadata":{"uid":"b"},"spec":{"nodeName":"one","containers":[{"name":"c","resources":{"limits":{"cpu":"2"}}}]}},
{"metadata":{"uid":"c"},"spec":{"nodeName":"two","containers":[{"name":"c","resources":{"limits":{"cpu":"1"}}}]}},
{"metadata":{"uid":"d"},"spec":{"nodeName":"two","containers":[{"name":"c","resources":{"limits":{"cpu":"many"}}}]}}]}`

func TestEachNodeGetsItsPods(t *testing.T) {
	list, err := parsePods(strings.NewReader(twoNodes), maxPodSpecs)
	if err != nil || len(list.names) != 4 {
		t.Fatalf("want four names; error %v", err)
	}
	for _, c := range []struct {
		host  string
		known map[string]bool
		want  string
	}{
		{"two", nil, "c:1 "},
		{"two", map[string]bool{"a": true, "gone": true}, "a:1 b:2 "},
		{"two", map[string]bool{"of another cluster": true}, ""},
	} {
		got := ""
		for _, spec := range list.specsOfNode(c.host, c.known) {
			got += fmt.Sprintf("%s:%s ", spec.UID, spec.Containers[0].Resources.Requests["cpu"])
		}
		if got != c.want {
			t.Errorf("host %s that knows %v: pods %q, want %q", c.host, c.known, got, c.want)
		}
	}
}

func TestTooManySpecsLeaveNames(t *testing.T) {
	list, err := parsePods(strings.NewReader(twoNodes), 2000)
	if err != nil || len(list.names) != 4 || len(list.specs) != 0 || !list.specsDropped {
		t.Errorf("got %+v, %v; want four names and no specs", list, err)
	}
}

func FuzzPodList(f *testing.F) {
	for _, seed := range []string{`{"items":[{"metadata":{"uid":"a"}}],"kind":"List"}`, `{"items":[{}`, `{}{}`, ``, twoNodes} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		isJSON := strings.HasPrefix(text, "{")
		if _, err := parsePods(strings.NewReader(text), 2000); err == nil && isJSON && !json.Valid([]byte(text)) {
			t.Error("invalid JSON is accepted")
		}
	})
}
