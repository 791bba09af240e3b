package assess

import (
	"fmt"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// policyChangeCheck returns the check for a file that was written under another policy.
func policyChangeCheck() check {
	return check{
		findings:   []finding.Row{finding.PolicyChanged},
		describe:   (*Scenario).describePolicyChange,
		candidates: (*Scenario).candidatesForPolicyChange,
	}
}

// policyTurnedOffCheck returns the check for containers that are pinned although their policy is off.
func policyTurnedOffCheck() check {
	return check{
		findings:   []finding.Row{finding.PolicyTurnedOff},
		find:       (*Scenario).findPolicyTurnedOff,
		describe:   (*Scenario).describePolicyTurnedOff,
		candidates: (*Scenario).candidatesForPolicyTurnedOff,
	}
}

// pinningPolicy is the setting with which a manager pins containers.
type pinningPolicy struct{ field, off, on, holds string }

// pinningPolicies are by the manager's file.
var pinningPolicies = map[string]pinningPolicy{
	startup.CPUManagerState:    {"cpuManagerPolicy", config.CPUPolicyNone, config.CPUPolicyStatic, "exclusive CPUs"},
	startup.MemoryManagerState: {"memoryManagerPolicy", config.MemoryPolicyNone, config.MemoryPolicyStatic, "guaranteed memory"},
}

// policyOf returns the policy that a configuration gives the manager of a file: the memory manager for
// memory_manager_state, and otherwise the CPU manager.
func (s *Scenario) policyOf(file string, in *startup.Config) string {
	c := in.In(s.Start.Release)
	if file == startup.MemoryManagerState {
		return c.MemoryManagerPolicy
	}
	return c.CPUManagerPolicy
}

// isStatic reports whether the manager of the CPU or memory file has its static policy.
func (s *Scenario) isStatic(file string) bool {
	return s.policyOf(file, &s.Node.Config) == pinningPolicies[file].on
}

// isPolicyUnrecorded reports whether the policy of a file's manager is off, and may have been on before: the file,
// which would say so, is missing or does not decode. Only the containers can then tell. It is false if ckpt could not
// read the configuration or the file, or if the node deletes the file.
func (s *Scenario) isPolicyUnrecorded(file string) bool {
	n := s.Node
	_, discarded := n.Discarded[file] // what that file says is checked with the launch
	isOff := s.policyOf(file, &n.Config) == pinningPolicies[file].off
	hasEvidence := n.Only == "" && n.FilesOnlyGap() == nil && n.Gaps.File(file) == nil
	return isOff && hasEvidence && !discarded && s.Start.Reads(file) && n.Content(file) == nil
}

// findPolicyTurnedOff returns a problem for each of the CPU and memory managers whose policy is off while running
// containers are still pinned. It looks only at managers whose state file is missing or does not decode: with a
// readable file, the kubelet itself refuses the change of policy.
func (s *Scenario) findPolicyTurnedOff() (found []problem.Problem) {
	for _, file := range sortedKeys(pinningPolicies) {
		if !s.isPolicyUnrecorded(file) {
			continue
		}
		if pods, policy := s.pinnedPods(file), pinningPolicies[file]; len(pods) > 0 {
			found = append(found, problem.Problem{Code: finding.PolicyTurnedOff.Code, Path: file, File: file,
				Field: policy.field, Was: policy.on, Is: policy.off, Pods: pods,
				Finding: finding.PolicyTurnedOff.At(file, s.podsHave(pods, policy.holds), policy.field, policy.off)})
		}
	}
	return found
}

// pinnedPods returns the pods with a running container that has exclusive CPUs or, if file is memory_manager_state,
// pinned memory. It goes by what the containers have, not by the file.
func (s *Scenario) pinnedPods(file string) (pods []startup.Holder) {
	q := s.startInput()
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

// describePolicyTurnedOff names the pinned pods that the kubelet ignores now that their manager's policy is off. The
// cause is the finding's message, or just the policy's value if the state file is missing.
func (s *Scenario) describePolicyTurnedOff(p problem.Problem) Problem {
	d := Problem{headline: "ignores the " + pinningPolicies[p.File].holds + " of " + s.podsPhrase(p.Pods), cause: p.Finding.Message}
	if _, fileExists := s.Node.Files[p.File]; !fileExists {
		d.cause = p.Field + " is " + p.Is
	}
	return d
}

// candidatesForPolicyTurnedOff returns three remedies for pods that are pinned while the policy is off, in order: turn
// the policy on again, evict the pods, or accept the loss. If the state file exists, which for this problem means that
// it does not decode, a note says how ckpt fix can keep the policy off.
func (s *Scenario) candidatesForPolicyTurnedOff(p problem.Problem) []candidate {
	turnOn := changing(s.setAction(p.Field, p.Was)).noting("to change the policy, drain the node first")
	if _, fileExists := s.Node.Files[p.File]; fileExists {
		turnOn.note = "to keep the policy off, as where another program pins containers: " + s.fixAction(p).allowingLoss().Text
	}
	return slices.Concat([]candidate{turnOn}, s.evictionCandidates(p.Pods), s.lossCandidates(p))
}

// describePolicyChange says that a state file was written under another policy (p.Was) than the configured one (p.Is).
// The headline is about the file if p.Was is no valid policy or the change comes from --set, and otherwise about the
// setting.
func (s *Scenario) describePolicyChange(p problem.Problem) Problem {
	what := pinningPolicies[p.File].holds
	if !slices.Contains(fieldValues[p.Field], p.Was) {
		if p.Was == "" {
			return Problem{headline: p.File + " names no policy"}
		}
		return Problem{headline: fmt.Sprintf("%s is for policy %q", p.File, p.Was)}
	}
	if s.asksAbout(p.Field) {
		return Problem{headline: fmt.Sprintf("%s is for policy %s", p.File, p.Was), cause: s.podsHave(p.Pods, what)}
	}
	return Problem{headline: fmt.Sprintf("%s changed from %s to %s", p.Field, p.Was, p.Is)}
}

// candidatesForPolicyChange returns [Scenario.standardCandidates] for a state file of another policy. Going back to
// that policy is among them if it is valid, and if the file lists pods or ckpt fix would change it.
func (s *Scenario) candidatesForPolicyChange(p problem.Problem) []candidate {
	mayCostPods := len(p.Pods) > 0 || s.plannedChange(p) != nil
	if !mayCostPods || !slices.Contains(fieldValues[p.Field], p.Was) {
		return s.standardCandidates(p)
	}
	note := "to change the policy, drain the node first"
	if len(p.Pods) > 0 {
		note += ": " + s.podsHave(p.Pods, pinningPolicies[p.File].holds)
	}
	return s.standardCandidates(p, changing(s.setAction(p.Field, p.Was)).noting(note))
}

// recordedPolicyEdits returns a candidate that sets field, cpuManagerPolicy or memoryManagerPolicy, back to the static
// policy if that manager's file was written under it. Otherwise it returns nil.
func (s *Scenario) recordedPolicyEdits(field string) []candidate {
	for file, policy := range pinningPolicies {
		if policy.field == field && s.Node.Verdict(file).Policy == policy.on {
			return []candidate{changing(s.setAction(field, policy.on))}
		}
	}
	return nil
}
