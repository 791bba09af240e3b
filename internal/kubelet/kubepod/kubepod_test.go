package kubepod

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// lists returns the PodLists that kubelets wrote.
func lists(t testing.TB) map[string][]byte {
	files, _ := filepath.Glob("../../../testdata/kubelets/allocated/1.38/*.json")
	all := map[string][]byte{}
	for _, file := range files {
		blob, err := os.ReadFile(file)
		var outer struct{ Data string }
		var inner struct{ PodList []byte }
		if err != nil || json.Unmarshal(blob, &outer) != nil || json.Unmarshal([]byte(outer.Data), &inner) != nil {
			t.Fatal(file, err)
		}
		all[filepath.Base(file)] = inner.PodList
	}
	if len(all) < 40 {
		t.Fatalf("%d files", len(all))
	}
	return all
}

// What is read is written as a kubelet wrote it.
func TestThereAndBack(t *testing.T) {
	for name, list := range lists(t) {
		pods, err := Pods(list)
		if err != nil || !bytes.Equal(Encode(pods), list) {
			t.Errorf("%s: %v, or written in another way", name, err)
		}
	}
}

func TestJSON(t *testing.T) {
	pods, err := Pods(lists(t)["pod-web.json"])
	if err != nil {
		t.Fatal(err)
	}
	const secret = "s3cr3t-in-plain"
	shown, hidden := string(pods[0].JSON("")), string(pods[0].JSON("(hidden)"))
	for _, want := range []string{`{"metadata":{"name":"web-7d9c5b6f4-x2k8p","namespace":"default","uid":"922acc1f`, `"env":[{"name":"DB_HOST","value":"db.example.com"},`,
		secret, `"httpGet":{"path":"/healthz","port":8080,`, `"limits":{"cpu":"1","memory":"2Gi"}`} {
		if !strings.Contains(shown, want) {
			t.Errorf("no %s in %s", want, shown)
		}
	}
	if strings.Contains(hidden, secret) || !strings.Contains(hidden, `{"name":"DB_PASSWORD","value":"(hidden)"}`) || !strings.Contains(hidden, `"args":"(hidden)"`) || !json.Valid([]byte(hidden)) {
		t.Errorf("hidden: %s", hidden)
	}
}

func TestTooLarge(t *testing.T) {
	effort.Long(t)
	if _, err := Pods(bytes.Repeat([]byte{0x12, 0}, maxMembers+1)); err != ErrTooLarge {
		t.Error(err)
	}
}

// Any bytes have an answer, and what is accepted is written so that it is read again.
func FuzzPods(f *testing.F) {
	for _, list := range lists(f) {
		if len(list) < 2000 {
			f.Add(list)
		}
	}
	f.Fuzz(func(t *testing.T, list []byte) {
		pods, err := Pods(list)
		if err != nil {
			return
		}
		again, err := Pods(Encode(pods))
		if err != nil || len(again) != len(pods) {
			t.Fatalf("%d pods, then %d, %v", len(pods), len(again), err)
		}
		for i := range pods {
			if a, b := pods[i].JSON(""), again[i].JSON(""); !bytes.Equal(a, b) || !json.Valid(a) {
				t.Errorf("got\n%s\nwant the same valid JSON as before:\n%s", b, a)
			}
		}
	})
}
