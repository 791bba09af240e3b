package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Problem is one cause of a bad outcome, with its wording and the actions that solve it.
type Problem struct {
	problem.Problem
	Actions []Action

	headline string   // a clause for the answer's first line, such as "will stop 5 pods"
	cause    string   // why the problem occurs; "" if there is nothing to add to the headline
	details  []string // more causes, a line each
	// sumsUpDetails is set if the headline says nothing that the details do not.
	sumsUpDetails bool
	// aboutPods is set if pods are the subject of the headline, not the kubelet.
	aboutPods bool
	// causeIsGeneral is set if the cause is a general explanation, which is printed only if the node has no other problem.
	causeIsGeneral bool
	// machineIsUnchanged is set if the problem has the finding of changed CPUs, although the machine is as before.
	machineIsUnchanged bool
	// losers are the pods that ckpt fix takes something from.
	losers []startup.Holder
	// gates are the problems of the feature gates that the headline is about.
	gates []problem.Problem
	// damage is how a file is damaged, if the headline says only that.
	damage condition
	// note is printed among the answer's notes. It can be an alternative to the problem's actions, for example.
	note note
	// omitsPods is set if the words do not name the affected pods, because ckpt fix can prevent the loss.
	omitsPods bool
}

// Message describes the problem without the rest of its answer.
func (p *Problem) Message() string {
	parts := addOnce(nil, p.headline, p.cause)
	parts = addOnce(parts, p.details...)
	if len(parts) == 0 {
		return p.Finding.Message
	}
	return strings.Join(parts, "; ")
}

// lossOnceStarted words the problem as a loss that pods will suffer only after another problem is solved and the
// kubelet starts. An example is "once it starts, the kubelet may move pods to other CPUs, because cpu_manager_state
// is missing".
func (p *Problem) lossOnceStarted() string {
	if isReadmission(p.Problem) && len(p.details) > 0 { // the details say all that the headline does
		return "once the kubelet starts, " + strings.Join(addOnce(slices.Clone(p.details), p.cause), "; ")
	}
	causes := addOnce(nil, p.cause)
	causes = addOnce(causes, p.details...)
	if len(causes) == 0 {
		return p.headlineOnceStarted()
	}
	return p.headlineOnceStarted() + ", because " + strings.Join(causes, "; ")
}

// separateProblem introduces a row about a problem that the answer's first line does not name.
const separateProblem = "a separate problem: "

// headlineOnceStarted returns the headline of a problem that harms pods as a complete clause, for a node whose kubelet does
// not start yet.
func (p *Problem) headlineOnceStarted() string {
	if p.aboutPods { // the headline has its own subject
		return "once the kubelet starts, " + p.headline
	}
	return "once it starts, the kubelet " + p.headline
}

// Affected returns the UIDs of the pods that the problem or its repair is about, sorted.
func (p *Problem) Affected() (uids []string) {
	for _, h := range distinctPods(slices.Concat(p.Pods, p.losers)) {
		uids = append(uids, h.Pod)
	}
	return uids
}

// decisiveProblems returns the problems that make an outcome bad: all but warnings and consequences of other
// problems.
func decisiveProblems(found []problem.Problem) []problem.Problem {
	return filter(found, func(p problem.Problem) bool { return !p.Warning && !p.Consequence })
}

// isConfigProblem reports whether the kubelet refuses its configuration, whatever the state files say.
func isConfigProblem(p problem.Problem) bool {
	return isOneOf(p, finding.ConfigRefused, finding.ConfigUnfit, finding.NoConfigKind, finding.NoCPUs, finding.ReservedSum)
}

// isUnmetPrerequisite reports whether the kubelet exits for a reason that an operator can remove in a moment, and that has nothing to
// do with the assignments of pods.
func isUnmetPrerequisite(p problem.Problem) bool {
	return isOneOf(p, finding.SwapOn, finding.CredentialUnusable,
		finding.UserNamespaceRange, finding.UserNamespaceOutside, finding.UserNamespaceLength, finding.UserNamespaceDamaged)
}

func isUnknownField(p problem.Problem) bool { return isOneOf(p, finding.FieldsIgnored) }

// readmissionFindings report what happens to pods when a restarted kubelet admits them again.
var readmissionFindings = []finding.Row{
	finding.PodRejected, finding.PodLevelMoved, finding.InitMemory, finding.PodUnpinned, finding.StaticPodReplaced,
}

// isReadmission reports whether a problem is that the restarted kubelet rejects or moves a running pod.
func isReadmission(p problem.Problem) bool {
	return isOneOf(p, readmissionFindings...)
}

// startsWithoutAssignments reports whether the problem p means that the kubelet starts without the CPU or memory
// assignments of some pods. It is false for a mere warning.
func startsWithoutAssignments(p problem.Problem) bool {
	return isOneOf(p, finding.FileMissing, finding.FileDeleted, finding.EntryMissing, finding.StateIgnored) &&
		!p.Warning && (p.File == startup.CPUManagerState || p.File == startup.MemoryManagerState)
}

// makesRedundant reports whether the problem other is only a consequence of cause, so that it need not be reported. There are
// three such cases. A file is missing because the node deletes it. Pods are rejected or moved because the kubelet
// starts without their assignments. Or other is about a lost device file, and cause names the pods that will return without it.
func makesRedundant(cause, other problem.Problem) bool {
	if other.Cause == podsReturn {
		return false
	}
	if cause.Cause == podsReturn {
		return other.File == cause.File && isOneOf(other, finding.DevicesIgnored, finding.FileMissing)
	}
	isDeletedFile := cause.Cause == problem.FileDeleted && other.Code == finding.FileMissing.Code && other.File == cause.File
	return isDeletedFile || (startsWithoutAssignments(cause) && isReadmission(other))
}

// problemID is equal for the same problem in different scenarios, so that the search can tell whether an action has
// solved it.
type problemID struct {
	code, file, field, arg string
	cause                  problem.Cause
	uncertain              bool
}

// idOf returns a key that is equal for the same problem in different scenarios, so that the search can tell whether an
// action has solved the problem.
func idOf(p problem.Problem) problemID {
	return problemID{code: p.Code, file: p.File, field: p.Field, arg: p.Arg, cause: p.Cause, uncertain: p.Uncertain}
}

// obstacle is a problem that the search has to solve, with the candidates for that and the scenario in which the
// problem shows.
type obstacle struct {
	problem.Problem
	// at is the scenario in which the problem shows: the node as it is, or as some simulated actions leave it.
	at         checker
	candidates []candidate
}

// findObstacle returns the obstacle in all that is about the same problem as p, or nil. p may come from another scenario.
func findObstacle(all []obstacle, p problem.Problem) *obstacle {
	id := idOf(p)
	for i := range all {
		if idOf(all[i].Problem) == id {
			return &all[i]
		}
	}
	return nil
}

// showsProgressSince reports whether an edit has helped with a problem that it has not solved. o is the problem after
// the edit, and old is the same problem before it.
func (o *obstacle) showsProgressSince(old obstacle) bool {
	// The edit has removed the field in one place, and uncovered it in another file or flag. Overriding a generated file
	// changes the place too, but shows no progress.
	if place := o.at.edit.placeOf(o.Field); place != old.at.edit.placeOf(o.Field) && place != old.at.edit.localPlaceOf(o.Field) {
		return true
	}
	// The kubelet now refuses another value.
	if isConfigProblem(o.Problem) {
		return o.Was != old.Was || o.Is != old.Is
	}
	// ckpt fix can now do the rest without a loss.
	return o.at.fixesWithoutLoss(o.Problem) && !old.at.fixesWithoutLoss(old.Problem)
}

// hasOneCorrection reports whether the obstacle is a fault of the configuration with only one candidate, so that the
// search has nothing to choose.
func (o obstacle) hasOneCorrection() bool {
	return isConfigProblem(o.Problem) && len(o.candidates) == 1
}

// describeLoss says what a problem that does not stop the kubelet means for pods, and names them.
func (ch checker) describeLoss(p problem.Problem) string {
	described := ch.describe(p)
	text := described.lossOnceStarted()
	if p.File != "" && ch.Node.IsBroken(p.File) { // the problem's own words are only about the file
		text += "; " + ch.lossClause(p.File, p.Pods)
	}
	if len(p.Pods) > maxNamedPods || described.omitsPods {
		text += "; this affects " + namedPods(ch.Node, p.Pods)
	}
	return text
}
