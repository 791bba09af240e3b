package assess

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// FixOptions say how far ckpt fix may go.
type FixOptions struct {
	// Flags, PodList, Versions and Dir are as in Options.
	Flags    NodeFlags
	PodList  string
	Versions []string
	Dir      *NamedDir
	// AllowLoss is the flag --allow-loss: the user accepts changes that take something from pods.
	AllowLoss bool
	// Boot limits the changes to those without which the kubelet does not start.
	Boot bool
	// Files are the base names of the only state files that may change. Without any, all may.
	Files []string
}

// Fix is what ckpt fix would do on a node.
type Fix struct {
	// Before is the result of [Node], and After the one with the changes of Plan.
	Before, After *Result
	Plan          *remedy.Plan
	// Planned is set if the changes are for another release than the node has.
	Planned bool
}

// PlanFix plans the changes that ckpt fix makes to a node's state files, and assesses the node before and after them.
//
// The plan normally undoes damage to the files. It also adapts them to the node if the node's answer is bad, or if the user
// asks for that with --boot or --allow-loss. But it never adapts them if the kubelet's release or other necessary evidence
// is missing. While a static pod is stopping, the plan has no changes at all.
//
// Without --allow-loss, optional changes are then removed. A change is optional unless the kubelet needs it in order to
// start, or it frees unused entries to make room for pods. A harmless one, such as rebuilding a missing file, stays if it
// may protect running pods. But --boot keeps none, because it is limited to the changes that are needed.
func PlanFix(ctx context.Context, snap *node.Snapshot, o FixOptions) (*Fix, error) {
	question := Options{Flags: o.Flags, PodList: o.PodList, Versions: o.Versions, Dir: o.Dir, plansFix: true, plansLoss: o.AllowLoss}
	if len(o.Files) == 1 {
		question.File = o.Files[0]
	}
	before, err := Node(ctx, snap, question)
	if err != nil {
		return nil, err
	}
	plan, err := fullPlan(ctx, before, o)
	if err != nil {
		return nil, err
	}
	isAskedFor := func(c remedy.Change) bool { return o.Files == nil || slices.Contains(o.Files, c.File) }
	mayChange := func(c remedy.Change) bool { return isAskedFor(c) && !snap.StaticPodIsStopping }
	if err := remedy.KeepChanges(&plan, mayChange); err != nil {
		return nil, err
	}
	if !o.AllowLoss {
		mayProtectRunningPods := before.needsRepair() && !snap.Running.Idle()
		dropHarmlessToo := o.Boot || !mayProtectRunningPods
		if err := plan.DropOptionalChanges(dropHarmlessToo); err != nil {
			return nil, err
		}
	}
	return Review(before, &plan)
}

// needsRepair reports whether the answer is bad, or would be if a start script left the state files alone.
func (r *Result) needsRepair() bool { return r.Outcome == Bad || r.Main.hasProblems() }

// fullPlan returns the changes for the assessed node, including the optional ones. See [PlanFix] for when they only
// undo damage.
func fullPlan(ctx context.Context, before *Result, o FixOptions) (remedy.Plan, error) {
	ch := before.mainChecker()
	lacksEvidence := before.AnyRelease || ch.blockingGap() != nil
	wantsAdaptation := before.needsRepair() || o.Boot || o.AllowLoss
	if lacksEvidence || !wantsAdaptation {
		return remedy.FindRestores(ctx, ch.startInput())
	}
	if ch.Plan != nil { // the assessment has made the plan already
		return *ch.Plan, nil
	}
	return remedy.Find(ctx, ch.startInput())
}

// Review assesses a node again as if the changes of plan were written; before is the assessment without them. If the
// only remaining problems are the losses that the plan accepts, the new outcome is good. Its wording still names those
// losses, as ckpt verify would.
//
// If the plan accepts a loss, pods that the kubelet rejects or moves at admission do not keep the outcome from being
// good. [Fix.Readmission] describes those pods.
func Review(before *Result, plan *remedy.Plan) (*Fix, error) {
	ch := before.mainChecker()
	f := &Fix{Before: before, After: before, Plan: plan, Planned: IsForOtherRelease(ch.Node)}
	if len(plan.Changes) == 0 {
		return f, nil
	}
	written := withOnlyFiles(ch.Node, plan.Input.Files)
	written.Accepted = acceptedLosses(written.Accepted, plan)
	options := before.Options
	options.endsFix = true
	after, err := evaluate(written, options, ch.Find)
	if err != nil {
		return nil, err
	}
	f.After = after
	answer := after.Main
	onlyAcceptedLosses := plan.Lossy() && !answer.Stops && answer.Start.Starts && len(f.unsolvedProblems()) == 0
	if onlyAcceptedLosses {
		// The new answer is good, and has no problems or actions. Only its wording still names the losses.
		*answer = Answer{Outcome: Good, Release: answer.Release, Start: answer.Start, Basis: answer.Basis,
			Wording: answer.Wording, scenario: answer.scenario}
		f.After.Outcome, f.After.Warnings = Good, nil
	}
	return f, nil
}

// acceptedLosses returns, for each state file, the pods whose loss the user has accepted once the plan is written.
// earlier has the losses that were accepted in previous runs of ckpt fix, as its log records them. If the plan changes
// a file, the earlier losses of that file no longer count.
func acceptedLosses(earlier map[string][]startup.Holder, plan *remedy.Plan) map[string][]startup.Holder {
	accepted := map[string][]startup.Holder{}
	maps.Copy(accepted, earlier)
	for _, c := range plan.Changes {
		switch {
		case !c.AffectsPods():
			delete(accepted, c.File)
		case c.Unread:
			accepted[c.File] = []startup.Holder{} // not nil: a loss is accepted, but its pods are unknown
		default:
			accepted[c.File] = c.Loses
		}
	}
	return accepted
}

// UnsolvedLosses returns sentences on what pods still lose when the kubelet starts with the fixed files. It leaves out
// the losses that [Fix.Costs] and [Fix.Readmission] describe.
func (f *Fix) UnsolvedLosses() (losses []string) {
	for _, p := range f.unsolvedProblems() {
		d := f.After.mainChecker().describe(p)
		text := "not solved by this fix: " + d.lossOnceStarted()
		if d.omitsPods {
			text += "; this affects " + namedPods(f.After.Snapshot, p.Pods)
		}
		losses = addOnce(losses, text)
	}
	return losses
}

// unsolvedProblems returns the problems that still harm pods when the kubelet starts with the fixed files. It leaves out
// the losses that the plan accepts and those at admission, because [Fix.Costs] and [Fix.Readmission] report them. It
// returns nil if the kubelet does not start, because the first line of the new answer says so.
func (f *Fix) unsolvedProblems() []problem.Problem {
	after := f.After.WithPrerequisitesMet().Main
	if after.Stops {
		return nil
	}
	return slices.DeleteFunc(decisiveProblems(after.found), func(p problem.Problem) bool {
		return isAcceptedLoss(p, f.Plan) || isReadmission(p)
	})
}

// mainChecker returns a checker for the scenario of the main answer. A main answer that only says "it depends on the
// release" has no scenario, so the scenario of the newest release is used then.
func (r *Result) mainChecker() checker {
	if r.Main.scenario != nil {
		return newChecker(r.Main.scenario)
	}
	return newChecker(r.Answers[len(r.Answers)-1].scenario)
}

// RestartHarms reports whether the kubelet runs now, and a restart with the new files would fail or take something from
// pods. It is false for files that are meant for another release.
func (f *Fix) RestartHarms() bool {
	return f.Before.Snapshot.Kubelet.Running && !f.Planned && f.After.Outcome == Bad && !f.After.SparesRunningPods()
}

// StartEndangersPods reports whether the kubelet is down now, and starting it with the new files may harm running pods.
// It is false for files that are meant for another release.
func (f *Fix) StartEndangersPods() bool {
	return !f.Before.Snapshot.Kubelet.Running && !f.Planned && f.After.WithPrerequisitesMet().mainChecker().evidence().startEndangersPods()
}

// SparesRunningPods reports whether the kubelet will start without harming running pods. Any remaining problem or doubt
// is then about pods that have yet to start, and leaving the kubelet down would not help those.
func (r *Result) SparesRunningPods() bool {
	if r.FoundNothingWrong() {
		return true
	}
	// A doubt about admission may concern only pods that have yet to start, so sparesRunningPods judges it below.
	lacksEvidence := r.Main.Gap != nil && r.Main.Gap.Part != gap.Admission
	return !lacksEvidence && !r.Main.Stops && r.mainChecker().evidence().sparesRunningPods()
}

// DoubtsOnlyPendingPods reports whether the outcome is not good only because pods may be rejected when they return after a boot.
// Once a pod from the API server has started, the kubelet has admitted them all, so a rejection would be a new loss.
func (r *Result) DoubtsOnlyPendingPods() bool {
	if r.FoundNothingWrong() || r.Snapshot.Inventory().HasStartedAPIPod() {
		return false
	}
	isCertain := func(p problem.Problem) bool { return !p.Uncertain }
	return r.SparesRunningPods() && !slices.ContainsFunc(decisiveProblems(r.Main.found), isCertain)
}

// StepAfterStart returns how to find out what has become of the pods that [Result.DoubtsOnlyPendingPods] is about.
func (r *Result) StepAfterStart() string {
	if slices.ContainsFunc(r.Main.found, func(p problem.Problem) bool { return p.Cause == podsReturn }) {
		return r.mainChecker().command.checkAfterPluginsRegister().Text
	}
	return "once the node is Ready, look for rejected pods: " + listFailedPods(r.Snapshot)
}

// Undecided returns an error that names the missing evidence and a next step if the start cannot be simulated, so that
// no fix can be planned; otherwise nil.
func (f *Fix) Undecided() error {
	if f.Before.Outcome != Unknown || f.Before.needsRepair() || f.Before.Main.Start.Undecided == "" {
		return nil
	}
	subject := strings.TrimSpace("kubelet " + f.Before.Snapshot.Kubelet.Minor()) // the release may be unknown
	next := cmp.Or(f.Before.Main.Next, f.Before.VerifyCommand())
	return fmt.Errorf("%s cannot be judged: %w\nnext: %s", subject, f.Before.Main.Gap.Err, next)
}

// Costs returns sentences that say how a change affects running pods.
func (f *Fix) Costs(c *remedy.Change) []string { return f.Before.mainChecker().costsOf(c) }

// PoliciesDroppedByKubeadm returns the fields of the dropped policies, even if a damaged file records them. It returns nil for a node
// without kubeadm.
func (f *Fix) PoliciesDroppedByKubeadm() (fields []string) {
	ch := f.Before.mainChecker()
	if !mayUseKubeadmUpgrade(ch.Node) {
		return nil
	}
	problems := ch.startProblems()
	if restored := ch.afterRestore(); restored != nil {
		problems = slices.Concat(problems, restored.startProblems())
	}
	for _, p := range problems {
		if isDroppedPolicy(ch.Scenario, p) {
			fields = addOnce(fields, p.Field)
		}
	}
	return fields
}

// Pitfalls returns notes on settings that affect new pods after the fix, or can make the kubelet fail once it admits one.
func (f *Fix) Pitfalls() (notes []string) {
	an := answerer{f.Before.mainChecker()}
	var fields []string
	for _, file := range f.Before.Main.advice.droppedPolicies {
		if f.Plan.Change(file) != nil {
			fields = append(fields, pinningPolicies[file].field)
		}
	}
	if fields != nil {
		notes = append(notes, words.And(fields...)+words.Plural(len(fields), " is", " are")+" no longer set, so new pods will not be pinned as before. "+
			words.Capitalise(unlessTurnedOff)+whereKubeadmKeepsSettings(an.Node))
	}
	if f.Plan.Change(startup.CPUManagerState) != nil {
		notes = addOnce(notes, an.splitCoreNote())
	}
	if f.Plan.Change(startup.MemoryManagerState) != nil {
		notes = addOnce(notes, an.staticMemoryNote())
	}
	return notes
}

// LossyAlternative returns the command that repairs only the files, and what pods lose by that. It is for an operator who cannot
// follow better advice, such as bringing CPUs back online.
//
// It returns "" if the advice is already ckpt fix --allow-loss, if the fix does not let the kubelet start, or if it
// costs pods nothing.
func (f *Fix) LossyAlternative() (command string, costs []string) {
	advice := f.Before.Main
	acceptsLoss := slices.ContainsFunc(advice.Actions, func(a Action) bool { return a.AllowLoss })
	if !advice.Stops || !f.Plan.After.Starts || acceptsLoss {
		return "", nil
	}
	for _, c := range f.Plan.Changes {
		if c.Lossy() {
			costs = addOnce(costs, f.Costs(&c)...)
		}
	}
	rejections, _ := f.Readmission()
	costs = addOnce(costs, rejections...)
	if costs == nil {
		return "", nil
	}
	ch := f.Before.mainChecker()
	var noParticularProblem problem.Problem
	fix := ch.fixAction(noParticularProblem).allowingLoss()
	if ch.canFixNamedDir() && fix.ckpt.place == atFiles {
		fix = fix.inNamedDir(ch.Dir.Path)
	}
	return fix.Text, costs
}

// FixWithPodList returns the ckpt fix command for the node of r, into which kubectl pipes the pods. It is "" unless that list
// may settle the answer.
func (r *Result) FixWithPodList() string {
	if r == nil || r.Main.WithSpecs == "" {
		return ""
	}
	cmd := r.mainChecker().command
	return cmd.fix(here, cmd.releaseFlag()).withPodList().Run
}

// WithPodNames replaces the UIDs of known pods in a text with their names. A UID that follows a double quote stays,
// because the text then quotes a state file.
func (r *Result) WithPodNames(text string) string { return withPodNames(r.Snapshot, text) }

// Readmission describes what happens when the kubelet starts with the fixed files and admits the running pods again.
// losses has sentences on the pods that it stops or moves, or on why that is unknown. prevention has the edits of the
// configuration that would avoid those losses, and the step that brings back a device file which the plan leaves lost.
func (f *Fix) Readmission() (losses, prevention []string) {
	ch := f.After.WithPrerequisitesMet().mainChecker()
	if ch.canRewriteDeviceFile() {
		prevention = append(prevention, ch.command.restartPlugin().Text)
	}
	for _, p := range ch.readmissionLosses() {
		losses = append(losses, rejectionMessages(ch.Node, p)...)
	}
	if losses != nil {
		for _, a := range newSearch(ch.Scenario).solve().actions {
			if a.edit != nil || a.makesRoom || a.deliversEdit {
				prevention = addOnce(prevention, a.Text+ch.edit.flagsReminder(a.Field)+reloadAfterEditOf(a.File))
			}
		}
	}
	if g := ch.evidence().admissionGap(); g != nil {
		losses = append(losses, possibleImpact(g))
	}
	return losses, prevention
}

// MayCrash reports whether the kubelet may crash soon after its start, because of pods that are running.
func (r *Result) MayCrash() bool { return slices.ContainsFunc(r.Main.found, isPossibleCrash) }

// NeverGetsGoodAnswer reports whether the answer for the node stays unknown even after a repair.
func (r *Result) NeverGetsGoodAnswer() bool {
	return (&Scenario{Node: r.Snapshot, Options: r.Options}).neverGetsGoodAnswer()
}
