package remedy

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// allocatesRequestsOnly are the releases whose allocated_pods_state has no whole specs.
var allocatesRequestsOnly = kubelet.Span{To: "1.37"}

// rebuildAllocated proposes a lost allocated_pods_state, made from what actuated_pods_state says containers
// were last given. A kubelet then admits each pod as it runs, and decides again on any resize that its spec
// asks for. It returns nil without that evidence, if the file can be kept or salvaged whole, or if the file is
// just missing and no pod awaits a resize.
func (p *planner) rebuildAllocated() *Step {
	const file = startup.AllocatedPods
	hasEvidence := p.q.Running.HasRunningPods() && p.intactContent(startup.ActuatedPods) != nil
	if !hasEvidence || !p.q.UsesAllocatedPods() || !allocatesRequestsOnly.Has(p.q.Releases[0]) {
		return nil
	}
	if p.intactContent(file) != nil || endsInChecksum.Match(p.q.Files[file]) { // all of it can be salvaged
		return nil
	}
	q := p.q
	q.Files = maps.Clone(q.Files)
	delete(q.Files, file) // damaged content is no evidence
	if p.q.IsMissing(file) && len(q.PodsAwaitingResize()) == 0 {
		return nil
	}
	s := &Step{Does: Rebuild, Evidence: []Evidence{}}
	st := &kubelet.AllocatedState{Pods: map[string]kubelet.PodResources{}}
	devices := devicesByContainer(p.intactContent(startup.DeviceCheckpoint))
	for _, pod := range q.Inventory().Pods {
		if pod.Presence != inventory.Exists {
			continue
		}
		if why := p.whyAllocationUnknown(pod); why != "" {
			if startup.MayAwaitResize(pod) {
				s.loses = append(s.loses, startup.Holder{Pod: pod.UID, Why: why})
			}
			continue
		}
		entry, evidence := allocationOf(pod, devices)
		st.Pods[pod.UID] = entry
		s.Evidence = append(s.Evidence, evidence...)
	}
	if len(st.Pods) == 0 {
		return nil
	}
	return p.finishRebuild(s, st)
}

// allocationOf returns a pod's entry for allocated_pods_state, with the containers that have started. Their
// CPU and memory are as actuated. Other resources are as in the spec, or else as actuated, plus their devices.
func allocationOf(pod *inventory.Pod, devices map[containerKey]kubelet.ResourceList) (entry kubelet.PodResources, evidence []Evidence) {
	entry = kubelet.PodResources{ContainerResources: map[string]kubelet.Requirements{}, EmptyDirVolumeLimits: pod.Actuated.EmptyDirVolumeLimits}
	for _, c := range pod.Containers {
		actuated, started := pod.Actuated.ContainerResources[c.Name]
		if !started {
			continue
		}
		all := withDevices(actuated, devices[containerKey{pod.UID, c.Name}])
		if pod.Spec != nil {
			all = pod.Spec.Container(c.Name).Resources
		}
		entry.ContainerResources[c.Name] = kubelet.Requirements{
			Requests: resizedTo(all.Requests, actuated.Requests), Limits: resizedTo(all.Limits, actuated.Limits), Claims: actuated.Claims}
		evidence = append(evidence, Evidence{pod.UID, c.Name, byActuated})
	}
	return entry, evidence
}

// whyAllocationUnknown says why no entry can be made for a pod; "": one can. An entry replaces
// all resources of the spec, so an incomplete one would take some from the pod.
func (p *planner) whyAllocationUnknown(pod *inventory.Pod) string {
	switch {
	case len(pod.Actuated.ContainerResources) == 0:
		return "nothing records what it was admitted with"
	case pod.PodLevel != nil: // its limits are recorded as those of its containers
		return "it has pod-level resources"
	case pod.Spec == nil && p.q.HasHugePages() && mayHaveLostHugePages(pod):
		return "nothing records its hugepages"
	}
	return ""
}

// mayHaveLostHugePages reports whether a pod may have hugepages that actuated_pods_state lacks. A resize
// leaves only CPU and memory there, so any container with exactly these limits is suspect, unless the
// pod's cgroup allows no hugepages.
func mayHaveLostHugePages(pod *inventory.Pod) bool {
	if pod.Observed != nil && pod.Observed.HugePages != nil {
		limits := slices.Collect(maps.Values(pod.Observed.HugePages))
		if !slices.ContainsFunc(limits, func(size uint64) bool { return size > 0 }) {
			return false
		}
	}
	for _, actuated := range pod.Actuated.ContainerResources {
		if slices.Equal(slices.Sorted(maps.Keys(actuated.Limits)), startup.Resizable) {
			return true
		}
	}
	return false
}

// resizedTo returns a copy of list with the CPU and memory of given. It drops those that are 0 in given,
// which is how a kubelet writes that there is none.
func resizedTo(list, given kubelet.ResourceList) kubelet.ResourceList {
	resized := kubelet.ResourceList{}
	maps.Copy(resized, list)
	for _, name := range startup.Resizable {
		delete(resized, name)
		if given[name].Sign() > 0 {
			resized[name] = given[name]
		}
	}
	return resized
}

type containerKey struct{ pod, name string }

// devicesByContainer returns how many devices of each resource the device checkpoint assigns to each container.
func devicesByContainer(content any) map[containerKey]kubelet.ResourceList {
	all := map[containerKey]kubelet.ResourceList{}
	for e := range holdings.Entries(content) {
		key := containerKey{e.Pod, e.Container}
		if all[key] == nil {
			all[key] = kubelet.ResourceList{}
		}
		all[key][kubelet.ResourceName(e.Resource)] = quantity.New(int64(e.DeviceCount()), false, quantity.DecimalSI)
	}
	return all
}

// withDevices returns a copy of r with a request and a limit for each kind of device that it does not name.
func withDevices(r kubelet.Requirements, devices kubelet.ResourceList) kubelet.Requirements {
	with := func(list kubelet.ResourceList) kubelet.ResourceList {
		all := kubelet.ResourceList{}
		maps.Copy(all, devices)
		maps.Copy(all, list)
		return all
	}
	return kubelet.Requirements{Requests: with(r.Requests), Limits: with(r.Limits)}
}
