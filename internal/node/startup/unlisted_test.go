package startup_test

import (
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// What is wrong in a file that the kubelet takes all the same is said of the node as well.
func TestSharedCPUs(t *testing.T) {
	n := newNode(t)
	n.cpu.Entries["p2"] = map[string]string{"a": "9"}
	q := n.input()
	a := startOne(t, q)
	report := reportOf(t, q)
	if f := report.Findings; !a.Starts || len(f) != 1 || f[0].Code != "cpu-held-twice" || f[0].Severity != kubelet.SeverityWarning {
		t.Errorf("got starts=%t and %+v, want a start with only the warning cpu-held-twice", a.Starts, f)
	}
	p := problem.Find(q, a)
	if len(p) != 1 || p[0].Stops || len(p[0].Pods) != 2 {
		t.Errorf("got %+v, want one problem of 2 pods that does not stop the kubelet", p)
	}
}
