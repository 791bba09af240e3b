package cpumanager

import (
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/text/oldjson"
)

// v4Draft is an early design of v4 that has only the embedded JSON, and no copy for older kubelets. It was merged for 1.37
// and reverted before the release.
type v4Draft struct {
	Data     string            `json:"data"`
	Checksum checksum.Checksum `json:"checksum"`

	whole v4DraftData // the decoded form of the JSON in Data
}

type v4DraftData struct {
	PolicyName    string                         `json:"policyName"`
	DefaultCPUSet string                         `json:"defaultCPUSet"`
	Entries       map[string]map[string]string   `json:"entries,omitempty"`
	PodEntries    podSets                        `json:"podEntries,omitempty"`
	Baselines     map[string]map[string]baseline `json:"baselines,omitempty"`
}

var versionV4Draft = format.Within(format.About{
	Name:   "v4draft",
	Title:  "the state as a JSON string alone; written by no release",
	Shape:  `{"data":"{\"policyName\":…,\"defaultCPUSet\":…,\"entries\":…}","checksum":N}`,
	Source: "kubernetes/kubernetes pull request 137820, reverted by 139077 before 1.37",
}, types, format.Sum{Field: "checksum", Member: "data"}, "", func() format.InString[State] { return &v4Draft{} })

// UnmarshalJSON decodes the file, and then the JSON embedded in d.Data. So an error in the embedded JSON is reported
// before the checksum is compared.
func (d *v4Draft) UnmarshalJSON(b []byte) error {
	type members v4Draft // has no UnmarshalJSON, which avoids a recursion
	if err := oldjson.Unmarshal(b, (*members)(d)); err != nil {
		return err
	}
	return oldjson.Unmarshal([]byte(d.Data), &d.whole)
}

// Inner returns the string that contains the embedded JSON, and the value that this JSON is decoded into.
func (d *v4Draft) Inner() (*string, any) { return &d.Data, &d.whole }

// Content returns the state in the embedded JSON. The draft has the same fields as v4, so it can use v4's conversion.
func (d *v4Draft) Content() *State { return (*v4Data)(&d.whole).content() }

// Write fills d.whole from s. [format.Version.Encode] then encodes d.whole into d.Data, and computes d.Checksum. The draft has
// the same fields as v4, so it can use v4's conversion.
func (d *v4Draft) Write(s *State) error { return (*v4Data)(&d.whole).write(s) }
