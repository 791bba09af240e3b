// Package cpualloc chooses CPUs as the static policy of each kubelet release does.
package cpualloc

import (
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
)

// Selector chooses CPUs as the static policy does, for the system and for containers.
type Selector struct {
	topology   *Topology
	options    takeOptions
	acrossNUMA bool // distribute-cpus-across-numa is on; chunk and how apply only then
	chunk      int  // each NUMA node gives a multiple of this many CPUs
	how        distribution
}

// Selector returns a selector that chooses CPUs on this machine as the static policy of a release does. options are the
// policy options that are on.
func (t *Topology) Selector(release string, options map[string]bool) Selector {
	exact := takesExactly.Has(release) // uses the real size of each core and socket, where older releases use averages
	socketAware := distributesBySocket.Has(release)
	s := Selector{
		topology:   t,
		acrossNUMA: options[OptionAcrossNUMA],
		chunk:      1,
		options: takeOptions{
			acrossCores:       options[OptionAcrossCores],
			uncore:            options[OptionUncore],
			roundsUp:          options[OptionUncore] && uncoreRoundsUp.Has(release),
			exact:             exact,
			firstThreadsFirst: exact,
		},
		how: distribution{
			preferOneSocket:    socketAware && options[OptionBySocket],
			capsWhenRating:     socketAware && options[OptionBySocket],
			capsWhenTaking:     socketAware,
			countsWholeChunks:  exact,
			copiesCombinations: exact,
		},
	}
	if options[OptionFullCores] { // distribute whole cores instead of single CPUs
		s.chunk = t.cpusPerCore()
	}
	return s
}

// Select returns count of the free CPUs, or none if the kubelet finds too few. With
// distribute-cpus-across-numa it uses at least minNUMA nodes if it can. An error means that
// the kubelet would crash or hang, or that the search is too large.
func (s Selector) Select(free cpuset.CPUSet, count, minNUMA int) (cpuset.CPUSet, error) {
	s.how.minNodes = minNUMA
	places := slices.DeleteFunc(slices.Clone(s.topology.places), func(p cpuPlace) bool { return !free.Contains(p.cpu) })
	cpus, err := s.selectFrom(places, count)
	return cpuset.New(cpus...), err
}

// SelectReserved chooses count CPUs out of all that the machine has, as the kubelet does when it reserves CPUs for the
// system. An error means that the kubelet would crash or hang, or that the search is too large.
func (s Selector) SelectReserved(count int) (cpulist.List, error) {
	return s.selectFrom(s.topology.places, count)
}

// CoresMistakenForFree returns all CPUs of the partly reserved cores that the kubelet can give to a container. It looks only at
// cores that lie within the given CPUs.
func (s Selector) CoresMistakenForFree(reserved, within cpulist.List) cpulist.List {
	if s.options.exact || s.options.acrossCores {
		return nil
	}
	var cpus []int
	for _, threads := range s.topology.members[byCore]() {
		core := cpulist.List(threads)
		unreserved := len(core.Minus(reserved))
		if unreserved < len(core) && unreserved >= max(s.topology.cpusPerCore(), 1) && len(core.Minus(within)) == 0 {
			cpus = append(cpus, core...)
		}
	}
	return cpulist.New(cpus)
}

// selectFrom chooses count of the free CPUs: spread over NUMA nodes with distribute-cpus-across-numa, otherwise
// packed.
func (s Selector) selectFrom(free []cpuPlace, count int) (cpulist.List, error) {
	if s.acrossNUMA {
		cpus, err := s.topology.takeDistributed(free, count, s.chunk, s.how, s.options)
		return cpulist.New(cpus), err
	}
	cpus, err := s.topology.takePacked(free, count, s.options)
	return cpulist.New(cpus), err
}

// Options of the static CPU policy.
const (
	OptionFullCores         = "full-pcpus-only"
	OptionAcrossNUMA        = "distribute-cpus-across-numa"
	OptionBySocket          = "align-by-socket"
	OptionAcrossCores       = "distribute-cpus-across-cores"
	OptionStrictReservation = "strict-cpu-reservation"
	OptionUncore            = "prefer-align-cpus-by-uncorecache"
)
