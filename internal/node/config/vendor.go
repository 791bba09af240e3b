package config

import (
	"maps"
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// Vendor is how a vendor's kubelet differs from upstream. The zero Vendor is upstream.
type Vendor struct {
	// Flags and Gates are accepted in addition to those of the release.
	Flags, Gates []string
	// Labels are reserved label keys that the vendor also accepts in --node-labels.
	Labels []string
	// AnyGate marks OpenShift's kubelet, which only logs an unknown feature gate. That kubelet also allows more labels, and has
	// the gate NodeLogQuery on by default.
	AnyGate  bool
	Reserved ReservedCPUs
	// UngatedUncore is set if the option prefer-align-cpus-by-uncorecache needs no feature gate.
	UngatedUncore bool
}

// The releases in which OpenShift's kubelet has the patches that [ReservedCounted] and Vendor.UngatedUncore describe.
var (
	countsReserved = kubelet.Span{From: "1.32", To: "1.36"}
	ungatesUncore  = kubelet.Span{From: "1.31", To: "1.33"}
)

// applyPatches records in c how the vendor's kubelet differs from upstream. Some patches exist only in certain releases.
func (v Vendor) applyPatches(c *Config, release string) {
	c.vendorLabels = v.Labels
	if v.AnyGate {
		c.vendorGate = "NodeLogQuery"
	}
	c.Reserved = v.Reserved
	if v.Reserved == ReservedCounted && !countsReserved.Has(release) {
		c.Reserved = ReservedShared // this release lacks the patch, and behaves as upstream does
	}
	c.UngatedUncore = v.UngatedUncore && ungatesUncore.Has(release)
}

// PartitionsWorkloads reports whether OpenShift's workload partitioning is on.
func (v Vendor) PartitionsWorkloads() bool { return v.Reserved == ReservedExcluded }

// ReservedCPUs says how a vendor's static CPU policy treats reserved CPUs: whether they are in the shared pool, and
// whether the state file must list them.
type ReservedCPUs string

const (
	// ReservedShared is the upstream behaviour: reserved CPUs must be in the shared pool.
	ReservedShared ReservedCPUs = ""
	// ReservedExcluded keeps reserved CPUs out of the shared pool, and refuses a file that lists them.
	ReservedExcluded ReservedCPUs = "excluded"
	// ReservedUnchecked keeps reserved CPUs out of the shared pool, but accepts a file with or without them. The
	// kubelet records them as the entry of each platform pod.
	ReservedUnchecked ReservedCPUs = "unchecked"
	// ReservedCounted is like ReservedShared, but expects reserved CPUs in the file even with strict-cpu-reservation.
	// With that option, the kubelet refuses the file that it has written itself.
	ReservedCounted ReservedCPUs = "counted"
)

// SharesReserved reports whether the static policy puts reserved CPUs in the shared pool. It does unless the option
// strict-cpu-reservation is on, or the vendor's kubelet always keeps them out.
func (c Config) SharesReserved() bool {
	strict, _ := strconv.ParseBool(c.CPUManagerPolicyOptions["strict-cpu-reservation"])
	// c.Reserved says how this vendor's kubelet treats reserved CPUs. With these two values it shares them, as upstream does.
	vendorSharesThem := c.Reserved == ReservedShared || c.Reserved == ReservedCounted
	return !strict && vendorSharesThem
}

// RefusesOwnFile reports whether the kubelet refuses the cpu_manager_state that it has written itself. That happens on some
// OpenShift releases with the option strict-cpu-reservation. Their kubelet leaves the reserved CPUs out of the file, but expects
// them in it at its next start.
func (c Config) RefusesOwnFile() bool { return c.Reserved == ReservedCounted && !c.SharesReserved() }

// UpstreamGate reports whether any release in the table has or had a feature gate.
func UpstreamGate(name string) bool { return gateTable()[name] != nil }

// upstreamGates returns a copy of gates without those that only the vendor's kubelet accepts. Those are the gates that the
// upstream release lacks, if the vendor lists them or accepts any gate.
func (v Vendor) upstreamGates(release string, gates map[string]bool) map[string]bool {
	gates = maps.Clone(gates)
	maps.DeleteFunc(gates, func(name string, _ bool) bool {
		return (v.AnyGate || slices.Contains(v.Gates, name)) && !KnowsGate(release, name)
	})
	return gates
}
