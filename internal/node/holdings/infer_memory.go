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
// The amounts come from admitted, the content of allocated_pods_state, or else from the pod's cgroup. If neither shows
// them, an ambiguity is recorded, and the assignment may lose its memory blocks. pods must have the pod of every assignment.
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
		podIndex := slices.IndexFunc(pods, func(p running.Pod) bool { return p.UID == a.Pod })
		inf.addHugePagesFromCgroup(a, pods[podIndex])
	}
}

// addHugePagesFromCgroup adds hugepages to a, the assignment of a container of pod, from the limits of the pod's cgroup.
// Those limits are totals for the pod. If they do not show the container's share, it records an ambiguity instead.
func (inf *Inferred) addHugePagesFromCgroup(a *Assignment, pod running.Pod) {
	const why = "the node does not record how many hugepages each container has"
	unknownShare := Ambiguity{Pod: a.Pod, Why: why, onlyFile: kubelet.Memory}
	switch {
	case pod.HugePages == nil: // the cgroup does not show the limits
		inf.Ambiguities = append(inf.Ambiguities, unknownShare)
	case len(pod.Containers) <= 1:
		a.addMissingBlocks(pod.HugePages)
	case inf.hugePagesAddUp(pod):
		// Nothing is missing. The runtime has recorded the hugepages, so a container without any has none.
	default:
		// The pod has hugepages, but it is not known which containers have them. An entry without them would be
		// incomplete, so give the container no entry. The kubelet then creates one itself.
		a.Memory = nil
		inf.Ambiguities = append(inf.Ambiguities, unknownShare)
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
