package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// routineRiskCheck is for pods without a running app container, which any restart of the kubelet may reject. It only warns.
type routineRiskCheck struct{ baseCheck }

// The causes of the warnings.
const (
	initRuns    problem.Cause = "init-runs"    // an init container of the pod runs
	nothingRuns problem.Cause = "nothing-runs" // no container of the pod runs
)

func (ch routineRiskCheck) find() (all []problem.Problem) {
	warn := func(pods []startup.Holder, cause problem.Cause, one, many, hint string) {
		if pods == nil {
			return
		}
		warning := finding.PodRejected.Hinting(hint).At("", "")
		warning.Message = "any restart of the kubelet may reject " + namedPods(ch.Node, pods) + ", " + words.Plural(len(pods), one, many) +
			", if a device plugin registers late"
		all = append(all, problem.Problem{Code: warning.Code, Cause: cause, Warning: true, Pods: pods, Finding: warning})
	}
	idle, initializing := ch.podsAtRoutineRisk()
	afterStart := adviceAfterNextStart(ch.Node)
	initHint := afterStart
	if ch.Node.Kubelet.Running {
		initHint = "before you restart the kubelet, " + waitForAppContainers(ch.Node, initializing)
	}
	warn(initializing, initRuns, "whose init container is still running", "whose init containers are still running", initHint)
	warn(idle, nothingRuns, "which has no running app container", "which have no running app container", afterStart)
	return all
}

// withRoutineRisk returns found with warning added. An answer has one warning for each cause, so warning replaces an earlier
// one with the same cause. If the earlier warning already names all the pods, found stays as it is.
func withRoutineRisk(found []problem.Problem, warning problem.Problem) []problem.Problem {
	known := findFirst(found, func(p problem.Problem) bool { return p.Cause == warning.Cause })
	isNew := func(pod startup.Holder) bool { return known == nil || !problem.HasPod(known.Pods, pod.Pod) }
	if !slices.ContainsFunc(warning.Pods, isNew) {
		return found
	}
	return append(filter(found, func(p problem.Problem) bool { return p.Cause != warning.Cause }), warning)
}

func waitForAppContainers(n *node.Snapshot, pods []startup.Holder) string {
	return "wait until the app containers of " + podsPhrase(n, pods) + " have started"
}

func isRoutineRisk(p problem.Problem) bool { return p.Cause == initRuns || p.Cause == nothingRuns }

func isAboutRunningInit(p problem.Problem) bool { return p.Cause == initRuns }
