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
	Ref format.Container // the pod and name of a container that does not have exactly one ID
	N   int              // how many IDs were found for Ref: 0, or at least 2
}

func (e *ContainersError) Error() string {
	switch {
	case e.ID != "":
		return fmt.Sprintf("container %q is not among the given running containers", e.ID)
	case e.N > 1: // at least N containers have the pod and name in e.Ref
		return fmt.Sprintf("%d of the given containers are called %q in pod %q, but the name must be unique", e.N, e.Ref.Name, e.Ref.PodUID)
	}
	return fmt.Sprintf("container %q of pod %q is not among the given running containers", e.Ref.Name, e.Ref.PodUID)
}

// Convert converts s between v1, which names containers by ID, and the later versions, which use the pod and the
// container name. node.Containers supplies the mapping. An unknown container is an error, because its CPUs would end up
// in no set at all.
func (Kind) Convert(s *State, from, to *format.Version[State], node *format.Node) (*State, error) {
	switch {
	case from == versionV1:
		return s.keyedByName(node)
	case to == versionV1:
		return s.keyedByID(node)
	}
	return s, nil
}

// keyedByName returns s with its container IDs replaced by pod UIDs and container names. It fails if an ID is not among
// the node's containers, or if two IDs name the same container.
func (s *State) keyedByName(node *format.Node) (*State, error) {
	seen := map[format.Container]bool{}
	for _, id := range sorted.Keys(s.Containers) {
		container, isKnown := node.Containers[id]
		if !isKnown {
			return nil, &ContainersError{ID: id}
		}
		if seen[container] {
			return nil, &ContainersError{Ref: container, N: 2} // this ID and an earlier one
		}
		seen[container] = true
	}
	const errorPrefix = "" // it is never shown, since all IDs are known
	return replaceContainerIDs(s, node, errorPrefix)
}

// keyedByID returns s with its pod UIDs and container names replaced by container IDs. It fails unless the node has
// exactly one ID for each container.
func (s *State) keyedByID(node *format.Node) (*State, error) {
	ids := map[format.Container][]string{}
	for id, container := range node.Containers {
		ids[container] = append(ids[container], id)
	}
	out := *s
	out.Entries, out.Containers = nil, map[string]string{}
	for _, pod := range sorted.Keys(s.Entries) {
		for _, name := range sorted.Keys(s.Entries[pod]) {
			container := format.Container{PodUID: pod, Name: name}
			if n := len(ids[container]); n != 1 {
				return nil, &ContainersError{Ref: container, N: n}
			}
			id := ids[container][0]
			out.Containers[id] = s.Entries[pod][name]
		}
	}
	return &out, nil
}
