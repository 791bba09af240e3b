package assess

import (
	"cmp"
	"errors"
	"io/fs"

	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// FitSteps say what to do if it is unknown whether a new pod would be admitted.
type FitSteps struct {
	// Next is the first step. Then follows it, and may be "".
	Next, Then string
	// Note says more about the steps, and may be "".
	Note string
	// NoteOnName says to use the node's real name, if the steps have a substitute for it. Otherwise it is "".
	NoteOnName string
}

// tryOnTestNode is the way to an answer that ckpt cannot give. It names a test node because a pod that is too hard to
// simulate may also keep a real kubelet busy for a long time.
const tryOnTestNode = "to find out without ckpt, create the pod on a test node with the same hardware and settings"

// A fitAdviser chooses the steps that lead from an unknown answer about a new pod to a definite one.
type fitAdviser struct {
	commands
	answer      *Answer // whether the kubelet starts
	podArgument string  // the value of --fits in a command for the node itself
}

// onProblems returns the steps for a node whose kubelet does not start, or cannot use its state files.
func (f fitAdviser) onProblems() FitSteps {
	const then = "follow the advice of ckpt verify, and ask about the pod again"
	if f.isCopy() { // the copy will not show the repair
		return FitSteps{Next: f.verifyOnNode(), Then: then + " on the node"}
	}
	return FitSteps{Next: f.verify(), Then: then}
}

// onGap returns the steps for a node about which evidence is missing, or whose kubelet ckpt cannot simulate.
func (f fitAdviser) onGap(g *gap.Gap) FitSteps {
	unchecked := f.answer.UncheckedSettings
	switch {
	case len(unchecked) > 0:
		return FitSteps{Next: "ask again without changing " + words.And(unchecked...), Note: tryOnTestNode}
	case g.Part == gap.Model:
		// The gap, or else the answer about the node, may say how to get more evidence. Even with that evidence, ckpt may be
		// unable to simulate this kubelet, so a test node is always suggested.
		if next := cmp.Or(g.Next, f.answer.Next); next != "" {
			return FitSteps{Next: next, Note: tryOnTestNode}
		}
		return FitSteps{Next: tryOnTestNode}
	case errors.Is(g.Err, fs.ErrPermission):
		return FitSteps{Next: "run the same command with sudo"}
	case g.Next != "":
		return FitSteps{Next: g.Next, Then: "ask about the pod again"}
	case f.needsConfigFlag(g):
		return FitSteps{Next: "ask again, and name the kubelet's configuration file with --config FILE"}
	}
	return f.onMissingEvidence()
}

// onDoubt returns the steps for a simulated admission that has no definite result.
func (f fitAdviser) onDoubt(doubt admission.Doubt) FitSteps {
	switch doubt {
	case admission.MachineUnknown:
		return f.onMissingEvidence()
	case admission.NoPlugin:
		return FitSteps{Next: "check the spelling of the resource, and that its device plugin runs on this node",
			Note: "ckpt cannot check a resource that no device plugin provides. To check the rest of the pod, ask again without that resource"}
	case admission.DeviceNodesUnknown:
		return f.onUnknownDeviceNodes()
	case admission.PluginChooses:
		if f.Planned { // this node does not have the settings or the release of the question yet
			return FitSteps{Next: tryOnTestNode}
		}
		return FitSteps{Next: "ckpt cannot predict the plugin's choice. To find out, create the pod on this node"}
	case admission.RequestsUnrecorded:
		return f.onUnrecordedRequests()
	case admission.PodsMayHaveLeft:
		return FitSteps{Next: f.askOnNode(), Note: "the kubelet must be running, and must have started its pods"}
	case admission.BreaksKubelet:
		return FitSteps{Next: "do not create this pod on this node. Ask again with another number of CPUs, or choose another node"}
	}
	return FitSteps{Next: tryOnTestNode}
}

// onMissingEvidence returns the steps for evidence that no flag can supply.
func (f fitAdviser) onMissingEvidence() FitSteps {
	if f.nodeShowsMore() {
		return FitSteps{Next: f.askOnNode()}
	}
	return FitSteps{Next: tryOnTestNode}
}

// onUnknownDeviceNodes returns the steps that let ckpt ask the kubelet for the NUMA nodes of its devices.
func (f fitAdviser) onUnknownDeviceNodes() FitSteps {
	const why = "only a running kubelet can report where free devices are"
	if f.isCopy() || f.nodeShowsMore() {
		return FitSteps{Next: f.askOnNode(), Note: why}
	}
	return FitSteps{Next: "ask again when the kubelet runs and answers on its pod-resources socket", Note: why}
}

// onUnrecordedRequests returns the steps that show how much the node's other pods request.
func (f fitAdviser) onUnrecordedRequests() FitSteps {
	switch {
	case !newChecker(f.Scenario).evidence().mayGetSpecs():
		return FitSteps{Next: "check that the other pods leave enough of the node's allocatable resources: kubectl describe node " + nodeArgument(f.Node)}
	case f.Question == "": // standard input is in use, so the list of pods cannot be piped in
		return FitSteps{Next: "save the specs of the pods: kubectl get pods -A -o json > pods.json", Then: "ask again with --pods pods.json"}
	}
	return FitSteps{Next: "give ckpt the specs of the pods: " + f.questionWithPodList()}
}

func (f fitAdviser) askOnNode() string {
	verb := "explain --fits " + termtext.ShellPath(f.podArgument)
	return ckptCommand{Scenario: f.Scenario, place: onNodeItself, verb: verb, args: f.questionFlags()}.String()
}

// stepsToNameRelease returns the steps if the simulated releases disagree. Either the node's own release is unknown, or
// the user has named several.
func stepsToNameRelease(ownIsUnknown bool) FitSteps {
	if ownIsUnknown {
		return FitSteps{Next: "look up the node's release: kubectl get nodes", Then: "ask again with --kubelet RELEASE"}
	}
	return FitSteps{Next: "ask again with only one release in --kubelet"}
}
