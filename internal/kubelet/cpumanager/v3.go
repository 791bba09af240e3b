package cpumanager

import (
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/text/oldjson"
)

// v3 adds pod-level CPUs, which the containers of a pod share.
type v3 struct {
	PolicyName    string                       `json:"policyName"`
	DefaultCPUSet string                       `json:"defaultCpuSet"`
	Entries       map[string]map[string]string `json:"entries,omitempty"`
	PodEntries    podSets                      `json:"podEntries,omitempty"`
	Checksum      checksum.Checksum            `json:"checksum"`
}

var versionV3 = format.Plain(format.About{
	Name:  "v3",
	Title: "CPU assignments by pod and container, and of whole pods",
	Shape: `{"policyName":"static","defaultCpuSet":"0,4-7","entries":{POD:{CONTAINER:"1-3"}},` +
		`"podEntries":{POD:{"cpuSet":"1-3"}},"checksum":N}`,
	Source: "pkg/kubelet/cm/cpumanager/state of Kubernetes 1.36 (CPUManagerCheckpoint), 1.37 (CPUManagerCheckpointV3)",
}, types, format.Sum{Field: "checksum", Names: []string{plain, asV3}}, func() format.Document[State] {
	return &v3{Entries: map[string]map[string]string{}, PodEntries: podSets{}}
})

func (d *v3) Content() *State {
	return &State{PolicyName: d.PolicyName, DefaultCPUSet: d.DefaultCPUSet, Entries: d.Entries, PodEntries: d.PodEntries.lists()}
}

func (d *v3) Write(s *State) (err error) {
	d.PolicyName = s.PolicyName
	d.DefaultCPUSet = s.DefaultCPUSet
	d.Entries = collections.EmptyIfNil(s.Entries)
	d.PodEntries, err = podSetsOf(s.PodEntries)
	return err
}

type podSets map[string]podSet

// podSet has the CPUs of a whole pod. The checksum covers them as a cpuset.CPUSet, but the file has them as a string such as
// "1-3" (see podSetJSON).
type podSet struct {
	CPUSet cpuset.CPUSet `json:"cpuSet,omitempty"`
}

type podSetJSON struct {
	CPUSet string `json:"cpuSet,omitempty"`
}

func (p podSet) MarshalJSON() ([]byte, error) { return json.Marshal(podSetJSON{p.CPUSet.String()}) }

func (p *podSet) UnmarshalJSON(b []byte) error { return p.decode(b, oldjson.Unmarshal) }

// UnmarshalJSONFrom decodes p from d. Only the JSON decoder that simulates kubelet 1.38 calls it. It does the same as
// UnmarshalJSON, but its errors have that decoder's wording.
func (p *podSet) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	b, err := d.ReadValue()
	if err != nil {
		return err
	}
	return p.decode(b, json.Unmarshal)
}

// decode sets p from its JSON b, an object with the cpuset as a string. unmarshal is the JSON decoder to use.
func (p *podSet) decode(b []byte, unmarshal func([]byte, any) error) error {
	var stored podSetJSON
	if err := unmarshal(b, &stored); err != nil {
		return err
	}
	set, err := cpuset.Parse(stored.CPUSet)
	if err != nil {
		return fmt.Errorf("failed to parse cpuset: %w", err)
	}
	p.CPUSet = set
	return nil
}

// lists returns the cpuset of each pod as text, such as "0-3,8".
func (pods podSets) lists() map[string]string {
	return collections.MapValues(pods, func(p podSet) string { return p.CPUSet.String() })
}

// podSetsOf parses the cpuset of each pod. lists maps pod UIDs to texts such as "0-3,8".
func podSetsOf(lists map[string]string) (podSets, error) {
	pods := make(podSets, len(lists))
	for pod, list := range lists {
		set, err := cpuset.Parse(list)
		if err != nil {
			return nil, fmt.Errorf("CPU set %q of pod %q: %w", list, pod, err)
		}
		pods[pod] = podSet{set}
	}
	return pods, nil
}
