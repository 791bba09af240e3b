package remedy

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// adapt changes a good file for the machine and the policy.
func (p *planner) adapt(file string) *Step {
	v := p.judge(file, p.q.Files[file])
	if v.State != kubelet.StateOK || len(v.Kubelets) != 1 {
		return nil
	}
	c := p.q.Config.In(p.q.Releases[0])
	switch st := v.Kubelets[0].State().(type) {
	case *kubelet.CPUState:
		if st != nil && st.PolicyName == config.CPUPolicyStatic && c.StaticCPU() {
			return p.adaptCPUs(v.Content.(*kubelet.CPUState), st, !c.SharesReserved())
		}
	case *kubelet.MemoryState:
		if st != nil && st.PolicyName == config.MemoryPolicyStatic && c.StaticMemory() {
			return p.adaptMemory(st)
		}
	}
	return nil
}

// adaptCPUs leaves pods their CPUs and gives all others to the shared pool. A pod
// whose CPUs are gone or reserved now, or of whose CPUs this kubelet ignores some,
// loses all of its own. Full is what the file says, and st what the kubelet makes of it.
func (p *planner) adaptCPUs(full, st *kubelet.CPUState, strict bool) *Step {
	q := p.q
	q.Only = kubelet.CPU
	a, err := start(q)
	if err != nil || a.ReservedCPUs == "" {
		return nil
	}
	reserved := cpulist.Set(a.ReservedCPUs)
	machine := cpuset.New(q.Machine.Online()...)
	shared := machine
	if strict {
		shared = machine.Difference(reserved)
	}
	s := &Step{Does: Adapt}
	new := *st
	new.Entries, new.PodEntries, new.Baselines = maps.Clone(st.Entries), maps.Clone(st.PodEntries), maps.Clone(st.Baselines)
	known := cpulist.Set(st.DefaultCPUSet)
	for _, h := range p.holders(startup.CPUManagerState) {
		own := holdings.PodCPUs(full, h.Pod)
		known = known.Union(own)
		if !own.Equals(holdings.PodCPUs(st, h.Pod)) || !own.IsSubsetOf(shared) || !own.Intersection(reserved).IsEmpty() {
			delete(new.Entries, h.Pod)
			delete(new.PodEntries, h.Pod)
			delete(new.Baselines, h.Pod)
			s.loses = append(s.loses, h)
			continue
		}
		shared = shared.Difference(own)
	}
	new.DefaultCPUSet = shared.String()
	given := shared.Difference(known)
	switch s.Basis = "no pod has the CPUs that change"; {
	case s.loses != nil:
		s.Basis = "the file cannot be repaired without a loss"
		if off := cpuset.New(p.q.Machine.Offline...); slices.ContainsFunc(s.loses, func(h startup.Holder) bool { return !cpulist.Set(h.CPUs).Intersection(off).IsEmpty() }) {
			s.Basis = "the file cannot have CPUs that are offline; to turn them on again costs nothing"
		}
	case !given.IsEmpty():
		// Of strictly reserved CPUs a file says nothing either.
		moved := strict && reserved.IsSubsetOf(cpulist.Set(st.DefaultCPUSet)) && given.Size() <= reserved.Size()
		s.Basis, s.loses, s.unread = p.basis(st, given, known, moved)
	}
	s.blob, err = kubelet.Encode(&new, p.q.Releases[0], p.gates())
	if err != nil {
		return nil
	}
	return s
}

// basis says why CPUs of which a file knows nothing may be given away. A file does
// not tell new CPUs from those of a pod that was lost from it. Moved: as many others are
// strictly reserved instead.
func (p *planner) basis(st *kubelet.CPUState, given, known cpuset.CPUSet, moved bool) (why string, loses []startup.Holder, unread bool) {
	absent := p.q.UnlistedPods(st)
	switch {
	case absent.Unread:
		return "other files of the node cannot be read, so a pod may have these CPUs", nil, true
	case absent.HalfWritten(given.Size()) && !p.torn:
		return "the kubelet was killed while it took the CPUs back", nil, false
	case len(absent.Pods) > 0:
		return "other files of the node name pods that may have these CPUs", listed(absent), false
	case absent.All:
		return "no pod has these CPUs: the node's other files name them all", nil, false
	case p.torn:
		return "", nil, true
	}
	for _, name := range slices.Sorted(maps.Keys(p.q.Backups)) {
		if !strings.HasPrefix(name, startup.CPUManagerState+".") {
			continue
		}
		old := startup.Input{Files: startup.Files{startup.CPUManagerState: p.q.Backups[name]}}
		held, _ := old.Holders(startup.CPUManagerState)
		for _, h := range held {
			if !cpulist.Set(h.CPUs).Intersection(given).IsEmpty() {
				loses = append(loses, h)
			}
		}
	}
	switch {
	case loses != nil:
		return "pods had these CPUs by an older file", loses, false
	case moved:
		return "they were reserved before", nil, false
	case known.IsEmpty() || slices.Min(given.List()) < slices.Max(known.List()):
		return "the CPUs are not new, and a pod may have them", nil, true
	}
	return "the CPUs are new: they have higher numbers than all that the file knows", nil, false
}

func listed(a startup.UnlistedPods) (pods []startup.Holder) {
	for _, pod := range slices.Sorted(maps.Keys(a.Pods)) {
		pods = append(pods, startup.Holder{Pod: pod})
	}
	return pods
}
