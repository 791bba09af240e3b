package holdings

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// addHugePages adds hugepages to the assignments that have memory, since containerd by default keeps no record of them.
// The amounts come from admitted, the content of allocated_pods_state, or else from the limits of the pod's cgroup. It
// records an ambiguity if those are unknown, or cannot be split among the pod's containers.
func (c *Inferred) addHugePages(pods []running.Pod, admitted map[string]kubelet.PodResources) {
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if a.Memory == nil {
			continue
		}
		var pages map[string]uint64
		if asked, listed := admitted[a.Pod].ContainerResources[a.Container]; listed {
			pages = MemoryOf(asked)
		} else {
			pod := pods[slices.IndexFunc(pods, func(p running.Pod) bool { return p.UID == a.Pod })]
			pages = pod.HugePages
			if pages == nil || (len(pod.Containers) > 1 && !c.hugePagesAddUp(pod)) {
				// If the pod's hugepages cannot be split, an entry would be incomplete. Without one, the kubelet makes its own.
				if pages != nil {
					a.Memory = nil
				}
				const why = "the node does not record how many hugepages each container has"
				c.Ambiguities = append(c.Ambiguities, Ambiguity{Pod: a.Pod, Why: why, only: kubelet.Memory})
				continue
			}
		}
		for name, size := range pages {
			if size > 0 && a.Amount(name) == 0 {
				block := kubelet.Block{NUMAAffinity: a.Memory[0].NUMAAffinity, Type: kubelet.ResourceName(name), Size: size}
				a.Memory = append(a.Memory, block)
			}
		}
		slices.SortFunc(a.Memory, func(a, b kubelet.Block) int { return cmp.Compare(a.Type, b.Type) })
	}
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
func (c *Inferred) hugePagesAddUp(pod running.Pod) bool {
	for name, rest := range pod.HugePages {
		for _, a := range c.Assignments {
			if a.Pod == pod.UID {
				rest -= a.Amount(name)
			}
		}
		if rest != 0 {
			return false
		}
	}
	return true
}

// Amount returns how many bytes of one type of memory, such as "hugepages-2Mi", the assignment has.
func (c *Assignment) Amount(kind string) (n uint64) {
	for _, b := range c.Memory {
		if string(b.Type) == kind {
			n += b.Size
		}
	}
	return n
}
