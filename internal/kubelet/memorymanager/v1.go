package memorymanager

import (
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// v1 has the machine state and the memory blocks of each container. Kubelet 1.37 still writes it, as the part of v3 that is
// for older kubelets.
type v1 struct {
	PolicyName   string            `json:"policyName"`
	MachineState Nodes             `json:"machineState"`
	Entries      Containers        `json:"entries,omitempty"`
	Checksum     checksum.Checksum `json:"checksum"`
}

var versionV1 = format.Plain(format.About{
	Name:  "v1",
	Title: "memory of the NUMA nodes, and blocks by pod and container",
	Shape: `{"policyName":"Static","machineState":{"0":{"numberOfAssignments":1,"memoryMap":{"memory":{"total":B,` +
		`"systemReserved":B,"allocatable":B,"reserved":B,"free":B}},"cells":[0]}},` +
		`"entries":{POD:{CONTAINER:[{"numaAffinity":[0],"type":"memory","size":B}]}},"checksum":N}`,
	Source: "pkg/kubelet/cm/memorymanager/state of Kubernetes 1.29 (MemoryManagerCheckpoint), 1.36 (MemoryManagerCheckpointV1)",
}, types, format.Sum{Field: "checksum", Names: []string{plain, asV1}}, func() format.Document[State] {
	return &v1{MachineState: Nodes{}, Entries: Containers{}}
})

func (d *v1) Content() *State {
	return &State{PolicyName: d.PolicyName, MachineState: d.MachineState, Entries: d.Entries}
}

func (d *v1) Write(s *State) error {
	d.PolicyName = s.PolicyName
	d.MachineState = collections.EmptyIfNil(s.MachineState)
	d.Entries = collections.EmptyIfNil(s.Entries)
	return nil
}
