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
	return &gap.Gap{Part: gap.Model, Err: errResizeCrash, Next: e.stepAgainstResizeCrash()}
}

// isResizeCrash reports whether g, which may be nil, comes from resizeCrashGap.
func isResizeCrash(g *gap.Gap) bool { return g != nil && errors.Is(g.Err, errResizeCrash) }

// stepAgainstResizeCrash returns an instruction that either lists the running pods in actuated_pods_state, or stops them.
func (ch checker) stepAgainstResizeCrash() string {
	if !listsPods(&ch.Node.Input, startup.AllocatedPods) {
		return "before this kubelet starts, reboot the node or stop its containers with crictl stop"
	}
	// The files have the same format, and 1.37 fills in missing records in this way.
	command := "sudo cp " + ch.command.statePath(startup.AllocatedPods) + " " + ch.command.statePath(startup.ActuatedPods)
	if ch.isCopy() {
		return onNode + command
	}
	return command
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
