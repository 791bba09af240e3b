// Package holdings compares the assignments in the kubelet's state files with the CPUs, memory and devices that
// containers really have.
//
// [Compare] lists the differences. [Infer] derives the assignments from the containers alone, to replace a lost state
// file.
//
// # Guarantees
//   - Missing evidence never counts as a mismatch.
//   - A difference that the kubelet has not yet had time to reconcile does not count either.
package holdings

import (
	"slices"
	"time"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// Recorded is the content of the state files. One that is missing or damaged is nil.
type Recorded struct {
	CPU       *kubelet.CPUState
	Memory    *kubelet.MemoryState
	Devices   *kubelet.DeviceState
	Allocated map[string]kubelet.PodResources
	// RequestsUnknown is set if allocated_pods_state exists, but cannot be used.
	RequestsUnknown bool
	// PlatformCPUs are the reserved CPUs on StarlingX, and are empty elsewhere. That kubelet records them in cpu_manager_state
	// as the entry of each platform pod, so they are shared although they look exclusive.
	PlatformCPUs cpuset.CPUSet
}

func (rec Recorded) hasStaticCPUPolicy() bool {
	return rec.CPU != nil && rec.CPU.PolicyName == config.CPUPolicyStatic
}

func (rec Recorded) hasStaticMemoryPolicy() bool {
	return rec.Memory != nil && rec.Memory.PolicyName == config.MemoryPolicyStatic
}

// Covers reports whether the state files account for a Guaranteed pod: they have the pod's entries, or show that it needs
// none. If the pod's requests are unknown, a memory entry is enough. Covers does not check that each of the pod's
// containers has an entry.
func (rec Recorded) Covers(uid string) bool {
	if rec.needsNoContainerEntries(uid) {
		return true
	}
	resources, isAdmitted := rec.Allocated[uid]
	requestsWholeCPUs := false
	for _, container := range resources.ContainerResources {
		const needsLimit = true // a request counts only if it has an equal limit
		requestsWholeCPUs = requestsWholeCPUs || WholeCPUs(container, needsLimit) > 0
	}
	hasCPUEntry := rec.CPU != nil && rec.CPU.Entries[uid] != nil
	if rec.hasStaticCPUPolicy() && requestsWholeCPUs && !hasCPUEntry {
		return false
	}
	if rec.hasStaticMemoryPolicy() { // every Guaranteed pod needs a memory entry
		return rec.Memory.Entries[uid] != nil
	}
	return hasCPUEntry || (isAdmitted && !requestsWholeCPUs)
}

// Lacks reports whether the CPU or memory file has no entry at all for a Guaranteed pod, although its static policy would list the pod.
func (rec Recorded) Lacks(pod running.Pod) bool {
	if rec.needsNoContainerEntries(pod.UID) {
		return false
	}
	requestsWholeCPUs := slices.ContainsFunc(pod.Containers, func(c running.Container) bool { return c.Asked > 0 })
	lacksCPUs := rec.hasStaticCPUPolicy() && requestsWholeCPUs && PodCPUs(rec.CPU, pod.UID).IsEmpty()
	return lacksCPUs || (rec.hasStaticMemoryPolicy() && rec.Memory.Entries[pod.UID] == nil)
}

// needsNoContainerEntries reports whether the kubelet seems to have admitted a pod with pod-level resources.
func (rec Recorded) needsNoContainerEntries(uid string) bool {
	_, isAdmitted := rec.Allocated[uid]
	return isAdmitted && rec.seemsPodLevel(uid)
}

// PodCPUs returns all CPUs that the CPU state st assigns to a pod, either as a whole or to any of its containers.
func PodCPUs(st *kubelet.CPUState, pod string) cpuset.CPUSet {
	all := cpulist.Of(st.PodEntries[pod]) // the file's own check reports a bad list
	for _, list := range st.Entries[pod] {
		all = append(all, cpulist.Of(list)...)
	}
	return cpuset.New(all...)
}

// Observed is what runs on a node. A nil value stands for unknown.
type Observed struct {
	// Alive is set if any pod runs. After a boot none does, so none can lose its CPUs or memory.
	Alive bool
	// Pods are the Guaranteed pods, and Shared all others.
	Pods, Shared []running.Pod
	// Finished and Waiting are the UIDs of pods that have a directory but no cgroup. Waiting ones may yet start.
	Finished, Waiting []string
	Room              running.Room
	// MissingDevices are device files that an assignment names and the node lacks, sorted.
	MissingDevices []string
	// RegularContainers are the app containers and sidecars of a pod, as the kubelet names them. Prepared is when the kubelet
	// last added to a pod's directory. Both are by UID, and only for some of the pods with devices.
	RegularContainers map[string][]string
	Prepared          map[string]time.Time
	// NoNetwork is set if new pods have to wait for the network.
	NoNetwork bool
	// KubeletRuns is set if a kubelet is running. Its state in memory can be newer than the files.
	KubeletRuns bool
	// At is when the node was observed, and Changed when its CPU or memory state was last
	// written. Zero times count as long ago.
	At, Changed time.Time
	// ReconcilePeriod is how often the kubelet updates cpusets; 0: its default.
	ReconcilePeriod time.Duration

	inferred map[Setup]*Inferred // the cached results of Infer
}

// Idle reports whether it is known that no pod runs. It is false for a nil o, which means that nothing was observed.
func (o *Observed) Idle() bool { return o != nil && !o.Alive }

// HasRunningPods reports whether any pod is known to run. It is false for a nil o, which means that nothing was observed.
func (o *Observed) HasRunningPods() bool { return o != nil && o.Alive }

// AllPods returns a new list with the Guaranteed pods, followed by all others.
func (o *Observed) AllPods() []running.Pod { return slices.Concat(o.Pods, o.Shared) }

// ListsAllPods reports whether o lists every pod of the node, so that a pod that is missing from it has left. That
// needs some sign of a pod or a kubelet. Without any, o may be from a copy of the node that lacks the pods'
// directories.
func (o *Observed) ListsAllPods() bool {
	if o == nil {
		return false
	}
	// Finished and Waiting are the pods that have a directory but no cgroup. Alive is set if any pod runs.
	hasPodDirectories := len(o.Finished)+len(o.Waiting) > 0
	return o.Alive || o.KubeletRuns || hasPodDirectories
}

// OverridesFiles reports whether the running containers are better evidence than the state files. That is so if pods
// run but no kubelet does, so that nothing is changing either of them.
func (o *Observed) OverridesFiles() bool { return o.HasRunningPods() && !o.KubeletRuns }

// DecidesPinnedPods reports whether the running containers decide which pods have exclusive CPUs, even if no state file names
// those pods. allPodsListed says whether a state file lists every pod.
//
// The containers decide while the kubelet is down. Under a running kubelet, they decide only if no file lists every pod, and the
// files have settled. Before the files settle, a pod that the CPU file lacks may just have been deleted by force.
func (o *Observed) DecidesPinnedPods(allPodsListed bool) bool {
	return o.OverridesFiles() || (o.HasRunningPods() && !allPodsListed && o.isSettled())
}

const (
	// DefaultReconcilePeriod is the kubelet's default for cpuManagerReconcilePeriod.
	DefaultReconcilePeriod = 10 * time.Second
	// cgroupSetupTime is how long a runtime may take from writing a record to setting up the cgroup.
	cgroupSetupTime = 10 * time.Second
)

// hadTimeToReconcile reports whether the kubelet has had time to update all cpusets between an event and the
// observation of the node. It allows three reconcile periods, because the event can just miss a pass, and a pass takes
// time too. A zero time counts as long ago.
func (o *Observed) hadTimeToReconcile(event time.Time) bool {
	const passes = 3
	period := max(o.ReconcilePeriod, DefaultReconcilePeriod)
	elapsed := o.At.Sub(event)
	return event.IsZero() || elapsed/passes > period // to multiply a huge period could overflow
}

// isSettled reports whether the CPU and memory state files were last written long enough ago that all containers should
// agree with them.
func (o *Observed) isSettled() bool { return o.hadTimeToReconcile(o.Changed) }

// MayBeChanging reports whether a running kubelet may be in the middle of admitting or removing a pod.
func (o *Observed) MayBeChanging() bool { return o.KubeletRuns && !o.isSettled() }

// MayBeAdmitting reports whether a running kubelet has written its state so recently that a new pod may have
// assignments but no cgroup yet.
func (o *Observed) MayBeAdmitting() bool { return o.IsJustStarting(o.Changed) }

// IsJustStarting reports whether a kubelet runs, and a pod or container created at this time is so new that its cgroup
// may not be set up yet.
func (o *Observed) IsJustStarting(created time.Time) bool {
	return o.KubeletRuns && !created.IsZero() && o.At.Sub(created) < cgroupSetupTime
}
