package memorymanager

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// Refusal returns the message that the kubelet logs when it refuses the file at path because of err.
func (Kind) Refusal(err error, _ release.Kubelet, path string) string {
	return fmt.Sprintf("could not restore state from checkpoint: %v, please drain this node and delete the memory manager checkpoint file %q before restarting Kubelet", err, path)
}

// Restore returns the state that kubelet k has after reading s, and follows the kubelet's restoreState. It returns the
// kubelet's refusal if s has another policy than the node, and the kubelet's panic, as an error, if a memory table is null.
// Pod entries are kept only if their feature gate is on. canonical says that s is known to have no nil maps or lists.
func (Kind) Restore(s *State, canonical bool, k release.Kubelet, node *format.Node) (*State, error) {
	if s.PolicyName != node.Policy {
		return nil, format.OtherPolicy(fmt.Sprintf("[memorymanager] configured policy %q differs from state checkpoint policy %q", node.Policy, s.PolicyName))
	}
	if s.hasNullTable() {
		return nil, errNullTable
	}
	var restored State // a copy, so that dropping the pod entries does not change s
	if canonical {
		restored = *s
	} else {
		restored = *s.withoutNils()
	}
	if !k.On(release.PodLevelResourceManagers) {
		restored.PodEntries = nil
	}
	return &restored, nil
}

// errNullTable is the panic of a kubelet that copies a state with a null memory table.
const errNullTable = format.Crash("panic: runtime error: invalid memory address or nil pointer dereference")

// afterKubeletCopy simulates what kubelets 1.37 and later do after they have read a file of an older version: they make a
// deep copy of the state. It returns s unchanged, or the kubelet's panic if a memory table is null.
func afterKubeletCopy(s, _ *State, _ *format.Node) (*State, error) {
	if s.hasNullTable() {
		return nil, errNullTable
	}
	return s, nil
}

// hasNullTable reports whether a NUMA node has null in place of the memory table of some resource.
func (s *State) hasNullTable() bool {
	for _, node := range s.MachineState {
		if node == nil {
			continue
		}
		for _, table := range node.MemoryMap {
			if table == nil {
				return true
			}
		}
	}
	return false
}

// keepPods reproduces a bug of kubelet 1.36 with the gate PodLevelResourceManagers. That kubelet first tries to read the
// file as v2. If that fails, it reads the file as v1, but keeps the pod entries that the failed attempt has decoded.
//
// keepPods returns read, the content as v1, with the pod entries of leftover, the result of the failed attempt. leftover
// may be nil. Like the kubelet, keepPods fails if a memory table is null.
func keepPods(read, leftover *State, _ *format.Node) (*State, error) {
	out := *read
	if leftover != nil {
		out.PodEntries = leftover.PodEntries
	}
	if out.hasNullTable() {
		return nil, errNullTable
	}
	return &out, nil
}

// Canonical returns s with nil maps and lists replaced by empty ones, as in the kubelet's cache.
func (Kind) Canonical(s *State) *State {
	if s.hasNoNils() {
		return s
	}
	return s.withoutNils()
}

// hasNoNils reports whether s is free of the nil maps and lists that the kubelet replaces by empty ones when it reads the
// file.
func (s *State) hasNoNils() bool {
	if s.MachineState == nil || s.Entries == nil {
		return false
	}
	for _, node := range s.MachineState {
		if node != nil && node.Cells == nil {
			return false
		}
	}
	for _, containers := range s.Entries {
		if containers == nil {
			return false
		}
		for _, blocks := range containers {
			if blocks == nil {
				return false
			}
		}
	}
	for _, pod := range s.PodEntries {
		if pod.MemoryBlocks == nil {
			return false
		}
	}
	return true
}

// withoutNils returns a copy of s in which nil maps and lists are empty instead, as in the kubelet's own copy of the
// state. A null NUMA node and a node's null MemoryMap stay nil, as they do there. PodEntries is nil if it has no entries.
func (s *State) withoutNils() *State {
	out := &State{PolicyName: s.PolicyName, MachineState: make(Nodes, len(s.MachineState)), Entries: make(Containers, len(s.Entries))}
	for id, node := range s.MachineState {
		if node != nil {
			nodeCopy := *node
			nodeCopy.Cells = append([]int{}, node.Cells...)
			node = &nodeCopy
		}
		out.MachineState[id] = node
	}
	for pod, containers := range s.Entries {
		out.Entries[pod] = make(map[string][]Block, len(containers))
		for name, blocks := range containers {
			out.Entries[pod][name] = append([]Block{}, blocks...)
		}
	}
	if len(s.PodEntries) > 0 {
		out.PodEntries = make(Pods, len(s.PodEntries))
	}
	for pod, held := range s.PodEntries {
		out.PodEntries[pod] = Pod{append([]Block{}, held.MemoryBlocks...)}
	}
	return out
}
