package admission

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Verdict is what a kubelet does with a new pod.
type Verdict string

// The verdicts.
const (
	Admitted Verdict = "admitted"
	Rejected Verdict = "rejected"
	Unknown  Verdict = "unknown"
)

// Fit says whether a running kubelet would admit a new pod, and which CPUs and NUMA nodes its containers would get.
type Fit struct {
	Verdict    Verdict     `json:"verdict"`
	Rejection  *Rejection  `json:"rejection,omitempty"`
	Containers []Placement `json:"containers,omitempty"`
	// Why is the reason for an Unknown verdict. Containers is still set if only the other pods' requests are unknown.
	Why string `json:"why,omitempty"`
	// Doubt is the kind of reason in Why.
	Doubt Doubt `json:"-"`
	// NoHealthyDevice is a resource that a rejected pod requests, and whose plugin offers no healthy device, or "".
	NoHealthyDevice kubelet.ResourceName `json:"-"`
	// Unchecked is what the verdict does not cover on this node.
	Unchecked []string `json:"unchecked,omitempty"`
}

// Placement is what a container of an admitted pod gets. Empty fields mean shared CPUs or unbound memory.
type Placement struct {
	Name        string `json:"name"`
	CPUs        string `json:"cpus,omitempty"`
	CPUNodes    []int  `json:"cpuNUMANodes,omitempty"`
	MemoryNodes []int  `json:"memoryNUMANodes,omitempty"`
	// DeviceNodes are the NUMA nodes from which the container's devices can come. It is empty if they are not known.
	DeviceNodes []int `json:"deviceNUMANodes,omitempty"`
}

// Fit says whether the running kubelet would admit a new pod, and where it would place it. The verdict is Unknown if it
// depends on a device plugin's choice, on requests that the node does not record, or on pods that may have left.
func (k *Kubelet) Fit(pod *Pod) Fit {
	fit := k.fitInto(k.poolWithoutGonePods(), k.totalRequestBounds(), pod)
	if fit.Verdict != Rejected || k.podsRun {
		return fit
	}
	// The state files keep the entries of a pod that has left, and no cgroup shows which entries those are.
	mayHaveLeft := func(r *resident) bool { return r.Presence != inventory.Exists }
	if k.fitInto(k.poolWithout(mayHaveLeft), k.requestBoundsWithout(mayHaveLeft), pod).Verdict != Rejected {
		return unknownFit(doubtError{PodsMayHaveLeft, "no cgroup shows whether the pods that are in its way are still on the node"})
	}
	return fit
}

// FitOnEmptyNode is like [Kubelet.Fit], but for the node after all its pods have left.
func (k *Kubelet) FitOnEmptyNode(pod *Pod) Fit {
	noRequests := bounds{least: amounts{}, most: amounts{}}
	return k.fitInto(k.poolWithoutAnyPods(), noRequests, pod)
}

// fitInto returns the verdict on a new pod, given what is free and what the other pods request.
func (k *Kubelet) fitInto(free pool, used bounds, pod *Pod) Fit {
	k.resetSimulation()
	requests := pod.totalRequests()
	free.devices = k.healthyDevices(free.devices)
	if rejection := k.rejectForTooFewDevices(requests, free); rejection != nil {
		return Fit{Verdict: Rejected, Rejection: rejection, NoHealthyDevice: k.resourceWithoutHealthyDevice(requests),
			Unchecked: k.listUnchecked(requests)}
	}
	if err := k.checkDevicesKnown(requests, free); err != nil {
		k.giveUp(err)
	}
	// The requests of the other pods are known only within bounds. Begin with the lower bound.
	fit := k.tryNewPod(pod, free, used.least)
	if names := k.requestedDeviceResources(requests); names != nil {
		// The simulation takes the first free devices, but a plugin may choose any. So try again with the devices in the
		// opposite order, and trust the answer only if it stays the same. The slices can be reversed in place, because
		// healthyDevices has made new ones.
		for _, name := range names {
			slices.Reverse(free.devices[name])
		}
		reversed := k.tryNewPod(pod, free, used.least)
		k.mergeDeviceNodes(fit.Containers, reversed.Containers)
		// Both results now have the same DeviceNodes, so only a difference in the verdict, the CPUs or the memory counts.
		if reversed.Verdict != fit.Verdict || !reflect.DeepEqual(reversed.Containers, fit.Containers) {
			k.giveUp(doubtError{PluginChooses, fmt.Sprintf("the result depends on which %s devices the plugin chooses", names[0])})
		}
	}
	if k.err != nil {
		return unknownFit(k.err)
	}
	if fit.Verdict == Rejected {
		fit.NoHealthyDevice = k.resourceWithoutHealthyDevice(requests)
	}
	// The pod is certain to be admitted only if it also fits when the other pods request their upper bound.
	if fit.Verdict == Admitted && k.tryNewPod(pod, free, used.most).Verdict != Admitted {
		fit.Verdict, fit.Doubt = Unknown, RequestsUnrecorded
		fit.Why = "the node does not record how much some other pods request"
	}
	fit.Unchecked = k.listUnchecked(requests)
	return fit
}

// resourceWithoutHealthyDevice returns the first requested resource whose plugin offers no healthy device, or "".
func (k *Kubelet) resourceWithoutHealthyDevice(requests amounts) kubelet.ResourceName {
	for _, name := range k.requestedDeviceResources(requests) {
		if len(k.healthy[name]) == 0 {
			return name
		}
	}
	return ""
}

// rejectForTooFewDevices returns the rejection of a new pod that requests more devices than are free, if the NUMA nodes of
// the free devices are unknown and would affect a simulation. The pod fits in no case then, but a simulation would name a
// wrong cause. Otherwise the result is nil.
func (k *Kubelet) rejectForTooFewDevices(requests amounts, free pool) *Rejection {
	for _, name := range k.requestedDeviceResources(requests) {
		count := len(free.devices[name])
		if requests[name] <= int64(count) || count == 0 || !k.lacksFreeDeviceNodes(name) {
			continue
		}
		rejection := &Rejection{Cause: Shortage, Reason: reasonUnexpected,
			Detail: fmt.Sprintf("the pod requests %s, but %s", formatAmount(name, requests[name]), describeFree(count))}
		if k.policy != bestEffort { // the topology manager finds no NUMA nodes, before the device manager assigns anything
			rejection.Reason = reasonTopology
		}
		return rejection
	}
	return nil
}

// checkDevicesKnown returns an error if too little is known of the devices that a new pod requests to simulate its
// admission.
func (k *Kubelet) checkDevicesKnown(requests amounts, free pool) error {
	for _, name := range requests.sortedNames() {
		_, hasPlugin := k.devices[name]
		// The node's status may offer a resource in kubernetes.io, or lack it. The kubelet's files do not show which.
		if !hasPlugin && (inventory.MayBeDevice(name) || inventory.IsNative(name)) {
			return doubtError{NoPlugin, fmt.Sprintf("no device plugin on this node has registered %s", name)}
		}
		nodesUnknown := hasPlugin && k.reported[string(name)] == nil
		if nodesUnknown && k.deviceAffinityMayMatter(name, requests[name], free) {
			return doubtError{DeviceNodesUnknown, fmt.Sprintf("ckpt lacks the NUMA nodes of the free %s devices", name)}
		}
	}
	return nil
}

// listUnchecked returns phrases for what the verdict on a new pod with these requests does not cover, such as a request
// for ephemeral storage.
func (k *Kubelet) listUnchecked(requests amounts) (unchecked []string) {
	if !k.podsKnown {
		unchecked = append(unchecked, "which pods are still running (ckpt counted every pod in the state files)")
	}
	for _, name := range requests.sortedNames() {
		_, hasPlugin := k.devices[name]
		isSimulated := name == cpu || name == podCount || isMemory(name) || hasPlugin
		if !isSimulated {
			unchecked = append(unchecked, "the request for "+string(name))
		}
	}
	return unchecked
}

// mergeDeviceNodes takes two possible placements a and b of the same pod's containers. It sets each container's
// DeviceNodes, in both, to the union of the two, because a device plugin may choose either.
//
// If no running kubelet has reported the NUMA nodes of free devices, it clears DeviceNodes instead.
func (k *Kubelet) mergeDeviceNodes(a, b []Placement) {
	for i := range min(len(a), len(b)) {
		var either []int
		if k.reported != nil {
			either = k.numaIDs(k.maskOf(slices.Concat(a[i].DeviceNodes, b[i].DeviceNodes)...))
		}
		a[i].DeviceNodes, b[i].DeviceNodes = either, either
	}
}

// deviceAffinityMayMatter reports whether the admission of a request for devices may depend on the NUMA nodes of the free
// devices. That is so if the topology manager aligns resources on a machine with several nodes, enough devices are free,
// and devices of this resource are or may be attached to particular nodes.
func (k *Kubelet) deviceAffinityMayMatter(name kubelet.ResourceName, request int64, free pool) bool {
	alignsToNUMA := k.policy != noPolicy && len(k.machine.Nodes) > 1
	enoughFree := request > 0 && request <= int64(len(free.devices[name]))
	// The kubelet's file has the NUMA nodes of assigned devices only, so nothing is known while all are free.
	affinityUnknown := len(k.devices[name]) == len(k.freeAtStart.devices[name])
	hasAffinity := nodesOf(k.devices[name]) != 0
	return alignsToNUMA && enoughFree && (hasAffinity || affinityUnknown)
}

// healthyDevices returns new lists that have only the healthy ones of these devices.
func (k *Kubelet) healthyDevices(devices devicesByResource) devicesByResource {
	healthy := devicesByResource{}
	for name, all := range devices {
		unhealthy := devicesExcept(all, k.healthy[name])
		healthy[name] = devicesExcept(all, unhealthy)
	}
	return healthy
}

// poolWithoutGonePods returns what is free once the assignments of pods that are gone are
// released, as a running kubelet does before each admission.
func (k *Kubelet) poolWithoutGonePods() pool {
	return k.poolWithout(func(r *resident) bool { return !r.MayExist() })
}

// poolWithoutAnyPods returns what is free once every pod has left the node.
func (k *Kubelet) poolWithoutAnyPods() pool {
	return k.poolWithout(func(*resident) bool { return true })
}

// poolWithout returns the CPUs, memory and devices that are free after some pods have released their assignments.
// hasLeft selects those pods.
func (k *Kubelet) poolWithout(hasLeft func(*resident) bool) pool {
	free := k.freeAtStart
	for _, r := range k.residents {
		if !hasLeft(r) {
			continue
		}
		releasedCPUs := slices.Collect(maps.Values(r.held.cpus))
		free.cpus = k.countCPUs(free.cpus.set.Union(releasedCPUs...))
		_, hasPodEntry := r.held.memory[holdings.WholePod]
		for name, own := range r.held.memory {
			if name == holdings.WholePod || !hasPodEntry { // a pod's entry includes those of its containers
				free.memory.release(own, k.allocatableMemory)
			}
		}
		for _, container := range sorted.Keys(r.held.devices) {
			for name, own := range r.held.devices[container] {
				free.devices = withEntry(free.devices, name, unionOfDevices(free.devices[name], own))
			}
		}
	}
	return free
}

// FitInTurn simulates how the running kubelet admits new pods one after the other, and returns the rejection of each:
// nil if it is admitted, or if the simulation gives up.
func (k *Kubelet) FitInTurn(pods []*Pod) []*Rejection {
	k.resetSimulation()
	free := k.poolWithoutGonePods()
	used := k.totalRequestBounds().least // with the least that the other pods may request, a lack of room is certain
	rejections := make([]*Rejection, len(pods))
	for i, pod := range pods {
		a := attempt{Kubelet: k, pod: pod, free: free}
		rejection := a.fit(used).Rejection
		if rejection == nil {
			free = a.free
			used.add(pod.totalRequests())
		} else if k.err == nil { // k.err is set once the simulation has given up
			rejections[i] = rejection
		}
	}
	return rejections
}

// NeverFits reports whether the kubelet would reject the pod with this UID even if the pod were created anew on an
// empty node. It returns false if ckpt cannot tell, as when the pod's spec is not known or the rejection may depend on
// devices.
func (k *Kubelet) NeverFits(uid string) bool {
	i := slices.IndexFunc(k.residents, func(r *resident) bool { return r.UID == uid })
	if i < 0 || k.residents[i].specUnknown != "" {
		return false
	}
	k.resetSimulation()
	emptyNode := k.poolWithoutAnyPods()
	// A new pod has no history, so clear what only applies after a restart.
	asNew := k.residents[i].withContainers(func(c *container) { c.stopped, c.mayLookStopped, c.requestsReadAsZero = false, false, false })
	for _, pod := range asNew.specs {
		rejection := k.tryNewPod(pod, emptyNode, amounts{}).Rejection
		if rejection == nil {
			return false
		}
		// Too little is known of free devices. Only a rejection for full-pcpus-only is certain not to depend on them.
		mayDependOnDevices := pod.NeedsDevices() && rejection.Cause != WholeCores
		if mayDependOnDevices {
			return false
		}
	}
	return k.err == nil // false if the simulation has given up
}

// tryNewPod simulates the admission of a pod, given what is free and what the other pods request.
func (k *Kubelet) tryNewPod(pod *Pod, free pool, used amounts) Fit {
	a := attempt{Kubelet: k, pod: pod, free: free}
	return a.fit(used)
}

// fit admits the attempt's pod, and then checks that its requests fit into the node's allocatable resources. used is
// what the other pods request.
//
// An overcommitted resource rejects the pod only if the pod requests some of it.
func (a *attempt) fit(used amounts) Fit {
	k, pod := a.Kubelet, a.pod
	if r := a.admit(); r != nil {
		return Fit{Verdict: Rejected, Rejection: r}
	}
	requests := pod.totalRequests()
	total := maps.Clone(used)
	total.add(requests)
	for _, name := range k.overcommittedResources(total) {
		if name == podCount { // the message says how many pods the node has now, so the new pod is not counted
			return Fit{Verdict: Rejected, Rejection: k.rejectForTotal(name, used[name])}
		}
		if requests[name] > 0 {
			return Fit{Verdict: Rejected, Rejection: rejectForRequest(name, requests[name], used[name], k.allocatable[name])}
		}
	}
	return Fit{Verdict: Admitted, Containers: a.placements()}
}

// placements returns the CPUs and NUMA nodes of each container of an admitted pod.
func (a *attempt) placements() (all []Placement) {
	for _, c := range a.pod.containers {
		cpus := a.held.cpus[c.name]
		p := Placement{
			Name:        c.name,
			CPUs:        cpus.String(),
			CPUNodes:    a.cpuNodeIDs(cpus),
			DeviceNodes: a.numaIDs(a.possibleDeviceNodes[c.name]),
		}
		if own := a.held.memory[c.name]; len(own.sizes) > 0 {
			p.MemoryNodes = a.numaIDs(own.nodes)
		}
		all = append(all, p)
	}
	return all
}

// cpuNodeIDs returns the IDs of the NUMA nodes that have any of the CPUs, sorted and without duplicates.
func (k *Kubelet) cpuNodeIDs(cpus cpuset.CPUSet) []int {
	var ids []int
	for _, id := range cpus.UnsortedList() {
		node := k.machine.Nodes[k.places[id].node]
		ids = append(ids, node.ID)
	}
	return cpuset.New(ids...).List() // the CPUSet serves only as a set of numbers
}
