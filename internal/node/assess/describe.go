package assess

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// describe words a problem as an operator would, and finds its way out.
func (s *Scenario) describe(p problem.Problem) Problem {
	var t Problem
	switch p.Code {
	case finding.ConfigRefused.Code, finding.ConfigUnfit.Code, finding.NoConfigKind.Code, finding.NoCPUs.Code, finding.ReservedSum.Code:
		t = s.configuration(p)
		s.blameSettings(&t, p)
	case finding.FileRefused.Code, finding.DevicesIgnored.Code, finding.StateIgnored.Code:
		t = s.file(p)
	case finding.PolicyChanged.Code:
		t = s.policy(p)
	case finding.CPUsChanged.Code, finding.Interrupted.Code:
		t = s.cpus(p)
	case finding.ReservedCPUs.Code:
		t = s.reservedCPUs(p)
	case finding.MemoryChanged.Code, finding.ReservedMemory.Code, finding.SumsDiffer.Code:
		t = s.memory(p)
	case finding.SharedEmpty.Code:
		t = Problem{what: p.File + " contradicts itself", cause: "no CPU is left in the shared pool"}
	case finding.Overlap.Code:
		t = Problem{what: p.File + " contradicts itself", cause: "CPUs of " + s.pods(p.Pods) + " are in the shared pool as well"}
	case finding.FileMissing.Code, finding.EntryMissing.Code:
		t = s.unlisted(p)
	case finding.FileDeleted.Code:
		t = s.deleted(p)
	case finding.ServiceMasked.Code:
		t = s.masked()
	case finding.ManagerDisabled.Code:
		t = s.describeDisabled(p)
	case finding.PodLevelUnsupported.Code:
		t = s.describeUnsupportedPodLevel(p)
	case finding.PolicyTurnedOff.Code:
		t = s.describeUnpinned(p)
	case finding.PodLevelIgnored.Code:
		t = Problem{what: "ignores the pod-level resources of " + s.pods(p.Pods), cause: "an older kubelet did not record these resources; such a pod may get other CPUs, or be stopped",
			Actions: []Action{s.set(p.Field, "false")}}
	case finding.PodRejected.Code, finding.PodLevelMoved.Code, finding.InitMemory.Code:
		t = s.describeReadmission(p)
	case finding.CPUHeldTwice.Code, finding.DeviceHeldTwice.Code:
		what := "CPUs"
		if p.File != startup.CPUManagerState {
			what = "devices"
		}
		t = Problem{what: s.pods(p.Pods) + " share " + what + " that each should have alone", cause: p.File + " assigns them twice"}
		if c := s.change(p); c == nil || c.Lossy() { // otherwise only the file is wrong, not the containers
			t.Actions = s.leave(p.Pods)
		}
	default:
		t = Problem{what: p.File + " contradicts itself", cause: p.Text}
	}
	if t.Actions == nil {
		s.remedy(&t, p)
	}
	t.Problem = p
	if slices.ContainsFunc(t.Actions, func(a Action) bool { return a.AllowLoss && !a.Instead }) {
		if c := s.change(p); c != nil {
			t.loses = c.Loses
		}
	}
	return t
}

// remedy is the way out of a problem that the configuration is not to blame for.
func (s *Scenario) remedy(t *Problem, p problem.Problem) {
	c := s.change(p)
	switch g := s.incomplete(); {
	case g != nil && g.Part != gap.Model && (c == nil || !c.OnlyRestores()) && !(s.Planned && len(p.Pods) > 0):
		// How the file can be repaired, and at what cost, is known once the gap is closed.
		if t.Actions = []Action{s.runFix(p)}; s.Node.Live && !s.secondHand() {
			t.Actions = slices.Insert(t.Actions, 0, Action{Kind: Manual, File: g.Path, Text: cmp.Or(g.Next, "correct this first: "+g.Err.Error())})
		}
	case c != nil && !c.Lossy():
		t.Actions = []Action{s.runFix(p)}
	case slices.ContainsFunc(p.Pods, s.mayRun) && s.drains() && (c == nil || !c.Rebuilds()):
		t.Actions = []Action{s.drain()}
		settles := p.Cause == problem.CPUsIgnored || p.Code == finding.ReservedCPUs.Code && s.Node.Config.In(s.Answer.Release).SharesReserved()
		if !settles { // once the pods have left
			t.Actions = append(t.Actions, s.runFix(p))
		}
	case c != nil:
		t.Actions = []Action{s.runFix(p).allowingLoss()}
		t.cost = s.cost(c)
	case s.correcting():
		t.Actions = []Action{s.runFix(p)} // what it will cost is known once the configuration is right
	default:
		if t.Actions = []Action{{Kind: DeleteFile, File: p.File, Text: "stop the kubelet, delete " + p.File + " and start the kubelet"}}; s.drains() {
			t.Actions = append(t.Actions, s.drain())
		} else if problem.Loss(p.File) != "" {
			t.cost = s.cost(&remedy.Change{File: p.File, Loses: p.Pods})
		}
	}
}

// change is what ckpt fix does about a problem; nil: it has no remedy.
func (s *Scenario) change(p problem.Problem) *remedy.Change {
	if s.Plan == nil || s.Plan.Change(p.File) == nil {
		return nil
	}
	left := decisive(s.fixed().check())
	if slices.ContainsFunc(left, func(l problem.Problem) bool { return l.Code == p.Code && l.File == p.File }) {
		return nil
	}
	return s.Plan.Change(p.File)
}

// correcting reports whether the configuration has to be corrected first.
func (s *Scenario) correcting() bool {
	return slices.ContainsFunc(s.Answer.Steps, func(st startup.Step) bool {
		return st.Error != "" && !startup.ReadsFile(st.Stage)
	})
}

// holderKinds name the pods that have entries in a kind of file.
var holderKinds = map[kubelet.Kind]string{
	kubelet.CPU:       "pods with exclusive CPUs",
	kubelet.Memory:    "pods with guaranteed memory",
	kubelet.Device:    "running pods",
	kubelet.DRA:       "pods with resource claims",
	kubelet.Allocated: "resized pods",
}

// losing says what pods lose by a file; none: those who do are not known.
func (s *Scenario) losing(file string, pods []startup.Holder) string {
	return cmp.Or(s.pods(pods), holderKinds[kubelet.KindOfName(file)]) + " " + problem.Loss(file)
}

// cost says what a change takes from running pods, and why where that is not plain.
func (s *Scenario) cost(c *remedy.Change) (costs []string) {
	if c.Unread || len(c.Loses) == 0 {
		return []string{s.losing(c.File, nil)}
	}
	because := map[string][]startup.Holder{}
	for _, h := range c.Loses {
		because[h.Why] = append(because[h.Why], h)
	}
	for _, why := range sortedKeys(because) {
		text := words.And(s.names(because[why])...) + " " + problem.Loss(c.File)
		if why != "" {
			text += ": " + why
		}
		costs = append(costs, text)
	}
	return costs
}
