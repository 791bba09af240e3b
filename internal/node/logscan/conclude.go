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

// delaysStart reports whether the finding is over once all of its Pods have started.
func (f *Finding) delaysStart() bool {
	return f.Effect == message.Blocks && len(f.Pods) > 0 && !f.MorePods && !f.Entry.DelaysEnd
}

// isSupersededBy reports whether other, which is newer, is a later failure of the same kubelet.
func (f *Finding) isSupersededBy(other *Finding) bool {
	return other.Effect == message.Stops && other.Newest.Host == f.Newest.Host
}

// keepUndecidedPods drops the pods for which the same or a later line says whether they were rejected or resized. It
// reports whether the finding is still needed.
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

// isExplainedBy reports whether f is vague, and other says more about the same failure. It is the same failure if other has all
// of f's pods. If either names no pod, the two must be close in the log. For an f that names no pod and does not stop the
// kubelet, the same host is enough. A summary of systemd is explained by any other unresolved stop that may be on its host.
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

// precision ranks a finding by how informative it is. A higher number is more informative.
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
