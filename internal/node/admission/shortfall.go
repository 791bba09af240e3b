package admission

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// describeShortfall explains why no single NUMA node has enough of a resource, as in "it needs 8 CPUs, but the largest
// NUMA node has 6". largest is the most that any node has, and mostFree is the most that any node has free. CPUs are
// given in millicores.
func describeShortfall(name kubelet.ResourceName, need, mostFree, largest int64) string {
	number := func(n int64) string {
		switch {
		case name == cpu:
			return strconv.FormatInt(n/1000, 10)
		case isMemory(name):
			return FormatBytes(n)
		}
		return strconv.FormatInt(n, 10)
	}
	needs := "it needs " + formatAmount(name, need) + ", but "
	tooSmall := "the largest NUMA node has " + number(largest)
	tooFull := "no NUMA node has more than " + number(mostFree) + " free"
	if mostFree == 0 {
		tooFull = "no NUMA node has any free"
	}
	largestIsAllFree := mostFree >= largest
	fitsLargestIfEmpty := need <= largest
	switch {
	case largestIsAllFree:
		return needs + tooSmall
	case fitsLargestIfEmpty:
		return needs + tooFull
	default:
		return needs + tooSmall + ", and " + tooFull
	}
}

// describeUnhealthy says that a request for devices fails because the device plugin offers no healthy one.
func describeUnhealthy(name kubelet.ResourceName, need int64) string {
	return fmt.Sprintf("it needs %s, but the device plugin offers no healthy device", formatAmount(name, need))
}

// deviceShortfall says why no single NUMA node has the devices that are needed.
func (a *attempt) deviceShortfall(name kubelet.ResourceName, need int64) string {
	if len(a.healthy[name]) == 0 {
		return describeUnhealthy(name, need)
	}
	if free := a.free.devices[name]; len(free) > 0 && a.lacksFreeDeviceNodes(name) {
		return "it needs " + formatAmount(name, need) + ", and ckpt lacks the NUMA nodes of the free devices"
	}
	var mostFree, largest int64
	for i := range a.allNodes().each {
		node := mask(1) << i
		mostFree = max(mostFree, countDevicesOn(a.free.devices[name], node))
		largest = max(largest, countDevicesOn(a.devices[name], node))
	}
	return describeShortfall(name, need, mostFree, largest)
}

// memoryShortfall says why no single NUMA node has the memory that is needed. Nodes that an assignment has tied into a
// group cannot serve a container alone. The text names those groups, and gives amounts only for the other nodes.
func (a *attempt) memoryShortfall(need amounts) string {
	var groups []string
	ungrouped := a.allNodes()
	for i := range a.allNodes().each {
		if !ungrouped.has(i) {
			continue // its group was listed with an earlier node
		}
		if usableAlone := a.free.memory.canCombine(mask(1) << i); !usableAlone {
			group := a.free.memory.groups[i]
			ungrouped &^= group
			groups = append(groups, a.numaList(group))
		}
	}
	if groups == nil {
		return a.memoryShortfallOn(ungrouped, need)
	}
	text := "another container has memory across NUMA " + words.And(groups...) + ", so these nodes can only be used together"
	if ungrouped == 0 {
		return text
	}
	return text + "; on the other nodes, " + a.memoryShortfallOn(ungrouped, need)
}

// memoryShortfallOn says why none of these NUMA nodes can provide the needed memory alone. It gives the amounts for each
// type of memory of which every node has too little.
func (a *attempt) memoryShortfallOn(nodes mask, need amounts) string {
	var parts []string
	for _, name := range need.sortedNames() {
		var mostFree, largest int64
		for i := range nodes.each {
			node := mask(1) << i
			largest = max(largest, node.sum(a.allocatableMemory[name]))
			mostFree = max(mostFree, node.sum(a.free.memory.bytes[name]))
		}
		if nodes != 0 && mostFree < need[name] {
			parts = append(parts, describeShortfall(name, need[name], mostFree, largest))
		}
	}
	if len(parts) == 0 {
		return "no single NUMA node has enough free memory of every requested type"
	}
	return strings.Join(parts, "; ")
}
