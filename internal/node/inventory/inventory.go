// Package inventory lists the pods of a node as its kubelet sees them. That is every pod that exists, whether or not
// its containers are running, with the state and the requests of each container.
//
// No single source has all this information. [Build] joins the state files, the cgroups, the runtime's records and the
// known specs. Anything that none of them shows is marked as unknown.
package inventory

import (
	"slices"
	"strings"
	"time"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// Inventory is all pods that any source names.
type Inventory struct {
	Pods []*Pod // sorted by UID
	// Complete is set if the node's cgroups and pod directories are known, so that a pod that Pods lacks is not on the node.
	Complete bool
	// InitUnlisted is set if allocated_pods_state leaves out init containers.
	InitUnlisted bool
}

// Pod returns the pod with a UID, or nil.
func (inv *Inventory) Pod(uid string) *Pod {
	i, found := slices.BinarySearchFunc(inv.Pods, uid, func(p *Pod, uid string) int { return strings.Compare(p.UID, uid) })
	if !found {
		return nil
	}
	return inv.Pods[i]
}

// HasStartedAPIPod reports whether a pod from the API server has a cgroup. The kubelet has then received its pods since the boot.
func (inv *Inventory) HasStartedAPIPod() bool {
	return slices.ContainsFunc(inv.Pods, func(p *Pod) bool { return p.Observed != nil && !p.IsStatic() })
}

// Presence says whether a starting kubelet admits a pod.
type Presence int

// The presences.
const (
	// PresenceUnknown means that the pod may have finished or left. It has no cgroup, or the cgroups are not known.
	PresenceUnknown Presence = iota
	// Exists means that a starting kubelet admits the pod again, even if none of its containers is running.
	Exists
	// Finished means that the pod has succeeded or failed.
	Finished
	// Gone means that the pod has left the node, although state files still name it.
	Gone
)

// Pod is what is known of one pod.
type Pod struct {
	UID      string
	Presence Presence
	// AwaitsStart is set if the pod may exist but is known to have no cgroup, as after a boot.
	AwaitsStart bool
	// LacksManifest is set for a static pod whose manifest is gone. The next kubelet stops that pod.
	LacksManifest bool
	// Containers are in the order of the spec if that is known, and otherwise by name.
	Containers []Container
	// PodLevel are the pod-level resources with which it was admitted; nil: none are known.
	PodLevel *kubelet.Requirements

	// Spec is nil if no source has the pod's spec. Containers may then lack one that has not started.
	Spec *Spec
	// Observed is what cgroups and the runtime show; nil: the pod has no cgroup, or none is known.
	Observed *running.Pod
	// InGuaranteedCgroup is set if the pod has a cgroup, and that is in the QoS class Guaranteed.
	InGuaranteedCgroup bool
	// Allocated and Actuated are the pod's entries in allocated_pods_state and actuated_pods_state. They are empty if
	// it has none.
	Allocated, Actuated kubelet.PodResources
}

// Container returns the container with a name, or nil.
func (p *Pod) Container(name string) *Container {
	i := slices.IndexFunc(p.Containers, func(c Container) bool { return c.Name == name })
	if i < 0 {
		return nil
	}
	return &p.Containers[i]
}

// MayExist reports whether the pod may still be on the node.
func (p *Pod) MayExist() bool { return p.Presence == Exists || p.Presence == PresenceUnknown }

// ManifestState returns the state of a static pod's manifest, or "" if none is known.
func (p *Pod) ManifestState() ManifestState {
	if p.Spec == nil {
		return ""
	}
	return p.Spec.Manifest
}

// IsGuaranteed reports whether the pod is known to be in the QoS class Guaranteed. Normally the place of its cgroup
// shows that. A pod that has yet to start has no cgroup, so the resources of its containers decide.
func (p *Pod) IsGuaranteed() bool {
	if !p.AwaitsStart {
		return p.InGuaranteedCgroup
	}
	// Without recorded resources, only an assignment of CPUs or memory shows that a container is Guaranteed.
	mayNotBeGuaranteed := func(c Container) bool {
		if c.Resources == nil {
			return c.Assigned.CPUs.IsEmpty() && c.Assigned.Memory == nil
		}
		return holdings.FirstNonGuaranteedResource(*c.Resources) != ""
	}
	return len(p.Containers) > 0 && !p.hasContainer(mayNotBeGuaranteed)
}

// IsAllocated reports whether allocated_pods_state lists the pod.
func (p *Pod) IsAllocated() bool { return p.Allocated.ContainerResources != nil }

// IsUnrecorded reports whether neither a spec nor allocated_pods_state says what the pod requests.
func (p *Pod) IsUnrecorded() bool { return p.Spec == nil && !p.IsAllocated() }

// HasRunningContainer reports whether any container of the pod is known to run.
func (p *Pod) HasRunningContainer() bool {
	return slices.ContainsFunc(p.Containers, func(c Container) bool { return c.State == Running })
}

// LastContainerCreated returns when the pod's newest container was created, or the zero time if that is unknown.
func (p *Pod) LastContainerCreated() (last time.Time) {
	for _, c := range p.Containers {
		if c.Observed.Created.After(last) {
			last = c.Observed.Created
		}
	}
	return last
}

// IsPending reports whether the pod is known not to run yet. Either it has no cgroup, or it waits to start a container
// for the first time, as during an image pull, and any earlier containers have completed.
func (p *Pod) IsPending() bool {
	waits := func(c Container) bool { return c.State == NotStarted }
	mayBeActive := func(c Container) bool { return c.State != NotStarted && c.State != Completed }
	return p.AwaitsStart || (p.hasContainer(waits) && !p.hasContainer(mayBeActive))
}

// IsStatic reports whether the pod comes from a manifest on the node. Without a spec, the form of its UID decides.
func (p *Pod) IsStatic() bool {
	if p.Spec != nil {
		return p.Spec.Static
	}
	return running.IsStaticUID(p.UID)
}

// State is where a container is in its life.
type State int

// The states.
const (
	// StateUnknown means that the container may or may not be running.
	StateUnknown State = iota
	// NotRunning means NotStarted, BetweenRestarts or Completed, but it is not known which.
	NotRunning
	// NotStarted means that the container has yet to start for the first time.
	NotStarted
	// BetweenRestarts means that the container has ended, and is due to run again.
	BetweenRestarts
	// Completed means that the container has ended, with any exit code, and is not due to run again.
	Completed
	Running
)

// IsStopped reports whether the container is known not to run.
func (s State) IsStopped() bool { return s != StateUnknown && s != Running }

// Role says whether a container is an app container, an init container or a sidecar.
type Role int

// The roles.
const (
	RoleUnknown Role = iota
	App
	Init
	Sidecar
)

// Container is what is known of one container.
type Container struct {
	Name string
	// Role comes from the spec. Without a spec, it is Init if the evidence suggests that, and RoleUnknown otherwise.
	Role  Role
	State State
	// Resources are the resources with which the kubelet admits the container. They come from allocated_pods_state, or
	// else from the spec, or else from actuated_pods_state. They are nil if none of these lists the container.
	Resources *kubelet.Requirements
	// Claimed are the extended resources that are known to come from a DRA claim. No device plugin is asked for them.
	Claimed []kubelet.ResourceName
	// Inferred are the requests that its assignments and its runtime record show, if Resources is nil.
	Inferred Amounts
	// Assigned is what the managers' intact state files assign to the container.
	Assigned Assignment
	// Starts is a lower bound for how often the container has been started.
	Starts int
	// Observed is what the runtime shows of the container. Its Name is empty if the runtime does not know the
	// container.
	Observed running.Container

	isRegular bool // although the pod has no spec, the container is known to be an app container or a sidecar
}

// Assignment is what the CPU, memory and device managers have given to a container.
type Assignment struct {
	CPUs            cpuset.CPUSet
	Memory, Devices Amounts
	DeviceIDs       map[string]bool // the keys have the form RESOURCE=ID
}

// Amounts are by resource: CPU in thousandths, memory in bytes, devices by number.
type Amounts map[kubelet.ResourceName]int64

// MaxAmount is far beyond any machine. Amounts and their sums stop there, so none overflows.
const MaxAmount = 1 << 52

// ClampAmount converts a number of bytes to int64, and limits it to MaxAmount.
func ClampAmount(bytes uint64) int64 { return int64(min(bytes, MaxAmount)) }

// SizesOf returns the bytes of a container's memory blocks, by type.
func SizesOf(blocks []kubelet.Block) Amounts {
	sizes := Amounts{}
	for _, b := range blocks {
		sizes[b.Type] = ClampAmount(b.Size)
	}
	return sizes
}

// IsHugePages reports whether a resource is hugepages of some size.
func IsHugePages(name kubelet.ResourceName) bool {
	return strings.HasPrefix(string(name), "hugepages-")
}

// IsExtended reports whether Kubernetes takes a resource for an extended one, such as nvidia.com/gpu. Its name has a
// vendor's prefix, and stays valid with the prefix that quotas add.
func IsExtended(name kubelet.ResourceName) bool {
	const quotaPrefix = "requests."
	text := string(name)
	hasVendor := strings.Contains(text, "/") && !IsNative(name) && !strings.HasPrefix(text, quotaPrefix)
	return hasVendor && config.IsQualifiedName(quotaPrefix+text)
}

// IsNative reports whether the prefix of a resource belongs to Kubernetes. The API server and the kubelet do not treat such a
// resource as an extended one.
func IsNative(name kubelet.ResourceName) bool {
	return strings.Contains(string(name), "kubernetes.io/")
}
