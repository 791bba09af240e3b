package problem

import (
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// unlistedProblems returns a problem for each state file that is missing, or lacks the entries of pods that have
// assignments or are about to start. The kubelet then starts, and treats those resources as free. A loss that the user
// has accepted with ckpt fix is returned too.
func (f *finder) unlistedProblems() (all []Problem) {
	for file, accepted := range sorted.All(f.input.Accepted) {
		pods := slices.DeleteFunc(slices.Clone(accepted), func(h startup.Holder) bool { return !f.input.Inventory().MayRun(h.Pod) })
		allHaveEnded := len(pods) == 0 && len(accepted) > 0
		if f.acceptedCleanly(file) && !allHaveEnded {
			all = append(all, Problem{Code: finding.EntryMissing.Code, Cause: Accepted, Path: file, File: file, Pods: pods})
		}
	}
	waiting := f.waitingPods()
	for _, p := range f.missingFilesAndEntries() {
		content := f.contentOrEmpty(p.File)
		for _, pod := range waiting {
			if pod.Lacks(content) != "" && !HasPod(p.Pods, pod.UID) {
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

// missingFilesAndEntries returns a possible problem for each state file that is missing or may lack entries, with the
// pods that have assignments which the file does not list. That may be no pod at all.
func (f *finder) missingFilesAndEntries() (all []Problem) {
	const cpuFile, memoryFile = startup.CPUManagerState, startup.MemoryManagerState
	// isTrusted reports whether the kubelet takes a file as it is, and no accepted loss explains what that lacks.
	isTrusted := func(file string) bool { return f.acceptedCleanly(file) && f.input.Accepted[file] == nil }
	add := func(row finding.Row, file string, pods []startup.Holder) {
		all = append(all, Problem{Code: row.Code, Path: file, File: file, Pods: pods})
	}
	settings := f.input.Settings()
	if settings.StaticCPU() {
		if f.input.IsMissing(cpuFile) {
			hasCPUs := func(c startup.Assignment) bool { return !c.CPUs.IsEmpty() }
			fromFiles := func() []startup.Holder { return f.podsMissingCPUs(&kubelet.CPUState{}) }
			add(finding.FileMissing, cpuFile, f.podsLosingState(cpuFile, hasCPUs, fromFiles))
		} else if st := f.input.IntactCPUState(); st != nil && isTrusted(cpuFile) {
			add(finding.EntryMissing, cpuFile, f.podsMissingCPUs(st))
		}
	}
	if settings.StaticMemory() {
		if f.input.IsMissing(memoryFile) {
			hasMemory := func(c startup.Assignment) bool { return c.Memory != nil }
			add(finding.FileMissing, memoryFile, f.podsLosingState(memoryFile, hasMemory, f.guaranteedPods))
		} else if st := f.input.IntactMemoryState(); st != nil && f.input.Running.HasRunningPods() && isTrusted(memoryFile) {
			lacksEntry := func(c startup.Assignment) bool { return c.Memory != nil && st.Entries[c.Pod][c.Container] == nil }
			add(finding.EntryMissing, memoryFile, f.runningPodsWith(lacksEntry))
		}
	}
	if f.input.IsMissing(startup.DRAManagerState) {
		add(finding.FileMissing, startup.DRAManagerState, f.addAdmittedPods(nil, hasClaims))
	}
	if f.input.IsMissing(startup.DeviceCheckpoint) && f.input.PluginSockets == startup.SocketsFound {
		pods, _ := f.input.PodsRequestingDevices()
		add(finding.FileMissing, startup.DeviceCheckpoint, pods)
	}
	// Actuated pods show that a kubelet had written allocated_pods_state too.
	if f.input.IsMissing(startup.AllocatedPods) && f.input.UsesAllocatedPods() && len(f.holdersIn(startup.ActuatedPods)) > 0 {
		add(finding.FileMissing, startup.AllocatedPods, f.input.PodsAwaitingResize())
	}
	return all
}

// waitingPods returns the pods with a container that has not started yet, if this kubelet harms such a pod when its
// entry is missing from a state file. It returns nil without a static policy. It also returns nil for releases that
// admit such a container as a new one, because package admission simulates those.
func (f *finder) waitingPods() []admission.WaitingPod {
	c := f.input.Settings()
	if (!c.StaticCPU() && !c.StaticMemory()) || !admission.ReadsUnstartedAsZero(f.input) {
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
// state stands for a missing file. If an existing file does not list a pod at all, the pod may just have ended, so it
// only counts if its containers are seen to have the CPUs.
func (f *finder) podsMissingCPUs(state *kubelet.CPUState) (pods []startup.Holder) {
	unlisted := f.input.UnlistedPods(state)
	maps.DeleteFunc(unlisted.Pods, func(pod string, _ int) bool { return slices.Contains(unlisted.PodLevelOnly, pod) })
	if (len(unlisted.Pods) > 0 || f.input.Running.OverridesFiles()) && f.input.InferAssignments() != nil {
		pods = f.runningPodsWith(func(c startup.Assignment) bool { return !c.CPUs.IsEmpty() && !f.input.Running.InCPUState(state, c) })
		// The containers have settled the matter, except for pods whose CPUs are ambiguous. Only those are still judged
		// by the other files, below. Containers that have not started yet are left to waitingPods.
		maps.DeleteFunc(unlisted.Pods, func(pod string, _ int) bool {
			return !slices.ContainsFunc(f.input.InferAssignments().Ambiguities, func(d holdings.Ambiguity) bool {
				return d.Pod == pod && d.Concerns(startup.CPUManagerState)
			})
		})
	}
	for pod, cpus := range sorted.All(unlisted.Pods) { // 0: an unknown number; negative: perhaps none
		lostWithFile := cpus >= 0 && state.PolicyName == "" // it stands for a missing file
		partlyListed := cpus > 0 && holdings.PodCPUs(state, pod).Size() > 0
		if lostWithFile || partlyListed {
			pods = addPod(pods, pod)
		}
	}
	return pods
}

// podsLosingState returns the pods that had entries in a state file that is now missing. Those are the pods with a
// running or restarting container for which hasAssignment is true, and those whose assignments are ambiguous. If the
// containers were not observed, it returns the result of fromOtherFiles, which may include pods that do not run yet.
func (f *finder) podsLosingState(file string, hasAssignment func(startup.Assignment) bool, fromOtherFiles func() []startup.Holder) []startup.Holder {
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
	for _, d := range inferred.Ambiguities {
		if d.Concerns(file) {
			pods = addPod(pods, d.Pod)
		}
	}
	return pods
}

// runningPodsWith returns the pods with a running container whose observed assignment matches. It skips containers that
// the kubelet has just started or is removing, since the files need not list those.
func (f *finder) runningPodsWith(matches func(startup.Assignment) bool) (pods []startup.Holder) {
	if inferred := f.input.InferAssignments(); inferred != nil {
		for _, c := range inferred.Assignments {
			if c.Runs && !c.InFlux && matches(c) {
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

// addAdmittedPods appends to held each pod in allocated_pods_state, or its predecessor, whose resources match. It adds
// no pod twice.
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
// files. file is cpu_manager_state or memory_manager_state, and is expected to have no entries itself. It returns nil
// unless that file has the static policy.
func SuspectedPods(in *startup.Input, file string) (pods []startup.Holder) {
	f := &finder{input: in}
	switch st := in.Content(file).(type) {
	case *kubelet.CPUState:
		for pod, cpus := range sorted.All(in.UnlistedPods(st).Pods) {
			mayHaveNone := cpus < 0 // a negative count marks a pod that only has devices or claims
			if st.PolicyName == config.CPUPolicyStatic && !mayHaveNone {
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
