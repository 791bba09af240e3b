package message

import (
	"fmt"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// The functions of this file add the values that follow from those in a message. A line may be cut
// short or edited, so any value may be missing or malformed.

// cpuSets returns two values as sets of CPUs.
func (v Values) cpuSets(first, second string) (a, b cpuset.CPUSet, ok bool) {
	textA, hasA := v[first]
	textB, hasB := v[second]
	a, errA := cpulist.ParseSet(textA)
	b, errB := cpulist.ParseSet(textB)
	return a, b, hasA && hasB && errA == nil && errB == nil
}

// numbers returns values as numbers, or nil unless all are.
func (v Values) numbers(names ...string) (all []uint64) {
	for _, name := range names {
		n, err := strconv.ParseUint(v[name], 10, 64)
		if err != nil {
			return nil
		}
		all = append(all, n)
	}
	return all
}

// nameCPUs returns "CPU 1" or "CPUs 1,17".
func nameCPUs(set cpuset.CPUSet) string {
	return words.Plural(set.Size(), "CPU ", "CPUs ") + set.String()
}

// cpusAre returns the subject of a sentence about CPUs, with its verb; without numbers if they are not known.
func cpusAre(set cpuset.CPUSet, known bool) string {
	if !known || set.IsEmpty() {
		return "CPUs are"
	}
	return nameCPUs(set) + words.Plural(set.Size(), " is", " are")
}

func deriveOverlap(v Values) {
	own, shared, ok := v.cpuSets("cpus", "shared")
	v["both"] = cpusAre(own.Intersection(shared), ok)
}

func deriveUnsharedReserved(v Values) {
	reserved, shared, ok := v.cpuSets("reserved", "shared")
	v["outside"] = cpusAre(reserved.Difference(shared), ok)
}

func deriveOfflineReserved(v Values) {
	reserved, online, ok := v.cpuSets("reserved", "online")
	v["offline"] = cpusAre(reserved.Difference(online), ok)
}

func deriveCPUDifference(v Values) {
	v["difference"] = ""
	online, recorded, ok := v.cpuSets("online", "recorded")
	if !ok || online.Equals(recorded) {
		return
	}
	var parts []string
	if added := online.Difference(recorded); !added.IsEmpty() {
		parts = append(parts, "lacks "+nameCPUs(added))
	}
	if gone := recorded.Difference(online); !gone.IsEmpty() {
		parts = append(parts, "has "+nameCPUs(gone)+", no longer available")
	}
	v["difference"] = ": it " + words.And(parts...)
}

func deriveMemoryDifference(v Values) {
	resource := Text("{resource}").Fill(v)
	total, reserved := v.numbers("was", "is"), v.numbers("wasReserved", "isReserved")
	switch {
	case total != nil && total[0] > total[1]:
		v["difference"] = fmt.Sprintf("has %s less %s than before", words.Size(total[0]-total[1]), resource)
	case total != nil && total[0] < total[1]:
		v["difference"] = fmt.Sprintf("has %s more %s than before", words.Size(total[1]-total[0]), resource)
	case reserved != nil && reserved[0] != reserved[1]:
		v["difference"] = fmt.Sprintf("has %s of %s reserved, and had %s", words.Size(reserved[1]), resource, words.Size(reserved[0]))
	default:
		v["difference"] = "has other amounts of " + resource + " than memory_manager_state says"
	}
}

func deriveCPUShortage(v Values) {
	v["amounts"] = ""
	if n := v.numbers("requested", "free"); n != nil {
		v["amounts"] = fmt.Sprintf(": it needs %d of its own, and finds %d", n[0], n[1])
	}
}

func deriveShortage(v Values) {
	resource := Text("{resource}").Fill(v)
	n := v.numbers("requested", "used", "capacity")
	if n == nil {
		v["shortage"] = "the node has too little " + resource + " left"
		return
	}
	requested, used, capacity := n[0], n[1], n[2]
	if capacity == 0 {
		v["shortage"] = "the node offers no " + resource
		return
	}
	v["shortage"] = fmt.Sprintf("it requests %s of %s, and the node has %s of %s left", formatAmount(resource, requested), resource,
		formatAmount(resource, capacity-min(used, capacity)), formatAmount(resource, capacity))
}

// formatAmount formats what the kubelet counts in millicores, bytes or pieces.
func formatAmount(resource string, n uint64) string {
	switch {
	case resource == "cpu":
		return fmt.Sprintf("%dm", n)
	case resource == "memory", resource == "ephemeral-storage", strings.HasPrefix(resource, "hugepages-"):
		return words.Size(n)
	}
	return strconv.FormatUint(n, 10)
}
