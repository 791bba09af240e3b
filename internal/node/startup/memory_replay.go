package startup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// block is a memory block in the form in which it is replayed.
type block struct {
	nodes     []int // the IDs of the NUMA nodes, in the order in which memory is taken from them
	typeIndex int   // index in memoryReplay.memoryTypes
	size      uint64
	group     int // index in memoryReplay.nodeLists of the sorted nodes
	nodeOrder int // index in memoryReplay.nodeLists of the nodes in their own order
}

// assignment is the blocks of one container, or of a pod that is counted as a whole.
type assignment []block

// pod is the memory assignments of one pod. The kubelet replays all of them before it goes on to the next pod.
type pod struct {
	position          int // its index among the pods that have memory
	assignments       []assignment
	assignmentsRotate bool // the kubelet visits the assignments in order, but may begin with any of them
}

// replayKey identifies a cached memoryReplay.
type replayKey struct {
	state    *kubelet.MemoryState
	reserved map[int]map[string]uint64
	podLevel bool // a pod's own blocks replace those of its containers
}

// memoryReplay simulates how a restarting kubelet subtracts the blocks of memory_manager_state from an empty machine.
// The kubelet visits pods and containers in the random order of Go maps, so a replay can have several outcomes. It has
// one round for each pod that can come first, and a budget that bounds its work. memory_walk.go explains both.
type memoryReplay struct {
	faults           []Step                          // blocks that cannot be replayed; the kubelet may report any of them
	incomplete       bool                            // only some orders were tried, so there may be more outcomes
	machine          kubelet.NUMANodes               // before any assignment; RebuildMemoryState fills it in
	memoryTypes      []kubelet.ResourceName          // the types of memory that the machine has, sorted
	nodeLists        [][]int                         // each distinct list of NUMA node IDs; see internNodes
	blocksByNode     map[int]int                     // the number of blocks on each NUMA node
	needed           map[kubelet.ResourceName]uint64 // the total size of all blocks; RebuildMemoryState subtracts what it assigns
	partitions       []*partition
	indexInPartition map[int]int // index of a node in its partition
	podsRotate       bool        // the kubelet visits the pods in order, but may begin with any of them
	rounds           int         // with podsRotate, one for each pod that may come first; else 1

	// Working state:
	parent        map[int]int    // union-find forest of the nodes
	nodeListIndex map[string]int // the index of each list in nodeLists, by a key made from its IDs
	budget        int            // how much of maxReplaySteps is left; negative once the search for all outcomes is abandoned
}

// partition is a set of NUMA nodes with the pods that have memory on them. No pod has memory in two partitions, so each
// is replayed by itself.
type partition struct {
	nodes    []int
	pods     []pod
	outcomes []stateSet // the states that the nodes can end in, by round
}

// replayMemory simulates how a restarting kubelet subtracts the memory assignments in st from the empty machine. The
// result has the states in which the NUMA nodes can end. If a memory block names a node or a type of memory that the
// machine lacks, it has faults instead. Releases with the same settings share a cached result.
func (s *start) replayMemory(st *kubelet.MemoryState) *memoryReplay {
	podLevel := s.gateOn(gatePodManagers)
	key := replayKey{state: st, reserved: s.reservedByNode, podLevel: podLevel}
	return s.replays.get(key, func() *memoryReplay {
		replay := newMemoryReplay(s.emptyMachineState(s.reservedByNode))
		hasSortedKeys := kubelet.AsWritten(s.input.Files[MemoryManagerState], kubelet.Memory)
		pods := replay.readPods(st, podLevel, hasSortedKeys)
		if replay.podsRotate { // the order of the pods is fixed except for the first, so try each as the first
			replay.rounds = max(1, len(pods)) // without pods, one round is still needed to yield the empty machine
		}
		if len(replay.faults) == 0 {
			replay.splitIntoPartitions(pods)
			for _, p := range replay.partitions {
				replay.findOutcomes(p)
			}
		}
		return replay
	})
}

// newMemoryReplay prepares a replay, which simulates how a restarting kubelet subtracts the assigned memory from an
// empty machine. machine is the state of the NUMA nodes before any assignment.
func newMemoryReplay(machine kubelet.NUMANodes) *memoryReplay {
	replay := &memoryReplay{
		machine:          machine,
		blocksByNode:     map[int]int{},
		needed:           map[kubelet.ResourceName]uint64{},
		indexInPartition: map[int]int{},
		rounds:           1,
		parent:           map[int]int{},
		nodeListIndex:    map[string]int{},
		budget:           maxReplaySteps,
	}
	memoryTypes := map[kubelet.ResourceName]bool{}
	for id, node := range machine {
		replay.parent[id] = id // in this union-find forest, no NUMA node is connected to another yet
		for name := range node.MemoryMap {
			memoryTypes[name] = true
		}
	}
	replay.memoryTypes = sorted.Keys(memoryTypes)
	return replay
}

// smallMap is the largest Go map that is iterated in insertion order, starting at a random entry.
const smallMap = 8

// readPods converts the memory assignments in st to the form in which they are replayed, and leaves out pods without
// memory. If podLevel is set, a pod's own blocks replace those of its containers.
//
// readPods also records in which orders the kubelet can visit the pods and their containers, which it keeps in Go maps.
// Go iterates over a small map in insertion order, but begins at a random entry and wraps around. For three pods, the
// only possible orders are ABC, BCA and CAB. The insertion order is that of the file, so ckpt relies on this only if
// hasSortedKeys says that the file's keys are sorted, as a kubelet writes them.
func (replay *memoryReplay) readPods(st *kubelet.MemoryState, podLevel, hasSortedKeys bool) (pods []pod) {
	const wholePod = "" // in place of a container's name
	replay.podsRotate = hasSortedKeys && len(st.Entries) <= smallMap
	for uid, containers := range sorted.All(st.Entries) {
		p := pod{position: len(pods), assignmentsRotate: hasSortedKeys && len(containers) <= smallMap}
		if podBlocks := st.PodEntries[uid].MemoryBlocks; podLevel && len(podBlocks) > 0 {
			p.assignments = []assignment{replay.readAssignment(uid, wholePod, podBlocks)}
		} else {
			for name, blocks := range sorted.All(containers) {
				p.assignments = append(p.assignments, replay.readAssignment(uid, name, blocks))
			}
		}
		p.assignments = slices.DeleteFunc(p.assignments, func(blocks assignment) bool { return len(blocks) == 0 })
		if len(p.assignments) > 0 {
			pods = append(pods, p)
		}
	}
	return pods
}

// readAssignment converts the memory blocks of a container, or of the whole pod if container is empty, to the replay's
// form. It also counts each block for its NUMA nodes. If the machine lacks a block's node or type of memory, it records a
// fault and returns nil.
func (replay *memoryReplay) readAssignment(uid, container string, blocks []kubelet.Block) assignment {
	var converted assignment
	for i, b := range blocks {
		if len(b.NUMAAffinity) == 0 {
			continue // it takes no memory
		}
		for _, id := range b.NUMAAffinity {
			if replay.machine[id] == nil {
				replay.faults = append(replay.faults, Step{Cause: finding.MemoryChanged, Path: blockPath(uid, container, i),
					File: fmt.Sprint(id), Machine: fmt.Sprint(sorted.Keys(replay.machine)),
					Error: message.AssignedNUMANodeGone.With(uid, container)})
				return nil
			}
			if replay.machine[id].MemoryMap[b.Type] == nil {
				replay.faults = append(replay.faults, Step{Cause: finding.MemoryChanged, Path: blockPath(uid, container, i),
					File: string(b.Type), Machine: fmt.Sprint(replay.memoryTypes),
					Error: message.AssignedMemoryGone.With(uid, container)})
				return nil
			}
			replay.blocksByNode[id]++
		}
		replay.needed[b.Type] += b.Size
		sortedNodes := slices.Sorted(slices.Values(b.NUMAAffinity))
		converted = append(converted, block{
			nodes:     b.NUMAAffinity,
			typeIndex: replay.indexOfType(b.Type),
			size:      b.Size,
			group:     replay.internNodes(sortedNodes),
			nodeOrder: replay.internNodes(b.NUMAAffinity),
		})
	}
	return converted
}

// indexOfType returns the index of a type of memory in replay.memoryTypes, the sorted list of the types that the machine has.
func (replay *memoryReplay) indexOfType(memoryType kubelet.ResourceName) int {
	index, _ := slices.BinarySearch(replay.memoryTypes, memoryType)
	return index
}

// internNodes returns a number that identifies a list of NUMA node IDs, so that lists are cheap to compare. Lists with
// the same IDs in the same order get the same number, which is their index in replay.nodeLists.
func (replay *memoryReplay) internNodes(ids []int) int {
	key := string(appendNumbers(nil, ids))
	if _, known := replay.nodeListIndex[key]; !known {
		replay.nodeListIndex[key] = len(replay.nodeLists)
		replay.nodeLists = append(replay.nodeLists, ids)
	}
	return replay.nodeListIndex[key]
}

// blockPath returns the path of a memory block in the file, such as "entries.UID.app[0]". An empty container stands for
// the whole pod.
func blockPath(uid, container string, index int) string {
	if container == "" {
		return fmt.Sprintf("podEntries.%s[%d]", uid, index)
	}
	return fmt.Sprintf("entries.%s.%s[%d]", uid, container, index)
}

// shape returns a text that is equal for pods with the same assignments, in any order.
func (p pod) shape() string {
	var texts []string
	for _, blocks := range p.assignments {
		texts = append(texts, fmt.Sprint(blocks))
	}
	slices.Sort(texts)
	return strings.Join(texts, "")
}

// firstNode returns the first NUMA node of the pod's first block.
func (p pod) firstNode() int { return p.assignments[0][0].nodes[0] }

// findRoot returns the root of NUMA node n in the union-find forest. Nodes with the same root belong to the same
// partition.
func (replay *memoryReplay) findRoot(n int) int {
	for replay.parent[n] != n {
		replay.parent[n] = replay.parent[replay.parent[n]] // shortens the path for later calls
		n = replay.parent[n]
	}
	return n
}

// splitIntoPartitions divides the NUMA nodes and the pods into partitions that can be replayed independently. All nodes
// on which one pod has memory end up in the same partition.
func (replay *memoryReplay) splitIntoPartitions(pods []pod) {
	for _, p := range pods {
		replay.connectNodesOf(p)
	}
	byRoot := map[int]*partition{} // connected nodes have the same root
	for _, node := range sorted.Keys(replay.machine) {
		root := replay.findRoot(node)
		if byRoot[root] == nil {
			byRoot[root] = &partition{}
			replay.partitions = append(replay.partitions, byRoot[root])
		}
		part := byRoot[root]
		replay.indexInPartition[node] = len(part.nodes)
		part.nodes = append(part.nodes, node)
	}
	for _, p := range pods {
		part := byRoot[replay.findRoot(p.firstNode())]
		part.pods = append(part.pods, p)
	}
}

// connectNodesOf gives all NUMA nodes on which a pod has memory the same root in the union-find forest.
func (replay *memoryReplay) connectNodesOf(p pod) {
	root := replay.findRoot(p.firstNode())
	for _, b := range slices.Concat(p.assignments...) {
		for _, node := range b.nodes {
			replay.parent[replay.findRoot(node)] = root
		}
	}
}
