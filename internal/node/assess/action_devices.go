package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// checkAfterPluginsRegister returns the step that checks the node again, once the started kubelet knows its devices.
func (cmd commands) checkAfterPluginsRegister() Action {
	check := cmd.check(cmd.keptReleaseFlag(cmd.Start.Release))
	a := check.stepToAsk("once the device plugins have registered and the pods are running, check again and follow the new advice: ")
	a.when = restarting
	return a.withPodList()
}

// endUnderCordon returns the steps that end all the pods on a cordoned node. A cordon holds back neither static pods nor
// those of DaemonSets, so these pods are paused until the others have ended too.
func (ev evictor) endUnderCordon(pods []startup.Holder) []Action {
	var pauses, resumes []Action
	for _, effect := range []inventory.DrainEffect{inventory.LeavesDaemonSet, inventory.LeavesStatic} {
		group := filter(pods, func(h startup.Holder) bool { return ev.drainEffect(h.Pod) == effect })
		if len(group) == 0 {
			continue
		}
		pause, resume := ev.pauseInstructions(effect, group)
		pauses = append(pauses, Action{Kind: RestartPods, Text: pause, Pods: ev.podsOf(group)})
		resumes = append(resumes, Action{Kind: ResumePods, Text: resume, Pods: ev.podsOf(group), when: restarting})
		pods = filter(pods, func(h startup.Holder) bool { return !problem.HasPod(group, h.Pod) })
	}
	steps := append(ev.deleteUnderCordon(pods), pauses...)
	isInWords := func(a Action) bool { return a.Run == "" }
	if slices.ContainsFunc(steps, isInWords) { // kubectl delete waits by itself
		steps = append(steps, Action{Kind: Manual, Text: "wait until every pod named in the previous steps has ended", when: restarting})
	}
	return append(steps, resumes...)
}
