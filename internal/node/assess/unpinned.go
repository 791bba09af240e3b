package assess

import (
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// pinningPolicy is the setting with which a manager pins containers.
type pinningPolicy struct{ field, off, on, holds string }

// pinningPolicies are by the manager's file.
var pinningPolicies = map[string]pinningPolicy{
	startup.CPUManagerState:    {"cpuManagerPolicy", config.CPUPolicyNone, config.CPUPolicyStatic, "exclusive CPUs"},
	startup.MemoryManagerState: {"memoryManagerPolicy", config.MemoryPolicyNone, config.MemoryPolicyStatic, "guaranteed memory"},
}

// policyOf is the policy of a file's manager in a configuration.
func (s *Scenario) policyOf(file string, in *startup.Config) string {
	c := in.In(s.Answer.Release)
	if file == startup.MemoryManagerState {
		return c.MemoryManagerPolicy
	}
	return c.CPUManagerPolicy
}

// pins reports whether the manager of the CPU or memory file has its static policy.
func (s *Scenario) pins(file string) bool {
	return s.policyOf(file, &s.Node.Config) == pinningPolicies[file].on
}

// policyUnrecorded reports whether a manager is off, and its file is missing or does not decode.
// Then only the containers show whether it was on.
func (s *Scenario) policyUnrecorded(file string) bool {
	n := s.Node
	_, discarded := n.Discarded[file] // what that file says is checked with the launch
	return s.policyOf(file, &n.Config) == pinningPolicies[file].off && n.Only == "" && n.FilesOnly() == nil && !discarded &&
		s.Answer.Reads(file) && n.Gaps.File(file) == nil && n.Content(file) == nil
}

// unpinned finds running containers that are pinned although the policy is off. A kubelet refuses
// such a change only as long as the old file is there.
func (s *Scenario) unpinned() (found []problem.Problem) {
	for _, file := range sortedKeys(pinningPolicies) {
		if !s.policyUnrecorded(file) {
			continue
		}
		if pods, policy := s.pinned(file), pinningPolicies[file]; len(pods) > 0 {
			found = append(found, problem.Problem{Code: finding.PolicyTurnedOff.Code, Path: file, File: file, Field: policy.field, Was: policy.on, Is: policy.off,
				Pods: pods, Finding: finding.PolicyTurnedOff.At(file, s.has(pods, policy.holds), policy.field, policy.off)})
		}
	}
	return found
}

// pinned are the pods with a running container that has what a file's manager assigns.
func (s *Scenario) pinned(file string) (pods []startup.Holder) {
	q := s.question()
	inferred := q.InferAssignments()
	if inferred == nil {
		return nil
	}
	all := cpuset.New(q.Machine.Online()...) // which an unpinned container inherits with cgroup v1
	for _, c := range inferred.All {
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

func (s *Scenario) describeUnpinned(p problem.Problem) Problem {
	t := Problem{what: "ignores the " + pinningPolicies[p.File].holds + " of " + s.pods(p.Pods), cause: p.Finding.Message}
	_, damaged := s.Node.Files[p.File]
	if !damaged {
		t.cause = p.Field + " is " + p.Is
	}
	if s.policyOf(p.File, &s.Node.Configured) == p.Was { // turning it off is only being asked about
		t.Actions = []Action{s.drain()}
		return t
	}
	t.Actions, t.note = []Action{s.set(p.Field, p.Was)}, "to change the policy, drain the node first"
	if damaged {
		t.note = "to keep the policy off, as where another program pins containers: " + s.runFix(p).allowingLoss().Text
	}
	return t
}
