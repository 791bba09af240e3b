package cpumanager

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// ContainersError says that a container cannot be identified during a conversion. cpu/v1 names containers by ID,
// and later versions by pod and name.
type ContainersError struct {
	ID  string           // the unknown container ID; empty if the error is about Ref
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

// Convert converts between v1, which names containers by ID, and the later versions. An unknown container is an
// error, because its CPUs would end up in no set at all.
func (Kind) Convert(s *State, from, to *format.Version[State], node *format.Node) (*State, error) {
	switch {
	case from == versionV1:
		// Each ID must be known, and no two IDs may name the same container.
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
	// To convert to v1, each container must have exactly one ID.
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
