package assess

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// contradictionCheck is for a file whose parts do not fit together.
type contradictionCheck struct{ baseCheck }

// doubleAssignmentCheck is for CPUs or devices that are assigned to two pods.
type doubleAssignmentCheck struct{ baseCheck }

// describe names the pods to which a state file assigns the same CPUs or devices.
func (ch doubleAssignmentCheck) describe(p problem.Problem) Problem {
	what := "CPUs"
	if p.File != startup.CPUManagerState {
		what = "devices"
	}
	return Problem{headline: podsPhrase(ch.Node, p.Pods) + " share " + what + " that should be exclusive", aboutPods: true,
		cause: p.File + " assigns the same " + what + " to more than one pod"}
}

// describe says how a state file contradicts itself: it is half written, has an empty shared pool, or
// lists CPUs as both assigned and shared. For any other fault, the cause is the problem's own text.
func (ch contradictionCheck) describe(p problem.Problem) Problem {
	d := Problem{headline: p.File + " contradicts itself", cause: p.Text}
	switch p.Code {
	case finding.Interrupted.Code:
		d.headline, d.cause = p.File+" is incomplete", interruptionCause(ch.Node, p)
		d.details = otherCauseOfLack(p)
	case finding.SharedEmpty.Code:
		d.cause = "no CPU is left in the shared pool"
	case finding.Overlap.Code:
		d.cause = "CPUs of " + podsPhrase(ch.Node, p.Pods) + " are in the shared pool as well"
	}
	return d
}

// interruptionCause returns the possible causes of a file that looks half written. The wording is cautious, because
// nothing records that a kubelet was killed, and CPUs that have come back online would be missing from the file too.
func interruptionCause(n *node.Snapshot, p problem.Problem) string {
	switch {
	case len(p.Pods) > 0:
		return "the kubelet was probably killed while it was starting or removing " + podsPhrase(n, p.Pods) + ", unless the file was edited"
	case len(p.CPUs) > 0:
		return "the file lacks " + cpusPhrase(p.CPUs) +
			"; possibly the machine has changed, or the kubelet was killed while it wrote the file"
	}
	return "the kubelet was probably killed while it wrote the file"
}
