package memorymanager

import (
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// v3 contains the state twice: as the members of v1 for older kubelets, and in full as JSON in the string Data. Newer
// kubelets use only Data, which is decoded into whole.
type v3 struct {
	v1
	Data         string            `json:"data"`
	DataChecksum checksum.Checksum `json:"dataChecksum"`

	whole v3Data
}

type v3Data struct {
	PolicyName   string     `json:"policyName"`
	MachineState Nodes      `json:"machineState"`
	Entries      Containers `json:"entries,omitempty"`
	PodEntries   Pods       `json:"podEntries,omitempty"`
}

var versionV3 = format.InHalves(format.About{
	Name:  "v3",
	Title: "memory/v1, and beside it the whole state as a JSON string",
	Shape: `{"policyName":…,"machineState":…,"entries":…,"checksum":N,` +
		`"data":"{\"policyName\":…,\"machineState\":…,\"entries\":…,\"podEntries\":…}","dataChecksum":N}`,
	Source: "pkg/kubelet/cm/memorymanager/state of Kubernetes 1.37 (MemoryManagerCheckpoint)",
}, versionV1, "memory manager", func() format.Halves[State] {
	return &v3{
		v1:    v1{MachineState: Nodes{}, Entries: Containers{}},
		whole: v3Data{MachineState: Nodes{}, Entries: Containers{}, PodEntries: Pods{}},
	}
})

// Legacy returns the part of the file that older kubelets read.
func (d *v3) Legacy() format.Document[State] { return &d.v1 }

// Inner returns the string that contains the embedded JSON, and the value that this JSON is decoded into.
func (d *v3) Inner() (*string, any) { return &d.Data, &d.whole }

// Content returns the state in the embedded JSON, which is complete. It ignores the copy for older kubelets.
func (d *v3) Content() *State {
	s := State(d.whole)
	return &s
}

// Write stores s twice: in full for the embedded JSON, and in the members of v1 for older kubelets.
func (d *v3) Write(s *State) error {
	d.whole = v3Data{s.PolicyName, collections.EmptyIfNil(s.MachineState), s.Entries, s.PodEntries}
	return d.v1.Write(s)
}
