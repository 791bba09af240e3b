package inventory

import (
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// Spec is the part of a pod object that admission reads, with the API server's defaults applied. It contains only names
// and numbers, and so no secrets. Specs share their lists of resources, so callers must not change those lists.
//
// The specs of a node's pods are in [Pod.Spec]. [ParseManifest] and [ParseRequests] create the spec of a hypothetical
// pod.
type Spec struct {
	// UID is the one that the kubelet uses, which for a static pod is not that of its mirror pod.
	UID string
	// Namespace and Name are as in the object. Node is set only for the API server's pods.
	Namespace, Name, Node string
	// Static is set for a pod from a manifest on the node.
	Static bool
	// Manifest says whether a static pod still matches its manifest. It is "" unless the spec was read from that manifest,
	// rather than from a mirror pod or a state file.
	Manifest ManifestState
	// Controller is the kind of the object that manages the pod, such as "DaemonSet"; "": unknown.
	Controller string
	// ControllerID is a hash of the workload's name. The name itself is unchecked text, which must not reach an archive.
	// The ID is empty for a custom controller, and in older archives.
	ControllerID string
	// RunsToCompletion is set if the pod or an app container has another restartPolicy than Always. Older archives do not
	// record that.
	RunsToCompletion bool
	// Created is the pod's creationTimestamp, or zero if unknown. The kubelet admits the API server's pods in this order.
	Created time.Time
	// Finished is set in the phases Succeeded and Failed, and Terminating once the pod is being deleted.
	Finished, Terminating bool
	// Containers has init containers and sidecars first.
	Containers []ContainerSpec
	// Resources are the pod-level ones; nil: it has none.
	Resources *kubelet.Requirements
	Overhead  kubelet.ResourceList
	// Critical is set if the pod's priority lets it preempt others. Static pods do that without it.
	Critical bool
	// NodeCritical is set if the pod can also preempt the other critical pods. Older archives do not record that.
	NodeCritical bool
	// Claims is the number of the pod's DRA claims. It is known only for a pod from the API server.
	Claims int
}

// Container returns the container with a name, or nil.
func (s *Spec) Container(name string) *ContainerSpec {
	i := slices.IndexFunc(s.Containers, func(c ContainerSpec) bool { return c.Name == name })
	if i < 0 {
		return nil
	}
	return &s.Containers[i]
}

// ContainerSpec is one container of a Spec.
type ContainerSpec struct {
	Name string
	Role Role
	// Resources are those that are desired, which differ from the allocated ones during a resize.
	Resources kubelet.Requirements
	// State and Restarts come from the pod's status, and are zero without one. State is also zero if the cgroups do not
	// confirm the status.
	State    State
	Restarts int
	// Allocated are the container's requests according to the pod's status, or nil if the status has none.
	Allocated    kubelet.ResourceList
	ResizePolicy ResizePolicy
	// Claimed are the extended resources that the container gets from a DRA claim, and not from a device plugin.
	Claimed []kubelet.ResourceName
}

// ResizePolicy says what a kubelet does to a container whose resources differ from those that it last applied.
// It is "" if unknown. Archives store these values, but older archives have no resize policy.
type ResizePolicy string

// The policies.
const (
	ResizeInPlace  ResizePolicy = "in place"
	ResizeRestarts ResizePolicy = "restart"
)

// ManifestState says whether a static pod still matches its manifest. Any edit gives the pod a new UID, so it loses its
// assignments. Archives store these values.
type ManifestState string

// The states of a manifest.
const (
	Unedited ManifestState = "unedited"
	Edited   ManifestState = "edited"
	// Rewritten means that the file is newer than its pod, but has the same requests.
	Rewritten ManifestState = "rewritten"
)

// StaticPods are the specs in a kubelet's staticPodPath. The spec of a pod that has never started has no UID.
type StaticPods struct {
	Specs   []Spec
	Dir     ManifestDir
	Invalid []InvalidManifest
	// Unread are the paths of the manifests that no kubelet has read since their edit, and in which ckpt finds no mistake.
	Unread []string
	// Copies has an entry for each pod with several manifests.
	Copies []ManifestCopies
}

// ChangedManifest is a file whose change may make the next kubelet replace a static pod.
type ChangedManifest struct {
	Pod  string // the UID
	File string // the path on the node, which is not masked
	// Touched is set if a new modification time is the only sign of the change. It is the path that has that time: normally
	// File, or else the directory of File.
	Touched string
}

// ManifestCopies are the files that describe one static pod.
type ManifestCopies struct {
	Pod   string         // as namespace/name
	Files []ManifestCopy // sorted by name
}

// ManifestCopy is one of several files that describe the same static pod.
type ManifestCopy struct {
	File string
	// Invalid is set if the node's own release refuses the file. RefusedBy are other releases that do. Neither covers references.
	Invalid   bool
	RefusedBy []string
	// HasReferences is set if the manifest refers to API objects.
	HasReferences bool
}

// IsRefusedBy reports whether the kubelet with these settings refuses the file.
func (c ManifestCopy) IsRefusedBy(settings config.Effective) bool {
	return c.Invalid || slices.Contains(c.RefusedBy, settings.Release) || (c.HasReferences && RefusesAPIReferences(settings))
}

// ChosenBy returns the index of the file that the kubelet with these settings runs, which is the last one that it accepts. It
// returns -1 if the kubelet accepts none.
func (copies ManifestCopies) ChosenBy(settings config.Effective) int {
	for i, c := range slices.Backward(copies.Files) {
		if !c.IsRefusedBy(settings) {
			return i
		}
	}
	return -1
}

// InvalidManifest is a manifest that some kubelets refuse. If its pod runs, they stop that pod.
type InvalidManifest struct {
	Pod  string // the UID of the running pod, or "" if no running pod depends on the manifest
	File string
	Why  string // with possible secrets masked
	// Releases are those that refuse the manifest. It is nil if all do.
	Releases []string
	// References are set instead of Why and Releases if the only fault is that these fields refer to API objects.
	References []string
	// Outlived is set if the running kubelet should refuse the manifest, and has started with it. It will do no further harm.
	Outlived bool
}

// IsRefusedBy reports whether the kubelet with these settings refuses the manifest.
func (m InvalidManifest) IsRefusedBy(settings config.Effective) bool {
	if m.References != nil {
		return RefusesAPIReferences(settings)
	}
	return m.Releases == nil || slices.Contains(m.Releases, settings.Release)
}

// ManifestDir says what is known of the kubelet's staticPodPath as a whole. Archives store these values.
type ManifestDir string

// The values of ManifestDir. With DirRead or DirMissing, a static pod without a manifest is known to be stopped by the
// next kubelet.
const (
	DirUnknown ManifestDir = ""
	DirRead    ManifestDir = "read"
	DirMissing ManifestDir = "missing"
)

// Specs are the specs that are known of a node's pods.
type Specs struct {
	ByUID map[string]*Spec
	// ManifestDir says whether ByUID includes all static pods. A static pod that has never started has no UID yet, so
	// its key is "namespace/name".
	ManifestDir ManifestDir
	// InvalidManifests may have two entries for one pod or file. A pod has no spec from a manifest that its own kubelet refuses, unless
	// the only fault is a reference to an API object.
	InvalidManifests []InvalidManifest
	// UnreadManifests are those of [StaticPods.Unread].
	UnreadManifests []string
	// ManifestCopies are those of [StaticPods.Copies].
	ManifestCopies []ManifestCopies
	// Listed is set if ByUID includes all pods that the API server has for the node.
	Listed bool
	// ListFault says why Listed is false although a list of pods was given. Disputed are the UIDs of the pods on which
	// the list and the node disagree.
	ListFault string
	Disputed  []string
	// NamesOnly is set if that list was too large for its specs to be kept.
	NamesOnly bool
	// OnceStopped are the specs that ckpt will read after the running kubelet has stopped. A changed manifest then counts as an
	// edit that may be pending. OnceStopped is nil if no kubelet runs, while a static pod is stopping, and for an archive.
	OnceStopped *Specs
}
