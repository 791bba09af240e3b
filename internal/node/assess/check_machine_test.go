package assess

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestChangedMachineIsDescribed(t *testing.T) {
	wantCheckedNodes(t, []checkedNode{
		{title: "SMT turned off",
			tree:    func(n *fakenode.Node) { n.Offline[15] = true },
			seen:    func(n *node.Snapshot) { n.Machine.NoSMT = true },
			outcome: Bad, says: []string{"(SMT) is turned off"}},
		{title: "one NUMA node grows, and the other shrinks",
			tree:    func(n *fakenode.Node) { n.MemoryKiB[0] += 4; n.MemoryKiB[1] -= 8 },
			outcome: Bad, says: []string{"\nNUMA node 0 has 4 KiB more memory than before\n", "\nNUMA node 1 has 8 KiB less memory than before\n"}},
		{title: "too many changes to list",
			tree:    func(n *fakenode.Node) { n.MemoryKiB[0] += 4; n.MemoryKiB[1] -= 8; n.Hugepages[0] = 2048 },
			outcome: Bad, says: []string{"the memory of the NUMA nodes has changed"}, omits: []string{"than before"}},
		{title: "hugepages of pods are gone",
			tree:    func(n *fakenode.Node) { n.Hugepages[0] = 128 },
			outcome: Bad, says: []string{"if the node gets these hugepages back"}},
		{title: "reserved memory moved to another NUMA node",
			tree:    func(n *fakenode.Node) { n.Config["reservedMemory"] = []any{fakenode.ReservedMemory(0, "2Gi")} },
			outcome: Bad, says: []string{"reservedMemory of NUMA node 0 changed from 1Gi to 2Gi"}},
	})
}

func TestEvictionIsInDoubtOnlyIfPodsGetLessRoom(t *testing.T) {
	withoutMemoryManager := func(pods func(*fakenode.Node), reserved string) func(*fakenode.Node) {
		return func(n *fakenode.Node) {
			pods(n)
			n.TurnOffMemoryManager()
			n.Files[fakenode.MemoryFile] = n.Recorded("memory/1.37/created-at-start-None")
			n.Config["kubeReserved"] = map[string]any{"memory": reserved}
		}
	}
	littleIsFree := func(n *node.Snapshot) { n.UnusedMemory = 1 << 30 }
	reserveMore := host.Options{Settings: []string{"kubeReserved.memory=30Gi"}}
	running := (*fakenode.Node).StartContainers
	wantCheckedNodes(t, []checkedNode{
		{title: "a larger reservation", tree: withoutMemoryManager(running, "2Gi"), seen: littleIsFree, ask: reserveMore,
			outcome: Unknown, says: []string{"their current use is not known"}},
		{title: "the same reservation", tree: withoutMemoryManager(running, "30Gi"), seen: littleIsFree, outcome: Good},
		{title: "no pod runs", tree: withoutMemoryManager(endAllContainers, "2Gi"), seen: littleIsFree, ask: reserveMore, outcome: Good},
		{title: "pods that lose their CPUs need no further doubt",
			tree: func(n *fakenode.Node) { withoutMemoryManager(running, "2Gi")(n); delete(n.Files, fakenode.CPUFile) },
			seen: littleIsFree, ask: reserveMore, outcome: Bad, omits: []string{"unknown: "}},
		{title: "a kubelet that does not start evicts nothing",
			tree: func(n *fakenode.Node) { withoutMemoryManager(running, "2Gi")(n); n.Offline[15] = true },
			seen: littleIsFree, ask: reserveMore, outcome: Bad, omits: []string{"unknown: "}},
	})
}
