package admission

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Restarts are the running containers that a kubelet restarts after it has admitted their pods. They keep their
// assignments.
type Restarts struct {
	// All is set if the release considers every container changed.
	All bool
	// Resized are the pods that actuated_pods_state does not list, and that have a container with the resizePolicy
	// RestartContainer. PolicyUnknown are the unlisted pods whose resizePolicy is not known.
	Resized, PolicyUnknown []string
}

// FindRestarts returns which running containers the kubelet restarts after it has admitted all pods. The kubelet restarts
// all containers if it computes their hashes differently from the previous release, because they then look changed. It
// also restarts a container that it resizes, if the container's resizePolicy says so.
func (k *Kubelet) FindRestarts() (restarts Restarts) {
	for _, p := range k.residents {
		if p.AwaitsStart || !p.MayExist() {
			continue
		}
		if k.containerHashChanged { // inside the loop, so that All stays false if there is no pod to restart
			restarts.All = true
		}
		policies := k.policiesOfResizedContainers(p)
		switch {
		case slices.Contains(policies, inventory.ResizeRestarts):
			restarts.Resized = append(restarts.Resized, p.UID)
		case slices.Contains(policies, ""): // "" stands for an unknown policy
			restarts.PolicyUnknown = append(restarts.PolicyUnknown, p.UID)
		}
	}
	return restarts
}

// CrashesOnUnlistedPods reports whether the kubelet panics right after its start if a container with requests is running,
// and actuated_pods_state does not list its pod. The kubelet resizes such a container, and its doPodResizeAction reads
// the settings of the pod's cgroup, which are nil if cgroupsPerQOS is false. in must select one release.
func CrashesOnUnlistedPods(in *startup.Input) bool {
	return !in.Settings().HasPodCgroups() && in.UsesAllocatedPods() && !rulesOf(in.Releases[0], "").fillsActuated
}

// MayResizeUnlistedPod reports whether the kubelet may resize a known pod because actuated_pods_state does not list it.
func (k *Kubelet) MayResizeUnlistedPod() bool {
	mayBeResized := func(c inventory.Container) bool { return !c.State.IsStopped() && mayRequestCPUOrMemory(c) }
	for _, r := range k.residents {
		if k.appliesRequestsAgain(r) && slices.ContainsFunc(r.Containers, mayBeResized) {
			return true
		}
	}
	return false
}

// policiesOfResizedContainers returns the resize policies of the running containers that the kubelet will resize because
// actuated_pods_state does not list their pod. An unknown policy is "".
func (k *Kubelet) policiesOfResizedContainers(r *resident) (policies []inventory.ResizePolicy) {
	if !k.appliesRequestsAgain(r) {
		return nil
	}
	for _, c := range r.Containers {
		switch {
		case c.State != inventory.Running || !mayRequestCPUOrMemory(c):
		case r.Spec == nil:
			policies = append(policies, "")
		default:
			policies = append(policies, r.Spec.Container(c.Name).ResizePolicy)
		}
	}
	return policies
}

// appliesRequestsAgain reports whether the kubelet resizes the running containers of a pod to the size that they have.
//
// actuated_pods_state records which resources the kubelet has applied to each container. If the record is missing, for
// example because the file was deleted, the kubelet sees a difference from the requests.
func (k *Kubelet) appliesRequestsAgain(r *resident) bool {
	resizesUnlistedPods := k.usesAllocations && !k.fillsActuated
	isListed := r.Actuated.ContainerResources != nil
	if !resizesUnlistedPods || isListed || r.AwaitsStart || !r.MayExist() {
		return false
	}
	if r.IsStatic() {
		return k.resizesStaticPods && !k.replaces(r) && !r.LacksManifest
	}
	return true
}

func mayRequestCPUOrMemory(c inventory.Container) bool {
	return c.Resources == nil || c.Resources.Requests[cpu].Sign() > 0 || c.Resources.Requests[memory].Sign() > 0
}

// mayBeResized reports whether a user can resize the pod in place, which needs a pod that is neither static nor BestEffort.
// A container whose resources are not recorded may have requests, so its pod is not taken for BestEffort.
func (r *resident) mayBeResized() bool {
	mayRequest := func(c inventory.Container) bool { return c.Resources == nil || len(c.Resources.Requests) > 0 }
	return !r.IsStatic() && slices.ContainsFunc(r.Containers, mayRequest)
}

// MayGrantPendingResize reports whether the kubelet may admit a pod with other requests than ckpt knows of.
//
// While a resize is pending, the pod's spec has the new requests, and allocated_pods_state still has the old ones. A
// kubelet that ignores that file admits the pod with the new requests. If ckpt has only the file and not the spec, it
// cannot tell whether those requests fit.
func (k *Kubelet) MayGrantPendingResize() bool {
	if k.usesAllocations {
		return false
	}
	for _, r := range k.residents {
		runsWithUnknownSpec := r.Observed != nil && r.Spec == nil
		if runsWithUnknownSpec && r.IsAllocated() && r.mayBeResized() {
			return true
		}
	}
	return false
}
