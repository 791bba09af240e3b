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
	case uid:
		return h.PodUIDs
	case named:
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
	for _, n := range s.doc.Nodes {
		if n.Name != "entries" || n.Key || n.Type == nil {
			continue
		}
		pods := s.lostCPUs()
		if tables, blocks := memoryIn(s.doc.Tree); len(tables) > 0 {
			pods = s.lostMemory(leftOver(tables, blocks))
		}
		for _, uid := range s.hints.PodUIDs {
			for _, pod := range pods {
				if s.stopped() {
					return
				}
				s.try(change{what: missing, at: n, name: uid, old: pod})
			}
		}
	}
}

// podOf returns the JSON of a pod's entry, in which the container names[i] has the JSON value held[i].
func podOf(names, held []string) string {
	var list []string
	for i, name := range names {
		list = append(list, jsontree.Quote(name)+":"+held[i])
	}
	return "{" + strings.Join(list, ",") + "}"
}

// leftOver returns the CPUs below the highest known CPU that are in no set.
func (c *cpuSets) leftOver() *big.Int { return subtract(cpuRange(0, c.once.BitLen()-1), c.once) }

// lostCPUs returns candidates for a removed pod, as JSON. Each divides the unassigned CPUs among up to four
// containers.
func (s *search) lostCPUs() (pods []string) {
	const (
		most    = 20_000
		longest = 64 // CPUs
	)
	c := s.cpuSets()
	var cpus []int
	for cpu := range c.once.BitLen() {
		if c.once.Bit(cpu) == 0 {
			cpus = append(cpus, cpu)
		}
	}
	if c.pool < 0 || len(cpus) == 0 || len(cpus) > longest {
		return nil
	}
	containers := slices.Sorted(slices.Values(s.hints.Containers))
	var names, held []string
	// add gives the first n of the remaining CPUs to one of containers[first:], for every n, and recurses with the
	// others. names and held are the containers chosen so far, and their cpusets.
	var add func(first int, rest []int)
	add = func(first int, rest []int) {
		if len(rest) == 0 {
			pods = append(pods, podOf(names, held))
			return
		}
		for i := first; i < len(containers) && len(names) < 4 && len(pods) < most; i++ {
			for n := 1; n <= len(rest); n++ {
				set := new(big.Int)
				for _, cpu := range rest[:n] {
					set.SetBit(set, cpu, 1)
				}
				names, held = append(names, containers[i]), append(held, `"`+formatCPUs(set)+`"`)
				add(i+1, rest[n:])
				names, held = names[:len(names)-1], held[:len(held)-1]
			}
		}
	}
	add(0, cpus)
	slices.Reverse(cpus) // the later containers may have the lower CPUs
	add(0, cpus)
	return pods
}

// pool is the memory of one type on one NUMA node.
type pool struct{ node, resource string }

// amounts are bytes of memory, by NUMA node and resource.
type amounts map[pool]uint64

// subtract subtracts the blocks of one container from a. If they do not all fit, it leaves a unchanged and returns
// false. It skips blocks that span several NUMA nodes, because the file does not record how they are divided.
func (a amounts) subtract(blocks []block) bool {
	for i, b := range blocks {
		if len(b.nodes) != 1 {
			continue
		}
		key := pool{b.nodes[0].Value, b.resource}
		if a[key] < number(b.size) {
			a.add(blocks[:i])
			return false
		}
		a[key] -= number(b.size)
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

func (a amounts) add(blocks []block) {
	for _, b := range blocks {
		if len(b.nodes) == 1 {
			a[pool{b.nodes[0].Value, b.resource}] += number(b.size)
		}
	}
}

// leftOver returns the memory that the tables count as reserved, but that no block accounts for. It leaves out
// NUMA nodes with a block that spans several nodes, because the amount is unknown there.
func leftOver(tables []table, blocks []block) amounts {
	rest := amounts{}
	for _, t := range tables {
		rest[pool{t.node, t.resource}] = number(t.reserved)
	}
	for _, b := range blocks {
		rest.subtract([]block{b})
		for _, n := range b.nodes {
			if len(b.nodes) > 1 {
				delete(rest, pool{n.Value, b.resource})
			}
		}
	}
	maps.DeleteFunc(rest, func(_ pool, n uint64) bool { return n == 0 })
	return rest
}

// lostMemory returns candidates for a removed pod, as JSON: copies of the file's other pods, and pods whose
// containers add up to rest, the memory that no block accounts for.
func (s *search) lostMemory(rest amounts) (pods []string) {
	const most = 5000
	if len(rest) == 0 {
		return nil
	}
	blocksByJSON := map[string][]block{} // candidates for the blocks of one container, by their JSON
	file := s.doc.Tree
	if s.doc.isDump {
		file = s.file
	}
	_, existing := memoryIn(file)
	seen := map[string]bool{}
	// The blocks of one container are adjacent. Handle them together, at the first of them.
	for i, b := range existing {
		container := b.size.Up.Up
		if i > 0 && existing[i-1].size.Up.Up == container {
			continue
		}
		end := i
		for end < len(existing) && existing[end].size.Up.Up == container {
			end++
		}
		blocksByJSON[container.Raw] = existing[i:end]
		if pod := container.Up.Raw; !seen[pod] && len(pods) < most {
			seen[pod] = true
			pods = append(pods, pod)
		}
	}
	all, held := rest.blocks()
	blocksByJSON[all] = held
	delete(blocksByJSON, "") // rest is on several NUMA nodes
	choices := sorted.Keys(blocksByJSON)
	containers := slices.Sorted(slices.Values(s.hints.Containers))
	var names, texts []string
	// add gives one of the choices that fit into rest to one of containers[first:], and recurses until nothing is
	// left. names and texts are the containers chosen so far, and their blocks.
	var add func(first int)
	add = func(first int) {
		if len(names) > 0 && rest.areAllZero() {
			pods = append(pods, podOf(names, texts))
			return
		}
		for i := first; i < len(containers) && len(names) < 4; i++ {
			for _, choice := range choices {
				if len(pods) >= most || s.stopped() {
					return
				}
				if rest.subtract(blocksByJSON[choice]) {
					names, texts = append(names, containers[i]), append(texts, choice)
					add(i + 1)
					names, texts = names[:len(names)-1], texts[:len(texts)-1]
					rest.add(blocksByJSON[choice])
				}
			}
		}
	}
	add(0)
	return pods
}

// blocks returns the amounts as the blocks of one container, both as JSON and as a list. It returns nothing if
// they are on several NUMA nodes.
func (a amounts) blocks() (doc string, list []block) {
	type jsonBlock struct {
		Nodes []int  `json:"numaAffinity"`
		Type  string `json:"type"`
		Size  uint64 `json:"size"`
	}
	var all []jsonBlock
	for _, key := range slices.SortedFunc(maps.Keys(a), func(x, y pool) int { return strings.Compare(x.resource, y.resource) }) {
		id, _ := strconv.Atoi(key.node)
		all = append(all, jsonBlock{[]int{id}, key.resource, a[key]})
		if id != all[0].Nodes[0] {
			return "", nil
		}
		list = append(list, block{&node{Value: strconv.FormatUint(a[key], 10)}, key.resource, []*node{{Value: key.node}}})
	}
	b, _ := json.Marshal(all)
	return string(b), list
}
