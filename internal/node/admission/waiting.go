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
	// cpuFileLost and memoryFileLost are set if the manager's policy is static, but there is no intact state file with that
	// policy.
	cpuFileLost, memoryFileLost bool
	minMilliCPU                 int64 // a lower bound for the pod's CPU request, from the weight of its cgroup
}

// waitingContainer is a container of a WaitingPod, with its requests and the entries that it needs.
type waitingContainer struct {
	name    string
	init    bool // it is proven to be an init container; see provenRole
	started bool // false also if it does not run for an unknown reason; see IsUnstarted
	// cpus is the number of exclusive CPUs that it requests, and memory its request for each type of memory. They are zero
	// or empty if the request is unknown, or if the container is not Guaranteed.
	cpus   int
	memory amounts
	// needsCPUs and needsMemory are set if the container needs, or may need, an entry in the CPU or the memory state file.
	needsCPUs, needsMemory bool
	numaNodes              []int // the NUMA nodes of its memory, according to the runtime's record
}

// ReadsUnstartedAsZero reports whether the selected release sees requests of zero for a container that has not started.
// The input must select exactly one release.
//
// With in-place resize on, releases before 1.35 read a container's requests from the pod's status, which has none until
// the container starts. That does harm if the state files have no entry for the container: it then gets no exclusive
// CPUs, and the memory manager rejects its pod.
func ReadsUnstartedAsZero(in *startup.Input) bool {
	return rulesOf(in.Releases[0], "").readsStatus && in.RecordsAllocations()
}

// WaitingPods returns the pods that need CPU or memory entries for containers that are not running. It ignores damaged
// state files, and returns nil if no pods are running. A pod that is being deleted is left out, because the kubelet starts
// none of its containers. The input must select exactly one release.
func WaitingPods(in *startup.Input) (pods []WaitingPod) {
	if !in.Running.HasRunningPods() {
		return nil
	}
	f := newWaitingFinder(in)
	for _, p := range f.input.Inventory().Pods {
		terminating := p.Spec != nil && p.Spec.Terminating
		if !f.dependsOnStoredEntries(p) || terminating || !f.getsContainerEntries(p) {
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

// hasHadAllocatedPods reports whether the node seems to have allocated_pods_state, or to have had it earlier. If so, a
// pod that the file does not list has been lost from it. A node that was just upgraded from 1.32 never had the file.
func hasHadAllocatedPods(in *startup.Input) bool {
	if !in.IsMissing(startup.AllocatedPods) || !in.IsMissing(startup.ActuatedPods) {
		return true // the kubelet writes both of these files
	}
	// If cpu_manager_state is missing too, someone has probably deleted all state files.
	return in.IsMissing(startup.CPUManagerState)
}

// waitingFinder decides which entries the pods of a node need and lack.
type waitingFinder struct {
	rules
	settings
	input                *startup.Input
	readsUnstartedAsZero bool // the result of ReadsUnstartedAsZero
	listsInitContainers  bool // allocated_pods_state lists init containers like all others
	hadAllocatedPods     bool // the node has or probably had allocated_pods_state, so a pod that it lacks counts as lost from it
	// hasCPUFile and hasMemoryFile are set if that state file is intact and has the static policy. Only then are its entries
	// in cpuEntries or memoryEntries, by pod UID and container name.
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
		rules:                rulesOf(release, ""),
		settings:             settingsOf(in, release),
		input:                &intact,
		readsUnstartedAsZero: ReadsUnstartedAsZero(in),
		listsInitContainers:  !intact.Inventory().InitUnlisted,
		hadAllocatedPods:     hasHadAllocatedPods(in),
	}
	if st := intact.CPUState(); st != nil && st.PolicyName == config.CPUPolicyStatic {
		f.hasCPUFile = true
		f.cpuEntries = st.Entries
	}
	if st := intact.MemoryState(); st != nil && st.PolicyName == config.MemoryPolicyStatic {
		f.hasMemoryFile = true
		f.memoryEntries = st.Entries
	}
	if f.isAnyFileLost() && f.readsUnstartedAsZero {
		intact.Running = in.Running.WithWaiting(neverStartedPods(&intact))
	}
	return f
}

func (f *waitingFinder) isAnyFileLost() bool {
	return (f.staticCPUs && !f.hasCPUFile) || (f.staticMemory && !f.hasMemoryFile)
}

// neverStartedPods returns the pods that look as if they were gone, but may be waiting for the network. The kubelet has admitted
// them, and actuated_pods_state has no container of theirs.
//
// A deleted pod can look the same on a healthy node, so this sign only serves to rebuild a lost file. An entry for a deleted pod
// stays just until the kubelet has reached the API server.
func neverStartedPods(in *startup.Input) (uids []string) {
	if in.Specs.Listed || in.IntactContent(startup.ActuatedPods) == nil {
		return nil
	}
	for _, p := range in.Inventory().Pods {
		if p.Presence == inventory.Gone && p.IsAllocated() && p.Actuated.ContainerResources == nil && !p.IsStatic() {
			uids = append(uids, p.UID)
		}
	}
	return uids
}

// dependsOnStoredEntries reports whether the next kubelet must find the pod's entries in the CPU and memory state
// files. Normally that is so for a pod that an earlier kubelet admitted, and that comes back under the same UID.
//
// A pod that waits to start, for example for the network, normally needs no stored entries, because the next kubelet
// creates them. But some releases read such a pod's requests as zero, from its empty status, and so assign it no CPUs or
// memory. With those releases, the pod does depend on stored entries.
func (f *waitingFinder) dependsOnStoredEntries(p *inventory.Pod) bool {
	if !p.AwaitsStart {
		losesUID := p.LacksManifest || p.ManifestState() == inventory.Edited // a static pod that is stopped or replaced
		return p.Presence == inventory.Exists && !losesUID
	}
	if !f.readsUnstartedAsZero || p.IsStatic() { // the requests of a static pod are never read from a status
		return false
	}
	mayHaveStarted := func(c inventory.Container) bool { return c.State != inventory.NotStarted }
	statusIsEmpty := !slices.ContainsFunc(p.Containers, mayHaveStarted)
	return statusIsEmpty
}

// getsContainerEntries reports whether the CPU and memory managers create an entry for each container of a pod. They do
// that for a Guaranteed pod. With pod-level resources, they may instead skip the pod, or assign to it as a whole.
func (f *waitingFinder) getsContainerEntries(p *inventory.Pod) bool {
	// Nothing shows the QoS class of a pod that has neither a cgroup nor known containers, so it is treated as Guaranteed.
	qosClassUnknown := p.AwaitsStart && len(p.Containers) == 0
	if !p.IsGuaranteed() && !qosClassUnknown {
		return false
	}
	// If the containers' recorded resources do not make the pod Guaranteed, pod-level resources must have done so, even if no
	// file records them. IsGuaranteed is true for an empty record, so a pod without a record does not show this sign.
	containersDoNotQualify := !holdings.IsGuaranteed(p.Allocated)
	hasPodLevel := p.PodLevel != nil || containersDoNotQualify
	assignedAsWhole := hasPodLevel && f.podManagersGate && f.podScope
	skipped := hasPodLevel && !f.podManagersGate && f.skipsPodLevel
	return !assignedAsWhole && !skipped
}

// describePod returns the pod's containers, except debug containers, with the CPU and memory entries that they need. If
// the pod's spec is not known, it also guesses their order, and whether the pod has more containers than are known.
func (f *waitingFinder) describePod(p *inventory.Pod) WaitingPod {
	w := WaitingPod{UID: p.UID, cpuFileLost: f.staticCPUs && !f.hasCPUFile, memoryFileLost: f.staticMemory && !f.hasMemoryFile}
	if p.Observed != nil {
		w.minMilliCPU = p.Observed.MinMilliCPU
	}
	for _, c := range p.Containers {
		if !f.isDebugContainer(p, c) {
			w.containers = append(w.containers, f.describeContainer(p, c))
		}
	}
	if p.Spec != nil {
		return w
	}
	// Put the started containers before the unstarted ones. Within each of these two groups, init containers come first.
	slices.SortStableFunc(w.containers, func(a, b waitingContainer) int {
		return cmp.Or(sorted.TrueFirst(a.started, b.started), sorted.TrueFirst(a.init, b.init))
	})
	if w.cpuFileLost || w.memoryFileLost { // unknown containers matter only if their entries may have been lost
		w.mayHaveUnlisted, w.mayHaveUnlistedInit = f.guessUnlistedContainers(p)
	}
	return w
}

// guessUnlistedContainers reports whether a pod without a known spec may have containers that no state file lists. anyRole
// is true if containers of any role may be missing, and onlyInit if only init containers may be.
func (f *waitingFinder) guessUnlistedContainers(p *inventory.Pod) (anyRole, onlyInit bool) {
	if f.memoryEntries[p.UID] != nil { // the memory entries name every container that has yet to start
		return false, false
	}
	if p.IsAllocated() { // allocated_pods_state lists the pod, but older releases leave out its init containers
		onlyInit = !f.listsInitContainers && slices.ContainsFunc(p.Containers, inventory.Container.IsUnstarted)
		return false, onlyInit
	}
	// If the pod was lost from allocated_pods_state, it may have an unstarted container that nothing on the node names. A
	// release that reads such a container's requests as zero would leave it without CPUs and memory. To be safe, assume that
	// the pod has such a container.
	if f.hadAllocatedPods && f.readsUnstartedAsZero {
		return true, false
	}
	anyRole = p.AwaitsStart || f.showsUnlistedContainers(p)
	return anyRole, false
}

// isDebugContainer reports whether a container of the Guaranteed pod p seems to be an ephemeral container, such as kubectl debug
// adds. There are two signs:
//   - Its resources are recorded, and it requests nothing. A regular container of a Guaranteed pod has requests, unless the pod
//     has pod-level resources. Mistaking that one for a debug container is harmless, since it gets no exclusive CPUs or memory.
//   - It has not started, and allocated_pods_state omits it although that file lists all regular containers of the pod.
func (f *waitingFinder) isDebugContainer(p *inventory.Pod, c inventory.Container) bool {
	if c.Resources != nil {
		return len(c.Resources.Requests) == 0
	}
	// allocated_pods_state omits the container. Otherwise c.Resources would have been taken from there.
	entryIsComplete := p.IsAllocated() && f.listsInitContainers
	return entryIsComplete && c.IsUnstarted()
}

// isActive reports whether a container runs, or waits to be restarted.
func isActive(c inventory.Container) bool {
	return c.State == inventory.Running || c.State == inventory.BetweenRestarts
}

// describeContainer returns what a container requests, and which CPU and memory entries have to be provided for it:
//   - A container that is not Guaranteed needs none.
//   - A container that has not started may need both, because the kubelet creates all entries when it admits a pod.
//   - A container that has started needs only a memory entry, and only if it is a completed app container whose entry is lost.
func (f *waitingFinder) describeContainer(p *inventory.Pod, c inventory.Container) waitingContainer {
	role := f.provenRole(p, c)
	w := waitingContainer{name: c.Name, init: role == inventory.Init, started: !c.IsUnstarted(), numaNodes: c.Observed.NUMANodes}
	if c.Resources != nil && !isGuaranteed(*c.Resources) {
		return w
	}
	w.cpus, w.memory = f.requestsOf(p, c)
	if w.started {
		// A completed app container keeps its memory, because the kubelet releases only that of init containers.
		keepsMemory := c.State == inventory.Completed && role == inventory.App && len(c.Observed.NUMANodes) > 0
		w.needsMemory = f.staticMemory && keepsMemory && !f.hasMemoryFile
		return w
	}

	// The container has not started. It needs an entry in a state file in each of these cases:
	//   - The file is lost, so the rebuilt file must have the entry.
	//   - The file has the entry, so a repair must keep it.
	//   - The file should have the entry but lacks it (mustBeListed), and the kubelet would never create it, because it reads
	//     the requests as zero.
	neverCreated := f.readsUnstartedAsZero && f.mustBeListed(p)
	_, hasCPUEntry := f.cpuEntries[p.UID][c.Name]
	_, hasMemoryEntry := f.memoryEntries[p.UID][c.Name]
	cpusKnown := c.Resources != nil || f.hasCPUFile // in an intact file, no entry means no exclusive CPUs
	mayHaveExclusiveCPUs := f.staticCPUs && (w.cpus > 0 || !cpusKnown)
	w.needsCPUs = mayHaveExclusiveCPUs && (!f.hasCPUFile || hasCPUEntry || neverCreated)
	w.needsMemory = f.staticMemory && (!f.hasMemoryFile || hasMemoryEntry || neverCreated)
	return w
}

// requestsOf returns how many exclusive CPUs a container requests, and how much of each type of memory. If its resources
// are not recorded, the amounts come from its entries in the state files, or else from the container runtime. An unknown
// amount is zero.
func (f *waitingFinder) requestsOf(p *inventory.Pod, c inventory.Container) (cpus int, memorySizes amounts) {
	if c.Resources != nil {
		const needsLimit = true // a request counts only if it has an equal limit
		return holdings.WholeCPUs(*c.Resources, needsLimit), amountsOf(c.Resources.Requests).memoryOnly()
	}
	cpus = len(cpulist.Of(f.cpuEntries[p.UID][c.Name]))
	if cpus == 0 {
		cpus = c.Observed.Asked
	}
	memoryBlocks := f.memoryEntries[p.UID][c.Name]
	if memoryBlocks == nil {
		memoryBlocks = holdings.Blocks(c.Observed)
	}
	return cpus, amounts(inventory.SizesOf(memoryBlocks))
}

// mustBeListed reports whether the intact CPU and memory state files have to list a Guaranteed pod. Normally they do.
// There are two exceptions:
//   - The managers may have skipped the pod because of pod-level resources that no file records.
//   - A running kubelet may be admitting or removing pods right now.
func (f *waitingFinder) mustBeListed(p *inventory.Pod) bool {
	if f.input.Running.MayBeChanging() {
		return false
	}
	if hasEntries := f.cpuEntries[p.UID] != nil || f.memoryEntries[p.UID] != nil; hasEntries {
		return true // the managers have not skipped the pod
	}
	// The pod's entries may have been in a file that is lost, so their absence is no sign that the pod was skipped. The pod
	// will get entries when that file is rebuilt.
	if f.isAnyFileLost() {
		return true
	}
	mayHaveHiddenPodLevel := f.podLevelGate && !f.recordsPodLevel && p.Spec == nil
	mayBeSkipped := f.skipsPodLevel && mayHaveHiddenPodLevel
	return !mayBeSkipped
}

// showsUnlistedContainers reports whether a pod seems to have more containers than are known. There are three signs:
//   - No known container runs or waits to restart, so the pod is probably about to start another one.
//   - The pod's cgroup was made for more than the known containers.
//   - The CPU weight of the pod's cgroup stands for a larger CPU request than the known containers have together.
func (f *waitingFinder) showsUnlistedContainers(p *inventory.Pod) bool {
	if p.Observed.Unknown != "" { // the containers could not be read, which is reported separately
		return false
	}
	if !slices.ContainsFunc(p.Containers, isActive) || f.mayAssignToUnseen(p) {
		return true
	}
	var knownMilliCPU int64
	allRequestWholeCPUs := true
	for _, c := range p.Containers {
		wholeCPUs := c.Observed.Asked // 0 unless the container requests whole CPUs
		knownMilliCPU += int64(wholeCPUs) * 1000
		if wholeCPUs == 0 {
			allRequestWholeCPUs = false
		}
	}
	if allRequestWholeCPUs {
		return p.Observed.MinMilliCPU > knownMilliCPU
	}
	// Some requests are not whole CPUs, so their sum is not known, and the weight alone proves nothing. More evidence is
	// needed: cpu_manager_state is lost, and some CPUs are outside the shared pool although no known container has them.
	// Those CPUs may belong to an unlisted container of this pod, if the pod's weight leaves room for one. If the weight is
	// unknown, the pod is suspected only if none of its known containers requests whole CPUs.
	weightUnknown := p.Observed.MaxMilliCPU == 0
	weightAllowsAnotherCPU := p.Observed.MaxMilliCPU >= knownMilliCPU+1000
	noneRequestsWholeCPUs := knownMilliCPU == 0
	mayHaveMoreCPUs := weightAllowsAnotherCPU || (weightUnknown && noneRequestsWholeCPUs)
	return mayHaveMoreCPUs && !f.hasCPUFile && !f.strandedCPUs().IsEmpty()
}

// mayAssignToUnseen reports whether a pod seems to have unknown containers, to which a static policy may assign CPUs or memory.
func (s settings) mayAssignToUnseen(p *inventory.Pod) bool {
	return p.OutgrowsContainers() && (s.staticMemory || (s.staticCPUs && p.Observed.MaxMilliCPU >= 1000))
}

// strandedCPUs returns the CPUs that are outside the shared pool, although no known container has them.
func (f *waitingFinder) strandedCPUs() cpuset.CPUSet {
	if inferred := f.input.InferAssignments(); inferred != nil {
		return inferred.Stranded()
	}
	return cpuset.New()
}

// Lacks checks whether the decoded content of a CPU or memory state file has all entries that the pod needs. It returns
// why an entry is or may be missing, or "" if all are there. For any other content it returns "".
//
// The reason is accurate only if [Kubelet.AssignWaiting] has succeeded for the pod, and content includes the new entries. An
// entry can then be missing only because the container's request is not known.
func (w *WaitingPod) Lacks(content any) (why string) {
	var fileLost bool // the node's own file of this kind is lost
	var lacksEntry func(waitingContainer) bool
	switch st := content.(type) {
	case *kubelet.CPUState:
		fileLost = w.cpuFileLost
		lacksEntry = func(c waitingContainer) bool { return w.lacksCPUs(c, st) }
	case *kubelet.MemoryState:
		fileLost = w.memoryFileLost
		lacksEntry = func(c waitingContainer) bool { return c.needsMemory && st.Entries[w.UID][c.name] == nil }
	default:
		return ""
	}
	if i := slices.IndexFunc(w.containers, lacksEntry); i >= 0 {
		return "container " + w.containers[i].name + " is not running, and its request is not known"
	}
	if fileLost && w.mayHaveUnlisted {
		return "the pod may have containers that have not started yet, and no file on the node lists them"
	}
	return ""
}

// lacksCPUs reports whether the pod's container c needs exclusive CPUs, but has none in the CPU state st.
//
// If the node's own cpu_manager_state was lost, an entry with the wrong number of CPUs counts as missing too. The entries
// in st may then have been recovered from a damaged file.
func (w *WaitingPod) lacksCPUs(c waitingContainer, st *kubelet.CPUState) bool {
	assigned := len(cpulist.Of(st.Entries[w.UID][c.name]))
	differsFromRequest := c.cpus > 0 && assigned != c.cpus
	isMissing := assigned == 0 || (w.cpuFileLost && differsFromRequest)
	return c.needsCPUs && isMissing
}

// Accepts reports whether memory blocks that were recovered from a damaged file are a plausible entry for one of the
// pod's containers. The container must need an entry, and the blocks must include ordinary memory and match its request
// if that is known.
func (w *WaitingPod) Accepts(container string, blocks []kubelet.Block) bool {
	sizes := inventory.SizesOf(blocks)
	if sizes[memory] <= 0 {
		return false
	}
	return slices.ContainsFunc(w.containers, func(c waitingContainer) bool {
		mayMatchRequest := len(c.memory) == 0 || maps.Equal(c.memory, sizes)
		return c.name == container && c.needsMemory && mayMatchRequest
	})
}
