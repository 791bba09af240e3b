package holdings

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// addHugePages adds hugepages to the assignments that have memory. They may be missing so far, because by default
// containerd's record of a container leaves them out.
//
// The amounts come from admitted, the content of allocated_pods_state, or else from the limits of the pod's cgroup. Those
// limits are totals for the pod. If they are unknown, an ambiguity is recorded. If the pod has several containers and their
// assignments do not add up to the limits, an ambiguity is recorded too, and the assignment loses all its memory blocks.
func (inf *Inferred) addHugePages(pods []running.Pod, admitted map[string]kubelet.PodResources) {
	for i := range inf.Assignments {
		a := &inf.Assignments[i]
		if a.Memory == nil {
			continue
		}
		if resources, listed := admitted[a.Pod].ContainerResources[a.Container]; listed {
			a.addMissingBlocks(MemoryOf(resources))
			continue
		}
		pod := pods[slices.IndexFunc(pods, func(p running.Pod) bool { return p.UID == a.Pod })]
		limitsAreKnown := pod.HugePages != nil
		if limitsAreKnown && len(pod.Containers) <= 1 {
			a.addMissingBlocks(pod.HugePages)
			continue
		}
		if limitsAreKnown && inf.hugePagesAddUp(pod) { // the runtime has recorded them, so a container without any has none
			continue
		}
		if limitsAreKnown {
			// The pod has hugepages, but it is not known which containers have them. An entry without them would be
			// incomplete, so give the container no entry. The kubelet then creates one itself.
			a.Memory = nil
		}
		const why = "the node does not record how many hugepages each container has"
		inf.Ambiguities = append(inf.Ambiguities, Ambiguity{Pod: a.Pod, Why: why, onlyFile: kubelet.Memory})
	}
}

// addMissingBlocks adds a memory block for each type in sizes that the assignment lacks, and sorts the blocks by type.
// The assignment must have a block already, and the new ones get the NUMA nodes of that block.
func (a *Assignment) addMissingBlocks(sizes map[string]uint64) {
	numaNodes := a.Memory[0].NUMAAffinity
	for name, size := range sizes {
		if size > 0 && a.Amount(name) == 0 {
			a.Memory = append(a.Memory, kubelet.Block{NUMAAffinity: numaNodes, Type: kubelet.ResourceName(name), Size: size})
		}
	}
	slices.SortFunc(a.Memory, func(x, y kubelet.Block) int { return cmp.Compare(x.Type, y.Type) })
}

// Blocks returns a memory block for each type of memory that a container has a limit for; none if it is not bound
// to NUMA nodes.
func Blocks(c running.Container) (all []kubelet.Block) {
	for kind, size := range sorted.All(c.Memory) {
		if len(c.NUMANodes) > 0 && size > 0 {
			all = append(all, kubelet.Block{NUMAAffinity: c.NUMANodes, Type: kubelet.ResourceName(kind), Size: size})
		}
	}
	return all
}

// hugePagesAddUp reports whether the assignments of a pod's containers account for exactly the hugepages in the pod's
// cgroup.
func (inf *Inferred) hugePagesAddUp(pod running.Pod) bool {
	for name, limit := range pod.HugePages {
		var assigned uint64
		for _, a := range inf.Assignments {
			if a.Pod == pod.UID {
				assigned += a.Amount(name)
			}
		}
		if assigned != limit {
			return false
		}
	}
	return true
}

// Amount returns how many bytes of one type of memory, such as "hugepages-2Mi", the assignment has.
func (a *Assignment) Amount(kind string) (bytes uint64) {
	for _, block := range a.Memory {
		if string(block.Type) == kind {
			bytes += block.Size
		}
	}
	return bytes
}
