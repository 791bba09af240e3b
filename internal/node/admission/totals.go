package admission

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Room is the node's allocatable resources, which all its pods share.
type Room struct{ allocatable amounts }

// RoomOf returns what the node can allocate after the simulated start: the machine's capacity less the
// reservation, with hugepages taken out of memory, and the limit on the number of pods.
func RoomOf(in *startup.Input, start *startup.Result) Room {
	allocatable := capacityOf(&in.Machine)
	for name, reserved := range parseAmounts(start.Reservation) {
		allocatable[name] = max(0, allocatable[name]-reserved)
	}
	settings := in.SettingsIn(start.Release)
	podLimit := int64(settings.PodLimit())
	if settings.PodsPerCore > 0 {
		podLimit = min(podLimit, int64(settings.PodsPerCore)*int64(in.Machine.CPUs))
	}
	allocatable[podCount] = podLimit
	return Room{allocatable: allocatable}
}

// capacityOf returns the machine's CPUs in millicores, and its memory and hugepages in bytes. The hugepages are
// subtracted from the memory.
func capacityOf(m *machine.Machine) amounts {
	const inThousandths = false // page sizes are whole bytes
	capacity := amounts{cpu: int64(m.CPUs) * 1000, memory: inventory.ClampAmount(m.MemoryCapacity)}
	for _, node := range m.Nodes {
		for _, pages := range node.Hugepages {
			pageBytes := pages.PageSizeKiB * 1024
			pageSize := quantity.New(inventory.ClampAmount(pageBytes), inThousandths, quantity.BinarySI)
			name := kubelet.ResourceName("hugepages-" + pageSize.String())
			bytes := inventory.ClampAmount(pageBytes * pages.NumPages)
			capacity.add(amounts{name: bytes, memory: -bytes})
		}
	}
	return capacity
}

// ObservedConfig approximates an earlier configuration whose files have been overwritten. It derives the reservation
// from the parent cgroup of all pods, and uses the defaults for everything else.
func ObservedConfig(in *startup.Input) config.Config {
	reserved := map[string]string{}
	if in.Running != nil {
		podsCgroup := in.Running.Room // what the parent cgroup of all pods allows
		capacity := int64(in.Machine.CPUs) * 1000
		if podsCgroup.MilliCPU > 0 && podsCgroup.MilliCPU < capacity {
			reserved[string(cpu)] = fmt.Sprint(capacity-podsCgroup.MilliCPU, "m")
		}
		if podsCgroup.Memory > 0 && podsCgroup.Memory < in.Machine.MemoryCapacity {
			reserved[string(memory)] = fmt.Sprint(in.Machine.MemoryCapacity - podsCgroup.Memory)
		}
	}
	// From 1.35 on, the kubelet refuses cgroup v1 by default. The earlier configuration cannot have done so, because a kubelet ran with it.
	return config.Config{SystemReserved: reserved, FailCgroupV1: new(false)}
}

// OutgrowsObservedReservation reports whether the configuration reserves more memory than the running node does. If so,
// the pods were admitted under another configuration, regardless of the files' timestamps.
//
// The running node's reservation is the machine's memory less the limit of the parent cgroup of all pods. The result is
// false if that limit is not known, or if the configuration sets none.
func OutgrowsObservedReservation(in *startup.Input, release string) bool {
	settings := in.SettingsIn(release)
	limitKnown := in.Running != nil && in.Running.Room.Memory > 0
	if !limitKnown || !settings.LimitsPodsCgroup() {
		return false
	}
	configured := inventory.ClampAmount(settings.ReservedMemoryBytes())
	observed := parseAmounts(ObservedConfig(in).SystemReserved)[memory]
	return configured > observed
}

// parseAmounts converts quantities such as "500m" or "1Gi", by resource name, to integers. CPU is in millicores. The
// texts must be valid.
func parseAmounts(texts map[string]string) amounts {
	list := kubelet.ResourceList{}
	for name, text := range texts {
		list[kubelet.ResourceName(name)], _ = kubelet.ParseQuantity(text) // the simulated start has validated the text
	}
	return amountsOf(list)
}

// bounds are a lower and an upper bound for the requests of one or more pods, by resource.
type bounds struct{ least, most amounts }

// requestBounds returns a lower and an upper bound for a pod's total requests. If the spec is known, the bounds are
// equal. Otherwise they come from the state files, and are corrected by the pod's cgroup. An upper bound that is not known
// is maxAmount. The bounds include the pod's extraOverhead.
func (k *Kubelet) requestBounds(r *resident) bounds {
	b := k.boundsFromSpecs(r)
	if r.Spec == nil && k.mayRequestMoreThanRecorded(r) {
		b.most[cpu], b.most[memory] = maxAmount, maxAmount
	}
	if r.Spec == nil && r.Observed != nil {
		b.correctByCgroup(r.Observed)
	}
	extra := k.extraOverhead(r)
	b.least.add(extra)
	b.most.add(extra)
	return b
}

// boundsFromSpecs returns the least and the most that a pod requests according to its candidate specs.
func (k *Kubelet) boundsFromSpecs(r *resident) bounds {
	// The first spec requests the least: the others only reorder its init containers, or run a sidecar beside them.
	ofFirstSpec := r.specs[0].totalRequests()
	most := maps.Clone(ofFirstSpec)
	for _, spec := range r.specs[1:] {
		for name, n := range spec.totalRequests() {
			most[name] = max(most[name], n)
		}
	}
	// Init containers run one after another, so their requests do not add up. If any container may be one, the lower
	// bound assumes that all are, so that the pod is not falsely reported as rejected. A pod that may be gone needs no such
	// caution, because its rejection is reported only as a possibility.
	mayBeGone := r.Presence == inventory.PresenceUnknown
	if !mayBeGone && k.hasUnknownRoles(r) {
		allInit := r.withContainers(func(c *container) { c.role = inventory.Init })
		return bounds{least: allInit.specs[0].totalRequests(), most: most}
	}
	return bounds{least: ofFirstSpec, most: most}
}

// correctByCgroup adjusts the lower and upper bound of a pod's requests to what the pod's cgroup shows. The cgroup's CPU
// weight corresponds to a range of CPU requests, and both CPU bounds are moved into that range. The cgroup's memory limit
// is known only for a Guaranteed pod, where it equals the request, so both memory bounds become that limit.
func (b *bounds) correctByCgroup(cgroup *running.Pod) {
	low, high := cgroup.MinMilliCPU, cgroup.MaxMilliCPU
	if weightKnown := high > 0; weightKnown {
		// If the weight shows more CPU than expected, the pod has overhead or pod-level requests. These may include any amount
		// of memory, so the upper bound for memory becomes unlimited.
		if low > b.most[cpu] {
			b.most[cpu] = high
			b.most[memory] = maxAmount
		}
		clamp := func(milliCPU int64) int64 { return max(low, min(milliCPU, high)) }
		b.least[cpu] = clamp(b.least[cpu])
		b.most[cpu] = clamp(b.most[cpu])
	}
	if limit := inventory.ClampAmount(cgroup.Memory); limit > 0 {
		b.least[memory], b.most[memory] = limit, limit
	}
}

// hasUnknownRoles reports whether a pod's init containers cannot be distinguished from the others. That is the case if
// all of these apply:
//   - The pod has no spec.
//   - allocated_pods_state lists both kinds of container alike.
//   - The pod may still be initializing.
//   - The pod has no memory entries, in which reused memory would reveal an init container.
func (k *Kubelet) hasUnknownRoles(r *resident) bool {
	mayBeInInit := !r.HasRunningContainer() || r.hasUnstartedContainer()
	return r.Spec == nil && k.listsInitContainers && mayBeInInit && len(r.held.memory) == 0
}

// mayRequestMoreThanRecorded reports whether a pod without a spec may request more than
// allocated_pods_state says: the file does not list it, or does not record its pod-level requests.
func (k *Kubelet) mayRequestMoreThanRecorded(r *resident) bool {
	// The feature gates may let pods have pod-level requests (podLevelGate) without making the kubelet record them.
	fileOmitsPodLevel := k.podLevelGate && !k.recordsPodLevel
	return !r.IsAllocated() || (fileOmitsPodLevel && k.showsHiddenPodLevel(r))
}

// showsHiddenPodLevel reports whether a pod without a known spec seems to have pod-level requests (spec.resources) that
// nothing records. There are two signs:
//   - The pod's cgroup is in the QoS class Guaranteed, although the resources of its containers do not qualify for it.
//   - The containers do qualify, but a static policy has assigned nothing to them. The managers skip a pod in this way if
//     it has pod-level resources.
func (k *Kubelet) showsHiddenPodLevel(r *resident) bool {
	pod := r.specs[0]
	if pod.podLevel != nil {
		return false // the pod-level requests are known
	}
	// Both signs need a pod that the managers have skipped. In an inferred spec, guaranteed means that they manage the pod, and is
	// always set if the pod has assignments (see specWithoutContainers). So the pods that get past this test have none.
	if isManaged := pod.guaranteed; isManaged {
		return false
	}
	if containersQualify := pod.hasOnlyGuaranteedContainers(); !containersQualify {
		return r.InGuaranteedCgroup // the first sign
	}
	// The lack of assignments is the second sign, but only if the containers would otherwise have got some.
	asksWholeCPUs := slices.ContainsFunc(pod.containers, func(c container) bool { return c.requests.wholeCPUs() > 0 })
	return k.staticMemory || (k.staticCPUs && asksWholeCPUs)
}

// totalRequestBounds returns a lower and an upper bound for what all pods that may still exist request together.
func (k *Kubelet) totalRequestBounds() bounds {
	return k.requestBoundsWithout(func(r *resident) bool { return !r.MayExist() })
}

// requestBoundsWithout returns the least and the most that the pods request together. hasLeft selects the pods to leave out.
func (k *Kubelet) requestBoundsWithout(hasLeft func(*resident) bool) bounds {
	total := bounds{least: amounts{}, most: amounts{}}
	for _, r := range k.residents {
		// A static pod whose manifest is gone does not count, because the next kubelet stops it.
		if !hasLeft(r) && !r.LacksManifest {
			own := k.requestBounds(r)
			total.least.add(own.least)
			total.most.add(own.most)
		}
	}
	return total
}

// UnknownAfterShrinking returns a reason if it cannot be decided whether all pods still fit on the node, and ""
// otherwise. before is what was allocatable earlier. Only resources that have shrunk since then are checked.
func (k *Kubelet) UnknownAfterShrinking(before Room) string {
	total := k.peakRequestBounds()
	// Without a recorded request, a pod's memory normally has no upper bound, so any shrinking would give an unknown answer.
	// The estimate supplies a bound from the runtime's records where it can.
	if slices.ContainsFunc(k.residents, k.needsMemoryEstimate) {
		total.most[memory] = k.totalMemoryEstimate().most
	}
	total.most.add(k.unseenOverhead())
	for _, name := range k.overcommittedResources(total.most) {
		hasShrunk := k.allocatable[name] < before.allocatable[name]
		mayStillFit := total.least[name] <= k.allocatable[name] // otherwise the answer is known: they do not fit
		if hasShrunk && mayStillFit {
			allocatable := formatAmount(name, k.allocatable[name])
			return fmt.Sprintf("pods can now use only %s, and the node does not record all their requests", allocatable)
		}
	}
	return ""
}

// UnknownAfterManifestChange returns a reason if it cannot be decided whether the running pods still fit beside a new or edited
// static pod, and "" otherwise. For the other pods, the node has in effect shrunk by that pod's requests.
func (k *Kubelet) UnknownAfterManifestChange() string {
	before := Room{allocatable: maps.Clone(k.allocatable)}
	var hasNewStaticPod, hasStartedAPIPod bool
	for _, r := range k.residents {
		switch {
		case !r.IsStatic():
			hasStartedAPIPod = hasStartedAPIPod || r.Observed != nil
		case r.Spec != nil && (r.AwaitsStart || r.ManifestState() == inventory.Edited):
			hasNewStaticPod = true
			before.allocatable.add(k.requestBounds(r).most)
		}
	}
	if !hasNewStaticPod || !hasStartedAPIPod || k.UnknownAfterShrinking(before) == "" {
		return ""
	}
	return "a new or edited static pod needs room, and the node does not record all requests of the other pods"
}

// usualOverhead is what the RuntimeClass of a sandboxed runtime such as Kata adds to the requests of a pod.
var usualOverhead = amounts{cpu: 250, memory: 160 << 20}

// maxSandboxedPods is the number of pods for which unseenOverhead leaves room. Most nodes have no sandboxed pod, so
// leaving room for all pods would make too many answers unknown.
const maxSandboxedPods = 4

// mayHideOverhead reports whether a pod without a known spec may have a RuntimeClass overhead that ckpt cannot see. That
// is so if the pod has no cgroup yet, as after a reboot, or if the CPU weight of its cgroup is unknown or the minimum. A
// BestEffort pod has the minimum weight regardless of its overhead.
func (r *resident) mayHideOverhead() bool {
	// MinMilliCPU is the smallest CPU request that the weight can stand for. It is 0 for an unknown or minimal weight.
	return r.Spec == nil && (r.AwaitsStart || (r.Observed != nil && r.Observed.MinMilliCPU == 0))
}

// unseenOverhead returns the CPU and memory to allow for RuntimeClass overhead that the node does not record. It counts
// usualOverhead for each pod that may have such overhead, but for at most maxSandboxedPods pods.
func (k *Kubelet) unseenOverhead() amounts {
	total, count := amounts{}, 0
	for _, r := range k.residents {
		if r.mayHideOverhead() && count < maxSandboxedPods {
			total.add(usualOverhead)
			count++
		}
	}
	return total
}

// rejectOvercommitted adds a rejection to the results of the pods that exceed what the node can allocate, as after a
// larger reservation. Such a rejection is never certain: the kubelet may still use the allocatable resources that the API
// server has on record. The result is [Outcome.Withheld].
//
// Nothing is rejected unless even the lower bounds of the requests add up to too much. The upper bounds then decide
// which pods may be the ones that no longer fit.
func (k *Kubelet) rejectOvercommitted(results []*podResult) (withheld []kubelet.ResourceName) {
	var admitted []*podResult
	check := overcommitCheck{kubelet: k, mostRequested: make(map[*podResult]amounts, len(results))}
	leastRequested := make(map[*podResult]amounts, len(results))
	for _, p := range results {
		if mayBeAdmitted := p.mayKeepAssignments || p.moved; !mayBeAdmitted && !p.countsWhenRejected() {
			continue // the resource managers have rejected it in every simulated restart
		}
		admitted = append(admitted, p)
		requests := k.requestBounds(p.resident)
		if p.mayHideOverhead() {
			requests.most.add(usualOverhead)
		}
		check.mostRequested[p] = requests.most
		leastRequested[p] = requests.least
	}
	batches := k.admissionBatches(admitted)
	leastTotal := k.peakRequests(batches, leastRequested)
	check.overcommitted = k.overcommittedResources(leastTotal)
	if check.overcommitted == nil {
		return nil
	}
	lacking := check.admit(batches)
	firstPreemption := slices.IndexFunc(batches, func(batch []*podResult) bool {
		return slices.ContainsFunc(batch, func(p *podResult) bool { return p.isCritical() && lacking[p] != "" })
	})
	preempts := firstPreemption >= 0
	if preempts {
		lacking = check.admit(preemptionBatches(batches, firstPreemption))
	}
	for p, name := range lacking {
		if p.rejection != nil { // an earlier rejection by a resource manager stays
			continue
		}
		p.rejection = k.rejectForTotal(name, leastTotal[name])
		if preempts && !p.isNodeCritical() && !p.IsStatic() {
			p.rejection.Detail += "; the kubelet preempts as many pods as a critical pod needs"
		}
	}
	exceedsMachine := func(name kubelet.ResourceName) bool {
		return name != podCount && leastTotal[name] > capacityOf(k.machine)[name]
	}
	return slices.DeleteFunc(check.overcommitted, exceedsMachine)
}

// countsWhenRejected reports whether the pod's requests may take up room even after its rejection. That is so for a static pod
// that has run. Its mirror pod makes the kubelet terminate it, and a pod counts until its termination has finished.
func (r *resident) countsWhenRejected() bool { return r.IsStatic() && !r.AwaitsStart }

// isCritical reports whether a pod from the API server is known to preempt others if it does not fit.
func (r *resident) isCritical() bool { return r.Spec != nil && r.Spec.Critical && !r.IsStatic() }

func (r *resident) isNodeCritical() bool { return r.isCritical() && r.Spec.NodeCritical }

// overcommitCheck finds the pods that may be rejected on a node whose pods together request too much.
type overcommitCheck struct {
	kubelet       *Kubelet
	mostRequested map[*podResult]amounts // the upper bound of each pod's requests
	overcommitted []kubelet.ResourceName // the resources of which even the lower bounds add up to too much
}

// admit returns the pods that may not fit, each with the resource that it lacks. Any pod of a batch may come last. So if
// a batch exceeds what the node can allocate of a resource, all its pods that request the resource may lack it.
func (c *overcommitCheck) admit(batches [][]*podResult) map[*podResult]kubelet.ResourceName {
	lacking := map[*podResult]kubelet.ResourceName{}
	used := amounts{}
	for _, batch := range batches {
		usedWithBatch := maps.Clone(used)
		for _, p := range batch {
			usedWithBatch.add(c.mostRequested[p])
		}
		for _, p := range batch {
			if name, lacks := c.firstLackingResource(p, usedWithBatch); lacks {
				lacking[p] = name
			}
		}
		// A rejected pod uses no resources. Rely on that only if its position in the order and its requests are known.
		certainlyRejected := len(batch) == 1 && lacking[batch[0]] != "" && batch[0].Spec != nil
		if !certainlyRejected || batch[0].countsWhenRejected() {
			used = usedWithBatch
		}
	}
	return lacking
}

// firstLackingResource returns the first overcommitted resource that the node lacks for the pod p. The node lacks a resource
// if the pod may request it, and the amount in used is more than the node can allocate. used includes the pod's own requests,
// and its extra overhead, which does not count at its own turn.
func (c *overcommitCheck) firstLackingResource(p *podResult, used amounts) (kubelet.ResourceName, bool) {
	extra := c.kubelet.extraOverhead(p.resident)
	for _, name := range c.overcommitted {
		if c.mostRequested[p][name] > 0 && used[name]-extra[name] > c.kubelet.allocatable[name] {
			return name, true
		}
	}
	return "", false
}

// rejectForTotal returns the rejection for a resource of which all pods together request total, which is more than the
// node can allocate.
func (k *Kubelet) rejectForTotal(name kubelet.ResourceName, total int64) *Rejection {
	limit := k.allocatable[name]
	var detail string
	switch {
	case name == podCount:
		detail = fmt.Sprintf("the node has %s, and its limit is %d", words.Count(int(total), "pod", "pods"), limit)
	case name == cpu && limit == 1000:
		detail = fmt.Sprintf("pods request %s, and only 1 is allocatable", formatAmount(name, total))
	case name == cpu:
		cpus := strconv.FormatFloat(float64(limit)/1000, 'f', -1, 64)
		detail = fmt.Sprintf("pods request %s, and only %s are allocatable", formatAmount(name, total), cpus)
	default:
		detail = fmt.Sprintf("pods request %s, and only %s is allocatable", formatAmount(name, total), FormatBytes(limit))
	}
	return &Rejection{Cause: Overcommitted, Reason: "OutOf" + string(name), Detail: detail}
}

// overcommittedResources returns the resources of which total exceeds what the node can allocate, in the
// order in which the kubelet checks them: pods, CPU, memory, hugepages. The last two are skipped if the
// machine's memory is not known.
func (k *Kubelet) overcommittedResources(total amounts) (names []kubelet.ResourceName) {
	checked := []kubelet.ResourceName{podCount, cpu}
	if k.machine.MemoryCapacity > 0 {
		checked = append(checked, memory)
		for _, name := range total.sortedNames() {
			if inventory.IsHugePages(name) {
				checked = append(checked, name)
			}
		}
	}
	for _, name := range checked {
		if total[name] > k.allocatable[name] {
			names = append(names, name)
		}
	}
	return names
}
