package assess

import (
	"errors"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// resizeCrashGap returns a gap if the kubelet may panic because it resizes a pod that has no cgroup, and otherwise nil.
// The crash is never certain, because ckpt needs those same cgroups to see which containers run.
func (e evidence) resizeCrashGap() *gap.Gap {
	const file = startup.ActuatedPods
	if !e.Start.Starts || e.Start.Gap != nil || e.Node.Only != "" || !e.asksAboutFile(file) || e.Node.Running.Idle() {
		return nil
	}
	in := e.startInput()
	if !admission.CrashesOnUnlistedPods(&in) || !e.mayRunUnlistedPod(&in) {
		return nil
	}
	next := "before this kubelet starts, reboot the node or stop its containers with crictl stop"
	if listsPods(&in, startup.AllocatedPods) { // the files have the same format, and 1.37 fills in missing records in this way
		next = "sudo cp " + e.command.statePath(startup.AllocatedPods) + " " + e.command.statePath(file)
		if e.isCopy() {
			next = onNode + next
		}
	}
	why := "with cgroupsPerQOS false, this kubelet crashes if a pod is running that " + file + " does not list"
	return &gap.Gap{Part: gap.Model, Err: errors.New(why), Next: next}
}

// mayRunUnlistedPod reports whether a pod with requests may be running although actuated_pods_state does not list it.
func (e evidence) mayRunUnlistedPod(in *startup.Input) bool {
	hasRecords := listsPods(in, startup.ActuatedPods)
	if hasRecords && e.Node.Kubelet.StartedAsConfigured && !e.isReconfigured() {
		return false // this kubelet has survived its start, and records each container before it creates it
	}
	if !hasRecords && !listsPods(in, startup.AllocatedPods) && e.Node.HadPods && !e.pods().Complete {
		for uid := range e.Node.Pods {
			if e.pods().Pod(uid) == nil { // nothing but its name is known
				return true
			}
		}
	}
	return admission.New(in, &e.Start).MayResizeUnlistedPod()
}

// listsPods reports whether allocated_pods_state or actuated_pods_state is intact, and has an entry.
func listsPods(in *startup.Input, file string) bool {
	state, _ := in.IntactContent(file).(*kubelet.AllocatedState)
	return state != nil && len(state.Pods) > 0
}
