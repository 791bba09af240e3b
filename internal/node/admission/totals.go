package admission

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Room is what a node can allocate to all its pods together.
type Room struct {
	allocatable amounts
	// The size of the disk is not known, so of ephemeral storage there is only what is held back.
	reservedStorage  int64
	storageThreshold string
}

const defaultMaxPods = 110

// RoomOf returns the room of the kubelet whose simulated start for q is start.
func RoomOf(q *startup.Input, start *startup.Result) Room {
	m, c := &q.Machine, q.SettingsIn(start.Release)
	all := amounts{cpu: int64(m.CPUs) * 1000, memory: inventory.ClampAmount(m.MemoryCapacity)}
	for _, n := range m.Nodes {
		for _, h := range n.Hugepages {
			name := "hugepages-" + quantity.New(inventory.ClampAmount(h.PageSizeKiB<<10), false, quantity.BinarySI).String()
			bytes := inventory.ClampAmount(h.PageSizeKiB << 10 * h.NumPages)
			all.add(amounts{kubelet.ResourceName(name): bytes, memory: -bytes})
		}
	}
	for name, n := range parseAmounts(start.Reservation) {
		all[name] = max(0, all[name]-n)
	}
	all[podCount] = int64(cmp.Or(c.MaxPods, defaultMaxPods))
	if c.PodsPerCore > 0 {
		all[podCount] = min(all[podCount], int64(c.PodsPerCore)*int64(m.CPUs))
	}
	room := Room{allocatable: all, reservedStorage: parseAmounts(c.KubeReserved)[storage] + parseAmounts(c.SystemReserved)[storage]}
	if !c.IgnoreEvictionThreshold {
		room.storageThreshold = c.EvictionHard["nodefs.available"]
	}
	return room
}

func parseAmounts(texts map[string]string) amounts {
	list := kubelet.ResourceList{}
	for name, text := range texts {
		list[kubelet.ResourceName(name)], _ = kubelet.ParseQuantity(text) // the start has checked it
	}
	return amountsOf(list)
}

// mayBeSmaller reports whether there may be less of a resource than before.
func (room Room) mayBeSmaller(name kubelet.ResourceName, before Room) bool {
	if name == storage {
		otherThreshold := room.storageThreshold != "" && room.storageThreshold != before.storageThreshold
		return room.reservedStorage > before.reservedStorage || otherThreshold
	}
	return room.allocatable[name] < before.allocatable[name]
}

// bounds are the least and the most that pods request.
type bounds struct{ least, most amounts }

// requestBounds bounds what a pod counts for against the node's room.
func (k *Kubelet) requestBounds(r *resident) bounds {
	lowest := r
	// Without cgroups a rejection only makes the outcome unknown, so assume that all containers run.
	if r.Presence != inventory.PresenceUnknown && k.hasUnknownRoles(r) {
		lowest = r.withContainers(func(c *container) { c.role = initContainer })
	}
	b := bounds{lowest.specs[0].totalRequests(), amounts{}}
	for _, spec := range r.specs {
		for name, n := range spec.totalRequests() {
			b.most[name] = max(b.most[name], n)
		}
	}
	if r.Spec != nil {
		return b
	}
	unrecorded := k.hasUnrecordedRequests(r)
	if unrecorded {
		b.most[cpu], b.most[memory], b.most[storage] = maxAmount, maxAmount, maxAmount
	}
	if r.Observed == nil {
		return b
	}
	if low, high := r.Observed.MinMilliCPU, r.Observed.MaxMilliCPU; high > 0 {
		if low > b.most[cpu] { // it has overhead or pod-level requests, which may include memory
			b.most[cpu], b.most[memory] = high, maxAmount
		}
		b.least[cpu], b.most[cpu] = max(low, min(b.least[cpu], high)), max(low, min(b.most[cpu], high))
	}
	if limit := inventory.ClampAmount(r.Observed.Memory); limit > 0 {
		b.least[memory], b.most[memory] = limit, limit
	}
	return b
}

// hasUnknownRoles reports whether nothing tells a pod's init containers from the others.
func (k *Kubelet) hasUnknownRoles(r *resident) bool {
	mayBeInInit := !r.HasRunningContainer() || r.hasUnstartedContainer()
	return r.Spec == nil && k.initListed && mayBeInInit && len(r.held.memory) == 0
}

// hasUnrecordedRequests reports whether a pod without a spec requests more than the files say.
// Pod-level requests that are not recorded show in a pod that lacks the assignments or the QoS
// class that its containers' requests would give it.
func (k *Kubelet) hasUnrecordedRequests(r *resident) bool {
	pod := r.specs[0]
	switch {
	case r.Allocated.ContainerResources == nil:
		return true
	case k.recordsPodLevel || !k.podLevelGate || pod.guaranteed || pod.podLevel != nil:
		return false
	case !pod.hasOnlyGuaranteedContainers():
		return r.Guaranteed
	}
	asksWholeCPUs := slices.ContainsFunc(pod.containers, func(c container) bool { return c.requests.wholeCPUs() > 0 })
	return k.staticMemory || (k.staticCPUs && asksWholeCPUs)
}

// totalRequestBounds bounds what all pods request together.
func (k *Kubelet) totalRequestBounds() bounds {
	total := bounds{amounts{}, amounts{}}
	for _, r := range k.residents {
		if r.mayExist() {
			own := k.requestBounds(r)
			total.least.add(own.least)
			total.most.add(own.most)
		}
	}
	return total
}

// UnknownAfterShrinking says why it is not known whether all pods still fit, if the node has less
// room than before; "": it has not, or that is known. Pods that fitted before fit an unchanged node.
func (k *Kubelet) UnknownAfterShrinking(before Room) string {
	total := k.totalRequestBounds()
	total.most.add(k.unseenOverhead())
	if k.room.mayBeSmaller(storage, before) && total.most[storage] > 0 {
		return "pods may get less ephemeral storage, which is not simulated"
	}
	for _, name := range k.overcommittedResources(total.most) {
		if k.room.mayBeSmaller(name, before) && total.least[name] <= k.room.allocatable[name] {
			return fmt.Sprintf("only %s is left for pods, and the node does not record all their requests", formatAmount(name, k.room.allocatable[name]))
		}
	}
	return ""
}

// usualOverhead is what the RuntimeClass of a sandboxed runtime such as Kata adds to the requests of a pod.
var usualOverhead = amounts{cpu: 250, memory: 160 << 20}

// maxSandboxedPods is for how many pods unseenOverhead leaves room. Most nodes have no sandboxed
// pod, so room for all would make too many answers unknown.
const maxSandboxedPods = 4

// mayHideOverhead reports whether neither a spec nor a cgroup's weight would show a pod's overhead.
// That is so for a BestEffort pod, and in an archive of format 1.
func (r *resident) mayHideOverhead() bool {
	return r.Spec == nil && r.Observed != nil && r.Observed.MinMilliCPU == 0
}

// unseenOverhead is the room to leave for overhead that nothing shows.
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

// checkTotals rejects the pods for which the node has no room left, as after a larger reservation.
// A kubelet admits pods one by one, and goes on after one that it rejects. It may still use the
// room that the API server has on record, so these pods can also survive until the next start.
func (k *Kubelet) checkTotals(trials []*trial) {
	admitted := slices.DeleteFunc(slices.Clone(trials), func(t *trial) bool { return !t.kept && !t.moved })
	requests, total := make(map[*trial]amounts, len(admitted)), amounts{}
	for _, t := range admitted {
		own := k.requestBounds(t.resident)
		if t.mayHideOverhead() {
			own.most.add(usualOverhead)
		}
		requests[t] = own.most
		total.add(own.least)
	}
	short := k.overcommittedResources(total)
	if short == nil {
		return
	}
	used := amounts{} // at most
	for _, batch := range admissionBatches(admitted) {
		after := maps.Clone(used)
		for _, t := range batch {
			after.add(requests[t])
		}
		rejected := false
		for _, t := range batch {
			exceeds := func(name kubelet.ResourceName) bool {
				return requests[t][name] > 0 && after[name] > k.room.allocatable[name]
			}
			if i := slices.IndexFunc(short, exceeds); i >= 0 {
				t.rejection, rejected = cmp.Or(t.rejection, k.rejectForTotal(short[i], total[short[i]])), true
			}
		}
		exact := len(batch) == 1 && batch[0].Spec != nil
		if !rejected || !exact {
			used = after
		}
	}
}

// admissionBatches returns the pods in the order of their admission, which within a batch is not
// known. Static pods come first, since they preempt others. The rest go by their creation time.
func admissionBatches(trials []*trial) (batches [][]*trial) {
	var static, others []*trial
	for _, t := range trials {
		if t.IsStatic() {
			static = append(static, t)
		} else {
			others = append(others, t)
		}
	}
	created := func(t *trial) time.Time {
		if t.Spec == nil {
			return time.Time{}
		}
		return t.Spec.Created
	}
	if slices.ContainsFunc(others, func(t *trial) bool { return created(t).IsZero() }) {
		return [][]*trial{static, others}
	}
	slices.SortStableFunc(others, func(a, b *trial) int { return created(a).Compare(created(b)) })
	batches = [][]*trial{static}
	for i, t := range others {
		if i == 0 || !created(t).Equal(created(others[i-1])) {
			batches = append(batches, nil)
		}
		batches[len(batches)-1] = append(batches[len(batches)-1], t)
	}
	return batches
}

func (k *Kubelet) rejectForTotal(name kubelet.ResourceName, total int64) *Rejection {
	room := k.room.allocatable[name]
	detail := fmt.Sprintf("all pods request %s, and the node can allocate %s", formatAmount(name, total), formatAmount(name, room))
	if name == podCount {
		detail = fmt.Sprintf("the node has %s, and its limit is %d", words.Count(int(total), "pod", "pods"), room)
	}
	return &Rejection{Cause: Overcommitted, Reason: "OutOf" + string(name), Detail: detail}
}

// overcommittedResources returns the resources of which the node cannot allocate so much, in the kubelet's order.
func (k *Kubelet) overcommittedResources(total amounts) (names []kubelet.ResourceName) {
	for _, name := range append([]kubelet.ResourceName{podCount, cpu, memory}, total.memoryOnly().sortedNames()...) {
		known := !isMemory(name) || k.machine.MemoryCapacity > 0
		if known && total[name] > k.room.allocatable[name] && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
