package problem

import (
	"maps"
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// unlisted tells of pods that hold something by the node's other files, but not by the
// one that the kubelet goes by: it starts, and takes that for free.
func (a *finder) unlisted() (all []Problem) {
	if a.q.Only != "" {
		return nil
	}
	add := func(row finding.Row, file string, pods []startup.Holder) {
		if len(pods) > 0 {
			all = append(all, Problem{Code: row.Code, Path: file, File: file, Pods: pods})
		}
	}
	for _, file := range sortedKeys(a.q.Accepted) {
		if a.acceptedCleanly(file) {
			all = append(all, Problem{Code: finding.EntryMissing.Code, Cause: Accepted, Path: file, File: file, Pods: a.q.Accepted[file]})
		}
	}
	c := a.q.Settings()
	if c.StaticCPU() {
		if a.gone(startup.CPUManagerState) {
			add(finding.FileMissing, startup.CPUManagerState, a.podsLosingState(startup.CPUManagerState, func(c startup.Claim) bool { return !c.CPUs.IsEmpty() },
				func() []startup.Holder { return a.withCPUs(&kubelet.CPUState{}) }))
		} else if st, ok := a.judged(startup.CPUManagerState).(*kubelet.CPUState); ok && a.acceptedCleanly(startup.CPUManagerState) && a.q.Accepted[startup.CPUManagerState] == nil {
			add(finding.EntryMissing, startup.CPUManagerState, a.withCPUs(st))
		}
	}
	if c.StaticMemory() {
		if a.gone(startup.MemoryManagerState) {
			add(finding.FileMissing, startup.MemoryManagerState, a.podsLosingState(startup.MemoryManagerState, func(c startup.Claim) bool { return c.Memory != nil },
				func() []startup.Holder {
					return a.admitted(distinct(a.holders(startup.CPUManagerState)), holdings.Guaranteed)
				}))
		} else if a.q.Running.HasRunningPods() && a.acceptedCleanly(startup.MemoryManagerState) && a.q.Accepted[startup.MemoryManagerState] == nil {
			if st, ok := a.judged(startup.MemoryManagerState).(*kubelet.MemoryState); ok {
				add(finding.EntryMissing, startup.MemoryManagerState, a.proven(func(c startup.Claim) bool { return c.Memory != nil && st.Entries[c.Pod][c.Container] == nil }))
			}
		}
	}
	if a.gone(startup.DRAManagerState) {
		add(finding.FileMissing, startup.DRAManagerState, a.admitted(nil, claims))
	}
	return all
}

// doubleAssignments tells of pods to which a file assigns the same CPUs or devices.
func (a *finder) doubleAssignments() (all []Problem) {
	if a.q.Only != "" {
		return nil
	}
	for _, f := range []struct {
		file string
		row  finding.Row
	}{{startup.CPUManagerState, finding.CPUHeldTwice}, {startup.DeviceCheckpoint, finding.DeviceHeldTwice}} {
		if !a.acceptedCleanly(f.file) {
			continue
		}
		has := map[string][]string{} // pods, by what each should have alone
		switch st := a.judged(f.file).(type) {
		case *kubelet.CPUState:
			for _, h := range a.holders(f.file) {
				for _, cpu := range cpulist.Of(h.CPUs) {
					has[strconv.Itoa(cpu)] = append(has[strconv.Itoa(cpu)], h.Pod)
				}
			}
		case *kubelet.DeviceState:
			for _, e := range st.PodDeviceEntries {
				for _, ids := range e.DeviceIDs {
					for _, id := range ids {
						key := e.ResourceName + " " + id
						if !slices.Contains(has[key], e.PodUID) {
							has[key] = append(has[key], e.PodUID)
						}
					}
				}
			}
		}
		p := Problem{Code: f.row.Code, File: f.file}
		for _, key := range sortedKeys(has) {
			for _, pod := range has[key] {
				if len(has[key]) > 1 && !slices.ContainsFunc(p.Pods, func(h startup.Holder) bool { return h.Pod == pod }) {
					p.Pods = append(p.Pods, startup.Holder{Pod: pod})
				}
			}
		}
		if p.Pods != nil {
			all = append(all, p)
		}
	}
	return all
}

// inFiles are what is wrong in files that the kubelets take all the same. Of the CPUs
// that a file does not list and of what a release ignores, the start knows more.
func (a *finder) inFiles() (all []kubelet.Finding) {
	for _, name := range sortedKeys(a.q.Files) {
		if !a.acceptedCleanly(name) {
			continue
		}
		for _, f := range a.q.Findings(name) {
			switch f.Code {
			case finding.CPUsUnassigned.Code, finding.Ignores.Code, finding.Refused.Code:
				continue
			}
			if f.Severity != kubelet.SeverityInfo {
				f.Severity, f.Message = kubelet.SeverityWarning, name+": "+f.Message
				all = append(all, f)
			}
		}
	}
	return all
}

// acceptedCleanly reports whether the kubelets come to a file, and there is nothing to say of how
// they read it.
func (a *finder) acceptedCleanly(file string) bool {
	return !slices.ContainsFunc(a.answers, func(answer startup.Result) bool {
		of := func(st startup.Step) bool {
			return slices.Contains(startup.StateFiles, startup.StateFile{Name: file, Stage: st.Stage})
		}
		return !slices.ContainsFunc(answer.Steps, of) || slices.ContainsFunc(answer.Steps, func(st startup.Step) bool { return of(st) && (!st.OK || st.Warning != "") })
	})
}

func (a *finder) gone(file string) bool {
	_, there := a.q.Files[file]
	return !there && !a.q.Directories[file] && a.q.Gaps.File(file) == nil
}

// withCPUs are the pods that st does not list with as many CPUs as they have. If it
// does not list a pod at all, that may have ended: its CPUs are taken back then, while
// the other files go on naming it. Only its containers tell.
func (a *finder) withCPUs(st *kubelet.CPUState) (pods []startup.Holder) {
	absent := a.q.UnlistedPods(st)
	maps.DeleteFunc(absent.Pods, func(pod string, _ int) bool { return slices.Contains(absent.PodLevelOnly, pod) })
	if (len(absent.Pods) > 0 || a.q.Running.OverridesFiles()) && a.q.InferAssignments() != nil {
		pods = a.proven(func(c startup.Claim) bool { return !c.CPUs.IsEmpty() && !a.q.Running.InCPUState(st, c) })
		// Containers that have not started yet have nothing to lose.
		maps.DeleteFunc(absent.Pods, func(pod string, _ int) bool {
			return !slices.ContainsFunc(a.q.InferAssignments().Ambiguities, func(d holdings.Ambiguity) bool { return d.Pod == pod && d.Concerns(startup.CPUManagerState) })
		})
	}
	for _, pod := range sortedKeys(absent.Pods) {
		if may := absent.Pods[pod]; may >= 0 && st.PolicyName == "" || may > 0 && holdings.PodCPUs(st, pod).Size() > 0 {
			pods = include(pods, pod)
		}
	}
	return pods
}

// podsLosingState are the pods that had something by a file that is gone: by their containers, or
// else by other files, which also name pods that do not run yet and have nothing to lose.
func (a *finder) podsLosingState(file string, has func(startup.Claim) bool, otherwise func() []startup.Holder) []startup.Holder {
	claims := a.q.InferAssignments()
	if claims == nil {
		return otherwise()
	}
	var pods []startup.Holder
	for _, c := range claims.All {
		if (c.Runs || c.Restarts) && has(c) {
			pods = include(pods, c.Pod)
		}
	}
	for _, d := range claims.Ambiguities {
		if d.Concerns(file) {
			pods = include(pods, d.Pod)
		}
	}
	return pods
}

// proven are the pods with a container that runs and has what is asked about.
func (a *finder) proven(has func(startup.Claim) bool) (pods []startup.Holder) {
	if claims := a.q.InferAssignments(); claims != nil {
		for _, c := range claims.All {
			if c.Runs && !c.InFlux && has(c) {
				pods = include(pods, c.Pod)
			}
		}
	}
	return pods
}

// distinct leaves each pod in once.
func distinct(held []startup.Holder) (pods []startup.Holder) {
	for _, h := range held {
		pods = include(pods, h.Pod)
	}
	return pods
}

func include(pods []startup.Holder, pod string) []startup.Holder {
	if slices.ContainsFunc(pods, func(h startup.Holder) bool { return h.Pod == pod }) {
		return pods
	}
	return append(pods, startup.Holder{Pod: pod})
}

// admitted adds to held the pods of which has is true.
func (a *finder) admitted(held []startup.Holder, has func(kubelet.PodResources) bool) []startup.Holder {
	for _, file := range []string{startup.PodStatusManager, startup.AllocatedPods} {
		st, _ := a.judged(file).(*kubelet.AllocatedState)
		if st == nil {
			continue
		}
		pods := st.ByPod()
		for _, pod := range sortedKeys(pods) {
			if has(pods[pod]) && !slices.ContainsFunc(held, func(h startup.Holder) bool { return h.Pod == pod }) {
				held = append(held, startup.Holder{Pod: pod})
			}
		}
	}
	return held
}

func claims(r kubelet.PodResources) bool {
	for _, c := range r.ContainerResources {
		if len(c.Claims) > 0 {
			return true
		}
	}
	return false
}

// finding words a problem of unlisted.
func (p *Problem) finding() kubelet.Finding {
	switch p.Code {
	case finding.PodLevelIgnored.Code:
		return finding.PodLevelIgnored.At(p.Path, p.File, undrainedPods(len(p.Pods), "may get other CPUs, or be stopped"))
	case finding.EntryMissing.Code:
		return finding.EntryMissing.At(p.Path, p.File, undrainedPods(len(p.Pods), lossByKind[kubelet.KindOfName(p.File)]))
	}
	return finding.FileMissing.At(p.Path, p.File, undrainedPods(len(p.Pods), lossByKind[kubelet.KindOfName(p.File)]))
}

// SuspectedPods returns the pods that may have assignments by the node's other files, for a CPU or
// memory file of the static policy that lists none.
func SuspectedPods(q *startup.Input, file string) (pods []startup.Holder) {
	a := &finder{q: q}
	switch st := q.Content(file).(type) {
	case *kubelet.CPUState:
		absent := q.UnlistedPods(st).Pods
		for _, pod := range sortedKeys(absent) {
			if st.PolicyName == config.CPUPolicyStatic && absent[pod] >= 0 {
				pods = append(pods, startup.Holder{Pod: pod})
			}
		}
	case *kubelet.MemoryState:
		if st.PolicyName == config.MemoryPolicyStatic {
			pods = a.admitted(distinct(a.holders(startup.CPUManagerState)), holdings.Guaranteed)
		}
	}
	return pods
}
