package host

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
)

// The limit is on one pod, not on the list.
func TestLargePodList(t *testing.T) {
	var list strings.Builder
	count := 0
	for list.WriteString(`{"items":[{}`); list.Len() <= input.MaxSize; count++ {
		fmt.Fprintf(&list, `,{"spec":"%s","metadata":{"uid":"%d"}}`, strings.Repeat("x", 1<<16), count)
	}
	pods := map[string]node.Pod{}
	if err := parsePods(strings.NewReader(list.String()+"]}"), pods); err != nil || len(pods) != count {
		t.Errorf("%d of %d pods, %v", len(pods), count, err)
	}
	if err := parsePods(strings.NewReader(`{"items":["`+strings.Repeat("x", maxPodSize)+`"]}`), pods); !strings.Contains(fmt.Sprint(err), "too large") {
		t.Error(err)
	}
}

func FuzzPodList(f *testing.F) {
	for _, seed := range []string{`{"items":[{"metadata":{"uid":"a"}}],"kind":"List"}`, `{"items":[{}`, `{}{}`, ``} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if parsePods(strings.NewReader(text), map[string]node.Pod{}) == nil && !json.Valid([]byte(text)) {
			t.Error("invalid JSON is accepted")
		}
	})
}
