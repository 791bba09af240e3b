package preflight

import (
	"slices"

	"k8s.io/utils/cpuset"
)

// CPUSelector chooses CPUs as the static policy does, for the system and for containers.
type CPUSelector struct {
	topology   *topology
	options    takeOptions
	acrossNUMA bool
	group      int
	how        distribution
}

// NewCPUSelector returns the selector of a release, given the policy options that are on.
func NewCPUSelector(m *Machine, release string, options map[string]bool) CPUSelector {
	return newTopology(m).selector(release, options)
}

func (t *topology) selector(release string, on cpuOptions) CPUSelector {
	exact, counts := takesExactly.Has(release), socketsCount.Has(release)
	s := CPUSelector{
		topology: t, acrossNUMA: on[optAcrossNUMA], group: 1,
		options: takeOptions{spread: on[optAcrossCores], uncore: on[optUncore], roundsUp: on[optUncore] && uncoreRoundsUp.Has(release), exact: exact},
		how:     distribution{sockets: counts && on[optBySocket], caps: counts, exact: exact},
	}
	if on[optFullCores] {
		s.group = t.cpusPerCore()
	}
	return s
}

// Select returns count of the free CPUs, or none if the kubelet finds too few. With
// distribute-cpus-across-numa it uses at least minNUMA nodes if it can. An error means that
// the kubelet would crash or hang, or that the search is too large.
func (s CPUSelector) Select(free cpuset.CPUSet, count, minNUMA int) (cpuset.CPUSet, error) {
	s.how.atLeast = minNUMA
	cpus, err := s.take(slices.DeleteFunc(slices.Clone(s.topology.cpus), func(p cpuPlace) bool { return !free.Contains(p.cpu) }), count)
	return cpuset.New(cpus...), err
}

func (s CPUSelector) take(free []cpuPlace, count int) (cpuList, error) {
	if s.acrossNUMA {
		cpus, err := s.topology.takeDistributed(free, count, s.group, s.how, s.options)
		return newList(cpus), err
	}
	cpus, crash := s.topology.takePacked(free, count, s.options)
	if crash {
		return nil, errDivides
	}
	return newList(cpus), nil
}
