package assess

import (
	"fmt"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// policyChangeCheck is for a file that was written under another policy.
type policyChangeCheck struct{ baseCheck }

// policyTurnedOffCheck is for containers that are pinned although their policy is off.
type policyTurnedOffCheck struct{ baseCheck }

// find returns a problem for each of the CPU and memory managers whose policy is off while running
// containers are still pinned. It looks only at managers whose state file is missing or does not decode: with a
// readable file, the kubelet itself refuses the change of policy.
func (ch policyTurnedOffCheck) find() (found []problem.Problem) {
	for file, policy := range sorted.All(pinningPolicies) {
		if !ch.isPolicyUnrecorded(file) {
			continue
		}
		if pods := ch.pinnedPods(file); len(pods) > 0 {
			found = append(found, problem.Problem{File: file, Field: policy.field, Was: policy.on, Is: policy.off, Pods: pods,
				Finding: finding.PolicyTurnedOff.At(file, podsHave(ch.Node, pods, policy.holds), policy.field, policy.off)})
		}
	}
	return found
}

// pinnedPods returns the pods with a running container that has exclusive CPUs or, if file is memory_manager_state,
// pinned memory. It looks at the containers, not at the file.
func (ch policyTurnedOffCheck) pinnedPods(file string) (pods []startup.Holder) {
	in := ch.startInput()
	inferred := in.InferAssignments()
	if inferred == nil {
		return nil
	}
	allCPUs := cpuset.New(in.Machine.Online()...)
	for _, container := range inferred.Assignments {
		var isPinned bool
		if file == startup.MemoryManagerState {
			isPinned = container.Memory != nil
		} else {
			// With cgroup v1, the cpuset of an unpinned container is not empty, but has all CPUs.
			isPinned = !container.CPUs.IsEmpty() && !container.CPUs.Equals(allCPUs)
		}
		if isPinned && container.Runs && !problem.HasPod(pods, container.Pod) {
			pods = append(pods, startup.Holder{Pod: container.Pod})
		}
	}
	return pods
}

// describe names the pinned pods that the kubelet ignores now that their manager's policy is off.
func (ch policyTurnedOffCheck) describe(p problem.Problem) Problem {
	headline := "ignores the " + pinningPolicies[p.File].holds + " of " + podsPhrase(ch.Node, p.Pods)
	return Problem{headline: headline, cause: p.Field + " is " + p.Is + " instead of " + p.Was}
}

// candidates returns three solutions for pods that are pinned while the policy is off, in order: turn the policy on
// again, evict the pods, or accept the loss. The first has a note on how to keep the policy off instead.
func (ch policyTurnedOffCheck) candidates(p problem.Problem) []candidate {
	// The check finds this problem only if the state file is missing or does not decode, so one that exists is damaged.
	_, isDamaged := ch.Node.Files[p.File]
	turnOn := ch.command.undoing(p.Field+"="+p.Is, ch.edit.set(p.Field, p.Was))
	if isDamaged {
		const keepOff = "to keep the policy off and accept that the kubelet no longer pins these pods"
		turnOn.note = note{keepOff, []Action{ch.fixAction(p).allowingLoss()}}
		turnOn.noteIsAlternative = true
	}
	turnOn.actions[0].note = "if an NRI plugin or the DRA driver dra.cpu pins these pods, leave the policy off"
	return slices.Concat([]candidate{turnOn}, ch.evict.candidates(p.Pods), ch.lossCandidates(p))
}

// describe says that a state file was written under another policy (p.Was) than the configured one (p.Is).
func (ch policyChangeCheck) describe(p problem.Problem) Problem {
	isValidPolicy := slices.Contains(fieldValues[p.Field], p.Was)
	switch {
	case p.Was == "":
		return Problem{headline: p.File + " names no policy"}
	case !isValidPolicy:
		return Problem{headline: fmt.Sprintf("%s was written for policy %q", p.File, p.Was)}
	case ch.asksAbout(p.Field): // the user only plans the change with --set, so the setting has not changed yet
		d := Problem{headline: fmt.Sprintf("%s was written for policy %s", p.File, p.Was)}
		if pods := filter(p.Pods, ch.mayRun); len(pods) > 0 {
			d.cause = "the policy cannot be changed safely while " + podsHave(ch.Node, pods, pinningPolicies[p.File].holds)
		}
		return d
	}
	return Problem{headline: fmt.Sprintf("%s changed from %s to %s", p.Field, p.Was, p.Is)}
}

// candidates returns the possible solutions for a state file that was written under another policy, p.Was. Besides the
// standard candidates, they include setting the policy back to p.Was. That is left out if p.Was is not a valid policy,
// or if the file lists no pod and ckpt fix has no repair for it.
func (ch policyChangeCheck) candidates(p problem.Problem) []candidate {
	// p.Pods are only the pods that the file lists. A repair can harm others too, such as a pod that gets no entry for a
	// container that has yet to start.
	mayCostPods := len(p.Pods) > 0 || ch.repairOf(p) != nil
	if !mayCostPods || !slices.Contains(fieldValues[p.Field], p.Was) {
		return ch.standardCandidates(p)
	}
	undo := ch.command.undoing(p.Field+"="+p.Is, ch.edit.set(p.Field, p.Was))
	if pods := filter(p.Pods, ch.mayRun); len(pods) > 0 {
		undo.note.text = podsHave(ch.Node, pods, pinningPolicies[p.File].holds) + "; " + undo.note.text
	}
	return ch.standardCandidates(p, undo)
}
