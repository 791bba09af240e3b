package remedy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// computeLosses corrects the list of pods that lose something by the change c. The steps have estimated that list from
// the files alone. For the CPU and memory files, the estimate is replaced by what the node's containers really have, if
// that is known.
func (p *planner) computeLosses(c *Change) {
	if c.File == startup.ActuatedPods {
		p.computeRestarts(c)
		return
	}
	isCPUOrMemory := c.File == startup.CPUManagerState || c.File == startup.MemoryManagerState
	changesContent := slices.ContainsFunc(c.Steps, func(s Step) bool { return !s.keepsContent() })
	// The steps' estimate stays if no pod runs (c.Idle), for any other file, and if the file is only restored or converted.
	if c.Idle || !isCPUOrMemory || !changesContent {
		return
	}
	if c.Lossy() && p.assignsNothing(c) {
		c.Loses, c.Unread = []startup.Holder{}, false
		c.Steps[len(c.Steps)-1].Basis = "the policy is none, so it assigns nothing to pods"
		return
	}
	inferred := p.evidence().InferAssignments()
	if inferred == nil {
		return
	}
	oldVerdict := p.verdictOf(c.File, c.Old)
	newContent := p.input.ContentOf(c.File, c.New)
	mayDropEntries := c.Lossy() || c.Rebuilds()
	losers := map[string]string{} // the reason, by UID
	if mayDropEntries {
		losers = podsLosingAssignments(inferred, c.File, &oldVerdict, newContent)
	}
	p.addWaitingLosers(c, newContent, losers)
	for _, pod := range p.podsStartingUnpinned(c.File, &oldVerdict) {
		losers[pod] = ""
	}
	c.Loses, c.Unread = []startup.Holder{}, false // the containers show all losers, so none is unknown
	for pod, why := range sorted.All(losers) {
		c.Loses = append(c.Loses, startup.Holder{Pod: pod, Why: why})
	}
	// Now that the losers are known, update the evidence that the plan prints (Step.Basis). A change that drops entries on purpose,
	// to make room for other pods, already explains that in its Basis.
	if makesRoom := Frees(c); mayDropEntries && !makesRoom {
		c.amendBasis(p.omittedPodsWithoutCgroup(oldVerdict.Content, newContent))
	}
}

// droppedField returns the path of a field that the change c removes, and that a patched or newer kubelet may have written. The
// result is "" if there is none. After a restoration, the checksum has proved that such a field was only damage.
func (p *planner) droppedField(c *Change) string {
	if c.Old == nil || c.Steps[0].Does == Restore {
		return ""
	}
	old := p.verdictOf(c.File, c.Old)
	field := finding.First(old.Findings, finding.Unverifiable)
	// A checksum over embedded text matches whatever fields that text has.
	if field == nil && old.State == kubelet.StateOK {
		field = finding.First(old.Findings, finding.UnknownField)
	}
	if field == nil {
		return ""
	}
	return field.Path
}

// hasStaticPolicy reports whether the manager of the CPU or memory file is configured with its static policy.
func (p *planner) hasStaticPolicy(file string) bool {
	if file == startup.MemoryManagerState {
		return p.input.Settings().StaticMemory()
	}
	return p.input.Settings().StaticCPU()
}

// assignsNothing reports whether the CPU or memory file of the change c has no assignments to lose. That is so if the manager's
// policy is not static, and neither the old file nor a running container shows that it was static before.
func (p *planner) assignsNothing(c *Change) bool {
	readable, _ := p.encodeReadablePart(c.File, c.Old)
	oldPolicy := p.verdictOf(c.File, readable).Policy
	wasStatic := oldPolicy == config.CPUPolicyStatic
	isPinned := func(a holdings.Assignment) bool { return a.Runs && !a.CPUs.IsEmpty() }
	if c.File == startup.MemoryManagerState {
		wasStatic = oldPolicy == config.MemoryPolicyStatic
		isPinned = func(a holdings.Assignment) bool { return a.Runs && a.Memory != nil }
	}
	if wasStatic || p.hasStaticPolicy(c.File) {
		return false
	}
	if inferred := p.evidence().InferAssignments(); inferred != nil {
		return !slices.ContainsFunc(inferred.Assignments, isPinned)
	}
	// The containers cannot be seen, so the configuration has to be beyond doubt. A misspelt field turns a policy off.
	start, err := p.simulateWith(p.input.Files)
	warnsOfConfig := func(step startup.Step) bool { return step.Warning != "" && step.Stage == startup.StageConfig }
	return err == nil && !slices.ContainsFunc(start.Steps, warnsOfConfig)
}

// addWaitingLosers adds the pods that the change c leaves without an entry for a container that does not run. It adds
// them to losers, which maps a UID to the reason, and to c.Waiting. Pods that losers has already are skipped.
// newContent is the file's content after the change.
func (p *planner) addWaitingLosers(c *Change, newContent any, losers map[string]string) {
	waiting := p.waitingPodsAtRisk(c.File, newContent)
	// If the change drops entries to make room for some pods, it may put other pods at risk. Those displaced pods are losers too.
	if Frees(c) {
		for _, pod := range p.displaced {
			if p.input.Inventory().Pod(pod).HasRunningContainer() {
				losers[pod] = cmp.Or(losers[pod], "the kubelet may admit other pods first, and then reject this running pod")
			} else {
				waiting[pod] = cmp.Or(waiting[pod], "the pod is not running, and its assignments go to other pods")
			}
		}
	}
	for pod, why := range sorted.All(waiting) {
		if _, named := losers[pod]; !named {
			losers[pod] = why
			c.Waiting = append(c.Waiting, pod)
		}
	}
}

// podsStartingUnpinned is for a CPU or memory file whose policy has been turned off. It returns the admitted pods that have an
// entry in the old file for a container that has yet to start. No cgroup shows such an assignment.
func (p *planner) podsStartingUnpinned(file string, before *kubelet.Verdict) (pods []string) {
	if p.hasStaticPolicy(file) {
		return nil
	}
	for _, pod := range p.evidence().Inventory().Pods {
		isTerminating := pod.Spec != nil && pod.Spec.Terminating
		if pod.Presence != inventory.Exists || pod.AwaitsStart || isTerminating {
			continue
		}
		waitsWithEntry := func(c inventory.Container) bool {
			return c.State == inventory.NotStarted && hasEntryFor(before.Content, pod.UID, c.Name)
		}
		if slices.ContainsFunc(pod.Containers, waitsWithEntry) {
			pods = append(pods, pod.UID)
		}
	}
	return pods
}

// computeRestarts corrects the list of pods that lose something by c, a change of actuated_pods_state. A kubelet
// resizes each container whose entry is lost to the size that it already has. That harms only the pods whose resize
// policy restarts the container, so c.Loses becomes those pods and the pods whose policy is unknown. The list stays as it
// is if no pod runs, or if the kubelet is not known to start.
func (p *planner) computeRestarts(c *Change) {
	if !c.Lossy() || !p.input.Running.HasRunningPods() {
		return
	}
	start, err := p.simulateWith(p.input.Files) // the planner's files already have all planned changes, including c
	if err != nil || !start.Starts {
		return
	}
	restarts := admission.New(&p.input, &start).FindRestarts()
	c.Loses, c.Unread = []startup.Holder{}, false // the simulation names all losers, so none is unknown
	// A pod whose resize policy is not known may restart a container too.
	for _, uid := range slices.Concat(restarts.Resized, restarts.PolicyUnknown) {
		c.Loses = append(c.Loses, startup.Holder{Pod: uid})
	}
	if len(c.Loses) == 0 {
		c.Steps[len(c.Steps)-1].Basis = "no running container has resizePolicy RestartContainer"
	}
}

// amendBasis corrects the evidence that the plan prints for the change (Step.Basis), once the pods that lose by it are known.
// If no running container loses anything, the Basis normally becomes just that statement. omitted are the UIDs of pods without
// a cgroup whose entries the change drops. They are appended to the Basis.
func (c *Change) amendBasis(omitted []string) {
	// The step to amend is the last one that repairs the file. A final Assign step only adds entries to its result.
	step := &c.Steps[len(c.Steps)-1]
	if step.Does == Assign && len(c.Steps) > 1 {
		step = &c.Steps[len(c.Steps)-2]
	}
	// c.Waiting is a subset of c.Loses: the pods in which only a container that does not run is affected.
	affectsRunningContainer := len(c.Loses) > len(c.Waiting)
	basisListsSources := step.Evidence != nil // as in "3 assignments are read from cgroups", which is worth keeping
	if !affectsRunningContainer && !basisListsSources {
		step.Basis = "no running container is affected"
	}
	if omitted != nil {
		step.Basis += "; these pods have no cgroup and are left out: " + strings.Join(omitted, ", ")
	}
}

// podsLosingAssignments returns the pods that lose CPUs or memory, or may lose them, if file gets newContent. inferred
// is what their containers really have, and before is the verdict on the old file.
//
// The result is by UID. If a pod may lose something because its assignments are unknown, the value says why they are
// unknown. Otherwise the value is "".
func podsLosingAssignments(inferred *holdings.Inferred, file string, before *kubelet.Verdict, newContent any) map[string]string {
	losers := map[string]string{}
	// newContent is either a CPU state or a memory state, so one of these two is nil.
	cpus, _ := newContent.(*kubelet.CPUState)
	memory, _ := newContent.(*kubelet.MemoryState)
	for _, a := range inferred.Assignments {
		if losesCPUs(a, cpus) || losesMemory(a, memory) {
			losers[a.Pod] = ""
		}
	}
	// An ambiguity is a container or a whole pod whose real assignment could not be inferred. Only its entry in the file
	// can keep that assignment.
	for _, doubt := range inferred.Ambiguities {
		if !doubt.Concerns(file) {
			continue
		}
		keepsEntry := hasEntryFor(newContent, doubt.Pod, doubt.Container)
		// If nothing is known of a whole pod, having some entries does not prove that the pod has all it needs. The
		// entries are trusted only if the old file was intact and listed the pod too.
		listedByKubelet := before.State == kubelet.StateOK && hasEntryFor(before.Content, doubt.Pod, doubt.Container)
		mayBeIncomplete := doubt.Container == holdings.WholePod && !listedByKubelet
		if !keepsEntry || mayBeIncomplete {
			losers[doubt.Pod] = cmp.Or(losers[doubt.Pod], doubt.Why)
		}
	}
	return losers
}

// losesCPUs reports whether a container loses its exclusive CPUs if cpu_manager_state becomes newState; a is what the
// container really has. A running container must keep the same CPUs. For one that is about to restart, any entry will
// do. newState is nil if the change is to another file, which takes no CPUs away.
func losesCPUs(a holdings.Assignment, newState *kubelet.CPUState) bool {
	if newState == nil || a.CPUs.IsEmpty() {
		return false
	}
	entry := newState.Entries[a.Pod][a.Container]
	restartsWithoutCPUs := a.Restarts && entry == ""
	runsOnOtherCPUs := a.Runs && !cpulist.Set(entry).Equals(a.CPUs)
	return restartsWithoutCPUs || runsOnOtherCPUs
}

// losesMemory reports whether a container loses its memory if memory_manager_state becomes newState; a is what the
// container really has. A running container needs its own entry. For one that is about to restart, it is enough that
// its pod has memory. newState is nil if the change is to another file, which takes no memory away.
func losesMemory(a holdings.Assignment, newState *kubelet.MemoryState) bool {
	if newState == nil || a.Memory == nil {
		return false
	}
	// A container that seems about to restart may really be a completed init container, which needs no memory. So it
	// counts as a loss only if the whole pod is left without memory.
	entries := newState.Entries[a.Pod]
	restartsWithoutMemory := a.Restarts && !holdsMemory(entries)
	runsWithoutEntry := a.Runs && entries[a.Container] == nil
	return restartsWithoutMemory || runsWithoutEntry
}

// omittedPodsWithoutCgroup returns the UIDs of the finished or waiting pods whose entries a change drops from a CPU or
// memory file. before and after are the file's content without and with the change.
func (p *planner) omittedPodsWithoutCgroup(before, after any) (omitted []string) {
	const anyContainer = holdings.WholePod
	podsWithoutCgroup := slices.Concat(p.input.Running.Finished, p.input.Running.Waiting)
	for _, uid := range podsWithoutCgroup {
		if hasEntryFor(before, uid, anyContainer) && !hasEntryFor(after, uid, anyContainer) {
			omitted = append(omitted, uid)
		}
	}
	return omitted
}

// holdsMemory reports whether any container of a pod has a memory block of more than zero bytes.
func holdsMemory(containers map[string][]kubelet.Block) bool {
	for _, blocks := range containers {
		if slices.ContainsFunc(blocks, func(b kubelet.Block) bool { return b.Size > 0 }) {
			return true
		}
	}
	return false
}

// hasEntryFor reports whether the content of a CPU or memory file has an entry for a container of a pod. If container
// is holdings.WholePod, an entry for any container of the pod counts.
func hasEntryFor(content any, pod, container string) bool {
	switch st := content.(type) {
	case *kubelet.CPUState:
		return hasContainerEntry(st.Entries[pod], container)
	case *kubelet.MemoryState:
		return hasContainerEntry(st.Entries[pod], container)
	}
	return false
}

// hasContainerEntry reports whether the entries of one pod include the named container or, if name is
// holdings.WholePod, any container.
func hasContainerEntry[V any](containers map[string]V, name string) bool {
	_, has := containers[name]
	return has || (name == holdings.WholePod && len(containers) > 0)
}
