package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// adviseFix returns the ckpt fix command that the plan t needs, or nil if it needs none. It records in out.costs what pods
// lose by that command.
//
// The command has --allow-loss if pods may be harmed. If a list of pods may avoid the harm, the result is a command with
// --pods, followed by the one with --allow-loss as an alternative.
func (out *solution) adviseFix(t *trial) []Action {
	if t.fix == nil {
		return nil
	}
	losers, needsConsent := out.addImpactOfFix(t)
	fix := withFlagsEditedBy(t.procedure(), *t.fix)[0]
	if needsConsent && !fix.AllowLoss {
		fix = fix.allowingLoss()
	}
	out.addNote(t.noteOnRebuildingOnNode())
	fix.Pods = t.prepared.evict.podsOf(distinctPods(losers))
	if !fix.AllowLoss && slices.ContainsFunc(t.actions(), isMakingRoom) && t.startNeedsConsent() {
		out.notes = append(out.notes, note{"to repair the files without making room", []Action{fix.allowingLoss()}})
		return append([]Action{fix}, asAlternatives(fix.allowingLoss())...)
	}
	if !fix.AllowLoss || !t.isPodListWorthAsking() {
		return []Action{fix}
	}
	withList := *fix.ckpt
	withList.freshPodList, withList.allowLoss = true, false
	if t.prepared.mayLackAPIServer() {
		const tryFirst = "if the cluster has another API server, the list of pods may avoid this impact; to try that first"
		out.notes = append(out.notes, note{tryFirst, []Action{withList.step()}})
		return []Action{fix}
	}
	if out.doubtAfterFix == nil && out.costs != nil { // these are losses of the alternative
		out.costs = []string{"ckpt needs the list of pods to rule out this risk: " + strings.Join(out.costs, "; ")}
	}
	out.notes = append(out.notes, note{"to accept the risk instead", []Action{fix}})
	out.simulated = false // the impact is known only once ckpt fix has the list
	return append([]Action{withList.step()}, asAlternatives(fix)...)
}

// noteOnRebuildingOnNode says that ckpt fix on the node may avoid a loss that it cannot avoid on a copy without cgroups.
// It is "" for any other plan.
func (t *trial) noteOnRebuildingOnNode() string {
	if !t.prepared.Node.Gaps.Has(gap.Cgroups) || !t.prepared.nodeShowsMore() {
		return ""
	}
	var files []string
	for _, c := range t.lossyChanges() {
		_, hasPolicy := pinningPolicies[c.File]
		if hasPolicy && t.prepared.isStatic(c.File) && t.prepared.Node.IsBroken(c.File) {
			files = append(files, c.File)
		}
	}
	if files == nil {
		return ""
	}
	return "this copy has no cgroups, so ckpt cannot rebuild " + words.And(files...) + " from the running containers. " +
		"On the node itself, ckpt fix can often do that without --allow-loss"
}

// addImpactOfFix adds to the solution's costs how the ckpt fix of the plan t may harm pods. losers are the pods that lose an
// assignment when the fix changes the files. needsConsent is true if the fix needs --allow-loss, either for those changes
// or for starting the kubelet after them.
func (out *solution) addImpactOfFix(t *trial) (losers []startup.Holder, needsConsent bool) {
	if lossy := t.lossyChanges(); len(lossy) > 0 {
		for _, change := range lossy {
			losers = append(losers, t.prepared.withoutEvicted(change.Loses)...)
			out.costs = addOnce(out.costs, t.prepared.costsOf(&change)...)
		}
		return losers, true
	}
	// In these cases, the simulation does not show the node on which the kubelet would start.
	if !t.isVerifiable() || slices.ContainsFunc(t.actions(), isMakingRoom) {
		return nil, false
	}
	// The changes take nothing from pods, but starting the kubelet still may.
	needsConsent = t.startNeedsConsent()
	out.addDoubtAboutStart(t, needsConsent)
	return nil, needsConsent
}

// startNeedsConsent reports whether ckpt fix needs --allow-loss for starting the kubelet after its changes. That is so if
// the kubelet may harm running pods, for example by rejecting them.
func (t *trial) startNeedsConsent() bool {
	if !t.fixRisksRunningPods() {
		return false
	}
	// The risk may come from a problem of pods that the plan has evicted. So it counts only if evidence is missing, or if a
	// harmful problem remains.
	return t.fixed.evidence().gap() != nil || len(t.fixed.harmfulProblems()) > 0
}

// addDoubtAboutStart adds a cost if missing evidence leaves open whether the kubelet harms pods after ckpt fix. Harm that
// is known needs no cost, because the answer lists it as a problem. needsConsent is the result of startNeedsConsent.
func (out *solution) addDoubtAboutStart(t *trial, needsConsent bool) {
	doubt := t.fixed.evidence().gap()
	if doubt == nil {
		return
	}
	if needsConsent || doubt.Part == gap.Admission { // a doubt about admission is worth naming even if it needs no consent
		out.costs = append(out.costs, "after the fix, "+possibleImpact(doubt))
		out.doubtAfterFix = doubt
	}
}

// fixRisksRunningPods reports whether the plan's ckpt fix starts or restarts a kubelet that may harm running pods. If the
// files are for another release, ckpt fix starts nothing. But it stops a working kubelet's service only on the same conditions.
//
// A restart has to be proven safe, so any missing evidence makes it risky. Starting a stopped kubelet is risky only if
// pods are seen running, and ckpt predicts harm or has a specific doubt about their admission or eviction.
func (t *trial) fixRisksRunningPods() bool {
	after := t.fixed
	stopsWorkingService := after.Node.Kubelet.Running && after.Node.Service != ""
	if isOtherRelease(after.Node, after.Start.Release) && !stopsWorkingService {
		return false
	}
	if after.Node.Kubelet.Running {
		return !after.evidence().sparesRunningPods()
	}
	return after.evidence().startEndangersPods()
}

// lossyChanges returns the changes of the trial's ckpt fix that take something from pods. It returns nil if no fix was
// simulated, or if missing evidence blocks it.
func (t *trial) lossyChanges() []remedy.Change {
	if t.written == nil || t.prepared.fixLacksEvidence() {
		return nil
	}
	return filter(t.written.Changes, func(c remedy.Change) bool { return c.Lossy() })
}

// addCosts adds to the solution's costs what pods lose by the step st, other than by ckpt fix. d is the step's problem as
// the answer presents it. There are two cases:
//   - The step lets a loss happen, and the answer's first line does not name that loss already. The cost then includes
//     the cause and the details, so they are cleared in d.
//   - The step deletes a state file that pods need.
func (out *solution) addCosts(st step, d *Problem) {
	switch {
	case st.mayLetLossHappen() && !isLossInFirstLine(st, d):
		loss := st.at.describe(st.Problem)
		out.costs = addOnce(out.costs, separateProblem+loss.lossOnceStarted())
		d.cause, d.details = "", nil
	case st.deletesNeededFile():
		out.costs = addOnce(out.costs, st.at.costsOf(deletionAsChange(st.at.Node, st.File))...)
	}
}

// deletesNeededFile reports whether the step deletes a state file, and pods lose something by that. No other step that
// is verified byChange makes pods lose anything.
func (st step) deletesNeededFile() bool { return st.loses && st.proof() == byChange }

// isLossInFirstLine reports whether the answer's first line is about d, the loss that the step st lets happen. That is so
// if d has a headline, and the kubelet starts on the node as it is.
func isLossInFirstLine(st step, d *Problem) bool {
	stopsNow := newChecker(st.at.original()).stops()
	return d.headline != "" && !stopsNow
}

// addCostsOfActions adds a cost for each action that deletes pods which will not come back. If the action is only an
// alternative, it adds a note instead. It also adds the actions' own notes.
func (out *solution) addCostsOfActions() {
	for _, a := range out.actions {
		if a.Instead {
			out.addNote(a.cost)
		} else {
			out.costs = addOnce(out.costs, a.cost)
		}
		out.addNote(a.note)
	}
}

// rejectionsOnReturn returns a sentence for each pod that the plan pauses, and that does not fit any more when it comes
// back. It checks only pods whose spec is known.
func (t *trial) rejectionsOnReturn() (costs []string) {
	var names []string
	var pods []*admission.Pod
	for _, a := range undoingActions(t.actions()) {
		for _, p := range a.Pods {
			if spec := t.fixed.evict.podBeforeActions(p.UID).Spec; spec != nil {
				names = append(names, podName(t.fixed.Node, p.UID))
				pods = append(pods, admission.NewPod(spec))
			}
		}
	}
	if pods == nil || !t.fixed.Start.Starts {
		return nil
	}
	in := t.fixed.startInput()
	for i, rejection := range admission.New(&in, &t.fixed.Start).FitInTurn(pods) {
		if rejection != nil {
			costs = append(costs, "when "+names[i]+" comes back, it may be rejected with "+rejection.String())
		}
	}
	return costs
}
