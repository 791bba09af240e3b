package startup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

const (
	resourceCPU     = "cpu"
	resourceMemory  = "memory"
	hugepagesPrefix = "hugepages-"
)

// checkValidation simulates ValidateKubeletConfiguration (pkg/kubelet/apis/config/validation) for the fields of
// Config, and fails the start with all faults found.
func (s *start) checkValidation() {
	c := &s.config
	var faults []Step
	add := func(path, value, format string, args ...any) {
		text := fmt.Sprintf(format, args...)
		faults = append(faults, Step{Path: path, File: value, Error: "invalid configuration: " + text, reason: text})
	}
	if s.input.Only == "" { // a manager alone does not check these
		s.checkPodLimits(add)
		s.checkKeyAlgorithms(add)
	}
	policies := []string{topologyNone, topologyBestEffort, topologyRestricted, topologySingleNode}
	if p := c.TopologyManagerPolicy; !slices.Contains(policies, p) {
		add("topologyManagerPolicy", p, "topologyManagerPolicy (--topology-manager-policy) %q must be one of: %q", p, policies)
	}
	if p := c.TopologyManagerScope; p != scopeContainer && p != scopePod {
		add("topologyManagerScope", p, "topologyManagerScope (--topology-manager-scope) %q must be one of: %q, or %q",
			p, scopeContainer, scopePod)
	}
	if s.input.Only == "" {
		s.checkGatedFields(add)
	}
	if set := c.ReservedSystemCPUs; set != "" {
		if c.SystemReservedCgroup != "" || c.KubeReservedCgroup != "" {
			add("reservedSystemCPUs", set, "can't use reservedSystemCPUs (--reserved-cpus) with "+
				"systemReservedCgroup (--system-reserved-cgroup) or kubeReservedCgroup (--kube-reserved-cgroup)")
		}
		if _, err := cpulist.ParseRanges(set); err != nil {
			add("reservedSystemCPUs", set, "unable to parse reservedSystemCPUs (--reserved-cpus) %v, error: %v", set, err)
		}
	}
	groups := validateReservedMemory(c.ReservedMemory)
	if s.input.Machine.CgroupV1 && c.FailCgroupV1 != nil && *c.FailCgroupV1 {
		text := "kubelet is configured to not run on a host using cgroup v1. cgroup v1 support is "
		if dropsCgroupV1.Has(s.release) {
			text += "unsupported and will be removed in a future release"
		} else {
			text += "in maintenance mode"
		}
		groups = append(groups, faultGroup{{{Path: "failCgroupV1", Machine: "cgroup v1", Error: text}}})
	}
	s.recordValidation(faults, groups)
}

// addFault records that a field has an invalid value.
type addFault func(field, value, format string, args ...any)

// recordValidation passes the validation stage if there are no faults. Otherwise it fails the stage with each variant
// of the line in which the kubelet prints them: the fixed faults in their order, and then the groups.
func (s *start) recordValidation(fixed []Step, groups []faultGroup) {
	const prefix = "failed to validate kubelet configuration, error: "
	suffix := ""
	if s.input.Only == "" { // else there is no log
		suffix = fmt.Sprintf(", path: &TypeMeta{Kind:%s,APIVersion:%s,}", s.config.Kind, s.config.APIVersion)
	}
	var lines []string
	var all []Step
	for i, order := range possibleOrders(fixed, groups, config.MaxLines) {
		if len(order) == 0 {
			s.markPassed(StageValidation)
			return
		}
		texts := make([]string, len(order))
		for j := range order {
			texts[j] = order[j].Error
		}
		lines = append(lines, prefix+config.AggregateErrors(texts)+suffix)
		if i == 0 {
			all = order
		}
	}
	for i := range all {
		all[i].Error = prefix + all[i].Error + suffix
	}
	s.failTogether(StageValidation, all, lines)
}

// faultGroup is the faults that the kubelet finds while it iterates over one map, with a list for each key. The lists
// come in random order, and each keeps its own order.
type faultGroup [][]Step

// possibleOrders returns up to limit orders in which the kubelet may print validation faults: first the fixed ones,
// and then each group in turn. If there are more than MaxFaults faults, it returns a single order.
func possibleOrders(fixed []Step, groups []faultGroup, limit int) [][]Step {
	all := slices.Concat(fixed, slices.Concat(slices.Concat(groups...)...))
	if len(all) > MaxFaults {
		return [][]Step{all}
	}
	orders := [][]Step{slices.Clone(fixed)}
	for _, group := range groups {
		orders = group.appendToEach(orders, limit)
	}
	return orders
}

// appendToEach returns each of prefixes followed by each order of the group's faults, up to limit results in all.
func (g faultGroup) appendToEach(prefixes [][]Step, limit int) (orders [][]Step) {
	for _, prefix := range prefixes {
		forEachPermutation(g, func(lists [][]Step) bool {
			orders = append(orders, slices.Concat(prefix, slices.Concat(lists...)))
			return len(orders) < limit
		})
		if len(orders) == limit {
			break
		}
	}
	return orders
}

// forEachPermutation calls f with each order of list until f returns false, and reports whether it got through all
// orders. f must not keep its argument.
func forEachPermutation[T any](list []T, f func([]T) bool) bool {
	list = slices.Clone(list)
	var place func(at int) bool
	place = func(at int) bool {
		if at >= len(list)-1 {
			return f(list)
		}
		for i := at; i < len(list); i++ {
			list[at], list[i] = list[i], list[at]
			if !place(at + 1) {
				return false
			}
			list[at], list[i] = list[i], list[at]
		}
		return true
	}
	return place(0)
}

// validateReservedMemory returns the faults of reservedMemory: unsupported types, zero amounts and duplicates. Each
// faulty list entry has a group, since the kubelet checks its types of memory in random order.
func validateReservedMemory(list []MemoryReservation) (groups []faultGroup) {
	type place struct {
		node     int32
		resource string
	}
	seen := map[place]bool{}
	for i, r := range list {
		var ofNode faultGroup
		for _, name := range sortedKeys(r.Limits) {
			var ofKind []Step
			add := func(format string, args ...any) {
				text := fmt.Sprintf(format, args...)
				ofKind = append(ofKind, Step{Path: fmt.Sprintf("reservedMemory[%d].limits.%s", i, name), File: r.Limits[name],
					Error: "invalid configuration: " + text, reason: text})
			}
			if name != resourceMemory && !strings.HasPrefix(name, hugepagesPrefix) {
				add("the limit type %q for NUMA node %d is not supported, only [memory hugepages-<HugePageSize>] is accepted", name, r.NUMANode)
			}
			if q, err := quantity.Parse(r.Limits[name]); err == nil && q.Sign() == 0 {
				add("reserved memory may not be zero for NUMA node %d and resource %q", r.NUMANode, name)
			}
			if seen[place{r.NUMANode, name}] {
				add("the reserved memory has a duplicate value for NUMA node %d and resource %q", r.NUMANode, name)
			}
			seen[place{r.NUMANode, name}] = true
			if ofKind != nil {
				ofNode = append(ofNode, ofKind)
			}
		}
		if ofNode != nil {
			groups = append(groups, ofNode)
		}
	}
	return groups
}

// checkPodLimits passes to add the limits on the number of pods that are negative.
func (s *start) checkPodLimits(add addFault) {
	check := func(field string, limit int32) {
		if limit < 0 {
			add(field, fmt.Sprint(limit), "%s (%s) %d must not be a negative number", field, config.FlagFor(field), limit)
		}
	}
	check("maxPods", s.config.MaxPods)
	check("podsPerCore", s.config.PodsPerCore)
}

// checkKeyAlgorithms passes to add the faults of the certificate key algorithms, which 1.38 and newer have: an unknown
// one, or a server key that tlsMinVersion does not allow.
func (s *start) checkKeyAlgorithms(add addFault) {
	c := &s.config
	needTLS13 := []string{"ML-DSA-44", "ML-DSA-65", "ML-DSA-87"}
	known := append([]string{"ECDSA-P256", "ECDSA-P384", "RSA-2048", "RSA-3072", "RSA-4096"}, needTLS13...)
	check := func(field string, key *string) {
		if key != nil && !slices.Contains(known, *key) {
			add(field, *key, "%s %q is not a supported algorithm", field, *key)
		}
	}
	check("clientCertificateKeyAlgorithm", c.ClientKey)
	check("serverCertificateKeyAlgorithm", c.ServerKey)
	belowTLS13 := []string{"", "VersionTLS10", "VersionTLS11", "VersionTLS12"}
	if key := c.ServerKey; key != nil && slices.Contains(needTLS13, *key) && slices.Contains(belowTLS13, c.TLSMinVersion) {
		add("tlsMinVersion", c.TLSMinVersion,
			"tlsMinVersion %q is incompatible with serverCertificateKeyAlgorithm %q, ML-DSA requires VersionTLS13", c.TLSMinVersion, *key)
	}
}

// checkGatedFields passes to add the faults of the restart period and the image pull policy: each must be valid
// while its feature gate is on, and unset while it is off.
func (s *start) checkGatedFields(add addFault) {
	c := &s.config
	period := c.CrashLoopBackOff.MaxContainerRestartPeriod
	length, _ := time.ParseDuration(period)
	switch on := s.gateOn(config.GateRestartPeriod); {
	case on && period == "":
		add("crashLoopBackOff", "", "FeatureGate KubeletCrashLoopBackOffMax is enabled, CrashLoopBackOff.MaxContainerRestartPeriod must be set")
	case on && (length < time.Second || length.Milliseconds() > 300_000):
		add("crashLoopBackOff", period,
			"CrashLoopBackOff.MaxContainerRestartPeriod (got: %v seconds) must be set between 1s and 300s", length.Seconds())
	case !on && period != "":
		add("crashLoopBackOff", period,
			"FeatureGate KubeletCrashLoopBackOffMax not enabled, CrashLoopBackOff.MaxContainerRestartPeriod must not be set")
	}
	const pullField = "imagePullCredentialsVerificationPolicy"
	pulls := []string{"NeverVerify", "NeverVerifyPreloadedImages", "NeverVerifyAllowlistedImages", "AlwaysVerify"}
	switch on := s.gateOn(config.GateImagePull); {
	case on && !slices.Contains(pulls, c.ImagePullPolicy):
		add(pullField, c.ImagePullPolicy, "option %q specified for "+pullField+". Valid options are %q, %q, %q or %q",
			c.ImagePullPolicy, pulls[0], pulls[1], pulls[2], pulls[3])
	case !on && c.ImagePullPolicy != "":
		add(pullField, c.ImagePullPolicy, "`"+pullField+"` must not be set if KubeletEnsureSecretPulledImages feature gate is not enabled")
	}
}
