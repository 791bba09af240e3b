package inventory

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// podClaim links the name by which containers refer to a claim with the name of its ResourceClaim.
type podClaim struct{ Name, ResourceClaimName string }

// extendedClaim is the claim with which the scheduler has met a pod's requests for extended resources.
type extendedClaim struct {
	RequestMappings []struct {
		ContainerName string
		ResourceName  kubelet.ResourceName
	}
}

// addClaims records in spec how many claims the containers use, and which of their extended resources come from one.
func (o *podObject) addClaims(spec *Spec) {
	spec.Claims = o.countNamedClaims()
	extended := o.Status.ExtendedResourceClaimStatus
	if extended == nil {
		return
	}
	spec.Claims++
	for _, m := range extended.RequestMappings {
		c := spec.Container(m.ContainerName)
		isRequested := c != nil && c.Resources.Requests[m.ResourceName].Sign() > 0
		if isRequested && !slices.Contains(c.Claimed, m.ResourceName) {
			c.Claimed = append(c.Claimed, m.ResourceName)
		}
	}
}

// countNamedClaims counts the ResourceClaims that the containers refer to. A claim from a template has its name in the
// pod's status, unless it was not needed.
func (o *podObject) countNamedClaims() int {
	objects := map[string]string{}
	for _, claim := range slices.Concat(o.Spec.ResourceClaims, o.Status.ResourceClaimStatuses) {
		objects[claim.Name] = claim.ResourceClaimName
	}
	used := map[string]bool{}
	for _, c := range slices.Concat(o.Spec.InitContainers, o.Spec.Containers) {
		for _, claim := range c.Resources.Claims {
			if name := objects[claim.Name]; name != "" {
				used[name] = true
			}
		}
	}
	return len(used)
}

// ClaimCount returns how many DRA claims the pod's containers use. Without a list of pods it is an estimate from the
// state files, which do not show the claim for an extended resource.
func (p *Pod) ClaimCount() int {
	if p.Spec != nil && p.Spec.Claims > 0 {
		return p.Spec.Claims
	}
	used := map[string]bool{}
	for _, c := range p.Containers {
		if c.Resources == nil {
			continue
		}
		for _, claim := range c.Resources.Claims {
			used[claim.Name] = true
		}
	}
	return len(used)
}
