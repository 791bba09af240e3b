package holdings

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// hugePages adds the hugepages of containers. By default, containerd keeps no
// record of them. From 1.33 on, the kubelet lists them for each container; before, only the
// cgroup of the pod tells.
func (c *Inferred) hugePages(pods []running.Pod, admitted map[string]kubelet.PodResources) {
	for i := range c.All {
		a := &c.All[i]
		if a.Memory == nil {
			continue
		}
		var pages map[string]uint64
		if asked, listed := admitted[a.Pod].ContainerResources[a.Container]; listed {
			pages = MemoryOf(asked)
		} else {
			pod := pods[slices.IndexFunc(pods, func(p running.Pod) bool { return p.UID == a.Pod })]
			if pages = pod.HugePages; pages == nil || len(pod.Containers) > 1 && !c.recorded(pod) {
				if pages != nil { // it has some, so let the kubelet count them
					a.Memory = nil
				}
				c.Ambiguities = append(c.Ambiguities, Ambiguity{Pod: a.Pod, Why: "nothing records how many hugepages each container has", only: kubelet.Memory})
				continue
			}
		}
		for _, name := range sortedKeys(pages) {
			if pages[name] > 0 && a.Amount(name) == 0 {
				a.Memory = append(a.Memory, kubelet.Block{NUMAAffinity: a.Memory[0].NUMAAffinity, Type: kubelet.ResourceName(name), Size: pages[name]})
			}
		}
		slices.SortFunc(a.Memory, func(a, b kubelet.Block) int { return cmp.Compare(a.Type, b.Type) })
	}
}

// Blocks are the memory that a container is bound to.
func Blocks(c running.Container) (all []kubelet.Block) {
	for _, kind := range sortedKeys(c.Memory) {
		if len(c.NUMANodes) > 0 && c.Memory[kind] > 0 {
			all = append(all, kubelet.Block{NUMAAffinity: c.NUMANodes, Type: kubelet.ResourceName(kind), Size: c.Memory[kind]})
		}
	}
	return all
}

// recorded reports whether the containers of a pod have all hugepages that it has.
func (c *Inferred) recorded(pod running.Pod) bool {
	for name, rest := range pod.HugePages {
		for _, a := range c.All {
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

// Amount is how much a container has of a type of memory.
func (c *Assignment) Amount(kind string) (n uint64) {
	for _, b := range c.Memory {
		if string(b.Type) == kind {
			n += b.Size
		}
	}
	return n
}
