package cpumanager

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// ContainersError is a container of which the id, or the pod, is not known:
// cpu/v1 names containers by id, later versions by pod and name.
type ContainersError struct {
	ID  string           // the id that is not known; empty: that of Ref is not
	Ref format.Container // the container whose id is not known
	N   int              // containers that are known by that name: 0, or several
}

func (e *ContainersError) Error() string {
	switch {
	case e.ID != "":
		return fmt.Sprintf("container %q is not among the given running containers", e.ID)
	case e.N > 1:
		return fmt.Sprintf("%d of the given containers are called %q in pod %q, but the name must be unique", e.N, e.Ref.Name, e.Ref.PodUID)
	}
	return fmt.Sprintf("container %q of pod %q is not among the given running containers", e.Ref.Name, e.Ref.PodUID)
}

// Convert changes between v1, which names containers by id, and the rest. A
// container that is not known is an error: its CPUs would belong to nobody, not
// even to the shared pool.
func (Kind) Convert(s *State, from, to *format.Version[State], node *format.Node) (*State, error) {
	switch {
	case from == versionV1:
		taken := map[format.Container]bool{}
		for _, id := range sorted.Keys(s.Containers) {
			c, ok := node.Containers[id]
			switch {
			case !ok:
				return nil, &ContainersError{ID: id}
			case taken[c]:
				return nil, &ContainersError{Ref: c, N: 2}
			}
			taken[c] = true
		}
		return resolveContainerIDs("")(s, nil, node)
	case to != versionV1:
		return s, nil
	}
	ids := map[format.Container][]string{}
	for id, c := range node.Containers {
		ids[c] = append(ids[c], id)
	}
	out := *s
	out.Entries, out.Containers = nil, map[string]string{}
	for _, pod := range sorted.Keys(s.Entries) {
		for _, name := range sorted.Keys(s.Entries[pod]) {
			c := format.Container{PodUID: pod, Name: name}
			if n := len(ids[c]); n != 1 {
				return nil, &ContainersError{Ref: c, N: n}
			}
			out.Containers[ids[c][0]] = s.Entries[pod][name]
		}
	}
	return &out, nil
}
