package logscan

import "slices"

// starts records when kubelets or pods have started. It is cleared if it grows too large.
type starts struct {
	// byName has the latest start in each stretch of the log, by origin and name.
	byName map[string][]Place
	count  int
}

// kubeletStart is the name under which the kubelet's own starts are recorded.
const kubeletStart = ""

// add records that the kubelet or pod with this name has started at p.
func (s *starts) add(name string, p Place) {
	if s.byName == nil || s.count >= maxTracked { // forget everything rather than grow without bound
		*s = starts{byName: map[string][]Place{}}
	}
	all := s.byName[p.origin+name]
	switch last := len(all) - 1; {
	case last < 0 || all[last].stretch != p.stretch:
		s.byName[p.origin+name] = append(all, p)
		s.count++
	case p.isNewerThan(all[last]):
		all[last] = p
	}
}

// allPrecede reports whether failure follows every start with this name, in the direction of the log.
func (s *starts) allPrecede(name string, failure Place) bool {
	return !slices.ContainsFunc(s.byName[failure.origin+name], func(start Place) bool { return start.follows(failure) })
}

// hasAfter reports whether the kubelet or pod with this name is known to have started after failure, on the same host or in the
// same log.
func (s *starts) hasAfter(name string, failure Place) bool {
	all := s.byName[failure.origin+name]
	if all == nil {
		return false
	}
	latest := slices.MinFunc(all, Place.newerFirst)
	endsLog := s.allPrecede(name, failure)
	return slices.ContainsFunc(all, func(start Place) bool {
		// Beyond a long gap, each start is one more chance that a date of another year looks later. So only the latest counts there.
		counts := start.longGaps == failure.longGaps || start.Line == latest.Line
		isDoubtful := endsLog && start.mayBeYearBefore(failure)
		return counts && !isDoubtful && start.isAfter(failure)
	})
}
