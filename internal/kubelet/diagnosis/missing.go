package diagnosis

import (
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Hints are names that a missing entry may have had. They come from the node's other files.
type Hints struct {
	PodUIDs    []string
	Containers []string
}

// of returns the known pod UIDs or container names, if k is one of these two kinds of value. Otherwise it returns nil.
func (h *Hints) of(k *Kind) []string {
	switch k {
	case uidKind:
		return h.PodUIDs
	case nameKind:
		return h.Containers
	}
	return nil
}

// tryMissingPods tests whether the entry of a pod was removed. For each pod in the hints, it tries entries that
// contain the CPUs or memory that the file assigns to nobody.
func (s *search) tryMissingPods() {
	if len(s.hints.PodUIDs) == 0 {
		return
	}
	for _, entries := range s.doc.Nodes {
		// The pods are in the struct field "entries". A map key of that name, or a member of unknown Go type, does not count.
		isMapOfPods := entries.Name == "entries" && !entries.Key && entries.Type != nil
		if !isMapOfPods || s.stopped() {
			continue
		}
		s.spend(len(s.doc.Nodes), workPerDecodedValue)
		pods := s.guessRemovedPods()
		for _, uid := range s.hints.PodUIDs {
			for _, pod := range pods {
				if s.stopped() {
					return
				}
				s.try(change{what: missingEntry, at: entries, name: uid, old: pod})
			}
		}
	}
}

// guessRemovedPods returns the JSON of the entries that a removed pod may have had.
func (s *search) guessRemovedPods() []string {
	tables, blocks := memoryIn(s.doc.Tree)
	if isMemoryState := len(tables) > 0; isMemoryState {
		return s.podsForLostMemory(unassignedMemory(tables, blocks))
	}
	return s.podsForLostCPUs()
}

// podJSON returns the JSON of a pod's entry, in which the container names[i] has the JSON value values[i].
func podJSON(names, values []string) string {
	var list []string
	for i, name := range names {
		list = append(list, jsontree.Quote(name)+":"+values[i])
	}
	return "{" + strings.Join(list, ",") + "}"
}

// unassigned returns the CPUs below the highest known CPU that are in no set.
func (c *cpuSets) unassigned() *big.Int { return subtract(cpuRange(0, c.inAny.BitLen()-1), c.inAny) }

// maxContainers is the most containers that the search expects in a removed pod.
const maxContainers = 4

// podDraft is the entry of a pod that is built container by container. values[i] is the JSON for the container names[i].
type podDraft struct{ names, values []string }

// with returns a copy of p that has one more container.
func (p podDraft) with(name, value string) podDraft {
	return podDraft{append(slices.Clip(p.names), name), append(slices.Clip(p.values), value)}
}

// podsForLostCPUs guesses the entry of a pod that was removed from a CPU manager's state. The CPUs of such a pod are
// left in no cpuset, so each candidate divides those CPUs among some of the container names in the hints. For example,
// the CPUs 2 and 3 give {"app":"2-3"} and {"app":"2","log":"3"}, among others. The candidates are returned as JSON.
//
// Only CPUs below the highest one in the file can be recognised as lost. There are no candidates if the file has no
// default cpuset, or if more than maxLostCPUs are lost.
func (s *search) podsForLostCPUs() (pods []string) {
	const maxCandidates, maxLostCPUs = 20_000, 64
	c := s.cpuSets()
	var lost []int
	for cpu := range c.inAny.BitLen() {
		if c.inAny.Bit(cpu) == 0 {
			lost = append(lost, cpu)
		}
	}
	if c.defaultIndex < 0 || len(lost) == 0 || len(lost) > maxLostCPUs {
		return nil
	}
	// complete finishes the draft pod in every possible way, and appends the results to pods. It picks one of the containers,
	// gives it the first few CPUs of rest, and calls itself with the later containers and the remaining CPUs.
	var complete func(pod podDraft, containers []string, rest []int)
	complete = func(pod podDraft, containers []string, rest []int) {
		if len(rest) == 0 {
			pods = append(pods, podJSON(pod.names, pod.values))
			return
		}
		for i, container := range containers {
			if len(pod.names) >= maxContainers || len(pods) >= maxCandidates || s.stopped() {
				return
			}
			share := new(big.Int)
			for last, cpu := range rest {
				share.SetBit(share, cpu, 1)
				complete(pod.with(container, `"`+s.formatCPUs(share)+`"`), containers[i+1:], rest[last+1:])
			}
		}
	}
	containers := slices.Sorted(slices.Values(s.hints.Containers))
	complete(podDraft{}, containers, lost)
	slices.Reverse(lost) // the later containers may have the lower CPUs
	complete(podDraft{}, containers, lost)
	return pods
}

// memoryKey is the memory of one type on one NUMA node.
type memoryKey struct{ numaNode, resource string }

// amounts are bytes of memory, by NUMA node and resource.
type amounts map[memoryKey]uint64

// subtract subtracts the blocks of one container from a. If they do not all fit, it leaves a unchanged and returns
// false. It skips blocks that span several NUMA nodes, because the file does not record how they are divided.
func (a amounts) subtract(blocks []block) bool {
	for i, b := range blocks {
		if len(b.numaNodes) != 1 {
			continue
		}
		key := memoryKey{b.numaNodes[0].Value, b.resource}
		if a[key] < numberIn(b.size) {
			a.add(blocks[:i])
			return false
		}
		a[key] -= numberIn(b.size)
	}
	return true
}

func (a amounts) areAllZero() bool {
	for _, n := range a {
		if n > 0 {
			return false
		}
	}
	return true
}

// add adds the sizes of the blocks to a. It skips blocks that span several NUMA nodes, because the file does not record
// how they are divided.
func (a amounts) add(blocks []block) {
	for _, b := range blocks {
		if len(b.numaNodes) == 1 {
			a[memoryKey{b.numaNodes[0].Value, b.resource}] += numberIn(b.size)
		}
	}
}

// unassignedMemory returns the memory that the tables count as reserved, but that no block accounts for. If a block spans
// several NUMA nodes, its resource is left out for those nodes, because the file does not record how the block is divided.
func unassignedMemory(tables []table, blocks []block) amounts {
	rest := amounts{}
	for _, t := range tables {
		rest[memoryKey{t.numaNode, t.resource}] = numberIn(t.reserved)
	}
	for _, b := range blocks {
		if len(b.numaNodes) == 1 {
			key := memoryKey{b.numaNodes[0].Value, b.resource}
			rest[key] -= min(rest[key], numberIn(b.size))
			continue
		}
		for _, numaNode := range b.numaNodes {
			delete(rest, memoryKey{numaNode.Value, b.resource})
		}
	}
	maps.DeleteFunc(rest, func(_ memoryKey, n uint64) bool { return n == 0 })
	return rest
}

// podsForLostMemory guesses the entry of a pod that was removed from a memory manager's state. rest is the memory that
// no block accounts for. It returns the candidates as JSON: copies of the file's other pods, and pods whose containers
// add up to rest.
func (s *search) podsForLostMemory(rest amounts) []string {
	const maxCandidates = 5000
	if len(rest) == 0 {
		return nil
	}
	// A container of the removed pod may have had the same blocks as another container, or all of rest.
	pods, blocksByJSON := s.existingMemoryEntries()
	const maxSize = 8 << 20 // of all new candidates together
	size := 0
	pods = pods[:min(len(pods), maxCandidates)]
	if restJSON, restBlocks := rest.blocks(); restJSON != "" {
		blocksByJSON[restJSON] = restBlocks
	}
	choices := sorted.Keys(blocksByJSON)
	// complete finishes the draft pod in every possible way, and appends the results to pods. It picks one of the containers,
	// gives it blocks that still fit into rest, and calls itself with the later containers until rest is used up.
	var complete func(pod podDraft, containers []string)
	complete = func(pod podDraft, containers []string) {
		if len(pod.names) > 0 && rest.areAllZero() {
			pods = append(pods, podJSON(pod.names, pod.values))
			size += len(pods[len(pods)-1])
			return
		}
		for i, container := range containers {
			for _, choice := range choices {
				if len(pod.names) >= maxContainers || len(pods) >= maxCandidates || size > maxSize || s.stopped() {
					return
				}
				s.spend(len(choice), workPerByte)
				if fits := rest.subtract(blocksByJSON[choice]); fits {
					complete(pod.with(container, choice), containers[i+1:])
					rest.add(blocksByJSON[choice]) // put the memory back for the next choice
				}
			}
		}
	}
	complete(podDraft{}, slices.Sorted(slices.Values(s.hints.Containers)))
	return pods
}

// existingMemoryEntries returns the JSON of each distinct pod entry in a memory manager's state. It also returns the
// blocks of each container, keyed by the JSON of that container's entry.
func (s *search) existingMemoryEntries() (pods []string, blocksByJSON map[string][]block) {
	inJSON := s.doc.Tree
	if s.doc.isDump { // the checksum covers a printed Go value, so take the JSON from the file itself
		inJSON = s.file
	}
	_, blocks := memoryIn(inJSON)
	blocksByJSON = map[string][]block{}
	seen := map[string]bool{}
	containerOf := func(b block) *node { return b.size.Up.Up } // from the size to its block, and to the list of blocks
	for len(blocks) > 0 {
		// The blocks of one container are adjacent.
		container, count := containerOf(blocks[0]), 1
		for count < len(blocks) && containerOf(blocks[count]) == container {
			count++
		}
		blocksByJSON[container.Raw] = blocks[:count]
		blocks = blocks[count:]
		if pod := container.Up.Raw; !seen[pod] {
			seen[pod] = true
			pods = append(pods, pod)
		}
	}
	return pods, blocksByJSON
}

// blocks returns the amounts as the memory blocks of one container, in two forms: as the JSON that the file would have, and
// as parsed blocks. It returns nothing if the amounts are on several NUMA nodes.
func (a amounts) blocks() (asJSON string, parsed []block) {
	type jsonBlock struct {
		Nodes []int  `json:"numaAffinity"`
		Type  string `json:"type"`
		Size  uint64 `json:"size"`
	}
	var jsonBlocks []jsonBlock
	byResource := func(x, y memoryKey) int { return strings.Compare(x.resource, y.resource) }
	for _, key := range slices.SortedFunc(maps.Keys(a), byResource) {
		numaID, _ := strconv.Atoi(key.numaNode)
		if isOnOtherNUMANode := len(jsonBlocks) > 0 && numaID != jsonBlocks[0].Nodes[0]; isOnOtherNUMANode {
			return "", nil
		}
		jsonBlocks = append(jsonBlocks, jsonBlock{Nodes: []int{numaID}, Type: key.resource, Size: a[key]})
		// A parsed block refers to values of a JSON tree. These values are in no file, so they have no position.
		size, numaNode := &node{Value: strconv.FormatUint(a[key], 10)}, &node{Value: key.numaNode}
		parsed = append(parsed, block{size: size, resource: key.resource, numaNodes: []*node{numaNode}})
	}
	text, _ := json.Marshal(jsonBlocks)
	return string(text), parsed
}
