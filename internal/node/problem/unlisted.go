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
)

// unlistedProblems returns a problem for each state file that is missing or lacks entries, while the containers or the
// node's other files show that pods hold something. The kubelet starts, and treats those resources as free. Losses that
// ckpt fix has accepted, and waiting pods that need an entry, are included.
func (f *finder) unlistedProblems() (all []Problem) {
	const cpuFile, memoryFile = startup.CPUManagerState, startup.MemoryManagerState
	if f.input.Only != "" {
		return nil
	}
	waiting := f.waitingPods()
	// isTrusted reports whether the kubelet takes a file as it is, and no accepted loss explains what that lacks.
	isTrusted := func(file string) bool { return f.acceptedCleanly(file) && f.input.Accepted[file] == nil }
	add := func(row finding.Row, file string, pods []startup.Holder) {
		p := Problem{Code: row.Code, Path: file, File: file, Pods: pods}
		content := f.contentOrEmpty(file)
		for _, pod := range waiting {
			if pod.Lacks(content) != "" && !HasPod(pods, pod.UID) {
				p.Pods = append(p.Pods, startup.Holder{Pod: pod.UID})
				p.Waiting = append(p.Waiting, pod.UID)
			}
		}
		if len(p.Pods) > 0 {
			all = append(all, p)
		}
	}
	for _, file := range sortedKeys(f.input.Accepted) {
		if f.acceptedCleanly(file) {
			all = append(all, Problem{Code: finding.EntryMissing.Code, Cause: Accepted, Path: file, File: file, Pods: f.input.Accepted[file]})
		}
	}
	c := f.input.Settings()
	if c.StaticCPU() {
		if f.input.IsMissing(cpuFile) {
			hasCPUs := func(c startup.Assignment) bool { return !c.CPUs.IsEmpty() }
			fromFiles := func() []startup.Holder { return f.podsMissingCPUs(&kubelet.CPUState{}) }
			add(finding.FileMissing, cpuFile, f.podsLosingState(cpuFile, hasCPUs, fromFiles))
		} else if st, ok := f.input.IntactContent(cpuFile).(*kubelet.CPUState); ok && isTrusted(cpuFile) {
			add(finding.EntryMissing, cpuFile, f.podsMissingCPUs(st))
		}
	}
	if c.StaticMemory() {
		if f.input.IsMissing(memoryFile) {
			hasMemory := func(c startup.Assignment) bool { return c.Memory != nil }
			add(finding.FileMissing, memoryFile, f.podsLosingState(memoryFile, hasMemory, f.guaranteedPods))
		} else if f.input.Running.HasRunningPods() && isTrusted(memoryFile) {
			if st, ok := f.input.IntactContent(memoryFile).(*kubelet.MemoryState); ok {
				lacksEntry := func(c startup.Assignment) bool { return c.Memory != nil && st.Entries[c.Pod][c.Container] == nil }
				add(finding.EntryMissing, memoryFile, f.runningPodsWith(lacksEntry))
			}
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

// waitingPods returns the pods with a container that has not started, if this kubelet harms them for lack of an entry.
// It returns nil without a static policy, and for releases that admit such a container as a new one, which package
// admission simulates.
func (f *finder) waitingPods() []admission.WaitingPod {
	c := f.input.Settings()
	if (!c.StaticCPU() && !c.StaticMemory()) || !admission.ReadsUnstartedAsZero(f.input) {
		return nil
	}
	return admission.WaitingPods(f.input)
}

// contentOrEmpty returns what a file says. A missing CPU or memory file has no entries.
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

// podsMissingCPUs returns the pods that have more exclusive CPUs than st lists for them. A pod that st does not list at
// all may just have ended, while the other files still name it. So it counts only if its containers show the CPUs, or
// if st is the empty stand-in for a missing file.
func (f *finder) podsMissingCPUs(st *kubelet.CPUState) (pods []startup.Holder) {
	unlisted := f.input.UnlistedPods(st)
	maps.DeleteFunc(unlisted.Pods, func(pod string, _ int) bool { return slices.Contains(unlisted.PodLevelOnly, pod) })
	if (len(unlisted.Pods) > 0 || f.input.Running.OverridesFiles()) && f.input.InferAssignments() != nil {
		pods = f.runningPodsWith(func(c startup.Assignment) bool { return !c.CPUs.IsEmpty() && !f.input.Running.InCPUState(st, c) })
		// Containers that have not started yet are left to waitingPods.
		maps.DeleteFunc(unlisted.Pods, func(pod string, _ int) bool {
			return !slices.ContainsFunc(f.input.InferAssignments().Ambiguities, func(d holdings.Ambiguity) bool {
				return d.Pod == pod && d.Concerns(startup.CPUManagerState)
			})
		})
	}
	for _, pod := range sortedKeys(unlisted.Pods) {
		cpus := unlisted.Pods[pod]                       // 0: an unknown number; negative: perhaps none
		lostWithFile := cpus >= 0 && st.PolicyName == "" // st stands for a missing file
		partlyListed := cpus > 0 && holdings.PodCPUs(st, pod).Size() > 0
		if lostWithFile || partlyListed {
			pods = addPod(pods, pod)
		}
	}
	return pods
}

// podsLosingState returns the pods that had an assignment in a missing file: those with a container that satisfies
// has, or is ambiguous. If the containers are unknown it returns otherwise(), which may also name pods that do not
// run yet.
func (f *finder) podsLosingState(file string, has func(startup.Assignment) bool, otherwise func() []startup.Holder) []startup.Holder {
	claims := f.input.InferAssignments()
	if claims == nil {
		return otherwise()
	}
	var pods []startup.Holder
	for _, c := range claims.Assignments {
		if (c.Runs || c.Restarts) && has(c) {
			pods = addPod(pods, c.Pod)
		}
	}
	for _, d := range claims.Ambiguities {
		if d.Concerns(file) {
			pods = addPod(pods, d.Pod)
		}
	}
	return pods
}

// runningPodsWith returns the pods with a steadily running container whose assignment satisfies has.
func (f *finder) runningPodsWith(has func(startup.Assignment) bool) (pods []startup.Holder) {
	if claims := f.input.InferAssignments(); claims != nil {
		for _, c := range claims.Assignments {
			if c.Runs && !c.InFlux && has(c) {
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

// addAdmittedPods adds to held the admitted pods whose resources satisfy has.
func (f *finder) addAdmittedPods(held []startup.Holder, has func(kubelet.PodResources) bool) []startup.Holder {
	for _, file := range []string{startup.PodStatusManager, startup.AllocatedPods} {
		st, _ := f.input.IntactContent(file).(*kubelet.AllocatedState)
		if st == nil {
			continue
		}
		pods := st.ByPod()
		for _, pod := range sortedKeys(pods) {
			if has(pods[pod]) {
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

// SuspectedPods returns the pods that may have assignments by the node's other files, for a CPU or
// memory file of the static policy that lists none.
func SuspectedPods(in *startup.Input, file string) (pods []startup.Holder) {
	f := &finder{input: in}
	switch st := in.Content(file).(type) {
	case *kubelet.CPUState:
		unlisted := in.UnlistedPods(st).Pods
		for _, pod := range sortedKeys(unlisted) {
			mayHaveNone := unlisted[pod] < 0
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
