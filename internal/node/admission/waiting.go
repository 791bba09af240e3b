package admission

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// WaitingPod is a Guaranteed pod with containers that are not running but need entries in cpu_manager_state or
// memory_manager_state. The kubelet creates the entries of all containers when it admits a pod, so a file that is
// rebuilt from running containers alone would be incomplete.
type WaitingPod struct {
	UID        string
	containers []waitingContainer // in the order in which they start
	// mayHaveUnlisted is set if the pod may have containers of any role that no source lists. mayHaveUnlistedInit is
	// set if only init containers can be missing.
	mayHaveUnlisted, mayHaveUnlistedInit bool
	// lostCPUs and lostMemory are set if the manager's policy is static, but there is no intact state file with that
	// policy.
	lostCPUs, lostMemory bool
	minMilliCPU          int64 // a lower bound for the pod's CPU request, from the weight of its cgroup
}

// waitingContainer is a container of a WaitingPod, with its requests and the entries that it needs.
type waitingContainer struct {
	name          string
	init, started bool
	// cpus is the number of exclusive CPUs, and memory the request; zero if unknown.
	cpus   int
	memory amounts
	// needsCPUs and needsMemory are set if the container needs, or may need, an entry in that file.
	needsCPUs, needsMemory bool
	numaNodes              []int // the NUMA nodes of its memory, according to the runtime's record
}

// ReadsUnstartedAsZero reports whether the selected release reads a container's requests from its status, which is
// empty until the container starts. If such a container has no entry, it gets no exclusive CPUs, and the memory manager
// rejects its pod. The input must select exactly one release.
func ReadsUnstartedAsZero(in *startup.Input) bool {
	return rulesOf(in.Releases[0], "").readsStatus && in.RecordsAllocations()
}

// WaitingPods returns the pods that need CPU or memory entries for containers that are not running. It ignores damaged
// state files, and returns nil if no pods are running. The input must select exactly one release.
func WaitingPods(in *startup.Input) (pods []WaitingPod) {
	if !in.Running.HasRunningPods() {
		return nil
	}
	f := newWaitingFinder(in)
	for _, p := range f.input.Inventory().Pods {
		terminating := p.Spec != nil && p.Spec.Terminating
		if !f.wasAdmitted(p) || terminating || !f.getsContainerEntries(p) {
			continue
		}
		if w := f.describePod(p); w.mayNeedEntries() {
			pods = append(pods, w)
		}
	}
	return pods
}

// mayNeedEntries reports whether the pod may need entries in the CPU or memory state file for containers that are not
// running. That is so if a known container needs one, or if the pod may have containers that no file lists.
func (w *WaitingPod) mayNeedEntries() bool {
	needsEntry := func(c waitingContainer) bool { return c.needsCPUs || c.needsMemory }
	return w.mayHaveUnlisted || w.mayHaveUnlistedInit || slices.ContainsFunc(w.containers, needsEntry)
}

// hasLostContainerList reports whether the node seems to have had an allocated_pods_state. If so, a pod that the file
// does not list must have been lost from it. A node that was just upgraded from 1.32 never had the file.
//
// The node had the file if it or actuated_pods_state exists. The same is assumed if cpu_manager_state is missing too,
// because someone has then deleted all state files.
func hasLostContainerList(in *startup.Input) bool {
	return !in.IsMissing(startup.AllocatedPods) || !in.IsMissing(startup.ActuatedPods) || in.IsMissing(startup.CPUManagerState)
}

// waitingFinder decides which entries the pods of a node need and lack.
type waitingFinder struct {
	rules
	settings
	input       *startup.Input
	readsZero   bool // the result of ReadsUnstartedAsZero
	recordsInit bool // allocated_pods_state lists init containers like all others
	listLost    bool // a pod that allocated_pods_state does not list was once in it
	// The entries are those of intact files of the static policies.
	hasCPUFile, hasMemoryFile bool
	cpuEntries                map[string]map[string]string
	memoryEntries             kubelet.ContainerMemory
}

// newWaitingFinder returns a finder that sees only the intact state files of the input.
func newWaitingFinder(in *startup.Input) *waitingFinder {
	intact := *in
	intact.Files = maps.Clone(in.Files)
	maps.DeleteFunc(intact.Files, func(name string, _ []byte) bool { return in.IntactContent(name) == nil })

	release := in.Releases[0]
	f := &waitingFinder{
		rules:       rulesOf(release, ""),
		settings:    settingsOf(in, release),
		input:       &intact,
		readsZero:   ReadsUnstartedAsZero(in),
		recordsInit: !intact.Inventory().InitUnlisted,
		listLost:    hasLostContainerList(in),
	}
	if st := intact.CPUState(); st != nil && st.PolicyName == config.CPUPolicyStatic {
		f.hasCPUFile = true
		f.cpuEntries = st.Entries
	}
	if st := intact.MemoryState(); st != nil && st.PolicyName == config.MemoryPolicyStatic {
		f.hasMemoryFile = true
		f.memoryEntries = st.Entries
	}
	return f
}

// wasAdmitted reports whether an earlier kubelet admitted the pod, and the next kubelet will see it again with the same
// containers.
//
// A pod that waits to start, for example for the network, has no cgroup. It counts only if it is not a static pod, none
// of its containers has started, and this release cannot create its entries. Such a release reads the requests of
// unstarted containers as zero (f.readsZero).
func (f *waitingFinder) wasAdmitted(p *inventory.Pod) bool {
	if p.AwaitsStart {
		hasStarted := func(c inventory.Container) bool { return c.State != inventory.NotStarted }
		return f.readsZero && !p.IsStatic() && !slices.ContainsFunc(p.Containers, hasStarted)
	}
	return p.Presence == inventory.Exists && !p.LacksManifest && p.ManifestState() != inventory.Edited
}

// getsContainerEntries reports whether the CPU and memory managers create an entry for each container of a pod. They do
// that for a Guaranteed pod. With pod-level resources, they may instead skip the pod, or assign to it as a whole.
func (f *waitingFinder) getsContainerEntries(p *inventory.Pod) bool {
	classUnknown := p.AwaitsStart && len(p.Containers) == 0
	if !p.IsGuaranteed() && !classUnknown {
		return false
	}
	// If its containers do not make it Guaranteed, pod-level resources must, even if none are recorded.
	hasPodLevel := p.PodLevel != nil || !holdings.IsGuaranteed(p.Allocated)
	assignedAsWhole := hasPodLevel && f.podManagersGate && f.podScope
	skipped := hasPodLevel && !f.podManagersGate && f.skipsPodLevel
	return !assignedAsWhole && !skipped
}

// describePod returns the pod's containers, except debug containers, with the entries that they need.
// Without a spec, it also guesses their order, and whether the pod has more than are known.
//
// A debug container is one that requests nothing, or an unstarted one that a complete entry in allocated_pods_state
// omits.
func (f *waitingFinder) describePod(p *inventory.Pod) WaitingPod {
	w := WaitingPod{UID: p.UID, lostCPUs: f.staticCPUs && !f.hasCPUFile, lostMemory: f.staticMemory && !f.hasMemoryFile}
	if p.Observed != nil {
		w.minMilliCPU = p.Observed.MinMilliCPU
	}
	for _, c := range p.Containers {
		requestsNothing := c.Resources != nil && len(c.Resources.Requests) == 0
		missingFromFullList := c.Resources == nil && p.IsAllocated() && f.recordsInit
		isDebug := requestsNothing || (missingFromFullList && isUnstarted(c))
		if !isDebug {
			w.containers = append(w.containers, f.describeContainer(p, c))
		}
	}
	if p.Spec != nil {
		return w
	}
	slices.SortStableFunc(w.containers, func(a, b waitingContainer) int {
		return cmp.Or(sorted.TrueFirst(a.started, b.started), sorted.TrueFirst(a.init, b.init))
	})
	// Decide whether the pod may have containers that no file lists.
	switch {
	case f.memoryEntries[p.UID] != nil: // these name every container that has yet to start
	case !w.lostCPUs && !w.lostMemory: // no entry is lost
	case p.IsAllocated(): // allocated_pods_state lists the pod, but older releases leave out its init containers
		w.mayHaveUnlistedInit = !f.recordsInit && slices.ContainsFunc(p.Containers, isUnstarted)
	default:
		w.mayHaveUnlisted = (f.readsZero && f.listLost) || p.AwaitsStart || f.showsUnlistedContainers(p)
	}
	return w
}

// isUnstarted reports whether a container has not started, or does not run for an unknown reason.
func isUnstarted(c inventory.Container) bool {
	return c.State == inventory.NotStarted || c.State == inventory.NotRunning
}

// isActive reports whether a container runs, or waits to be restarted.
func isActive(c inventory.Container) bool {
	return c.State == inventory.Running || c.State == inventory.BetweenRestarts
}

// describeContainer returns what a container requests, and whether it needs a CPU or memory entry although it does not
// run. Without recorded resources, the requests come from its old entries or from the runtime.
//
// An unstarted container needs entries if the file is lost, if it had them, or if the kubelet would never make them. A
// completed app container needs its memory entry if that file is lost. A container that is not Guaranteed needs none.
func (f *waitingFinder) describeContainer(p *inventory.Pod, c inventory.Container) waitingContainer {
	role := f.provenRole(p, c)
	w := waitingContainer{name: c.Name, init: role == inventory.Init, started: !isUnstarted(c), numaNodes: c.Observed.NUMANodes, memory: amounts{}}
	cpuEntry, hadCPUs := f.cpuEntries[p.UID][c.Name]
	memoryEntry, hadMemory := f.memoryEntries[p.UID][c.Name]
	cpusKnown := true
	switch {
	case c.Resources != nil && !isGuaranteed(*c.Resources):
		return w
	case c.Resources != nil:
		const needsLimit = true // a request counts only if it has an equal limit
		w.cpus = holdings.WholeCPUs(*c.Resources, needsLimit)
		w.memory = amountsOf(c.Resources.Requests).memoryOnly()
	default:
		w.cpus = cmp.Or(len(cpulist.Of(cpuEntry)), c.Observed.Asked)
		cpusKnown = f.hasCPUFile // in an intact file, no entry means no exclusive CPUs
		if memoryEntry == nil {
			memoryEntry = holdings.Blocks(c.Observed)
		}
		w.memory = amounts(inventory.SizesOf(memoryEntry))
	}
	// A kubelet releases the memory of init containers only.
	keepsMemory := c.State == inventory.Completed && role == inventory.App && len(c.Observed.NUMANodes) > 0
	if w.started {
		w.needsMemory = f.staticMemory && keepsMemory && !f.hasMemoryFile
		return w
	}
	// A release that reads the request as zero never makes a missing entry by itself.
	neededEvenIfAbsent := f.readsZero && f.mustBeListed(p)
	mayBeExclusive := w.cpus > 0 || !cpusKnown
	w.needsCPUs = f.staticCPUs && mayBeExclusive && (!f.hasCPUFile || hadCPUs || neededEvenIfAbsent)
	w.needsMemory = f.staticMemory && (!f.hasMemoryFile || hadMemory || neededEvenIfAbsent)
	return w
}

// mustBeListed reports whether the intact CPU and memory state files have to list a pod. They need not list it while a
// running kubelet may be admitting or removing pods, or if the managers may have skipped it because of unrecorded
// pod-level resources.
func (f *waitingFinder) mustBeListed(p *inventory.Pod) bool {
	hasEntries := f.cpuEntries[p.UID] != nil || f.memoryEntries[p.UID] != nil
	getsEntries := (f.staticCPUs && !f.hasCPUFile) || (f.staticMemory && !f.hasMemoryFile) // when the lost file is rebuilt
	mayHavePodLevel := f.podLevelGate && f.skipsPodLevel && !f.recordsPodLevel && p.Spec == nil
	mayBeSkipped := mayHavePodLevel && !hasEntries && !getsEntries
	return !mayBeSkipped && !f.input.Running.MayBeChanging()
}

// provenRole returns the role of a container, such as init or app, if the pod's spec, the state files or the
// container's state prove it. Otherwise it returns RoleUnknown.
//
// It is stricter than the inventory's guess because new entries let later containers reuse the CPUs and memory of an
// init container. A wrong guess would give two running containers the same CPUs.
func (f *waitingFinder) provenRole(p *inventory.Pod, c inventory.Container) inventory.Role {
	_, listed := p.Allocated.ContainerResources[c.Name]
	switch {
	case p.Spec != nil:
		return c.Role
	case !listed && p.IsAllocated(): // older releases leave out init containers
		return inventory.Init
	case listed && !f.recordsInit:
		return inventory.App
	case c.State == inventory.Completed, f.isMemoryReused(p, c), isActive(c) && mustRunInTurn(p):
		return inventory.Init
	}
	return inventory.RoleUnknown
}

// isMemoryReused reports whether a container's memory entry has zero bytes, which shows that it is an init container
// whose memory a later one has taken over.
func (f *waitingFinder) isMemoryReused(p *inventory.Pod, c inventory.Container) bool {
	return slices.ContainsFunc(f.memoryEntries[p.UID][c.Name], func(b kubelet.Block) bool {
		return b.Type == memory && b.Size == 0
	})
}

// mustRunInTurn reports whether a pod's two remaining containers must run one after the other, so that the first is an
// init container. That is so if exactly two have not completed, one of them is unstarted, and together they request
// more CPU than the weight of the pod's cgroup allows.
func mustRunInTurn(p *inventory.Pod) bool {
	left := slices.DeleteFunc(slices.Clone(p.Containers), func(c inventory.Container) bool { return c.State == inventory.Completed })
	if len(left) != 2 || !slices.ContainsFunc(left, isUnstarted) || left[0].Resources == nil || left[1].Resources == nil {
		return false
	}
	together := amountsOf(left[0].Resources.Requests)[cpu] + amountsOf(left[1].Resources.Requests)[cpu]
	return p.Observed != nil && p.Observed.MaxMilliCPU > 0 && together > p.Observed.MaxMilliCPU
}

// showsUnlistedContainers reports whether a pod seems to have more containers than are known. The signs are that no
// known container is active, or that the weight of the pod's cgroup shows a larger CPU request than theirs.
//
// If some containers request a fraction of a CPU, their sum is not known. The weight then counts only if
// cpu_manager_state is lost, and there are exclusive CPUs that no known container has.
func (f *waitingFinder) showsUnlistedContainers(p *inventory.Pod) bool {
	if p.Observed.Unknown != "" { // that is reported as an ambiguity already
		return false
	}
	if !slices.ContainsFunc(p.Containers, isActive) {
		return true
	}
	var knownMilliCPU int64 // of the containers that request whole CPUs
	hasFractions := false
	for _, c := range p.Containers {
		knownMilliCPU += int64(c.Observed.Asked) * 1000
		hasFractions = hasFractions || c.Observed.Asked == 0
	}
	if !hasFractions {
		return p.Observed.MinMilliCPU > knownMilliCPU
	}
	weightUnknown := p.Observed.MaxMilliCPU == 0
	mayHaveMoreCPUs := p.Observed.MaxMilliCPU >= knownMilliCPU+1000 || (weightUnknown && knownMilliCPU == 0)
	return mayHaveMoreCPUs && !f.hasCPUFile && !f.strandedCPUs().IsEmpty()
}

// strandedCPUs returns the CPUs that are outside the shared pool, although no known container has them.
func (f *waitingFinder) strandedCPUs() cpuset.CPUSet {
	if inferred := f.input.InferAssignments(); inferred != nil {
		return inferred.Stranded()
	}
	return cpuset.New()
}

// Lacks checks whether the decoded content of a CPU or memory state file has all entries that the pod needs. It returns
// why an entry is or may be missing, or "" if all are there. If the node's own CPU file was lost, an entry with the
// wrong number of CPUs counts as missing.
func (w *WaitingPod) Lacks(content any) (why string) {
	var lost bool
	var lacks func(waitingContainer) bool
	switch st := content.(type) {
	case *kubelet.CPUState:
		lost = w.lostCPUs
		lacks = func(c waitingContainer) bool {
			have := len(cpulist.Of(st.Entries[w.UID][c.name]))
			damaged := lost && c.cpus > 0 && have != c.cpus
			return c.needsCPUs && (have == 0 || damaged)
		}
	case *kubelet.MemoryState:
		lost = w.lostMemory
		lacks = func(c waitingContainer) bool { return c.needsMemory && st.Entries[w.UID][c.name] == nil }
	default:
		return ""
	}
	if i := slices.IndexFunc(w.containers, lacks); i >= 0 {
		return "container " + w.containers[i].name + " is not running, and its request is not known"
	}
	if lost && w.mayHaveUnlisted {
		return "the pod may have containers that have not started yet, and no file on the node lists them"
	}
	return ""
}

// Accepts reports whether memory blocks that were recovered from a damaged file are a plausible entry for one of the
// pod's containers. The container must need an entry, and the blocks must include ordinary memory and match its request
// if that is known.
func (w *WaitingPod) Accepts(container string, blocks []kubelet.Block) bool {
	sizes := inventory.SizesOf(blocks)
	return sizes[memory] > 0 && slices.ContainsFunc(w.containers, func(c waitingContainer) bool {
		return c.name == container && c.needsMemory && (len(c.memory) == 0 || maps.Equal(c.memory, sizes))
	})
}
