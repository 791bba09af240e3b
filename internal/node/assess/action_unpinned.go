package assess

import (
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// pinningAdvice returns a note that names the running pods whose memory stays unpinned at the first start with
// the Static policy, and the actions that recreate them. Both are empty if there is no such pod.
func (ev evictor) pinningAdvice() (note string, actions []Action) {
	isFirstStart := ev.Start.Memory != nil && len(ev.Start.Memory.Entries) == 0 // otherwise, a missing entry is a warning
	if ev.File != "" || !isFirstStart {
		return "", nil
	}
	pods := ev.withoutEvicted(holdersOf(ev.simulateAdmission().MemoryUnpinned))
	if len(pods) == 0 {
		return "", nil
	}
	note = "the memory of " + namedPods(ev.Node, pods) + " is not pinned to NUMA nodes until " +
		words.Plural(len(pods), "the pod is", "the pods are") + " recreated"
	// Unpinned memory is no reason to delete a pod for good.
	var managed, bare []startup.Holder
	for _, h := range pods {
		if pod := ev.podBeforeActions(h.Pod); pod.Controller() == inventory.NoController && !pod.IsStatic() {
			bare = append(bare, h)
		} else {
			managed = append(managed, h)
		}
	}
	actions = ev.recreateEach(managed)
	if bare != nil {
		text := "recreate " + namedPods(ev.Node, bare) + " by hand, since " + words.Plural(len(bare), "it has", "they have") + " no controller"
		actions = append(actions, Action{Kind: RestartPods, Text: text, Pods: ev.podsOf(bare)})
	}
	return note, actions
}

// pinningNotes returns notes on the running pods whose memory stays unpinned after the first start with the Static
// memory policy, and on how to recreate them. It is for an answer that lists no actions, so the instructions are part
// of the notes. It returns nil if there is no such pod.
func (ev evictor) pinningNotes() []string {
	note, actions := ev.pinningAdvice()
	if actions == nil {
		return nil
	}
	notes := []string{note, "once the kubelet has started: " + inOneLine(actions)}
	for _, a := range actions {
		notes = addOnce(notes, a.note)
	}
	return notes
}
