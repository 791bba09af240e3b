package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// pinningAdvice is for the first start with the Static memory policy, which does not pin the memory of pods that already
// run. It returns a note that names those pods, and the actions that recreate them. Both are empty if there is no such
// pod, or if the question is about a single file.
func (ev evictor) pinningAdvice() (note string, actions []Action) {
	if ev.File != "" || !isFirstStaticStart(ev.Scenario) {
		return "", nil
	}
	pods := ev.withoutEvicted(holdersOf(ev.simulateAdmission().MemoryUnpinned))
	if len(pods) == 0 {
		return "", nil
	}
	note = "the memory of " + namedPods(ev.Node, pods) + " is not pinned to NUMA nodes until " +
		words.Plural(len(pods), "the pod is", "the pods are") + " recreated"
	// Unpinned memory is no reason to delete a pod for good, so a pod that is known not to come back gets no delete command.
	var mayComeBack, withoutController []startup.Holder
	for _, h := range pods {
		if pod := ev.podBeforeActions(h.Pod); pod.Controller() == inventory.NoController && !pod.IsStatic() {
			withoutController = append(withoutController, h)
		} else {
			mayComeBack = append(mayComeBack, h)
		}
	}
	actions = ev.recreateEach(mayComeBack)
	if withoutController != nil {
		theyHave := words.Plural(len(withoutController), "it has", "they have")
		text := "recreate " + namedPods(ev.Node, withoutController) + " by hand, since " + theyHave + " no controller"
		actions = append(actions, Action{Kind: RestartPods, Text: text, Pods: ev.podsOf(withoutController)})
	}
	return note, actions
}

// isFirstStaticStart reports whether the memory manager starts without an entry for any container that may run. The file
// need not be empty, because ckpt fix adds entries for the containers that wait.
func isFirstStaticStart(s *Scenario) bool {
	if s.Start.Memory == nil {
		return false
	}
	for uid, entries := range s.Start.Memory.Entries {
		runsWithEntry := func(c inventory.Container) bool { return c.State == inventory.Running && entries[c.Name] != nil }
		pod := s.pods().Pod(uid)
		if pod == nil || !s.Node.Running.HasRunningPods() || slices.ContainsFunc(pod.Containers, runsWithEntry) {
			return false
		}
	}
	return true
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
