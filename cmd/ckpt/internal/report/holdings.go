package report

import (
	"cmp"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Holdings are the assignments of CPUs, memory and devices in one state file, or in all files of a node.
type Holdings struct {
	Holders []*assignee `json:"holders"`
	// Shared are the CPUs of all pods that have no exclusive ones. Some of them may be
	// Reserved, which never become exclusive.
	Shared   string         `json:"sharedCPUs"`
	Reserved string         `json:"reservedCPUs"`
	NUMA     []numaHoldings `json:"numa"`
	Plugins  []pluginCounts `json:"plugins"`
	// cpusKnown is set if a CPU state file was read.
	cpusKnown   bool
	machine     *machine.Machine // nil if the machine is unknown
	memoryState *kubelet.MemoryState
	deviceState *kubelet.DeviceState
	// devices are indexed by resource and ID. reportedNodes has their NUMA nodes according to the running kubelet.
	// Observed sets both.
	devices       map[string]map[string]*pluginDevice
	reportedNodes holdings.DeviceNodes
	observed      *assess.Result // nil if only the files are known
}

// assignee is a container, or a pod as a whole, and its assignments.
type assignee struct {
	Pod       string            `json:"pod"` // namespace/name, or the UID if that is not known
	UID       string            `json:"uid"`
	Container string            `json:"container"` // empty for the pod as a whole
	CPUs      string            `json:"cpus,omitempty"`
	Memory    []kubelet.Block   `json:"memory,omitempty"`
	Devices   []assignedDevices `json:"devices,omitempty"`
	Requests  map[string]string `json:"requests,omitempty"`
	Limits    map[string]string `json:"limits,omitempty"`
	// Status is "running", "ended", "not running" or "gone". It is empty if that is unknown.
	Status string `json:"status,omitempty"`
	// NotStarted is set for a container that is known never to have run.
	NotStarted bool `json:"notStarted,omitempty"`
}

// assignedDevices are the devices that a holder has of one plugin's resource or, through a claim, from one DRA driver.
type assignedDevices struct {
	Resource string   `json:"resource"`
	Claim    string   `json:"claim,omitempty"` // namespace/name
	NUMA     *int64   `json:"numa,omitempty"`  // nil if there is none, or it is not known
	IDs      []string `json:"ids"`
}

// numaHoldings is one NUMA node: its CPUs if the machine is known, its memory if the memory
// manager tracks it.
type numaHoldings struct {
	ID        int                                           `json:"id"`
	CPUs      string                                        `json:"cpus"`
	Exclusive string                                        `json:"exclusiveCPUs"`
	Reserved  string                                        `json:"reservedCPUs"`
	Shared    string                                        `json:"sharedCPUs"` // without the reserved CPUs
	Memory    map[kubelet.ResourceName]*kubelet.MemoryTable `json:"memory,omitempty"`
	Devices   []numaDevices                                 `json:"devices,omitempty"`
}

// pluginCounts is how many devices a plugin has registered, and how many are assigned.
type pluginCounts struct {
	Resource   string `json:"resource"`
	Registered int    `json:"registered"`
	Held       int    `json:"held"`
	// Free counts the registered devices that are not assigned. An assigned device may no longer be registered.
	Free int `json:"free"`
}

// withNamesFromFiles returns a function that gives the name of a pod by its UID. It uses the names that kubelets from
// 1.38 on store in allocated_pods_state, if that is among the decoded contents, and otherwise calls fallback.
func withNamesFromFiles(contents []any, fallback func(uid string) string) func(uid string) string {
	stored := map[string]string{}
	for _, content := range contents {
		if c, ok := content.(*kubelet.AllocatedState); ok {
			for uid, pod := range c.Pods {
				if namespace, name := pod.Name(); name != "" {
					stored[uid] = namespace + "/" + name
				}
			}
		}
	}
	return func(uid string) string { return cmp.Or(stored[uid], fallback(uid)) }
}

// HoldingsOf merges what several state files assign, and arranges it in two ways: by container in the field Holders,
// and by NUMA node in the field NUMA.
//
// contents are the decoded files, as in the field Content of kubelet.Verdict. name gives the name of a pod by its UID,
// or "". machine is nil if it is not known. reserved is the cpuset that the kubelet keeps for the system.
func HoldingsOf(contents []any, name func(uid string) string, machine *machine.Machine, reserved string) Holdings {
	h := Holdings{Holders: []*assignee{}, Reserved: reserved, NUMA: []numaHoldings{}, Plugins: []pluginCounts{}, machine: machine}
	name = withNamesFromFiles(contents, name)
	byContainer := map[[2]string]*assignee{} // by pod UID and container name
	findOrAddHolder := func(uid, container string) *assignee {
		key := [2]string{uid, container}
		if byContainer[key] == nil {
			byContainer[key] = &assignee{Pod: cmp.Or(name(uid), uid), UID: uid, Container: container}
			h.Holders = append(h.Holders, byContainer[key])
		}
		return byContainer[key]
	}
	nodes := map[int]*numaHoldings{}
	findOrAddNode := func(id int) *numaHoldings {
		if nodes[id] == nil {
			nodes[id] = &numaHoldings{ID: id}
		}
		return nodes[id]
	}
	for _, content := range contents {
		for e := range holdings.Entries(content) {
			addEntry(findOrAddHolder(e.Pod, e.Container), e)
		}
		switch c := content.(type) { // the parts of each file that belong to no container
		case *kubelet.CPUState:
			h.Shared, h.cpusKnown = c.DefaultCPUSet, true
		case *kubelet.MemoryState:
			h.memoryState = c
			for id, n := range c.MachineState {
				if n != nil {
					findOrAddNode(id).Memory = n.MemoryMap
				}
			}
		case *kubelet.DeviceState:
			h.deviceState = c
			h.Plugins = append(h.Plugins, pluginsOf(c)...)
		}
	}
	slices.SortFunc(h.Holders, func(a, b *assignee) int {
		return cmp.Or(cmp.Compare(a.Pod, b.Pod), cmp.Compare(a.UID, b.UID), cmp.Compare(a.Container, b.Container))
	})
	if machine != nil {
		h.classifyCPUs(machine, findOrAddNode)
	}
	for _, n := range sorted.All(nodes) {
		h.NUMA = append(h.NUMA, *n)
	}
	return h
}

// addEntry merges the CPUs, memory, devices, claim and requests of a state file's entry into its holder.
func addEntry(h *assignee, e holdings.Entry) {
	h.CPUs = cmp.Or(e.CPUs, h.CPUs)
	if e.Memory != nil {
		h.Memory = e.Memory
	}
	for numa, ids := range sorted.All(e.DeviceIDs) {
		d := assignedDevices{Resource: e.Resource, IDs: ids}
		if numa >= 0 { // the file has -1 for devices without a NUMA node
			d.NUMA = &numa
		}
		h.Devices = append(h.Devices, d)
	}
	if e.Claim != nil {
		for _, driver := range sorted.Keys(e.Claim.DriverState) {
			h.Devices = append(h.Devices, devicesOfClaim(*e.Claim, driver))
		}
	}
	if e.Admitted != nil { // the resources with which the kubelet admitted the pod
		h.Requests, h.Limits = formatQuantities(e.Admitted.Requests), formatQuantities(e.Admitted.Limits)
	}
}

// pluginsOf counts the registered, assigned and free devices of each registered resource, sorted by name. An
// assigned device counts even if it is not registered, so the assigned and free ones can add up to more than are registered.
func pluginsOf(s *kubelet.DeviceState) (plugins []pluginCounts) {
	held := map[string]map[string]bool{}
	for e := range holdings.Entries(s) {
		if held[e.Resource] == nil {
			held[e.Resource] = map[string]bool{}
		}
		for _, id := range e.Devices() {
			held[e.Resource][id] = true
		}
	}
	for resource, registered := range sorted.All(s.RegisteredDevices) {
		free := slices.DeleteFunc(slices.Clone(registered), func(id string) bool { return held[resource][id] })
		plugins = append(plugins, pluginCounts{Resource: resource, Registered: len(registered), Held: len(held[resource]), Free: len(free)})
	}
	return plugins
}

// devicesOfClaim returns the devices that a claim has from one driver, as pool/device or, from old files, as CDI IDs.
func devicesOfClaim(claim kubelet.Claim, driver string) assignedDevices {
	d := assignedDevices{Resource: driver, Claim: claim.Namespace + "/" + claim.ClaimName, IDs: []string{}}
	for _, device := range claim.DriverState[driver].Devices {
		if device.DeviceName == "" { // kubelets up to 1.30 store only the CDI IDs
			d.IDs = append(d.IDs, device.CDIDeviceIDs...)
			continue
		}
		d.IDs = append(d.IDs, device.PoolName+"/"+device.DeviceName)
	}
	return d
}

func formatQuantities(list kubelet.ResourceList) map[string]string {
	out := make(map[string]string, len(list))
	for name, q := range list {
		out[string(name)] = q.String()
	}
	return out
}

// classifyCPUs divides the CPUs of each of the machine's NUMA nodes into exclusive, reserved and shared ones, and
// stores those lists in the numaHoldings that nodeByID returns.
//
// A CPU gets the first of those classes that fits. The order matters, because the shared pool in the state file
// normally includes the reserved CPUs. A CPU that fits no class appears only in the list of all the node's CPUs.
func (h *Holdings) classifyCPUs(machine *machine.Machine, nodeByID func(int) *numaHoldings) {
	for _, m := range machine.Nodes {
		var all, exclusive, reserved, shared []int
		for _, core := range m.Cores {
			for _, cpu := range core.Threads {
				all = append(all, cpu)
				switch {
				case slices.ContainsFunc(h.Holders, func(p *assignee) bool { return cpulist.Contains(p.CPUs, cpu) }):
					exclusive = append(exclusive, cpu)
				case cpulist.Contains(h.Reserved, cpu):
					reserved = append(reserved, cpu)
				case cpulist.Contains(h.Shared, cpu):
					shared = append(shared, cpu)
				}
			}
		}
		n := nodeByID(m.ID)
		n.CPUs, n.Exclusive, n.Reserved, n.Shared = cpuList(all), cpuList(exclusive), cpuList(reserved), cpuList(shared)
	}
}

// cpuList formats numbers as a cpuset list, such as "0-3,8".
func cpuList(cpus []int) string { return cpuset.New(cpus...).String() }
