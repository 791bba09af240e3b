package preflight

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// hugePages adds the hugepages of containers. By default, containerd keeps no
// record of them. From 1.33 on, the kubelet lists them for each container; before, only the
// cgroup of the pod tells.
func (c *Claims) hugePages(pods []running.Pod, admitted map[string]kubelet.PodResources) {
	for i := range c.All {
		claim := &c.All[i]
		if claim.Memory == nil {
			continue
		}
		var pages map[string]uint64
		if asked, listed := admitted[claim.Pod].ContainerResources[claim.Container]; listed {
			pages = memoryOf(asked)
		} else {
			pod := pods[slices.IndexFunc(pods, func(p running.Pod) bool { return p.UID == claim.Pod })]
			if pages = pod.HugePages; pages == nil || len(pod.Containers) > 1 && !c.recorded(pod) {
				if pages != nil { // it has some, so let the kubelet count them
					claim.Memory = nil
				}
				c.Doubts = append(c.Doubts, Doubt{Pod: claim.Pod, Why: "nothing records how many hugepages each container has", only: MemoryManagerState})
				continue
			}
		}
		for _, name := range sortedKeys(pages) {
			if pages[name] > 0 && claim.amount(name) == 0 {
				claim.Memory = append(claim.Memory, kubelet.Block{NUMAAffinity: claim.Memory[0].NUMAAffinity, Type: kubelet.ResourceName(name), Size: pages[name]})
			}
		}
		slices.SortFunc(claim.Memory, func(a, b kubelet.Block) int { return cmp.Compare(a.Type, b.Type) })
	}
}

// memoryOf is how many bytes of each type of memory are asked for.
func memoryOf(r kubelet.Requirements) map[string]uint64 {
	all := map[string]uint64{}
	for name, amount := range r.Requests {
		if n, ok := amount.Int64(); ok && (name == resourceMemory || strings.HasPrefix(string(name), hugepages)) {
			all[string(name)] = uint64(n)
		}
	}
	return all
}

// recorded reports whether the containers of a pod have all hugepages that it has.
func (c *Claims) recorded(pod running.Pod) bool {
	for name, rest := range pod.HugePages {
		for _, claim := range c.All {
			if claim.Pod == pod.UID {
				rest -= claim.amount(name)
			}
		}
		if rest != 0 {
			return false
		}
	}
	return true
}

// amount is how much a container has of a type of memory.
func (c *Claim) amount(kind string) (n uint64) {
	for _, b := range c.Memory {
		if string(b.Type) == kind {
			n += b.Size
		}
	}
	return n
}
