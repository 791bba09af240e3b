package holdings

import (
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// Kind says in which way a running container differs from the state files, such as by running on other CPUs.
type Kind int

// The kinds of mismatch. Each comment names the fields of Mismatch that apply to that kind.
const (
	// OtherCPUs means that a container has the exclusive CPUs in Recorded, but runs on those in Observed. Victims are the
	// pods, if any, on whose exclusive CPUs it runs.
	OtherCPUs Kind = iota
	// Intruder means that a container without a CPU entry runs on exclusive CPUs of the pods in Victims. Observed are all
	// CPUs on which it runs, and Recorded are those of them that belong to the victims.
	Intruder
	// OtherNUMANodes means that a container's memory entry has the NUMA nodes in Recorded, but it is bound to those in Observed.
	OtherNUMANodes
	// NoCPUEntry means that a container should have Requested exclusive CPUs, but has no entry in cpu_manager_state.
	NoCPUEntry
	// NoMemoryEntry means that a container should have Requested bytes, but has no entry in memory_manager_state.
	NoMemoryEntry
	// OtherCPUCount means that a container's entry has Assigned CPUs, but it requests Requested. Requested is 0 if the
	// request is not a whole number.
	OtherCPUCount
	// OtherMemorySize means that a container's entry has Assigned bytes of ordinary memory, but it requests Requested.
	OtherMemorySize
	// NoDeviceFile means that the node lacks DeviceFile, which a device assignment of the container names.
	NoDeviceFile
	// BadClaim means that a resource claim disagrees with its driver or its CDI files. [Compare] never returns this kind.
	BadClaim
	// PluginGone means that the kubelet has dropped the device plugin of the container. [Compare] never returns this kind.
	PluginGone
)

// Mismatch is one difference between a container and the state files.
type Mismatch struct {
	Kind                Kind
	Pod, Container      string
	Recorded, Observed  cpuset.CPUSet
	Victims             []string // pods on whose exclusive CPUs it runs
	Requested, Assigned uint64   // CPUs or bytes
	DeviceFile          string
	Resource            string // of a device plugin
	// OwnCpusetIsRight is set for OtherCPUs and Intruder if the fault is only in the CPUs that the kernel grants.
	OwnCpusetIsRight bool
}

// Compare returns the differences between the state files and the running containers: those of Guaranteed pods first,
// and missing device files last. It compares CPUs and memory only under the static policies, and skips containers that
// are just starting. online are the machine's CPUs, or empty if they are not known.
func Compare(rec Recorded, o *Observed, online cpuset.CPUSet) []Mismatch {
	if !o.HasRunningPods() {
		return nil
	}
	c := comparison{Recorded: rec, Observed: o, online: online}
	staticCPUs, staticMemory := rec.hasStaticCPUPolicy(), rec.hasStaticMemoryPolicy()
	if staticCPUs {
		c.findOwners()
	}
	for i, pod := range o.AllPods() {
		isGuaranteed := i < len(o.Pods)
		// A missing entry is a fault only if the pod's containers are known to need entries of their own.
		needsEntries := isGuaranteed && !rec.RequestsUnknown && !rec.seemsPodLevel(pod.UID)
		for _, ctr := range pod.Containers {
			if !ctr.Runs || o.IsJustStarting(ctr.Created) {
				continue
			}
			if staticCPUs {
				c.compareCPUs(pod.UID, ctr, needsEntries)
			}
			if staticMemory {
				c.compareMemory(pod, ctr, needsEntries)
			}
		}
	}
	return append(c.found, missingDevices(rec.Devices, o)...)
}

// comparison collects the mismatches between the state files and the running containers, during one call of [Compare].
type comparison struct {
	Recorded
	*Observed
	online cpuset.CPUSet // the machine's CPUs; empty if they are not known
	owners []owner       // the exclusive CPUs on which no other container should run; see findOwners
	found  []Mismatch
}

// owner is an exclusive CPU with the running container that it is assigned to.
type owner struct {
	cpu            int
	pod, container string
}

// seemsPodLevel reports whether a pod that is known to be Guaranteed has pod-level resources, so that its containers
// need no assignments of their own size.
func (rec Recorded) seemsPodLevel(uid string) bool {
	hasPodCPUs := rec.CPU != nil && rec.CPU.PodEntries[uid] != ""
	return hasPodCPUs || showsPodLevel(rec.Allocated[uid])
}

// exclusiveCPUs returns the CPUs that cpu_manager_state assigns to a container, or an empty set if it has no entry.
func (rec Recorded) exclusiveCPUs(pod, container string) cpuset.CPUSet {
	set, _ := cpulist.ParseSet(rec.CPU.Entries[pod][container]) // the file's own check reports a bad list
	return set
}

// findOwners fills c.owners with the exclusive CPUs of running containers, on which no other container should run.
//
// After the kubelet has assigned CPUs, it takes some seconds to move other containers off them. So if the state files
// have changed recently, a container's CPUs count only if the container is old enough and was created with these CPUs.
func (c *comparison) findOwners() {
	for _, pod := range c.Pods {
		for _, ctr := range pod.Containers {
			if !ctr.Runs {
				continue
			}
			exclusive := c.exclusiveCPUs(pod.UID, ctr.Name).Difference(c.PlatformCPUs)
			hasHadThemForLong := exclusive.Equals(ctr.InitialCPUs) && c.hadTimeToReconcile(ctr.Created)
			if !c.isSettled() && !hasHadThemForLong {
				continue
			}
			for _, cpu := range exclusive.List() {
				c.owners = append(c.owners, owner{cpu, pod.UID, ctr.Name})
			}
		}
	}
}

// actualCPUs returns where a container can run: its effective cpuset, or else its configured one, or else all
// online CPUs. Empty means unknown.
func (c *comparison) actualCPUs(ctr running.Container) cpuset.CPUSet {
	switch {
	case !ctr.EffectiveCPUs.IsEmpty():
		return ctr.EffectiveCPUs
	case !ctr.CPUs.IsEmpty():
		return ctr.CPUs
	}
	return c.online
}

// addMismatch records m as a mismatch of this kind.
func (c *comparison) addMismatch(kind Kind, m Mismatch) {
	m.Kind = kind
	c.found = append(c.found, m)
}

// unchangedSinceCreation reports whether a container's assigned CPUs are the same as at its creation. If so, a recent
// change of cpu_manager_state was about other pods. requested is the container's request in whole CPUs, and
// needsEntries says whether the static policy assigns CPUs to its pod.
func (c *comparison) unchangedSinceCreation(ctr running.Container, assigned cpuset.CPUSet, requested int, needsEntries bool) bool {
	if assigned.Equals(ctr.InitialCPUs) {
		return true
	}
	if !assigned.IsEmpty() {
		return false
	}
	// The container has no assigned CPUs now. If its first cpuset had exactly the requested size, that is taken to have been
	// an exclusive assignment, which has been removed since. Any other first cpuset was the shared pool.
	createdExclusive := needsEntries && requested != 0 && ctr.InitialCPUs.Size() == requested
	if createdExclusive {
		return false
	}
	return c.hadTimeToReconcile(ctr.Created) // the assignment of a very new container may be about to appear
}

// compareCPUs records a mismatch for each way in which a running container's CPUs differ from cpu_manager_state. A
// missing entry, or one of the wrong size, counts only if needsEntries says that the static policy assigns CPUs to the
// pod's containers.
func (c *comparison) compareCPUs(pod string, ctr running.Container, needsEntries bool) {
	assigned := c.exclusiveCPUs(pod, ctr.Name)
	requested := c.requestedCPUs(pod, ctr)
	// After a change of the file, the kubelet takes some time to update the cpusets. Until then a difference proves
	// nothing, unless the change cannot have been about this container.
	mayBeReconciling := !c.isSettled() && !c.unchangedSinceCreation(ctr, assigned, requested, needsEntries)
	if mayBeReconciling {
		return
	}
	if assigned.IsEmpty() {
		c.compareSharedCPUs(pod, ctr, needsEntries)
	} else {
		c.compareExclusiveCPUs(pod, ctr, assigned, needsEntries)
	}
}

// compareSharedCPUs records the mismatches of a running container that has no entry in cpu_manager_state. Such a container
// must not run on the exclusive CPUs of others. If needsEntries is set, it must not request whole CPUs either.
func (c *comparison) compareSharedCPUs(pod string, ctr running.Container, needsEntries bool) {
	requested, runsOn := c.requestedCPUs(pod, ctr), c.actualCPUs(ctr)
	intruded, victims := c.findIntrusion(pod, ctr.Name, runsOn)
	mismatch := Mismatch{Pod: pod, Container: ctr.Name, Recorded: intruded, Observed: runsOn,
		Victims: victims, Requested: uint64(requested)}
	if victims != nil && !ctr.Sandboxed { // a sandboxed container shows only the shared pool from the time of its creation
		mismatch.OwnCpusetIsRight = !ctr.CPUs.IsEmpty() && ctr.CPUs.Intersection(intruded).IsEmpty()
		c.addMismatch(Intruder, mismatch)
	}
	if needsEntries && requested > 0 {
		c.addMismatch(NoCPUEntry, mismatch)
	}
}

// compareExclusiveCPUs records the mismatches of a running container to which cpu_manager_state gives the CPUs in assigned.
// The container must run on exactly these. needsEntries says that the pod is Guaranteed and is known to get CPUs per container.
// In that case, the number of assigned CPUs must also equal the container's request.
func (c *comparison) compareExclusiveCPUs(pod string, ctr running.Container, assigned cpuset.CPUSet, needsEntries bool) {
	observed := c.cpusToReport(ctr, assigned)
	requested := c.requestedCPUs(pod, ctr)
	mismatch := Mismatch{Pod: pod, Container: ctr.Name, Recorded: assigned, Observed: observed,
		Requested: uint64(requested), Assigned: uint64(assigned.Size())}

	runsElsewhere := !observed.IsEmpty() && !observed.Equals(assigned)
	// An offline CPU keeps the kubelet from starting, and is reported as that.
	hasOfflineCPU := !c.online.IsEmpty() && !assigned.IsSubsetOf(c.online)
	if runsElsewhere && !hasOfflineCPU {
		_, mismatch.Victims = c.findIntrusion(pod, ctr.Name, observed)
		mismatch.OwnCpusetIsRight = ctr.CPUs.Equals(assigned)
		c.addMismatch(OtherCPUs, mismatch)
	}
	isPlatformPod := assigned.IsSubsetOf(c.PlatformCPUs) // StarlingX gives it the platform's CPUs, whatever it requests
	if needsEntries && requested != assigned.Size() && !isPlatformPod {
		c.addMismatch(OtherCPUCount, mismatch)
	}
}

// cpusToReport returns the cpuset to compare with a container's assigned CPUs. That is normally the one on which it can
// run. A wrongly configured cpuset takes precedence, because it is a mismatch whatever the kernel grants.
func (c *comparison) cpusToReport(ctr running.Container, assigned cpuset.CPUSet) cpuset.CPUSet {
	if configured := ctr.CPUs; !configured.IsEmpty() && !configured.Equals(assigned) {
		return configured
	}
	return c.actualCPUs(ctr)
}

// requestedCPUs returns how many whole CPUs a container requests, or 0 if its request is not a whole number. It prefers
// allocated_pods_state to the runtime's record, which a resize does not update.
func (c *comparison) requestedCPUs(pod string, ctr running.Container) int {
	if resources, listed := c.Allocated[pod].ContainerResources[ctr.Name]; listed {
		const needsLimit = false // a request without a recorded limit counts too
		return WholeCPUs(resources, needsLimit)
	}
	return ctr.Asked
}

// findIntrusion returns the CPUs among runsOn, a container's cpuset, that other containers have exclusively, and the UIDs
// of the pods that own them. If the container's pod has pod-level CPUs, the CPUs of its other containers do not count.
func (c *comparison) findIntrusion(pod, container string, runsOn cpuset.CPUSet) (intruded cpuset.CPUSet, pods []string) {
	var cpus []int
	hasPodLevelCPUs := c.CPU.PodEntries[pod] != ""
	for _, owner := range c.owners {
		mayUseCPU := owner.pod == pod && (owner.container == container || hasPodLevelCPUs)
		if runsOn.Contains(owner.cpu) && !mayUseCPU {
			cpus = append(cpus, owner.cpu)
			pods = append(pods, owner.pod)
		}
	}
	// c.owners is grouped by pod, so Compact removes all repeated UIDs without sorting.
	return cpuset.New(cpus...), slices.Compact(pods)
}

// compareMemory records a mismatch for each way in which a running container's memory differs from
// memory_manager_state. A container that is bound to other NUMA nodes than its entry names is a mismatch in any pod. A
// missing entry, or one of the wrong size, is a mismatch only if needsEntries says that the Static policy assigns
// memory to the pod's containers.
func (c *comparison) compareMemory(pod running.Pod, ctr running.Container, needsEntries bool) {
	entries := c.Memory.Entries[pod.UID]
	mismatch := Mismatch{Pod: pod.UID, Container: ctr.Name, Observed: ctr.EffectiveMems, Requested: ctr.Memory["memory"]}
	needsEntry := needsEntries && mismatch.Requested > 0 // an ephemeral container requests nothing
	if entries[ctr.Name] == nil {
		if needsEntry && !c.memoryEntryMayBePending(ctr) {
			c.addMismatch(NoMemoryEntry, mismatch)
		}
		return
	}
	mismatch.Recorded, mismatch.Assigned = nodesAndOrdinaryBytes(entries[ctr.Name])
	// An init container that started before the switch to the Static policy is not bound to NUMA nodes. ckpt fix gives it an
	// entry of zero bytes. Its pod need not be recreated, because the kubelet binds the pod's later containers.
	isInitFromBeforePolicy := mismatch.Assigned == 0 && len(ctr.NUMANodes) == 0
	// The kubelet sets cpuset.mems only when it creates a container, so there is nothing to wait for.
	if !mismatch.Observed.IsEmpty() && !mismatch.Observed.Equals(mismatch.Recorded) && !isInitFromBeforePolicy {
		c.addMismatch(OtherNUMANodes, mismatch)
	}
	allocated, isAllocated := c.Allocated[pod.UID].ContainerResources[ctr.Name]
	if isAllocated && MemoryOf(allocated)["memory"] == mismatch.Assigned {
		return // the two state files agree, so any difference in the runtime's record comes from a resize
	}
	tooMuch := mismatch.Assigned > mismatch.Requested
	tooLittle := mismatch.Assigned < mismatch.Requested && !mayBeInitializing(pod, entries)
	if needsEntry && (tooMuch || tooLittle) {
		c.addMismatch(OtherMemorySize, mismatch)
	}
}

// memoryEntryMayBePending reports whether the kubelet may be about to write a container's missing memory entry, because
// the state files have changed recently. No entry is on its way for a container that has existed for some time and was
// never bound to NUMA nodes.
func (c *comparison) memoryEntryMayBePending(ctr running.Container) bool {
	isOldAndUnbound := len(ctr.NUMANodes) == 0 && c.hadTimeToReconcile(ctr.Created)
	return !c.isSettled() && !isOldAndUnbound
}

// nodesAndOrdinaryBytes sums up a container's memory entry. The NUMA nodes are those of all blocks, but the bytes leave out
// hugepages.
func nodesAndOrdinaryBytes(blocks []kubelet.Block) (nodes cpuset.CPUSet, bytes uint64) {
	for _, block := range blocks {
		nodes = nodes.Union(cpuset.New(block.NUMAAffinity...))
		if block.Type == "memory" {
			bytes += block.Size
		}
	}
	return nodes, bytes
}

// mayBeInitializing reports whether a pod may still be running an init container, because some container among its
// entries is not running. The entry of an init container lacks the memory that later containers reuse, so it may look
// too small.
func mayBeInitializing(pod running.Pod, entries map[string][]kubelet.Block) bool {
	for name := range entries {
		if !slices.ContainsFunc(pod.Containers, func(c running.Container) bool { return c.Name == name && c.Runs }) {
			return true
		}
	}
	return false
}
