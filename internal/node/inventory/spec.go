package inventory

import (
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// Spec is what admission reads of a pod object, with the API server's defaults applied. It holds
// names and numbers only, so it has no secrets.
type Spec struct {
	// UID is the one that the kubelet uses, which for a static pod is not that of its mirror pod.
	UID string
	// Static is set for a pod from a manifest on the node.
	Static bool
	// Created orders the admission of the API server's pods; zero: unknown.
	Created time.Time
	// Finished is set in the phases Succeeded and Failed, and Terminating once the pod is being deleted.
	Finished, Terminating bool
	// Containers has init containers and sidecars first.
	Containers []ContainerSpec
	// Resources are the pod-level ones; nil: it has none.
	Resources *kubelet.Requirements
	Overhead  kubelet.ResourceList
}

// ContainerSpec is one container of a Spec.
type ContainerSpec struct {
	Name string
	Role Role
	// Resources are those that are desired, which differ from the allocated ones during a resize.
	Resources kubelet.Requirements
	// State and Restarts are by the pod's status, and zero if there is none.
	State    State
	Restarts int
}

// Specs are the specs that are known of a node's pods.
type Specs struct {
	ByUID map[string]*Spec
	// Listed is set if they include all pods that the API server has for the node.
	Listed bool
}
