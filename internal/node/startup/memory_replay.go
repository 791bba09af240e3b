package startup

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/message"
)

// block is a memory block with its NUMA nodes and its type of memory as indices.
type block struct {
	nodes []int // indices
	kind  int
	size  uint64
	group int // interned nodes, as a set
	seq   int // interned nodes, in order
}

// assignment is the blocks of one container, or of a pod that is counted as a whole.
type assignment []block

// pod is the assignments that the kubelet replays without another pod's in between.
type pod struct {
	position    int // its place among the pods that hold something
	assignments []assignment
	rotates     bool // the assignments come in order, beginning at any of them
	shape       int  // equal for pods with the same blocks
}

type replayKey struct {
	state *kubelet.MemoryState
	pods  bool // pods are counted as a whole
}

// memoryReplay holds the outcomes of replaying a state's assignments on an empty machine.
type memoryReplay struct {
	faults     []Step // blocks that cannot be replayed; any may be the first
	incomplete bool   // there may be more outcomes
	fresh      kubelet.NUMANodes
	ids        []int                  // nodes, ascending
	kinds      []kubelet.ResourceName // ascending
	groups     map[int][]int          // node ids, by number of the set
	count      []int                  // assignments by node
	parts      []part
	local      []int // index of a node in its part
	rotates    bool  // the pods come in order, beginning at any of them
	rounds     int   // with rotates, one for each pod that may come first; else 1

	// Working state:
	parent []int // union-find forest of the nodes
	index  map[int]int
	kindOf map[kubelet.ResourceName]int
	intern map[string]int
	budget int
}

// part is NUMA nodes that pods connect, with those pods and the possible outcomes by round.
type part struct {
	nodes    []int
	pods     []pod
	outcomes [][]nodesState
}

// replayMemory returns the states that the machine may be in after the assignments of st, or the faults of blocks that
// do not fit it. With podLevel, pod-level blocks replace those of containers. The result is cached for all releases.
func (s *start) replayMemory(st *kubelet.MemoryState, podLevel bool) *memoryReplay {
	key := replayKey{st, podLevel}
	if replay := s.replays[key]; replay != nil {
		return replay
	}
	replay := &memoryReplay{fresh: s.freshNodes(s.systemReserved), groups: map[int][]int{}, index: map[int]int{},
		kindOf: map[kubelet.ResourceName]int{}, intern: map[string]int{}, budget: maxReplaySteps}
	s.replays[key] = replay
	kinds := map[kubelet.ResourceName]bool{}
	for i, id := range sortedKeys(replay.fresh) {
		replay.ids = append(replay.ids, id)
		replay.index[id] = i
		replay.parent = append(replay.parent, i)
		for name := range replay.fresh[id].MemoryMap {
			kinds[name] = true
		}
	}
	for i, name := range sortedKeys(kinds) {
		replay.kinds = append(replay.kinds, name)
		replay.kindOf[name] = i
	}
	replay.count = make([]int, len(replay.ids))
	sorted := kubelet.AsWritten(s.input.Files[MemoryManagerState], kubelet.Memory)
	pods := replay.readPods(st, podLevel, sorted)
	replay.rounds = 1
	if replay.rotates {
		replay.rounds = max(1, len(pods))
	}
	if len(replay.faults) == 0 {
		replay.splitIntoParts(pods)
		for i := range replay.parts {
			replay.findOutcomes(&replay.parts[i])
		}
	}
	return replay
}

// smallMap is the size up to which a Go map is iterated in order, from a random entry on.
const smallMap = 8

// readPods converts the assignments in st to the replay's form, leaving out pods without memory, and counts those
// of each node. podLevel makes pod-level blocks replace those of containers. sorted says that the file is as a
// kubelet wrote it, which limits the orders of small maps.
func (replay *memoryReplay) readPods(st *kubelet.MemoryState, podLevel, sorted bool) (pods []pod) {
	replay.rotates = sorted && len(st.Entries) <= smallMap
	for _, uid := range sortedKeys(st.Entries) {
		p := pod{position: len(pods), rotates: sorted && len(st.Entries[uid]) <= smallMap}
		if held := st.PodEntries[uid].MemoryBlocks; podLevel && len(held) > 0 {
			p.assignments = []assignment{replay.readAssignment(uid, "", held)}
		} else {
			for _, name := range sortedKeys(st.Entries[uid]) {
				p.assignments = append(p.assignments, replay.readAssignment(uid, name, st.Entries[uid][name]))
			}
		}
		p.assignments = slices.DeleteFunc(p.assignments, func(u assignment) bool { return len(u) == 0 })
		if len(p.assignments) > 0 {
			p.shape = replay.internID(p.key())
			pods = append(pods, p)
		}
	}
	return pods
}

// readAssignment converts the blocks of a container, or of the whole pod if name is empty. It counts each block for
// its NUMA nodes, and connects these. For a block on a node, or of a type, that the machine lacks, it records a fault
// and returns nil.
func (replay *memoryReplay) readAssignment(uid, name string, blocks []kubelet.Block) assignment {
	var converted assignment
	for i, from := range blocks {
		to := block{size: from.Size, kind: -1}
		for _, id := range from.NUMAAffinity {
			n, exists := replay.index[id]
			if !exists {
				replay.faults = append(replay.faults, Step{cause: finding.MemoryChanged, Path: blockPath(uid, name, i),
					File: fmt.Sprint(id), Machine: fmt.Sprint(replay.ids),
					Error: message.AssignedNUMANodeGone.With(uid, name)})
				return nil
			}
			if replay.fresh[id].MemoryMap[from.Type] == nil {
				replay.faults = append(replay.faults, Step{cause: finding.MemoryChanged, Path: blockPath(uid, name, i),
					File: string(from.Type), Machine: fmt.Sprint(replay.kinds),
					Error: message.AssignedMemoryGone.With(uid, name)})
				return nil
			}
			to.kind = replay.kindOf[from.Type]
			to.nodes = append(to.nodes, n)
		}
		if len(to.nodes) == 0 {
			continue // it takes no memory
		}
		for _, n := range to.nodes {
			replay.count[n]++
			replay.connectNodes(n, to.nodes[0])
		}
		to.seq = replay.internID(string(appendNumbers([]byte("sequence"), to.nodes...)))
		sorted := slices.Sorted(slices.Values(from.NUMAAffinity))
		to.group = replay.internID(string(appendNumbers([]byte("group"), sorted...)))
		replay.groups[to.group] = sorted
		converted = append(converted, to)
	}
	return converted
}

// blockPath returns where a block of a container is in the file, or of the whole pod if name is empty.
func blockPath(uid, name string, index int) string {
	if name == "" {
		return fmt.Sprintf("podEntries.%s[%d]", uid, index)
	}
	return fmt.Sprintf("entries.%s.%s[%d]", uid, name, index)
}

// appendNumbers extends a key. It is made for every block of every node, for which fmt is too slow.
func appendNumbers(key []byte, numbers ...int) []byte {
	for _, n := range numbers {
		key = strconv.AppendInt(append(key, ' '), int64(n), 10)
	}
	return key
}

// internID returns the same number for the same text.
func (replay *memoryReplay) internID(text string) int {
	n, known := replay.intern[text]
	if !known {
		n = len(replay.intern)
		replay.intern[text] = n
	}
	return n
}

// key returns a text that is equal for assignments with the same blocks in the same order.
func (u assignment) key() string {
	var key []byte
	for _, b := range u {
		key = appendNumbers(strconv.AppendUint(append(key, ','), b.size, 10), b.kind, b.seq) // seq stands for its nodes
	}
	return string(key)
}

// key returns a text that is equal for pods with the same assignments, in any order.
func (p pod) key() string {
	keys := make([]string, len(p.assignments))
	for i, u := range p.assignments {
		keys[i] = u.key()
	}
	slices.Sort(keys)
	return "pod" + strings.Join(keys, ";")
}

// firstNode returns the index of the first NUMA node of the pod's first block.
func (p pod) firstNode() int { return p.assignments[0][0].nodes[0] }

// findRoot returns the node that represents all nodes connected to n.
func (replay *memoryReplay) findRoot(n int) int {
	for replay.parent[n] != n {
		replay.parent[n] = replay.parent[replay.parent[n]]
		n = replay.parent[n]
	}
	return n
}

// connectNodes merges the union-find sets of two NUMA nodes, so that they end up in the same part.
func (replay *memoryReplay) connectNodes(n, m int) {
	replay.parent[replay.findRoot(n)] = replay.findRoot(m)
}

// splitIntoParts divides the nodes and pods into independent parts. Each pod belongs to one
// part, as its containers are replayed together.
func (replay *memoryReplay) splitIntoParts(pods []pod) {
	for _, p := range pods {
		for _, u := range p.assignments {
			for _, bl := range u {
				replay.connectNodes(bl.nodes[0], p.firstNode()) // readAssignment has connected the block's other nodes
			}
		}
	}
	partOfRoot := map[int]int{}
	replay.local = make([]int, len(replay.ids))
	for n := range replay.ids {
		root := replay.findRoot(n)
		i, known := partOfRoot[root]
		if !known {
			i = len(replay.parts)
			partOfRoot[root] = i
			replay.parts = append(replay.parts, part{})
		}
		replay.local[n] = len(replay.parts[i].nodes)
		replay.parts[i].nodes = append(replay.parts[i].nodes, n)
	}
	for _, p := range pods {
		i := partOfRoot[replay.findRoot(p.firstNode())]
		replay.parts[i].pods = append(replay.parts[i].pods, p)
	}
}
