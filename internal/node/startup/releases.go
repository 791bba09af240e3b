package startup

import (
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
)

// This file lists all differences between the starts of the known releases.

// oldestRelease is the first release whose start is known.
const oldestRelease = "1.29"

// roundsCPU are the releases that round reserved CPUs to the nearest millicore. Older releases round up.
var roundsCPU = kubelet.Span{From: "1.37"}

// keepsFormat are the releases in which a Quantity caches the format in which it was last printed. The extra field is
// visible where the kubelet prints a Quantity as a Go struct.
var keepsFormat = kubelet.Span{From: "1.38"}

// topologyLevels lists the options of the topology manager with their maturity in each release. It follows
// pkg/kubelet/cm/topologymanager/policy_options.go.
var topologyLevels = []optionLevel{
	{optClosest, kubelet.Span{To: "1.31"}, topologyBeta},
	{optClosest, kubelet.Span{From: "1.32"}, stable},
	{optMaxNodes, kubelet.Span{From: "1.31", To: "1.34"}, topologyBeta},
	{optMaxNodes, kubelet.Span{From: "1.35"}, stable},
	{optStrategy, kubelet.Span{From: "1.38"}, topologyAlpha},
	{optWeights, kubelet.Span{From: "1.38"}, topologyAlpha},
}

// reservesHugepages are the releases that accept hugepages in kubeReserved and systemReserved.
var reservesHugepages = kubelet.Span{From: "1.38"}

// checksBaselines are the releases that refuse a CPU state with an empty default cpuset if it has baselines for
// in-place resizes.
var checksBaselines = kubelet.Span{From: "1.38"}

// lowerCaseOptionErrors are the releases that write in lower case their error for a topology manager option whose
// feature gate is off.
var lowerCaseOptionErrors = kubelet.Span{From: "1.33"}

// cpuLevels lists the options of the static CPU policy with their maturity in each release. It follows
// pkg/kubelet/cm/cpumanager/policy_options.go.
var cpuLevels = []optionLevel{
	{cpualloc.OptionFullCores, kubelet.Span{To: "1.32"}, cpuBeta},
	{cpualloc.OptionFullCores, kubelet.Span{From: "1.33"}, stable},
	{cpualloc.OptionAcrossNUMA, kubelet.Span{To: "1.32"}, cpuAlpha},
	{cpualloc.OptionAcrossNUMA, kubelet.Span{From: "1.33"}, cpuBeta},
	{cpualloc.OptionBySocket, kubelet.Span{}, cpuAlpha},
	{cpualloc.OptionAcrossCores, kubelet.Span{From: "1.31"}, cpuAlpha},
	{cpualloc.OptionStrictReservation, kubelet.Span{From: "1.32", To: "1.32"}, cpuAlpha},
	{cpualloc.OptionStrictReservation, kubelet.Span{From: "1.33", To: "1.34"}, cpuBeta},
	{cpualloc.OptionStrictReservation, kubelet.Span{From: "1.35"}, stable},
	{cpualloc.OptionUncore, kubelet.Span{From: "1.32", To: "1.33"}, cpuAlpha},
	{cpualloc.OptionUncore, kubelet.Span{From: "1.34", To: "1.35"}, cpuBeta},
	{cpualloc.OptionUncore, kubelet.Span{From: "1.36"}, stable},
}

// discoversAlways are the releases that discover the CPU topology under every policy, even none.
var discoversAlways = kubelet.Span{From: "1.32"}

// knowsBestEffort are the releases that recognise BestEffort, the memory manager policy for Windows.
var knowsBestEffort = kubelet.Span{From: "1.32"}

// sumsGroups are the releases that compare free and reserved memory as sums over each group of NUMA nodes. Older
// releases compare each node separately.
var sumsGroups = kubelet.Span{From: "1.32"}

// refusesOldAllocated are the releases that, as announced, will read allocated_pods_state only in
// currentAllocatedFormat.
var refusesOldAllocated = kubelet.Span{From: "1.39"}

const currentAllocatedFormat = "allocated/v4"

// WritesEnv are the releases that write whole pods to allocated_pods_state, with their
// environment variables.
var WritesEnv = kubelet.Span{From: "1.38"}

var (
	// returnsActuated are the releases that return an error for a bad actuated_pods_state. Older releases panic.
	returnsActuated = kubelet.Span{From: "1.35"}
	// namesClaims are the releases whose errors say "ResourceClaim cache" rather than "claimInfo cache".
	namesClaims = kubelet.Span{From: "1.34"}
)

// ReleaseRanges joins consecutive releases of a sorted list into ranges, such as "1.29–1.31" and "1.34".
func ReleaseRanges(releases []string) (out []string) {
	minor := func(name string) int {
		n, _ := strconv.Atoi(strings.TrimPrefix(name, "1."))
		return n
	}
	var rangeStart string
	for i, name := range releases {
		followsPrevious := i > 0 && minor(name) == minor(releases[i-1])+1
		if followsPrevious { // extend the last range
			out[len(out)-1] = rangeStart + "–" + name
		} else {
			out = append(out, name)
			rangeStart = name
		}
	}
	return out
}

// Releases returns the releases whose start can be simulated, the oldest first.
func Releases() (names []string) {
	oldest, _ := release.Parse(oldestRelease)
	names = make([]string, 0, len(release.All()))
	for _, r := range release.All() {
		if r.Minor >= oldest {
			names = append(names, r.String())
		}
	}
	return names
}

// NearestRelease returns minor if its start can be simulated. Otherwise it returns the oldest or the newest release that can
// be simulated, whichever is nearer.
func NearestRelease(minor string) string {
	known := Releases()
	switch {
	case slices.Contains(known, minor):
		return minor
	case kubelet.Span{From: oldestRelease}.Has(minor):
		return known[len(known)-1]
	}
	return oldestRelease
}
