package cpumanager

import (
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// v1 keys its entries by container ID.
type v1 struct {
	PolicyName    string            `json:"policyName"`
	DefaultCPUSet string            `json:"defaultCpuSet"`
	Entries       map[string]string `json:"entries,omitempty"`
	Checksum      checksum.Checksum `json:"checksum"`
}

var versionV1 = format.Plain(format.About{
	Name:   "v1",
	Title:  "CPU assignments by container ID",
	Shape:  `{"policyName":"static","defaultCpuSet":"0,4-7","entries":{CONTAINER-ID:"1-3"},"checksum":N}`,
	Source: "pkg/kubelet/cm/cpumanager/state of Kubernetes 1.13 (CPUManagerCheckpoint), 1.36 (CPUManagerCheckpointV1)",
}, types, format.Sum{Field: "checksum", Names: []string{plain}}, func() format.Document[State] {
	return &v1{Entries: map[string]string{}}
})

func (d *v1) Content() *State {
	// A v1 file keys its entries by container ID, and a State keeps such entries in Containers.
	return &State{PolicyName: d.PolicyName, DefaultCPUSet: d.DefaultCPUSet, Containers: d.Entries}
}

func (d *v1) Write(s *State) error {
	d.PolicyName = s.PolicyName
	d.DefaultCPUSet = s.DefaultCPUSet
	// A v1 file keys its entries by container ID, and a State keeps such entries in Containers.
	d.Entries = collections.EmptyIfNil(s.Containers)
	return nil
}
