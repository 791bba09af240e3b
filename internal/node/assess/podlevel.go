package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// unsupportedPodLevel finds pods with pod-level resources that this kubelet cannot run as they are.
func (s *Scenario) unsupportedPodLevel() []problem.Problem {
	const file, gate = startup.AllocatedPods, startup.GatePodLevel
	enabled := s.gateOn(gate)
	if !s.knowsGates() || enabled && (admission.SkipsPodLevel(s.Answer.Release) || !s.pins(startup.MemoryManagerState)) {
		return nil
	}
	st, _ := s.Node.Content(file).(*kubelet.AllocatedState)
	memory, _ := s.Node.Content(startup.MemoryManagerState).(*kubelet.MemoryState)
	if st == nil || enabled && memory == nil {
		return nil
	}
	requests := st.ByPod()
	var pods []startup.Holder
	for _, uid := range sortedKeys(requests) {
		r, pod := requests[uid], startup.Holder{Pod: uid}
		recorded := r.PodLevelResources != nil && len(r.PodLevelResources.Requests)+len(r.PodLevelResources.Limits) > 0
		// Up to 1.35 they are not recorded, and show only if they alone make a pod Guaranteed.
		inferred := !recorded && !holdings.Guaranteed(r) && s.Node.Running.HasRunningPods() &&
			slices.ContainsFunc(s.Node.Running.Pods, func(p running.Pod) bool { return p.UID == uid })
		switch {
		case !recorded && !inferred, !s.mayRun(pod):
		case recorded && s.Answer.Reads(file): // the file's check or admission reports it
		// Even with the gate, an older memory manager wants a request from each Guaranteed container.
		case !enabled, memory.Entries[uid] == nil && (inferred || holdings.Guaranteed(r)) && lacksMemoryRequest(r):
			pods = append(pods, pod)
		}
	}
	if pods == nil {
		return nil
	}
	return []problem.Problem{{Code: finding.PodLevelUnsupported.Code, Path: file, File: file, Pods: pods,
		Warning: s.mayBeStale(gate), Finding: finding.PodLevelUnsupported.At(file, s.pods(pods))}}
}

func lacksMemoryRequest(pod kubelet.PodResources) bool {
	for _, c := range pod.ContainerResources {
		if len(holdings.MemoryOf(c)) == 0 {
			return true
		}
	}
	return false
}

func (s *Scenario) describeUnsupportedPodLevel(p problem.Problem) Problem {
	t := Problem{what: "ignores the pod-level resources of " + s.pods(p.Pods), Actions: s.leave(p.Pods),
		cause: "feature gate " + startup.GatePodLevel + " is off, so such pods lose their limits, or are rejected"}
	if s.gateOn(startup.GatePodLevel) {
		t.cause = "before 1.34, the memory manager rejects a Guaranteed container that requests no memory itself"
	}
	return t
}
