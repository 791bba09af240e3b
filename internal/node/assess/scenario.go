package assess

import (
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Scenario is the kubelet of one release on its node.
type Scenario struct {
	Options
	Node  *node.Snapshot
	Start startup.Result // its simulated start
	// Plan is what ckpt fix would do. If it is nil and there is a problem, Find makes it.
	Plan *remedy.Plan
	Find func(startup.Input) *remedy.Plan
	// Planned is set if another release or configuration is asked about than the node has.
	Planned bool

	mismatched bool               // some containers do not have what the files say
	ofStart    *[]problem.Problem // caches startProblems
	readmitted *admission.Outcome // caches simulateAdmission
	afterPlan  *Scenario          // caches afterFix
}

// startInput is the input of a simulated start of this release alone.
func (s *Scenario) startInput() startup.Input {
	q := s.Node.Input
	q.Releases = []string{s.Start.Release}
	return q
}

// withFiles returns the scenario with other state files, and the start with them.
func (s *Scenario) withFiles(files startup.Files, start startup.Result) *Scenario {
	then, snap := *s, *s.Node
	snap.Files = files
	then.Node, then.Start = &snap, start
	then.ofStart, then.readmitted, then.afterPlan = nil, nil, nil
	return &then
}

// afterFix returns the scenario with the files of its plan.
func (s *Scenario) afterFix() *Scenario {
	if s.Plan == nil || len(s.Plan.Changes) == 0 {
		return s
	}
	if s.afterPlan == nil {
		s.afterPlan = s.withFiles(s.Plan.Input.Files, s.Plan.After)
	}
	return s.afterPlan
}

// afterRestore returns the scenario once the damage to its files is undone; nil without a plan.
func (s *Scenario) afterRestore() *Scenario {
	if s.Plan == nil {
		return nil
	}
	return s.withFiles(s.Plan.Restored.Files, s.Start).simulateStart()
}

// afterActions returns the scenario after the actions on its configuration and CPUs; nil if they
// change neither.
func (s *Scenario) afterActions(actions []Action) *Scenario {
	then := s.withFiles(s.Node.Files, s.Start)
	snap, changed := then.Node, false
	for _, a := range actions {
		switch {
		case !a.isSimulated():
		case a.Kind == OnlineCPUs:
			snap.Machine, changed = snap.Machine.TurnOn(a.CPUs.List()), true
		case snap.Source.Change(a.Field+"="+a.Value, []string{s.Start.Release}) == nil:
			snap.Config, changed = snap.Source.Config(), true
		}
	}
	if !changed || then.simulateStart() == nil {
		return nil
	}
	then.Plan = nil
	if s.Find != nil {
		then.Plan = s.Find(then.startInput())
	}
	return then
}

// simulateStart simulates the start again and stores it in s.Start. It returns s, or nil if the input cannot be
// simulated.
func (s *Scenario) simulateStart() *Scenario {
	starts, err := startup.Start(s.startInput())
	if err != nil {
		return nil
	}
	s.Start, s.ofStart, s.readmitted = starts[0], nil, nil
	return s
}
