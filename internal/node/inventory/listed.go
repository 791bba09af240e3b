package inventory

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/running"
)

// Evidence is the pods that a node's own files and cgroups show. A list of pods from the API server may be older, or
// from another cluster, so it is checked against this.
type Evidence struct {
	// Known has the UIDs that the node's files and directories name.
	Known map[string]bool
	// Cgroups are the pods that have a cgroup, by UID. It is nil if the node's cgroups are not known.
	Cgroups map[string]*running.Pod
	// Waiting are the UIDs of pods that have no cgroup, and may yet start.
	Waiting []string
}

// AddListed adds the specs from a list of the API server's pods. It adds only pods that the node has, or is about to
// start. It sets s.Listed if the list agrees with the node, and s.ListFault otherwise.
//
// The caller must add the specs from static pod manifests first. If a static pod's manifest is known, its mirror pod
// contributes only the status, because admission plugins may have changed the rest. Otherwise the whole mirror pod is used.
func (s *Specs) AddListed(listed []*Spec, node Evidence) {
	if s.ByUID == nil {
		s.ByUID = map[string]*Spec{}
	}
	s.ListFault, s.Disputed = node.whyIncomplete(listed)
	s.Listed = s.ListFault == ""
	cgroupsKnown := node.Cgroups != nil
	for _, spec := range listed {
		cgroup := node.Cgroups[spec.UID]
		isOnNode := cgroup != nil || (node.Known[spec.UID] && !node.hasEndedSince(spec))
		isPending := !spec.Static && !spec.Finished && !spec.Terminating && !spec.hasStarted()
		isAboutToStart := isPending && s.Listed // only a list that agrees with the node is trusted for this
		if !isOnNode && !isAboutToStart {
			continue
		}
		if manifest := s.ByUID[spec.UID]; manifest != nil && spec.Static {
			spec = withStatusOf(manifest, spec)
		}
		s.ByUID[spec.UID] = withoutStaleStatus(spec, cgroup, cgroupsKnown)
	}
}

// whyIncomplete compares the API server's list of pods with the node's cgroups. It returns the reason why the list may be out of
// date or of another node, or "" if the two agree. Only the first reason is returned, and disputed are the UIDs of the
// pods to which that reason applies.
func (node Evidence) whyIncomplete(listed []*Spec) (why string, disputed []string) {
	if node.Cgroups == nil {
		return "it cannot be compared with the node's cgroups", nil
	}
	inList := map[string]bool{}
	var ended, missing []string
	for _, spec := range listed {
		inList[spec.UID] = true
		// A terminating pod is expected to end, and a mirror pod can outlast its static pod.
		if node.hasEndedSince(spec) && !spec.Terminating && !spec.Static {
			ended = append(ended, spec.UID)
		}
	}
	for uid := range node.Cgroups {
		if !inList[uid] && !running.IsStaticUID(uid) { // a static pod need not have a mirror pod
			missing = append(missing, uid)
		}
	}
	switch {
	case len(listed) == 0 && len(node.Cgroups)+len(node.Waiting) > 0: // an empty list is right for a node without pods
		return "it has no pod of this node", nil
	case missing != nil:
		return "it lacks pods that run on the node", slices.Sorted(slices.Values(missing))
	case ended != nil:
		return "it lists running pods that are not on the node", ended
	}
	return "", nil
}

// hasEndedSince reports whether a pod has ended since the API server listed it. spec is the pod as it was listed.
func (node Evidence) hasEndedSince(spec *Spec) bool {
	wasRunning := spec.hasStarted() && !spec.Finished
	hasNoCgroup := node.Cgroups != nil && node.Cgroups[spec.UID] == nil
	return wasRunning && hasNoCgroup && !slices.Contains(node.Waiting, spec.UID) // a waiting pod may start again
}

// hasStarted reports whether the pod's status shows that any container has ever started.
func (s *Spec) hasStarted() bool {
	return slices.ContainsFunc(s.Containers, func(c ContainerSpec) bool { return c.State != StateUnknown && c.State != NotStarted })
}

// clone returns a copy of the spec whose containers can be changed. The lists of resources are still shared.
func (s *Spec) clone() *Spec {
	c := *s
	c.Containers = slices.Clone(s.Containers)
	return &c
}

// withStatusOf returns a copy of a static pod's spec with the container states and restart counts of its mirror
// pod.
func withStatusOf(manifest, mirror *Spec) *Spec {
	spec := manifest.clone()
	for i, c := range spec.Containers {
		if status := mirror.Container(c.Name); status != nil {
			spec.Containers[i].State, spec.Containers[i].Restarts = status.State, status.Restarts
		}
	}
	return spec
}

// withoutStaleStatus returns spec if the node confirms the pod's status in it. The status comes from the API server, and
// may be out of date, for example if the kubelet has been down for a while. If it is not confirmed, the result is a copy
// in which the state of every container is unknown. If a container runs, the copy does not count as finished either.
//
// observed is the pod's cgroup. cgroupsKnown says whether the node's cgroups could be read; if so, a nil observed means
// that the pod has no cgroup.
func withoutStaleStatus(spec *Spec, observed *running.Pod, cgroupsKnown bool) *Spec {
	runs := map[string]bool{} // has a key for each container that has started; the value is false if it has ended
	if observed != nil {
		for _, c := range observed.Containers {
			runs[c.Name] = c.Runs
		}
	}
	cgroupShowsContainers := observed != nil && observed.Unknown == ""
	confirmedNotStarted := observed == nil && cgroupsKnown && !spec.hasStarted()
	isFinal := spec.Finished // the status of a finished pod does not change any more
	isTrustworthy := cgroupShowsContainers || confirmedNotStarted || isFinal
	if isTrustworthy && !spec.statusContradicts(runs) { // a contradiction overrules even a final status
		return spec
	}
	spec = spec.clone()
	for i, c := range spec.Containers {
		spec.Containers[i].State = StateUnknown
		if runs[c.Name] { // a pod with a running container has not finished, whatever its status says
			spec.Finished = false
		}
	}
	return spec
}

// statusContradicts reports whether the status of any container differs from what the node shows. runs has a key for
// each container that has started on the node, and its value is false if the container has ended.
func (s *Spec) statusContradicts(runs map[string]bool) bool {
	return slices.ContainsFunc(s.Containers, func(c ContainerSpec) bool {
		isRunning, hasStarted := runs[c.Name]
		switch c.State {
		case Running:
			return !isRunning
		case NotStarted:
			return hasStarted
		default:
			return isRunning
		}
	})
}

// ListsRunningContainer reports whether the pod's status has a running container.
func (s *Spec) ListsRunningContainer() bool {
	return slices.ContainsFunc(s.Containers, func(c ContainerSpec) bool { return c.State == Running })
}
