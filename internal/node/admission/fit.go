package admission

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
)

// Verdict is what a kubelet does with a new pod.
type Verdict string

// The verdicts.
const (
	Admitted Verdict = "admitted"
	Rejected Verdict = "rejected"
	Unknown  Verdict = "unknown"
)

// Fit is the answer for a new pod.
type Fit struct {
	Verdict    Verdict     `json:"verdict"`
	Rejection  *Rejection  `json:"rejection,omitempty"`
	Containers []Placement `json:"containers,omitempty"`
	// Why says why the verdict is Unknown. Containers is still set if only the sum of all requests is.
	Why string `json:"why,omitempty"`
	// Unchecked is what the verdict does not cover on this node.
	Unchecked []string `json:"unchecked,omitempty"`
}

// Placement is what a container of an admitted pod gets. It shares what is empty with other pods.
type Placement struct {
	Name        string `json:"name"`
	CPUs        string `json:"cpus,omitempty"`
	CPUNodes    []int  `json:"cpuNUMANodes,omitempty"`
	MemoryNodes []int  `json:"memoryNUMANodes,omitempty"`
}

// DeviceNodes are the NUMA nodes of devices, by resource and ID. Only a running kubelet
// knows them for devices that are free.
type DeviceNodes map[string]map[string][]int

// Fit offers a new pod to the running kubelet. Located may be nil.
func (k *Kubelet) Fit(pod *Pod, located DeviceNodes) Fit {
	k = new(*k)
	k.begin()
	free := k.vacate()
	used, atMost := k.requested()
	var unchecked []string
	if !k.observed {
		unchecked = append(unchecked, "which pods still run; all in the state files are counted")
	}
	requests := pod.requests()
	k.devices, free.devices = k.locate(k.devices, located), k.locate(free.devices, located)
	for _, name := range requests.names() {
		all, plugin := k.devices[name]
		switch {
		case !plugin && isExtended(name):
			k.giveUp(fmt.Errorf("no device plugin on this node has registered %s", name))
		case !plugin && name != cpu && !isMemory(name):
			unchecked = append(unchecked, "the request for "+string(name))
		case plugin && located[string(name)] == nil && k.policy != noPolicy && len(k.machine.Nodes) > 1 &&
			requests[name] > 0 && requests[name] <= int64(len(free.devices[name])) &&
			(nodesOf(all) != 0 || len(all) == len(k.initial.devices[name])): // else the assigned ones show that they have none
			k.giveUp(fmt.Errorf("only the running kubelet knows the NUMA nodes of free %s devices", name))
		}
	}
	fit := k.offer(pod, free, used)
	if names := k.deviceNames(requests); names != nil {
		for _, name := range names {
			slices.Reverse(free.devices[name])
		}
		if other := k.offer(pod, free, used); other.Verdict != fit.Verdict || !reflect.DeepEqual(other.Containers, fit.Containers) {
			k.giveUp(fmt.Errorf("it depends on which %s devices the plugin chooses", names[0]))
		}
	}
	if k.err != nil {
		return Fit{Verdict: Unknown, Why: k.err.Error()}
	}
	if fit.Verdict == Admitted && (slices.ContainsFunc(k.residents, k.hidesRequests) || k.offer(pod, free, atMost).Verdict != Admitted) {
		fit.Verdict, fit.Why = Unknown, "the resource managers have room for it, but the node does not record what all other pods request"
	}
	fit.Unchecked = unchecked
	return fit
}

// locate returns a copy of the devices with the NUMA nodes that are known.
func (k *Kubelet) locate(devices map[kubelet.ResourceName][]device, located DeviceNodes) map[kubelet.ResourceName][]device {
	devices = maps.Clone(devices)
	for name, all := range devices {
		devices[name] = slices.Clone(all)
		for i, d := range all {
			devices[name][i].nodes |= k.maskOf(located[string(name)][d.id]...)
		}
	}
	return devices
}

// vacate releases what pods that are gone still hold, as a running kubelet does before each
// admission.
func (k *Kubelet) vacate() pool {
	free := k.initial
	for _, r := range k.residents {
		if r.seen != nil || !k.observed {
			continue
		}
		free.cpus = k.countCPUs(free.cpus.set.Union(slices.Collect(maps.Values(r.held.cpus))...))
		_, whole := r.held.memory[holdings.WholePod]
		for name, own := range r.held.memory {
			if whole == (name == holdings.WholePod) {
				free.memory.release(own, k.allocatableMemory)
			}
		}
		for _, container := range slices.Sorted(maps.Keys(r.held.devices)) {
			for name, own := range r.held.devices[container] {
				free.devices = with(free.devices, name, append(without(free.devices[name], own), own...))
			}
		}
	}
	return free
}

// requested bounds what all pods request together, which depends on the roles and the order
// of their containers.
func (k *Kubelet) requested() (least, most amounts) {
	least, most = amounts{}, amounts{}
	for _, r := range k.residents {
		if k.observed && r.seen == nil {
			continue
		}
		lowest, highest := *r.specs[0], amounts{}
		if r.rolesUnknown {
			lowest.containers = slices.Clone(lowest.containers)
			for i := range lowest.containers {
				lowest.containers[i].role = initContainer
			}
		}
		for _, spec := range r.specs {
			for name, n := range spec.requests() {
				highest[name] = max(highest[name], n)
			}
		}
		least.add(lowest.requests())
		most.add(highest)
	}
	return least, most
}

// hidesRequests reports whether a pod requests more than the files say. Pod-level requests
// that are not recorded show in a pod that lacks the assignments or the QoS class that its
// containers' requests would give it.
func (k *Kubelet) hidesRequests(r *resident) bool {
	pod := r.specs[0]
	switch {
	case k.observed && r.seen == nil:
		return false
	case r.allocated.ContainerResources == nil:
		return true
	case k.recordsPodLevel || !k.podLevelGate || pod.guaranteed || pod.podLevel != nil:
		return false
	case slices.ContainsFunc(pod.containers, func(c container) bool { return !c.guaranteed }):
		return r.guaranteed
	}
	return k.staticMemory || k.staticCPUs && slices.ContainsFunc(pod.containers, func(c container) bool { return c.requests.wholeCPUs() > 0 })
}

func (k *Kubelet) offer(pod *Pod, free pool, used amounts) Fit {
	a := attempt{Kubelet: k, pod: pod, free: free}
	if r := a.admit(); r != nil {
		return Fit{Verdict: Rejected, Rejection: r}
	}
	requests, total := pod.requests(), maps.Clone(used)
	total.add(requests)
	for _, name := range k.exceeded(total) {
		if requests[name] > 0 {
			return Fit{Verdict: Rejected, Rejection: &Rejection{Cause: Overcommitted, Reason: "OutOf" + string(name),
				Detail: fmt.Sprintf("it requests %s, and the node has %s left to allocate",
					describe(name, requests[name]), describe(name, max(0, k.allocatable[name]-used[name])))}}
		}
	}
	fit := Fit{Verdict: Admitted}
	for _, c := range pod.containers {
		p := Placement{Name: c.name, CPUs: a.held.cpus[c.name].String()}
		for _, id := range a.held.cpus[c.name].UnsortedList() {
			p.CPUNodes = append(p.CPUNodes, k.machine.Nodes[k.places[id].node].ID)
		}
		p.CPUNodes = cpuset.New(p.CPUNodes...).List()
		if own := a.held.memory[c.name]; len(own.sizes) > 0 {
			p.MemoryNodes = k.numaIDs(own.nodes)
		}
		fit.Containers = append(fit.Containers, p)
	}
	return fit
}
