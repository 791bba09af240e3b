package assess

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Scenario is the kubelet of one release on its node.
type Scenario struct {
	Options
	Node   *node.Snapshot
	Answer startup.Result // its simulated start
	// Plan is what ckpt fix would do. If it is nil and there is a problem, Find makes it.
	Plan *remedy.Plan
	Find func(startup.Input) *remedy.Plan
	// Planned is set if another release or configuration is asked about than the node has.
	Planned bool

	mismatched bool               // some containers do not have what the files say
	readmitted *admission.Outcome // see restart
	afterPlan  *Scenario          // see fixed
}

// Answer is the assessment for one release.
type Answer struct {
	Release string
	Start   startup.Result
	Outcome Outcome
	Stops   bool // the kubelet does not start
	// Problems make the outcome bad. Some show only once others are solved.
	Problems []Problem
	// Actions solve them, in this order.
	Actions []Action
	// Gap is the missing evidence that makes the outcome unknown, or that may hide more problems.
	Gap *gap.Gap
	Wording

	subject *Scenario
	found   []problem.Problem // all that the checks found, warnings and consequences included
}

// Problem is a cause of a bad outcome, with its way out.
type Problem struct {
	problem.Problem
	Actions []Action

	what    string   // a clause for the first line
	cause   string   // only if it says more than what
	details []string // more causes, a line each
	// general is set for a cause that is true of many nodes, and said only if there is one problem.
	general bool
	cost    []string         // what the actions take from running pods
	loses   []startup.Holder // the pods that ckpt fix takes something from
	// gates are the feature gates that what is about, and state is what it says of them.
	gates []string
	state string
	note  string
}

// Message describes the problem without the rest of its answer.
func (p *Problem) Message() string {
	return cmp.Or(strings.Join(addOnce(addOnce(nil, p.what, p.cause), p.details...), "; "), p.Finding.Message)
}

// onceStarted describes a loss while something else keeps the kubelet from starting.
func (p *Problem) onceStarted() string {
	return "once it starts, it " + p.what + ": " + strings.Join(addOnce(addOnce(nil, p.cause), p.details...), "; ")
}

// Affected returns the UIDs of the pods that the problem or its repair is about, sorted.
func (p *Problem) Affected() (uids []string) {
	for _, h := range slices.Concat(p.Pods, p.loses) {
		uids = append(uids, h.Pod)
	}
	slices.Sort(uids)
	return slices.Compact(uids)
}

// checks find the problems and warnings of a simulated start. A new problem also needs a case
// in describe; a warning needs only its finding.
var checks = []func(*Scenario) []problem.Problem{
	func(s *Scenario) []problem.Problem { return problem.Problems(s.Node.Input, s.Answer) },
	(*Scenario).readmission,
	(*Scenario).disabledManagers,
	(*Scenario).unsupportedPodLevel,
	(*Scenario).unpinned,
}

// check returns what the checks find of the files that are asked about, and what causes that.
func (s *Scenario) check() (found []problem.Problem) {
	for _, check := range checks {
		found = append(found, check(s)...)
	}
	found = s.withLaunch(found)
	if slices.ContainsFunc(found, lacksEntries) {
		found = slices.DeleteFunc(found, isReadmission)
	}
	return slices.DeleteFunc(slices.Clone(found), func(p problem.Problem) bool {
		causes := func(own problem.Problem) bool { return own.File == s.File && own.Follows(p) }
		return s.File != "" && p.File != s.File && !slices.ContainsFunc(found, causes)
	})
}

// decisive returns the problems that an answer names.
func decisive(found []problem.Problem) []problem.Problem {
	return slices.DeleteFunc(slices.Clone(found), func(p problem.Problem) bool { return p.Warning || p.Consequence })
}

// question is the node's, for this release alone.
func (s *Scenario) question() startup.Input {
	q := s.Node.Input
	q.Releases = []string{s.Answer.Release}
	return q
}

// Assess answers for the subject.
func (s *Scenario) Assess() Answer {
	a := Answer{Release: s.Answer.Release, Start: s.Answer, Gap: s.missing(), subject: s, found: s.check()}
	if a.Gap == nil && !slices.ContainsFunc(a.found, lacksEntries) {
		a.Gap = cmp.Or(s.admissionGap(), s.disabledGap(a.found))
	}
	if own := s.Node.Kubelet.Minor(); own != "" && len(s.Node.Releases) == 0 { // another release may have stood in
		a.Release, a.Start.Release = own, own
	}
	switch problems := decisive(a.found); {
	case len(problems) > 0:
		if s.Plan == nil && s.Find != nil {
			s.Plan = s.Find(s.question())
		}
		a.Outcome = Bad
		a.Problems, a.Actions = s.solve(problems)
		a.Stops = slices.ContainsFunc(a.Problems, func(p Problem) bool { return p.Stops })
	case a.Gap != nil:
		a.Outcome = Unknown
	}
	a.Wording = s.wording(&a)
	return a
}

// missing returns the evidence without which there is no all-clear, or nil.
func (s *Scenario) missing() *gap.Gap {
	n := s.Node
	// Only these two files depend on the machine and on what containers have.
	pinning := s.File == "" || s.File == startup.CPUManagerState || s.File == startup.MemoryManagerState
	switch g := s.Answer.Gap; {
	case g != nil && (pinning || g.Part != gap.Machine && g.Part != gap.Memory && g.Part != gap.Cores):
		return g
	case g == nil && s.Answer.Undecided != "":
		return &gap.Gap{Part: gap.Model, Err: errors.New(s.Answer.Undecided)}
	case s.File != "" && !s.Answer.Checked(s.File):
		return &gap.Gap{Part: gap.Model, Err: errors.New("its configuration has to be corrected first"), Next: s.verifyNode()}
	case n.SOS && len(n.Files) == 0:
		return &gap.Gap{Part: gap.StateFile, Err: errors.New("this sos report has no state files"), Next: s.verifyOnNode()}
	case !pinning || n.Running.Idle():
		return nil
	case !s.exclusive() && (s.policyUnrecorded(startup.CPUManagerState) || s.policyUnrecorded(startup.MemoryManagerState)):
		return n.Gaps.Find(gap.Pods)
	case !s.exclusive():
		return nil
	case len(n.Files) == 0 && n.HadPods && !n.Running.HasRunningPods():
		return &gap.Gap{Part: gap.Pods, Err: errors.New("all state files are missing, but pods have run here"),
			Next: "put the files back, if there is a copy; else " + s.withoutCopy()}
	}
	return cmp.Or(n.Gaps.Find(gap.Pods), s.possibleDeletion())
}

// exclusive reports whether this kubelet gives pods CPUs or memory of their own.
func (s *Scenario) exclusive() bool {
	return s.pins(startup.CPUManagerState) || s.pins(startup.MemoryManagerState)
}

// held reports whether any file assigns anything to a pod.
func (s *Scenario) held() bool {
	return slices.ContainsFunc(startup.StateFiles, func(f startup.StateFile) bool { return len(s.Node.AssignedPods(f.Name)) > 0 })
}

// AdvisesFix reports whether ckpt fix is among the actions, if only as an alternative.
func (a *Answer) AdvisesFix() bool {
	return slices.ContainsFunc(a.Actions, func(do Action) bool { return do.Kind == RunFix })
}

// BeforeLoss says what to rule out before a loss is accepted, or is empty. A misspelt policy
// field turns its manager off, and assignments can then be neither kept nor rebuilt.
func (a *Answer) BeforeLoss() string {
	if slices.ContainsFunc(a.found, func(p problem.Problem) bool { return p.Code == finding.FieldsIgnored.Code }) {
		return "the configuration has unknown fields: if one is misspelt, correct it first, which may avoid this loss"
	}
	return ""
}
