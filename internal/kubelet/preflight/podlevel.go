package preflight

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/running"
)

// wholePods reports whether this kubelet gives CPUs and memory to pods, not only to containers.
func (s *start) wholePods() bool {
	return s.on(gatePodManagers) && s.config.TopologyManagerScope == "pod" && s.config.TopologyManagerPolicy != "none"
}

// podLevel is what a release does wrong with pod-level resources, though the files are good.
func (a *adviser) podLevel(release string) []Problem {
	s := newStart(&shared{q: a.q}, release)
	st, _ := a.judged(CPUManagerState).(*kubelet.CPUState)
	if st == nil || a.q.Only != "" || s.config.CPUManagerPolicy != policyStatic {
		return nil
	}
	return append(a.podLevelIgnored(s, st), podLevelMoved(s, st)...)
}

// podLevelMoved are the pods to which this kubelet gives CPUs a second time.
func podLevelMoved(s *start, st *kubelet.CPUState) []Problem {
	if len(st.PodEntries) == 0 || !assignsAgain.Has(s.release) || !s.wholePods() {
		return nil
	}
	p := Problem{Code: finding.PodLevelMoved.Code, Path: CPUManagerState, File: CPUManagerState}
	for _, pod := range sortedKeys(st.PodEntries) {
		p.Pods = append(p.Pods, Holder{Pod: pod})
	}
	return []Problem{p}
}

// podLevelIgnored are the pods that this kubelet takes for pods without pod-level resources,
// since an older one did not write those down. Their containers share CPUs until then, and
// get CPUs of their own.
func (a *adviser) podLevelIgnored(s *start, st *kubelet.CPUState) []Problem {
	if !a.q.Running.Known() || !believesNone.Has(s.release) || !s.on(gatePodLevelResize) {
		return nil
	}
	var pods []Holder
	for _, h := range a.admitted(nil, func(r kubelet.PodResources) bool { return r.PodLevelResources == nil && asksForWhole(r) }) {
		if len(ofPod(st, h.Pod)) == 0 {
			pods = append(pods, h)
		}
	}
	if pods == nil || a.q.Claims() == nil {
		return nil
	}
	own := a.proven(func(c Claim) bool { return !c.CPUs.IsEmpty() })
	pods = slices.DeleteFunc(pods, func(h Holder) bool {
		is := func(other Holder) bool { return other.Pod == h.Pod }
		return slices.ContainsFunc(own, is) || !slices.ContainsFunc(a.q.Running.Pods(), func(p running.Pod) bool { return p.UID == h.Pod })
	})
	if len(pods) == 0 {
		return nil
	}
	return []Problem{{Code: finding.PodLevelIgnored.Code, Path: AllocatedPods, File: AllocatedPods, Field: "featureGates." + gatePodLevelResize, Pods: pods}}
}

func asksForWhole(r kubelet.PodResources) bool {
	for _, c := range r.ContainerResources {
		if wholeCPUs(c, false) > 0 {
			return true
		}
	}
	return false
}
