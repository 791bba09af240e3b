package cpualloc

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// accumulator collects CPUs from the free ones until a request is met, as cpuAccumulator in
// pkg/kubelet/cm/cpumanager/cpu_assignment.go does. A group is one NUMA node, socket, uncore cache or core, and a level
// is one of these four kinds.
type accumulator struct {
	*Topology
	free       []cpuPlace
	freeCounts [levels]map[int]int // free CPUs by group
	need       int                 // how many more CPUs have to be taken
	taken      []int
	crash      error // set if the kubelet would panic; nothing more is taken then
	takeOptions
}

// takeOptions are the rules for packing CPUs, which depend on the policy options and the release.
type takeOptions struct {
	acrossCores bool // distribute-cpus-across-cores: take single CPUs instead of whole cores
	uncore      bool // prefer-align-cpus-by-uncorecache: take CPUs by uncore cache before taking cores
	// roundsUp makes a partly used core count as a whole one when part of an uncore group is taken.
	roundsUp bool
	// exact makes a group count as whole if all its CPUs are free. Older releases compare with the size of an average
	// group instead, and have further counting mistakes that exact also turns off.
	exact bool
	// firstThreadsFirst makes acrossCores take one thread of each core before any second thread, as releases from 1.38 on do.
	firstThreadsFirst bool
}

// newAccumulator returns an accumulator that is to collect need CPUs out of free. It has taken none yet.
func (t *Topology) newAccumulator(free []cpuPlace, need int, o takeOptions) *accumulator {
	a := &accumulator{Topology: t, free: free, need: need, takeOptions: o}
	a.countFreeCPUs()
	return a
}

// countFreeCPUs counts again how many free CPUs each NUMA node, socket, uncore cache and core has.
func (a *accumulator) countFreeCPUs() {
	for level := range a.freeCounts {
		a.freeCounts[level] = make(map[int]int, len(a.freeCounts[level]))
	}
	for _, place := range a.free {
		for level, id := range place.group {
			a.freeCounts[level][id]++
		}
	}
}

// takeCPUs marks CPUs as taken, and lowers the number still needed. A CPU that is listed twice counts twice, as it does
// in the kubelet, which visits a core twice if its socket spans two NUMA nodes.
func (a *accumulator) takeCPUs(cpus []int) {
	a.taken = append(a.taken, cpus...)
	a.need -= len(cpus)
	gone := cpulist.New(cpus)
	a.free = slices.DeleteFunc(slices.Clone(a.free), func(p cpuPlace) bool { return gone.Has(p.cpu) })
	a.countFreeCPUs()
}

// sortByFreeCPUs sorts the IDs of NUMA nodes, sockets, uncore caches or cores in place, and returns them. level says
// which of these they are. Those with the fewest free CPUs come first, and the lower ID breaks a tie.
func (a *accumulator) sortByFreeCPUs(level int, ids []int) []int {
	freeCount := a.freeCounts[level]
	slices.SortFunc(ids, func(x, y int) int { return cmp.Or(cmp.Compare(freeCount[x], freeCount[y]), cmp.Compare(x, y)) })
	return ids
}

// freeIn returns the free CPUs of the NUMA node, socket, uncore cache or core with this ID. level says which of these,
// such as byCore.
func (a *accumulator) freeIn(level, id int) (free []cpuPlace) {
	for _, p := range a.free {
		if p.group[level] == id {
			free = append(free, p)
		}
	}
	return free
}

// outerLevels returns the two largest units into which CPUs are grouped, the larger first. Normally a NUMA node has one
// or more sockets, and the result is byNode, bySocket. If a socket has several nodes, the order is reversed.
func (a *accumulator) outerLevels() (first, second int) {
	if a.NumSockets >= a.NumNodes {
		return byNode, bySocket
	}
	return bySocket, byNode
}

// visitOrder returns the IDs of the NUMA nodes, sockets, uncore caches or cores that have free CPUs, in the order in
// which the kubelet visits them. level says which of these.
//
// The kubelet sorts the largest units first, and then the smaller ones within each, always with the fewest free CPUs
// first. A unit that spans two larger ones can therefore appear twice.
func (a *accumulator) visitOrder(level int) []int {
	largest, secondLargest := a.outerLevels() // NUMA nodes and sockets, in the order of their size
	switch level {
	case largest:
		return a.sortByFreeCPUs(largest, sorted.Keys(a.freeCounts[largest]))
	case secondLargest:
		return a.visitOrderWithin(largest, secondLargest)
	case byUncore:
		ids := a.visitOrderWithin(byNode, byUncore)
		if a.exact { // from 1.38 on, an uncore cache that spans two NUMA nodes is visited once
			ids = withoutRepeats(ids)
		}
		return ids
	}
	return a.visitOrderWithin(secondLargest, byCore)
}

// visitOrderWithin returns the IDs of the units of level inner, such as cores, that have free CPUs. It goes through the
// units of level outer, such as sockets, in the kubelet's order. Within each, the inner units with the fewest free CPUs
// come first.
func (a *accumulator) visitOrderWithin(outer, inner int) (ids []int) {
	innerByOuter := map[int][]int{}
	for _, place := range a.free {
		outerID, innerID := place.group[outer], place.group[inner]
		innerByOuter[outerID] = append(innerByOuter[outerID], innerID)
	}
	for _, outerID := range a.visitOrder(outer) {
		innerIDs := cpulist.New(innerByOuter[outerID]) // without duplicates
		ids = append(ids, a.sortByFreeCPUs(inner, innerIDs)...)
	}
	return ids
}

// withoutRepeats keeps the first occurrence of each ID.
func withoutRepeats(ids []int) (out []int) {
	for _, id := range ids {
		if !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

// takeWholeGroups takes each entirely free group of a level, such as a socket or a core, that is no larger than
// the remaining need.
//
// A group counts as entirely free if it has as many free CPUs as groupSize says, which in older releases is an average.
func (a *accumulator) takeWholeGroups(level int) {
	if a.need < 1 {
		return
	}
	var cpus []int
	for _, id := range a.visitOrder(level) {
		group := a.members[level]()[id]
		entirelyFree := a.freeCounts[level][id] == a.groupSize(level, id)
		stillNeeded := a.need - len(cpus)
		if entirelyFree && len(group) <= stillNeeded {
			cpus = append(cpus, group...)
		}
	}
	if cpus != nil {
		a.takeCPUs(cpus)
	}
}

// groupSize returns how many CPUs the kubelet believes the NUMA node, socket, uncore cache or core with this ID to have.
// level says which kind of unit is meant, such as byCore.
//
// From 1.38 on (a.exact), the result is always the true number. Older releases use the machine's average for sockets and
// cores.
func (a *accumulator) groupSize(level, id int) int {
	switch {
	case level == bySocket && !a.exact:
		return a.cpusPerSocket()
	case level == byCore && !a.exact:
		return a.cpusPerCore()
	}
	return len(a.members[level]()[id])
}

// takeUncore takes CPUs as the option prefer-align-cpus-by-uncorecache does. An uncore group is the CPUs that share a
// last-level cache. It takes whole groups first, and then the rest from the first group that can supply exactly that
// many.
//
// From 1.38 on (a.exact), the kubelet looks for whole groups once. Older releases look again before they try each
// group, as long as they still need at least the CPUs of an average group.
func (a *accumulator) takeUncore() {
	order := a.visitOrder(byUncore)
	if a.exact {
		a.takeWholeGroups(byUncore)
	}
	for _, id := range order {
		if !a.exact && a.need >= a.cpusPerUncore() {
			a.takeWholeGroups(byUncore)
		}
		if a.need < 1 {
			return
		}
		a.takePartOfUncore(id)
	}
}

// takePartOfUncore tries to take all CPUs that are still needed from the cores that share one uncore (last-level) cache.
//
// Like the kubelet, it works out how many whole cores that takes, and looks only at that many cores, those with the
// lowest IDs. If their free CPUs are not exactly the number needed, for example because one core is partly in use, it
// takes nothing. With a.roundsUp and an odd need, the cores may have one CPU too many, which then stays free.
//
// Where the kubelet would divide by zero, it records a crash.
func (a *accumulator) takePartOfUncore(uncore int) {
	threadsPerCore := a.cpusPerCore()
	if threadsPerCore == 0 {
		a.crash = ErrDivideByZero
		a.need = 0 // so that the remaining steps take nothing
		return
	}
	coresNeeded := a.need / threadsPerCore
	if a.roundsUp { // from 1.34 on, a part of a core can be taken
		coresNeeded = (a.need + threadsPerCore - 1) / threadsPerCore
	}
	cpus := a.freeCPUsOfLowestCores(uncore, coresNeeded)
	needIsOdd := a.need%2 != 0
	hasSpareThread := threadsPerCore > 1 && len(cpus) > a.need
	if a.roundsUp && needIsOdd && hasSpareThread {
		cpus = cpus[:len(cpus)-1] // leave the last thread free
	}
	if len(cpus) == a.need {
		a.takeCPUs(cpus)
	}
}

// freeCPUsOfLowestCores returns the free CPUs of up to coreCount cores that share one uncore (last-level) cache, in
// ascending order. Of the cores that have any free CPU, it picks those with the lowest IDs.
func (a *accumulator) freeCPUsOfLowestCores(uncore, coreCount int) (cpus []int) {
	freeByCore := groupCPUs(a.freeIn(byUncore, uncore), byCore)
	coreIDs := cpulist.List(sorted.Keys(freeByCore))
	chosen := coreIDs[:min(coreCount, len(coreIDs))]
	for _, place := range a.free { // unlike freeByCore, this is ordered by CPU
		if chosen.Has(place.group[byCore]) {
			cpus = append(cpus, place.cpu)
		}
	}
	return cpus
}

// takeSingleCPUs takes the CPUs that are still needed one by one, as far as any are free. It goes core by core or, with
// distribute-cpus-across-cores, socket by socket.
func (a *accumulator) takeSingleCPUs() {
	level := byCore
	if a.acrossCores {
		level = bySocket
	}
	groups := groupCPUs(a.free, level)
	var order []int
	for _, id := range a.visitOrder(level) {
		if a.acrossCores && a.firstThreadsFirst {
			order = append(order, a.freeCPUsAcrossCores(id)...)
		} else {
			order = append(order, groups[id]...)
		}
	}
	a.takeCPUs(order[:min(a.need, len(order))])
}

// freeCPUsAcrossCores returns the free CPUs of a socket in an order that spreads them: the first thread of each core,
// then the second, and so on. Cores with the fewest free CPUs come first.
func (a *accumulator) freeCPUsAcrossCores(socket int) (cpus []int) {
	freeByCore := groupCPUs(a.freeIn(bySocket, socket), byCore)
	cores := a.sortByFreeCPUs(byCore, sorted.Keys(freeByCore))
	mostThreads := 0
	for _, threads := range freeByCore {
		mostThreads = max(mostThreads, len(threads))
	}
	for thread := range mostThreads {
		for _, core := range cores {
			if thread < len(freeByCore[core]) {
				cpus = append(cpus, freeByCore[core][thread])
			}
		}
	}
	return cpus
}

// takePacked chooses need of the free CPUs, as close together as possible. It takes whole NUMA nodes and sockets first.
// Then it takes CPUs by uncore cache if o.uncore is set, whole cores unless o.acrossCores is set, and finally single CPUs.
//
// It returns nil if too few CPUs are free, and an error where the kubelet would divide by zero.
func (t *Topology) takePacked(free []cpuPlace, need int, o takeOptions) ([]int, error) {
	a := t.newAccumulator(free, need, o)
	if need > len(free) {
		return nil, nil
	}
	largest, secondLargest := a.outerLevels()
	a.takeWholeGroups(largest)
	a.takeWholeGroups(secondLargest)
	if o.uncore {
		a.takeUncore()
	}
	if !o.acrossCores {
		a.takeWholeGroups(byCore)
	}
	if a.need >= 1 {
		a.takeSingleCPUs()
	}
	if a.crash != nil {
		return nil, a.crash
	}
	if a.need >= 1 {
		return nil, nil
	}
	return a.taken, nil
}
