package preflight

import (
	"path"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

// Halfway reports whether a state file of a node may have been read between two
// writes of its kubelet that belong together: who gets CPUs or memory of its own is
// written after what is free then. Online returns the CPUs of the machine that are on,
// in the list format.
func Halfway(file string, blob []byte, online func() string) bool {
	name := path.Base(file)
	if name != CPUManagerState && name != MemoryManagerState {
		return false
	}
	v := kubelet.Judge(blob, kubelet.Options{Kind: kubelet.KindOfName(name), Releases: []string{newestRelease()}})
	if st, ok := v.Content.(*kubelet.CPUState); ok && st.PolicyName == policyStatic {
		cpus, _ := parseList(online(), maxCPUs)
		return len(cpus.minus(knownCPUs(st))) > 0
	}
	return slices.ContainsFunc(v.Findings, func(f kubelet.Finding) bool { return f.Code == finding.Interrupted.Code })
}

// knownCPUs are those that are in any set.
func knownCPUs(st *kubelet.CPUState) cpuList {
	var all Holder
	cpuHolders(st, func(string) *Holder { return &all })
	return newList(slices.Concat(mustList(st.DefaultCPUSet), mustList(all.CPUs)))
}

// interrupted reports whether the kubelet was killed between two writes of the file
// that a cause is about.
func (a *adviser) interrupted(g *group) bool {
	switch g.cause.Code {
	case finding.SumsDiffer.Code:
		st, _ := a.judged(MemoryManagerState).(*kubelet.MemoryState)
		return st != nil && Halfway(MemoryManagerState, a.q.Files[MemoryManagerState], nil) && a.q.AbsentMemory(st) == nil
	case finding.CPUsChanged.Code:
		inFile, have := mustList(g.steps[0].File), mustList(g.steps[0].Machine)
		added := have.minus(inFile)
		if len(added) == 0 || len(inFile.minus(have)) > 0 || len(holding(a.holders(CPUManagerState), added)) > 0 {
			return false
		}
		st, _ := a.judged(CPUManagerState).(*kubelet.CPUState)
		if st == nil {
			return false
		}
		absent := a.q.Absent(st)
		if len(absent.Pods) == 0 { // the container had not started yet; but a CPU behind all others may be new
			return absent.All && added[0] < inFile[len(inFile)-1]
		}
		return absent.HalfWritten(len(added))
	}
	return false
}
