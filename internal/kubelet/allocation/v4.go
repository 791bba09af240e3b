package allocation

import (
	"fmt"
	"maps"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// v4 stores each pod twice: as a whole Pod object in protobuf (PodList), and as the entry that v3 has, for older kubelets.
type v4 struct {
	tagged
	info v4Data
}

type v4Data struct {
	PodList []byte      `json:"podList,omitempty"`
	Entries v3Pods[Pod] `json:"entries,omitempty"`
}

// tagV4 is the value of the member "version" in a v4 file. The kubelet numbers its versions differently from ckpt.
const tagV4 = "v2"

// tagged is the outer JSON as kubelet 1.38 decodes it. Version is tagV4 in a v4 file, and empty in a v3 file.
type tagged struct {
	Version  string            `json:"version"`
	Data     string            `json:"data"`
	Checksum checksum.Checksum `json:"checksum"`
}

var versionV4 = format.Within(format.About{
	Name:  "v4",
	Tag:   tagV4,
	Title: "whole pods in protobuf, and their limits and requests, as a JSON string",
	Shape: `{"version":"v2","data":"{\"podList\":\"BASE64\",\"entries\":{POD:{\"ContainerResources\":…,` +
		`\"PodLevelResources\":…,\"EmptyDirVolumeLimits\":…}}}","checksum":N}`,
	Source: "pkg/kubelet/allocation/state of Kubernetes 1.38 (Checkpoint, CheckpointData)",
}, types, format.Sum{Field: "checksum", Member: "data"}, errorPrefixV3+"failed to unmarshal V2 checkpoint data: ",
	func() format.InString[State] { return &v4{} })

// Inner returns the string that contains the embedded JSON, and the value that this JSON is decoded into.
func (d *v4) Inner() (*string, any) { return &d.Data, &d.info }

// Foreign returns the kubelet's error if the file's version field is not that of v4, and otherwise nil.
func (d *v4) Foreign() error { return d.versionTagError(tagV4) }

// Content returns the state in d, with the whole pods decoded from protobuf. If they do not decode, the state has only the
// resources that are stored for older kubelets, and keeps the error for the kubelets that would report it.
func (d *v4) Content() *State {
	pods, err := kubepod.Pods(d.info.PodList)
	if err != nil {
		return &State{Pods: d.info.Entries, broken: fmt.Errorf("%sfailed to unmarshal protobuf PodList: %w", errorPrefixV3, err)}
	}
	s := &State{Pods: make(map[string]Pod, len(pods)), whole: true, older: d.info.Entries}
	maps.Copy(s.Pods, d.info.Entries) // keep the pods that only the entries for older kubelets have
	for _, object := range pods {
		uid, pod := object.Object("ObjectMeta").Text("UID"), podFromObject(object)
		// In actuated_pods_state, the whole pod has the resources of its cgroup as pod-level resources, even if the pod
		// did not ask for any. The entry for older kubelets has none in that case, so follow that entry.
		if older, ok := d.info.Entries[uid]; ok && older.PodLevelResources == nil {
			pod.PodLevelResources = nil
		}
		s.Pods[uid] = pod
	}
	return s
}

// Write stores each pod of s twice: as a whole pod in protobuf, and as its resources alone for older kubelets.
func (d *v4) Write(s *State) error {
	d.Version, d.info.Entries = tagV4, make(v3Pods[Pod], len(s.Pods))
	var pods []*kubepod.Object
	for _, uid := range sorted.Keys(s.Pods) {
		pod := s.Pods[uid]
		if pod.object == nil { // the pod comes from an older file, so build a whole pod from its resources
			wholePod := pod.toV4(uid)
			pod = podFromObject(wholePod)
		}
		pods = append(pods, pod.object)
		d.info.Entries[uid] = pod
	}
	d.info.PodList = kubepod.Encode(pods)
	return nil
}

// versionTagError returns the kubelet's error if the member "version" of the file is not want, and otherwise nil. want is "" for a
// file that must name no version. The message is the kubelet's own. It lists both versions that the kubelet reads, whatever want is.
func (d *tagged) versionTagError(want string) error {
	if d.Version == want {
		return nil
	}
	return fmt.Errorf("%sunsupported checkpoint version %q: this kubelet reads legacy (unversioned) and %q checkpoints",
		errorPrefixV3, d.Version, tagV4)
}

// untagged is v3 as it is read by a kubelet that also knows v4.
type untagged struct {
	tagged
	info v3Data[Pod]
}

var versionV3Of138 = format.Within(aboutV3, types, format.Sum{Field: "checksum", Member: "data"},
	errorPrefixV3+"failed to migrate legacy V1 checkpoint: ", func() format.InString[State] { return &untagged{} })

// Inner returns the string that contains the embedded JSON, and the value that this JSON is decoded into.
func (d *untagged) Inner() (*string, any) { return &d.Data, &d.info }

// Foreign returns the kubelet's error if the file names a version, and otherwise nil. A v3 file names none.
func (d *untagged) Foreign() error  { return d.versionTagError("") }
func (d *untagged) Content() *State { return &State{Pods: d.info.Entries} }

func (d *untagged) Write(s *State) error {
	d.info.Entries = s.Pods
	return nil
}
