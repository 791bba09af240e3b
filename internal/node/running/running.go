package running

import (
	"errors"
	"time"

	"k8s.io/utils/cpuset"
)

// Files gives access to a node's files. Both methods return ErrMissing for a path that does not exist.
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
	// CRIOStorage are the directories that the node's configuration names for CRI-O's storage on disk.
	CRIOStorage []string
	// LiveAt is the current time if Files are those of a running system, and zero for a copy.
	LiveAt time.Time
	// QueryRuntime returns containerd's records of some pods. It is called at most once, for the
	// Guaranteed pods with an ended container that no file describes.
	QueryRuntime func(pods []string) ([]Record, error)
}

// Observation is what runs on a node. It contains no secrets.
type Observation struct {
	// Pods are the Guaranteed pods and Shared all others, each sorted by UID.
	Pods, Shared []Pod
	// NoCgroup are the UIDs of pods that have a directory but no cgroup. HasToken says for some of them whether
	// the volume with their service account token is still set up.
	NoCgroup []string
	HasToken map[string]bool
	Room     Room
	// Busy is set if any pod was seen, or processes in a cgroup for containers, even if the lists are incomplete.
	Busy bool
	// Incomplete says why pods may be missing from the lists. It is "" if the lists are complete.
	Incomplete string
	// NoTrace is set if the lists are incomplete only because no cgroups are visible, and there is no other sign of a
	// container either.
	NoTrace bool
	// Transient is set if a container that is being created or removed may have made the lists incomplete, or a pod unknown.
	// Reading again may then succeed.
	Transient bool
	// NoRecords says why records of the runtime are not available.
	NoRecords string
	// Read leaves the following fields to its caller. At is when the node was read, and Changed is when its CPU or
	// memory state was last written. MissingDevices are the assigned device files that do not exist. NoNetwork is set
	// if the node has no CNI configuration.
	At, Changed    time.Time
	MissingDevices []string
	NoNetwork      bool
}

// Room is the limits and the usage of the parent cgroup of all pods. A value of 0 means unknown.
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
	// Stopped is set if the pod has no process. That happens before its sandbox starts and, with CRI-O, while its only
	// container waits to restart. A stopped pod keeps its assignments.
	Stopped bool
	// HugePages is the pod's limit for each size of hugepages, in bytes. It is nil if the cgroup does not show these
	// limits.
	HugePages map[string]uint64
	// EndedListed is set if Containers includes the containers that have ended. A Guaranteed pod includes them even if
	// this is false, unless Unknown is set. For other pods, only the names and the numbers of starts of ended
	// containers are known.
	EndedListed bool
	// MinMilliCPU and MaxMilliCPU bound the pod's CPU request with its overhead, by the weight of
	// its cgroup. Both are 0 if that is unknown. A BestEffort pod's weight leaves out its overhead.
	MinMilliCPU, MaxMilliCPU int64
	// Memory is a Guaranteed pod's memory request with its overhead, rounded down to whole pages; 0: unknown.
	Memory uint64
	// Unknown says why the pod's containers or their resources are unknown. It is "" if they are known.
	Unknown string
}

// Container is a container of a pod that runs or has run, with its CPUs and memory.
type Container struct {
	Name    string
	Created time.Time // zero: unknown
	// Runs is set if the container has a process. Otherwise it has ended, or waits to be restarted.
	Runs bool
	// Sandboxed is set if the container runs in the cgroup of its pod's sandbox, as with gVisor. CPUs are then those that it
	// was created with.
	Sandboxed bool
	// Crashes is set if the container has ended and seems due to run again, unlike a completed init container.
	Crashes bool
	// Starts is how often it has been started, also before a reboot; 0: unknown. Without its logs,
	// failed attempts to create it count too.
	Starts int
	// CPUs is the container's cpuset, without the shared CPUs that CRI-O adds. An empty set means all CPUs. Asked is
	// the container's CPU request if that is a whole number, and 0 otherwise.
	CPUs  cpuset.CPUSet
	Asked int
	// InitialCPUs are those that a running container was created with.
	InitialCPUs cpuset.CPUSet
	// EffectiveCPUs and EffectiveMems are what the kernel grants a running container. They are empty if that is
	// unknown.
	EffectiveCPUs, EffectiveMems cpuset.CPUSet
	// NoQuota is set if the kubelet has removed the container's CPU quota, as it does for exclusive CPUs from 1.33 on.
	NoQuota bool
	// NUMANodes are the nodes that the container's memory is bound to, if any. Memory is its limit for each type of
	// memory, in bytes. Memory is nil if only the container's name is known.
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
