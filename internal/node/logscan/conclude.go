package logscan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/message"
)

// conclude fills in the report after the last record, when it is known whether the log runs forwards or backwards. It
// sorts the findings, sets the harmless ones apart, and drops vague ones that another finding explains.
func (s *scanner) conclude() {
	all := slices.SortedFunc(maps.Values(s.findings), s.compareFindings)
	started := Place{Line: s.starts.newest(s.isBackwards())}
	for _, f := range all {
		f.Newest = s.newestOf(f)
		f.Resolved = s.isResolved(f, started)
		if f.Effect == message.Harmless {
			s.report.Harmless = append(s.report.Harmless, f)
		} else if !slices.ContainsFunc(all, f.isExplainedBy) {
			s.report.Findings = append(s.report.Findings, f)
		}
	}
	s.reportUnknownError(started)
}

// reportUnknownError adds to the report the newest fatal error that the catalogue lacks. It does not if a kubelet has
// started since, at kubeletStarted, or if a known message that stops the kubelet is unresolved and either newer or
// about the same failure.
func (s *scanner) reportUnknownError(kubeletStarted Place) {
	unknown := s.unknown.newest(s.isBackwards())
	if unknown == nil || (kubeletStarted.Line > 0 && s.compareAge(kubeletStarted, unknown.Place) < 0) {
		return
	}
	supersedes := func(f *Finding) bool {
		isNewer := s.compareAge(f.Newest, unknown.Place) < 0
		isSameFailure := unknown.guessed || areNear(f.Newest.Line, unknown.Line)
		return f.Effect == message.Stops && !f.Resolved && (isNewer || isSameFailure)
	}
	if !slices.ContainsFunc(s.report.Findings, supersedes) {
		s.report.Unknown = unknown
		s.report.IsLog = s.report.IsLog || unknown.OfKubelet
	}
}

// isResolved reports whether the log shows that a finding no longer applies: the kubelet that it stopped, or all pods
// that it blocked, have started since. kubeletStarted is the newest start of a kubelet. In a log that runs backwards,
// blocked pods never count as started.
func (s *scanner) isResolved(f *Finding, kubeletStarted Place) bool {
	switch f.Effect {
	case message.Stops:
		return kubeletStarted.Line > 0 && s.compareAge(kubeletStarted, f.Newest) < 0
	case message.Blocks:
		allPodsKnown := len(f.Pods) > 0 && !f.MorePods
		return allPodsKnown && len(f.waiting) == 0 && !s.isBackwards()
	}
	return false
}

// isBackwards reports whether the newest lines come first, as with journalctl -r.
func (s *scanner) isBackwards() bool { return s.forwards < 0 }

// newestOf returns the place of a finding's most recent occurrence, whichever way the log runs.
func (s *scanner) newestOf(f *Finding) Place {
	if s.isBackwards() {
		return f.first
	}
	return f.last
}

// compareFindings puts the newer finding first, and those of one line in a fixed order.
func (s *scanner) compareFindings(a, b *Finding) int {
	if order := s.compareAge(s.newestOf(a), s.newestOf(b)); order != 0 {
		return order
	}
	return cmp.Or(cmp.Compare(a.Entry.ID, b.Entry.ID), cmp.Compare(a.Entry.Say(a.Values), b.Entry.Say(b.Values)))
}

// compareAge orders two places in the log, the newer first. It goes by the age of events, which kubectl does not sort,
// and then by line number.
func (s *scanner) compareAge(a, b Place) int {
	if s.isBackwards() {
		a.Line, b.Line = b.Line, a.Line
	}
	return cmp.Or(cmp.Compare(a.age, b.age), cmp.Compare(b.Line, a.Line))
}

// areNear reports whether two lines may belong to one failure, which is logged on several levels in a row.
func areNear(a, b int) bool {
	const maxDistance = 10
	return max(a, b)-min(a, b) <= maxDistance
}

// isExplainedBy reports whether f is vague and can be dropped, because other has the same effect and says more about
// the same failure.
//
// If both name pods, other must name all of f's. If f names no pod and does not stop the kubelet, any such finding
// explains it. Otherwise their lines must be near each other.
func (f *Finding) isExplainedBy(other *Finding) bool {
	if !f.vague || f == other || f.Effect != other.Effect || other.precision() <= f.precision() {
		return false
	}
	if len(f.Pods) == 0 {
		return f.Effect != message.Stops || areNear(f.last.Line, other.last.Line)
	}
	if len(other.Pods) == 0 {
		return areNear(f.last.Line, other.last.Line)
	}
	lacksPod := func(pod string) bool { return !slices.Contains(other.Pods, pod) }
	return !slices.ContainsFunc(f.Pods, lacksPod)
}

// precision ranks a finding by how much it tells; higher is more.
func (f *Finding) precision() int {
	_, hasError := f.Values[message.FreeText]
	switch {
	case !f.vague:
		return 4 // a cause with all its values
	case f.Entry.Rank != message.Wrapper:
		return 3 // a cause that is cut short, or a common text
	case f.Entry.Codes != nil && !isOneWord(f.Text):
		return 2 // a wrapper that narrows down what ckpt verify will find
	case hasError:
		return 1 // a wrapper with an error in it
	}
	return 0 // any other, such as a pod's status
}
