package admission

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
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

// policiesOfResizedContainers returns the resize policies of the running containers that the kubelet will resize because
// actuated_pods_state does not list their pod. An unknown policy is "".
//
// That file records which resources the kubelet has applied to each container. If the record is missing, for example
// because the file was deleted, the kubelet sees a difference from the requests and applies them again as a resize.
func (k *Kubelet) policiesOfResizedContainers(r *resident) (policies []inventory.ResizePolicy) {
	resizesUnlistedPods := k.usesAllocations && !k.fillsActuated // from 1.37 on, the kubelet fills in the missing record instead
	isListed := r.Actuated.ContainerResources != nil
	if !resizesUnlistedPods || isListed || !r.mayBeResized() {
		return nil
	}
	for _, c := range r.Containers {
		switch {
		case c.State != inventory.Running: // only a running container is resized
		case r.Spec == nil:
			policies = append(policies, "")
		case len(c.Resources.Requests) > 0:
			policies = append(policies, r.Spec.Container(c.Name).ResizePolicy)
		}
	}
	return policies
}

// mayBeResized reports whether the pod is of a kind that can be resized in place: neither static nor BestEffort. A
// container whose resources are not recorded may have requests, so its pod is not taken for BestEffort.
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
