package admission

import "github.com/kubeckpt/ckpt/internal/node/inventory"

// extraOverhead returns the RuntimeClass overhead that the kubelet counts a second time while it admits other pods. At the
// pod's own turn, the kubelet goes by the spec, and counts the overhead once. See CalculateResource and
// computePodResourceRequest in pkg/scheduler/framework.
func (k *Kubelet) extraOverhead(r *resident) amounts {
	if !k.doublesOverhead || !k.recordsPodLevel || r.IsStatic() { // the kubelet's own copy of a static pod has no status
		return nil
	}
	return k.knownOverhead(r)
}

// knownOverhead returns a lower bound for a pod's RuntimeClass overhead. Without a spec, that is what the pod's cgroup has
// beyond the requests in allocated_pods_state.
func (k *Kubelet) knownOverhead(r *resident) amounts {
	if r.Spec != nil {
		return amountsOf(r.Spec.Overhead)
	}
	if r.Observed == nil || !r.IsAllocated() {
		return nil
	}
	// A container that has ended looks like an init container. In a Job it may be an app container, whose request still counts.
	asApps := r.withContainers(func(c *container) { c.role = inventory.App }).specs[0].totalRequests()
	explainsCPU := r.Observed.MinMilliCPU <= asApps[cpu] && asApps[cpu] <= r.Observed.MaxMilliCPU
	if explainsCPU && inventory.ClampAmount(r.Observed.Memory) <= asApps[memory] {
		return nil
	}
	recorded := k.boundsFromSpecs(r).most
	return amounts{
		cpu:    max(0, r.Observed.MinMilliCPU-recorded[cpu]),
		memory: max(0, inventory.ClampAmount(r.Observed.Memory)-recorded[memory]),
	}
}

// peakRequests returns the largest totals that the kubelet may compare with the allocatable resources, if it admits all
// the pods in batches. Any pod of a batch may come last. requests include the extra overhead of each pod.
func (k *Kubelet) peakRequests(batches [][]*podResult, requests map[*podResult]amounts) amounts {
	peak, used := amounts{}, amounts{}
	for _, batch := range batches {
		for _, p := range batch {
			used.add(requests[p])
		}
		for _, p := range batch {
			extra := k.extraOverhead(p.resident)
			for name, requested := range requests[p] {
				if requested > 0 { // the kubelet checks only the resources that the pod requests
					peak[name] = max(peak[name], used[name]-extra[name])
				}
			}
		}
	}
	return peak
}

// peakRequestBounds returns a lower and an upper bound for the room that a restarted kubelet needs to admit all pods.
func (k *Kubelet) peakRequestBounds() bounds {
	var pods []*podResult
	least, most := map[*podResult]amounts{}, map[*podResult]amounts{}
	for _, r := range k.residents {
		if r.MayExist() && !r.LacksManifest {
			p, own := &podResult{resident: r}, k.requestBounds(r)
			pods = append(pods, p)
			least[p], most[p] = own.least, own.most
		}
	}
	batches := k.admissionBatches(pods)
	return bounds{least: k.peakRequests(batches, least), most: k.peakRequests(batches, most)}
}
