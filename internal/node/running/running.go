package running

import (
	"errors"
	"time"

	"k8s.io/utils/cpuset"
)

// Files is how a node is read. Both methods return ErrMissing for a path that does not exist.
type Files interface {
	Names(dir string) ([]string, error)
	Read(path string) (content []byte, modified time.Time, err error)
}

// ErrMissing distinguishes a path that does not exist from one that cannot be read.
var ErrMissing = errors.New("does not exist")

// Source tells [Read] how to reach a node's files and its container runtime.
type Source struct {
	Files Files
	// StateDir is the kubelet's directory, and Containerd the possible state directories of
	// containerd, such as /run/containerd.
	StateDir   string
	Containerd []string
	// QueryRuntime returns containerd's records of some pods. It is called at most once, for the
	// Guaranteed pods with an ended container that no file describes.
	QueryRuntime func(pods []string) ([]Record, error)
}

// Observation is what runs on a node. It holds no secrets.
type Observation struct {
	// Pods are the Guaranteed pods and Shared all others, each sorted by UID.
	Pods, Shared []Pod
	// NoCgroup are the UIDs of pods that have a directory but no cgroup. HasToken says for some of them whether
	// the volume with their service account token is still set up.
	NoCgroup []string
	HasToken map[string]bool
	Room     Room
	// Busy: a pod was seen, even if the lists are incomplete.
	Busy bool
	// Incomplete says why pods may be missing from the lists; "": none is.
	Incomplete string
	// NoTrace: they are incomplete only because no cgroups are visible, and nothing else shows
	// a container either.
	NoTrace bool
	// Transient: a container that is being created can cause that, so a second look may succeed.
	Transient bool
	// NoRecords says why records of the runtime are not available.
	NoRecords string
	// At is when the node was read, Changed when its CPU or memory state had last been written
	// by then, MissingDevices the assigned device files that it lacks, and NoNetwork whether it lacks a
	// CNI configuration. Read leaves these to its caller.
	At, Changed    time.Time
	MissingDevices []string
	NoNetwork      bool
}

// Room is what the cgroup of all pods shows. A value of 0 is unknown.
type Room struct {
	// MilliCPU and Memory are what the last kubelet has set: the machine's capacity less its reservations, or all of it
	// if it does not enforce them. MilliCPU is a lower bound.
	MilliCPU int64
	Memory   uint64
	// UsedMemory is the working set of all pods, in bytes.
	UsedMemory uint64
}

// Pod is a pod that has a cgroup, or a container that the runtime lists.
type Pod struct {
	UID        string
	Containers []Container
	// Stopped: it has no process, as before its sandbox starts or, with CRI-O, between two
	// starts of its only container. It keeps its assignments meanwhile.
	Stopped bool
	// HugePages are how many bytes of each type its containers may have in all; nil: its
	// cgroup does not tell.
	HugePages map[string]uint64
	// EndedListed is set if Containers has those that have ended too. Those of a Guaranteed pod
	// are there even without it, unless Unknown is set. Of others, only the names and starts are known.
	EndedListed bool
	// MinMilliCPU and MaxMilliCPU bound the pod's CPU request with its overhead, by the weight of
	// its cgroup. Both are 0 if that is unknown. A BestEffort pod's weight leaves out its overhead.
	MinMilliCPU, MaxMilliCPU int64
	// Memory is a Guaranteed pod's memory request with its overhead, rounded down to whole pages; 0: unknown.
	Memory uint64
	// Unknown says why it is not known what the pod has; "": it is.
	Unknown string
}

// Container is a container of a pod that runs or has run, with its CPUs and memory.
type Container struct {
	Name    string
	Created time.Time // zero: unknown
	// Runs: a process lives in it. Others have ended, or wait to be started again.
	Runs bool
	// Crashes: it has ended and seems due to run again, unlike a completed init container.
	Crashes bool
	// Starts is how often it has been started, also before a reboot; 0: unknown. Without its logs,
	// failed attempts to create it count too.
	Starts int
	// CPUs are those that it may use, without the shared ones that CRI-O adds; none: all. Asked
	// is how many it asked for; 0: not a whole number.
	CPUs  cpuset.CPUSet
	Asked int
	// InitialCPUs are those that a running container was created with.
	InitialCPUs cpuset.CPUSet
	// EffectiveCPUs and EffectiveMems are what the kernel grants a running container; none:
	// unknown.
	EffectiveCPUs, EffectiveMems cpuset.CPUSet
	// NoQuota: the kubelet lifted its CPU quota, as it does for exclusive CPUs from 1.33 on.
	NoQuota bool
	// NUMANodes are those that its memory is bound to; none: it is not. Memory is how
	// much it may use, in bytes by type; nil: nothing is known of the container but its
	// name.
	NUMANodes []int
	Memory    map[string]uint64
	// OOMScoreAdj is the oom_score_adj that it was created with; 0: unknown.
	OOMScoreAdj int
}

// A kubelet gives these values of oom_score_adj to the containers of Guaranteed or node-critical pods, and to those of
// BestEffort pods. A container of any other pod gets a positive value, which falls as its memory request rises.
const (
	ProtectedOOMScoreAdj  = -997
	BestEffortOOMScoreAdj = 1000
)

// Record is what a runtime keeps of a container until it is removed.
type Record struct {
	Pod     string // its UID
	Spec    []byte // its OCI configuration
	Created time.Time
}
