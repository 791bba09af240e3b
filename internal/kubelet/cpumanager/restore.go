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
		baselines, err = held.parseFrom(s, k)
		if err != nil {
			return nil, err
		}
	}
	if k.On(release.InPlacePodVerticalScalingExclusiveCPUs) {
		held.Baselines = baselines
		if len(baselines) == 0 {
			// The file was written without the gate, so no container was resized: each baseline is the current cpuset.
			held.Baselines = held.Entries
		}
	}
	if k.On(release.PodLevelResourceManagers) {
		held.PodEntries = s.PodEntries
	}
	return held, nil
}

// parseFrom parses the cpusets of s as kubelet k does, and returns that kubelet's error for an invalid one. It stores the
// default and the assigned cpusets in held, in canonical form. It returns the baseline cpusets instead of storing them,
// or nil if k does not use them.
func (held *State) parseFrom(s *State, k release.Kubelet) (baselines sets, err error) {
	parse, cpuWord := cpuset.Parse, "cpu" // the kubelet's spelling in its error
	switch {
	case k.Release < 18:
		parse = parseBefore118
	case k.Release >= 37:
		cpuWord = "CPU"
	}
	set, err := parse(s.DefaultCPUSet)
	if err != nil {
		return nil, fmt.Errorf("could not parse default %s set %q: %v", cpuWord, s.DefaultCPUSet, err)
	}
	held.DefaultCPUSet = set.String()
	held.Entries, err = canonicalSets(s.Entries, parse, errorByName("cpuset"))
	if err != nil {
		return nil, err
	}
	if s.Containers != nil { // entries by container ID have no pod, so pass them as one pod without a name
		byID, err := canonicalSets(sets{"": s.Containers}, parse, errorByID)
		if err != nil {
			return nil, err
		}
		held.Containers = byID[""]
	}
	if len(s.Baselines) > 0 && k.On(release.InPlacePodVerticalScalingExclusiveCPUs) {
		return canonicalSets(s.Baselines, parse, errorByName("Baseline cpuset"))
	}
	return nil, nil
}

// sets are pod UID → container → CPU set.
type sets = map[string]map[string]string

// parseErrorFunc builds the kubelet's error for a cpuset that cannot be parsed.
type parseErrorFunc func(list, container, pod string, err error) error

// errorByName returns a function that builds the kubelet's error for a container's cpuset that does not parse. what is the
// kubelet's word for that set.
func errorByName(what string) parseErrorFunc {
	return func(list, container, pod string, err error) error {
		return fmt.Errorf("could not parse %s %q for container %q in pod %q: %v", what, list, container, pod, err)
	}
}

// errorByID builds the kubelet's error for a cpuset that does not parse, in a file that names containers by their ID.
func errorByID(list, id, _ string, err error) error {
	return fmt.Errorf("could not parse cpuset %q for container id %q: %v", list, id, err)
}

// canonicalSets returns pods with each cpuset parsed and formatted again. If all are already canonical, it returns the
// same map. The error lists every cpuset that does not parse, in the words of describe.
func canonicalSets(pods sets, parse func(string) (cpuset.CPUSet, error), describe parseErrorFunc) (sets, error) {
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
				errs = append(errs, describe(pods[pod][name], name, pod, err))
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
	baselinesAreCanonical := s.Baselines == nil || areCanonical(s.Baselines)
	if isCanonical(s.DefaultCPUSet) && s.Containers == nil && areCanonical(s.Entries) && baselinesAreCanonical {
		return s
	}
	// A cpuset that does not parse stays as it is, and Restore reports it. The errors are dropped here, so it does not
	// matter that errorByID words them for another version of the file.
	out := *s
	out.Containers = nil
	if sets, err := canonicalSets(s.Entries, cpuset.Parse, errorByID); err == nil {
		out.Entries = sets
	}
	if sets, err := canonicalSets(s.Baselines, cpuset.Parse, errorByID); err == nil {
		out.Baselines = sets
	}
	if set, err := cpuset.Parse(s.DefaultCPUSet); err == nil {
		out.DefaultCPUSet = set.String()
	}
	return &out
}

type migration = func(read, left *State, node *format.Node) (*State, error)

// resolveContainerIDs returns a migration that replaces container IDs by pod UIDs and container names. errorPrefix starts
// its error for an unknown ID.
func resolveContainerIDs(errorPrefix string) migration {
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
				errs = append(errs, errors.New(errorPrefix+"containerID '"+id+"' not found in initial containers list"))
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

// keepPods is a migration that reproduces a bug of kubelet 1.36, which does not clear the pod entries between its attempts
// to read the file. It returns read, the state from the attempt that passed, with the pod entries of leftover. leftover is
// what the first, failed attempt has decoded, or nil.
func keepPods(read, leftover *State, _ *format.Node) (*State, error) {
	if leftover == nil || leftover.PodEntries == nil {
		return read, nil
	}
	out := *read
	out.PodEntries = leftover.PodEntries
	return &out, nil
}

// chainMigrations returns a migration that applies first and, unless that fails, second to its result.
func chainMigrations(first, second migration) migration {
	return func(read, leftover *State, node *format.Node) (*State, error) {
		read, err := first(read, leftover, node)
		if err != nil {
			return nil, err
		}
		return second(read, leftover, node)
	}
}
