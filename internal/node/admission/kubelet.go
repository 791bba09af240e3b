package admission

import (
	"errors"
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
	selector func() cpualloc.Selector

	room              Room
	allocatableMemory memoryTable
	devices           devicesByResource // all devices, free or assigned
	healthy           devicesByResource // the devices that their plugins offer
	initial           pool
	residents         []*resident // sorted by UID
	podsKnown         bool        // it is known which pods exist
	initListed        bool        // allocated_pods_state lists init containers like all others
	otherRelease      bool        // the start is an upgrade or a rollback
	otherBinary       bool        // the binary has been replaced, so the release may have changed
	otherHash         bool        // this release considers all containers of the previous release changed
	statusesEmpty     bool        // the previous kubelet has written no requests into the statuses of pods
	usesAllocations   bool        // pods are admitted according to allocated_pods_state, and resized according to actuated_pods_state
	hasEmptyManager   bool        // the CPU or memory manager has a static policy, and no entries

	subsets map[mask][]mask // the cached results of subsetsOf
	effort  int
	err     error // why the current simulation has given up
}

// settings are the parts of the kubelet's configuration that admission reads.
type settings struct {
	staticCPUs, staticMemory bool // the managers' policies
	cpuOptions               map[string]bool

	policy        topologyPolicy
	podScope      bool // the topology manager aligns whole pods, not single containers
	preferClosest bool // its option prefer-closest-numa-nodes
	scoresHints   bool // its option numa-allocation-strategy

	podLevelGate    bool // PodLevelResources
	podManagersGate bool // PodLevelResourceManagers
	inPlaceGate     bool // InPlacePodVerticalScaling
	resizeGate      bool // exclusive CPUs can be resized in place
	recordsPodLevel bool // allocated_pods_state has pod-level requests
}

// settingsOf returns the parts of the configuration that affect admission, as they apply to one release.
func settingsOf(in *startup.Input, release string) settings {
	c := in.SettingsIn(release)
	strategy := c.TopologyManagerPolicyOptions["numa-allocation-strategy"]
	return settings{
		staticCPUs:      c.StaticCPU(),
		staticMemory:    c.StaticMemory(),
		cpuOptions:      enabledOptions(c.CPUManagerPolicyOptions),
		policy:          topologyPolicy(c.TopologyManagerPolicy),
		podScope:        c.PodScope(),
		preferClosest:   enabledOptions(c.TopologyManagerPolicyOptions)["prefer-closest-numa-nodes"],
		scoresHints:     strategy != "" && strategy != "none",
		podLevelGate:    c.GateOn(startup.GatePodLevel),
		podManagersGate: c.GateOn(kubelet.GatePodLevelResourceManagers),
		recordsPodLevel: c.GateOn(startup.GatePodLevelResize),
		inPlaceGate:     c.GateOn(startup.GateInPlaceResize),
		resizeGate:      c.GateOn(kubelet.GateExclusiveCPUResize),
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
		rules:    rulesOf(start.Release, in.SettingsIn(start.Release).Version),
		room:     RoomOf(in, start),
		settings: settingsOf(in, start.Release),
		machine:  &in.Machine,
		subsets:  map[mask][]mask{},
		layout:   newLayout(&in.Machine, reserved),
	}
	k.selector = sync.OnceValue(func() cpualloc.Selector { return cpualloc.NewTopology(k.machine).Selector(start.Release, k.cpuOptions) })
	if in.Previous != "" && in.Previous != start.Release {
		k.otherRelease = true
		k.otherHash = hashesImageOnly.Has(in.Previous) != hashesImageOnly.Has(start.Release)
		k.statusesEmpty = !in.SettingsIn(in.Previous).GateOn(startup.GateInPlaceResize) && !writesStatus.Has(in.Previous)
	}
	k.otherBinary = in.Since.Binary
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
	k.hasEmptyManager = (k.staticCPUs && len(start.CPU.Entries) == 0) || (k.staticMemory && len(start.Memory.Entries) == 0)
	k.readPods(in, pods)
	return k
}

// giveUp records err as the reason why the answer is unknown, unless it is nil or there already is one.
func (k *Kubelet) giveUp(err error) {
	if k.err == nil {
		k.err = err
	}
}

// resetSimulation clears the effort and the error of the previous answer. If the machine is not known,
// the new simulation has given up from the start.
func (k *Kubelet) resetSimulation() {
	k.effort, k.err = 0, nil
	if len(k.machine.Nodes) == 0 {
		k.err = errors.New("the machine's CPUs and NUMA nodes are not known")
	}
}

// maskOf converts NUMA node IDs to a mask. IDs that the machine lacks are ignored.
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
	k.initial.cpus = k.countCPUs(cpulist.Set(st.DefaultCPUSet).Difference(reserved))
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

// readMemory loads the content of memory_manager_state: the free and allocatable memory of each NUMA node. Each entry
// is added to pods.
func (k *Kubelet) readMemory(st *kubelet.MemoryState, pods heldByPod) {
	free := &k.initial.memory
	free.bytes, k.allocatableMemory = memoryTable{}, memoryTable{}
	for i, n := range k.machine.Nodes {
		state := st.MachineState[n.ID]
		if state == nil || i >= maskBits {
			continue
		}
		free.groups[i] = k.maskOf(state.Cells...)
		free.blocks[i] = int32(state.NumberOfAssignments)
		for name, t := range state.MemoryMap {
			if free.bytes[name] == nil {
				free.bytes[name] = make([]int64, len(k.machine.Nodes))
				k.allocatableMemory[name] = make([]int64, len(k.machine.Nodes))
			}
			if t != nil {
				free.bytes[name][i] = inventory.ClampAmount(t.Free)
				k.allocatableMemory[name][i] = inventory.ClampAmount(t.Allocatable)
			}
		}
	}
	for e := range holdings.Entries(st) {
		if !k.restoresEntry(e) {
			continue
		}
		own := blocks{sizes: amounts(inventory.SizesOf(e.Memory))}
		for _, b := range e.Memory {
			own.nodes = k.maskOf(b.NUMAAffinity...)
		}
		pods.getOrAdd(e.Pod).memory[e.Container] = own
	}
}

// readDevices loads the content of the device checkpoint: which devices exist, which are healthy and which are free.
// Each assignment is added to pods.
func (k *Kubelet) readDevices(st *kubelet.DeviceState, pods heldByPod) {
	assigned := map[kubelet.ResourceName]map[string]mask{}
	sortedDevices := func(nodes map[string]mask) (all []device) {
		for id, nodesOfDevice := range sorted.All(nodes) {
			all = append(all, device{id, nodesOfDevice})
		}
		return all
	}
	for e := range holdings.Entries(st) {
		name := kubelet.ResourceName(e.Resource)
		own := map[string]mask{}
		for node, ids := range e.DeviceIDs {
			for _, id := range ids {
				own[id] |= k.maskOf(int(node))
			}
		}
		byContainer := pods.getOrAdd(e.Pod).devices
		byContainer[e.Container] = withEntry(byContainer[e.Container], name, sortedDevices(own))
		if assigned[name] == nil {
			assigned[name] = map[string]mask{}
		}
		maps.Copy(assigned[name], own)
	}
	k.devices, k.initial.devices = devicesByResource{}, devicesByResource{}
	k.healthy = devicesByResource{}
	for name, nodes := range assigned {
		k.devices[name] = sortedDevices(nodes)
	}
	for resource, ids := range st.RegisteredDevices {
		name := kubelet.ResourceName(resource)
		registered := map[string]mask{}
		for _, id := range ids {
			registered[id] = 0 // the file has the NUMA nodes of assigned devices only
		}
		k.healthy[name] = sortedDevices(registered)
		k.initial.devices[name] = devicesExcept(k.healthy[name], k.devices[name])
		k.devices[name] = append(k.devices[name], k.initial.devices[name]...)
	}
}

// NeighbourWithOtherHash returns the adjacent release that hashes containers differently from this one, or "" if there
// is none. An upgrade or a rollback between the two restarts all containers.
func NeighbourWithOtherHash(release string) string {
	known := startup.Releases()
	at := slices.Index(known, release)
	if at < 0 {
		return ""
	}
	for _, other := range known[max(at-1, 0):min(at+2, len(known))] {
		if hashesImageOnly.Has(other) != hashesImageOnly.Has(release) {
			return other
		}
	}
	return ""
}
