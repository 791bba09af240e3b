package startup

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// amounts are quantities by resource.
type amounts map[string]quantity.Quantity

// capacityOf is what the machine has of each resource that can be reserved.
func capacityOf(m *machine.Machine) amounts {
	bytes := map[string]uint64{resourceMemory: m.MemoryCapacity}
	for _, n := range m.Nodes {
		for _, h := range n.Hugepages {
			bytes[pageName(h.PageSizeKiB)] += h.NumPages * h.PageSizeKiB * 1024
		}
	}
	all := amounts{resourceCPU: quantity.New(int64(m.CPUs)*1000, true, quantity.DecimalSI)}
	for name, n := range bytes {
		all[name] = quantity.New(int64(n), false, quantity.BinarySI)
	}
	return all
}

// checkReservation validates reservedSystemCPUs, kubeReserved, systemReserved, evictionHard and the feature gates of
// policy options, as cmd/kubelet/app/server.go does. For later stages it keeps the total reservation, and whether its
// CPU and memory amounts are known.
func (s *start) checkReservation() {
	kube := maps.Clone(s.config.KubeReserved)
	system := map[string]string{}
	maps.Copy(system, s.config.SystemReserved)
	reservedCPUsOK := true
	if s.config.ReservedSystemCPUs != "" {
		s.reserved, reservedCPUsOK = s.reservedSystemCPUs()
	}
	if len(s.reserved) > 0 { // the size of the set replaces the CPU amounts of both reservations
		delete(kube, resourceCPU)
		system[resourceCPU] = strconv.Itoa(len(s.reserved))
	}
	kubeAmounts, kubeBad := s.parseReserved("kube", kube)
	systemAmounts, systemBad := s.parseReserved("system", system)
	eviction, evictionOK := s.checkEviction()
	s.checkOptionGates()
	s.cpuKnown = reservedCPUsOK && !kubeBad[resourceCPU] && !systemBad[resourceCPU]
	s.memoryKnown = evictionOK && !kubeBad[resourceMemory] && !systemBad[resourceMemory]
	s.reservation = amounts{}
	for _, part := range []amounts{systemAmounts, kubeAmounts, {resourceMemory: eviction}} { // a sum keeps the format of its first part
		for name, q := range part {
			if _, has := s.capacity[name]; has && q.Sign() != 0 { // the kubelet ignores a page size that the machine lacks
				s.reservation[name] = s.reservation[name].Add(q)
			}
		}
	}
	if s.ended || !s.cpuKnown || !s.memoryKnown {
		return
	}
	s.result.Reservation = collections.MapValues(s.reservation, quantity.Quantity.String)
}

// maxListed is the largest range of reserved CPUs that a kubelet can surely expand without running out of memory.
const maxListed = 1 << 24

// reservedSystemCPUs parses the configured set, and reports whether it is usable. It fails the start if there is no
// topology or a CPU is not online, and leaves it undecided for a huge range. A malformed set is left to
// checkValidation.
func (s *start) reservedSystemCPUs() (cpulist.List, bool) {
	text := s.config.ReservedSystemCPUs
	if s.topology.Err != "" {
		s.fail(StageReservation, Step{Error: "unable to discover CPU topology info: " + s.topology.Err, Path: "reservedSystemCPUs", File: text})
		return nil, false
	}
	ranges, err := cpulist.ParseRanges(text)
	if err != nil {
		return nil, false // refused by the validation
	}
	for _, r := range ranges {
		// The kubelet expands the range before it compares it with the online CPUs.
		if uint64(r.To)-uint64(r.From) >= maxListed {
			s.stopUndecided(StageReservation, fmt.Sprintf("reservedSystemCPUs %s names more than %d CPUs, "+
				"and the kubelet may run out of memory while it lists them", text, maxListed))
			return nil, false
		}
	}
	online := s.topology.CPUs
	set, ok := cpulist.Parse(text, machine.MaxCPUs)
	if !ok || len(set.Minus(online)) > 0 {
		s.fail(StageReservation, Step{Path: "reservedSystemCPUs", File: text, Machine: online.String(),
			Error: message.ReservedOffline.With(text, online)})
		return nil, false
	}
	return set, true
}

var reservable = []string{resourceCPU, resourceMemory, "ephemeral-storage", "pid"}

// parseReserved parses the amounts of kubeReserved or systemReserved. prefix is "kube" or "system". An invalid entry
// fails the start, and an amount that overflows leaves the start undecided. In both cases, the resource's name is added
// to bad.
func (s *start) parseReserved(prefix string, texts map[string]string) (valid amounts, bad map[string]bool) {
	valid, bad = amounts{}, map[string]bool{}
	var faults []Step
	for name, text := range sorted.All(texts) {
		add := func(format string, args ...any) {
			bad[name] = true
			faults = append(faults, Step{Path: prefix + "Reserved." + name, File: text,
				Error: message.BadReservation.With(prefix, fmt.Sprintf(format, args...))})
		}
		pageSize, isPages := strings.CutPrefix(name, hugepagesPrefix)
		isPages = isPages && reservesHugepages.Has(s.release)
		if !isPages && !slices.Contains(reservable, name) {
			add("cannot reserve %q resource", name)
			continue
		}
		q, err := quantity.Parse(text)
		switch {
		case err != nil:
			add("failed to parse quantity %q for %q resource: %v", text, name, err)
		case q.Sign() < 0:
			add("resource quantity for %q cannot be negative: %v", name, text)
		case isPages:
			size, err := quantity.Parse(pageSize)
			page, pageFits := size.Scaled(0)
			bytes, bytesFit := q.Scaled(0)
			switch {
			case err != nil:
				add("invalid hugepage resource name %q: %v", name, err)
			case !pageFits || !bytesFit:
				s.stopUndecided(StageReservation, fmt.Sprintf("%s of %s is too large for the kubelet to represent", text, name))
				bad[name] = true
			case page <= 0 || bytes%page != 0:
				add("resource quantity for %q must be a positive integer multiple of page size %s", name, size)
			}
		case name == resourceCPU && roundsCPU.Has(s.release):
			const microPerMilli = 1000
			micro, ok := q.Scaled(resource.Micro)
			if !ok || micro > math.MaxInt64-microPerMilli/2 {
				s.stopUndecided(StageReservation, fmt.Sprintf("a reservation of %s CPUs is too large for the kubelet to represent", text))
				bad[name] = true
				continue
			}
			q = quantity.New((micro+microPerMilli/2)/microPerMilli, true, q.Format) // to the nearest milli-CPU
		}
		if !bad[name] {
			valid[name] = q
		}
	}
	s.fail(StageReservation, faults...)
	return valid, bad
}

// checkOptionGates refuses policy options whose feature gate is off.
func (s *start) checkOptionGates() {
	c := &s.config
	if c.CPUManagerPolicyOptions != nil && !s.gateOn(gateCPUOptions) {
		s.fail(StageReservation, Step{Path: "cpuManagerPolicyOptions",
			Error: message.CPUOptionsGated.With(
				c.CPUManagerPolicyOptions, "CPUManager", gateCPUOptions)})
	}
	if c.TopologyManagerPolicyOptions != nil && !s.gateOn(gateTopologyOptions) {
		s.fail(StageReservation, Step{Path: "topologyManagerPolicyOptions",
			Error: message.TopologyOptionsGated.With(
				c.TopologyManagerPolicyOptions, gateTopologyOptions)})
	}
}

// checkNodeAllocatable fails the start if more of any resource is reserved than the machine has. The kubelet prints
// all such resources in one line, in any order. A resource whose reservation is unknown is skipped.
func (s *start) checkNodeAllocatable() {
	var texts []string
	var faults []Step
	for name, amount := range sorted.All(s.reservation) {
		available := s.capacity[name]
		unknown := (name == resourceCPU && !s.cpuKnown) || (name == resourceMemory && !s.memoryKnown)
		if unknown || amount.Cmp(available) <= 0 {
			continue
		}
		text := fmt.Sprintf("Resource %q has a reservation of %v but capacity of %v. Expected capacity >= reservation.",
			name, s.formatAsStruct(amount), s.formatAsStruct(available))
		texts = append(texts, text)
		// The kubelet prints the amounts as Go structs. If neither could be printed so, Own marks the text as ckpt's own wording.
		printedAsStruct := strings.Contains(text, "of {{")
		faults = append(faults, Step{Error: notAllocatable + text, Path: name, File: amount.String(), Machine: available.String(),
			Own: !printedAsStruct})
	}
	if len(faults) > 0 {
		var lines []string
		for _, order := range sorted.Permutations(texts, config.MaxLines) {
			lines = append(lines, notAllocatable+strings.Join(order, " "))
		}
		s.failTogether(StageNodeAllocatable, faults, lines)
	}
	if !s.cpuKnown || !s.memoryKnown {
		s.markNotReached(StageNodeAllocatable)
	}
}

const notAllocatable = "invalid Node Allocatable configuration. "

// formatAsStruct prints a quantity as the kubelet does in its "invalid Node Allocatable configuration" error: as a Go
// struct. If the struct would show a pointer, it prints the plain quantity.
func (s *start) formatAsStruct(q quantity.Quantity) string {
	text := quantity.Fields(q)
	switch {
	case strings.Contains(text, "0x"):
		return q.String()
	case keepsFormat.Has(s.release):
		return strings.Replace(text, "}  ", "} { 0} ", 1) // in these releases, the quantity's cached text is a struct too
	}
	return text
}
