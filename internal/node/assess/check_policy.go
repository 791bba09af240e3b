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

// policyChangeCheck is about a file that was written under another policy.
func policyChangeCheck() check {
	return check{
		findings: []finding.Row{finding.PolicyChanged},
		describe: (*Scenario).describePolicyChange,
	}
}

// policyTurnedOffCheck is about containers that are pinned although their policy is off.
func policyTurnedOffCheck() check {
	return check{
		findings: []finding.Row{finding.PolicyTurnedOff},
		find:     (*Scenario).findPinnedWithoutPolicy,
		describe: (*Scenario).describePolicyTurnedOff,
	}
}

// pinningPolicy is the setting with which a manager pins containers.
type pinningPolicy struct{ field, off, on, holds string }

// pinningPolicies are by the manager's file.
var pinningPolicies = map[string]pinningPolicy{
	startup.CPUManagerState:    {"cpuManagerPolicy", config.CPUPolicyNone, config.CPUPolicyStatic, "exclusive CPUs"},
	startup.MemoryManagerState: {"memoryManagerPolicy", config.MemoryPolicyNone, config.MemoryPolicyStatic, "guaranteed memory"},
}

// policyOf is the policy of a file's manager in a configuration.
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

// isPolicyUnrecorded reports whether a manager is off, and its file is missing or does not decode.
// Then only the containers show whether it was on.
func (s *Scenario) isPolicyUnrecorded(file string) bool {
	n := s.Node
	_, discarded := n.Discarded[file] // what that file says is checked with the launch
	return s.policyOf(file, &n.Config) == pinningPolicies[file].off && n.Only == "" && n.FilesOnlyGap() == nil && !discarded &&
		s.Start.Reads(file) && n.Gaps.File(file) == nil && n.Content(file) == nil
}

// findPinnedWithoutPolicy finds running containers that are pinned although the policy is off. A kubelet refuses
// such a change only as long as the old file is there.
func (s *Scenario) findPinnedWithoutPolicy() (found []problem.Problem) {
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

// pinnedPods are the pods with a running container that has what a file's manager assigns.
func (s *Scenario) pinnedPods(file string) (pods []startup.Holder) {
	q := s.startInput()
	inferred := q.InferAssignments()
	if inferred == nil {
		return nil
	}
	all := cpuset.New(q.Machine.Online()...) // which an unpinned container inherits with cgroup v1
	for _, c := range inferred.Assignments {
		has := !c.CPUs.IsEmpty() && !c.CPUs.Equals(all)
		if file == startup.MemoryManagerState {
			has = c.Memory != nil
		}
		if has && c.Runs && !slices.ContainsFunc(pods, func(h startup.Holder) bool { return h.Pod == c.Pod }) {
			pods = append(pods, startup.Holder{Pod: c.Pod})
		}
	}
	return pods
}

// describePolicyTurnedOff returns the text and actions for pinned containers whose manager is now off: turn it on
// again, or drain if turning it off is only planned.
func (s *Scenario) describePolicyTurnedOff(p problem.Problem) Problem {
	d := Problem{headline: "ignores the " + pinningPolicies[p.File].holds + " of " + s.podsPhrase(p.Pods), cause: p.Finding.Message}
	_, damaged := s.Node.Files[p.File]
	if !damaged {
		d.cause = p.Field + " is " + p.Is
	}
	if s.policyOf(p.File, &s.Node.Configured) == p.Was { // turning it off is only being asked about
		d.Actions = []Action{s.drainAction()}
		return d
	}
	d.Actions, d.note = []Action{s.setAction(p.Field, p.Was)}, "to change the policy, drain the node first"
	if damaged {
		d.note = "to keep the policy off, as where another program pins containers: " + s.fixAction(p).allowingLoss().Text
	}
	return d
}

// describePolicyChange words a file that was written under another policy.
func (s *Scenario) describePolicyChange(p problem.Problem) Problem {
	what := pinningPolicies[p.File].holds
	if !slices.Contains(fieldValues[p.Field], p.Was) {
		if p.Was == "" {
			return Problem{headline: p.File + " names no policy"}
		}
		return Problem{headline: fmt.Sprintf("%s is for policy %q", p.File, p.Was)}
	}
	if len(s.Settings) > 0 {
		return Problem{headline: fmt.Sprintf("%s is for policy %s", p.File, p.Was), cause: s.podsHave(p.Pods, what)}
	}
	d := Problem{headline: fmt.Sprintf("%s changed from %s to %s", p.Field, p.Was, p.Is)}
	costsPods := len(p.Pods) > 0
	if c := s.plannedChange(p); c != nil {
		costsPods = c.Lossy()
	}
	if costsPods {
		d.Actions = []Action{s.setAction(p.Field, p.Was)}
		d.note = "to change the policy, drain the node first"
		if len(p.Pods) > 0 {
			d.note += ": " + s.podsHave(p.Pods, what)
		}
	}
	return d
}
