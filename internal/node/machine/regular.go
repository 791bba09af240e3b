package machine

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// regular is the short form of a description, for a machine whose sockets, NUMA nodes and cores are all alike. [Parse]
// explains the fields.
type regular struct {
	Sockets        *int          `json:"sockets"`
	NUMAPerSocket  *int          `json:"numaPerSocket"`
	CoresPerNUMA   *int          `json:"coresPerNuma"`
	ThreadsPerCore *int          `json:"threadsPerCore"`
	Numbering      string        `json:"numbering"`
	MemoryPerNUMA  []uint64      `json:"memoryPerNuma"`
	HugepagesOf    [][]Hugepages `json:"hugepages"`
	CoresPerUncore int           `json:"coresPerUncore"` // 0: each socket has one uncore cache
}

func (r regular) isZero() bool { return reflect.ValueOf(r).IsZero() }

// expandNodes validates the counts and generates the NUMA nodes that they describe, with numbered cores and
// threads.
func (r regular) expandNodes() ([]describedNode, error) {
	if err := r.validate(); err != nil {
		return nil, err
	}
	nodeCount := countOrOne(r.Sockets) * countOrOne(r.NUMAPerSocket)
	coresPerNode := countOrOne(r.CoresPerNUMA)
	var nodes []describedNode
	nextCore := 0
	for id := range nodeCount {
		node := describedNode{ID: id, Memory: nthOrLast(r.MemoryPerNUMA, id), Hugepages: nthOrLast(r.HugepagesOf, id)}
		for range coresPerNode {
			node.Cores = append(node.Cores, r.generateCore(nextCore))
			nextCore++
		}
		nodes = append(nodes, node)
	}
	return nodes, nil
}

// generateCore returns one core of a machine whose sockets, NUMA nodes and cores are all alike. index is the core's
// position among all cores of the machine. Its ID counts from 0 within its socket.
func (r regular) generateCore(index int) describedCore {
	coresPerSocket := countOrOne(r.NUMAPerSocket) * countOrOne(r.CoresPerNUMA)
	coreCount := countOrOne(r.Sockets) * coresPerSocket
	threadsPerCore := countOrOne(r.ThreadsPerCore)
	core := describedCore{ID: index % coresPerSocket, Socket: index / coresPerSocket}
	for thread := range threadsPerCore {
		if r.Numbering == "adjacent" { // the threads of a core have consecutive numbers
			core.Threads = append(core.Threads, index*threadsPerCore+thread)
		} else { // the first threads of all cores are numbered before the second ones
			core.Threads = append(core.Threads, thread*coreCount+index)
		}
	}
	if r.CoresPerUncore > 0 {
		core.Uncore = new(index / r.CoresPerUncore)
	}
	return core
}

// contradiction compares the counts and sizes in r, such as "coresPerNuma", with a list of NUMA nodes. It returns the JSON name of
// the first one that is given and does not fit the nodes, or "" if all fit.
func (r regular) contradiction(nodes []describedNode) string {
	differs := func(given *int, count int) bool { return given != nil && *given != count }
	sockets, coresByUncore := map[int]bool{}, map[int]int{}
	for i, n := range nodes {
		switch {
		case differs(r.CoresPerNUMA, len(n.Cores)):
			return "coresPerNuma"
		case len(r.MemoryPerNUMA) > 0 && nthOrLast(r.MemoryPerNUMA, i) != n.Memory:
			return "memoryPerNuma"
		case len(r.HugepagesOf) > 0 && !slices.Equal(nthOrLast(r.HugepagesOf, i), n.Hugepages):
			return "hugepages"
		}
		for _, c := range n.Cores {
			if differs(r.ThreadsPerCore, len(c.Threads)) {
				return "threadsPerCore"
			}
			sockets[c.Socket] = true
			coresByUncore[c.uncore()]++
		}
	}
	for _, cores := range coresByUncore {
		if r.CoresPerUncore != 0 && r.CoresPerUncore != cores {
			return "coresPerUncore"
		}
	}
	switch {
	case len(sockets) == 0: // no core is listed, so there is nothing to compare
	case differs(r.Sockets, len(sockets)):
		return "sockets"
	case differs(r.NUMAPerSocket, len(nodes)/len(sockets)):
		return "numaPerSocket"
	}
	return ""
}

// validate returns an error for a count that is zero or negative, more CPUs than Linux supports, or an unknown numbering.
func (r regular) validate() error {
	counts := []struct {
		name  string
		value *int
	}{
		{"sockets", r.Sockets}, {"numaPerSocket", r.NUMAPerSocket},
		{"coresPerNuma", r.CoresPerNUMA}, {"threadsPerCore", r.ThreadsPerCore},
	}
	cpus := 1 // the product of all counts
	for _, f := range counts {
		n := countOrOne(f.value)
		if n < 0 {
			return fmt.Errorf("%s is negative: %d", f.name, n)
		}
		if n == 0 {
			return fmt.Errorf("%s is 0, but must be at least 1", f.name)
		}
		// Limit each factor first, so that the product cannot overflow.
		cpus *= min(n, MaxCPUs+1)
		if cpus > MaxCPUs {
			return fmt.Errorf("there are too many CPUs; Linux supports at most %d", MaxCPUs)
		}
	}
	if r.CoresPerUncore < 0 {
		return fmt.Errorf("coresPerUncore is negative: %d", r.CoresPerUncore)
	}
	switch r.Numbering {
	case "", "linux", "adjacent":
		return nil
	}
	return fmt.Errorf("numbering is %q, not \"linux\" or \"adjacent\"", termtext.Clip(r.Numbering))
}

// countOrOne returns a count, which is one if it is left out.
func countOrOne(count *int) int {
	if count == nil {
		return 1
	}
	return *count
}

// nthOrLast returns the element at index i, or the last element if the list is too short. For an empty list it returns
// the zero value.
func nthOrLast[T any](list []T, i int) (v T) {
	if len(list) == 0 {
		return v
	}
	return list[min(i, len(list)-1)]
}

// jsonType returns the JSON value that a Go field of this kind expects, in words for an error, such as "an array".
func jsonType(kind reflect.Kind) string {
	switch kind {
	case reflect.String:
		return "a string"
	case reflect.Slice:
		return "an array"
	case reflect.Struct, reflect.Map:
		return "an object"
	case reflect.Bool:
		return "true or false"
	case reflect.Uint64:
		return "a whole number that is not negative"
	default:
		return "a whole number"
	}
}
