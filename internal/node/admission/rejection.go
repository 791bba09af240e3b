package admission

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// Rejection is why a kubelet does not admit a pod.
type Rejection struct {
	Cause Cause `json:"-"`
	// Reason is the kubelet's own, as in the pod's status: "TopologyAffinityError".
	Reason string `json:"reason"`
	// Container is empty if the pod is rejected as a whole.
	Container string `json:"container,omitempty"`
	// Detail explains the rejection in ckpt's own words.
	Detail string `json:"detail"`
	// BlockedByOwnPod is set if another container of the same pod ties up a NUMA node that Container needs.
	BlockedByOwnPod bool `json:"-"`
}

func (r Rejection) String() string {
	if r.Container == "" {
		return r.Reason + ": " + r.Detail
	}
	return fmt.Sprintf("%s for container %s: %s", r.Reason, r.Container, r.Detail)
}

// IsForPodLimit reports whether the node has reached its limit on the number of pods, so that no request is small enough.
func (r Rejection) IsForPodLimit() bool { return r.Reason == "OutOf"+string(podCount) }

// NeedsLatePlugin reports whether the pod is rejected only if its device plugin registers late. It is false for a nil r.
func (r *Rejection) NeedsLatePlugin() bool { return r != nil && r.Cause == PluginLate }

// Cause is the kind of a rejection. It determines which advice is given.
type Cause string

// The causes of rejections.
const (
	WholeCores    Cause = "whole-cores"   // full-pcpus-only
	Misaligned    Cause = "misaligned"    // the topology manager's policy
	Shortage      Cause = "shortage"      // a manager has too little to assign
	Overcommitted Cause = "allocatable"   // the requests of all pods exceed what the node can allocate
	PluginLate    Cause = "plugin-late"   // a device plugin registers after the pod is admitted again
	InitMemory    Cause = "init-memory"   // completed init containers get memory again; see [Outcome.Placeholders]
	PodLevelOff   Cause = "pod-level-off" // feature gate PodLevelResources
	BadRequest    Cause = "bad-request"   // the pod fits on no node with this configuration
	EmptyStatus   Cause = "empty-status"  // a request is read from a status that has none
)

const (
	reasonUnexpected = "UnexpectedAdmissionError"
	reasonTopology   = "TopologyAffinityError"
)

// rejectForShortage returns the rejection for too little of a resource, with the reason that this release gives:
// OutOf… or UnexpectedAdmissionError.
func (k *Kubelet) rejectForShortage(name kubelet.ResourceName, detail string) *Rejection {
	if k.namesResource {
		return &Rejection{Cause: Shortage, Reason: "OutOf" + string(name), Detail: detail}
	}
	return &Rejection{Cause: Shortage, Reason: reasonUnexpected, Detail: detail}
}

// rejectForRequest returns the rejection of a new pod that requests more of a resource than the node has left. used is
// what the other pods request.
func rejectForRequest(name kubelet.ResourceName, request, used, allocatable int64) *Rejection {
	detail := "the pod requests " + formatAmount(name, request) + ", but "
	if used == 0 {
		detail += "the node can allocate only " + formatAmount(name, allocatable)
	} else {
		left := max(0, allocatable-used)
		detail += fmt.Sprintf("the node has only %s left: it can allocate %s, and other pods request %s",
			formatAmount(name, left), formatAmount(name, allocatable), formatAmount(name, used))
	}
	return &Rejection{Cause: Overcommitted, Reason: "OutOf" + string(name), Detail: detail}
}

// describeFree says that the node has too few free CPUs or devices, as in "the node has only 2 free".
func describeFree(count int) string {
	if count == 0 {
		return "the node has none free"
	}
	return fmt.Sprintf("the node has only %d free", count)
}

// rejectEmptySharedPool returns the rejection of a pod whose exclusive containers use up a pod-level
// resource. what is "CPUs" or "memory".
func rejectEmptySharedPool(what string) *Rejection {
	return &Rejection{Cause: BadRequest, Reason: "EmptyPodSharedPoolError",
		Detail: "the containers with exclusive resources leave no " + what + " for the pod's other containers"}
}

// rejectForDevices returns the device manager's rejection of a container that finds too few devices.
func (k *Kubelet) rejectForDevices(name kubelet.ResourceName, need int64, free int) *Rejection {
	detail := fmt.Sprintf("it needs %s, but %s", formatAmount(name, need), describeFree(free))
	if len(k.healthy[name]) == 0 {
		detail = describeUnhealthy(name, need)
	}
	return &Rejection{Cause: Shortage, Reason: reasonUnexpected, Detail: detail}
}

// rejectMisaligned returns the topology manager's rejection, which says where each resource would fit.
func (a *attempt) rejectMisaligned(all []hints) *Rejection {
	var parts []string
	for _, h := range all {
		parts = append(parts, a.describeHints(h))
	}
	return &Rejection{Cause: Misaligned, Reason: reasonTopology,
		Detail: fmt.Sprintf("topology policy %s cannot align the resources: %s", a.policy, strings.Join(slices.Compact(parts), "; "))}
}

// describeHints returns a phrase that says on which NUMA nodes a resource fits, such as "cpu fits on NUMA 0 or 1". If
// it fits on no single node, the phrase also says how much is lacking, provided that h has a shortfall function.
func (a *attempt) describeHints(h hints) string {
	const maxSets = 8 // keeps the phrase short
	var preferred []string
	for _, m := range a.subsetsOf(h.within) {
		if len(preferred) == maxSets || !a.spendEffort(1) {
			break
		}
		if h.isPreferred(m) {
			preferred = append(preferred, a.numaList(m))
		}
	}
	narrowest := a.narrowestMatch(h.within, h.fitsOn)
	fitsOneNode := narrowest.count() == 1
	var text string
	switch {
	case a.policy == singleNUMANode && !fitsOneNode: // this policy accepts no set of several nodes
		text = fmt.Sprintf("%s fits on no single NUMA node", h.resource)
	case preferred != nil:
		text = fmt.Sprintf("%s fits on NUMA %s", h.resource, strings.Join(preferred, " or "))
	case narrowest != 0:
		text = fmt.Sprintf("%s fits only across NUMA %s, which is more nodes than the policy allows", h.resource, a.numaList(narrowest))
	default:
		text = fmt.Sprintf("%s fits on no NUMA node", h.resource)
	}
	if fitsOneNode || h.shortfall == nil {
		return text
	}
	return text + " (" + h.shortfall() + ")"
}

// rejectForMemory returns the memory manager's rejection of a container, which says what is needed and what is free.
// boundTo are the NUMA nodes on which the memory has to be, or 0 for any. need is empty for a container that shares its
// pod's memory.
func (a *attempt) rejectForMemory(need amounts, boundTo mask) *Rejection {
	if len(need) == 0 {
		return a.rejectForShortage(memory, "this kubelet release finds no NUMA nodes for a container that shares its pod's memory")
	}
	var needs []string
	for _, name := range need.sortedNames() {
		needs = append(needs, formatAmount(name, need[name]))
	}
	detail := "it needs " + strings.Join(needs, " and ")
	if boundTo != 0 {
		detail += " on NUMA " + a.numaList(boundTo)
	}
	detail += ", but the free memory is " + a.describeFreeMemory(need.sortedNames())
	maySpanNodes := boundTo.count() != 1
	machineHasEnough := a.free.memory.bytes.covers(a.allNodes(), need)
	if !maySpanNodes || !machineHasEnough {
		return a.rejectForShortage(memory, detail)
	}
	r := a.rejectForShortage(memory, detail+"; the kubelet does not combine NUMA nodes that are already in use")
	wanted := cmp.Or(boundTo, a.allNodes())
	for _, c := range a.pod.containers {
		if nodes := a.held.memory[c.name].nodes; nodes&wanted != 0 && nodes != wanted {
			r.Detail += fmt.Sprintf(", and container %s of the same pod uses NUMA %s", c.name, a.numaList(nodes))
			r.BlockedByOwnPod = true
			break
		}
	}
	return r
}

// describeFreeMemory says how much of these types of memory each NUMA node has free, as in "1 GiB on NUMA 0, 3 GiB on
// NUMA 1-2". Nodes that share an assignment can only be used together, so they are listed as one group.
func (a *attempt) describeFreeMemory(types []kubelet.ResourceName) string {
	free := &a.free.memory
	var parts []string
	for i := range a.machine.Nodes {
		group := mask(1) << i
		if free.blockCounts[i] > 0 {
			group = free.groups[i]
		}
		var sizes []string
		for _, name := range types {
			sizes = append(sizes, FormatBytes(group.sum(free.bytes[name])))
		}
		part := strings.Join(sizes, " and ") + " on NUMA " + a.numaList(group)
		if !slices.Contains(parts, part) { // each node of a group gives the same text
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, ", ")
}

// numaList formats the IDs of the NUMA nodes in m as a list, such as "0-1".
func (k *Kubelet) numaList(m mask) string { return cpuset.New(k.numaIDs(m)...).String() }

// formatAmount formats an amount for people: "1.5 CPUs" from millicores, "2 GiB of memory", or "3 of
// nvidia.com/gpu".
func formatAmount(name kubelet.ResourceName, n int64) string {
	switch {
	case name == cpu && n == 1000:
		return "1 CPU"
	case name == cpu:
		return strconv.FormatFloat(float64(n)/1000, 'f', -1, 64) + " CPUs"
	case isMemory(name):
		return fmt.Sprintf("%s of %s", FormatBytes(n), name)
	}
	return fmt.Sprintf("%d of %s", n, name)
}

// FormatBytes formats an amount of memory for people, such as "1.5 GiB". It rounds down, so that too little never reads
// as enough.
func FormatBytes(bytes int64) string {
	switch {
	case bytes < 1<<20:
		return fmt.Sprintf("%d bytes", bytes)
	case bytes < 1<<30:
		return fmt.Sprintf("%d MiB", bytes>>20)
	}
	hundredthsOfGiB := (bytes >> 20) * 100 / 1024
	return strconv.FormatFloat(float64(hundredthsOfGiB)/100, 'f', -1, 64) + " GiB"
}
