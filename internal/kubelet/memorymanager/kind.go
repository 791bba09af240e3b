// Package memorymanager knows the memory_manager_state: its versions, how each
// kubelet restores it, and what can be wrong in it.
package memorymanager

import (
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// Kind implements [format.Kind] for memory_manager_state.
type Kind struct{ format.Common[State] }

// Name returns the name of this kind of file, which is the first part of its format IDs.
func (Kind) Name() string { return "memory" }

// Files returns the name under which kubelets keep the file. It is the same in all releases that have the file.
func (Kind) Files() []format.FileName {
	return []format.FileName{{Name: "memory_manager_state", Span: release.Span{From: 21}}}
}

// Versions returns the on-disk versions of the file, the likeliest first.
func (Kind) Versions() []*format.Version[State] {
	return []*format.Version[State]{versionV3, versionV1, versionV2}
}

// Marks returns sets of JSON member names. A file that has all members of one set is likely of this kind.
func (Kind) Marks() [][]string { return [][]string{{"machineState"}} }

// Signs returns texts of which every file of this kind contains at least one.
func (Kind) Signs() []string { return []string{`"Static"`, `"None"`, "memoryMap"} }

// Gates returns the feature gate that changes how a kubelet reads the file: the one for pod-level memory.
func (Kind) Gates() release.Gates { return release.PodLevelResourceManagers }

// Policy returns the name of the policy under which s was written.
func (Kind) Policy(s *State) string { return s.PolicyName }

// Generations returns the ranges of releases that read the file with the same code, the oldest first. They follow the
// kubelet's pkg/kubelet/cm/memorymanager/state/state_checkpoint.go.
func (Kind) Generations() []format.Generation[State] { return generations }

// The kubelet's names for the Go type of the whole file. They appear in JSON errors, and in the text that a checksum covers.
const (
	plain = "state.MemoryManagerCheckpoint"
	asV1  = "state.MemoryManagerCheckpointV1"
	asV2  = "state.MemoryManagerCheckpointV2"
)

type attempts = []format.Attempt[State]

var generations = []format.Generation[State]{
	{Since: 21, Writes: versionV1, Attempts: attempts{
		{Version: versionV1, Type: plain, Sums: []string{plain}},
	}},
	{Since: 36, Writes: versionV1, Attempts: attempts{
		{Version: versionV1, Type: asV1, Sums: []string{asV1, plain}, ZeroPasses: true},
	}},
	{Since: 36, Gate: release.PodLevelResourceManagers, Writes: versionV2, Attempts: attempts{
		{Version: versionV2, Type: plain, Sums: []string{plain}},
		{Version: versionV1, Type: asV1, Sums: []string{plain}, ZeroPasses: true, Migrate: keepPods},
	}},
	{Since: 37, Writes: versionV3, Attempts: attempts{
		{Version: versionV3, Type: plain},
		{Version: versionV2, Type: asV2, Sums: []string{plain}, Migrate: afterKubeletCopy},
		{Version: versionV1, Type: asV1, Sums: []string{plain}, ZeroPasses: true, Migrate: afterKubeletCopy},
	}},
}

// types describes the Go types of all versions, with the names that they have in the kubelet.
var types = &format.Types{Names: checksum.Merge(
	checksum.Name[Nodes]("state.NUMANodeMap"),
	checksum.Name[Node]("state.NUMANodeState"),
	checksum.Name[Table]("state.MemoryTable"),
	checksum.Name[Containers]("state.ContainerMemoryAssignments"),
	checksum.Name[Pods]("state.PodMemoryAssignments"),
	checksum.Name[Pod]("state.PodEntry"),
	checksum.Name[Block]("state.Block"),
	checksum.Name[quantity.Resource]("v1.ResourceName"),
	checksum.Name[v3Data]("state.MemoryManagerCheckpointData"),
	checksum.Name[v1](asV1), // within v3
)}

// Strict is true: an inconsistent file keeps the kubelet from starting.
func (Kind) Strict() bool { return true }

// Convert returns s unchanged, because all versions identify pods and containers in the same way. v1 cannot store
// pod-level memory, and its Write leaves that out.
func (Kind) Convert(s *State, _, _ *format.Version[State], _ *format.Node) (*State, error) {
	return s, nil
}

// Example returns a sample state. One pod has 1 GiB of exclusive memory, and its container has all of it.
func (Kind) Example(release.Kubelet) *State {
	const pod = format.ExamplePod
	block := []Block{{NUMAAffinity: []int{0}, Type: "memory", Size: 1 << 30}}
	return &State{
		PolicyName: "Static",
		MachineState: Nodes{0: {NumberOfAssignments: 1, Cells: []int{0}, MemoryMap: map[quantity.Resource]*Table{
			"memory": {TotalMemSize: 8 << 30, SystemReserved: 1 << 30, Allocatable: 7 << 30, Reserved: 1 << 30, Free: 6 << 30},
		}}},
		Entries:    Containers{pod: {"app": block}},
		PodEntries: Pods{pod: {block}},
	}
}
