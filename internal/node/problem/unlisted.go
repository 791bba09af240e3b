package problem

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// unlistedProblems returns the problems of pods that a state file should list and does not, because their entries or
// the whole file are missing. The kubelet starts all the same, and treats those pods' resources as free. Losses that
// the user has accepted with ckpt fix come first.
func (f *finder) unlistedProblems() []Problem {
	all := f.acceptedLosses()
	waiting := f.waitingPods()
	for _, p := range f.missingFilesAndEntries() {
		// Pods with a container that has yet to start need their entries too.
		content := f.contentOrEmpty(p.File)
		for _, pod := range waiting {
			lacksEntry := pod.Lacks(content) != ""
			if lacksEntry && !HasPod(p.Pods, pod.UID) {
				p.Pods = append(p.Pods, startup.Holder{Pod: pod.UID})
				p.Waiting = append(p.Waiting, pod.UID)
			}
		}
		if len(p.Pods) > 0 {
			all = append(all, p)
		}
	}
	return all
}

// acceptedLosses returns a problem for each state file from which ckpt fix has dropped entries with the user's consent.
// It leaves out a file if all affected pods have ended since, or if the kubelet finds another fault in it.
func (f *finder) acceptedLosses() (all []Problem) {
	hasEnded := func(h startup.Holder) bool { return !f.input.Inventory().MayRun(h.Pod) }
	for file, affected := range sorted.All(f.input.Accepted) {
		remaining := slices.DeleteFunc(slices.Clone(affected), hasEnded)
		allHaveEnded := len(remaining) == 0 && len(affected) > 0 // if affected is empty, the pods are not known
		if f.acceptedCleanly(file) && !allHaveEnded {
			all = append(all, Problem{Code: finding.EntryMissing.Code, Cause: Accepted, Path: file, File: file, Pods: remaining})
		}
	}
	return all
}

// missingFilesAndEntries returns a possible problem for each state file that is missing or may lack entries. Its Pods
// are those that have assignments which the file does not list. If there are none, the problem is still returned, so
// that the caller can add pods that have yet to start.
func (f *finder) missingFilesAndEntries() (all []Problem) {
	add := func(row finding.Row, file string, pods []startup.Holder) {
		all = append(all, Problem{Code: row.Code, Path: file, File: file, Pods: pods})
	}
	const cpuFile, memoryFile = startup.CPUManagerState, startup.MemoryManagerState
	settings := f.input.Settings()
	if settings.StaticCPU() {
		if f.input.IsMissing(cpuFile) {
			add(finding.FileMissing, cpuFile, f.podsLosingCPUFile())
		} else if st := f.input.CPUState(); st != nil && f.shouldListAllPods(cpuFile) {
			add(finding.EntryMissing, cpuFile, f.podsMissingCPUs(st))
		}
	}
	if settings.StaticMemory() {
		// Unlike the CPU file, this one is checked for missing entries only while pods run: podsMissingMemory has no other evidence.
		if f.input.IsMissing(memoryFile) {
			add(finding.FileMissing, memoryFile, f.podsLosingMemoryFile())
		} else if st := f.input.MemoryState(); st != nil && f.input.Running.HasRunningPods() && f.shouldListAllPods(memoryFile) {
			add(finding.EntryMissing, memoryFile, f.podsMissingMemory(st))
		}
	}
	const claimFile = startup.DRAManagerState
	if f.input.IsMissing(claimFile) {
		add(finding.FileMissing, claimFile, f.podsLosingClaimFile())
	} else if st, _ := f.input.IntactContent(claimFile).(*kubelet.DRAState); st != nil && f.shouldListAllPods(claimFile) {
		add(finding.EntryMissing, claimFile, f.podsMissingClaims(st))
	}
	// An extended resource need not be a device, so requests for one count only if the node is known to have a device plugin.
	if f.input.IsMissing(startup.DeviceCheckpoint) && f.input.PluginSockets == startup.SocketsFound {
		pods, _ := f.input.PodsRequestingDevices()
		add(finding.FileMissing, startup.DeviceCheckpoint, pods)
	} else if f.shouldListAllPods(startup.DeviceCheckpoint) {
		add(finding.EntryMissing, startup.DeviceCheckpoint, f.input.CompareDevices().Unlisted)
	}
	// If actuated_pods_state lists pods, a kubelet must have written allocated_pods_state too.
	if f.input.IsMissing(startup.AllocatedPods) && f.input.UsesAllocatedPods() && len(f.holdersIn(startup.ActuatedPods)) > 0 {
		add(finding.FileMissing, startup.AllocatedPods, f.input.PodsAwaitingResize())
	} else if f.shouldListAllPods(startup.AllocatedPods) {
		add(finding.EntryMissing, startup.AllocatedPods, f.input.PodsMissingAllocation())
	}
	return all
}

// shouldListAllPods reports whether a state file has to be checked for missing entries. A file that the kubelet refuses
// or warns about is reported for that reason instead. So is a file from which ckpt fix has dropped entries with the
// user's consent.
func (f *finder) shouldListAllPods(file string) bool {
	state := f.input.Verdict(file).State
	isUsable := state == kubelet.StateOK || state == kubelet.StateUnsigned // some kubelets accept a checksum of 0
	return isUsable && f.acceptedCleanly(file) && f.input.Accepted[file] == nil
}

// podsLosingCPUFile returns the pods that lose their exclusive CPUs because cpu_manager_state is missing.
func (f *finder) podsLosingCPUFile() []startup.Holder {
	hasCPUs := func(c startup.Assignment) bool { return !c.CPUs.IsEmpty() }
	fromOtherFiles := func() []startup.Holder { return f.podsMissingCPUs(&kubelet.CPUState{}) }
	return f.podsLosingState(startup.CPUManagerState, hasCPUs, fromOtherFiles)
}

// podsLosingMemoryFile returns the pods that lose their guaranteed memory because memory_manager_state is missing.
func (f *finder) podsLosingMemoryFile() []startup.Holder {
	hasMemory := func(c startup.Assignment) bool { return c.Memory != nil }
	return f.podsLosingState(startup.MemoryManagerState, hasMemory, f.guaranteedPods)
}

// podsLosingClaimFile returns the pods that lose their claims because dra_manager_state is missing. The kubelet
// prepares a pod's claims only after it has created the pod's cgroup.
func (f *finder) podsLosingClaimFile() (pods []startup.Holder) {
	for _, p := range f.input.Inventory().Pods {
		if p.MayExist() && !p.AwaitsStart && p.ClaimCount() > 0 {
			pods = addPod(pods, p.UID)
		}
	}
	return f.addAdmittedPods(pods, hasClaims)
}

// podsMissingClaims returns the running pods that use more claims than state lists for them. The kubelet records a claim
// before the pod's first container starts, and removes it after the last has stopped. So a pod counts only if the
// cgroups show a running container. If the pod is in a list of pods, that list must show one too.
func (f *finder) podsMissingClaims(state *kubelet.DRAState) (pods []startup.Holder) {
	listed := map[string]int{}
	for _, claim := range state.List() {
		for uid := range claim.PodUIDs {
			listed[uid]++
		}
	}
	for uid, spec := range sorted.All(f.input.Specs.ByUID) {
		isEnding := spec.Terminating || spec.Finished
		if spec.Claims > listed[uid] && !isEnding && spec.ListsRunningContainer() {
			pods = addPod(pods, uid)
		}
	}
	// The state files give no exact number of claims, because two names in a pod may stand for one claim.
	usesClaim := func(c inventory.Container) bool {
		hasRunForAWhile := c.State == inventory.Running && !f.input.Running.IsJustStarting(c.Observed.Created)
		return hasRunForAWhile && c.Resources != nil && len(c.Resources.Claims) > 0
	}
	for _, p := range f.input.Inventory().Pods {
		isOnlyInFiles := f.input.Specs.ByUID[p.UID] == nil && f.input.IsEstablished(p) && !f.input.MayBeDeleted(p)
		if isOnlyInFiles && listed[p.UID] == 0 && slices.ContainsFunc(p.Containers, usesClaim) {
			pods = addPod(pods, p.UID)
		}
	}
	return pods
}

// podsMissingMemory returns the pods with a running container that has guaranteed memory, but no entry in state.
func (f *finder) podsMissingMemory(state *kubelet.MemoryState) []startup.Holder {
	lacksEntry := func(c startup.Assignment) bool { return c.Memory != nil && state.Entries[c.Pod][c.Container] == nil }
	return f.runningPodsWith(lacksEntry)
}

// waitingPods returns the pods that need an entry in the CPU or memory file for a container that is not running.
//
// Some releases read the requests of a container that has not started as zero. Without an entry, such a container gets
// no exclusive CPUs, or its pod is rejected. Other releases simply make a new entry, which package admission simulates.
// For those, and if no policy is static, waitingPods returns nil.
func (f *finder) waitingPods() []admission.WaitingPod {
	settings := f.input.Settings()
	hasStaticPolicy := settings.StaticCPU() || settings.StaticMemory()
	if !hasStaticPolicy || !admission.ReadsUnstartedAsZero(f.input) {
		return nil
	}
	return admission.WaitingPods(f.input)
}

// contentOrEmpty returns the decoded content of an intact state file. Otherwise it returns an empty state for the CPU
// and memory files, and nil for any other.
func (f *finder) contentOrEmpty(file string) any {
	switch content := f.input.IntactContent(file); {
	case content != nil:
		return content
	case file == startup.CPUManagerState:
		return new(kubelet.CPUState)
	case file == startup.MemoryManagerState:
		return new(kubelet.MemoryState)
	}
	return nil
}

// podsMissingCPUs returns the pods that have more exclusive CPUs than the CPU manager's state lists for them. An empty
// state stands for a missing file. The evidence is the running containers where they are conclusive, and otherwise the
// node's other state files.
func (f *finder) podsMissingCPUs(state *kubelet.CPUState) (pods []startup.Holder) {
	// A suspect is a pod that may have exclusive CPUs according to the other files, while state lists fewer or none.
	unlisted := f.input.UnlistedPods(state)
	suspects := unlisted.Pods
	for _, uid := range unlisted.PodLevelOnly { // no container runs on the CPUs that these pods lack
		delete(suspects, uid)
	}
	// The containers can confirm or clear the suspects, and may show pods that no file names.
	needsContainers := len(suspects) > 0 || f.input.Running.DecidesPinnedPods(unlisted.All)
	if needsContainers && f.canInferAssignments() {
		hasUnlistedCPUs := func(c startup.Assignment) bool {
			return !c.CPUs.IsEmpty() && !f.input.Running.InCPUState(state, c) && !f.mayShareForPodLevel(state, c)
		}
		pods = f.runningPodsWith(hasUnlistedCPUs)
		for _, doubt := range f.input.InferAssignments().Ambiguities {
			_, isSuspect := suspects[doubt.Pod]
			mayQualify := isSuspect || !unlisted.All
			if doubt.OutsidePool && mayQualify && state.Entries[doubt.Pod][doubt.Container] == "" {
				pods = addPod(pods, doubt.Pod)
			}
		}
		// A pod remains a suspect only if its containers do not show which CPUs they have.
		maps.DeleteFunc(suspects, func(uid string, _ int) bool { return !f.hasAmbiguousCPUs(uid) })
	}
	for _, uid := range sorted.Keys(suspects) {
		if filesShowLostCPUs(state, unlisted, uid) {
			pods = addPod(pods, uid)
		}
	}
	return pods
}

// canInferAssignments reports whether the running containers can show which CPUs and memory they were assigned.
func (f *finder) canInferAssignments() bool { return f.input.InferAssignments() != nil }

// filesShowLostCPUs reports whether the state files alone show that the CPU manager's state has lost CPUs of the pod uid, which is
// one of the unlisted pods. An empty state stands for a missing file.
func filesShowLostCPUs(state *kubelet.CPUState, unlisted startup.UnlistedPods, uid string) bool {
	if isFileMissing := state.PolicyName == ""; isFileMissing {
		return !unlisted.MayHaveNone(uid)
	}
	// A pod that the file does not list at all may just have ended. So it counts only if the file lists some of its CPUs.
	return unlisted.KnowsCount(uid) && holdings.PodCPUs(state, uid).Size() > 0
}

// hasAmbiguousCPUs reports whether the containers of a pod leave it open which exclusive CPUs they have. The caller must
// have checked that assignments can be inferred from the containers at all.
func (f *finder) hasAmbiguousCPUs(uid string) bool {
	return slices.ContainsFunc(f.input.InferAssignments().Ambiguities, func(doubt holdings.Ambiguity) bool {
		return doubt.Pod == uid && doubt.Concerns(startup.CPUManagerState)
	})
}

// podsLosingState returns the pods that had entries in a state file that is now missing. Those are the pods with a
// running or restarting container for which hasAssignment is true, and those whose assignments are ambiguous. If the
// containers were not observed, it returns the result of fromOtherFiles, which may include pods that do not run yet.
func (f *finder) podsLosingState(
	file string, hasAssignment func(startup.Assignment) bool, fromOtherFiles func() []startup.Holder,
) []startup.Holder {
	inferred := f.input.InferAssignments()
	if inferred == nil {
		return fromOtherFiles()
	}
	var pods []startup.Holder
	for _, c := range inferred.Assignments {
		if (c.Runs || c.Restarts) && hasAssignment(c) {
			pods = addPod(pods, c.Pod)
		}
	}
	for _, doubt := range inferred.Ambiguities {
		if doubt.Concerns(file) {
			pods = addPod(pods, doubt.Pod)
		}
	}
	return pods
}

// runningPodsWith returns the pods with a running container whose observed assignment matches. It skips pods that the
// kubelet may be admitting or removing, since the files need not list those.
func (f *finder) runningPodsWith(matches func(startup.Assignment) bool) (pods []startup.Holder) {
	if inferred := f.input.InferAssignments(); inferred != nil {
		for _, c := range inferred.Assignments {
			if c.Runs && !f.input.MayBeInFlux(c) && matches(c) {
				pods = addPod(pods, c.Pod)
			}
		}
	}
	return pods
}

// guaranteedPods returns the pods that have exclusive CPUs or were admitted as Guaranteed.
func (f *finder) guaranteedPods() (pods []startup.Holder) {
	for _, h := range f.holdersIn(startup.CPUManagerState) {
		pods = addPod(pods, h.Pod)
	}
	return f.addAdmittedPods(pods, holdings.IsGuaranteed)
}

// addAdmittedPods appends to held each admitted pod whose resources match, and adds no pod twice. The admitted pods are
// those in allocated_pods_state, and in pod_status_manager_state, which older kubelets write instead.
func (f *finder) addAdmittedPods(held []startup.Holder, matches func(kubelet.PodResources) bool) []startup.Holder {
	for _, file := range []string{startup.PodStatusManager, startup.AllocatedPods} {
		st, _ := f.input.IntactContent(file).(*kubelet.AllocatedState)
		if st == nil {
			continue
		}
		for pod, resources := range sorted.All(st.ByPod()) {
			if matches(resources) {
				held = addPod(held, pod)
			}
		}
	}
	return held
}

// hasClaims reports whether any container of a pod uses a DRA resource claim.
func hasClaims(r kubelet.PodResources) bool {
	for _, c := range r.ContainerResources {
		if len(c.Claims) > 0 {
			return true
		}
	}
	return false
}

// SuspectedPods returns the pods that probably have exclusive CPUs or guaranteed memory, judging by the node's other
// files. Callers use it if file, which is cpu_manager_state or memory_manager_state, lists no pods itself. It returns
// nil unless that file was written under the static policy.
func SuspectedPods(in *startup.Input, file string) (pods []startup.Holder) {
	f := &finder{input: in}
	switch st := in.Content(file).(type) {
	case *kubelet.CPUState:
		unlisted := in.UnlistedPods(st)
		for _, pod := range sorted.Keys(unlisted.Pods) {
			if st.PolicyName == config.CPUPolicyStatic && !unlisted.MayHaveNone(pod) {
				pods = append(pods, startup.Holder{Pod: pod})
			}
		}
	case *kubelet.MemoryState:
		if st.PolicyName == config.MemoryPolicyStatic {
			pods = f.guaranteedPods()
		}
	}
	return pods
}
