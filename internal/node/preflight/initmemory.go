package preflight

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// A kubelet frees the memory of an init container that is done, but reserves it again at its
// next start. If other pods have taken the memory since, it stops the pod.

// findDone returns what the containers asked for that are done, in pods with guaranteed memory.
func findDone(c *holdings.Inferred, pods []running.Pod, admitted map[string]kubelet.PodResources) (done []Claim) {
	for _, pod := range pods {
		i := slices.IndexFunc(c.All, func(claim Claim) bool { return claim.Pod == pod.UID && claim.Memory != nil })
		for _, ctr := range pod.Containers {
			if i < 0 || ctr.Runs {
				continue
			}
			if asked, listed := admitted[pod.UID].ContainerResources[ctr.Name]; listed {
				ctr.Memory = holdings.MemoryOf(asked)
			}
			ctr.NUMANodes = c.All[i].Memory[0].NUMAAffinity
			if memory := holdings.Blocks(ctr); memory != nil {
				done = append(done, Claim{Pod: pod.UID, Container: ctr.Name, Memory: memory, By: "container of the same pod"})
			}
		}
	}
	return done
}

// Crowded returns the containers that are done and have no entry in st, if there may be no
// room for them all.
func (q *Question) Crowded(st *kubelet.MemoryState) []Claim {
	claims := q.Claims()
	if claims == nil {
		return nil
	}
	again := slices.DeleteFunc(findDone(claims, q.Running.Pods, q.Recorded().Allocated), func(c Claim) bool { return st.Entries[c.Pod][c.Container] != nil })
	aligned := q.config().TopologyManagerPolicy != "none"
	// The order in which the kubelet comes to them is not known.
	slices.SortStableFunc(again, func(a, b Claim) int { return cmp.Compare(a.Amount("memory"), b.Amount("memory")) })
	for range 2 {
		if !roomFor(again, st, aligned) {
			return again
		}
		slices.Reverse(again)
	}
	return nil
}

// roomFor puts each container on the first group of NUMA nodes that has room or, if they are
// aligned, on that of its pod.
func roomFor(containers []Claim, st *kubelet.MemoryState, aligned bool) bool {
	free := map[string]map[kubelet.ResourceName]uint64{}
	for _, n := range st.MachineState {
		group := fmt.Sprint(n.Cells)
		if free[group] == nil {
			free[group] = map[kubelet.ResourceName]uint64{}
		}
		for name, t := range n.MemoryMap {
			free[group][name] += t.Free
		}
	}
	groups := sortedKeys(free)
	for _, c := range containers {
		i := slices.IndexFunc(groups, func(group string) bool {
			return !slices.ContainsFunc(c.Memory, func(b kubelet.Block) bool {
				return b.Size > free[group][b.Type] || aligned && group != fmt.Sprint(b.NUMAAffinity)
			})
		})
		if i < 0 {
			return false
		}
		for _, b := range c.Memory {
			free[groups[i]][b.Type] -= b.Size
		}
	}
	return true
}
