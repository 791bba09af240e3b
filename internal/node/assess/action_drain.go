package assess

import (
	"cmp"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// An evictor makes the actions that take pods off the node, or have them created anew.
type evictor struct{ *Scenario }

// candidates returns the way to take pods off the node, as a list of at most one candidate. If pods is empty, it is
// unknown which pods have to go.
//
// The normal way is a drain. If the node is drained already, or a drain would leave all these pods running, they are
// stopped by hand. Neither helps a DaemonSet's pod that could never come back, so its requests are changed first.
func (ev evictor) candidates(pods []startup.Holder) []candidate {
	remaining := filter(pods, ev.mayRun)
	if unfit := ev.daemonsThatNeverFit(remaining); len(unfit) > 0 {
		return []candidate{{actions: []Action{ev.changeRequests(unfit)}, needsKubelet: true, concedes: true}}
	}
	if ev.drainMayHelp(pods) {
		return []candidate{{actions: []Action{ev.drain()}, needsKubelet: true}}
	}
	if stop := ev.stop(remaining); stop != nil {
		return []candidate{{actions: stop, needsKubelet: true}}
	}
	return nil
}

// drainMayHelp reports whether a drain may take any of the pods off the node. If pods is empty, any pod counts.
func (ev evictor) drainMayHelp(pods []startup.Holder) bool {
	if ev.drained || ev.looksDrained() {
		return false
	}
	return len(pods) == 0 || slices.ContainsFunc(pods, func(h startup.Holder) bool {
		effect := ev.drainEffect(h.Pod)
		return ev.mayRun(h) && (effect == inventory.Evicts || effect == inventory.MayLeave)
	})
}

// looksDrained reports whether the node has only static pods, and pods that belong to a DaemonSet or are named as if they did.
func (ev evictor) looksDrained() bool {
	inv := ev.original().pods()
	return inv.Complete && !slices.ContainsFunc(inv.Pods, func(p *inventory.Pod) bool {
		effect := ev.drainEffect(p.UID)
		nothingIsKnown := effect == inventory.MayLeave && ev.Node.Pods[p.UID].Name == ""
		return p.MayExist() && (effect == inventory.Evicts || nothingIsKnown)
	})
}

// howToVacate returns a clause for a note, which says how to take pods off a node whose kubelet works.
func (ev evictor) howToVacate(pods []startup.Holder) string {
	mayStay := filter(pods, func(h startup.Holder) bool { return ev.mayRun(h) && ev.drainEffect(h.Pod) != inventory.Evicts })
	byHand := ev.stop(mayStay)
	switch drains := ev.drainMayHelp(pods); {
	case drains && len(mayStay) > maxNamedPods:
		return "drain the node first, and stop the affected pods that the drain leaves running"
	case drains && byHand != nil:
		return "drain the node first; then " + inOneLine(byHand)
	case drains:
		return "drain the node first"
	case ev.drained && byHand != nil:
		return "also do this after the drain: " + inOneLine(byHand)
	case byHand != nil:
		return "first " + inOneLine(byHand)
	}
	return "first stop any remaining pods that have assignments"
}

// startKubeletAction returns the instruction to start the kubelet. It has no effect in a simulation.
func startKubeletAction() Action { return Action{Kind: StartService, Text: "start the kubelet"} }

// startAction returns the instruction to start a stopped kubelet with the release that the user asks about.
func (cmd commands) startAction() Action {
	if isOtherRelease(cmd.Node, cmd.Start.Release) {
		return Action{Kind: StartService, Text: "install kubelet " + cmd.Start.Release + " and start it"}
	}
	return startKubeletAction()
}

// podBeforeActions returns what was known about a pod before any action was simulated. For an unknown pod, the result
// has only the UID.
func (ev evictor) podBeforeActions(uid string) *inventory.Pod {
	return cmp.Or(ev.original().pods().Pod(uid), &inventory.Pod{UID: uid})
}

// drainEffect says what a drain does to a pod.
func (ev evictor) drainEffect(uid string) inventory.DrainEffect {
	// If the pod's controller is unknown, DrainEffect guesses from the pod's name whether it may belong to a DaemonSet.
	return ev.podBeforeActions(uid).DrainEffect(ev.Node.Pods[uid].Name)
}

// drain returns the action that runs kubectl drain for this node. In a simulation, it removes the pods that a drain is
// certain to evict, and those without a controller, which have to go before the drain succeeds.
func (ev evictor) drain() Action {
	var withoutController []startup.Holder
	for _, pod := range ev.original().pods().Pods {
		if pod.Controller() == inventory.NoController && pod.MayExist() {
			withoutController = append(withoutController, startup.Holder{Pod: pod.UID})
		}
	}
	drain := drainAction(nodeArgument(ev.Node))
	drain.effect = func(n *node.Snapshot) {
		ev.removePods(n, func(uid string) bool { return ev.drainEffect(uid) == inventory.Evicts })
	}
	// The action lists only the pods that block the drain, and not all that it evicts.
	drain.Pods = ev.podsOf(withoutController)
	drain.cost = ev.costOfDraining(withoutController)
	drain.note = "if the drain or a ckpt command fails, do not go on with the remaining steps"
	if ev.neverGetsGoodAnswer() {
		drain.note = "if the drain fails, do not go on with the remaining steps; ckpt verify never exits 0 for this kubelet"
	}
	if !ev.Planned && !ev.Node.Kubelet.Running { // a copy of the files does not show whether the kubelet works
		drain.Text = "only if the node is Ready: " + drain.Run
	}
	return drain
}

// stop returns the actions that stop pods by hand. It covers those of the given pods that a drain may leave running,
// and skips the others. There is one action each for static pods, for pods of DaemonSets, and for pods that may belong
// to a DaemonSet. Each action's undo lets its pods run again.
func (ev evictor) stop(pods []startup.Holder) (actions []Action) {
	for _, effect := range []inventory.DrainEffect{inventory.LeavesStatic, inventory.LeavesDaemonSet, inventory.MayLeave} {
		group := filter(pods, func(h startup.Holder) bool { return ev.drainEffect(h.Pod) == effect })
		if len(group) == 0 {
			continue
		}
		stopText, resumeText := ev.pauseInstructions(effect, group)
		stop := ev.stopAction(stopText, group)
		stop.undo = &Action{Kind: ResumePods, Text: resumeText, Pods: stop.Pods}
		if effect == inventory.LeavesStatic {
			stop.textWithoutKubelet = ev.moveManifestsOut(group)
			stop.undo.textWithoutKubelet = "once the kubelet runs and " + podsHaveStopped(group) + ", " + resumeText
		}
		actions = append(actions, stop)
	}
	return actions
}

// pauseInstructions returns the instructions that stop some pods by hand, and that let them run again. effect says why
// a drain may leave all these pods running: they are static, they belong to a DaemonSet, or they may belong to one.
func (ev evictor) pauseInstructions(effect inventory.DrainEffect, pods []startup.Holder) (stop, resume string) {
	names, count := namedPods(ev.Node, pods), len(pods)
	switch effect {
	case inventory.LeavesStatic:
		return ev.moveManifestsOut(pods) + ", and wait until " + podsHaveStopped(pods), "move " + ev.manifestsOf(pods) + " back"
	case inventory.LeavesDaemonSet:
		daemonSets := words.Plural(count, "the DaemonSet of ", "the DaemonSets of ") + names
		return "keep " + daemonSets + " off this node", "let " + daemonSets + " run on this node again"
	}
	stop = "if the drain leaves " + names + " running, keep " + words.Plural(count, "its DaemonSet", "their DaemonSets") + " off this node"
	if ev.looksDrained() {
		stop = "keep " + words.Plural(count, "the DaemonSet or other controller of ", "the DaemonSets or other controllers of ") +
			names + " off this node"
	}
	return stop, "if you kept a DaemonSet off this node, let it run there again"
}

// withWaitForKubelet returns the steps of a procedure as they apply to this node's kubelet. Only a kubelet stops a static pod. If
// none runs when the manifest is moved out, the operator has to wait for the pod before moving the manifest back.
func (ev evictor) withWaitForKubelet(actions []Action) []Action {
	mayRun := ev.Node.Kubelet.Running || ev.lacksLiveEvidence()
	if mayRun || slices.ContainsFunc(actions, Action.preparesDrain) {
		return actions
	}
	actions = slices.Clone(actions)
	for i, a := range actions {
		actions[i].Text = cmp.Or(a.textWithoutKubelet, a.Text)
	}
	return actions
}

func (ev evictor) moveManifestsOut(pods []startup.Holder) string {
	return "move " + ev.manifestsOf(pods) + ev.outOfManifestDir(pods...)
}

func podsHaveStopped(pods []startup.Holder) string {
	return words.Plural(len(pods), "the pod has stopped", "the pods have stopped")
}

// manifestsOf names the manifests of static pods. It says what they are, because a pod may be known only by its UID.
func (ev evictor) manifestsOf(pods []startup.Holder) string {
	return words.Plural(len(pods), "the manifest of static pod ", "the manifests of static pods ") + namedPods(ev.Node, pods)
}

// outOfManifestDir returns the words that say from where the manifests of static pods must be moved to stop those pods.
func (ev evictor) outOfManifestDir(pods ...startup.Holder) string {
	text := " out of " + cmp.Or(ev.Node.Source.StaticPodPath(), "the staticPodPath")
	for _, h := range pods {
		isOfPod := func(copies inventory.ManifestCopies) bool { return copies.Pod == ev.Node.PodName(h.Pod) }
		if slices.ContainsFunc(ev.Node.Specs.ManifestCopies, isOfPod) { // the kubelet would run a copy that stays
			return text + " together with all backups"
		}
	}
	return text
}

// stopAction returns an action with the instruction text that stops the given pods. In a simulation, it removes them
// from the node.
func (ev evictor) stopAction(text string, pods []startup.Holder) Action {
	isAmongThem := func(uid string) bool { return problem.HasPod(pods, uid) }
	return Action{Kind: StopPods, Text: text, Pods: ev.podsOf(pods), effect: func(n *node.Snapshot) { ev.removePods(n, isAmongThem) }}
}

// daemonsThatNeverFit returns those of the pods that may belong to a DaemonSet, and that the kubelet rejects even on an
// empty node. Keeping the DaemonSet off the node for a while would not help, because the kubelet would also reject each
// pod that the DaemonSet creates afterwards.
func (ev evictor) daemonsThatNeverFit(pods []startup.Holder) []startup.Holder {
	daemons := filter(pods, func(h startup.Holder) bool {
		effect := ev.drainEffect(h.Pod)
		return effect == inventory.LeavesDaemonSet || effect == inventory.MayLeave
	})
	canSimulateAdmission := ev.Start.Starts && ev.Node.Only == ""
	if len(daemons) == 0 || !canSimulateAdmission {
		return nil
	}
	in := ev.startInput()
	simulated := admission.New(&in, &ev.Start)
	return filter(daemons, func(h startup.Holder) bool { return simulated.NeverFits(h.Pod) })
}

// changeRequests returns the instruction for pods that cannot run on the node with their present requests.
func (ev evictor) changeRequests(pods []startup.Holder) Action {
	names, count := namedPods(ev.Node, pods), len(pods)
	a := ev.stopAction("change the requests of "+names+", or keep "+words.Plural(count, "it", "them")+" off this node for good", pods)
	a.note = "the kubelet would also reject a replacement for " + names + ", even on an empty node"
	return a
}

// removePods changes the snapshot n as if the kubelet had stopped some pods. isRemoved selects them by UID. The pods
// lose their user namespace records, and their entries in cpu_manager_state. The other files may list the pods until the next
// pod is admitted.
func (ev evictor) removePods(n *node.Snapshot, isRemoved func(uid string) bool) {
	if !n.Running.ListsAllPods() { // the simulation needs a list from which to remove the pods
		n.Running = presumedRunning(ev.original().pods())
	}
	n.Running = n.Running.Without(isRemoved)
	// A file with an accepted loss is not checked for missing entries. Without that record, the checks find out anew
	// whether any remaining pod lacks one.
	n.Accepted = nil
	n.Specs.ByUID = maps.Clone(n.Specs.ByUID)
	maps.DeleteFunc(n.Specs.ByUID, func(uid string, _ *inventory.Spec) bool { return isRemoved(uid) })
	if blob := ev.cpuFileWithout(n, isRemoved); blob != nil {
		n.Files[startup.CPUManagerState] = blob
	}
	forgetUserNamespaces(n, isRemoved)
}

// forgetUserNamespaces changes the snapshot n as if the user namespace records of some pods had been deleted.
func forgetUserNamespaces(n *node.Snapshot, isRemoved func(uid string) bool) {
	n.UserNamespaces.Lengths = maps.Clone(n.UserNamespaces.Lengths)
	maps.DeleteFunc(n.UserNamespaces.Lengths, func(uid string, _ uint32) bool { return isRemoved(uid) })
}

// presumedRunning returns a stand-in for the observed pods of a node whose cgroups are not known. It presumes that
// every pod runs that may still run, and that nothing is known of its containers.
func presumedRunning(inv *inventory.Inventory) *holdings.Observed {
	isPinned := func(c inventory.Container) bool { return !c.Assigned.CPUs.IsEmpty() || c.Assigned.Memory != nil }
	observed := &holdings.Observed{Alive: true} // Alive says that pods run on the node
	for _, pod := range inv.Pods {
		if !inv.MayRun(pod.UID) {
			continue
		}
		presumed := running.Pod{UID: pod.UID, Unknown: "its containers are not known"}
		// observed.Pods is for Guaranteed pods, and observed.Shared for all others. A pod with pinned CPUs or memory is
		// taken to be Guaranteed.
		if slices.ContainsFunc(pod.Containers, isPinned) {
			observed.Pods = append(observed.Pods, presumed)
		} else {
			observed.Shared = append(observed.Shared, presumed)
		}
	}
	return observed
}

// cpuFileWithout returns the bytes of n's cpu_manager_state as the installed kubelet writes it after some pods have
// ended. isRemoved selects those pods by UID. It returns nil if the file is not intact, or cannot be encoded for that
// kubelet.
func (ev evictor) cpuFileWithout(n *node.Snapshot, isRemoved func(uid string) bool) []byte {
	old := n.IntactCPUState()
	if old == nil {
		return nil
	}
	st, _ := remedy.WithoutCPUsOf(*old, isRemoved)
	// WithoutCPUsOf also drops the pods' baselines. They hold no CPUs, and ckpt does not simulate their removal by the kubelet.
	st.Baselines = old.Baselines
	writer := config.Resolve(n.Configured, cmp.Or(n.Kubelet.Release, ev.Start.Release), n.Gates)
	blob, _ := kubelet.Encode(st, writer.Release, writer.FormatGates()) // nil if that kubelet cannot write this state
	return blob
}

// podsOf returns the pods in the form in which an action lists them: with their names, and whether they are static.
func (ev evictor) podsOf(held []startup.Holder) (pods []Pod) {
	for _, h := range held {
		name := ev.Node.Pods[h.Pod]
		isStatic := ev.drainEffect(h.Pod) == inventory.LeavesStatic
		pods = append(pods, Pod{UID: h.Pod, Namespace: name.Namespace, Name: name.Name, Static: isStatic})
	}
	return pods
}
