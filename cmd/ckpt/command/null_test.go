package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// The memory file's machineState is a tree of pointers, so a null in it decodes, and can have a valid checksum.
func TestNullInMachineState(t *testing.T) {
	nulls := map[string]func(kubelet.NUMANodes){
		"NUMA node":  func(nodes kubelet.NUMANodes) { nodes[0] = nil },
		"memory map": func(nodes kubelet.NUMANodes) { nodes[0].MemoryMap = nil },
	}
	troubles := map[string]func(*fakenode.Node){
		"no other fault":    func(*fakenode.Node) {},
		"wrong reservation": func(n *fakenode.Node) { n.Config["reservedMemory"] = []any{fakenode.ReservedMemory(0, "1Gi")} },
		"no /sys":           func(n *fakenode.Node) { n.NoSys = true },
	}
	for place, setNull := range effort.FewOf(1, nulls) {
		for trouble, cause := range troubles {
			t.Run(place+", "+trouble, func(t *testing.T) {
				t.Parallel()
				n, dir := newFakeNode(t), t.TempDir()
				st, _, err := kubelet.ReadMemory(n.Files[fakenode.MemoryFile])
				if err != nil {
					t.Fatal(err)
				}
				setNull(st.MachineState)
				n.Encode(fakenode.MemoryFile, st)
				cause(n)
				n.Write(dir)
				for _, command := range []string{"verify", "explain", "fix --dry-run"} {
					code, out, errs := run(0, nil, append(strings.Fields(command), "--root", dir)...)
					if code != exitBad && code != exitUndecided {
						t.Errorf("%s ends with %d, want a bad or unknown answer:\n%s%s", command, code, out, errs)
					}
				}
			})
		}
	}
}
