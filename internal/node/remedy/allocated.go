package remedy

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// allocatesRequestsOnly are the releases that store only the resources of pods in allocated_pods_state, not whole pod specs.
var allocatesRequestsOnly = kubelet.Span{To: "1.37"}

// rebuildAllocated proposes a replacement for a lost or damaged allocated_pods_state. It is made from
// actuated_pods_state, which records what each container was last given. A kubelet then admits each pod as it runs, and
// decides again on any resize that the pod's spec asks for. It returns nil if no replacement is needed or possible.
func (p *planner) rebuildAllocated() *Step {
	const file = startup.AllocatedPods
	if !p.mayRebuildAllocated() {
		return nil
	}
	withoutFile := p.input
	withoutFile.Files = maps.Clone(withoutFile.Files)
	delete(withoutFile.Files, file) // damaged content is no evidence
	if p.input.IsMissing(file) && len(withoutFile.PodsAwaitingResize()) == 0 {
		return nil // a missing file matters only to pods with a pending resize
	}
	step := &Step{Does: Rebuild, Evidence: []Evidence{}}
	rebuilt := &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{}}
	for _, pod := range withoutFile.Inventory().Pods {
		if !pod.MayExist() {
			continue
		}
		if why := p.whyAllocationUnknown(pod); why != "" {
			// The pod gets no entry, so the kubelet admits it with the requests in its spec. That harms the pod only if
			// a resize is pending, because only then do those requests differ from what it has.
			hasRun := pod.Observed != nil || len(pod.Actuated.ContainerResources) > 0
			if hasRun && startup.MayDifferFromActuated(pod) {
				step.losers = append(step.losers, startup.Holder{Pod: pod.UID, Why: why})
			}
			continue
		}
		entry, evidence := allocationOf(pod)
		rebuilt.Pods[pod.UID] = entry
		step.Evidence = append(step.Evidence, evidence...)
	}
	if len(rebuilt.Pods) == 0 {
		return nil
	}
	return p.proposeWithEvidence(step, rebuilt)
}

// mayRebuildAllocated reports whether allocated_pods_state is missing, damaged or out of date, and can be rebuilt from
// actuated_pods_state. That file must be intact, and the pods must be known. The release must also store only requests and
// limits in allocated_pods_state. Later releases store whole pod specs there, which actuated_pods_state cannot supply.
func (p *planner) mayRebuildAllocated() bool {
	const file = startup.AllocatedPods
	hasEvidence := p.input.Running.ListsAllPods() && p.input.IntactContent(startup.ActuatedPods) != nil
	if !hasEvidence || !p.input.UsesAllocatedPods() || !allocatesRequestsOnly.Has(p.input.Releases[0]) {
		return false
	}
	if len(p.input.PodsMissingAllocation()) > 0 { // the file is out of date
		return true
	}
	// A file that is cut off within its checksum still has all its content, and is salvaged instead.
	return p.input.IntactContent(file) == nil && !endsInChecksum().Match(p.input.Files[file])
}

// allocationOf returns a pod's entry for allocated_pods_state, and the evidence for it. Each container that has started
// gets the CPU and memory that actuated_pods_state records. Its other resources come from the pod's spec or, if that is
// unknown, from actuated_pods_state and the devices that it is assigned.
func allocationOf(pod *inventory.Pod) (entry kubelet.PodResources, evidence []Evidence) {
	entry.ContainerResources = map[string]kubelet.Requirements{}
	entry.EmptyDirVolumeLimits = pod.Actuated.EmptyDirVolumeLimits
	for _, c := range pod.Containers {
		actuated, started := pod.Actuated.ContainerResources[c.Name]
		if !started {
			continue
		}
		var resources kubelet.Requirements
		if pod.Spec != nil {
			resources = pod.Spec.Container(c.Name).Resources
		} else {
			resources = withDevices(actuated, c.Assigned.Devices)
		}
		entry.ContainerResources[c.Name] = kubelet.Requirements{
			Requests: resizedTo(resources.Requests, actuated.Requests),
			Limits:   resizedTo(resources.Limits, actuated.Limits),
			Claims:   actuated.Claims,
		}
		evidence = append(evidence, Evidence{pod.UID, c.Name, byActuated})
	}
	return entry, evidence
}

// whyAllocationUnknown returns the reason why a pod's entry in allocated_pods_state cannot be rebuilt, or "" if it can.
// An entry replaces all resources of the spec, so an incomplete one would take some from the pod.
func (p *planner) whyAllocationUnknown(pod *inventory.Pod) string {
	switch {
	case len(pod.Actuated.ContainerResources) == 0:
		return "no file shows its current resources"
	case pod.PodLevel != nil: // actuated_pods_state may show the pod's limits as those of its containers
		return "it has pod-level resources"
	case pod.Spec == nil && p.input.HasHugePages() && mayHaveLostHugePages(pod):
		return "no file records its hugepages"
	}
	return ""
}

// mayHaveLostHugePages reports whether a pod may have hugepages that actuated_pods_state does not record. A resize
// leaves only CPU and memory in that file, so any container with just those two limits may have had hugepages too.
// The exception is a pod whose cgroup is known to allow no hugepages.
func mayHaveLostHugePages(pod *inventory.Pod) bool {
	if pod.Observed != nil && pod.Observed.HugePages != nil {
		limits := slices.Collect(maps.Values(pod.Observed.HugePages))
		cgroupAllowsSome := slices.ContainsFunc(limits, func(size uint64) bool { return size > 0 })
		if !cgroupAllowsSome {
			return false
		}
	}
	for _, actuated := range pod.Actuated.ContainerResources {
		if hasOnlyCPUAndMemory := slices.Equal(sorted.Keys(actuated.Limits), startup.Resizable); hasOnlyCPUAndMemory {
			return true
		}
	}
	return false
}

// resizedTo returns a copy of list whose CPU and memory are replaced by those in actuated. An amount of 0 removes the
// resource, since that is how a kubelet records that there is none.
func resizedTo(list, actuated kubelet.ResourceList) kubelet.ResourceList {
	resized := kubelet.ResourceList{}
	maps.Copy(resized, list)
	for _, name := range startup.Resizable {
		delete(resized, name)
		if actuated[name].Sign() > 0 {
			resized[name] = actuated[name]
		}
	}
	return resized
}

// withDevices returns the requests and limits of r with the counts of devices added to both. A resource that r already
// has keeps its amount.
func withDevices(r kubelet.Requirements, devices inventory.Amounts) kubelet.Requirements {
	const inThousandths = false
	addDevices := func(list kubelet.ResourceList) kubelet.ResourceList {
		all := kubelet.ResourceList{}
		for name, count := range devices {
			all[name] = quantity.New(count, inThousandths, quantity.DecimalSI)
		}
		maps.Copy(all, list)
		return all
	}
	return kubelet.Requirements{Requests: addDevices(r.Requests), Limits: addDevices(r.Limits)}
}

// rebuildActuated proposes to replace a damaged actuated_pods_state by the entries of allocated_pods_state, as kubelets
// from 1.37 on do for a pod without an entry. That would hide a resize that is in progress, so it is done only for a
// kubelet that cannot resize pods, and that would crash with an empty file. Otherwise it returns nil.
func (p *planner) rebuildActuated() *Step {
	const file = startup.ActuatedPods
	isDamaged := !p.input.IsMissing(file) && p.input.IntactContent(file) == nil
	if !isDamaged || p.input.Running.Idle() || !admission.CrashesOnUnlistedPods(&p.input) {
		return nil
	}
	allocated, _ := p.evidence().IntactContent(startup.AllocatedPods).(*kubelet.AllocatedState)
	if allocated == nil || len(allocated.Pods) == 0 {
		return nil
	}
	step := &Step{Does: Rebuild, Evidence: []Evidence{}}
	for uid, pod := range sorted.All(allocated.Pods) {
		for _, container := range sorted.Keys(pod.ContainerResources) {
			step.Evidence = append(step.Evidence, Evidence{uid, container, byAllocated})
		}
	}
	return p.proposeWithEvidence(step, &kubelet.AllocatedState{Pods: allocated.Pods})
}
