package memorymanager

import (
	"maps"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// v2 adds pod-level memory, which the containers of a pod share.
type v2 struct {
	PolicyName   string            `json:"policyName"`
	MachineState Nodes             `json:"machineState"`
	Entries      Containers        `json:"entries,omitempty"`
	PodEntries   Pods              `json:"podEntries,omitempty"`
	Checksum     checksum.Checksum `json:"checksum"`
}

var versionV2 = format.Plain(format.About{
	Name:  "v2",
	Title: "memory of the NUMA nodes, and blocks by container and by pod",
	Shape: `{"policyName":…,"machineState":…,"entries":…,` +
		`"podEntries":{POD:{"memoryBlocks":[{"numaAffinity":[0],"type":"memory","size":B}]}},"checksum":N}`,
	Source: "pkg/kubelet/cm/memorymanager/state of Kubernetes 1.36 (MemoryManagerCheckpoint), 1.37 (MemoryManagerCheckpointV2)",
}, types, format.Sum{Field: "checksum", Names: []string{plain}}, func() format.Document[State] {
	return &v2{MachineState: Nodes{}, Entries: Containers{}, PodEntries: Pods{}}
})

func (d *v2) Content() *State {
	return &State{PolicyName: d.PolicyName, MachineState: d.MachineState, Entries: d.Entries, PodEntries: d.PodEntries}
}

func (d *v2) Write(s *State) error {
	d.PolicyName = s.PolicyName
	d.MachineState = collections.EmptyIfNil(s.MachineState)
	d.Entries = collections.EmptyIfNil(s.Entries)
	d.PodEntries = collections.EmptyIfNil(s.PodEntries)
	return nil
}

// Others yields other Go values from which a kubelet may have computed the checksum, each with a description of the
// difference. If a pod has no memory blocks, the file omits its list, and the list is decoded as nil. The kubelet that
// wrote the file may have had an empty list instead, which gives another checksum.
func (d *v2) Others(yield func(any, string) bool) {
	var blockless []string
	for _, pod := range sorted.Keys(d.PodEntries) {
		if d.PodEntries[pod].MemoryBlocks == nil {
			blockless = append(blockless, pod)
		}
	}
	// Any of these pods may have had the empty list, so try each subset of them. Bit i of subset selects blockless[i].
	const maxPods = 8 // each further pod doubles the number of subsets
	blockless = blockless[:min(len(blockless), maxPods)]
	for subset := 1; subset < 1<<len(blockless); subset++ {
		variant := *d
		variant.PodEntries = maps.Clone(d.PodEntries)
		for i, pod := range blockless {
			if subset&(1<<i) != 0 {
				variant.PodEntries[pod] = Pod{[]Block{}}
			}
		}
		if !yield(&variant, "the checksum covers an empty list for a pod without memory blocks, but the file leaves the list out") {
			return
		}
	}
}
