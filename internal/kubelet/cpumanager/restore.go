package cpumanager

import (
	"errors"
	"fmt"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Refusal returns the message that the kubelet logs when it refuses the file at path because of err.
func (Kind) Refusal(err error, k release.Kubelet, path string) string {
	if k.Release < 18 {
		return fmt.Sprintf("could not restore state from checkpoint: %v\nPlease drain this node and delete the CPU manager checkpoint file %q before restarting Kubelet.", err, path)
	}
	return fmt.Sprintf("could not restore state from checkpoint: %v, please drain this node and delete the CPU manager checkpoint file %q before restarting Kubelet", err, path)
}

// Restore returns the state that kubelet k has after reading s, and follows the kubelet's restoreState. It refuses
// another policy and cpusets that do not parse. Baselines and pod entries are kept only if their feature gate is on.
// canonical says that the cpusets are known to be in the kubelet's own form, so they need no parsing.
func (Kind) Restore(s *State, canonical bool, k release.Kubelet, node *format.Node) (*State, error) {
	if s.PolicyName != node.Policy {
		return nil, format.OtherPolicy(fmt.Sprintf("configured policy %q differs from state checkpoint policy %q", node.Policy, s.PolicyName))
	}
	held := &State{PolicyName: s.PolicyName, DefaultCPUSet: s.DefaultCPUSet, Entries: s.Entries, Containers: s.Containers}
	baselines := s.Baselines
	if !canonical {
		var err error
		baselines, err = held.parse(s, k)
		if err != nil {
			return nil, err
		}
	}
	if k.On(release.InPlacePodVerticalScalingExclusiveCPUs) {
		held.Baselines = baselines
		if len(baselines) == 0 {
			held.Baselines = held.Entries // no release without the gate could have resized anything
		}
	}
	if k.On(release.PodLevelResourceManagers) {
		held.PodEntries = s.PodEntries
	}
	return held, nil
}

// parse parses the cpusets of s as kubelet k does. It stores them in held, the kubelet's state in memory, in the form
// that the kubelet writes. The baseline cpusets are returned instead of stored, and only if k has the feature gate that
// uses them.
func (held *State) parse(s *State, k release.Kubelet) (baselines sets, err error) {
	parse, cpus := cpuset.Parse, "cpu"
	switch {
	case k.Release < 18:
		parse = parseEarly
	case k.Release >= 37:
		cpus = "CPU"
	}
	set, err := parse(s.DefaultCPUSet)
	if err != nil {
		return nil, fmt.Errorf("could not parse default %s set %q: %v", cpus, s.DefaultCPUSet, err)
	}
	held.DefaultCPUSet = set.String()
	held.Entries, err = canonicalSets(s.Entries, parse, inPod("cpuset"))
	if err != nil {
		return nil, err
	}
	if s.Containers != nil {
		byID, err := canonicalSets(sets{"": s.Containers}, parse, withID)
		if err != nil {
			return nil, err
		}
		held.Containers = byID[""]
	}
	if len(s.Baselines) > 0 && k.On(release.InPlacePodVerticalScalingExclusiveCPUs) {
		return canonicalSets(s.Baselines, parse, inPod("Baseline cpuset"))
	}
	return nil, nil
}

// sets are pod UID → container → CPU set.
type sets = map[string]map[string]string

// fault builds the kubelet's error for a cpuset that cannot be parsed.
type fault func(list, container, pod string, err error) error

// inPod returns a function that builds the kubelet's error for a container's cpuset that does not parse. what is the
// kubelet's word for that set.
func inPod(what string) fault {
	return func(list, container, pod string, err error) error {
		return fmt.Errorf("could not parse %s %q for container %q in pod %q: %v", what, list, container, pod, err)
	}
}

// withID builds the kubelet's error for a cpuset that does not parse, in a file that names containers by their ID.
func withID(list, id, _ string, err error) error {
	return fmt.Errorf("could not parse cpuset %q for container id %q: %v", list, id, err)
}

// canonicalSets returns pods with each cpuset parsed and formatted again. If all are already canonical, it returns the
// same map. The error lists every cpuset that does not parse, each worded by fault.
func canonicalSets(pods sets, parse func(string) (cpuset.CPUSet, error), fault fault) (sets, error) {
	if areCanonical(pods) {
		return pods, nil
	}
	out := make(sets, len(pods))
	var errs format.OneOf
	for _, pod := range sorted.Keys(pods) {
		out[pod] = make(map[string]string, len(pods[pod]))
		for _, name := range sorted.Keys(pods[pod]) {
			set, err := parse(pods[pod][name])
			if err != nil {
				errs = append(errs, fault(pods[pod][name], name, pod, err))
			}
			out[pod][name] = set.String()
		}
	}
	return out, errs.Err()
}

// areCanonical reports whether pods is in the form that the kubelet holds: every cpuset is canonical, and no map is
// nil.
func areCanonical(pods sets) bool {
	for _, containers := range pods {
		for _, list := range containers {
			if !isCanonical(list) {
				return false
			}
		}
		if containers == nil {
			return false
		}
	}
	return pods != nil
}

// Canonical returns s with its cpusets in the form that the kubelet writes, or s itself if they already are. It drops
// the entries that are keyed by container ID. They cannot get lost, because a kubelet either finds all of those
// containers or refuses the file.
func (Kind) Canonical(s *State) *State {
	if isCanonical(s.DefaultCPUSet) && s.Containers == nil && areCanonical(s.Entries) && (s.Baselines == nil || areCanonical(s.Baselines)) {
		return s
	}
	c := *s
	c.Containers = nil
	if sets, err := canonicalSets(s.Entries, cpuset.Parse, withID); err == nil {
		c.Entries = sets
	}
	if sets, err := canonicalSets(s.Baselines, cpuset.Parse, withID); err == nil {
		c.Baselines = sets
	}
	if set, err := cpuset.Parse(s.DefaultCPUSet); err == nil {
		c.DefaultCPUSet = set.String()
	}
	return &c
}

type migration = func(read, left *State, node *format.Node) (*State, error)

// resolveContainerIDs returns a migration that replaces container IDs by pod UIDs and container names. words is
// the prefix of its error for an unknown ID.
func resolveContainerIDs(words string) migration {
	return func(read, _ *State, node *format.Node) (*State, error) {
		if read.Containers == nil {
			return read, nil
		}
		out := *read
		out.Containers, out.Entries = nil, sets{}
		var errs format.OneOf
		for _, id := range sorted.Keys(read.Containers) {
			c, ok := node.Containers[id]
			if !ok {
				errs = append(errs, errors.New(words+"containerID '"+id+"' not found in initial containers list"))
				continue
			}
			if out.Entries[c.PodUID] == nil {
				out.Entries[c.PodUID] = map[string]string{}
			}
			out.Entries[c.PodUID][c.Name] = read.Containers[id]
		}
		return &out, errs.Err()
	}
}

// keepPods returns read, the state that kubelet 1.36 has read as an older version, with the pod entries of left. left
// is what an earlier, failed attempt to read the file has decoded, or nil. This reproduces a bug: that kubelet does not
// clear the pod entries between its attempts.
func keepPods(read, left *State, _ *format.Node) (*State, error) {
	if left == nil || left.PodEntries == nil {
		return read, nil
	}
	out := *read
	out.PodEntries = left.PodEntries
	return &out, nil
}

func chainMigrations(first, second migration) migration {
	return func(read, left *State, node *format.Node) (*State, error) {
		read, err := first(read, left, node)
		if err != nil {
			return nil, err
		}
		return second(read, left, node)
	}
}
