package logscan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// conclude fills in the report after the last record.
func (s *scanner) conclude() {
	all := s.sorted()
	for _, f := range all {
		f.Pods = sorted.Keys(f.newestFor)
		f.Resolved = s.isResolved(f)
	}
	for _, f := range all {
		switch {
		case f.Effect == message.Harmless:
			s.Harmless = append(s.Harmless, f)
		case slices.ContainsFunc(all, f.isExplainedBy): // another finding says more
		case f.Effect == message.MayReject && !f.keepUndecidedPods(all): // other lines say what happened to all its pods
		case f.Entry.Rank < message.Unknown: // a message of the catalogue
			s.Findings = append(s.Findings, f)
		case !f.Resolved && !slices.ContainsFunc(s.Findings, f.isSupersededBy):
			s.Unknown = cmp.Or(s.Unknown, f)
		}
	}
}

// sorted returns the findings, the newest first. It sorts by line first, so that findings without comparable times still get a fixed
// order.
func (s *scanner) sorted() []*Finding {
	all := slices.SortedFunc(maps.Values(s.findings), func(a, b *Finding) int {
		return cmp.Or(b.Newest.Line-a.Newest.Line, cmp.Compare(a.Entry.ID, b.Entry.ID), cmp.Compare(a.Quote, b.Quote))
	})
	slices.SortStableFunc(all, func(a, b *Finding) int { return a.Newest.compare(b.Newest) })
	return all
}

// isResolved reports whether the kubelet that a finding stopped, or each pod that it blocked, has started since.
func (s *scanner) isResolved(f *Finding) bool {
	switch {
	case f.isUnordered:
		return false
	case f.Effect == message.Stops:
		return s.starts.hasAfter("", f.Newest)
	}
	waits := func(pod string) bool { return !s.starts.hasAfter(pod, f.newestFor[pod]) }
	startedLast := func(pod string) bool { return s.starts.hasAfter(pod, f.Newest) } // a line may lack its pod
	return f.delaysStart() && !slices.ContainsFunc(f.Pods, waits) && slices.ContainsFunc(f.Pods, startedLast)
}

// ResolveBy marks a finding as resolved if runs reports that all of its pods are running. It is for evidence from outside the log.
func (r *Report) ResolveBy(runs func(pod string) bool) {
	for _, f := range r.Findings {
		waits := func(pod string) bool { return !runs(pod) }
		f.Resolved = f.Resolved || (f.delaysStart() && !slices.ContainsFunc(f.Pods, waits))
	}
}

// delaysStart reports whether the finding only keeps pods from starting, and lists all of those pods. Such a finding is resolved
// once they have started.
func (f *Finding) delaysStart() bool {
	return f.Effect == message.Blocks && len(f.Pods) > 0 && !f.MorePods && !f.Entry.DelaysEnd
}

// isSupersededBy reports whether other is a failure that stops the kubelet on the same host as f. The caller must make sure that
// other is the newer of the two.
func (f *Finding) isSupersededBy(other *Finding) bool {
	return other.Effect == message.Stops && other.Newest.Host == f.Newest.Host
}

// keepUndecidedPods narrows f, a message that may mean either a rejection or a waiting resize. It removes each pod for which one
// of all, at the same or a later time, says which of the two it was. It returns false if that leaves no pod, so that f can be
// dropped.
func (f *Finding) keepUndecidedPods(all []*Finding) bool {
	if len(f.Pods) == 0 || f.MorePods {
		return true
	}
	f.Pods = slices.DeleteFunc(f.Pods, func(pod string) bool {
		return slices.ContainsFunc(all, func(other *Finding) bool {
			place, hasPod := other.newestFor[pod]
			isVerdict := other.Effect == message.Rejects || other.Entry.ID == message.ResizeWaits.ID
			return hasPod && isVerdict && !f.newestFor[pod].isAfter(place)
		})
	})
	return len(f.Pods) > 0
}

// isExplainedBy reports whether f can be left out, because other says more about the same failure.
//
// If f is only systemd's summary that the unit failed, any other unresolved stop of the kubelet that may be on its host explains
// it. Otherwise f must be vague, and other must be more precise and have the same effect. The two are about the same failure if:
//   - both name pods, and other has all those of f;
//   - f names no pod and does not stop the kubelet, and both are on the same host;
//   - in all other cases, they are close to each other in the log.
func (f *Finding) isExplainedBy(other *Finding) bool {
	switch {
	case f.isSummary:
		return other.Effect == message.Stops && !other.isSummary && !other.Resolved && f.Newest.mayShareHost(other.Newest)
	case !f.isVague || f.Effect != other.Effect || other.precision() <= f.precision():
		return false
	case len(f.Pods) > 0 && len(other.Pods) > 0:
		return !slices.ContainsFunc(f.Pods, func(pod string) bool { return !slices.Contains(other.Pods, pod) })
	case len(f.Pods) == 0 && f.Effect != message.Stops:
		return f.Newest.Host == other.Newest.Host
	}
	return f.Newest.isNear(other.Newest)
}

// precision ranks a finding by how informative it is. A higher number is more informative. The best is a message with its cause
// and all its values. A wrapper, which only says what step failed, ranks below any cause.
func (f *Finding) precision() int {
	_, hasError := f.Values[message.FreeText]
	switch {
	case !f.isVague:
		return 4
	case f.Entry.Rank < message.Wrapper: // a cause without all its values
		return 3
	case f.Entry.Rank > message.Wrapper: // a failure that the catalogue lacks; one without a reason ranks lowest
		return -int(f.Entry.Rank)
	case f.Entry.Codes != nil && f.Effect == message.Stops: // it narrows down what ckpt verify will find
		return 2
	case hasError:
		return 1
	}
	return 0
}
