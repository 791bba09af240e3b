package allocation

import (
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// v3 has the same outer JSON as v2, but different embedded JSON. So a kubelet that knows only one of them reads
// the other as an empty file. P has the fields of a pod that a release knows.
type v3[P any] struct {
	Data     string            `json:"data"`
	Checksum checksum.Checksum `json:"checksum"`

	info v3Data[P]
}

type v3Data[P any] struct {
	Entries v3Pods[P] `json:"entries,omitempty"`
}

type v3Pods[P any] map[string]P

// pod133 has the fields of a Pod that kubelets 1.33 and 1.34 know.
type pod133 struct {
	ContainerResources map[string]Requirements
}

// pod135 has the fields of a Pod that kubelets 1.35 and 1.36 know.
type pod135 struct {
	ContainerResources map[string]Requirements
	PodLevelResources  *Requirements
}

var v3Names = checksum.Merge(v3NamesOf[pod133](), v3NamesOf[pod135](), v3NamesOf[Pod]())

// v3NamesOf returns the kubelet's names for the Go types of v3, for the releases that store each pod as a P.
func v3NamesOf[P any]() checksum.Names {
	return checksum.Merge(
		checksum.Name[v3Data[P]]("state.PodResourceCheckpointInfo"),
		checksum.Name[v3Pods[P]]("state.PodResourceInfoMap"),
		checksum.Name[P]("state.PodResourceInfo"),
	)
}

var (
	versionV3Of133 = v3Version[pod133]()
	versionV3Of135 = v3Version[pod135]()
	versionV3      = v3Version[Pod](versionV3Of135, versionV3Of133)
)

var aboutV3 = format.About{
	Name:  "v3",
	Title: "limits and requests of each pod as a JSON string",
	Shape: `{"data":"{\"entries\":{POD:{\"ContainerResources\":{CONTAINER:{\"limits\":{…},\"requests\":{…}}},` +
		`\"PodLevelResources\":…,\"EmptyDirVolumeLimits\":{VOLUME:\"1Gi\"}}}}","checksum":N}`,
	Source: "pkg/kubelet/allocation/state of Kubernetes 1.33, 1.35 (PodLevelResources) and 1.37 (EmptyDirVolumeLimits)",
}

const errorPrefixV3 = "failed to get pod resource information: "

// v3Version returns the version v3 for the releases that store each pod as a P. older lists its variants in earlier
// releases, which know fewer fields.
func v3Version[P any](older ...*format.Version[State]) *format.Version[State] {
	sum := format.Sum{Field: "checksum", Member: "data"}
	return format.Within(aboutV3, types, sum, errorPrefixV3, func() format.InString[State] { return &v3[P]{} }, older...)
}

// Inner returns the string that contains the embedded JSON, and the value that this JSON is decoded into.
func (d *v3[P]) Inner() (*string, any) { return &d.Data, &d.info }

// Content returns the state in d. The pods are converted from P to Pod, which has the fields of all releases.
func (d *v3[P]) Content() *State { return &State{Pods: format.As[v3Data[Pod]](d.info).Entries} }

// Write fills d from s. The pods are converted to P, which drops the fields that the release does not know.
func (d *v3[P]) Write(s *State) error {
	d.info = format.As[v3Data[P]](v3Data[Pod]{s.Pods})
	return nil
}
