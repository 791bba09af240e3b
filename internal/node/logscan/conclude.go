package logscan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// conclude fills in the report after the last record. It sorts the findings into harmless messages, known failures, and
// the newest unknown failure. Findings that add nothing to the others are left out.
func (s *scanner) conclude() {
	all := s.newestFirst()
	for _, f := range all {
		f.Pods = sorted.Keys(f.newestFor)
		f.Resolved = s.isResolved(f, f.Newest) && s.isResolved(f, f.finalPlace())
		if f.isBarePanic && slices.ContainsFunc(all, f.followsMissingRecord) {
			f.Entry = &message.ResizeCrash
		}
	}
	all = slices.DeleteFunc(all, func(f *Finding) bool { return f.Entry == &survivablePanic })
	withoutTotals := slices.DeleteFunc(slices.Clone(all), (*Finding).hasOnlyMemoryTotals)
	var missingRecords []*Finding // that line repeats for as long as its pod runs, so it would always come before the real faults
	for _, f := range all {
		if f.Effect == message.Harmless {
			s.Harmless = append(s.Harmless, f)
			continue
		}
		isInCatalogue := f.Entry.Rank < message.Unknown
		if slices.ContainsFunc(all, f.isExplainedBy) {
			if isInCatalogue && !f.hasOnlyMemoryTotals() && !slices.ContainsFunc(withoutTotals, f.isExplainedBy) {
				s.Implied = append(s.Implied, f)
			}
			continue
		}
		if f.Effect == message.MayReject && !f.keepUndecidedPods(all) { // other lines say what happened to all its pods
			continue
		}
		if f.isMissingRecord() {
			missingRecords = append(missingRecords, f)
			continue
		}
		if isInCatalogue {
			s.Findings = append(s.Findings, f)
			continue
		}
		// The loop goes from the newest finding to the oldest, so s.Findings has only newer ones than f at this point.
		supersedes := func(newer *Finding) bool { return s.supersedes(newer, f) }
		isCurrent := !f.Resolved && !slices.ContainsFunc(s.Findings, supersedes)
		if isCurrent && s.Unknown == nil {
			s.Unknown = f
		}
	}
	s.Findings = append(s.Findings, missingRecords...)
}

// hasOnlyMemoryTotals reports whether f is the line in which newer kubelets log two different totals, but no NUMA node.
func (f *Finding) hasOnlyMemoryTotals() bool {
	return f.Entry.ID == message.MemoryAmountsChanged && f.Values["node"] == ""
}

func (f *Finding) isMissingRecord() bool { return f.Entry.ID == message.NoActuatedRecord.ID }

func (f *Finding) followsMissingRecord(other *Finding) bool {
	const maxLines = 50 // the kubelet logs the missing record just before the resize that crashes
	lines := f.Newest.Line - other.Newest.Line
	return other.isMissingRecord() && other.Newest.mayShareHost(f.Newest) && lines > 0 && lines <= maxLines
}

// newestFirst returns the findings, the newest first. It sorts by line before it sorts by time, so that findings
// without comparable times still get a fixed order.
func (s *scanner) newestFirst() []*Finding {
	lastLineFirst := func(a, b *Finding) int {
		return cmp.Or(cmp.Compare(b.Newest.Line, a.Newest.Line), cmp.Compare(a.Entry.ID, b.Entry.ID), cmp.Compare(a.Quote, b.Quote))
	}
	all := slices.SortedFunc(maps.Values(s.findings), lastLineFirst)
	slices.SortStableFunc(all, func(a, b *Finding) int { return a.Newest.newerFirst(b.Newest) })
	return all
}

// isResolved reports whether the log shows that an occurrence of the failure f is over: the kubelet that it stopped, or each pod
// that it blocked, has started since, or the kubelet no longer refuses the manifest.
func (s *scanner) isResolved(f *Finding, occurrence Place) bool {
	if f.isUnordered { // without comparable times, no start is known to be later
		return false
	}
	if f.Effect == message.Stops {
		return s.kubeletStarts.hasAfter(kubeletStart, occurrence)
	}
	if f.Effect == message.Skips {
		return s.goesOnAfter(occurrence)
	}
	if !f.delaysStart() {
		return false
	}
	for _, pod := range f.Pods {
		if !s.podStarts.hasAfter(pod, f.newestFor[pod]) {
			return false
		}
	}
	// The occurrence may name no pod, so some pod must also have started after it.
	return slices.ContainsFunc(f.Pods, func(pod string) bool { return s.podStarts.hasAfter(pod, occurrence) })
}

// ResolveBy marks each finding that kept pods from starting as resolved, if all those pods are running now. The caller
// supplies isRunning from evidence outside the log.
func (r *Report) ResolveBy(isRunning func(pod string) bool) {
	stillWaits := func(pod string) bool { return !isRunning(pod) }
	for _, f := range r.Findings {
		if !f.Resolved && f.delaysStart() {
			f.Resolved = !slices.ContainsFunc(f.Pods, stillWaits)
		}
	}
}

// ReopenRefusals marks the refusal of each manifest that is still invalid as not resolved. A kubelet may read its manifests so
// rarely that the log looks as if it had stopped refusing them. The caller supplies isInvalid from evidence outside the log.
func (r *Report) ReopenRefusals(isInvalid func(path string) bool) {
	for _, f := range r.Findings {
		if f.Effect == message.Skips && isInvalid(f.Values["path"]) {
			f.Resolved = false
		}
	}
}

// delaysStart reports whether the finding only keeps pods from starting, and lists all of those pods. Such a finding is
// resolved once they have started.
func (f *Finding) delaysStart() bool {
	blocksStart := f.Effect == message.Blocks && !f.Entry.DelaysEnd
	listsAllPods := len(f.Pods) > 0 && !f.MorePods
	return blocksStart && listsAllPods
}

// supersedes reports whether the failure f no longer matters, because newer is a later failure that stops the kubelet on the
// same host. It does not compare their times, so the caller must make sure that newer has the later one.
func (s *scanner) supersedes(newer, f *Finding) bool {
	if newer.Resolved && s.kubeletStarts.allPrecede(kubeletStart, f.finalPlace()) { // then newer may be from last year
		return false
	}
	return newer.Effect == message.Stops && newer.Newest.Host == f.Newest.Host
}

// keepUndecidedPods narrows f, a message that may mean either that a pod was rejected or that its resize has to wait.
// Another finding in all may say which of the two happened to a pod, and that pod is then removed from f.Pods. The
// result reports whether f is still worth reporting, which it is unless every pod was removed.
func (f *Finding) keepUndecidedPods(all []*Finding) bool {
	if len(f.Pods) == 0 || f.MorePods { // f does not list all the pods that it is about
		return true
	}
	f.Pods = slices.DeleteFunc(f.Pods, func(pod string) bool { return hasVerdictSince(all, pod, f.newestFor[pod]) })
	return len(f.Pods) > 0
}

// hasVerdictSince reports whether any of the findings says clearly that a pod was rejected, or that its resize has to
// wait. It ignores a finding that is known to be older than since.
func hasVerdictSince(findings []*Finding, pod string, since Place) bool {
	for _, f := range findings {
		place, namesPod := f.newestFor[pod]
		isVerdict := f.Effect == message.Rejects || f.Entry.ID == message.ResizeWaits.ID
		if namesPod && isVerdict && !since.isAfter(place) {
			return true
		}
	}
	return false
}

// isExplainedBy reports whether f can be left out of the report, because other says more about the same failure.
func (f *Finding) isExplainedBy(other *Finding) bool {
	if f.isSummary { // systemd says only that the unit has failed, so any actual error of the kubelet says more
		isCurrentError := other.Effect == message.Stops && !other.isSummary && !other.Resolved
		return isCurrentError && f.Newest.mayShareHost(other.Newest)
	}
	if f.isMissingRecord() { // the line is not harmless then
		return other.Entry.ID == message.ResizeCrash.ID && f.Newest.mayShareHost(other.Newest)
	}
	otherSaysMore := f.isVague && other.precision() > f.precision()
	return otherSaysMore && f.Effect == other.Effect && f.isSameFailureAs(other)
}

// isSameFailureAs reports whether two findings with the same effect seem to be about one failure. If both name pods,
// other must name all the pods of f. If f is a failure of a pod but names none, the same host is enough. In all other
// cases, the two must have been logged close together.
func (f *Finding) isSameFailureAs(other *Finding) bool {
	if len(f.Pods) > 0 && len(other.Pods) > 0 {
		otherLacks := func(pod string) bool { return !slices.Contains(other.Pods, pod) }
		return !slices.ContainsFunc(f.Pods, otherLacks)
	}
	if len(f.Pods) == 0 && f.Effect != message.Stops { // f may be about any pod of its host
		return f.Newest.Host == other.Newest.Host
	}
	return f.Newest.isNear(other.Newest)
}

// precision scores how informative a finding is, so that the better of two about the same failure can be kept. A higher
// number is more informative.
func (f *Finding) precision() int {
	// A wrapper is a message that says which step failed, but not why.
	const (
		failureWithoutReason = iota // it only says that the kubelet has exited
		unknownError                // it has an error that the catalogue lacks
		bareWrapper
		wrapperWithError
		wrapperWithCodes // it narrows down what ckpt verify will find
		causeWithMissingValues
		completeCause
	)
	_, hasError := f.Values[message.FreeText]
	switch {
	case !f.isVague:
		return completeCause
	case f.Entry.Rank == message.Specific, f.Entry.Rank == message.Common:
		return causeWithMissingValues
	case f.Entry.Rank == message.Unknown, f.Entry.Rank == message.Fallback:
		return unknownError
	case f.Entry.Rank == message.Reasonless:
		return failureWithoutReason
	case f.Entry.Codes != nil && f.Effect == message.Stops:
		return wrapperWithCodes
	case hasError:
		return wrapperWithError
	}
	return bareWrapper
}
