package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// This file has every command that ends a running pod, and decides which pods get one. docs/safety.md states the rule.

// A stake is a reason to leave it to the operator whether a running pod ends.
type stake int

const (
	nothingAtStake stake = iota
	hasOtherReplica
	mayNotReturn
	hasNoController
	losesWork
)

// stakeOf decides whether a command may end the pod with this UID. ending are all pods that the advice ends.
func (ev evictor) stakeOf(uid string, ending []startup.Holder) stake {
	pod := ev.podBeforeActions(uid)
	isOtherReplica := func(h startup.Holder) bool { return pod.IsReplicaOf(ev.podBeforeActions(h.Pod)) }
	switch {
	case pod.Controller() == "", ev.Node.Pods[uid].Name == "":
		return mayNotReturn
	case pod.Spec.RunsToCompletion:
		return losesWork
	case pod.Controller() == inventory.NoController:
		return hasNoController
	case !pod.IsReplacedByController():
		return mayNotReturn
	case slices.ContainsFunc(ending, isOtherReplica): // pasted commands would not wait for a replacement
		return hasOtherReplica
	}
	return nothingAtStake
}

// sharedStake returns what is at stake for a step that ends any of the pods. If that differs between them, the result is
// mayNotReturn, whose words cover all cases.
func (ev evictor) sharedStake(pods []startup.Holder) stake {
	stakes := sorted.Unique(collections.MapSlice(pods, func(h startup.Holder) stake { return ev.stakeOf(h.Pod, pods) }))
	if len(stakes) == 1 {
		return stakes[0]
	}
	return mayNotReturn
}

// instruction tells the operator what is at stake. task is what the pods need, such as "recreate prod/db-0".
func (s stake) instruction(task string) string {
	switch s {
	case nothingAtStake:
		return task
	case hasOtherReplica:
		return task + " one at a time, and wait until each replica is Ready again"
	case hasNoController:
		return "decide whether to " + task + "; nothing replaces a pod that has no controller"
	case losesWork:
		return "decide whether to " + task + "; a pod that runs to completion loses its work, so let it finish if you can"
	}
	return "decide whether to " + task + ", one pod at a time; " + finding.MayNotReturn
}

// instructionUnderCordon is like instruction, for a cordoned node. A replacement may have nowhere to go, so the operator
// must not wait for it.
func (s stake) instructionUnderCordon(task string) string {
	if s == hasOtherReplica {
		return "decide when to " + task + ", one at a time; unless another node has free devices, " +
			"each replica is down until you uncordon this node"
	}
	return s.instruction(task)
}

// endPods returns a command for each pod that is known to come back, and instructions in words for the others. verb says
// what the command does to a pod.
func (ev evictor) endPods(
	pods []startup.Holder, verb string, instruction func(s stake, task string) string, command func(uid string) Action,
) (actions []Action) {
	byStake := map[stake][]startup.Holder{}
	for _, h := range pods {
		s := ev.stakeOf(h.Pod, pods)
		byStake[s] = append(byStake[s], h)
	}
	for s, group := range sorted.All(byStake) {
		if s != nothingAtStake {
			text := instruction(s, verb+" "+namedPods(ev.Node, group))
			actions = append(actions, Action{Kind: RestartPods, Text: text, Pods: ev.podsOf(group)})
			continue
		}
		for _, pod := range ev.podsOf(group) {
			a := command(pod.UID)
			a.Pods = []Pod{pod}
			actions = append(actions, a)
		}
	}
	return actions
}

// deletePods returns the actions that have running pods replaced by new ones. None of the pods may be static.
func (ev evictor) deletePods(pods []startup.Holder) []Action {
	return ev.endPods(pods, "recreate", stake.instruction, ev.deletePod)
}

// deleteUnderCordon is like deletePods, for a cordoned node.
func (ev evictor) deleteUnderCordon(pods []startup.Holder) []Action {
	return ev.endPods(pods, "delete", stake.instructionUnderCordon, ev.deletePod)
}

func (ev evictor) deletePod(uid string) Action {
	pod := ev.Node.Pods[uid]
	a := commandAction(RestartPods, "kubectl delete pod -n "+pod.Namespace+" "+pod.Name, nil)
	a.note = "deleting a pod ignores its disruption budget, and discards the data in its emptyDir volumes"
	return a
}

// stopSandboxes returns the actions that make the kubelet replace the sandboxes of running pods.
func (ev evictor) stopSandboxes(pods []startup.Holder) []Action {
	return ev.endPods(pods, "stop the sandbox of", stake.instruction, func(uid string) Action {
		task := "stop the sandbox of " + podName(ev.Node, uid)
		if !hasShell(ev.Node) {
			return Action{Kind: RestartPods, Text: task + " in the container runtime"}
		}
		crictl := crictlCommand(ev.Node)
		sandboxes := "$(" + crictl + " pods -q --label " + termtext.ShellWord("io.kubernetes.pod.uid="+uid) + ")"
		// The default of two seconds can end the call after the containers are killed, but before the sandbox has stopped.
		return Action{Kind: RestartPods, Text: task + " " + onNode + crictl + " --timeout 2m stopp " + sandboxes}
	})
}

// crictlCommand returns the start of a crictl command that reaches the kubelet's container runtime.
func crictlCommand(n *node.Snapshot) string {
	program := "crictl"
	if n.Distribution == "RKE2" && n.GatedDropIns != nil { // RKE2 has crictl in its data directory, and not in PATH
		dataDir, _, _ := strings.Cut(n.GatedDropIns.Dir, "/agent/etc/")
		program = termtext.ShellPath(dataDir + "/bin/crictl")
	}
	if n.RuntimeSocket == "" {
		return "sudo " + program
	}
	return "sudo " + program + " --runtime-endpoint " + termtext.ShellWord("unix://"+n.RuntimeSocket)
}

// drainAction returns the command that drains a node. It never has --force, so the safeguards of Kubernetes apply.
func drainAction(nodeName string) Action {
	drain := commandAction(Drain, "kubectl drain "+nodeName+" --ignore-daemonsets --delete-emptydir-data", nil)
	drain.undo = new(uncordonAction(nodeName))
	return drain
}

func uncordonAction(nodeName string) Action {
	command := "kubectl uncordon " + nodeName
	return Action{Kind: Uncordon, Text: "unless the node was cordoned before: " + command, Run: command}
}

// costOfDraining returns the warning for pods that block a drain because they have no controller. It is "" without pods.
func (ev evictor) costOfDraining(pods []startup.Holder) string {
	if len(pods) == 0 {
		return ""
	}
	theyHave := words.Plural(len(pods), "it has", "they have")
	return "kubectl refuses to drain " + namedPods(ev.Node, pods) + ", because " + theyHave + " no controller; " +
		"first decide whether to delete " + words.Plural(len(pods), "it", "them") + " for good"
}

// ActionsAfterRefusal returns the steps that lead on from the refusal to fix a single file.
func ActionsAfterRefusal(r *remedy.Refusal) (actions []Action) {
	if r.LossyRelease == "" {
		for _, text := range r.WayOut {
			actions = append(actions, Action{Kind: Manual, Text: text})
		}
		return actions
	}
	drain := drainAction("NODE")
	drain.Text = "while the current kubelet runs: " + drain.Run
	fix := "ckpt fix --kubelet " + termtext.ShellWord(r.LossyRelease)
	return []Action{
		drain,
		{Kind: RunFix, Text: onNode + "sudo " + fix, Run: "sudo " + fix, Command: fix},
		{Kind: StartService, Text: StartCondition(false /* expectsBad */, false /* acceptsUnknown */) + "start kubelet " + r.LossyRelease},
		*drain.undo,
	}
}
