package config

import (
	_ "embed"
	"maps"
	"strings"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Class says whether ckpt simulates a flag, field, feature gate or reason to reject a pod, and if not, what harm it can
// do. It is the second word of each row in this package's tables.
type Class string

// The classes without a risk.
const (
	// Modelled means that the simulation does what the kubelet does.
	Modelled Class = "modelled"
	// Unrelated means that no valid value can stop the kubelet or a pod, or affect the state files.
	Unrelated Class = "unrelated"
)

// The classes of a rising eviction threshold, of more reserved storage, and of a lower limit on a reserved cgroup.
const (
	RiskEviction Class = "risk:eviction"
	RiskStorage  Class = "risk:storage"
	RiskLimit    Class = "risk:limit"
)

// risks describes the other classes. For these, a valid value can stop the kubelet or pods in a way that ckpt does not
// simulate.
var risks = map[Class]string{
	"risk:start":       "keep the kubelet from starting on this node",
	"risk:runtime":     "cut the kubelet off from the container runtime",
	"risk:cgroups":     "change the cgroups that the kubelet and its pods need",
	"risk:cluster":     "cut the node off from its cluster",
	"risk:static-pods": "stop static pods",
	"risk:admission":   "make the kubelet reject running pods",
	RiskStorage:        "exceed the disk, or leave too little for the requests of pods",
	RiskLimit:          "limit a reserved cgroup to less than its processes use",
	RiskEviction:       "make the kubelet evict pods",
	"risk:pods":        "change how the kubelet runs pods",
}

// Risk says what harm a setting of this class can do that ckpt does not simulate, such as "stop static pods". It returns "" for
// the classes Modelled and Unrelated.
func (c Class) Risk() string { return risks[c] }

// Unchecked is a changed setting whose effect ckpt does not simulate.
type Unchecked struct {
	Name  string // as [Source.Change] takes it
	Class Class
}

// UncheckedChanges returns the changed settings that may do harm in a way that ckpt does not simulate. Each of settings
// is FIELD=VALUE, and before and after are the configurations without and with them. For fields that are maps, it
// compares the two, and lists only the gates that are switched, the thresholds or storage reservations that rise,
// and the enforced reservations that fall. It lists failSwapOn only if that becomes true.
func UncheckedChanges(settings []string, before, after Effective) (all []Unchecked) {
	for _, setting := range settings {
		name, _, _ := strings.Cut(setting, "=")
		field, class := lookUpSetting(name)
		var found []Unchecked
		switch field {
		case "featureGates":
			found = switchedGates(before, after)
		case "evictionHard":
			found = risingThresholds(before, after)
		case "x-ignoreEvictionThreshold":
			if startsReservingDiskThreshold(before, after) {
				found = []Unchecked{{name, RiskStorage}}
			}
		case "kubeReserved", "systemReserved":
			if reservedStorage(after).Cmp(reservedStorage(before)) > 0 {
				found = []Unchecked{{field + "." + storage, RiskStorage}}
			}
			found = append(found, FallingLimits(before, after)...)
		case FailSwapOnField:
			if after.RefusesSwap() { // allowing swap cannot stop a kubelet
				found = []Unchecked{{name, class}}
			}
		default:
			found = []Unchecked{{name, class}}
		}
		for _, u := range found {
			if u.Class.Risk() != "" {
				all = collections.AppendUnique(all, u)
			}
		}
	}
	return all
}

// UncheckedGates returns the feature gates among the keys of gates that may do harm in a way that ckpt does not simulate. It
// leaves out gates that the release lacks or has locked.
func UncheckedGates(release string, gates map[string]bool) (all []Unchecked) {
	for _, gate := range sorted.Keys(gates) {
		state, exists := gateOf(release, gate)
		canBeSwitched := exists && !state.locked
		if canBeSwitched && state.class.Risk() != "" {
			all = append(all, Unchecked{"featureGates." + gate, state.class})
		}
	}
	return all
}

// IsSimulated reports whether ckpt simulates all that a setting, given as FIELD=VALUE, can do to a kubelet's start.
// That is not so for feature gates, most of which are only checked by name.
func IsSimulated(setting string) bool {
	name, _, _ := strings.Cut(setting, "=")
	field, class := lookUpSetting(name)
	return class == Modelled && field != "featureGates"
}

// lookUpSetting returns the field of the configuration that a setting changes, and the setting's class. name is a flag
// without its leading dashes, a field, or a key such as "systemReserved.cpu".
//
// field is "" if the table of flags names no field for a flag. Both results are empty for an unknown name.
func lookUpSetting(name string) (field string, class Class) {
	flagRow := flagTable().find(name)
	if isFlag := flagRow.name != ""; isFlag {
		return flagRow.field, flagRow.class
	}
	fieldRow := fieldOf(name)
	return fieldRow.name, fieldRow.class
}

// switchedGates returns the feature gates that are on in only one of two configurations, and whose effect is not
// simulated.
func switchedGates(before, after Effective) []Unchecked {
	gates := mergeMaps(before.gates, after.gates)
	maps.DeleteFunc(gates, func(gate string, _ bool) bool { return before.GateOn(gate) == after.GateOn(gate) })
	return UncheckedGates(after.Release, gates)
}

// startsReservingDiskThreshold reports whether the hard threshold nodefs.available is subtracted from the allocatable ephemeral
// storage only in after. --experimental-allocatable-ignore-eviction turns that off, but the kubelet still evicts by the threshold.
func startsReservingDiskThreshold(before, after Effective) bool {
	threshold, isSet := after.EvictionHard["nodefs.available"]
	return before.IgnoreEvictionThreshold && !after.IgnoreEvictionThreshold && isSet && !IsThresholdOff(threshold)
}

// risingThresholds returns the hard eviction thresholds that are new in after, or may be higher than before. They may
// make the kubelet evict pods, and ckpt cannot check that, because it does not know how much is free. The threshold for
// memory is left out, because ckpt does check it.
func risingThresholds(before, after Effective) (all []Unchecked) {
	for signal, threshold := range sorted.All(after.EvictionHard) {
		if signal != memorySignal && !IsThresholdOff(threshold) && !isAtMost(threshold, before.EvictionHard[signal]) {
			all = append(all, Unchecked{"evictionHard." + signal, RiskEviction})
		}
	}
	return all
}

// FallingLimits returns the reserved amounts that become a new or lower limit of a reserved cgroup. ckpt does not know
// how much the processes in that cgroup need.
func FallingLimits(before, after Effective) (all []Unchecked) {
	previous := map[string]ReservedCgroup{}
	for _, cgroup := range before.ReservedCgroups() {
		previous[cgroup.Field] = cgroup
	}
	for _, cgroup := range after.ReservedCgroups() {
		for _, resource := range []string{"memory", "pid"} {
			limit := cgroup.limit(resource)
			if limit != "" && !isAtMost(previous[cgroup.Field].limit(resource), limit) {
				all = append(all, Unchecked{cgroup.Reservation + "." + resource, RiskLimit})
			}
		}
	}
	return all
}

// RaisedDiskThresholds returns the hard eviction thresholds for disks that may be above their defaults, each as in
// "evictionHard.nodefs.available (20%)".
func RaisedDiskThresholds(e Effective) (raised []string) {
	for signal, threshold := range sorted.All(e.EvictionHard) {
		byDefault, hasDefault := defaultEviction[signal]
		isForDisk := hasDefault && signal != "memory.available"
		if isForDisk && !IsThresholdOff(threshold) && !isAtMost(threshold, byDefault) {
			raised = append(raised, "evictionHard."+signal+" ("+threshold+")")
		}
	}
	return raised
}

// DroppedThresholds returns the hard eviction thresholds that are on in before, and that after does not list at all.
func DroppedThresholds(before, after Effective) map[string]string {
	dropped := map[string]string{}
	for signal, threshold := range before.EvictionHard {
		if _, isListed := after.EvictionHard[signal]; !isListed && !IsThresholdOff(threshold) {
			dropped[signal] = threshold
		}
	}
	return dropped
}

// DefaultThreshold returns the default of a hard eviction threshold such as memory.available.
func DefaultThreshold(signal string) string { return defaultEviction[signal] }

// IsThresholdOff reports whether the value of an eviction threshold disables it.
func IsThresholdOff(threshold string) bool { return threshold == "0%" || threshold == "100%" }

// isAtMost reports whether an eviction threshold is certainly no higher than limit. It is false if one is an amount and the other
// a percentage, and if limit is "100%", which turns a threshold off.
func isAtMost(threshold, limit string) bool {
	a, errA := quantity.Parse(strings.TrimSuffix(threshold, "%"))
	b, errB := quantity.Parse(strings.TrimSuffix(limit, "%"))
	sameUnit := strings.HasSuffix(threshold, "%") == strings.HasSuffix(limit, "%")
	return errA == nil && errB == nil && sameUnit && limit != "100%" && a.Cmp(b) <= 0
}

const storage = "ephemeral-storage"

// reservedStorage returns the ephemeral storage of kubeReserved and systemReserved together.
func reservedStorage(e Effective) quantity.Quantity {
	kube, _ := quantity.Parse(e.KubeReserved[storage]) // zero if it is not set
	system, _ := quantity.Parse(e.SystemReserved[storage])
	return kube.Add(system)
}

// rejectionText has a line for each reason for which a kubelet rejects a pod.
//
//go:embed rejections.txt
var rejectionText string

var rejectionTable = tableOf(rejectionText)

// UncheckedRejections returns the reasons for which a kubelet of one of the releases may reject a running pod, and
// which are not simulated.
func UncheckedRejections(releases []string) (reasons []string) {
	for _, r := range rejectionTable().in(releases...) {
		isUnchecked := r.class.Risk() != "" // a class has a risk only if ckpt does not simulate what it can do
		if isUnchecked {
			reasons = append(reasons, r.name)
		}
	}
	return reasons
}
