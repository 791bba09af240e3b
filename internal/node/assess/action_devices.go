package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// recreateWithLostDevices returns the procedure for pods whose devices the kubelet takes to be free. Any new pod could get
// such a device, even a replacement for one of these pods. So the node stays cordoned until all of them have ended.
func (ch checker) recreateWithLostDevices(p problem.Problem) []Action {
	nodeName := nodeArgument(ch.Node)
	cordon := commandAction(Manual, "kubectl cordon "+nodeName, nil)
	cordon.when, cordon.isCordon = draining, true // it has to come before the kubelet starts
	cordon.note = "the cordon keeps new pods from getting a device that is still in use. " +
		"It does not hold back pods that tolerate a cordon, as those of DaemonSets do; keep such pods off the node if they request devices"
	var steps []Action
	if ch.knowsDeviceUsers(p) {
		steps = ch.evict.endUnderCordon(filter(p.Pods, ch.mayRun))
	} else {
		steps = []Action{ch.askForDeviceUsers()}
	}
	return slices.Concat([]Action{cordon}, steps, []Action{uncordonAction(nodeName)})
}

// knowsDeviceUsers reports whether the pods of p are exactly those that have to be recreated. That takes an intact device
// file which names the plugins' resources, because an extended resource need not be a device.
func (ch checker) knowsDeviceUsers(p problem.Problem) bool {
	in := ch.startInput()
	comesFromComparison := isOneOf(p, finding.EntryMissing, finding.DeviceHeldTwice) && p.Cause != problem.Accepted
	return comesFromComparison && in.KnowsDeviceResources()
}

// askForDeviceUsers returns the step that finds the pods to recreate, after the kubelet has written a new device file.
func (ch checker) askForDeviceUsers() Action {
	step := ch.command.checkAfterPluginsRegister()
	in := ch.startInput()
	if requesting, _ := in.PodsRequestingDevices(); requesting != nil {
		step.note = "only a new " + startup.DeviceCheckpoint + " shows which extended resources are devices. " +
			"The kubelet writes it when a plugin registers. Extended resources are requested by " + namedPods(ch.Node, requesting)
	}
	return step
}

// checkAfterPluginsRegister returns the step that checks the node again, once the started kubelet knows its devices.
func (cmd commands) checkAfterPluginsRegister() Action {
	check := cmd.check("" /* releaseFlag */, true /* freshPodList */)
	text := "once the device plugins have registered and the pods are running, check again and follow the new advice: "
	return Action{Kind: Manual, Text: check.where + text + check.Run, Run: check.Run, when: restarting}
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
		steps = append(steps, Action{Kind: Manual, Text: "wait until every pod named above has ended", when: restarting})
	}
	return append(steps, resumes...)
}
