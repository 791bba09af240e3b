package assess

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// routineRiskCheck is for pods without a running app container, which any restart of the kubelet may reject. It only warns.
type routineRiskCheck struct{ baseCheck }

// initRuns is the Cause of the warning for pods in which an init container runs.
const initRuns problem.Cause = "init-runs"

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
	warn(idle, "", "which has no running app container", "which have no running app container", afterStart)
	return all
}

func waitForAppContainers(n *node.Snapshot, pods []startup.Holder) string {
	return "wait until the app containers of " + podsPhrase(n, pods) + " have started"
}

func isAboutRunningInit(p problem.Problem) bool { return p.Cause == initRuns }
