package assess

import (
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
	type problemKey struct{ code, file, path string }
	// One release may have several problems with a key. Its nth is merged with the nth of the others.
	byKey := map[problemKey][]*occurrence{}
	for i := range r.Answers {
		a, seen := &r.Answers[i], map[problemKey]int{}
		for _, p := range a.found {
			key := problemKey{p.Code, p.File, p.DistinguishingPath()}
			seen[key]++
			if seen[key] > len(byKey[key]) {
				all = append(all, &occurrence{Problem: p})
				byKey[key] = append(byKey[key], all[len(all)-1])
			}
			o := byKey[key][seen[key]-1]
			o.answers = append(o.answers, a)
		}
	}
	return all
}

// buildReport fills in r.Report, r.Warnings and r.Notes, once the main answer is chosen. starts are the simulated
// starts of the input q, one for each answer. A problem that several releases share gets one finding and one piece of
// advice.
//
// A problem that stops the kubelet is an error. It is only a warning if the node's release is unknown and the kubelet
// of the main answer is not known to fail, because the node may have a release without that problem.
func (r *Result) buildReport(q startup.Input, starts []startup.Result) {
	r.Report = Report{Findings: []kubelet.Finding{}, Advice: []Advice{}}
	severityOfStop := kubelet.SeverityError
	if r.AnyRelease && !r.Main.Stops {
		severityOfStop = kubelet.SeverityWarning
	}
	for _, occurred := range r.mergeProblems() {
		advice, f := r.adviceFor(occurred), occurred.Finding
		r.Advice = append(r.Advice, advice)
		if f.Code == "" {
			continue // the problem has no finding, because the checks of the file itself report it
		}
		if occurred.Stops {
			f.Severity = severityOfStop
		}
		if onlySomeReleases := len(occurred.answers) < len(r.Answers); onlySomeReleases {
			f.Message = "kubelet " + releaseRanges(occurred.releaseNames()) + ": " + f.Message
		}
		if advice.Do != "" {
			f.Hint = advice.Do
		}
		// A problem that is more than a warning normally makes the outcome bad, and the answer names it. If it has not,
		// as when the release is unknown, --strict lists it among the warnings, which then make the outcome bad.
		countsAsWarning := occurred.Warning || (r.Options.Strict && r.Outcome != Bad)
		r.addFinding(f, countsAsWarning)
	}
	for _, f := range problem.FileWarnings(q, starts, r.Options.File) {
		isInAnswer := slices.ContainsFunc(r.Main.Problems, func(p Problem) bool { return p.Code == f.Code })
		r.addFinding(f, !isInAnswer)
	}
	// Add what the next release is announced to refuse. That needs one release to start from, and a known configuration.
	if len(starts) == 1 && q.FilesOnlyGap() == nil {
		r.Findings = append(r.Findings, q.AnnouncedRefusals(starts[0].Release)...)
	}
	r.reportMismatches()
	// If a release has a problem at admission, list each pod that loses something there.
	for _, a := range r.Answers {
		if slices.ContainsFunc(a.found, isReadmission) {
			for _, loss := range a.scenario.simulateAdmission().Losses {
				r.Admission = append(r.Admission, Readmission{Release: a.Release, Name: r.Snapshot.PodName(loss.Pod), Loss: loss})
			}
		}
	}
	r.reportUncertainty(severityOfStop)
	r.reportSnapshot()
}

// addFinding appends f to the findings of r. If f is a warning and printAsWarning is set, it is also added to
// r.Warnings, which people see. Callers leave that unset if an answer already says the same.
func (r *Result) addFinding(f kubelet.Finding, printAsWarning bool) {
	r.Findings = append(r.Findings, f)
	if printAsWarning && f.Severity == kubelet.SeverityWarning {
		r.Warnings = append(r.Warnings, f)
	}
}

// reportUncertainty adds a finding for each distinct gap in the answers, except for kubelets that fail in any case. It
// adds another if a start depends on chance, with the severity of a kubelet that does not start.
func (r *Result) reportUncertainty(severityOfStop kubelet.Severity) {
	const printAsWarning = false // the answers say the same
	var random []string
	releasesByReason, hintByReason := map[string][]string{}, map[string]string{}
	for _, a := range r.Answers {
		if a.Start.Random {
			random = append(random, a.Release)
		}
		if a.Gap != nil && !a.Stops {
			why := a.Gap.Err.Error()
			releasesByReason[why] = append(releasesByReason[why], a.Release)
			hintByReason[why] = a.Next
		}
	}
	for why, releases := range sorted.All(releasesByReason) {
		r.addFinding(finding.Undecided.Hinting(hintByReason[why]).At("", releaseRanges(releases), why), printAsWarning)
	}
	if random != nil {
		r.addFinding(finding.ByChance.As(severityOfStop).At("", releaseRanges(random)), printAsWarning)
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
		if f.Severity == kubelet.SeverityInfo {
			r.Notes = append(r.Notes, f.Message)
		}
	}
	r.Notes = slices.Concat(r.Notes, launchNotes(snap), unreadClaimFilesNotes(snap.ClaimEvidence.Unread), r.unusedArgsNotes())
	if r.IsPartialSOSReport() {
		r.Notes = append(r.Notes, PartialSOSReportNote)
	}
	if g := snap.Gaps.Find(gap.Release); g != nil && r.AnyRelease && !snap.Gaps.Has(gap.Model) {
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

// unusedArgsNotes name the settings of k3s or RKE2 that do not reach the kubelet: misspelt keys, and lists that a later
// file replaces. The latter may be intended, and are mentioned only if the outcome is bad.
func (r *Result) unusedArgsNotes() (notes []string) {
	snap := r.Snapshot
	for _, u := range snap.Unused {
		switch {
		case u.ReplacedBy == "":
			notes = append(notes, fmt.Sprintf("%s ignores %s in %s; if you meant %s, correct the name first",
				snap.Distribution, u.Key, u.File, snap.FlagList))
		case r.Outcome == Bad:
			notes = append(notes, fmt.Sprintf("%s in %s replaces the list in %s; to add to that list instead, first rename the key to %s+",
				u.Key, u.ReplacedBy, u.File, u.Key))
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
