package assess

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Report lists the problems of all answers for programs.
type Report struct {
	Findings  []kubelet.Finding `json:"findings"`
	Advice    []Advice          `json:"advice"`
	Admission []Readmission     `json:"admission,omitempty"`
}

// occurrence is a problem, together with the answers of all releases that have it.
type occurrence struct {
	problem.Problem
	answers []*Answer
}

func (o *occurrence) releaseNames() (names []string) {
	for _, a := range o.answers {
		names = append(names, a.Release)
	}
	return names
}

// mergeProblems groups the problems of all releases by code, file and path, and lists with each the answers that
// have it.
func (r *Result) mergeProblems() (all []*occurrence) {
	type problemKind struct{ code, file, path string }
	// One release may have several problems of a kind. Its nth is merged with the nth of the other releases.
	type problemKey struct {
		kind problemKind
		nth  int
	}
	byKey := map[problemKey]*occurrence{}
	for i := range r.Answers {
		answer := &r.Answers[i]
		countByKind := map[problemKind]int{}
		for _, p := range answer.found {
			kind := problemKind{p.Code, p.File, p.DistinguishingPath()}
			countByKind[kind]++
			key := problemKey{kind, countByKind[kind]}
			merged := byKey[key]
			if merged == nil {
				merged = &occurrence{Problem: p}
				byKey[key] = merged
				all = append(all, merged)
			}
			merged.answers = append(merged.answers, answer)
		}
	}
	return all
}

// buildReport fills in r.Report, r.Warnings and r.Notes, once the main answer is chosen. starts are the simulated
// starts of the input in, one for each answer.
func (r *Result) buildReport(in startup.Input, starts []startup.Result) {
	r.Report = Report{Findings: []kubelet.Finding{}, Advice: []Advice{}}
	// A problem that stops the kubelet is normally an error. It is only a warning if the kubelet may start all the same,
	// as when the node's release is unknown.
	severityOfStop := kubelet.SeverityError
	if (r.AnyRelease || r.Outcome == Unknown) && !r.Main.Stops {
		severityOfStop = kubelet.SeverityWarning
	}
	for _, merged := range r.mergeProblems() {
		r.reportProblem(merged, severityOfStop)
	}
	for _, f := range problem.FileWarnings(in, starts, r.Options.File) {
		isInAnswer := slices.ContainsFunc(r.Main.Problems, func(p Problem) bool { return p.Code == f.Code })
		// The finding is printed as a warning only if the main answer does not already report it.
		r.addFinding(f, !isInAnswer)
	}
	// Add what the next release is announced to refuse. That needs one release to start from, and a known configuration.
	if len(starts) == 1 && in.FilesOnlyGap() == nil {
		r.Findings = append(r.Findings, in.AnnouncedRefusals(starts[0].Release)...)
	}
	r.reportMismatches()
	r.reportReadmissions()
	r.reportUncertainty(severityOfStop)
	r.reportSnapshot()
}

// reportProblem adds one piece of advice and one finding for a problem, however many releases have it. severityOfStop
// is the severity of the finding if the problem stops the kubelet.
func (r *Result) reportProblem(o *occurrence, severityOfStop kubelet.Severity) {
	advice := r.adviceFor(o)
	r.Advice = append(r.Advice, advice)
	f := o.Finding
	if f.Code == "" {
		return // the problem has no finding, because the checks of the file itself report it
	}
	if o.Stops {
		f.Severity = severityOfStop
	}
	if onlySomeReleases := len(o.answers) < len(r.Answers); onlySomeReleases {
		f.Message = "kubelet " + releaseRanges(o.releaseNames()) + ": " + f.Message
	}
	if advice.Do != "" {
		f.Hint = advice.Do
	}
	// --strict fails on a bad outcome, or on any entry in r.Warnings. So if the outcome is not bad, as when only some of the
	// possible releases have the problem, a warning must be listed there. addFinding lists f only if its severity is warning.
	strictNeedsEntry := r.Options.Strict && r.Outcome != Bad
	printAsWarning := o.Warning || strictNeedsEntry
	r.addFinding(f, printAsWarning)
}

// reportReadmissions lists in r.Admission each pod that loses something when a restarted kubelet admits it again. It
// covers only the releases whose answer has such a problem.
func (r *Result) reportReadmissions() {
	for _, a := range r.Answers {
		if !slices.ContainsFunc(a.found, isReadmission) {
			continue
		}
		for _, loss := range a.scenario.simulateAdmission().Losses {
			r.Admission = append(r.Admission, Readmission{Release: a.Release, Name: r.Snapshot.PodName(loss.Pod), Loss: loss})
		}
	}
}

// addFinding appends f to the findings of r. If f is a warning and printAsWarning is set, it is also added to
// r.Warnings, which people see. Callers leave that unset if an answer already says the same.
func (r *Result) addFinding(f kubelet.Finding, printAsWarning bool) {
	r.Findings = append(r.Findings, f)
	if printAsWarning && f.Severity == kubelet.SeverityWarning {
		r.Warnings = append(r.Warnings, f)
	}
}

// reportUncertainty adds a finding for each distinct reason why an answer is not certain. It skips the releases that
// fail to start in any case. It adds one more finding, with severityOfStop, for the releases whose start depends on
// chance.
func (r *Result) reportUncertainty(severityOfStop kubelet.Severity) {
	const printAsWarning = false // the answers say the same
	var releasesByChance []string
	releasesByReason, hintByReason := map[string][]string{}, map[string]string{}
	for _, a := range r.Answers {
		if a.Start.Random {
			releasesByChance = append(releasesByChance, a.Release)
		}
		if a.Gap != nil && !a.Stops {
			why := a.Gap.Err.Error()
			releasesByReason[why] = append(releasesByReason[why], a.Release)
			hintByReason[why] = a.Next
			if a.OnlyDevicesAreUnknown() { // the list of pods is the only step
				hintByReason[why] = cmp.Or(a.Next, a.WithSpecs)
			}
		}
	}
	for why, releases := range sorted.All(releasesByReason) {
		r.addFinding(finding.Undecided.Hinting(hintByReason[why]).At("", releaseRanges(releases), why), printAsWarning)
	}
	if releasesByChance != nil {
		r.addFinding(finding.ByChance.As(severityOfStop).At("", releaseRanges(releasesByChance)), printAsWarning)
	}
}

// reportSnapshot adds the findings and notes that do not depend on the release, such as a missing directory or
// exposed environment variables.
func (r *Result) reportSnapshot() {
	const printAsWarning = true
	snap := r.Snapshot
	if snap.NoDir {
		r.addFinding(finding.NoDirectory.At(snap.Dir, snap.Dir), printAsWarning)
	}
	if snap.StrayPods {
		r.addFinding(finding.StrayPods.At(snap.Dir, snap.Dir), printAsWarning)
	}
	for _, f := range PlainEnvFindings(snap, r.Options.Copied) {
		r.addFinding(f, printAsWarning)
		if f.Severity == kubelet.SeverityInfo { // addFinding prints only warnings, so this finding is shown as a note
			r.Notes = append(r.Notes, f.Message)
		}
	}
	r.Notes = slices.Concat(r.Notes, launchNotes(snap), unreadClaimFilesNotes(snap.ClaimEvidence.Unread),
		idleConnectionNotes(snap), r.unusedArgsNotes())
	if !r.Options.plansFix { // ckpt fix prints this note before its plan
		r.Notes = addOnce(r.Notes, snap.DefaultConfigNote)
	}
	r.Notes = addOnce(r.Notes, SkippedReleaseNote(snap))
	r.Notes = append(r.Notes, answerer{r.mainChecker()}.pitfalls(r.Main)...)
	r.Notes = addOnce(r.Notes, answerer{r.mainChecker()}.noteOnDroppedThresholds(r.Main))
	if r.IsPartialSOSReport() {
		r.Notes = append(r.Notes, PartialSOSReportNote)
	}
	// Naming the release does not help if ckpt cannot simulate this kind of kubelet.
	namingReleaseHelps := r.AnyRelease && !snap.Gaps.Has(gap.Model)
	if g := snap.Gaps.Find(gap.Release); g != nil && namingReleaseHelps {
		r.Notes = append(r.Notes, g.Err.Error()+"; name the kubelet's release with --kubelet")
	}
}

// IsPartialSOSReport reports whether the node is an sos report without the state files for devices and pod resources.
// sos collects none of them, so the absence of the device manager's file stands for all.
func (r *Result) IsPartialSOSReport() bool {
	_, found := r.Snapshot.Files[startup.DeviceCheckpoint]
	return r.Snapshot.SOS && !found
}

// PartialSOSReportNote says what was not checked if [Result.IsPartialSOSReport] is true.
const PartialSOSReportNote = "the files for devices and pod resources were not checked: sos does not collect them"

func releaseRanges(releases []string) string {
	return strings.Join(startup.ReleaseRanges(releases), ", ")
}

// launchNotes returns a note if the kubelet's command line is not fully known: its flags were taken from the running
// process, or a file with settings was not found.
func launchNotes(snap *node.Snapshot) []string {
	switch {
	case snap.FilesOnlyGap() != nil: // the answer does not rest on the command line
	case snap.Origin == node.FromProcess:
		return []string{"ckpt used the flags of the running kubelet, because it found no service that starts the kubelet"}
	case len(snap.Omitted) > 0:
		return []string{"not checked against settings in " + strings.Join(snap.Omitted, " or ") + ", which was not found"}
	}
	return nil
}

// unusedArgsNotes returns a note for each list of kubelet flags in the files of k3s or RKE2 that does not reach the
// kubelet. Either the list's key is misspelt, or a later file replaces the list.
func (r *Result) unusedArgsNotes() (notes []string) {
	snap := r.Snapshot
	for _, unused := range snap.Unused {
		isMisspelt := unused.ReplacedBy == ""
		switch {
		case isMisspelt:
			notes = append(notes, fmt.Sprintf("%s ignores %s in %s; if you meant %s, correct the name first",
				snap.Distribution, unused.Key, unused.File, snap.FlagList))
		case r.Outcome == Bad: // replacing a list may be intended, so it is mentioned only if something is wrong
			notes = append(notes, fmt.Sprintf("%s in %s replaces the list in %s; to add to that list instead, first rename the key to %s+",
				unused.Key, unused.ReplacedBy, unused.File, unused.Key))
		}
	}
	return notes
}

// Readmission is a running pod that the start of a kubelet stops or moves.
type Readmission struct {
	Release string `json:"release"`
	Name    string `json:"name,omitempty"`
	admission.Loss
}
