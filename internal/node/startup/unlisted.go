package startup

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
)

// UnlistedPods are pods that may have CPUs of their own by the other files of a node, while
// cpu_manager_state does not list as many.
type UnlistedPods struct {
	// Pods are how many CPUs each may have: 0 if all that is known is that it has memory
	// of its own, -1 if it may have none.
	Pods map[string]int
	// All: the files name every pod that was admitted.
	All bool
	// Unread: a file cannot be read, so that there may be others.
	Unread bool
	// PodLevelOnly are the pods that lack only pod-level CPUs on which no container runs.
	PodLevelOnly []string
	// containers are the CPUs of each container that is not listed; 0: unknown.
	containers []int
}

// HalfWritten reports whether n CPUs that nobody has are those of one container. So a
// kubelet leaves them that is killed while it starts the container, or after it ended.
// It never leaves those of two.
func (a UnlistedPods) HalfWritten(n int) bool {
	return len(a.Pods) == 1 && !a.Unread && (slices.Contains(a.containers, n) || slices.Equal(a.containers, []int{0}))
}

// PodsUnlistedInMemory returns the pods that were admitted with memory of their own and have
// none by st. It returns none if st is just half-written: what st reserves beyond its
// entries is the memory of one container.
func (q *Input) PodsUnlistedInMemory(st *kubelet.MemoryState) (pods []Holder) {
	allocated, ok := new(UnlistedPods).read(q, AllocatedPods).(*kubelet.AllocatedState)
	var more int64
	for _, n := range st.MachineState {
		if n != nil && n.MemoryMap[resourceMemory] != nil {
			more += int64(n.MemoryMap[resourceMemory].Reserved)
		}
	}
	listed := map[string]bool{}
	for _, h := range holdersOf(st) {
		listed[h.Pod] = true
		more -= int64(h.Memory[string(resourceMemory)])
	}
	if !ok || more <= 0 {
		return nil
	}
	all := allocated.ByPod()
	for _, pod := range sortedKeys(all) {
		if !holdings.Guaranteed(all[pod]) || listed[pod] {
			continue
		}
		for _, c := range all[pod].ContainerResources {
			if size, _ := c.Requests[resourceMemory].Int64(); size == more {
				return nil
			}
		}
		pods = append(pods, Holder{Pod: pod})
	}
	return pods
}

// UnlistedPods compares st with the node's other files.
func (q *Input) UnlistedPods(st *kubelet.CPUState) UnlistedPods {
	a := UnlistedPods{Pods: map[string]int{}}
	told := map[string]bool{}
	for _, file := range []string{PodStatusManager, AllocatedPods, ActuatedPods} {
		allocated, ok := a.read(q, file).(*kubelet.AllocatedState)
		if !ok {
			continue
		}
		a.All = a.All || file == AllocatedPods && q.keepsAllocated()
		for pod, r := range allocated.ByPod() {
			told[pod] = true
			may, limits := 0, allocated.Lists == nil // up to 1.31, only requests are listed
			if limits && !holdings.Guaranteed(r) {
				continue
			}
			for name, c := range r.ContainerResources {
				if n := holdings.WholeCPUs(c, limits); n > len(cpulist.Of(st.Entries[pod][name])) && st.PodEntries[pod] == "" {
					may += n
					a.containers = append(a.containers, n)
				}
			}
			if r.PodLevelResources != nil && q.Settings().AssignsToPods() {
				if n := holdings.WholeCPUs(*r.PodLevelResources, limits); n > holdings.PodCPUs(st, pod).Size() {
					if listed := len(st.Entries[pod]); may == 0 && listed > 0 && listed == len(r.ContainerResources) && file == AllocatedPods {
						a.PodLevelOnly = append(a.PodLevelOnly, pod)
					}
					may = n
					a.containers = append(a.containers, n)
				}
			}
			if may > 0 {
				a.Pods[pod] = may
			}
		}
	}
	for _, file := range []string{MemoryManagerState, DeviceCheckpoint, DRAManagerState} {
		memory, _ := a.read(q, file).(*kubelet.MemoryState)
		for _, pod := range q.AssignedPods(file) {
			if _, known := a.Pods[pod]; known || told[pod] || holdings.PodCPUs(st, pod).Size() > 0 {
				continue
			}
			if a.Pods[pod] = -1; memory != nil {
				a.Pods[pod] = 0
				a.containers = append(a.containers, make([]int, len(memory.Entries[pod]))...)
			}
		}
	}
	return a
}

// read returns what a file says; nil if the file is missing or damaged.
func (a *UnlistedPods) read(q *Input, file string) any {
	if _, found := q.Files[file]; !found {
		a.Unread = a.Unread || q.Gaps.File(file) != nil
		return nil
	}
	v := q.Verdict(file)
	if v.State != kubelet.StateOK {
		a.Unread = true
		return nil
	}
	return v.Content
}

// keepsAllocated reports whether the kubelet writes down what every pod is given.
func (q *Input) keepsAllocated() bool {
	return q.Settings().GateOn(gateInPlaceResize)
}
