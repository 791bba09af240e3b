package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// recreateWithLostDevices returns the procedure for pods whose devices the kubelet takes to be free. Any new pod could get
// such a device, even a replacement for one of these pods. So the node stays cordoned until all of them have ended.
func (ch checker) recreateWithLostDevices(p problem.Problem) []Action {
	switch {
	case ch.knowsDeviceUsers(p):
		steps, note := ch.endKnownDeviceUsers(p)
		steps = underCordon(ch.Node, steps...)
		steps[len(steps)-1].note = note
		return steps
	case ch.cannotBeSimulated(): // a later check could not name the pods either
		return underCordon(ch.Node, ch.endAllDeviceUsers()...)
	}
	return underCordon(ch.Node, ch.askForDeviceUsers())
}

// endKnownDeviceUsers returns the steps that end the pods of p, and a note on them. If the device file lacks those pods, the entry
// of a pod that waits for a resize may be wrong too. The kubelet admits such a pod again at each attempt to resize it, and then
// records free devices for a container whose entry it has lost.
func (ch checker) endKnownDeviceUsers(p problem.Problem) (steps []Action, note string) {
	var suspects []startup.Holder
	if in := ch.startInput(); isOneOf(p, finding.EntryMissing) && in.RecordsAllocations() {
		listed, _ := in.Holders(startup.DeviceCheckpoint)
		isListed := func(h startup.Holder) bool { return problem.HasPod(listed, h.Pod) && !problem.HasPod(p.Pods, h.Pod) }
		suspects = filter(in.PodsAwaitingResize(), isListed)
	}
	resizing := filter(suspects, func(h startup.Holder) bool { return ch.pods().Pod(h.Pod).Spec != nil })
	steps = ch.evict.endUnderCordon(slices.Concat(filter(p.Pods, ch.mayRun), resizing))

	const why = "the kubelet may have recorded the wrong devices for a pod that waits for a resize"
	switch lacksSpecs := len(resizing) < len(suspects); {
	case lacksSpecs && ch.evidence().mayGetSpecs(): // ask first, because nothing shows the loss once the pods of p have ended
		return []Action{ch.command.checkAfterPluginsRegister()}, why + ". Only the list of pods shows such a pod"
	case lacksSpecs:
		return steps, why + ". Before you uncordon the node, also recreate each pod with devices that has the condition PodResizePending"
	case len(resizing) > 0:
		return steps, why + ", so the steps include " + namedPods(ch.Node, resizing)
	}
	return steps, ""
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

// endAllDeviceUsers returns the steps for a kubelet on which ckpt cannot find out which pods have devices.
func (ch checker) endAllDeviceUsers() []Action {
	end := Action{Kind: Manual, when: restarting,
		Text: "once the device plugins have registered, " + mayNotReturn.instruction("recreate every pod on this node that requests devices"),
		note: "ckpt cannot check the devices of this kubelet. After the uncordon, a new pod may get the device of any pod that was not recreated"}
	in := ch.startInput()
	if requesting, _ := in.PodsRequestingDevices(); requesting != nil {
		end.note += ". Extended resources are requested by " + namedPods(ch.Node, requesting)
	}
	return []Action{end, {Kind: Manual, Text: "wait until the old pods have ended", when: restarting}}
}
