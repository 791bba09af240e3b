package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// restart returns the actions for pods that lose their assignments when the kubelet starts. The operator starts the
// kubelet all the same, and then recreates the pods, so that they get new assignments.
func (ev evictor) restart(pods []startup.Holder) []Action {
	return append([]Action{startKubeletAction()}, ev.recreate(pods)...)
}

// recreate returns the actions that have pods deleted, so that they are created and admitted anew. It skips pods that
// a simulated eviction has removed. The others are deleted one by one if they are few, or if a drain may leave any of
// them running. Otherwise the node is drained and uncordoned.
//
// An empty list means that the affected pods are unknown, so it leads to a drain. So does a list of which every pod is skipped.
func (ev evictor) recreate(pods []startup.Holder) []Action {
	pods = ev.withoutEvicted(pods)
	mayOutliveDrain := slices.ContainsFunc(pods, func(h startup.Holder) bool { return ev.drainEffect(h.Pod) != inventory.Evicts })
	areFew := len(pods) > 0 && len(pods) <= maxNamedPods
	if areFew || mayOutliveDrain {
		return ev.recreateEach(pods)
	}
	// This drain comes after the kubelet's start, so it is of the kind RestartPods.
	drain := ev.drain()
	restart := Action{Kind: RestartPods, Text: drain.Text, Run: drain.Run, Pods: ev.podsOf(pods), cost: drain.cost}
	uncordon := *drain.undo
	return []Action{restart, uncordon}
}

// recreateEach returns the actions that recreate the given pods without a drain, so that the kubelet admits them as new
// pods. Ordinary pods are deleted with one kubectl command for each namespace. Static pods, and pods whose names are
// unknown, get instructions in words.
func (ev evictor) recreateEach(pods []startup.Holder) (actions []Action) {
	var static, unnamed []startup.Holder
	byNamespace := map[string][]startup.Holder{}
	for _, h := range pods {
		switch name := ev.Node.Pods[h.Pod]; {
		case ev.podBeforeActions(h.Pod).IsStatic():
			static = append(static, h)
		case name.Name != "":
			byNamespace[name.Namespace] = append(byNamespace[name.Namespace], h)
		default:
			unnamed = append(unnamed, h)
		}
	}
	for namespace, named := range sorted.All(byNamespace) {
		actions = append(actions, ev.deletePods(namespace, named))
	}
	if unnamed != nil {
		actions = append(actions, Action{Kind: RestartPods, Text: "restart " + namedPods(ev.Node, unnamed), Pods: ev.podsOf(unnamed)})
	}
	// A static pod is admitted anew only if its manifest goes away and comes back. kubectl would delete only its mirror pod.
	if static != nil {
		text := "move the " + words.Plural(len(static), "manifest", "manifests") + " of " + namedPods(ev.Node, static) +
			" out of " + ev.manifestDir() +
			", and back once " + words.Plural(len(static), "the pod has", "the pods have") + " stopped"
		actions = append(actions, Action{Kind: RestartPods, Text: text, Pods: ev.podsOf(static)})
	}
	return actions
}

// deletePods returns the command that deletes pods of one namespace, so that their controllers create them again. The
// command also deletes pods without a controller, so the action warns of pods that will not or may not come back.
func (ev evictor) deletePods(namespace string, pods []startup.Holder) Action {
	var names []string
	var withoutController []startup.Holder
	warning := ""
	for _, h := range pods {
		names = append(names, ev.Node.Pods[h.Pod].Name)
		switch ev.podBeforeActions(h.Pod).Controller() {
		case inventory.NoController:
			withoutController = append(withoutController, h)
		case "": // it is not known whether the pod has a controller
			warning = "a deleted pod comes back only if it has a controller"
		}
	}
	slices.Sort(names)
	a := commandAction(RestartPods, "kubectl delete pod -n "+namespace+" "+strings.Join(names, " "), nil)
	a.Pods = ev.podsOf(pods)
	a.cost = costOfDeleting(ev.Node, withoutController)
	a.note = warning
	return a
}
