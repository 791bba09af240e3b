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
	if !canonical {
		parsed, err := s.asParsedBy(k)
		if err != nil {
			return nil, err
		}
		s = parsed
	}
	restored := &State{PolicyName: s.PolicyName, DefaultCPUSet: s.DefaultCPUSet, Entries: s.Entries, Containers: s.Containers}
	if k.On(release.InPlacePodVerticalScalingExclusiveCPUs) {
		restored.Baselines = s.Baselines // a baseline is the cpuset that a container had before it was resized
		if len(s.Baselines) == 0 {
			// The file was written without the gate, so no container was resized: each baseline is the current cpuset.
			restored.Baselines = s.Entries
		}
	}
	if k.On(release.PodLevelResourceManagers) {
		restored.PodEntries = s.PodEntries
	}
	return restored, nil
}

// asParsedBy returns a copy of s in which each cpuset that kubelet k parses is written as a kubelet writes it. For
// example, "3,1,2" becomes "1-3". If a cpuset is invalid, asParsedBy returns that kubelet's error.
//
// s.PodEntries needs no parsing here, because those cpusets were already parsed when the file was decoded.
func (s *State) asParsedBy(k release.Kubelet) (*State, error) {
	parse := cpuset.Parse
	if k.Release < 18 {
		parse = parseBefore118
	}
	set, err := parse(s.DefaultCPUSet)
	if err != nil {
		return nil, errorForDefault(s.DefaultCPUSet, k, err)
	}
	out := *s
	out.DefaultCPUSet = set.String()
	out.Entries, err = canonicalSets(s.Entries, parse, errorByName("cpuset"))
	if err != nil {
		return nil, err
	}
	if s.Containers != nil { // entries by container ID have no pod, so pass them as one pod without a name
		byID, err := canonicalSets(sets{"": s.Containers}, parse, errorByID)
		if err != nil {
			return nil, err
		}
		out.Containers = byID[""]
	}
	if len(s.Baselines) > 0 && k.On(release.InPlacePodVerticalScalingExclusiveCPUs) {
		out.Baselines, err = canonicalSets(s.Baselines, parse, errorByName("Baseline cpuset"))
		if err != nil {
			return nil, err
		}
	}
	return &out, nil
}

// errorForDefault builds the error of kubelet k for a default cpuset that does not parse.
func errorForDefault(list string, k release.Kubelet, err error) error {
	if k.Release < 37 {
		return fmt.Errorf("could not parse default cpu set %q: %v", list, err)
	}
	return fmt.Errorf("could not parse default CPU set %q: %v", list, err)
}

// sets has cpusets such as "0-3,8", by pod UID and container name.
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

// areCanonical reports whether pods already looks as it does in a kubelet's memory after the file was read. There, no map
// is nil, and every cpuset has the kubelet's own spelling, such as "1-3" instead of "3,1,2".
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

// Canonical returns s without s.Containers, and with its cpusets spelled as the kubelet writes them, such as "1-3" for "3,1,2".
// It returns s itself if nothing changes.
//
// The result is compared with the state that a kubelet restores, to find the data that this kubelet loses. s.Containers has
// the entries that are keyed by container ID. A kubelet that migrates them gives them new keys, so they would look lost although
// they are not.
func (Kind) Canonical(s *State) *State {
	baselinesAreCanonical := s.Baselines == nil || areCanonical(s.Baselines)
	if isCanonical(s.DefaultCPUSet) && s.Containers == nil && areCanonical(s.Entries) && baselinesAreCanonical {
		return s
	}
	// A cpuset that does not parse stays as it is, and Restore reports it.
	out := *s
	out.Containers = nil
	out.Entries = canonicalIfValid(s.Entries)
	out.Baselines = canonicalIfValid(s.Baselines)
	if set, err := cpuset.Parse(s.DefaultCPUSet); err == nil {
		out.DefaultCPUSet = set.String()
	}
	return &out
}

// canonicalIfValid returns pods with its cpusets spelled as the kubelet writes them. If any cpuset does not parse, it
// returns all of pods unchanged.
func canonicalIfValid(pods sets) sets {
	canonical, err := canonicalSets(pods, cpuset.Parse, errorByID) // the error is never shown, so any wording will do
	if err != nil {
		return pods
	}
	return canonical
}

// migration is the type of [format.Attempt.Migrate].
type migration = func(read, leftover *State, node *format.Node) (*State, error)

// resolveContainerIDs returns the step with which a kubelet upgrades a v1 file; see replaceContainerIDs.
func resolveContainerIDs(errorPrefix string) migration {
	return func(read, _ *State, node *format.Node) (*State, error) {
		return replaceContainerIDs(read, node, errorPrefix)
	}
}

// replaceContainerIDs upgrades the state of a v1 file, which names containers by ID. It looks up each ID among the node's
// containers, and files the cpuset under the pod's UID and the container's name instead. It fails if an ID is unknown.
// errorPrefix starts that error, because its wording depends on the release.
func replaceContainerIDs(s *State, node *format.Node, errorPrefix string) (*State, error) {
	// s.Containers has the cpusets by container ID, whereas node.Containers has the pod and name for each ID.
	if s.Containers == nil {
		return s, nil
	}
	out := *s
	out.Containers, out.Entries = nil, sets{}
	var errs format.OneOf
	for _, id := range sorted.Keys(s.Containers) {
		c, ok := node.Containers[id]
		if !ok {
			errs = append(errs, errors.New(errorPrefix+"containerID '"+id+"' not found in initial containers list"))
			continue
		}
		if out.Entries[c.PodUID] == nil {
			out.Entries[c.PodUID] = map[string]string{}
		}
		out.Entries[c.PodUID][c.Name] = s.Containers[id]
	}
	return &out, errs.Err()
}

// keepPods reproduces a bug of kubelet 1.36 with the gate PodLevelResourceManagers. That kubelet first tries to read the
// file as v3. If that fails, it reads an older version, but keeps the pod entries that the failed attempt has decoded.
//
// keepPods returns read, the content as the older version, with the pod entries of leftover, the result of the failed
// attempt. leftover may be nil.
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
		migrated, err := first(read, leftover, node)
		if err != nil {
			return nil, err
		}
		return second(migrated, leftover, node)
	}
}
