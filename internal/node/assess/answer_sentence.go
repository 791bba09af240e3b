package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// FirstLine is the first line of an answer without its subject, in the forms that the output needs.
type FirstLine struct {
	// Sentence has at most one reason, as in " will not start: cpu_manager_state is corrupt."
	Sentence string
	// SentenceWithReasons also has the reasons that Sentence leaves to the causes. It is for output without rows.
	SentenceWithReasons string
	// SentenceAfterStart replaces Sentence once the kubelet has been seen to start.
	SentenceAfterStart string
	// Reason is the one reason in the Sentence of a bad answer, such as "the machine has changed".
	Reason string
}

// fixedFirstLine returns a first line that is the same in all forms.
func fixedFirstLine(sentence string) FirstLine {
	return FirstLine{Sentence: sentence, SentenceWithReasons: sentence, SentenceAfterStart: sentence}
}

func (an answerer) firstLine(a *Answer) FirstLine {
	if a.Outcome == Good {
		const kept = "CPUs, memory and devices"
		sentence := an.goodSentence(a.Basis, kept)
		return FirstLine{Sentence: sentence, SentenceWithReasons: sentence, SentenceAfterStart: an.goodSentence(ByRunningKubelet, kept)}
	}
	line := FirstLine{Sentence: an.sentence(a, a.Basis), SentenceAfterStart: an.sentence(a, ByRunningKubelet)}
	switch {
	case a.Outcome == Bad:
		line.Reason = mainReason(a)
		line.SentenceWithReasons = an.badSentence(a, a.Basis, joinHeadlines(mainReasons(a)))
	case a.Outcome == Unknown && !a.hasProblems():
		line.SentenceWithReasons = strings.TrimSuffix(line.Sentence, ".") + ": " + a.Gap.Err.Error() + "."
	default:
		line.SentenceWithReasons = line.Sentence
	}
	return line
}

// sentence returns the first line of a bad or unknown answer, without its subject. The basis decides how firmly it says that
// the kubelet starts.
func (an answerer) sentence(a *Answer, basis Basis) string {
	switch {
	case !a.hasProblems():
		return an.unknownSentence(a.Gap, basis)
	case a.Outcome == Unknown:
		return " may not start" + an.withSettings() + ": " + mainReason(a) + "."
	}
	return an.badSentence(a, basis, mainReason(a))
}

// mainReason returns the reason for the first line of a bad answer. With one reason, that is the problem's headline.
// With several, it is a clause that sums them up. The result is "" if no problem has a headline for the first line.
func mainReason(a *Answer) string {
	reasons := mainReasons(a)
	switch len(reasons) {
	case 0:
		return ""
	case 1:
		return reasons[0].headline
	}
	return summaryOf(reasons)
}

// goodSentence returns the first line of a good answer, without its subject. It says that running pods keep their
// assignments only if ckpt has seen that the containers match them. A line about the whole node also says what the
// prediction rests on, unless the running kubelet is the basis. kept names the assignments that ckpt could check.
func (an answerer) goodSentence(basis Basis, kept string) string {
	n, with := an.Node, an.withSettings()
	switch {
	case an.File != "" && n.Only == "" && !an.Start.Reads(an.File):
		return " will not read " + an.File + with + "."
	case an.File != "" && an.beforeDeletion().IsMissing(an.File):
		return " does not need " + an.File + with + ", which does not exist."
	case an.File != "":
		return " will accept " + an.File + with + "."
	case n.Only != "":
		return an.startPhrase(basis) + ". Nothing else was checked."
	}
	starts := " will start" + with
	if basis != ByRunningKubelet {
		starts += ", judging by the state files and resource settings"
	}
	looksNew := len(n.Files) == 0 && !n.HadPods // it has neither state files nor logs of pods
	podsMayRun := !n.Running.Idle()
	if looksNew && podsMayRun { // whatever the basis, say that there were no files to check such pods against
		return " will start" + with + ", judging by the resource settings. There are no state files yet."
	}
	sawAssignmentsMatch := an.Node.Running.HasRunningPods() && hasAssignments(an.Node) && !an.mismatched
	switch {
	case !sawAssignmentsMatch:
		return starts + "."
	case basis != ByRunningKubelet:
		return starts + ". Running pods keep their " + kept + "."
	}
	return starts + ", and running pods keep their " + kept + "."
}

// unknownSentence returns the first line of an answer that is unknown because of the gap g. The line says what is
// unknown. The details of the gap are printed below it.
func (an answerer) unknownSentence(g *gap.Gap, basis Basis) string {
	with := an.withSettings()
	switch g.Part {
	case gap.Machine, gap.Memory:
		return " will accept these files" + with + ", but it is unknown whether they fit the machine."
	case gap.Admission:
		return an.startPhrase(basis) + ", but may reject some pods, so the outcome is unknown."
	case gap.Pods, gap.Runtime, gap.Limit:
		return an.startPhrase(basis) + ", but it is unknown whether pods keep their CPUs, memory and devices."
	case gap.Devices:
		return an.goodSentence(basis, "CPUs and memory") + " It is unknown whether pods keep their devices."
	case gap.Config:
		return " cannot be judged" + with + ", because the configuration is unknown."
	case gap.Cores:
		return " cannot be judged" + with + ", because the CPU topology is unknown."
	case gap.StateFile:
		return " cannot be judged" + with + ", because not all of the state files were read."
	}
	return " cannot be judged" + with + "."
}

// badSentence returns the first line of a bad answer with the given reason.
func (an answerer) badSentence(a *Answer, basis Basis, reason string) string {
	switch {
	case a.Stops:
		return " " + NotStarting(a.ByChance) + an.withSettings() + ": " + reason + "."
	case a.isStoppedByOtherProblem():
		return " " + NotStarting(an.mayStartByChance()) + an.withSettings() + ", and " + an.File + " also puts pods at risk."
	case a.Start.Undecided != "": // Undecided says why the simulation cannot tell whether the kubelet starts
		return " may " + an.startVerb() + an.withSettings() + ", but " + reason + "."
	}
	return an.startPhrase(basis) + ", but " + reason + "."
}

// NotStarting returns the words for a kubelet whose start fails. byChance is set if only some of its starts fail.
func NotStarting(byChance bool) string {
	if byChance {
		return "may not start"
	}
	return "will not start"
}

// startPhrase returns " will start" or " should start", followed by the --set changes. It is for a first line that
// continues with ", but ...", and so has no room to say what the prediction rests on. The verb says that instead. It is
// "will" if the running kubelet shows that the start works, or if the question is about one manager only. It is
// "should" if ckpt has only its simulation.
func (an answerer) startPhrase(basis Basis) string {
	if basis != ByRunningKubelet && an.Node.Only == "" {
		return " should start" + an.withSettings()
	}
	return " will " + an.startVerb() + an.withSettings()
}

// startVerb returns "start" or, if only one manager was simulated, for example "start the CPU manager".
func (an answerer) startVerb() string {
	switch an.Node.Only {
	case kubelet.CPU:
		return "start the CPU manager"
	case kubelet.Memory:
		return "start the memory manager"
	}
	return "start"
}

// maxQuotedSettings is the length up to which a first line repeats the --set changes.
const maxQuotedSettings = 50

// withSettings names the --set changes for a first line, as in " with maxPods=50". It returns "" without any. Changes
// that are long or contain a colon are only called "these settings", to keep the line readable.
func (an answerer) withSettings() string {
	quoted := strings.Join(an.Settings, " ")
	switch {
	case len(an.Settings) == 0:
		return ""
	case len(quoted) > maxQuotedSettings, strings.Contains(quoted, ":"):
		return " with " + words.Plural(len(an.Settings), "this setting", "these settings")
	}
	return " with " + quoted
}

// mainReasons returns the problems that the first line of a bad answer is about. If the kubelet does not start, those are
// the problems that stop it. If it starts, they are the others, which all harm pods, since a.Problems has no warnings.
// A problem is left out if it has no headline, or the same one as an earlier problem.
func mainReasons(a *Answer) (reasons []Problem) {
	seen := map[string]bool{}
	for _, p := range mergeGateProblems(a.Problems) {
		matchesOutcome := p.Stops == a.advice.stops
		if matchesOutcome && p.headline != "" && !seen[p.headline] {
			seen[p.headline] = true
			reasons = append(reasons, p)
		}
	}
	return reasons
}

// joinHeadlines returns the headlines of the problems as one clause, such as "A, and B".
func joinHeadlines(problems []Problem) string {
	var headlines []string
	for _, p := range problems {
		headlines = append(headlines, p.headline)
	}
	return strings.Join(headlines, ", and ")
}

// summaryOf returns one clause that sums up several problems for the first line, such as "the machine has changed".
// Either all of the problems stop the kubelet, or none does.
//
// The clause has no count, because a problem may take several rows or share one, and other causes may follow.
func summaryOf(reasons []Problem) string {
	if !reasons[0].Stops {
		return "pods are at risk for more than one reason"
	}
	hasOtherCause := slices.ContainsFunc(reasons, func(p Problem) bool { return p.machineIsUnchanged })
	switch {
	case areAll(reasons, finding.CPUsChanged, finding.MemoryChanged) && !hasOtherCause:
		return "the machine has changed"
	case areAll(reasons, finding.PolicyChanged, finding.ReservedCPUs, finding.ReservedMemory):
		return "its state files were written for other settings"
	case areAllDamagedFiles(reasons):
		return "more than one state file is damaged"
	}
	var subjects []string
	for _, p := range reasons {
		subjects = addOnce(subjects, subjectOf(p))
	}
	return "there are problems with " + words.And(subjects...)
}

// areAll reports whether each of the problems has the code of one of the findings.
func areAll(problems []Problem, findings ...finding.Row) bool {
	for _, p := range problems {
		if !isOneOf(p.Problem, findings...) {
			return false
		}
	}
	return true
}

// areAllDamagedFiles reports whether each of the problems is a state file that is corrupt, truncated or empty.
func areAllDamagedFiles(problems []Problem) bool {
	for _, p := range problems {
		isDamaged := p.Cause == problem.FileCorrupt || p.Cause == problem.FileTruncated || p.Cause == problem.FileEmpty
		if !isDamaged || kubelet.KindOfName(p.File) == "" { // a configuration file can be corrupt too
			return false
		}
	}
	return true
}

// subjectOf names the part of the node that a problem is about, to complete the phrase "there are problems with ...".
// "its" refers to the kubelet.
func subjectOf(p Problem) string {
	isAboutStateFile := kubelet.KindOfName(p.File) != ""
	switch {
	case p.machineIsUnchanged, isOneOf(p.Problem, finding.UserNamespaceDamaged):
		return "its state files"
	case isOneOf(p.Problem, finding.CPUsChanged, finding.MemoryChanged, finding.NoCPUs):
		return "the machine"
	case isOneOf(p.Problem, finding.SwapOn):
		return "swap"
	case isOneOf(p.Problem, finding.CredentialUnusable):
		return "its credentials"
	case isOneOf(p.Problem, finding.UserNamespaceRange, finding.UserNamespaceOutside):
		return "its user IDs"
	case isOneOf(p.Problem, finding.ServiceMasked):
		return "its service"
	case isOneOf(p.Problem, finding.BrokenLink):
		return "its directory"
	case isOneOf(p.Problem, finding.PolicyChanged, finding.ReservedCPUs, finding.ReservedMemory), !isAboutStateFile:
		return "its settings"
	}
	return "its state files"
}
