package startup

import (
	"errors"
	"fmt"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
)

// RebuildMemoryState returns what the memory manager of the one release in q.Releases would have
// written on this machine if pods hold what st lists. It fails if that does not fit,
// and if it depends on the order in which pods came.
func RebuildMemoryState(q Input, st *kubelet.MemoryState) (*kubelet.MemoryState, error) {
	s := newStart(&shared{q: &q, topology: cpualloc.NewTopology(&q.Machine), booked: map[bookedKey]*booked{}}, q.Releases[0])
	s.checkReservation()
	if s.newMemoryManager(); s.systemReserved == nil {
		return nil, errors.New("what is reserved is not known")
	}
	b := s.book(st, s.on(gatePodManagers))
	if len(b.faults) > 0 {
		return nil, errors.New(b.faults[0].Error)
	}
	content := *st
	content.MachineState = b.fresh
	for _, p := range b.parts {
		end, single := p.single()
		if !single {
			return nil, errors.New("what pods hold can be counted in several ways, because their groups of NUMA nodes overlap")
		}
		c := comparison{booked: b, part: &p, end: end}
		for j, n := range p.nodes {
			node := b.fresh[b.ids[n]]
			node.NumberOfAssignments = b.count[n]
			node.Cells = c.group(j)
			for k, name := range b.kinds {
				if t := node.MemoryMap[name]; t != nil {
					if t.Allocatable > t.TotalMemSize {
						return nil, fmt.Errorf("NUMA node %d has less %s than is reserved of it", b.ids[n], name)
					}
					free := end.free[j*len(b.kinds)+k]
					t.Reserved, t.Free = t.Free-free, free
				}
			}
		}
	}
	if name, short := b.short(); short {
		return nil, fmt.Errorf("the machine has less %s than pods hold", name)
	}
	return &content, nil
}

// short reports whether a block was not booked in full.
func (b *booked) short() (kubelet.ResourceName, bool) {
	want := make([]uint64, len(b.kinds))
	for _, p := range b.parts {
		for _, pd := range p.pods {
			for _, u := range pd.units {
				for _, bl := range u {
					want[bl.kind] += bl.size
				}
			}
		}
	}
	for k, name := range b.kinds {
		var got uint64
		for _, node := range b.fresh {
			if t := node.MemoryMap[name]; t != nil {
				got += t.Reserved
			}
		}
		if got != want[k] {
			return name, true
		}
	}
	return "", false
}
