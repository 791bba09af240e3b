package inventory

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// podClaim is a claim in a pod's spec or status.
type podClaim struct{ ResourceClaimName string }

// extendedClaim is the claim with which the scheduler has met a pod's requests for extended resources.
type extendedClaim struct {
	RequestMappings []struct {
		ContainerName string
		ResourceName  kubelet.ResourceName
	}
}

// addClaims records in spec how many claims the pod has, and which of its extended resources come from one.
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

// countNamedClaims counts the ResourceClaims in the pod's spec. The kubelet prepares them all, even one that no container
// refers to, as is usual for a network device. A claim from a template has its name in the pod's status, unless it was not
// needed.
func (o *podObject) countNamedClaims() int {
	objects := map[string]bool{}
	for _, claim := range slices.Concat(o.Spec.ResourceClaims, o.Status.ResourceClaimStatuses) {
		if claim.ResourceClaimName != "" {
			objects[claim.ResourceClaimName] = true
		}
	}
	return len(objects)
}

// ClaimCount returns how many DRA claims the pod has. Without a list of pods it is an estimate from the state files,
// which show only the claims that a container names.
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
