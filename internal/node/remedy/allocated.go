package remedy

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// allocatesRequestsOnly are the releases whose allocated_pods_state has no whole specs.
var allocatesRequestsOnly = kubelet.Span{To: "1.37"}

// rebuildAllocated proposes a replacement for a lost or damaged allocated_pods_state. It is made from
// actuated_pods_state, which records what each container was last given. A kubelet then admits each pod as it runs, and
// decides again on any resize that the pod's spec asks for.
//
// It returns nil without that evidence, if the file is intact or can be salvaged whole, or if it is only missing and no
// pod awaits a resize.
func (p *planner) rebuildAllocated() *Step {
	const file = startup.AllocatedPods
	hasEvidence := p.input.Running.HasRunningPods() && p.input.IntactContent(startup.ActuatedPods) != nil
	if !hasEvidence || !p.input.UsesAllocatedPods() || !allocatesRequestsOnly.Has(p.input.Releases[0]) {
		return nil
	}
	if p.input.IntactContent(file) != nil || endsInChecksum.Match(p.input.Files[file]) { // all of it can be salvaged
		return nil
	}
	in := p.input
	in.Files = maps.Clone(in.Files)
	delete(in.Files, file) // damaged content is no evidence
	if p.input.IsMissing(file) && len(in.PodsAwaitingResize()) == 0 {
		return nil
	}
	s := &Step{Does: Rebuild, Evidence: []Evidence{}}
	st := &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{}}
	for _, pod := range in.Inventory().Pods {
		if pod.Presence != inventory.Exists {
			continue
		}
		if why := p.whyAllocationUnknown(pod); why != "" {
			if startup.MayAwaitResize(pod) {
				s.loses = append(s.loses, startup.Holder{Pod: pod.UID, Why: why})
			}
			continue
		}
		entry, evidence := allocationOf(pod)
		st.Pods[pod.UID] = entry
		s.Evidence = append(s.Evidence, evidence...)
	}
	if len(st.Pods) == 0 {
		return nil
	}
	return p.finishRebuild(s, st)
}

// allocationOf returns a pod's entry for allocated_pods_state, and the evidence for it. Each container that has started
// gets the CPU and memory that actuated_pods_state records. Its other resources come from the pod's spec or, if that is
// unknown, from actuated_pods_state and the devices that it is assigned.
func allocationOf(pod *inventory.Pod) (entry kubelet.PodResources, evidence []Evidence) {
	entry = kubelet.PodResources{ContainerResources: map[string]kubelet.Requirements{}, EmptyDirVolumeLimits: pod.Actuated.EmptyDirVolumeLimits}
	for _, c := range pod.Containers {
		actuated, started := pod.Actuated.ContainerResources[c.Name]
		if !started {
			continue
		}
		resources := withDevices(actuated, c.Assigned.Devices)
		if pod.Spec != nil {
			resources = pod.Spec.Container(c.Name).Resources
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
	case pod.PodLevel != nil: // its limits are recorded as those of its containers
		return "it has pod-level resources"
	case pod.Spec == nil && p.input.HasHugePages() && mayHaveLostHugePages(pod):
		return "no file records its hugepages"
	}
	return ""
}

// mayHaveLostHugePages reports whether a pod may have hugepages that actuated_pods_state does not record. A resize
// leaves only CPU and memory in that file, so this is possible for any container with just those two limits, unless the
// pod's cgroup allows no hugepages.
func mayHaveLostHugePages(pod *inventory.Pod) bool {
	if pod.Observed != nil && pod.Observed.HugePages != nil {
		limits := slices.Collect(maps.Values(pod.Observed.HugePages))
		if !slices.ContainsFunc(limits, func(size uint64) bool { return size > 0 }) {
			return false
		}
	}
	for _, actuated := range pod.Actuated.ContainerResources {
		if slices.Equal(sorted.Keys(actuated.Limits), startup.Resizable) {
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
	with := func(list kubelet.ResourceList) kubelet.ResourceList {
		all := kubelet.ResourceList{}
		for name, count := range devices {
			all[name] = quantity.New(count, inThousandths, quantity.DecimalSI)
		}
		maps.Copy(all, list)
		return all
	}
	return kubelet.Requirements{Requests: with(r.Requests), Limits: with(r.Limits)}
}
