package cpumanager

import (
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// v2 keys its entries by pod UID and container name. Kubelet 1.37 writes it still,
// as the older half of v4.
type v2 struct {
	PolicyName    string                       `json:"policyName"`
	DefaultCPUSet string                       `json:"defaultCpuSet"`
	Entries       map[string]map[string]string `json:"entries,omitempty"`
	Checksum      checksum.Checksum            `json:"checksum"`
}

var versionV2 = format.Plain(format.About{
	Name:   "v2",
	Title:  "CPU assignments by pod and container",
	Shape:  `{"policyName":"static","defaultCpuSet":"0,4-7","entries":{POD:{CONTAINER:"1-3"}},"checksum":N}`,
	Source: "pkg/kubelet/cm/cpumanager/state of Kubernetes 1.29 (CPUManagerCheckpoint), 1.36 (CPUManagerCheckpointV2)",
}, types, format.Sum{Field: "checksum", Names: []string{plain, asV2}}, func() format.Document[State] {
	return &v2{Entries: map[string]map[string]string{}}
})

func (d *v2) Content() *State {
	return &State{PolicyName: d.PolicyName, DefaultCPUSet: d.DefaultCPUSet, Entries: d.Entries}
}

func (d *v2) Write(s *State) error {
	d.PolicyName = s.PolicyName
	d.DefaultCPUSet = s.DefaultCPUSet
	d.Entries = collections.EmptyIfNil(s.Entries)
	return nil
}
