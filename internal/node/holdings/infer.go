package holdings

import (
	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// Inferred is the CPU and memory assignments as derived from the containers themselves, without the managers' state
// files, and the cases in which they cannot be derived.
type Inferred struct {
	// Assignments has running containers before ended ones.
	Assignments []Assignment
	// Ambiguities are the containers whose assignments cannot be derived, each with the reason.
	Ambiguities []Ambiguity
	// CPUs is the shared pool of a node without pods, which is empty under the CPU manager policy none. Reserved are the CPUs
	// that cannot be assigned exclusively.
	CPUs, Reserved cpuset.CPUSet

	podLevelCPUs bool            // as in Setup
	sharedSets   []cpuset.CPUSet // the distinct cpusets of the containers that run in the shared pool
	unassigned   cpuset.CPUSet   // the CPUs that no container has exclusively
}

// Assignment is the exclusive CPUs and the memory blocks of one container.
type Assignment struct {
	Pod, Container string
	Runs           bool // if false, the container has ended, but the kubelet keeps its entry
	Restarts       bool // it has ended, and seems due to run again
	CPUs           cpuset.CPUSet
	Memory         []kubelet.Block
	// InFlux is set if a running kubelet may be admitting or removing the container's pod. The state files need not list
	// such a container.
	InFlux bool
	Source string // the evidence for the assignment, such as "cgroup"
}

// Ambiguity says why the assignment of a container is unknown. Without a Container it is about the whole pod.
type Ambiguity struct {
	Pod, Container, Why string
	// OutsidePool is set if the container runs outside the shared pool, so that it should have an entry in the CPU file.
	OutsidePool bool
	onlyFile    kubelet.Kind // the kind of file that is affected; "" for both the CPU and the memory file
}

// Concerns reports whether the ambiguity affects the state file with this name. An ambiguity that is not limited to one
// kind of file affects any.
func (a Ambiguity) Concerns(file string) bool {
	return a.onlyFile == "" || a.onlyFile == kubelet.KindOfName(file)
}

// Setup is the facts about the kubelet and its machine that [Infer] needs.
type Setup struct {
	// CPUs and Reserved are as in Inferred. They are strings, so that a Setup can be a map key.
	CPUs, Reserved string
	WholePods      bool                    // the managers assign CPUs and memory to a pod as a whole if it has pod-level resources
	PodLevelCPUs   bool                    // a pod with pod-level resources can have exclusive CPUs
	HugePages      bool                    // the machine has hugepages
	Allocated      *kubelet.AllocatedState // the content of allocated_pods_state; nil unless that file is intact
}

// Infer derives the CPU and memory assignments from what the containers have, without the managers' state files. The
// result is cached in o for each setup.
func Infer(o *Observed, setup Setup) *Inferred {
	if o.inferred == nil {
		o.inferred = map[Setup]*Inferred{}
	}
	if o.inferred[setup] == nil {
		o.inferred[setup] = setup.infer(o)
	}
	return o.inferred[setup]
}

// infer derives the CPU and memory assignments of the Guaranteed pods from what o shows of their containers. It handles
// running containers first, then ended ones, and then hugepages. Where an assignment cannot be derived, it records the
// reason as an ambiguity.
func (s Setup) infer(o *Observed) *Inferred {
	inf := &Inferred{CPUs: cpulist.Set(s.CPUs), Reserved: cpulist.Set(s.Reserved), podLevelCPUs: s.PodLevelCPUs}
	inf.unassigned = inf.CPUs
	admitted := map[string]kubelet.PodResources{}
	if s.Allocated != nil {
		admitted = s.Allocated.ByPod()
	}
	pods := inf.screenPods(o.Pods, admitted, s.WholePods)
	isStartingOrLeaving := func(pod string, ctr running.Container) bool {
		// The kubelet adds a pod to allocated_pods_state after the managers have written their files. A pod that is deleted by
		// force leaves that file before its containers end.
		if s.Allocated != nil {
			_, isAdmitted := admitted[pod]
			return o.MayBeChanging() && !isAdmitted
		}
		return o.MayBeChanging() && o.IsJustStarting(ctr.Created)
	}
	inf.findSharedSets(pods, o.Shared)
	inf.addRunning(pods, admitted, isStartingOrLeaving)
	inf.addEnded(pods, admitted)
	if s.HugePages {
		inf.addHugePages(pods, admitted)
	}
	return inf
}

// screenPods returns the pods whose containers get inferred assignments. It records an ambiguity for each pod that is
// marked as unknown, or that may have a pod-level assignment. admitted is the content of allocated_pods_state, and
// wholePods is [Setup.WholePods].
func (inf *Inferred) screenPods(all []running.Pod, admitted map[string]kubelet.PodResources, wholePods bool) []running.Pod {
	var pods []running.Pod
	for _, pod := range all {
		if pod.Unknown != "" {
			inf.addAmbiguity(pod.UID, WholePod, pod.Unknown)
		}
		resources, resourcesKnown := admitted[pod.UID]
		hasPodLevelAssignment := wholePods && resources.PodLevelResources != nil
		mayHavePodLevelAssignment := wholePods && !resourcesKnown
		if hasPodLevelAssignment || mayHavePodLevelAssignment {
			inf.addAmbiguity(pod.UID, WholePod, "cgroups do not show pod-level assignments")
		}
		// A pod with a pod-level assignment gets no inferred assignments. A file that was rebuilt from them would have
		// entries for the pod's containers but none for the pod, and the kubelet would never free those entries. A pod that
		// only may have one is treated like an ordinary pod, and its ambiguity makes a repair report it as at risk.
		if !hasPodLevelAssignment {
			pods = append(pods, pod)
		}
	}
	return pods
}

// addAmbiguity records why both the CPUs and the memory of a container are unknown, unless that is recorded already. An
// empty container stands for the whole pod.
func (inf *Inferred) addAmbiguity(pod, container, why string) {
	inf.Ambiguities = collections.AppendUnique(inf.Ambiguities, Ambiguity{Pod: pod, Container: container, Why: why})
}

// InCPUState reports whether the CPU state st has an entry for the container of an inferred assignment. If the
// container is running and the kubelet is stopped, the entry must also have the inferred CPUs. While a kubelet runs,
// the CPUs are not compared, because it may be changing them.
func (o *Observed) InCPUState(st *kubelet.CPUState, inferred Assignment) bool {
	_, listed := st.Entries[inferred.Pod][inferred.Container]
	if listed && inferred.Runs && o.OverridesFiles() {
		inFile := Recorded{CPU: st}.exclusiveCPUs(inferred.Pod, inferred.Container)
		return inFile.Equals(inferred.CPUs)
	}
	return listed
}
