package admission

import "github.com/kubeckpt/ckpt/checkpoint/kubelet"

// rules are all that differs between releases in admission.
type rules struct {
	// checksGroups: memory on several NUMA nodes is refused if one of them is in another group.
	checksGroups bool
	// skipsPodLevel: without PodLevelResourceManagers, a pod with pod-level resources gets
	// no exclusive CPUs or memory.
	skipsPodLevel bool
	// recordsInit: allocated_pods_state lists init containers like all others.
	recordsInit bool
	// narrowsDeviceHints: hints name only NUMA nodes that have such devices.
	narrowsDeviceHints bool
	// keepsPartialCores: full-pcpus-only is not checked for a container that has its CPUs.
	keepsPartialCores bool
	// skipsSharedMemory: the memory manager skips a container that gets no exclusive memory.
	skipsSharedMemory bool
	// restoresPodLevel: a pod keeps its pod-level assignments, instead of getting new ones.
	restoresPodLevel bool
	// exactPodHints: in pod scope, memory hints cover hugepages that only init containers
	// ask for, and a container's blocks are compared with its own request, not the pod's.
	exactPodHints bool
	// spreadsOverHint: distribute-cpus-across-numa uses as many NUMA nodes as the hint has.
	spreadsOverHint bool
	// namesResource: the managers report OutOfcpu and OutOfmemory, not UnexpectedAdmissionError.
	namesResource bool
}

func rulesOf(release string) rules {
	from := func(first string) bool { return kubelet.Span{From: first}.Has(release) }
	return rules{
		checksGroups:       from("1.32"),
		skipsPodLevel:      from("1.34"),
		recordsInit:        from("1.36"),
		narrowsDeviceHints: from("1.36"),
		keepsPartialCores:  from("1.37"),
		skipsSharedMemory:  from("1.37"),
		restoresPodLevel:   from("1.38"),
		exactPodHints:      from("1.38"),
		spreadsOverHint:    from("1.38"),
		namesResource:      from("1.38"),
	}
}

// KeepsPartialCores reports whether a release exempts containers that have their CPUs from full-pcpus-only.
func KeepsPartialCores(release string) bool { return rulesOf(release).keepsPartialCores }

// SkipsPodLevel reports whether the CPU and memory managers of a release know of pod-level resources.
func SkipsPodLevel(release string) bool { return rulesOf(release).skipsPodLevel }
