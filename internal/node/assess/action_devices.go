package assess

import (
	"bytes"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// checkAfterPluginsRegister returns the step that checks the node again, once the started kubelet knows its devices.
func (cmd commands) checkAfterPluginsRegister() Action {
	check := cmd.check(cmd.keptReleaseFlag(cmd.Start.Release))
	a := check.stepToAsk("once the device plugins have registered and the pods are running, check again and follow the new advice: ")
	a.when = restarting
	return a.withPodList()
}

// rewriteDeviceFile returns the steps that make a running kubelet write its device file, and that check the node again. The
// kubelet has all entries in memory, and writes them whenever a plugin sends its list of devices.
func (cmd commands) rewriteDeviceFile() []Action {
	restart := cmd.restartPlugin()
	in := cmd.startInput()
	_, withUnknownRequests := in.PodsRequestingDevices()
	verify := cmd.verifyAt(atFiles)
	verify.freshPodList = len(withUnknownRequests) > 0 || hasPodList(cmd.Node) // a given list lacks the plugin's new pod
	check := verify.stepToAsk("once the plugin has registered, check again and follow the new advice: ")
	if cmd.Node.DeviceFileMayBeOlder { // if the kubelet has lost the entries too, it takes those devices to be free
		check.note = "the check names any pods that the file still lacks. Recreate only those, before the uncordon"
		return underCordon(cmd.Node, restart, check)
	}
	check.note = "if the file does not come back, drain the node and check again. Uncordon the node once the answer is good"
	return []Action{restart, check}
}

// underCordon returns the steps between a cordon and an uncordon, so that no new pod gets a device that is still in use.
func underCordon(n *node.Snapshot, steps ...Action) []Action {
	nodeName := nodeArgument(n)
	cordon := commandAction(Manual, "kubectl cordon "+nodeName, nil)
	cordon.when, cordon.isCordon = draining, true // it has to come before the kubelet starts
	cordon.note = "the cordon keeps new pods from getting a device that is still in use. " +
		"It does not hold back pods that tolerate a cordon, as those of DaemonSets do; keep such pods off the node if they request devices"
	return slices.Concat([]Action{cordon}, steps, []Action{uncordonAction(nodeName)})
}

func (cmd commands) restartPlugin() Action {
	return Action{Kind: RestartPlugin, File: startup.DeviceCheckpoint,
		Text: "restart one device plugin" + cmd.exampleOfPlugin() + ", and do not restart the kubelet before that. " +
			"If a DaemonSet runs the plugin, delete the plugin's pod on this node",
		note: "the running kubelet writes " + startup.DeviceCheckpoint + " from its memory when a plugin registers"}
}

// exampleOfPlugin returns a phrase that names a device plugin by its resource or its socket, or "" if neither is known. An
// extended resource need not be a device, so it counts only if the damaged device file names it too.
func (cmd commands) exampleOfPlugin() string {
	in := cmd.startInput()
	for _, name := range in.RequestedExtendedResources() {
		if bytes.Contains(in.Files[startup.DeviceCheckpoint], []byte(`"`+name+`"`)) {
			return ", such as the one for " + string(name)
		}
	}
	if socket := cmd.Node.PluginSocket; socket != "" {
		return ", such as the one that listens at " + termtext.ShellPath(socket)
	}
	return ""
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
