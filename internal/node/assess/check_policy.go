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
	q := ch.startInput()
	inferred := q.InferAssignments()
	if inferred == nil {
		return nil
	}
	all := cpuset.New(q.Machine.Online()...) // which an unpinned container inherits with cgroup v1
	for _, c := range inferred.Assignments {
		isPinned := !c.CPUs.IsEmpty() && !c.CPUs.Equals(all)
		if file == startup.MemoryManagerState {
			isPinned = c.Memory != nil
		}
		if isPinned && c.Runs && !problem.HasPod(pods, c.Pod) {
			pods = append(pods, startup.Holder{Pod: c.Pod})
		}
	}
	return pods
}

// describe names the pinned pods that the kubelet ignores now that their manager's policy is off. The
// cause is the finding's message, or just the policy's value if the state file is missing.
func (ch policyTurnedOffCheck) describe(p problem.Problem) Problem {
	d := Problem{headline: "ignores the " + pinningPolicies[p.File].holds + " of " + podsPhrase(ch.Node, p.Pods), cause: p.Finding.Message}
	if _, fileExists := ch.Node.Files[p.File]; !fileExists {
		d.cause = p.Field + " is " + p.Is
	}
	return d
}

// candidates returns three remedies for pods that are pinned while the policy is off, in order: turn
// the policy on again, evict the pods, or accept the loss. If the state file exists, which for this problem means that
// it does not decode, a note says how ckpt fix can keep the policy off.
func (ch policyTurnedOffCheck) candidates(p problem.Problem) []candidate {
	turnOn := changing(ch.edit.set(p.Field, p.Was)).noting(drainToKeepPolicy(p))
	if _, fileExists := ch.Node.Files[p.File]; fileExists {
		turnOn.note = "to keep the policy off, for example because another program pins containers: " + ch.fixAction(p).allowingLoss().Text
	}
	return slices.Concat([]candidate{turnOn}, ch.evict.candidates(p.Pods), ch.lossCandidates(p))
}

// describe says that a state file was written under another policy (p.Was) than the configured one (p.Is).
// The headline is about the file if p.Was is no valid policy or the change comes from --set, and otherwise about the
// setting.
func (ch policyChangeCheck) describe(p problem.Problem) Problem {
	what := pinningPolicies[p.File].holds
	if !slices.Contains(fieldValues[p.Field], p.Was) {
		if p.Was == "" {
			return Problem{headline: p.File + " names no policy"}
		}
		return Problem{headline: fmt.Sprintf("%s was written for policy %q", p.File, p.Was)}
	}
	if ch.asksAbout(p.Field) {
		return Problem{headline: fmt.Sprintf("%s was written for policy %s", p.File, p.Was), cause: podsHave(ch.Node, p.Pods, what)}
	}
	return Problem{headline: fmt.Sprintf("%s changed from %s to %s", p.Field, p.Was, p.Is)}
}

// candidates returns the standard candidates for a state file of another policy. Going back to
// that policy is among them if it is valid, and if the file lists pods or ckpt fix would change it.
func (ch policyChangeCheck) candidates(p problem.Problem) []candidate {
	mayCostPods := len(p.Pods) > 0 || ch.plannedChange(p) != nil
	if !mayCostPods || !slices.Contains(fieldValues[p.Field], p.Was) {
		return ch.standardCandidates(p)
	}
	note := drainToKeepPolicy(p)
	if len(p.Pods) > 0 {
		note += ": " + podsHave(ch.Node, p.Pods, pinningPolicies[p.File].holds)
	}
	return ch.standardCandidates(p, changing(ch.edit.set(p.Field, p.Was)).noting(note))
}

// drainToKeepPolicy returns the note for an operator who wants the configured policy, and not the old one back.
func drainToKeepPolicy(p problem.Problem) string {
	return "if you do want " + p.Field + " " + p.Is + ", drain the node first"
}
