package report

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// Pages that a person has read: of files that real kubelets wrote, that people pasted
// into public threads, or that were broken as people and disks break them.
func TestExplain(t *testing.T) {
	replace := func(old, now string) func([]byte) []byte {
		return func(b []byte) []byte { return bytes.Replace(b, []byte(old), []byte(now), 1) }
	}
	pods := "kubelets/cpu/1.29/static-3pods.json"
	tests := []struct {
		name, path string
		edit       func([]byte) []byte
	}{
		{"three pods", "kubelets/cpu/1.37/static-3pods.json", nil},
		{"pod-level CPUs", "kubelets/cpu/1.37/static-pod-level+PLRM.json", nil},
		{"by container ID", "kubelets/cpu/1.13/v1-static-1ctr-unknown.json", nil},
		{"no checksum", "edited/cpu-no-checksum.json", nil},
		{"comments", "edited/cpu-comment.json", nil},
		{"pasted and edited", "edited/memory-renamed-key.json", nil},
		{"memory over two NUMA nodes", "kubelets/memory/1.37/static-cross-numa.json", nil},
		{"devices", "kubelets/device/1.29/2resources-numa.json", nil},
		{"claims", "kubelets/dra/1.35/2claims.json", nil},
		{"old claims", "kubelets/dra/1.30/2claims.json", nil},
		{"allocated resources", "kubelets/allocated/1.35/pod-level.json", nil},
		{"a CPU added", pods, replace(`"worker":"8,10,12"`, `"worker":"8-12"`)},
		{"a pod renamed", pods, replace("39e8f42e", "59e8f42e")},
		{"an entry added", pods, replace(`"entries":{`, `"entries":{"11111111-2222-3333-4444-555555555555":{"app":"0"},`)},
		{"two edits", pods, func(b []byte) []byte {
			return replace(`"app":"2-3"`, `"app":"0,7"`)(replace(`"worker":"8,10,12"`, `"worker":"1"`)(b))
		}},
		{"truncated", pods, func(b []byte) []byte { return b[:270] }},
		{"empty", pods, func([]byte) []byte { return nil }},
		{"NUL bytes", pods, func(b []byte) []byte { return append(b[:200:200], make([]byte, len(b)-200)...) }},
		{"more memory", "kubelets/memory/1.29/static-1numa-1pod.json", replace(`"size":`, `"size":1`)},
		{"another limit", "kubelets/allocated/1.35/pod-level.json", replace("500m", "600m")},
		{"one half edited", "kubelets/cpu/1.37/static-3pods.json", replace(`\"sidecar\":\"4\"`, `\"sidecar\":\"5\"`)},
	}
	var all strings.Builder
	for _, tt := range tests {
		f := judged(t, tt.path)
		if tt.edit != nil {
			blob, err := os.ReadFile(corpus + tt.path)
			if err != nil {
				t.Fatal(err)
			}
			blob = tt.edit(blob)
			f.Verdict = kubelet.Judge(blob, kubelet.Options{FileName: f.Name})
			f.explain(blob)
		}
		fmt.Fprintf(&all, "==== %s\n%s\n", tt.name, explained(t, f, Options{Pod: func(uid string) string {
			return map[string]string{"39e8f42e-c31c-5523-b94a-280a7aa13c19": "prod/dpdk-7x"}[uid]
		}}))
	}
	golden(t, "explain.txt", all.String())
}

func TestExplainWithoutBytes(t *testing.T) {
	for _, tt := range []struct {
		file File
		want string
	}{
		{File{Name: "/x", Verdict: kubelet.Verdict{State: kubelet.StateMissing}}, "/x does not exist.\n  next "},
		{File{Name: "-", Verdict: kubelet.Verdict{State: kubelet.StateUnreadable}, Failure: &Failure{"too-large", "is too large"}},
			"standard input is too large.\n  next "},
	} {
		if got := explained(t, tt.file, Options{}); !strings.HasPrefix(got, tt.want) {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}
