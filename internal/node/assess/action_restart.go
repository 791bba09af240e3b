package assess

import (
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// podsByAccess divides pods by how an operator can recreate them.
type podsByAccess struct {
	byNamespace     map[string][]startup.Holder // kubectl can delete these
	static, unnamed []startup.Holder
}

func (ev evictor) byAccess(pods []startup.Holder) podsByAccess {
	groups := podsByAccess{byNamespace: map[string][]startup.Holder{}}
	for _, h := range pods {
		switch name := ev.Node.Pods[h.Pod]; {
		case ev.podBeforeActions(h.Pod).IsStatic():
			groups.static = append(groups.static, h)
		case name.Name != "":
			groups.byNamespace[name.Namespace] = append(groups.byNamespace[name.Namespace], h)
		default:
			groups.unnamed = append(groups.unnamed, h)
		}
	}
	return groups
}

// removeRejected returns the actions that delete those of the pods that the kubelet has rejected, and leave the others
// running. If pods is empty, any pod may be rejected.
func (ev evictor) removeRejected(pods []startup.Holder) (actions []Action) {
	onThisNode := "spec.nodeName=" + nodeArgument(ev.Node)
	groups := ev.byAccess(pods)
	for namespace, named := range sorted.All(groups.byNamespace) {
		if len(named) > maxNamedPods { // a field selector cannot list several names
			actions = append(actions, ev.deleteFailed(namespace, onThisNode, named))
			continue
		}
		for _, h := range named {
			actions = append(actions, ev.deleteFailed(namespace, "metadata.name="+ev.Node.Pods[h.Pod].Name, []startup.Holder{h}))
		}
	}
	if groups.unnamed != nil || len(pods) == 0 {
		actions = append(actions, ev.lookForRejected(groups.unnamed))
	}
	for _, h := range groups.static {
		text := "if the kubelet rejects static pod " + podName(ev.Node, h.Pod) + ", move its manifest" + ev.outOfManifestDir(h) +
			", and back once the pod is gone"
		actions = append(actions, Action{Kind: RestartPods, Text: text, Pods: ev.podsOf([]startup.Holder{h}), IfRejected: true})
	}
	return actions
}

// deleteFailed returns the command that deletes the failed pods that match a field selector.
func (ev evictor) deleteFailed(namespace, selector string, atRisk []startup.Holder) Action {
	a := commandAction(RestartPods, "kubectl delete pod -n "+namespace+" --field-selector status.phase=Failed,"+selector, nil)
	a.Pods, a.IfRejected = ev.podsOf(atRisk), true
	a.note = "kubectl deletes only the pods that have failed, so first wait until the node is Ready. " +
		"A failed pod is replaced only if it has a controller"
	return a
}

// lookForRejected returns the instruction in words, for pods that have no known name or will probably be admitted.
func (ev evictor) lookForRejected(atRisk []startup.Holder) Action {
	text := "if the kubelet rejects pods, recreate only those; to list them: " + listFailedPods(ev.Node)
	return Action{Kind: RestartPods, Text: text, Pods: ev.podsOf(atRisk), IfRejected: true}
}

// adviceAfterNextStart is for pods whose admission only the kubelet's start can show.
func adviceAfterNextStart(n *node.Snapshot) string {
	return "after the kubelet's next start, look for rejected pods: " + listFailedPods(n)
}

func listFailedPods(n *node.Snapshot) string {
	return "kubectl get pods -A --field-selector status.phase=Failed,spec.nodeName=" + nodeArgument(n)
}

// recreateIfUnpinned returns the instruction for pods that may start a container without its assignments.
func (ev evictor) recreateIfUnpinned(pods []startup.Holder) []Action {
	if len(pods) == 0 {
		return nil
	}
	text := "if ckpt verify then warns that a container of " + namedPods(ev.Node, pods) + " has no entry, " +
		ev.sharedStake(pods).instruction("recreate the affected pods")
	return []Action{{Kind: RestartPods, Text: text, Pods: ev.podsOf(pods)}}
}

// recreateEach returns the actions that recreate the given pods, so that the kubelet admits them as new pods.
func (ev evictor) recreateEach(pods []startup.Holder) []Action {
	actions := ev.deletePods(filter(pods, func(h startup.Holder) bool { return !ev.podBeforeActions(h.Pod).IsStatic() }))
	// A static pod is admitted anew only if its manifest goes away and comes back. kubectl would delete only its mirror pod.
	if static := ev.byAccess(pods).static; static != nil {
		text := ev.moveManifestsOut(static) + ", and back once " + podsHaveStopped(static)
		actions = append(actions, Action{Kind: RestartPods, Text: text, Pods: ev.podsOf(static)})
	}
	return actions
}
