package assess

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// evictionCandidates returns the way to take pods off the node, as a list of at most one candidate. That is a drain, if
// the plan has none yet and it may evict any of them; otherwise the pods are stopped by hand. An empty list of pods
// means that it is unknown which have to go. There is no candidate if no kubelet can run to evict them.
func (s *Scenario) evictionCandidates(pods []startup.Holder) []candidate {
	access := s.original().accessForDrain()
	remaining := slices.DeleteFunc(slices.Clone(pods), func(h startup.Holder) bool { return !s.mayRun(h) })
	drainMayEvict := func(h startup.Holder) bool {
		effect := s.drainEffect(h.Pod)
		return effect == inventory.Evicts || effect == inventory.MayLeave
	}
	var evict []Action
	switch {
	case !access.possible:
		return nil
	case !s.drained && (len(pods) == 0 || slices.ContainsFunc(remaining, drainMayEvict)):
		evict = []Action{s.drainAction()}
	default:
		evict = s.stopActions(remaining)
	}
	if evict == nil {
		return nil
	}
	return []candidate{{actions: slices.Concat(access.needs, evict)}}
}

// drainAccess says whether the node can be drained, which needs a running kubelet, and which actions bring that kubelet
// up first.
type drainAccess struct {
	possible bool
	needs    []Action
}

// accessForDrain returns whether and how the node can be drained. The result is cached.
func (s *Scenario) accessForDrain() drainAccess {
	if s.cache.drainAccess == nil {
		access := drainAccess{possible: true}
		switch {
		case s.Node.Kubelet.Running:
		case s.Planned:
			access = s.accessThroughInstalledKubelet()
		default: // a copy does not show whether the kubelet runs
			access.possible = s.lacksLiveEvidence() && s.Start.Error == ""
		}
		s.cache.drainAccess = &access
	}
	return *s.cache.drainAccess
}

// accessThroughInstalledKubelet says whether the node can be drained before a planned change, with the kubelet and the
// settings that it has now. If that kubelet cannot start, a drain is only possible if a simulated repair costs nothing.
// The result then has that repair and the start as its actions.
func (s *Scenario) accessThroughInstalledKubelet() drainAccess {
	installed := s.installedScenario()
	if installed == nil || installed.Start.Error == "" { // nothing shows that it is down
		return drainAccess{possible: true}
	}
	x := newSearch(installed)
	x.onlyFree = true
	repair := x.cheapest(plan{}, nil)
	if repair == nil || !repair.isSimulated() || len(repair.lossyChanges()) > 0 {
		return drainAccess{}
	}
	needs := slices.DeleteFunc(repair.actions(), Action.isFix)
	if slices.ContainsFunc(needs, s.editsAskedField) {
		return drainAccess{} // a field cannot be simulated with two values
	}
	if repair.written != nil {
		fix := *repair.fix
		fix.effect = func(n *node.Snapshot) { maps.Copy(n.Files, repair.written.Input.Files) }
		needs = append(needs, fix)
	}
	needs = append(needs, startKubeletAction())
	for i := range needs {
		needs[i].beforeDrain = true
	}
	return drainAccess{possible: true, needs: needs}
}

// installedScenario returns the scenario of the node's own kubelet and settings; nil if its release is unknown.
func (s *Scenario) installedScenario() *Scenario {
	own := *cmp.Or(s.undeleted, s.Node)
	own.Source, own.Config, own.Releases = own.OwnSource, own.Configured, nil
	installed := &Scenario{Options: s.Options, Node: withoutDeletedFiles(&own), Find: s.Find, undeleted: &own}
	installed.Settings, installed.File, installed.Start.Release = nil, "", own.Kubelet.Release
	return installed.simulateStart()
}

// startKubeletAction returns the instruction to start the kubelet. It has no effect in a simulation.
func startKubeletAction() Action { return Action{Kind: StartService, Text: "start the kubelet"} }

// podBeforeActions returns what is known of a pod before any action, which may be only its UID.
func (s *Scenario) podBeforeActions(uid string) *inventory.Pod {
	return cmp.Or(s.original().pods().Pod(uid), &inventory.Pod{UID: uid})
}

// drainEffect says what a drain does to a pod.
func (s *Scenario) drainEffect(uid string) inventory.DrainEffect {
	return s.podBeforeActions(uid).DrainEffect(s.Node.Pods[uid].Name)
}

// drainAction returns the kubectl drain command for this node, with NODE if its name is unknown. It has --force only if
// specs show a pod without a controller, for which kubectl would refuse. In a simulation, it leaves every pod running
// that may be of a DaemonSet.
func (s *Scenario) drainAction() Action {
	command := "kubectl drain " + termtext.ShellWord(cmp.Or(s.Node.Name, "NODE")) + " --ignore-daemonsets --delete-emptydir-data"
	var bare []startup.Holder
	for _, pod := range s.original().pods().Pods {
		if pod.Controller() == inventory.NoController && pod.MayExist() {
			bare = append(bare, startup.Holder{Pod: pod.UID})
		}
	}
	if bare != nil {
		command += " --force"
	}
	drain := commandAction(Drain, command, func(n *node.Snapshot) {
		s.removePods(n, func(uid string) bool { return s.drainEffect(uid) == inventory.Evicts })
	})
	drain.Pods, drain.cost = s.podsOf(bare), s.costOfDeleting(bare)
	return drain
}

// costOfDeleting returns the sentence which warns that the given pods, which have no controller, will not come back
// once kubectl deletes them. It is "" without pods.
func (s *Scenario) costOfDeleting(bare []startup.Holder) string {
	if len(bare) == 0 {
		return ""
	}
	return "kubectl deletes " + words.And(s.podNames(bare)...) + " for good: " + words.Plural(len(bare), "it has", "they have") + " no controller"
}

// stopInstructions say how to stop the pods that a drain leaves running.
var stopInstructions = map[inventory.DrainEffect]string{
	inventory.LeavesStatic:    "move the manifests of %s away before the kubelet changes, and back afterwards",
	inventory.LeavesDaemonSet: "keep the DaemonSet of %s off this node until the kubelet has restarted",
	inventory.MayLeave:        "verify that the drain has evicted %s; keep any DaemonSet among them off this node until the kubelet has restarted",
}

// stopActions returns the actions that stop those of the pods that a drain leaves running.
func (s *Scenario) stopActions(pods []startup.Holder) (actions []Action) {
	for _, effect := range slices.Sorted(maps.Keys(stopInstructions)) {
		some := slices.DeleteFunc(slices.Clone(pods), func(h startup.Holder) bool { return s.drainEffect(h.Pod) != effect })
		if len(some) == 0 {
			continue
		}
		isAmongThem := func(uid string) bool { return problem.HasPod(some, uid) }
		text := fmt.Sprintf(stopInstructions[effect], words.And(s.podNames(some)...))
		actions = append(actions, Action{Kind: StopPods, Text: text, Pods: s.podsOf(some),
			effect: func(n *node.Snapshot) { s.removePods(n, isAmongThem) }})
	}
	return actions
}

// removePods simulates in n that the kubelet has stopped the pods for which leaves is true. Of the state files, only
// cpu_manager_state loses their entries; the others may keep them until the next pod is admitted.
func (s *Scenario) removePods(n *node.Snapshot, leaves func(uid string) bool) {
	if !n.Running.ListsAllPods() {
		n.Running = s.original().presumedRunning()
	}
	n.Running, n.Accepted = n.Running.Without(leaves), nil
	n.Specs.ByUID = maps.Clone(n.Specs.ByUID)
	maps.DeleteFunc(n.Specs.ByUID, func(uid string, _ *inventory.Spec) bool { return leaves(uid) })
	if blob := s.cpuFileWithout(n, leaves); blob != nil {
		n.Files[startup.CPUManagerState] = blob
	}
}

// presumedRunning returns a stand-in for the observed pods of a node whose cgroups are not known. It presumes that
// every pod runs that may still run, and that nothing is known of its containers.
func (s *Scenario) presumedRunning() *holdings.Observed {
	isPinned := func(c inventory.Container) bool { return !c.Assigned.CPUs.IsEmpty() || c.Assigned.Memory != nil }
	o := &holdings.Observed{Alive: true}
	for _, pod := range s.pods().Pods {
		presumed := running.Pod{UID: pod.UID, Unknown: "its containers are not known"}
		switch {
		case !s.pods().MayRun(pod.UID):
		case slices.ContainsFunc(pod.Containers, isPinned):
			o.Pods = append(o.Pods, presumed)
		default:
			o.Shared = append(o.Shared, presumed)
		}
	}
	return o
}

// cpuFileWithout returns the bytes of n's cpu_manager_state as the installed kubelet writes it after the pods have
// ended for which leaves is true. It returns nil if the file is not intact, or cannot be encoded for that kubelet.
func (s *Scenario) cpuFileWithout(n *node.Snapshot, leaves func(uid string) bool) []byte {
	old, _ := n.IntactContent(startup.CPUManagerState).(*kubelet.CPUState)
	if old == nil {
		return nil
	}
	st := *old
	st.Entries, st.PodEntries = maps.Clone(old.Entries), maps.Clone(old.PodEntries)
	shared := cpulist.Set(old.DefaultCPUSet)
	for _, uid := range slices.Concat(sortedKeys(old.Entries), sortedKeys(old.PodEntries)) {
		if leaves(uid) {
			shared = shared.Union(holdings.PodCPUs(old, uid))
			delete(st.Entries, uid)
			delete(st.PodEntries, uid)
		}
	}
	st.DefaultCPUSet = shared.String()
	writer := config.Resolve(n.Configured, cmp.Or(n.Kubelet.Release, s.Start.Release), n.Gates)
	blob, _ := kubelet.Encode(&st, writer.Release, writer.FormatGates()) // nil if it could not have written this
	return blob
}
