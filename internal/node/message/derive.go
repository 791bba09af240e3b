package message

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// The functions of this file add the values that follow from those in a message. A line may be cut
// short or edited, so any value may be missing or malformed.

// orOmitted returns the value with this name, or [Omitted] if the message lacks it.
func (v Values) orOmitted(name string) string {
	if value, known := v[name]; known {
		return value
	}
	return Omitted
}

// cpuSets parses the values named first and second as sets of CPUs. ok is false if either is missing or malformed.
func (v Values) cpuSets(first, second string) (a, b cpuset.CPUSet, ok bool) {
	textA, hasA := v[first]
	textB, hasB := v[second]
	a, errA := cpulist.ParseSet(textA)
	b, errB := cpulist.ParseSet(textB)
	return a, b, hasA && hasB && errA == nil && errB == nil
}

// number returns a value as a number; ok is false if it is missing or malformed.
func (v Values) number(name string) (n uint64, ok bool) {
	n, err := strconv.ParseUint(v[name], 10, 64)
	return n, err == nil
}

// numberPair parses the values named first and second as numbers. ok is false if either is missing or malformed.
func (v Values) numberPair(first, second string) (a, b uint64, ok bool) {
	a, hasA := v.number(first)
	b, hasB := v.number(second)
	return a, b, hasA && hasB
}

// cpusAre returns the subject and verb of a sentence about a set of CPUs, such as "CPU 1 is" or "CPUs 1,17 are". It
// returns only "CPUs are" if the set is empty or not known.
func cpusAre(set cpuset.CPUSet, known bool) string {
	if !known || set.IsEmpty() {
		return "CPUs are"
	}
	return words.CPUsAre(set.String())
}

// deriveOverlap sets {both} to a phrase such as "CPUs 2-3 are", for the CPUs that are both assigned to the container
// and in the shared pool.
func deriveOverlap(v Values) {
	own, shared, ok := v.cpuSets("cpus", "shared")
	v["both"] = cpusAre(own.Intersection(shared), ok)
}

// deriveUnsharedReserved sets {outside} to a phrase such as "CPU 0 is", for the reserved CPUs that the shared pool lacks.
func deriveUnsharedReserved(v Values) {
	reserved, shared, ok := v.cpuSets("reserved", "shared")
	v["outside"] = cpusAre(reserved.Difference(shared), ok)
}

// deriveOfflineReserved sets {offline} to a phrase such as "CPUs 8-9 are", for the reserved CPUs that are not online.
func deriveOfflineReserved(v Values) {
	reserved, online, ok := v.cpuSets("reserved", "online")
	v["offline"] = cpusAre(reserved.Difference(online), ok)
}

// deriveCPUDifference sets {difference} to the CPUs that the state file lacks or has in excess, as in " (it lacks CPU
// 3)". It is empty if the message shows no difference.
func deriveCPUDifference(v Values) {
	v["difference"] = ""
	online, recorded, ok := v.cpuSets("online", "recorded")
	if !ok || online.Equals(recorded) {
		return
	}
	var parts []string
	if unrecorded := online.Difference(recorded); !unrecorded.IsEmpty() {
		parts = append(parts, "lacks "+words.CPUs(unrecorded.String()))
	}
	if gone := recorded.Difference(online); !gone.IsEmpty() {
		parts = append(parts, "has "+words.CPUs(gone.String())+", which the kubelet can no longer give to pods")
	}
	v["difference"] = " (it " + words.And(parts...) + ")"
}

// deriveMemoryDifference sets {difference} to how a NUMA node differs from memory_manager_state: in its total, or else
// in its reserved amount. If the message shows neither, it says only that the amounts differ.
//
// It also sets {numaNode}. If the totals differ, newer kubelets name neither the NUMA node nor the resource.
func deriveMemoryDifference(v Values) {
	v["numaNode"] = "a NUMA node"
	if v["node"] != "" {
		v["numaNode"] = "NUMA node " + v["node"]
	}
	resource := cmp.Or(v["resource"], "memory or hugepages")
	oldTotal, newTotal, hasTotals := v.numberPair("was", "is")
	oldReserved, newReserved, hasReserved := v.numberPair("wasReserved", "isReserved")
	switch {
	case hasTotals && newTotal < oldTotal:
		v["difference"] = fmt.Sprintf("has %s less %s than memory_manager_state records", words.Size(oldTotal-newTotal), resource)
	case hasTotals && newTotal > oldTotal:
		v["difference"] = fmt.Sprintf("has %s more %s than memory_manager_state records", words.Size(newTotal-oldTotal), resource)
	case hasReserved && newReserved != oldReserved:
		v["difference"] = fmt.Sprintf("has %s of %s reserved, but had %s before", words.Size(newReserved), resource, words.Size(oldReserved))
	default:
		v["difference"] = "has a different amount of " + resource + " than memory_manager_state records"
	}
}

// deriveCPUShortage sets {amounts} to the numbers of requested and free CPUs. It is empty if the message lacks them.
func deriveCPUShortage(v Values) {
	v["amounts"] = ""
	if requested, free, ok := v.numberPair("requested", "free"); ok {
		v["amounts"] = fmt.Sprintf(" (the pod needs %d for exclusive use, and the node has %d left)", requested, free)
	}
}

// deriveUnnamedResource sets {resource} if the message ends before that name.
func deriveUnnamedResource(v Values) {
	if v["resource"] == "" {
		v["resource"] = "the requested resource"
	}
}

// deriveDeviceShortage sets {shortage}, with the numbers of devices if the message has them.
func deriveDeviceShortage(v Values) {
	deriveUnnamedResource(v)
	shortage := Text("the pod requests {requested} of {resource}, and the node has {free} free")
	if v["requested"] == "" {
		shortage = "too few devices of {resource} are free"
	}
	v["shortage"] = shortage.Fill(v)
}

// deriveShortage sets {shortage} to how much of a resource the pod requests and the node has left. It has no amounts if
// the message lacks them, or if the node offers none of the resource.
func deriveShortage(v Values) {
	resource := v.orOmitted("resource")
	requested, hasRequest := v.number("requested")
	used, capacity, hasUsage := v.numberPair("used", "capacity")
	if !hasRequest || !hasUsage {
		v["shortage"] = "the node is short of " + resource
		return
	}
	if resource == "pods" {
		v["shortage"] = fmt.Sprintf("the node allows %d pods, and already has %d", capacity, used)
		return
	}
	if capacity == 0 {
		v["shortage"] = "the node offers no " + resource
		return
	}
	free := capacity - min(used, capacity) // pods can use more than the capacity after it was lowered
	v["shortage"] = fmt.Sprintf("the pod requests %s of %s, and the node has %s of %s left",
		formatAmount(resource, requested), resource, formatAmount(resource, free), formatAmount(resource, capacity))
}

// listedResource finds a resource in the lists of the kubelet's preemption and of the scheduler.
var listedResource = regexp.MustCompile(`(?:\(res:|Insufficient) ([\w./-]*\w)`)

// deriveResources sets {resources} to {resource} and the further resources in {list}, as in "cpu and memory".
func deriveResources(v Values) {
	resources := []string{v.orOmitted("resource")}
	// m[1] is the name of one resource in the list.
	for _, m := range listedResource.FindAllStringSubmatch(v[List], -1) {
		if !slices.Contains(resources, m[1]) {
			resources = append(resources, m[1])
		}
	}
	v["resources"] = words.And(resources...)
}

// listedController finds a controller in a list of their names, or of their directories in cgroup v1.
var listedController = regexp.MustCompile(`(?:^|, )(?:/sys/fs/cgroup/)?(\w+(?:,\w+)*)`)

// deriveControllers sets {controllers} to the cgroup controllers in {list}, as in "the controllers cpuset and hugetlb".
func deriveControllers(v Values) {
	var names []string
	// m[1] is one item of the list, such as "cpuset" or "cpu,cpuacct", without any leading /sys/fs/cgroup/.
	for _, m := range listedController.FindAllStringSubmatch(v[List], -1) {
		if !slices.Contains(names, m[1]) {
			names = append(names, m[1])
		}
	}
	if names == nil {
		v["controllers"] = "some controllers"
		return
	}
	v["controllers"] = words.Plural(len(names), "the controller ", "the controllers ") + words.And(names...)
}

// formatAmount formats an amount of a resource for people. n is in the kubelet's unit: millicores for CPU, bytes for
// memory and storage, and otherwise a count.
func formatAmount(resource string, n uint64) string {
	switch {
	case resource == "cpu":
		return fmt.Sprintf("%dm", n)
	case resource == "memory", resource == "ephemeral-storage", strings.HasPrefix(resource, "hugepages-"):
		return words.Size(n)
	}
	return strconv.FormatUint(n, 10)
}

// deriveManifest adds the value "manifest", which names the refused file if the message has its path.
func deriveManifest(v Values) {
	v["manifest"] = "the manifest of a static pod"
	if v["path"] != "" {
		v["manifest"] = "the static pod manifest " + v["path"]
	}
}
