package allocation

import (
	"encoding/json"
	"maps"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// State is the content of an allocated_pods_state, actuated_pods_state or
// pod_status_manager_state. Which field is set depends on the version: Pods from
// 1.33 on, Containers in 1.32, Lists before.
type State struct {
	Pods         map[string]Pod                     // by pod UID
	Containers   map[string]map[string]Requirements // by pod UID and container name
	Lists        map[string]map[string]List         // the requests, by pod UID and container name
	ResizeStatus map[string]string                  // by pod UID; only up to 1.31

	whole  bool           // the file, or the kubelet that restored it, keeps whole Pod objects, as from 1.38 on
	older  map[string]Pod // for a file with whole Pod objects, the second copy of the resources, which older kubelets read
	broken error          // the error of kubelet 1.38 if the whole Pod objects do not decode
}

// Careful returns the part of s that is safe to use if the file's checksum does not match.
//
// Kubelet 1.38 stores each pod twice: as a whole Pod object, and as only its resources, for older kubelets. Careful keeps
// only the second copy. In a damaged Pod object, a secret can appear in place of a name, and a kubelet could start
// containers with wrong values. The files of older kubelets have no Pod objects, so their state is returned unchanged.
func (s *State) Careful() *State {
	if !s.whole {
		return s
	}
	return &State{Pods: s.older}
}

// MarshalJSON writes the fields under the names that the kubelet gives them.
func (s State) MarshalJSON() ([]byte, error) { return json.Marshal(s.layout()) }

// layout is a State with the member names that the file has. Either AllocationEntries or Entries is set, depending on the
// version.
type layout struct {
	AllocationEntries   any               `json:"allocationEntries,omitempty"`
	ResizeStatusEntries map[string]string `json:"resizeStatusEntries,omitempty"`
	Entries             any               `json:"entries,omitempty"`
}

// layout returns s with the member names that its version has in the file.
func (s *State) layout() *layout {
	switch {
	case s.Lists != nil || s.ResizeStatus != nil: // up to 1.31
		return &layout{AllocationEntries: s.Lists, ResizeStatusEntries: s.ResizeStatus}
	case s.Containers != nil: // 1.32
		return &layout{AllocationEntries: s.Containers}
	}
	return &layout{Entries: collections.EmptyIfNil(s.Pods)}
}

// ByPod returns the resources of each pod by its UID, for a file of any version. Kubelets up to 1.31 recorded only
// requests.
func (s State) ByPod() map[string]Pod {
	pods := make(map[string]Pod, len(s.Pods))
	maps.Copy(pods, s.Pods)
	for uid, containers := range s.Containers {
		pods[uid] = Pod{ContainerResources: maps.Clone(containers)}
	}
	for uid, containers := range s.Lists {
		resources := make(map[string]Requirements, len(containers))
		for name, requests := range containers {
			resources[name] = Requirements{Requests: requests}
		}
		pods[uid] = Pod{ContainerResources: resources}
	}
	return pods
}

// Pod is what is allocated to one pod.
type Pod struct {
	ContainerResources   map[string]Requirements
	PodLevelResources    *Requirements                 // 1.35+
	EmptyDirVolumeLimits map[string]*quantity.Quantity // 1.37+

	object *kubepod.Object // the whole Pod object; nil unless the pod comes from a file of 1.38 or later
}

// Requirements is a container's limits and requests.
type Requirements struct {
	Limits   List    `json:"limits,omitempty"`
	Requests List    `json:"requests,omitempty"`
	Claims   []Claim `json:"claims,omitempty"`
}

// Claim names a claim of the pod that a container uses.
type Claim struct {
	Name    string `json:"name"`
	Request string `json:"request,omitempty"`
}

// List has the amount of each resource, like a v1.ResourceList.
type List map[quantity.Resource]quantity.Quantity

// Holders yields the pods and containers in the file.
func (s *State) Holders(yield func(pod, container string)) {
	format.Holders(s.Containers, yield)
	format.Holders(s.Lists, yield)
	for pod, p := range s.Pods {
		format.Holders(map[string]map[string]Requirements{pod: p.ContainerResources}, yield)
	}
}
