package startup

import "slices"

// Names of the files that a kubelet reads when it starts, in the order in which
// it does. The last is in the directory device-plugins, all others are directly
// under the kubelet's root directory.
const (
	DRAManagerState    = "dra_manager_state"
	AllocatedPods      = "allocated_pods_state"
	ActuatedPods       = "actuated_pods_state"
	PodStatusManager   = "pod_status_manager_state"
	CPUManagerState    = "cpu_manager_state"
	MemoryManagerState = "memory_manager_state"
	DeviceCheckpoint   = "kubelet_internal_checkpoint"
)

// Files are the contents of state files by base name. A file that does not exist has no key, while an empty file has an
// empty value.
type Files map[string][]byte

// StateFile is a file that a kubelet reads in a stage of its start.
type StateFile struct{ Name, Stage string }

// StateFiles lists all state files, in the order in which package remedy plans their repairs. That is not the kubelet's
// order: a file that lists pods comes before the files whose pods it may help to identify.
var StateFiles = []StateFile{
	{DRAManagerState, StageDRA},
	{PodStatusManager, StageAllocated},
	{AllocatedPods, StageAllocated},
	{ActuatedPods, StageAllocated},
	{DeviceCheckpoint, StageDevices},
	{CPUManagerState, StageCPUStart},
	{MemoryManagerState, StageMemoryStart},
}

// ReadsFile reports whether this stage of the start, such as [StageCPUStart], reads any state file.
func ReadsFile(stage string) bool {
	return slices.ContainsFunc(StateFiles, func(f StateFile) bool { return f.Stage == stage })
}

// StageReads reports whether a kubelet reads this state file in this stage.
func StageReads(stage, file string) bool { return slices.Contains(StateFiles, StateFile{file, stage}) }

// OtherName maps each name of the pods' state file to the other: 1.33 renamed it, and no kubelet reads both.
var OtherName = map[string]string{PodStatusManager: AllocatedPods, AllocatedPods: PodStatusManager}
