package preflight

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
)

// wholePods reports whether this kubelet gives CPUs and memory to pods, not only to containers.
func (s *start) wholePods() bool {
	return s.on(gatePodManagers) && s.config.TopologyManagerScope == "pod" && s.config.TopologyManagerPolicy != "none"
}

// podLevel is what a release does wrong with pod-level resources, though the files are good.
func (a *adviser) podLevel(release string) []Problem {
	s := newStart(&shared{q: a.q}, release)
	st, _ := a.judged(CPUManagerState).(*kubelet.CPUState)
	if st == nil || a.q.Only != "" {
		return nil
	}
	return a.podLevelIgnored(s, st)
}

// podLevelIgnored are the pods that this kubelet takes for pods without pod-level resources,
// since an older one did not write those down. Their containers share CPUs until then, and
// get CPUs of their own. The memory manager rejects one that asks for no memory itself.
func (a *adviser) podLevelIgnored(s *start, st *kubelet.CPUState) []Problem {
	if !a.q.Running.Known() || !believesNone.Has(s.release) || !s.on(gatePodLevelResize) {
		return nil
	}
	allocated, _ := a.judged(AllocatedPods).(*kubelet.AllocatedState)
	cpus, memory := s.config.CPUManagerPolicy == policyStatic, s.config.MemoryManagerPolicy == memoryStatic
	if allocated == nil || !cpus && !memory || a.q.Claims() == nil {
		return nil
	}
	own := a.proven(func(c Claim) bool { return !c.CPUs.IsEmpty() || c.Memory != nil })
	// All claims are of Guaranteed pods, so only pod-level resources explain that one has nothing.
	pods := a.proven(func(c Claim) bool {
		r, listed := allocated.Pods[c.Pod]
		return listed && r.PodLevelResources == nil && holdings.PodCPUs(st, c.Pod).Size() == 0 &&
			!slices.ContainsFunc(own, func(h Holder) bool { return h.Pod == c.Pod }) &&
			(cpus && holdings.WholeCPUs(r.ContainerResources[c.Container], false) > 0 || memory && !holdings.Guaranteed(r))
	})
	if len(pods) == 0 {
		return nil
	}
	return []Problem{{Code: finding.PodLevelIgnored.Code, Path: AllocatedPods, File: AllocatedPods, Field: "featureGates." + gatePodLevelResize, Pods: pods}}
}
