package problem

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// believesNone are the releases for which a pod has no pod-level resources if
// allocated_pods_state has none, though kubelets before them wrote none down.
var believesNone = kubelet.Span{From: "1.36", To: "1.37"}

// podLevel is what a release does wrong with pod-level resources, though the files are good.
func (a *finder) podLevel(release string) []Problem {
	s := a.q.SettingsIn(release)
	st, _ := a.judged(startup.CPUManagerState).(*kubelet.CPUState)
	if st == nil || a.q.Only != "" {
		return nil
	}
	return a.podLevelIgnored(s, st)
}

// podLevelIgnored are the pods that this kubelet takes for pods without pod-level resources,
// since an older one did not write those down. Their containers share CPUs until then, and
// get CPUs of their own. The memory manager rejects one that asks for no memory itself.
func (a *finder) podLevelIgnored(s config.Effective, st *kubelet.CPUState) []Problem {
	if !a.q.Running.HasRunningPods() || !believesNone.Has(s.Release) || !s.GateOn(startup.GatePodLevelResize) {
		return nil
	}
	allocated, _ := a.judged(startup.AllocatedPods).(*kubelet.AllocatedState)
	cpus, memory := s.StaticCPU(), s.StaticMemory()
	if allocated == nil || !cpus && !memory || a.q.InferAssignments() == nil {
		return nil
	}
	own := a.proven(func(c startup.Claim) bool { return !c.CPUs.IsEmpty() || c.Memory != nil })
	// All claims are of Guaranteed pods, so only pod-level resources explain that one has nothing.
	pods := a.proven(func(c startup.Claim) bool {
		r, listed := allocated.Pods[c.Pod]
		return listed && r.PodLevelResources == nil && holdings.PodCPUs(st, c.Pod).Size() == 0 &&
			!slices.ContainsFunc(own, func(h startup.Holder) bool { return h.Pod == c.Pod }) &&
			(cpus && holdings.WholeCPUs(r.ContainerResources[c.Container], false) > 0 || memory && !holdings.Guaranteed(r))
	})
	if len(pods) == 0 {
		return nil
	}
	return []Problem{{Code: finding.PodLevelIgnored.Code, Path: startup.AllocatedPods, File: startup.AllocatedPods, Field: "featureGates." + startup.GatePodLevelResize, Pods: pods}}
}
