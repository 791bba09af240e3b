package assess

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// contradictionCheck returns the check for a file whose parts do not fit together.
func contradictionCheck() check {
	return check{
		findings: []finding.Row{finding.Interrupted, finding.SharedEmpty, finding.Overlap},
		describe: (*Scenario).describeContradiction,
	}
}

// doubleAssignmentCheck returns the check for CPUs or devices that are assigned to two pods.
func doubleAssignmentCheck() check {
	return check{
		findings: []finding.Row{finding.CPUHeldTwice, finding.DeviceHeldTwice},
		describe: (*Scenario).describeDoubleAssignment,
	}
}

// describeDoubleAssignment names the pods to which a state file assigns the same CPUs or devices.
func (s *Scenario) describeDoubleAssignment(p problem.Problem) Problem {
	what := "CPUs"
	if p.File != startup.CPUManagerState {
		what = "devices"
	}
	return Problem{headline: s.podsPhrase(p.Pods) + " share " + what + " that each should have alone", aboutPods: true,
		cause: p.File + " assigns them twice"}
}

// describeContradiction says how a state file contradicts itself: it is half written, has an empty shared pool, or
// lists CPUs as both assigned and shared. For any other fault, the cause is the problem's own text.
func (s *Scenario) describeContradiction(p problem.Problem) Problem {
	d := Problem{headline: p.File + " contradicts itself", cause: p.Text}
	switch p.Code {
	case finding.Interrupted.Code:
		return s.describeHalfWritten(p)
	case finding.SharedEmpty.Code:
		d.cause = "no CPU is left in the shared pool"
	case finding.Overlap.Code:
		d.cause = "CPUs of " + s.podsPhrase(p.Pods) + " are in the shared pool as well"
	}
	return d
}

// describeHalfWritten says that a state file is incomplete because the kubelet was killed between two writes, and names
// the pods concerned, if any.
func (s *Scenario) describeHalfWritten(p problem.Problem) Problem {
	d := Problem{headline: p.File + " is incomplete", cause: "the kubelet was killed while it wrote the file"}
	if len(p.Pods) > 0 {
		d.cause = "the kubelet was killed while it started or removed " + s.podsPhrase(p.Pods)
	}
	return d
}
