package admission

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// rules lists all differences in admission between releases.
type rules struct {
	// checksGroups: memory on several NUMA nodes is refused if one of them is in another group.
	checksGroups bool
	// skipsPodLevel: without PodLevelResourceManagers, a pod with pod-level resources gets
	// no exclusive CPUs or memory.
	skipsPodLevel bool
	// checksPodLevelGate: a pod with pod-level resources is rejected if the feature gate PodLevelResources is off.
	checksPodLevelGate bool
	// readsStatus: with InPlacePodVerticalScaling, the CPU and memory managers read an app container's requests from
	// the pod's status. The status has no requests until the container is created. readsSidecarStatus: the same applies
	// to sidecars.
	readsStatus, readsSidecarStatus bool
	// findsRunningAttempt: to decide whether a container is running, the device manager looks at all instances of a
	// restarted container. Older releases look at a random one.
	findsRunningAttempt bool
	// narrowsDeviceHints: hints name only NUMA nodes that have such devices.
	narrowsDeviceHints bool
	// resizesStaticPods: a static pod is resized like any other if actuated_pods_state does not list it.
	resizesStaticPods bool
	// keepsPartialCores: full-pcpus-only is not checked for a container that has its CPUs.
	keepsPartialCores bool
	// skipsSharedMemory: the memory manager skips a container that gets no exclusive memory.
	skipsSharedMemory bool
	// fillsActuated: if actuated_pods_state does not list a pod, the kubelet assumes that the pod has its allocated
	// resources, and does not resize it.
	fillsActuated bool
	// doublesOverhead: the requests of a pod are read from its status, which includes the pod's overhead. The overhead is
	// then added again.
	doublesOverhead bool
	// restoresPodLevel: a pod keeps its pod-level assignments, instead of getting new ones.
	restoresPodLevel bool
	// exactPodHints: in pod scope, memory hints cover hugepages that only init containers
	// ask for, and a container's blocks are compared with its own request, not the pod's.
	exactPodHints bool
	// spreadsOverHint: distribute-cpus-across-numa uses as many NUMA nodes as the hint has.
	spreadsOverHint bool
	// admitsAllocatedFirst: the pods in allocated_pods_state are admitted before all others, and pods of the same age
	// in the order of their UIDs.
	admitsAllocatedFirst bool
	// namesResource: the managers report OutOfcpu and OutOfmemory, not UnexpectedAdmissionError.
	namesResource bool
}

// writesStatus are the releases that by default write requests into the status of a container.
var writesStatus = kubelet.Span{From: "1.33"}

// hashesImageOnly are the releases that detect a changed container by its name and image only. Older releases hash its
// whole spec. After a switch between the two kinds of release, every container looks changed.
var hashesImageOnly = kubelet.Span{From: "1.31"}

// runningAttemptBackports are the first patch releases that have findsRunningAttempt.
var runningAttemptBackports = map[string]int{"1.34": 7, "1.35": 4}

// rulesOf returns the admission rules of a minor release such as "1.35". version is the full version, which determines
// whether backported fixes apply. If version is empty, no backported fix applies.
func rulesOf(minor, version string) rules {
	from := func(first string) bool { return kubelet.Span{From: first}.Has(minor) }
	patch, _ := release.PatchOf(version)
	firstPatch, backported := runningAttemptBackports[minor]
	return rules{
		checksGroups:         from("1.32"),
		skipsPodLevel:        from("1.34"),
		checksPodLevelGate:   from("1.34"),
		readsStatus:          !from("1.35"),
		readsSidecarStatus:   from("1.33"),
		findsRunningAttempt:  from("1.36") || (backported && patch >= firstPatch),
		narrowsDeviceHints:   from("1.36"),
		resizesStaticPods:    from("1.36"),
		keepsPartialCores:    from("1.37"),
		skipsSharedMemory:    from("1.37"),
		fillsActuated:        from("1.37"),
		doublesOverhead:      from("1.37") && !from("1.38"),
		restoresPodLevel:     from("1.38"),
		exactPodHints:        from("1.38"),
		spreadsOverHint:      from("1.38"),
		admitsAllocatedFirst: from("1.38"),
		namesResource:        from("1.38"),
	}
}

// KeepsPartialCores reports whether a release exempts containers that have their CPUs from full-pcpus-only.
func KeepsPartialCores(minor string) bool { return rulesOf(minor, "").keepsPartialCores }

// SkipsPodLevel reports whether, in a minor release such as "1.34", a pod with pod-level resources gets no exclusive
// CPUs or memory while feature gate PodLevelResourceManagers is off.
func SkipsPodLevel(minor string) bool { return rulesOf(minor, "").skipsPodLevel }
