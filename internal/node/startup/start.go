package startup

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// Input is what a start is simulated from. The zero Input is a kubelet with the
// default configuration and no state files, on a machine without CPUs.
type Input struct {
	// Releases are the releases to simulate, such as "1.37". Each must be known. An empty list selects all known
	// releases.
	Releases []string
	// Previous is the release of the kubelet that has run the pods so far, or "" if that is not known.
	Previous string
	// Since is what has changed since that kubelet started.
	Since Changes
	// Gates are feature gates that override the configuration's featureGates and the release's defaults. A release
	// ignores the gates that it does not have.
	Gates   map[string]bool
	Machine machine.Machine
	Config  config.PerRelease
	Files   Files
	// Gaps are the parts of this input that are not known. A start that depends on one is
	// undecided.
	Gaps gap.List
	// Cache avoids repeated work for this input and its copies. It may be nil.
	Cache *Cache
	// Discarded are the files that the node deletes before the kubelet reads them. They are not in Files. The content
	// is nil for a file that does not exist now.
	Discarded Files
	// Directories has the base names of the state files in whose place there is a directory.
	Directories map[string]bool
	// RootDir is the kubelet's --root-dir, which its errors name. It is empty for the default.
	RootDir string
	// Backups are earlier contents of state files. Each name is that of the state file, followed by a dot and a suffix.
	// Backups reveal pods that were lost from a file.
	Backups Files
	// FormerCPUs are some CPUs that the machine has lost, and are set only if pods wait to return after a boot. They are kept
	// here because a simulated repair removes them from Files.
	FormerCPUs cpulist.List
	// Containers are the running containers by container ID, which kubelets up
	// to 1.36 need to read a cpu_manager_state of before 1.18.
	Containers map[string]kubelet.ContainerRef
	// Running are the pods that run, or nil if nothing is known about them.
	Running *Running
	// Specs are the specs of the pods, as far as static pod manifests or a list of pods provide them.
	Specs inventory.Specs
	// DeviceNodes are the NUMA nodes of healthy devices, as the running kubelet reports them. They are read only for a
	// whole node.
	DeviceNodes holdings.DeviceNodes
	// PluginSockets helps to distinguish a lost device checkpoint from one that was never needed.
	PluginSockets PluginSockets
	// DRADrivers helps to tell whether an unreadable dra_manager_state may have had claims.
	DRADrivers DRADrivers
	// Accepted lists, for each file, the pods whose loss the operator has accepted with ckpt fix since the kubelet last
	// started. An empty list means that a loss was accepted, but the pods are not known.
	Accepted map[string][]Holder
	// Lenient makes unknown and duplicate configuration fields a warning, as in a real kubelet, which falls back to
	// lenient decoding. If it is false, they fail the start, as in the strict decoding that the kubelet tries first.
	Lenient bool
	// Only limits the simulation to the CPU manager ("cpu") or the memory manager ("memory"). If it is empty, the whole
	// start is simulated.
	Only kubelet.Kind
}

// Changes lists what has been modified since the kubelet last started. The old contents are not known.
type Changes struct {
	// Config are the modified files that contain the kubelet's configuration or flags.
	Config []string
	// Binary is set if the kubelet's executable has been replaced.
	Binary bool
}

// Stages of a start, in order. The last two check nothing, and occur only in [Result.Stage]. StageStarted follows all
// checks. StageDisabled replaces it if only the memory manager is simulated, and a feature gate turns that manager off.
const (
	StageConfig          = "config"
	StageValidation      = "validation"
	StageReservation     = "reservation"
	StageTopology        = "topology-manager"
	StageDRA             = "dra"
	StageCPUNew          = "cpu-new"
	StageMemoryNew       = "memory-new"
	StageAllocated       = "allocated"
	StageCPUStart        = "cpu-start"
	StageMemoryStart     = "memory-start"
	StageNodeAllocatable = "node-allocatable"
	StageDevices         = "devices"
	StageStarted         = "started"
	StageDisabled        = "disabled"
)

// stages are those that check something, in order.
var stages = []string{StageConfig, StageValidation, StageReservation, StageTopology, StageDRA, StageCPUNew, StageMemoryNew,
	StageAllocated, StageCPUStart, StageMemoryStart, StageNodeAllocatable, StageDevices}

// Result is how the kubelet of one release starts.
type Result struct {
	Release string          `json:"release"` // "1.37"
	Gates   map[string]bool `json:"gates"`   // the gates that affect the start and differ from their default
	Starts  bool            `json:"starts"`  // false if Random
	// Random is set if the same start can end in several ways, because the kubelet iterates over maps in random order.
	Random bool `json:"random"`
	// Error is the first error that stops the start, as the kubelet prints it. If Random is set, it is one of Possible.
	// Prefix is the text that precedes it in the kubelet's log.
	Error  string `json:"error"`
	Prefix string `json:"prefix,omitempty"`
	// Possible are the ways in which the start may end if it is Random; an
	// empty text stands for a start that succeeds.
	Possible []string `json:"possible,omitempty"`
	// Stage is the stage that the start reached.
	Stage string `json:"stage"`
	// Panics is set if the kubelet crashes with Error, instead of logging it.
	Panics bool `json:"panics,omitempty"`
	// Undecided says why the outcome is not known. If it is set, Starts is false, and nothing after that step affects
	// the outcome.
	Undecided string `json:"undecided,omitempty"`
	// Gap is the first gap that limited the simulation, or nil. It can also be set for a start that fails.
	Gap *gap.Gap `json:"-"`

	// ReservedCPUs are the CPUs that the static policy keeps for the system.
	ReservedCPUs string `json:"reservedCPUs"`
	// Reservation is what the managers keep for the system, by resource.
	Reservation map[string]string `json:"reservation,omitempty"`
	// AllocatableCPUs and AllocatableMemory may be given to containers.
	AllocatableCPUs   string          `json:"allocatableCPUs,omitempty"`
	AllocatableMemory []kubelet.Block `json:"allocatableMemory,omitempty"`

	// Steps are the checks, in the order of the start. Checking continues after a failure. [Step.Reached] is false for
	// a check that could not be made.
	Steps []Step `json:"steps"`

	// CPU and Memory are the states of the managers after the start. Each is nil if its manager did not start.
	CPU    *kubelet.CPUState    `json:"-"`
	Memory *kubelet.MemoryState `json:"-"`
	// CPUWritten and MemoryWritten are set if the manager fills in its empty state and writes its file.
	CPUWritten    bool `json:"-"`
	MemoryWritten bool `json:"-"`
}

// MaySucceed reports whether a start that is Random succeeds in some orders.
func (r *Result) MaySucceed() bool { return slices.Contains(r.Possible, "") }

// Checked reports whether the simulated start skipped none of the checks in the stage that reads a state file. It is
// also true if no stage reads the file.
func (r *Result) Checked(file string) bool {
	for _, st := range r.Steps {
		if StageReads(st.Stage, file) && !st.Reached {
			return false
		}
	}
	return true
}

// Step is one check of a start. A stage with several faults has a step for each.
type Step struct {
	Stage string `json:"stage"`
	// OK is set if the check was made and found no fault.
	OK bool `json:"ok"`
	// Reached is false if a check, or the rest of a stage, was skipped because something that it depends on had failed.
	// OK is then false, and Error is empty.
	Reached bool `json:"reached"`
	// Error is the error that the kubelet would report for this check if no earlier check had failed. Prefix is the
	// text that precedes it in the kubelet's log.
	Error  string `json:"error"`
	Prefix string `json:"prefix,omitempty"`
	// Own is set if Error is ckpt's own wording. The kubelet fails too, but logs a different text.
	Own bool `json:"own,omitempty"`
	// Warning describes something that does not stop the kubelet, such as data that it ignores, if OK is set. Otherwise
	// it says why ckpt cannot decide the check.
	Warning string `json:"warning,omitempty"`
	// Path is the place in the file, or the field of the configuration.
	Path string `json:"path"`
	// File and Machine are the conflicting values. File is the value in the state file or the configuration, and
	// Machine is the value that the kubelet expects.
	File    string `json:"file"`
	Machine string `json:"machine"`

	// Reason is Error without the kubelet's surrounding text. It is empty if there is no such text.
	Reason string `json:"-"`
	// Cause is the finding behind an error or a warning, or zero if there is none.
	Cause finding.Row `json:"-"`
	// Resource is the type of memory whose reservations do not add up.
	Resource string `json:"-"`
	// capacity is what the machine has, such as "1 NUMA node", if a value exceeds that.
	capacity string
	// Ignored lists the paths in a state file that this kubelet ignores, as Warning prints them.
	Ignored string `json:"-"`
	// Memory describes a NUMA node whose total or reserved memory differs from the file. It is zero for other steps.
	Memory MemoryChange `json:"-"`
}

// MemoryChange is a difference in the memory of a NUMA node, in bytes. Was is the value in the file, and Is the current
// one.
type MemoryChange struct {
	Node          int
	Type          string
	Was, Is       uint64
	IsReservation bool // it is the reservation that differs, not the total
}
