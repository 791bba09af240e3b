// Package cpumanager knows the cpu_manager_state: its versions, how each kubelet
// restores it, and what can be wrong in it.
package cpumanager

import (
	"reflect"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/fastsum"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// Kind implements [format.Kind] for cpu_manager_state.
type Kind struct{ format.Common[State] }

// Name returns the name of this kind of file, which is the first part of its format IDs.
func (Kind) Name() string { return "cpu" }

// Files returns the name under which kubelets keep the file. It is the same in all releases that have the file.
func (Kind) Files() []format.FileName {
	return []format.FileName{{Name: "cpu_manager_state", Span: release.Span{From: 10}}}
}

// Versions returns the on-disk versions of the file, the likeliest first.
func (Kind) Versions() []*format.Version[State] {
	return []*format.Version[State]{versionV4, versionV2, versionV3, versionV1, versionV4Draft}
}

// Marks returns sets of JSON member names. A file that has all members of one set is likely of this kind.
func (Kind) Marks() [][]string {
	return [][]string{{"defaultCpuSet"}, {"baselines"}, {"policyName", "checksum"}}
}

// Signs returns texts of which every file of this kind contains at least one.
func (Kind) Signs() []string { return []string{`"static"`, `"none"`} }

// Gates returns the feature gates that change how a kubelet reads the file: those for pod-level CPUs and for resizing
// containers.
func (Kind) Gates() release.Gates {
	return release.PodLevelResourceManagers | release.InPlacePodVerticalScalingExclusiveCPUs
}

// Policy returns the name of the policy under which s was written.
func (Kind) Policy(s *State) string { return s.PolicyName }

// Generations returns the ranges of releases that read the file with the same code, the oldest first. They follow the
// kubelet's pkg/kubelet/cm/cpumanager/state/state_checkpoint.go.
func (Kind) Generations() []format.Generation[State] { return generations }

// The kubelet's names for the Go type of the whole file. They appear in JSON errors, and in the text that a checksum covers.
const (
	plain = "state.CPUManagerCheckpoint"
	asV1  = "state.CPUManagerCheckpointV1"
	asV2  = "state.CPUManagerCheckpointV2"
	asV3  = "state.CPUManagerCheckpointV3"
)

type attempts = []format.Attempt[State]

var generations = []format.Generation[State]{
	{Since: 10, Writes: versionV1, Attempts: attempts{
		{Version: versionV1, Type: plain, Sums: []string{plain}, ZeroPasses: true},
	}},
	{Since: 18, Writes: versionV2, Attempts: attempts{
		{Version: versionV1, Type: asV1, Sums: []string{plain}, ZeroPasses: true,
			Migrate: resolveContainerIDs("error migrating v1 checkpoint state to v2 checkpoint state: ")},
		{Version: versionV2, Type: plain, Sums: []string{plain}, ZeroPasses: true},
	}},
	{Since: 36, Writes: versionV2, Attempts: attempts{
		{Version: versionV2, Type: asV2, Sums: []string{asV2, plain}, ZeroPasses: true},
		{Version: versionV1, Type: asV1, Sums: []string{plain}, ZeroPasses: true,
			Migrate: resolveContainerIDs("failed to migrate checkpoint from v1 to v2: ")},
	}},
	{Since: 36, Gate: release.PodLevelResourceManagers, Writes: versionV3, Attempts: attempts{
		{Version: versionV3, Type: plain, Sums: []string{plain}},
		{Version: versionV2, Type: asV2, Sums: []string{plain}, ZeroPasses: true, Migrate: keepPods},
		{Version: versionV1, Type: asV1, Sums: []string{plain}, ZeroPasses: true,
			Migrate: chainMigrations(resolveContainerIDs("failed to migrate checkpoint from v1 to v2: "), keepPods)},
	}},
	{Since: 37, Writes: versionV4, Attempts: attempts{
		{Version: versionV4, Type: plain},
		{Version: versionV3, Type: asV3, Sums: []string{asV3, plain}},
		{Version: versionV2, Type: asV2, Sums: []string{asV2, plain}, ZeroPasses: true},
	}},
	{Since: 37, Gate: release.PodLevelResourceManagers, Writes: versionV4, Attempts: attempts{
		{Version: versionV4, Type: plain},
		{Version: versionV3, Type: asV3, Sums: []string{asV3, plain}},
		{Version: versionV2, Type: asV2, Sums: []string{plain}, ZeroPasses: true},
	}},
}

// types describes the Go types of all versions, with the names that they have in the kubelet.
var types = &format.Types{
	Names: checksum.Merge(
		checksum.Name[podSets]("state.PodCPUAssignments"),
		checksum.Name[podSet]("state.PodEntry"),
		checksum.Name[podSetJSON]("state.podEntryJSON"),
		checksum.Name[v4Data]("state.CPUManagerCheckpointData"),
		checksum.Name[baseline]("state.ContainerCPUs"),
		checksum.Name[v2](asV2), // within v4
	),
	Leaves:      map[reflect.Type]fastsum.Leaf{reflect.TypeFor[cpuset.CPUSet](): {Valid: isCanonical[[]byte], Dump: dumpSet}},
	Transparent: map[reflect.Type]bool{reflect.TypeFor[podSet](): true, reflect.TypeFor[v4Draft](): true},
	Weigh:       estimateCPUs,
	MaxWeight:   maxCPUs,
}

// Refused adds a finding that may explain why a kubelet refuses s: the file names containers by ID, and the node's running
// containers were not given, so the IDs could not be looked up. s is nil for a damaged file.
func (Kind) Refused(s *State, node *format.Node, report func(finding.Finding)) {
	if s != nil && len(s.Containers) > 0 && len(node.Containers) == 0 {
		report(finding.NeedsContainers.At("entries"))
	}
}

// Example returns a sample state for kubelet k. One pod has exclusive CPUs, and its container has some of them.
func (Kind) Example(k release.Kubelet) *State {
	if k.Release < 18 {
		return &State{PolicyName: "static", DefaultCPUSet: "0,4-7", Containers: map[string]string{format.ExampleContainer: "1-3"}}
	}
	return &State{
		PolicyName: "static", DefaultCPUSet: "0,6-7",
		Entries:    map[string]map[string]string{format.ExamplePod: {"app": "1-3"}},
		PodEntries: map[string]string{format.ExamplePod: "1-5"},
		Baselines:  map[string]map[string]string{format.ExamplePod: {"app": "1-2"}},
	}
}
