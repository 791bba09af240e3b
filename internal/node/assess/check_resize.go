package assess

import (
	"errors"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// resizeCrashCheck is for a kubelet that may panic because it resizes a pod that has no cgroup.
type resizeCrashCheck struct{ baseCheck }

func (ch resizeCrashCheck) find() []problem.Problem {
	const file = startup.ActuatedPods
	if !ch.Start.Starts || ch.Start.Gap != nil || ch.Node.Only != "" || !ch.asksAboutFile(file) || ch.Node.Running.Idle() {
		return nil
	}
	in := ch.startInput()
	if !admission.CrashesOnUnlistedPods(&in) || !ch.evidence().mayRunUnlistedPod(&in) {
		return nil
	}
	// The problem belongs to the file only in a question about that file. Accepting a loss in the file does not accept it.
	return []problem.Problem{{Finding: finding.ResizeCrash.At(file, file), File: ch.File, Uncertain: true}}
}

func (resizeCrashCheck) describe(problem.Problem) Problem {
	return Problem{headline: "may crash", cause: "cgroupsPerQOS is false, and " + startup.ActuatedPods + " may lack a running pod"}
}

// candidates returns a step that comes before ckpt fix, which may start the kubelet. So the step can use the files
// only as they are now.
func (ch resizeCrashCheck) candidates(problem.Problem) []candidate {
	return []candidate{changing(Action{Kind: Manual, Text: newChecker(ch.original()).stepAgainstResizeCrash()})}
}

// isPossibleCrash reports whether the kubelet may crash because of p. That is never certain, because ckpt needs the
// missing cgroups to see which containers run.
func isPossibleCrash(p problem.Problem) bool { return isOneOf(p, finding.ResizeCrash) }

// withDoubtOfCrash returns start as undecided if the kubelet may crash, so that no form of output says that it starts.
func (ch checker) withDoubtOfCrash(start startup.Result) startup.Result {
	if crash := findFirst(ch.problems(), isPossibleCrash); crash != nil && !ch.stops() {
		start.Starts, start.Undecided = false, crash.Finding.Message
	}
	return start
}

// crashGap returns a gap if a possible crash is the only problem, and otherwise nil. The outcome is then unknown.
func (e evidence) crashGap() *gap.Gap {
	found := decisiveProblems(e.problems())
	if len(found) != 1 || !isPossibleCrash(found[0]) {
		return nil
	}
	return &gap.Gap{Part: gap.Model, Err: errors.New(found[0].Finding.Message), Next: e.stepAgainstResizeCrash()}
}

func (ch checker) stepAgainstResizeCrash() string {
	if !listsPods(&ch.Node.Input, startup.AllocatedPods) {
		return "before this kubelet starts, decide whether to reboot the node; that avoids the crash, but ends all running containers"
	}
	// The files have the same format, and 1.37 fills in missing records in this way.
	return ch.where(atFiles) + ch.command.copyCommand("cp", startup.AllocatedPods, startup.ActuatedPods)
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
