package report

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
)

// Holdings is who holds what, by one state file or by all files of a node together.
type Holdings struct {
	Holders []*Holder `json:"holders"`
	// Shared are the CPUs of all pods that have none to themselves. Some of them may be
	// Reserved, which no pod ever gets for itself.
	Shared   string     `json:"sharedCPUs"`
	Reserved string     `json:"reservedCPUs"`
	NUMA     []NUMANode `json:"numa"`
	Plugins  []Plugin   `json:"plugins"`
	// cpusKnown: a file says who has which CPUs.
	cpusKnown   bool
	machine     *preflight.Machine // nil: unknown
	memoryState *kubelet.MemoryState
	observed    *assess.Result // nil: only the files are known
}

// Holder is a container, or a pod as a whole, and what it has to itself.
type Holder struct {
	Pod       string            `json:"pod"` // namespace/name, or the UID if that is not known
	UID       string            `json:"uid"`
	Container string            `json:"container"` // "": the pod as a whole
	CPUs      string            `json:"cpus,omitempty"`
	Memory    []kubelet.Block   `json:"memory,omitempty"`
	Devices   []Devices         `json:"devices,omitempty"`
	Requests  map[string]string `json:"requests,omitempty"`
	Limits    map[string]string `json:"limits,omitempty"`
	// Status is "running", "ended", "not running" or "gone"; "": unknown.
	Status string `json:"status,omitempty"`
}

// Devices are those of one resource, or of one driver for a claim.
type Devices struct {
	Resource string   `json:"resource"`
	Claim    string   `json:"claim,omitempty"` // namespace/name
	NUMA     *int64   `json:"numa,omitempty"`  // nil: none, or not known
	IDs      []string `json:"ids"`
}

// NUMANode is one NUMA node: its CPUs if the machine is known, its memory if the memory
// manager keeps book of it.
type NUMANode struct {
	ID        int                                           `json:"id"`
	CPUs      string                                        `json:"cpus"`
	Exclusive string                                        `json:"exclusiveCPUs"`
	Reserved  string                                        `json:"reservedCPUs"`
	Shared    string                                        `json:"sharedCPUs"` // and not reserved
	Memory    map[kubelet.ResourceName]*kubelet.MemoryTable `json:"memory,omitempty"`
}

// Plugin is how many devices a plugin has registered, and how many are held.
type Plugin struct {
	Resource   string `json:"resource"`
	Registered int    `json:"registered"`
	Held       int    `json:"held"`
	// Free are registered and not held. A device that is held may no longer be registered.
	Free int `json:"free"`
}

// namesIn adds the names of pods that files of kubelet 1.38 have.
func namesIn(contents []any, name func(uid string) string) func(uid string) string {
	own := map[string]string{}
	for _, content := range contents {
		if c, ok := content.(*kubelet.AllocatedState); ok {
			for uid, pod := range c.Pods {
				if namespace, name := pod.Name(); name != "" {
					own[uid] = namespace + "/" + name
				}
			}
		}
	}
	return func(uid string) string { return cmp.Or(own[uid], name(uid)) }
}

// HoldingsOf returns who holds what by the contents of state files (see
// kubelet.Verdict). Name says what people call the pod with a UID; "": not known. The
// machine may be nil; reserved are the CPUs that its kubelet keeps for the system.
func HoldingsOf(contents []any, name func(uid string) string, machine *preflight.Machine, reserved string) Holdings {
	h := Holdings{Holders: []*Holder{}, Reserved: reserved, NUMA: []NUMANode{}, Plugins: []Plugin{}, machine: machine}
	name = namesIn(contents, name)
	byName := map[[2]string]*Holder{}
	holder := func(uid, container string) *Holder {
		key := [2]string{uid, container}
		if byName[key] == nil {
			byName[key] = &Holder{Pod: cmp.Or(name(uid), uid), UID: uid, Container: container}
			h.Holders = append(h.Holders, byName[key])
		}
		return byName[key]
	}
	nodes := map[int]*NUMANode{}
	node := func(id int) *NUMANode {
		if nodes[id] == nil {
			nodes[id] = &NUMANode{ID: id}
		}
		return nodes[id]
	}
	for _, content := range contents {
		switch c := content.(type) {
		case *kubelet.CPUState:
			h.Shared, h.cpusKnown = c.DefaultCPUSet, true
			for uid, containers := range c.Entries {
				for container, cpus := range containers {
					holder(uid, container).CPUs = cpus
				}
			}
			for uid, cpus := range c.PodEntries {
				holder(uid, "").CPUs = cpus
			}
			for id, cpus := range c.Containers {
				holder("", id).CPUs = cpus
			}
		case *kubelet.MemoryState:
			h.memoryState = c
			for uid, containers := range c.Entries {
				for container, blocks := range containers {
					holder(uid, container).Memory = blocks
				}
			}
			for uid, pod := range c.PodEntries {
				holder(uid, "").Memory = pod.MemoryBlocks
			}
			for id, n := range c.MachineState {
				if n != nil {
					node(id).Memory = n.MemoryMap
				}
			}
		case *kubelet.DeviceState:
			h.devices(c, holder)
		case *kubelet.DRAState:
			for _, claim := range c.List() {
				for uid := range claim.PodUIDs {
					p := holder(uid, "")
					for _, driver := range slices.Sorted(maps.Keys(claim.DriverState)) {
						p.Devices = append(p.Devices, claimed(claim, driver))
					}
				}
			}
		case *kubelet.AllocatedState:
			for uid, pod := range c.ByPod() {
				for container, r := range pod.ContainerResources {
					p := holder(uid, container)
					p.Requests, p.Limits = amounts(r.Requests), amounts(r.Limits)
				}
				if r := pod.PodLevelResources; r != nil {
					p := holder(uid, "")
					p.Requests, p.Limits = amounts(r.Requests), amounts(r.Limits)
				}
			}
		}
	}
	slices.SortFunc(h.Holders, func(a, b *Holder) int {
		return cmp.Or(cmp.Compare(a.Pod, b.Pod), cmp.Compare(a.Container, b.Container))
	})
	if machine != nil {
		h.cpus(machine, node)
	}
	for _, id := range slices.Sorted(maps.Keys(nodes)) {
		h.NUMA = append(h.NUMA, *nodes[id])
	}
	return h
}

func (h *Holdings) devices(s *kubelet.DeviceState, holder func(uid, container string) *Holder) {
	held := map[string]map[string]bool{}
	for _, e := range s.PodDeviceEntries {
		p := holder(e.PodUID, e.ContainerName)
		if held[e.ResourceName] == nil {
			held[e.ResourceName] = map[string]bool{}
		}
		for _, id := range slices.Sorted(maps.Keys(e.DeviceIDs)) {
			d := Devices{Resource: e.ResourceName, IDs: e.DeviceIDs[id]}
			if id >= 0 {
				d.NUMA = &id
			}
			p.Devices = append(p.Devices, d)
			for _, device := range d.IDs {
				held[e.ResourceName][device] = true
			}
		}
	}
	for _, resource := range slices.Sorted(maps.Keys(s.RegisteredDevices)) {
		registered := s.RegisteredDevices[resource]
		free := slices.DeleteFunc(slices.Clone(registered), func(id string) bool { return held[resource][id] })
		h.Plugins = append(h.Plugins, Plugin{resource, len(registered), len(held[resource]), len(free)})
	}
}

func claimed(claim kubelet.Claim, driver string) Devices {
	d := Devices{Resource: driver, Claim: claim.Namespace + "/" + claim.ClaimName, IDs: []string{}}
	for _, device := range claim.DriverState[driver].Devices {
		if device.DeviceName == "" { // kubelets up to 1.30 wrote down no more
			d.IDs = append(d.IDs, device.CDIDeviceIDs...)
			continue
		}
		d.IDs = append(d.IDs, device.PoolName+"/"+device.DeviceName)
	}
	return d
}

func amounts(list kubelet.ResourceList) map[string]string {
	out := make(map[string]string, len(list))
	for name, q := range list {
		out[string(name)] = q.String()
	}
	return out
}

// cpus shares out the CPUs of each NUMA node.
func (h *Holdings) cpus(machine *preflight.Machine, node func(int) *NUMANode) {
	for _, m := range machine.Nodes {
		var all, exclusive, reserved, shared []int
		for _, core := range m.Cores {
			for _, cpu := range core.Threads {
				all = append(all, cpu)
				switch {
				case slices.ContainsFunc(h.Holders, func(p *Holder) bool { return among(p.CPUs, cpu) }):
					exclusive = append(exclusive, cpu)
				case among(h.Reserved, cpu):
					reserved = append(reserved, cpu)
				case among(h.Shared, cpu):
					shared = append(shared, cpu)
				}
			}
		}
		n := node(m.ID)
		n.CPUs, n.Exclusive, n.Reserved, n.Shared = cpuList(all), cpuList(exclusive), cpuList(reserved), cpuList(shared)
	}
}

func cpuList(cpus []int) string { return cpuset.New(cpus...).String() }

// among reports whether a CPU is in a list such as "0-3,8". A list may name millions, so
// it is not taken apart.
func among(list string, cpu int) bool {
	for part := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		a, errA := strconv.Atoi(from)
		b, errB := strconv.Atoi(to)
		if errA == nil && errB == nil && a <= cpu && cpu <= b {
			return true
		}
	}
	return false
}
