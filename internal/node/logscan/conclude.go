package logscan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/message"
)

// conclude fills in the report, once the end of the text has shown which way it runs. It sorts the findings, sets the
// harmless ones apart, and drops vague ones that another explains.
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

// reportUnknownError reports the newest fatal error that the catalogue lacks, unless a kubelet has started since, or
// an unresolved finding that stops the kubelet is newer or is about the same failure.
func (s *scanner) reportUnknownError(started Place) {
	unknown := s.unknown.newest(s.isBackwards())
	if unknown == nil || (started.Line > 0 && s.compareAge(started, unknown.Place) < 0) {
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

// isResolved reports whether the kubelet, or all pods, that a finding held up have started since. A rejected pod never
// starts, and the starts of pods are not followed in a log that runs backwards.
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

// compareAge puts the newer place first. Events say how old they are, and kubectl does not sort them.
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

// isExplainedBy reports whether f is vague, and another finding with the same effect says more about the same failure.
// If both name pods, the other must name all of f's; otherwise their lines must be near each other, unless f names no
// pod and does not stop the kubelet.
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
