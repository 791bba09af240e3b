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
)

// WaitingPod is a Guaranteed pod that needs entries in the CPU or memory file which no running
// container shows. A kubelet makes all entries of a pod when it admits it.
type WaitingPod struct {
	UID        string
	containers []waitingContainer // in the order in which they start
	// mayHaveOthers is set if it may have containers that nothing lists, and mayHaveInit if only
	// init containers can be among those.
	mayHaveOthers, mayHaveInit bool
	// lostCPUs and lostMemory are set if no intact file of the static policy says what it has.
	lostCPUs, lostMemory bool
	minMilliCPU          int64
}

type waitingContainer struct {
	name          string
	init, started bool
	// cpus is the number of exclusive CPUs, and memory the request; zero if unknown.
	cpus   int
	memory amounts
	// needsCPUs and needsMemory are set if it has to have an entry, or may have to.
	needsCPUs, needsMemory bool
	numaNodes              []int // of its memory, by the runtime's record
}

// ReadsUnstartedAsZero reports whether the one selected release takes the requests of a container
// from its status, which has none before the container starts. Without an entry, that container
// gets no exclusive CPUs, and the memory manager rejects its pod.
func ReadsUnstartedAsZero(q *startup.Input) bool {
	return rulesOf(q.Releases[0], "").readsStatus && q.RecordsAllocations()
}

// WaitingPods returns the waiting pods by the intact files of q, for its one release.
func WaitingPods(q *startup.Input) (pods []WaitingPod) {
	if !q.Running.HasRunningPods() {
		return nil
	}
	intact := *q
	intact.Files = maps.Clone(q.Files)
	maps.DeleteFunc(intact.Files, func(name string, _ []byte) bool { return q.IntactContent(name) == nil })
	f := waitingFinder{rules: rulesOf(q.Releases[0], ""), settings: settingsOf(q, q.Releases[0]), input: &intact, readsZero: ReadsUnstartedAsZero(q)}
	if st, ok := intact.Content(startup.CPUManagerState).(*kubelet.CPUState); ok && st.PolicyName == config.CPUPolicyStatic {
		f.cpuEntries, f.hasCPUFile = st.Entries, true
	}
	if st, ok := intact.Content(startup.MemoryManagerState).(*kubelet.MemoryState); ok && st.PolicyName == config.MemoryPolicyStatic {
		f.memoryEntries, f.hasMemoryFile = st.Entries, true
	}
	inv := intact.Inventory()
	f.recordsInit, f.listLost = !inv.InitUnlisted, hasLostContainerList(q)
	for _, p := range inv.Pods {
		if !f.getsContainerEntries(p) {
			continue
		}
		w := f.describePod(p)
		needsEntry := func(c waitingContainer) bool { return c.needsCPUs || c.needsMemory }
		if w.mayHaveOthers || w.mayHaveInit || slices.ContainsFunc(w.containers, needsEntry) {
			pods = append(pods, w)
		}
	}
	return pods
}

// hasLostContainerList reports whether there is a sign that the node has had an allocated_pods_state:
// the file itself, its companion, or another file that was deleted. A node that comes from 1.32 has had none.
func hasLostContainerList(q *startup.Input) bool {
	return !q.IsMissing(startup.AllocatedPods) || !q.IsMissing(startup.ActuatedPods) || q.IsMissing(startup.CPUManagerState)
}

type waitingFinder struct {
	rules
	settings
	input       *startup.Input
	readsZero   bool
	recordsInit bool // allocated_pods_state lists init containers like all others
	listLost    bool // a pod that allocated_pods_state does not list was once in it
	// The entries are those of intact files of the static policies.
	hasCPUFile, hasMemoryFile bool
	cpuEntries                map[string]map[string]string
	memoryEntries             kubelet.ContainerMemory
}

// getsContainerEntries reports whether the managers assign anything to single containers of a pod.
func (f *waitingFinder) getsContainerEntries(p *inventory.Pod) bool {
	terminating := p.Spec != nil && p.Spec.Terminating
	if p.Presence != inventory.Exists || !p.Guaranteed || terminating {
		return false
	}
	// A Guaranteed pod can have other containers only by its pod-level resources.
	hasPodLevel := p.PodLevel != nil || !holdings.IsGuaranteed(p.Allocated)
	if f.podManagersGate {
		return !hasPodLevel || !f.podScope
	}
	return !hasPodLevel || !f.skipsPodLevel
}

func (f *waitingFinder) describePod(p *inventory.Pod) WaitingPod {
	w := WaitingPod{UID: p.UID, minMilliCPU: p.Observed.MinMilliCPU,
		lostCPUs: f.staticCPUs && !f.hasCPUFile, lostMemory: f.staticMemory && !f.hasMemoryFile}
	for _, c := range p.Containers {
		isDebug := c.Resources != nil && len(c.Resources.Requests) == 0
		listsAll := f.recordsInit && p.Allocated.ContainerResources != nil
		if !isDebug && (c.Resources != nil || !listsAll || !isUnstarted(c)) {
			w.containers = append(w.containers, f.describeContainer(p, c))
		}
	}
	if p.Spec != nil {
		return w
	}
	rank := func(c waitingContainer) (n int) {
		if !c.started {
			n = 2
		}
		if !c.init {
			n++
		}
		return n
	}
	slices.SortStableFunc(w.containers, func(a, b waitingContainer) int { return cmp.Compare(rank(a), rank(b)) })
	switch {
	case f.memoryEntries[p.UID] != nil, !w.lostCPUs && !w.lostMemory: // every container that has yet to start has an entry
	case p.Allocated.ContainerResources != nil:
		w.mayHaveInit = !f.recordsInit && slices.ContainsFunc(p.Containers, isUnstarted)
	default:
		w.mayHaveOthers = (f.readsZero && f.listLost) || f.showsUnlistedContainers(p)
	}
	return w
}

func isUnstarted(c inventory.Container) bool {
	return c.State == inventory.NotStarted || c.State == inventory.NotRunning
}

func isActive(c inventory.Container) bool {
	return c.State == inventory.Running || c.State == inventory.BetweenRestarts
}

func (f *waitingFinder) describeContainer(p *inventory.Pod, c inventory.Container) waitingContainer {
	role := f.inferRole(p, c)
	w := waitingContainer{name: c.Name, init: role == inventory.Init, started: !isUnstarted(c), numaNodes: c.Observed.NUMANodes, memory: amounts{}}
	cpuEntry, hadCPUs := f.cpuEntries[p.UID][c.Name]
	memoryEntry, hadMemory := f.memoryEntries[p.UID][c.Name]
	cpusKnown := true
	switch {
	case c.Resources != nil && !isGuaranteed(*c.Resources):
		return w
	case c.Resources != nil:
		w.cpus, w.memory = holdings.WholeCPUs(*c.Resources, true), amountsOf(c.Resources.Requests).memoryOnly()
	default:
		w.cpus, cpusKnown = cmp.Or(len(cpulist.Of(cpuEntry)), c.Observed.Asked), f.hasCPUFile
		if memoryEntry == nil {
			memoryEntry = holdings.Blocks(c.Observed)
		}
		for _, b := range memoryEntry {
			w.memory[b.Type] = inventory.ClampAmount(b.Size)
		}
	}
	// A kubelet releases the memory of init containers only.
	keepsMemory := c.State == inventory.Completed && role == inventory.App && len(c.Observed.NUMANodes) > 0
	if w.started {
		w.needsMemory = f.staticMemory && keepsMemory && !f.hasMemoryFile
		return w
	}
	distrusted := f.readsZero && f.mustBeListed(p)
	w.needsCPUs = f.staticCPUs && (w.cpus > 0 || !cpusKnown) && (!f.hasCPUFile || hadCPUs || distrusted)
	w.needsMemory = f.staticMemory && (!f.hasMemoryFile || hadMemory || distrusted)
	return w
}

// mustBeListed reports whether intact files have to list a pod. They need not while it comes or
// goes, or if it has pod-level resources that nothing records.
func (f *waitingFinder) mustBeListed(p *inventory.Pod) bool {
	hasEntries := f.cpuEntries[p.UID] != nil || f.memoryEntries[p.UID] != nil
	getsEntries := (f.staticCPUs && !f.hasCPUFile) || (f.staticMemory && !f.hasMemoryFile) // in the other file
	mayHavePodLevel := f.podLevelGate && f.skipsPodLevel && !f.recordsPodLevel && p.Spec == nil
	return (!mayHavePodLevel || hasEntries || getsEntries) && !f.input.Running.MayBeChanging()
}

// inferRole calls a container an init container only if others may safely reuse what it has.
func (f *waitingFinder) inferRole(p *inventory.Pod, c inventory.Container) inventory.Role {
	_, listed := p.Allocated.ContainerResources[c.Name]
	switch {
	case p.Spec != nil:
		return c.Role
	case !listed && p.Allocated.ContainerResources != nil:
		return inventory.Init
	case listed && !f.recordsInit:
		return inventory.App
	case c.State == inventory.Completed, f.isMemoryReused(p, c), isActive(c) && runInTurn(p):
		return inventory.Init
	}
	return inventory.RoleUnknown
}

// isMemoryReused reports whether the entry of a container has no memory left, as a
// later container has taken it over.
func (f *waitingFinder) isMemoryReused(p *inventory.Pod, c inventory.Container) bool {
	return slices.ContainsFunc(f.memoryEntries[p.UID][c.Name], func(b kubelet.Block) bool {
		return b.Type == memory && b.Size == 0
	})
}

// runInTurn reports whether a pod has one active and one unstarted container, and too
// little CPU weight for both to run at once.
func runInTurn(p *inventory.Pod) bool {
	left := slices.DeleteFunc(slices.Clone(p.Containers), func(c inventory.Container) bool { return c.State == inventory.Completed })
	if len(left) != 2 || !slices.ContainsFunc(left, isUnstarted) || left[0].Resources == nil || left[1].Resources == nil {
		return false
	}
	together := amountsOf(left[0].Resources.Requests)[cpu] + amountsOf(left[1].Resources.Requests)[cpu]
	return p.Observed.MaxMilliCPU > 0 && together > p.Observed.MaxMilliCPU
}

// showsUnlistedContainers reports whether there is a sign that a pod has more containers than are known.
func (f *waitingFinder) showsUnlistedContainers(p *inventory.Pod) bool {
	if p.Observed.Unknown != "" { // which is an ambiguity of its own
		return false
	}
	if !slices.ContainsFunc(p.Containers, isActive) {
		return true
	}
	var whole int64 // what the known containers request in whole CPUs, in thousandths
	hasFractions := false
	for _, c := range p.Containers {
		whole += int64(c.Observed.Asked) * 1000
		hasFractions = hasFractions || c.Observed.Asked == 0
	}
	if !hasFractions {
		return p.Observed.MinMilliCPU > whole
	}
	weightUnknown := p.Observed.MaxMilliCPU == 0
	mayHaveMoreCPUs := p.Observed.MaxMilliCPU >= whole+1000 || (weightUnknown && whole == 0)
	return mayHaveMoreCPUs && !f.hasCPUFile && !f.strandedCPUs().IsEmpty()
}

func (f *waitingFinder) strandedCPUs() cpuset.CPUSet {
	if inferred := f.input.InferAssignments(); inferred != nil {
		return inferred.Stranded()
	}
	return cpuset.New()
}

// Lacks says which entry of the pod is missing in the content of the CPU or memory file; "": none.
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
		return "container " + w.containers[i].name + " does not run, and its request is not known"
	}
	if lost && w.mayHaveOthers {
		return "it may have containers that have not started, and nothing lists them"
	}
	return ""
}

// Accepts reports whether blocks from a damaged file can be the entry of a container that needs one.
func (w *WaitingPod) Accepts(container string, blocks []kubelet.Block) bool {
	sizes := amounts{}
	for _, b := range blocks {
		sizes[b.Type] = inventory.ClampAmount(b.Size)
	}
	return sizes[memory] > 0 && slices.ContainsFunc(w.containers, func(c waitingContainer) bool {
		return c.name == container && c.needsMemory && (len(c.memory) == 0 || maps.Equal(c.memory, sizes))
	})
}
