package startup

import (
	"path"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// IsMidUpdate reports whether blob, the content of a CPU or memory state file, may have been read in the middle of an
// update. The kubelet updates these files with several writes, and between them the content does not add up. IsMidUpdate
// also returns true for a complete CPU state that omits online CPUs, as with strict-cpu-reservation, because the two look alike.
//
// online returns the machine's online CPUs, such as "0-7". It is called only for a CPU state of the static policy.
func IsMidUpdate(file string, blob []byte, online func() string) bool {
	name := path.Base(file)
	if name != CPUManagerState && name != MemoryManagerState {
		return false
	}
	verdict := kubelet.Judge(blob, kubelet.Options{FileName: name, Releases: []string{config.NewestRelease()}})
	if st, ok := verdict.Content.(*kubelet.CPUState); ok && st.PolicyName == config.CPUPolicyStatic {
		// Between two writes, some CPUs are neither in the default cpuset nor in an assignment.
		onlineCPUs, _ := cpulist.Parse(online(), machine.MaxCPUs)
		return len(onlineCPUs.Minus(knownCPUs(st))) > 0
	}
	// A pod's own memory entry is written before the entries of its containers, and is removed after them.
	if st, ok := verdict.Content.(*kubelet.MemoryState); ok && PodsWithoutContainers(st) != nil {
		return true
	}
	return slices.ContainsFunc(verdict.Findings, func(f kubelet.Finding) bool { return f.Code == finding.Interrupted.Code })
}

// PodsWithoutContainers returns the pods that have pod-level memory, but no entry for any container. Such a pod shows
// that the kubelet was in the middle of an update, because it writes the pod's own entry before those of the containers,
// and removes it after them.
func PodsWithoutContainers(st *kubelet.MemoryState) (pods []Holder) {
	for uid, held := range sorted.All(st.PodEntries) {
		if len(held.MemoryBlocks) > 0 && len(st.Entries[uid]) == 0 {
			pods = append(pods, Holder{Pod: uid})
		}
	}
	return pods
}

// knownCPUs returns the CPUs in the default cpuset or in any assignment.
func knownCPUs(st *kubelet.CPUState) cpulist.List {
	cpus := cpulist.Of(st.DefaultCPUSet)
	for e := range holdings.Entries(st) {
		cpus = append(cpus, cpulist.Of(e.CPUs)...)
	}
	return cpulist.New(cpus)
}
