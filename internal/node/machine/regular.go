package machine

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// regular is a machine whose sockets, nodes and cores are all alike.
type regular struct {
	Sockets        *int          `json:"sockets"`
	NUMAPerSocket  *int          `json:"numaPerSocket"`
	CoresPerNUMA   *int          `json:"coresPerNuma"`
	ThreadsPerCore *int          `json:"threadsPerCore"`
	Numbering      string        `json:"numbering"`
	MemoryPerNUMA  []uint64      `json:"memoryPerNuma"`
	HugepagesOf    [][]Hugepages `json:"hugepages"`
	CoresPerUncore int           `json:"coresPerUncore"`
}

func (r regular) isZero() bool { return reflect.ValueOf(r).IsZero() }

// expandNodes validates the counts and generates the NUMA nodes that they describe, with numbered cores and
// threads.
func (r regular) expandNodes() ([]describedNode, error) {
	if err := r.validate(); err != nil {
		return nil, err
	}
	sockets, perSocket := countOrOne(r.Sockets), countOrOne(r.NUMAPerSocket)
	perNode, threads := countOrOne(r.CoresPerNUMA), countOrOne(r.ThreadsPerCore)
	total := sockets * perSocket * perNode // cores
	var nodes []describedNode
	for id := range sockets * perSocket {
		n := describedNode{ID: id, Memory: nthOrLast(r.MemoryPerNUMA, id), Hugepages: nthOrLast(r.HugepagesOf, id)}
		for c := range perNode {
			index := id*perNode + c // among all cores
			core := describedCore{ID: index % (perSocket * perNode), Socket: id / perSocket}
			for t := range threads {
				if r.Numbering == "adjacent" {
					core.Threads = append(core.Threads, index*threads+t)
				} else {
					core.Threads = append(core.Threads, index+t*total)
				}
			}
			if r.CoresPerUncore > 0 {
				core.Uncore = new(index / r.CoresPerUncore)
			}
			n.Cores = append(n.Cores, core)
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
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

// validate returns an error for a negative count, more CPUs than Linux supports, or an unknown numbering.
func (r regular) validate() error {
	cpus := 1
	for _, f := range []struct {
		name  string
		value *int
	}{
		{"sockets", r.Sockets}, {"numaPerSocket", r.NUMAPerSocket},
		{"coresPerNuma", r.CoresPerNUMA}, {"threadsPerCore", r.ThreadsPerCore},
	} {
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

// nthOrLast returns the element of index i, or the last one if there are fewer.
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
