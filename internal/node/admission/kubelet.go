package admission

import (
	"maps"
	"slices"
	"strconv"
	"sync"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpualloc"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// topologyPolicy is a value of topologyManagerPolicy.
type topologyPolicy string

// The topology manager's policies. The fourth, restricted, is the default case wherever they are compared.
const (
	noPolicy       topologyPolicy = "none"
	bestEffort     topologyPolicy = "best-effort"
	singleNUMANode topologyPolicy = "single-numa-node"
)

// Kubelet is a simulated kubelet that has started and is about to admit pods. It knows its settings, the free resources
// and each pod's assignments. If a simulation is too large or lacks evidence, it gives up, and the answer is unknown. A
// Kubelet is not safe for concurrent use.
type Kubelet struct {
	rules
	settings
	layout
	machine  *machine.Machine
	reported holdings.DeviceNodes
	selector func() cpualloc.Selector

	allocatable          amounts           // what all pods may request together
	allocatableMemory    memoryTable       // what the memory manager can assign on an empty machine
	devices              devicesByResource // all devices, free or assigned
	healthy              devicesByResource // the devices that their plugins offer
	freeAtStart          pool              // what the state files assign to no pod
	residents            []*resident       // sorted by UID
	podsKnown            bool              // it is known which pods exist
	podsRun              bool              // the cgroups show running pods
	listsInitContainers  bool              // allocated_pods_state lists init containers like all others
	releaseChanged       bool              // the start is an upgrade or a rollback
	binaryReplaced       bool              // the binary has been replaced, so the release may have changed
	containerHashChanged bool              // this release considers all containers of the previous release changed
	statusesLackRequests bool              // the previous kubelet has written no requests into the statuses of pods
	usesAllocations      bool              // admission follows allocated_pods_state, and resizing follows actuated_pods_state
	hasEmptyManager      bool              // the CPU or memory manager has a static policy, and no entry for a running pod

	subsets map[mask][]mask // the cached results of subsetsOf
	effort  int             // the steps of work that the current simulation has done; see spendEffort
	err     error           // why the current simulation has given up
}

// settings are the parts of the kubelet's configuration that admission reads.
type settings struct {
	staticCPUs, staticMemory bool            // the CPU manager has the policy static, and the memory manager the policy Static
	cpuOptions               map[string]bool // whether each of the cpuManagerPolicyOptions is on

	policy                topologyPolicy
	podScope              bool // the topology manager aligns whole pods, not single containers
	preferClosest         bool // its option prefer-closest-numa-nodes
	hasAllocationStrategy bool // its option numa-allocation-strategy

	podLevelGate    bool // PodLevelResources
	podManagersGate bool // PodLevelResourceManagers
	inPlaceGate     bool // InPlacePodVerticalScaling
	cpuResizeGate   bool // exclusive CPUs can be resized in place
	recordsPodLevel bool // allocated_pods_state has pod-level requests
}

// settingsOf returns the parts of the configuration that affect admission, as they apply to one release.
func settingsOf(in *startup.Input, release string) settings {
	c := in.SettingsIn(release)
	strategy := c.TopologyManagerPolicyOptions["numa-allocation-strategy"]
	return settings{
		staticCPUs:            c.StaticCPU(),
		staticMemory:          c.StaticMemory(),
		cpuOptions:            enabledOptions(c.CPUManagerPolicyOptions),
		policy:                topologyPolicy(c.TopologyManagerPolicy),
		podScope:              c.PodScope(),
		preferClosest:         enabledOptions(c.TopologyManagerPolicyOptions)["prefer-closest-numa-nodes"],
		hasAllocationStrategy: strategy != "" && strategy != "none",
		podLevelGate:          c.GateOn(startup.GatePodLevel),
		podManagersGate:       c.GateOn(kubelet.GatePodLevelResourceManagers),
		recordsPodLevel:       c.GateOn(startup.GatePodLevelResize),
		inPlaceGate:           c.GateOn(startup.GateInPlaceResize),
		cpuResizeGate:         c.GateOn(kubelet.GateExclusiveCPUResize),
	}
}

// enabledOptions parses each policy option as a boolean. Any other value counts as off.
func enabledOptions(options map[string]string) map[string]bool {
	on := map[string]bool{}
	for name, value := range options {
		on[name], _ = strconv.ParseBool(value)
	}
	return on
}

// New returns the simulated kubelet of a node, ready to admit pods. start is the result of [startup.Start] for the same
// input. A CPU or memory manager that has no state in start assigns nothing.
func New(in *startup.Input, start *startup.Result) *Kubelet {
	reserved := cpulist.Set(start.ReservedCPUs)
	k := &Kubelet{
		rules:       rulesOf(start.Release, in.SettingsIn(start.Release).Version),
		allocatable: RoomOf(in, start).allocatable,
		settings:    settingsOf(in, start.Release),
		machine:     &in.Machine,
		reported:    in.DeviceNodes,
		subsets:     map[mask][]mask{},
		layout:      newLayout(&in.Machine, reserved),
	}
	k.selector = sync.OnceValue(func() cpualloc.Selector { // built on demand, because most simulations choose no CPUs
		return cpualloc.NewTopology(k.machine).Selector(start.Release, k.cpuOptions)
	})
	if in.Previous != "" && in.Previous != start.Release { // an upgrade or a rollback
		k.releaseChanged = true
		k.containerHashChanged = hashesImageOnly.Has(in.Previous) != hashesImageOnly.Has(start.Release)
		// The previous kubelet's configuration is not known. Assume that it wrote requests into statuses if its release does so
		// by default, or would do so with today's configuration.
		previousWroteRequests := writesStatus.Has(in.Previous) || in.SettingsIn(in.Previous).GateOn(startup.GateInPlaceResize)
		k.statusesLackRequests = !previousWroteRequests
	}
	k.binaryReplaced = in.Since.Binary
	k.usesAllocations = in.UsesAllocatedPods()

	pods := heldByPod{}
	k.staticCPUs = k.staticCPUs && start.CPU != nil
	if k.staticCPUs {
		k.readCPUs(start.CPU, reserved, pods)
	}
	k.staticMemory = k.staticMemory && start.Memory != nil
	if k.staticMemory {
		k.readMemory(start.Memory, pods)
	}
	if st := in.DeviceState(); st != nil {
		k.readDevices(st, pods)
	}
	hasCPUEntries, hasMemoryEntries := entriesOfRunningPods(in.Inventory(), pods)
	k.hasEmptyManager = (k.staticCPUs && !hasCPUEntries) || (k.staticMemory && !hasMemoryEntries)
	k.readPods(in, pods)
	return k
}

// entriesOfRunningPods reports whether the CPU and the memory manager have an entry for a running pod. That shows that the
// policy was in force when the pod was admitted. A pod with a stopped app container or sidecar does not count, because
// ckpt fix may have made its entries.
func entriesOfRunningPods(inv *inventory.Inventory, held heldByPod) (hasCPUs, hasMemory bool) {
	isStopped := func(c inventory.Container) bool { return c.Role != inventory.Init && c.State.IsStopped() }
	for _, p := range inv.Pods {
		if !slices.ContainsFunc(p.Containers, isStopped) {
			hasCPUs = hasCPUs || len(held[p.UID].cpus) > 0
			hasMemory = hasMemory || len(held[p.UID].memory) > 0
		}
	}
	return hasCPUs, hasMemory
}

// giveUp marks the answer of the current simulation as unknown, and records err as the reason. Only the first reason is
// kept. It does nothing if err is nil.
func (k *Kubelet) giveUp(err error) {
	if k.err == nil {
		k.err = err
	}
}

// resetSimulation prepares k for a new simulation. It clears the count of the work done, and the reason why the previous
// simulation gave up. If the machine's CPUs and NUMA nodes are not known, the new simulation gives up at once.
func (k *Kubelet) resetSimulation() {
	k.effort, k.err = 0, nil
	if len(k.machine.Nodes) == 0 {
		k.err = doubtError{MachineUnknown, "the machine's CPUs and NUMA nodes are not known"}
	}
}

// maskOf converts NUMA node IDs to a mask, which has one bit for each index in k.machine.Nodes. IDs that the machine
// lacks are ignored, and so are nodes beyond the size of a mask.
func (k *Kubelet) maskOf(ids ...int) (m mask) {
	for i, n := range k.machine.Nodes[:min(len(k.machine.Nodes), maskBits)] {
		if slices.Contains(ids, n.ID) {
			m |= 1 << i
		}
	}
	return m
}

// numaIDs returns the IDs of the NUMA nodes in m. A mask itself has the nodes' indices in the machine, which can differ
// from their IDs.
func (k *Kubelet) numaIDs(m mask) (ids []int) {
	for i := range m.each {
		ids = append(ids, k.machine.Nodes[i].ID)
	}
	return ids
}

// readCPUs loads the content of cpu_manager_state. The shared CPUs that are not reserved become the free ones, and each
// entry is added to pods.
func (k *Kubelet) readCPUs(st *kubelet.CPUState, reserved cpuset.CPUSet, pods heldByPod) {
	k.freeAtStart.cpus = k.countCPUs(cpulist.Set(st.DefaultCPUSet).Difference(reserved))
	for e := range holdings.Entries(st) {
		if k.restoresEntry(e) {
			pods.getOrAdd(e.Pod).cpus[e.Container] = cpulist.Set(e.CPUs)
		}
	}
}

// restoresEntry reports whether the kubelet's CPU or memory manager takes an entry from its file. The
// entry must belong to a pod, and a pod-level one needs feature gate PodLevelResourceManagers.
func (k *Kubelet) restoresEntry(e holdings.Entry) bool {
	return e.Pod != "" && (e.Container != holdings.WholePod || k.podManagersGate)
}

// readMemory loads the content of memory_manager_state: the free and allocatable memory of each NUMA node. The entries
// that this kubelet restores are added to pods.
func (k *Kubelet) readMemory(st *kubelet.MemoryState, pods heldByPod) {
	free := &k.freeAtStart.memory
	free.bytes, k.allocatableMemory = memoryTable{}, memoryTable{}
	for i, node := range k.machine.Nodes {
		state := st.MachineState[node.ID]
		if state == nil || i >= maskBits { // a mask of NUMA nodes has only maskBits bits
			continue
		}
		free.groups[i] = k.maskOf(state.Cells...) // the NUMA nodes with which this node shares its assignments
		free.blockCounts[i] = int32(state.NumberOfAssignments)
		for name, table := range state.MemoryMap {
			if free.bytes[name] == nil {
				free.bytes[name] = make([]int64, len(k.machine.Nodes))
				k.allocatableMemory[name] = make([]int64, len(k.machine.Nodes))
			}
			if table != nil {
				free.bytes[name][i] = inventory.ClampAmount(table.Free)
				k.allocatableMemory[name][i] = inventory.ClampAmount(table.Allocatable)
			}
		}
	}
	for e := range holdings.Entries(st) {
		if !k.restoresEntry(e) {
			continue
		}
		own := blocks{sizes: amounts(inventory.SizesOf(e.Memory))}
		for _, b := range e.Memory {
			own.nodes = k.maskOf(b.NUMAAffinity...) // the kubelet gives all blocks of a container the same nodes
		}
		pods.getOrAdd(e.Pod).memory[e.Container] = own
	}
}

// readDevices loads the content of the device checkpoint: which devices exist, which are healthy and which are free.
// Each assignment is added to pods.
func (k *Kubelet) readDevices(st *kubelet.DeviceState, pods heldByPod) {
	assigned := k.readDeviceEntries(st, pods)
	k.devices = maps.Clone(assigned) // a resource may have assigned devices, but no registered ones
	k.healthy, k.freeAtStart.devices = devicesByResource{}, devicesByResource{}
	for resource, ids := range st.RegisteredDevices {
		name := kubelet.ResourceName(resource)
		// The file has the NUMA nodes of assigned devices only. On a machine with one node, the free devices are there too.
		var inferred mask
		if len(k.machine.Nodes) == 1 && k.reported[resource] == nil {
			inferred = nodesOf(assigned[name])
		}
		registered := map[string]mask{}
		for _, id := range ids {
			registered[id] = k.maskOf(k.reported[resource][id]...) | inferred
		}
		listed := sortedDevices(registered)
		free := devicesExcept(listed, assigned[name])
		// The file lags behind when a plugin stops, so the running kubelet's report counts too.
		k.healthy[name] = slices.DeleteFunc(listed, func(d device) bool { return k.reported.IsUnhealthy(resource, d.id) })
		k.freeAtStart.devices[name] = free
		k.devices[name] = append(k.devices[name], free...)
	}
}

// readDeviceEntries adds each entry of the device checkpoint to pods, and returns the devices that are assigned to any pod.
func (k *Kubelet) readDeviceEntries(st *kubelet.DeviceState, pods heldByPod) devicesByResource {
	nodesByResource := map[kubelet.ResourceName]map[string]mask{} // the NUMA nodes of assigned devices, by resource and ID
	for e := range holdings.Entries(st) {
		name := kubelet.ResourceName(e.Resource)
		nodesByID := map[string]mask{}
		for node, ids := range e.DeviceIDs {
			for _, id := range ids {
				nodesByID[id] |= k.maskOf(int(node)) | k.maskOf(k.reported[e.Resource][id]...)
			}
		}
		byContainer := pods.getOrAdd(e.Pod).devices
		byContainer[e.Container] = withEntry(byContainer[e.Container], name, sortedDevices(nodesByID))
		if nodesByResource[name] == nil {
			nodesByResource[name] = map[string]mask{}
		}
		maps.Copy(nodesByResource[name], nodesByID)
	}
	assigned := devicesByResource{}
	for name, nodesByID := range nodesByResource {
		assigned[name] = sortedDevices(nodesByID)
	}
	return assigned
}

// sortedDevices converts a map from device IDs to their NUMA nodes into a list of devices, sorted by ID.
func sortedDevices(nodesByID map[string]mask) (all []device) {
	for id, nodes := range sorted.All(nodesByID) {
		all = append(all, device{id: id, nodes: nodes})
	}
	return all
}

// NeighbourWithOtherHash returns the adjacent release that hashes containers differently from this one, or "" if there
// is none. An upgrade or a rollback between the two restarts all containers.
func NeighbourWithOtherHash(release string) string {
	known := startup.Releases()
	at := slices.Index(known, release)
	if at < 0 {
		return ""
	}
	for _, i := range []int{at - 1, at + 1} {
		exists := i >= 0 && i < len(known)
		if exists && hashesImageOnly.Has(known[i]) != hashesImageOnly.Has(release) {
			return known[i]
		}
	}
	return ""
}
