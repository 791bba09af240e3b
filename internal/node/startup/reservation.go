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

// byteQuantity returns a number of bytes as a quantity that prints with a binary suffix, such as 2Mi.
func byteQuantity(bytes int64) quantity.Quantity {
	const inThousandths = false
	return quantity.New(bytes, inThousandths, quantity.BinarySI)
}

// cpuQuantity returns a number of millicores as a quantity that prints in the given format.
func cpuQuantity(millicores int64, format resource.Format) quantity.Quantity {
	const inThousandths = true
	return quantity.New(millicores, inThousandths, format)
}

// capacityOf returns what the machine has of each resource that can be reserved.
func capacityOf(m *machine.Machine) amounts {
	bytes := map[string]uint64{resourceMemory: m.MemoryCapacity}
	for _, n := range m.Nodes {
		for _, h := range n.Hugepages {
			bytes[pageName(h.PageSizeKiB)] += h.NumPages * h.PageSizeKiB * 1024
		}
	}
	all := amounts{resourceCPU: cpuQuantity(int64(m.CPUs)*1000, quantity.DecimalSI)}
	for name, n := range bytes {
		all[name] = byteQuantity(int64(n))
	}
	return all
}

// checkReservation validates reservedSystemCPUs, kubeReserved, systemReserved, evictionHard and the feature gates of
// policy options, as cmd/kubelet/app/server.go does. For later stages it keeps the total reservation, and whether its
// CPU and memory amounts are known. If both are known and the start has not ended, the total is also put in the result.
func (s *start) checkReservation() {
	kube := maps.Clone(s.config.KubeReserved)
	system := map[string]string{} // maps.Clone could return nil, and this map may get an entry for CPUs
	maps.Copy(system, s.config.SystemReserved)
	reservedCPUsOK := true
	if s.config.ReservedSystemCPUs != "" {
		s.reservedCPUs, reservedCPUsOK = s.reservedSystemCPUs()
	}
	if len(s.reservedCPUs) > 0 { // the size of the set replaces the CPU amounts of both reservations
		delete(kube, resourceCPU)
		system[resourceCPU] = strconv.Itoa(len(s.reservedCPUs))
	}
	kubeAmounts, kubeBad := s.parseReserved("kube", kube)
	systemAmounts, systemBad := s.parseReserved("system", system)
	eviction, evictionOK := s.checkEviction()
	s.checkOptionGates()
	s.cpuReservationKnown = reservedCPUsOK && !kubeBad[resourceCPU] && !systemBad[resourceCPU]
	s.memoryReservationKnown = evictionOK && !kubeBad[resourceMemory] && !systemBad[resourceMemory]
	s.reservation = sumReservations(s.capacity, systemAmounts, kubeAmounts, amounts{resourceMemory: eviction})
	if s.ended || !s.cpuReservationKnown || !s.memoryReservationKnown {
		return
	}
	s.result.Reservation = collections.MapValues(s.reservation, quantity.Quantity.String)
}

// sumReservations adds up reservations by resource. Each sum prints in the format of its first part. Zero amounts are
// left out, and so are resources that capacity does not list, such as a page size that the machine lacks.
func sumReservations(capacity amounts, parts ...amounts) amounts {
	sum := amounts{}
	for _, part := range parts {
		for name, amount := range part {
			if _, exists := capacity[name]; exists && amount.Sign() != 0 {
				sum[name] = sum[name].Add(amount)
			}
		}
	}
	return sum
}

// maxListed is the largest range of reserved CPUs that a kubelet can surely expand without running out of memory.
const maxListed = 1 << 24

// reservedSystemCPUs parses the configuration field of that name. The bool is false if the CPUs cannot be used.
//
// It fails the start if the machine has no topology, or if a CPU is not online. It leaves the start undecided for a huge
// range.
func (s *start) reservedSystemCPUs() (cpulist.List, bool) {
	text := s.config.ReservedSystemCPUs
	if s.topology.Err != "" {
		s.fail(StageReservation, Step{Error: "unable to discover CPU topology info: " + s.topology.Err, Path: "reservedSystemCPUs", File: text})
		return nil, false
	}
	ranges, err := cpulist.ParseRanges(text)
	if err != nil {
		return nil, false // checkValidation has already failed the start for a malformed list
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

// reservable are the resources that all releases accept in kubeReserved and systemReserved.
var reservable = []string{resourceCPU, resourceMemory, "ephemeral-storage", "pid"}

// Reservable names the resources that a release accepts in kubeReserved and systemReserved.
func Reservable(release string) []string {
	if reservesHugepages.Has(release) {
		return append(slices.Clone(reservable), hugepagesPrefix+"SIZE")
	}
	return reservable
}

// IsUnreservable reports whether field is an entry of kubeReserved or systemReserved that a release refuses with any amount.
func IsUnreservable(release, field string) bool {
	group, name, isEntry := strings.Cut(field, ".")
	if !isEntry || (group != "kubeReserved" && group != "systemReserved") {
		return false
	}
	_, err := parseReservedAmount(release, name, "0") // zero is valid for every resource that can be reserved
	return err != nil
}

// parseReserved parses the amounts of kubeReserved or systemReserved. prefix is "kube" or "system". An invalid entry
// fails the start, and an amount that overflows leaves the start undecided. In both cases, the resource's name is added
// to bad.
func (s *start) parseReserved(prefix string, texts map[string]string) (valid amounts, bad map[string]bool) {
	valid, bad = amounts{}, map[string]bool{}
	var faults []Step
	for name, text := range sorted.All(texts) {
		amount, err := parseReservedAmount(s.release, name, text)
		if err == nil {
			valid[name] = amount
			continue
		}
		bad[name] = true
		if _, overflows := err.(overflowError); overflows {
			s.stopUndecided(StageReservation, err.Error())
		} else {
			faults = append(faults, Step{Path: prefix + "Reserved." + name, File: text, Error: message.BadReservation.With(prefix, err.Error())})
		}
	}
	s.fail(StageReservation, faults...)
	return valid, bad
}

// overflowError names an amount that overflows the kubelet's arithmetic, so that ckpt cannot predict what happens.
type overflowError string

func (amount overflowError) Error() string {
	return string(amount) + " is too large for the kubelet to represent"
}

// parseReservedAmount parses one entry of kubeReserved or systemReserved as the kubelet of a release does. name is the
// resource, and text its amount. The error is the kubelet's own, or an overflowError.
func parseReservedAmount(release, name, text string) (quantity.Quantity, error) {
	var none quantity.Quantity
	isHugepages := strings.HasPrefix(name, hugepagesPrefix) && reservesHugepages.Has(release)
	if !isHugepages && !slices.Contains(reservable, name) {
		return none, fmt.Errorf("cannot reserve %q resource", name)
	}
	amount, err := quantity.Parse(text)
	switch {
	case err != nil:
		return none, fmt.Errorf("failed to parse quantity %q for %q resource: %w", text, name, err)
	case amount.Sign() < 0:
		return none, fmt.Errorf("resource quantity for %q cannot be negative: %v", name, text)
	case isHugepages:
		return amount, checkWholePages(name, text, amount)
	case name == resourceCPU && roundsCPU.Has(release):
		return roundToMillicores(text, amount)
	}
	return amount, nil
}

// checkWholePages returns the kubelet's error if amount is not a whole number of pages of the resource called name, such
// as hugepages-2Mi. It returns an overflowError if a number is too large. text is the amount as it was configured.
func checkWholePages(name, text string, amount quantity.Quantity) error {
	pageSize, err := quantity.Parse(strings.TrimPrefix(name, hugepagesPrefix))
	if err != nil {
		return fmt.Errorf("invalid hugepage resource name %q: %w", name, err)
	}
	const inBytes resource.Scale = 0
	pageBytes, pageFits := pageSize.Scaled(inBytes)
	bytes, bytesFit := amount.Scaled(inBytes)
	if !pageFits || !bytesFit {
		return overflowError(text + " of " + name)
	}
	if pageBytes <= 0 || bytes%pageBytes != 0 {
		return fmt.Errorf("resource quantity for %q must be a positive integer multiple of page size %s", name, pageSize)
	}
	return nil
}

// roundToMillicores rounds a CPU reservation to the nearest millicore. It returns an overflowError if the amount is too
// large for that. text is the amount as it was configured.
func roundToMillicores(text string, amount quantity.Quantity) (quantity.Quantity, error) {
	const microPerMilli = 1000
	const half = microPerMilli / 2
	micro, ok := amount.Scaled(resource.Micro)
	if !ok || micro > math.MaxInt64-half {
		return quantity.Quantity{}, overflowError("a reservation of " + text + " CPUs")
	}
	return cpuQuantity((micro+half)/microPerMilli, amount.Format), nil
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
		unknown := (name == resourceCPU && !s.cpuReservationKnown) || (name == resourceMemory && !s.memoryReservationKnown)
		if unknown || amount.Cmp(available) <= 0 {
			continue
		}
		amountText, amountIsExact := s.formatAsStruct(amount)
		availableText, availableIsExact := s.formatAsStruct(available)
		text := fmt.Sprintf("Resource %q has a reservation of %v but capacity of %v. Expected capacity >= reservation.",
			name, amountText, availableText)
		texts = append(texts, text)
		isOwnWording := !amountIsExact || !availableIsExact // the kubelet prints at least one amount differently
		faults = append(faults, Step{Error: notAllocatable + text, Path: name, File: amount.String(), Machine: available.String(),
			Own: isOwnWording})
	}
	if len(faults) > 0 {
		var lines []string
		for _, order := range sorted.Permutations(texts, config.MaxLines) {
			lines = append(lines, notAllocatable+strings.Join(order, " "))
		}
		s.failTogether(StageNodeAllocatable, faults, lines)
	}
	if !s.cpuReservationKnown || !s.memoryReservationKnown {
		s.markNotReached(StageNodeAllocatable)
	}
}

const notAllocatable = "invalid Node Allocatable configuration. "

// formatAsStruct returns a quantity as the kubelet prints it in its "invalid Node Allocatable configuration" error,
// which is as a Go struct. If the struct would show a pointer, it returns the plain quantity, and isExact is false.
//
// The struct's third field caches text, and is empty here. From 1.38 on, that field is itself a struct. So 0.5 is:
//
//	{{5 -1} {<nil>}  DecimalSI}       up to 1.37
//	{{5 -1} {<nil>} { 0} DecimalSI}   from 1.38 on
func (s *start) formatAsStruct(q quantity.Quantity) (text string, isExact bool) {
	text = quantity.Fields(q)                                       // the form up to 1.37
	if showsPointer := strings.Contains(text, "0x"); showsPointer { // an address, which ckpt cannot predict
		return q.String(), false
	}
	if keepsFormat.Has(s.release) {
		const emptyString, emptyStruct = "}  ", "} { 0} " // the third field, with the brace and the spaces around it
		text = strings.Replace(text, emptyString, emptyStruct, 1)
	}
	return text, true
}
