package remedy

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// This file decides who needs a file of claims, allocated pods or devices whose content is lost. The kubelet rewrites these
// files when a pod starts, so a power cut often damages them. But most nodes have no claim, pending resize or device in use.

// dependents are the pods that may need their entries in a state file.
type dependents struct {
	pods []startup.Holder
	// whyNone is the evidence that the plan prints if there are no such pods.
	whyNone string
}

// dependentsOf returns the pods that may need a file which cannot be read. It returns nil if the node does not show
// all of them, or if the file is of another kind.
func (p *planner) dependentsOf(file string) *dependents {
	switch file {
	case startup.DRAManagerState:
		return p.podsWithClaims()
	case startup.AllocatedPods:
		return p.podsWithPendingResize()
	case startup.DeviceCheckpoint:
		return p.podsWithDevices()
	}
	return nil
}

// podsWithDevices returns nil unless the node shows that no pod has a device. For that, no pod may request a device, and
// the damaged file may not contain the UID of a pod on the node.
func (p *planner) podsWithDevices() *dependents {
	if in := p.evidence(); !in.RunsWithoutDevices() || in.DeviceFileNamesAPod() {
		return nil
	}
	return &dependents{whyNone: "no pod requests a device"}
}

// podsWithClaims needs a list of pods, or a node without a DRA driver. The state files alone are not enough, because they
// show only the claims that containers name.
func (p *planner) podsWithClaims() *dependents {
	pods := p.evidence().PodsWithClaims()
	switch {
	case p.input.DRADrivers == startup.DriversHaveClaims && len(pods) == 0: // the pods are gone, but their devices are still prepared
		return nil
	case p.input.Specs.Listed:
		return &dependents{pods, "no pod has a resource claim"}
	case p.input.DRADrivers == startup.DriversAbsent:
		return &dependents{pods, "the node has no DRA driver, so no pod has a prepared claim"}
	}
	return nil
}

// podsWithPendingResize needs the specs of all pods that can be resized.
func (p *planner) podsWithPendingResize() *dependents {
	all := p.evidence().Inventory()
	lacksSpec := func(pod *inventory.Pod) bool {
		return pod.MayExist() && !pod.IsStatic() && p.input.Specs.ByUID[pod.UID] == nil
	}
	if !all.Complete || slices.ContainsFunc(all.Pods, lacksSpec) {
		return nil
	}
	found := &dependents{whyNone: "no pod has a pending resize"}
	for _, pod := range all.Pods {
		if pod.MayExist() && !pod.IsStatic() && !startup.HasRequestsOfSpec(pod) {
			found.pods = append(found.pods, startup.Holder{Pod: pod.UID})
		}
	}
	return found
}
