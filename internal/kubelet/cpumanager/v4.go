package cpumanager

import (
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// v4 contains the state twice: as the members of v2 for older kubelets, and in full as JSON in the string Data. Newer
// kubelets use only Data, which is decoded into whole.
type v4 struct {
	v2
	Data         string            `json:"data"`
	DataChecksum checksum.Checksum `json:"dataChecksum"`

	whole v4Data
}

type v4Data struct {
	PolicyName    string                         `json:"policyName"`
	DefaultCPUSet string                         `json:"defaultCpuSet"`
	Entries       map[string]map[string]string   `json:"entries,omitempty"`
	PodEntries    podSets                        `json:"podEntries,omitempty"`
	Baselines     map[string]map[string]baseline `json:"baselines,omitempty"`
}

// baseline is the cpuset that a container had before it was resized.
type baseline struct {
	Baseline string `json:"baseline"`
}

var versionV4 = format.InHalves(format.About{
	Name:  "v4",
	Title: "cpu/v2, and beside it the whole state as a JSON string",
	Shape: `{"policyName":…,"defaultCpuSet":…,"entries":…,"checksum":N,"data":"{\"policyName\":…,\"defaultCpuSet\":…,` +
		`\"entries\":…,\"podEntries\":…,\"baselines\":{POD:{CONTAINER:{\"baseline\":\"1-3\"}}}}","dataChecksum":N}`,
	Source: "pkg/kubelet/cm/cpumanager/state of Kubernetes 1.37 (CPUManagerCheckpoint)",
}, versionV2, "cpu manager", func() format.Halves[State] {
	return &v4{
		v2: v2{Entries: map[string]map[string]string{}},
		whole: v4Data{
			Entries: map[string]map[string]string{}, PodEntries: podSets{}, Baselines: map[string]map[string]baseline{},
		},
	}
})

// Legacy returns the part of the file that older kubelets read.
func (d *v4) Legacy() format.Document[State] { return &d.v2 }

// Inner returns the string that contains the embedded JSON, and the value that this JSON is decoded into.
func (d *v4) Inner() (*string, any) { return &d.Data, &d.whole }

// Content returns the state in the embedded JSON, which is complete. It ignores the copy for older kubelets.
func (d *v4) Content() *State { return d.whole.content() }

// Write stores s twice: in the members of v2 for older kubelets, and in full for the embedded JSON.
func (d *v4) Write(s *State) error {
	d.v2.Write(s) // never fails
	return d.whole.write(s)
}

func (d *v4Data) content() *State {
	return &State{
		PolicyName:    d.PolicyName,
		DefaultCPUSet: d.DefaultCPUSet,
		Entries:       d.Entries,
		PodEntries:    d.PodEntries.lists(),
		Baselines:     collections.MapValues(d.Baselines, listsOfBaselines),
	}
}

// listsOfBaselines returns the baseline cpusets of one pod's containers as plain strings.
func listsOfBaselines(containers map[string]baseline) map[string]string {
	return collections.MapValues(containers, func(b baseline) string { return b.Baseline })
}

// baselinesOfLists wraps the baseline cpusets of one pod's containers in the struct that the file stores.
func baselinesOfLists(containers map[string]string) map[string]baseline {
	return collections.MapValues(containers, func(list string) baseline { return baseline{list} })
}

func (d *v4Data) write(s *State) (err error) {
	d.PolicyName = s.PolicyName
	d.DefaultCPUSet = s.DefaultCPUSet
	d.Entries = s.Entries
	d.Baselines = collections.MapValues(s.Baselines, baselinesOfLists)
	d.PodEntries, err = podSetsOf(s.PodEntries)
	return err
}
