package holdings

import (
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// Kind says in which way a running container differs from the state files, such as by running on other CPUs.
type Kind int

// The kinds, with the fields of Mismatch that each sets.
const (
	OtherCPUs       Kind = iota // Recorded, Observed, Victims
	Intruder                    // Observed, Victims; Recorded are their CPUs on which it runs
	OtherNUMANodes              // Recorded, Observed
	NoCPUEntry                  // Requested
	NoMemoryEntry               // Requested
	OtherCPUCount               // Requested (0: not a whole number), Assigned
	OtherMemorySize             // Requested, Assigned
	NoDeviceFile                // DeviceFile
	BadClaim                    // none: package dradriver finds these
)

// Mismatch is one difference between a container and the state files.
type Mismatch struct {
	Kind                Kind
	Pod, Container      string
	Recorded, Observed  cpuset.CPUSet
	Victims             []string // pods on whose exclusive CPUs it runs
	Requested, Assigned uint64   // CPUs or bytes
	DeviceFile          string
}

// Compare returns the differences between the state files and the running containers: those of Guaranteed pods first,
// and missing device files last. It compares CPUs and memory only under the static policies, and skips containers that
// are just starting. online are the machine's CPUs, or empty if they are not known.
func Compare(rec Recorded, o *Observed, online cpuset.CPUSet) []Mismatch {
	if !o.HasRunningPods() {
		return nil
	}
	c := comparison{Recorded: rec, Observed: o, online: online}
	staticCPUs := rec.CPU != nil && rec.CPU.PolicyName == config.CPUPolicyStatic
	staticMemory := rec.Memory != nil && rec.Memory.PolicyName == config.MemoryPolicyStatic
	if staticCPUs {
		c.findOwners()
	}
	for i, pod := range slices.Concat(o.Pods, o.Shared) {
		guaranteed := i < len(o.Pods)
		needsEntries := guaranteed && !rec.RequestsUnknown && !rec.seemsPodLevel(pod.UID)
		for _, ctr := range pod.Containers {
			if !ctr.Runs || o.isJustStarting(ctr.Created) {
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
	online cpuset.CPUSet
	owners []owner
	found  []Mismatch
}

// owner is an exclusive CPU with the running container that it is assigned to.
type owner struct {
	cpu            int
	pod, container string
}

// seemsPodLevel reports whether a pod that is known to be Guaranteed has pod-level resources, so that its containers
// need no assignments of their own size. Kubelets up to 1.35 do not record such resources. There the only sign is that
// the containers' own requests and limits would not make the pod Guaranteed.
func (rec Recorded) seemsPodLevel(uid string) bool {
	r := rec.Allocated[uid]
	hasPodCPUs := rec.CPU != nil && rec.CPU.PodEntries[uid] != ""
	return r.PodLevelResources != nil || hasPodCPUs || !IsGuaranteed(r)
}

// exclusiveCPUs returns the CPUs that cpu_manager_state assigns to a container, or an empty set if it has no entry.
func (rec Recorded) exclusiveCPUs(pod, container string) cpuset.CPUSet {
	set, _ := cpulist.ParseSet(rec.CPU.Entries[pod][container]) // the file's own check reports a bad list
	return set
}

// findOwners records the exclusive CPUs of running containers, on which no other container should run.
//
// After a recent change of the state files, the kubelet may not have moved other containers off these CPUs yet. In that
// case it records only the CPUs that a container has had since its creation, if that was long enough ago.
func (c *comparison) findOwners() {
	for _, pod := range c.Pods {
		for _, ctr := range pod.Containers {
			if !ctr.Runs {
				continue
			}
			own := c.exclusiveCPUs(pod.UID, ctr.Name).Difference(c.PlatformCPUs)
			if c.isSettled() || (own.Equals(ctr.InitialCPUs) && c.hadTimeToReconcile(ctr.Created)) {
				for _, cpu := range own.List() {
					c.owners = append(c.owners, owner{cpu, pod.UID, ctr.Name})
				}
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

func (c *comparison) addMismatch(kind Kind, m Mismatch) {
	m.Kind = kind
	c.found = append(c.found, m)
}

// unchangedSinceCreation reports whether a container's assigned CPUs are the same as at its creation. If so, a recent
// change of cpu_manager_state was about other pods. requested is the container's request in whole CPUs, and
// needsEntries says whether the static policy assigns CPUs to its pod.
//
// The result is true if the container was created with exactly the assigned CPUs. For a container without assigned
// CPUs, it is true if the container is old enough, and was not created with exclusive CPUs.
func (c *comparison) unchangedSinceCreation(ctr running.Container, assigned cpuset.CPUSet, requested int, needsEntries bool) bool {
	if assigned.Equals(ctr.InitialCPUs) {
		return true
	}
	createdExclusive := needsEntries && requested != 0 && ctr.InitialCPUs.Size() == requested
	return assigned.IsEmpty() && !createdExclusive && c.hadTimeToReconcile(ctr.Created)
}

// compareCPUs records a mismatch for each way in which a running container's CPUs differ from cpu_manager_state, unless
// the kubelet may still be reconciling. A missing entry, or one of the wrong size, counts only if needsEntries says
// that the static policy assigns to the pod's containers.
func (c *comparison) compareCPUs(pod string, ctr running.Container, needsEntries bool) {
	assigned := c.exclusiveCPUs(pod, ctr.Name)
	asked := ctr.Asked
	if r, listed := c.Allocated[pod].ContainerResources[ctr.Name]; listed { // the runtime's record is not updated by a resize
		const needsLimit = false // a request without a recorded limit counts too
		asked = WholeCPUs(r, needsLimit)
	}
	m := Mismatch{Pod: pod, Container: ctr.Name, Recorded: assigned, Observed: c.actualCPUs(ctr),
		Requested: uint64(asked), Assigned: uint64(assigned.Size())}
	if !c.unchangedSinceCreation(ctr, assigned, asked, needsEntries) && !c.isSettled() {
		return
	}
	if assigned.IsEmpty() {
		m.Recorded, m.Victims = c.findIntrusion(m)
		if m.Victims != nil {
			c.addMismatch(Intruder, m)
		}
		if needsEntries && asked > 0 {
			c.addMismatch(NoCPUEntry, m)
		}
		return
	}
	// If the configured cpuset is wrong, report that one rather than the effective one.
	if !ctr.CPUs.IsEmpty() && !ctr.CPUs.Equals(assigned) {
		m.Observed = ctr.CPUs
	}
	runsElsewhere := !m.Observed.IsEmpty() && !m.Observed.Equals(assigned)
	// An offline CPU keeps the kubelet from starting, and is reported as that.
	hasOfflineCPU := !c.online.IsEmpty() && !assigned.IsSubsetOf(c.online)
	if runsElsewhere && !hasOfflineCPU {
		_, m.Victims = c.findIntrusion(m)
		c.addMismatch(OtherCPUs, m)
	}
	if needsEntries && asked != assigned.Size() && !assigned.IsSubsetOf(c.PlatformCPUs) {
		c.addMismatch(OtherCPUCount, m)
	}
}

// findIntrusion checks whether the container that m describes runs on exclusive CPUs of other containers. It returns
// those CPUs, and the UIDs of the pods that own them. If the container's pod has pod-level CPUs, the CPUs of its other
// containers do not count.
func (c *comparison) findIntrusion(m Mismatch) (intruded cpuset.CPUSet, pods []string) {
	var cpus []int
	for _, o := range c.owners {
		if !m.Observed.Contains(o.cpu) {
			continue
		}
		// Containers of one pod may share the pod-level CPUs.
		if o.pod != m.Pod || (o.container != m.Container && c.CPU.PodEntries[m.Pod] == "") {
			cpus = append(cpus, o.cpu)
			pods = append(pods, o.pod)
		}
	}
	return cpuset.New(cpus...), slices.Compact(pods)
}

// compareMemory records a mismatch if a running container has other NUMA nodes than its entry in memory_manager_state.
// A missing entry, or one of the wrong size, counts only if needsEntries says that the Static policy assigns to the
// pod's containers.
//
// A missing entry is not reported while the kubelet may still be writing it. A size is accepted if it matches
// allocated_pods_state, and a smaller one also while an init container may be running.
func (c *comparison) compareMemory(pod running.Pod, ctr running.Container, needsEntries bool) {
	entries := c.Memory.Entries[pod.UID]
	m := Mismatch{Pod: pod.UID, Container: ctr.Name, Observed: ctr.EffectiveMems, Requested: ctr.Memory["memory"]}
	if entries[ctr.Name] == nil {
		entryIsDue := c.isSettled() || (len(ctr.NUMANodes) == 0 && c.hadTimeToReconcile(ctr.Created))
		if needsEntries && m.Requested > 0 && entryIsDue { // an ephemeral container requests nothing
			c.addMismatch(NoMemoryEntry, m)
		}
		return
	}
	for _, b := range entries[ctr.Name] {
		m.Recorded = m.Recorded.Union(cpuset.New(b.NUMAAffinity...))
		if b.Type == "memory" {
			m.Assigned += b.Size
		}
	}
	// The kubelet sets cpuset.mems only when it creates a container, so there is nothing to wait for.
	if !m.Observed.IsEmpty() && !m.Observed.Equals(m.Recorded) {
		c.addMismatch(OtherNUMANodes, m)
	}
	if r, listed := c.Allocated[pod.UID].ContainerResources[ctr.Name]; listed && MemoryOf(r)["memory"] == m.Assigned {
		return // both state files reflect a resize
	}
	tooLittle := m.Assigned < m.Requested && !mayBeInitializing(pod, entries)
	if needsEntries && m.Requested > 0 && (m.Assigned > m.Requested || tooLittle) {
		c.addMismatch(OtherMemorySize, m)
	}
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
