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

// rebuildAllocated writes a lost allocated_pods_state from what containers were last given. A
// kubelet then admits each pod as it runs, and decides again on any resize that its spec asks for.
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
		entry := kubelet.PodResources{ContainerResources: map[string]kubelet.Requirements{}, EmptyDirVolumeLimits: pod.Actuated.EmptyDirVolumeLimits}
		for _, c := range pod.Containers {
			given, started := pod.Actuated.ContainerResources[c.Name]
			if !started {
				continue
			}
			whole := withDevices(given, devices[containerKey{pod.UID, c.Name}])
			if pod.Spec != nil {
				whole = pod.Spec.Container(c.Name).Resources
			}
			entry.ContainerResources[c.Name] = kubelet.Requirements{
				Requests: resizedTo(whole.Requests, given.Requests), Limits: resizedTo(whole.Limits, given.Limits), Claims: given.Claims}
			s.Evidence = append(s.Evidence, Evidence{pod.UID, c.Name, byActuated})
		}
		st.Pods[pod.UID] = entry
	}
	if len(st.Pods) == 0 {
		return nil
	}
	return p.finishRebuild(s, st)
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

// mayHaveLostHugePages reports whether a pod may have hugepages that actuated_pods_state lacks. A
// resize leaves only limits and requests for CPU and memory there.
func mayHaveLostHugePages(pod *inventory.Pod) bool {
	hasNone := pod.Observed != nil && pod.Observed.HugePages != nil &&
		!slices.ContainsFunc(slices.Collect(maps.Values(pod.Observed.HugePages)), func(size uint64) bool { return size > 0 })
	for _, given := range pod.Actuated.ContainerResources {
		if !hasNone && slices.Equal(slices.Sorted(maps.Keys(given.Limits)), startup.Resizable) {
			return true
		}
	}
	return false
}

// resizedTo returns a list with the CPU and memory of given, where a kubelet writes 0 for none.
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

func withDevices(r kubelet.Requirements, devices kubelet.ResourceList) kubelet.Requirements {
	with := func(list kubelet.ResourceList) kubelet.ResourceList {
		all := kubelet.ResourceList{}
		maps.Copy(all, devices)
		maps.Copy(all, list)
		return all
	}
	return kubelet.Requirements{Requests: with(r.Requests), Limits: with(r.Limits)}
}
