package cpualloc

import (
	"testing"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

func TestCoresMistakenForFree(t *testing.T) {
	cores := []machine.Core{{Threads: []int{0, 1}}, {Threads: []int{2, 3}}, {Threads: []int{4}}, {Threads: []int{5}}}
	hybrid := NewTopology(&machine.Machine{CPUs: 6, Sockets: 1, Nodes: []machine.Node{{Cores: cores}}})
	for _, tt := range []struct{ release, reserved, want string }{
		{"1.37", "1", "0-1"}, {"1.29", "0-2", "2-3"}, {"1.37", "0-1", ""}, {"1.37", "4", ""}, {"1.38", "1", ""},
	} {
		selector, reserved := hybrid.Selector(tt.release, nil), cpulist.Of(tt.reserved)
		if got := selector.CoresMistakenForFree(reserved, hybrid.CPUs).String(); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
		free := cpuset.New(hybrid.CPUs.Minus(reserved)...)
		if taken, err := selector.Select(free, 2, 0); err != nil || taken.IsSubsetOf(free) != (tt.want == "") {
			t.Errorf("%+v: a container gets %s, %v", tt, taken, err)
		}
	}
}
