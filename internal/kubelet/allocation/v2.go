package allocation

import (
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// v2 embeds its content as JSON in the string Data, which is decoded into info. The kubelet decodes that string only after
// it has verified the checksum.
type v2 struct {
	Data     string            `json:"data"`
	Checksum checksum.Checksum `json:"checksum"`

	info v2Data
}

type v2Data struct {
	AllocationEntries map[string]map[string]Requirements `json:"allocationEntries,omitempty"`
}

var versionV2 = format.Within(format.About{
	Name:   "v2",
	Title:  "limits and requests of each container as a JSON string",
	Shape:  `{"data":"{\"allocationEntries\":{POD:{CONTAINER:{\"limits\":{…},\"requests\":{…}}}}}","checksum":N}`,
	Source: "pkg/kubelet/status/state of Kubernetes 1.32 (Checkpoint)",
}, types, format.Sum{Field: "checksum", Member: "data"}, "failed to get pod resource allocation info: ", func() format.InString[State] {
	return &v2{Data: "null", Checksum: checksum.OfString("null")}
})

// Inner returns the string that contains the embedded JSON, and the value that this JSON is decoded into.
func (d *v2) Inner() (*string, any) { return &d.Data, &d.info }
func (d *v2) Content() *State       { return &State{Containers: d.info.AllocationEntries} }

func (d *v2) Write(s *State) error {
	d.info.AllocationEntries = s.Containers
	return nil
}
