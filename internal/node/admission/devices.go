package admission

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// device is one device of a device plugin, with its NUMA nodes.
type device struct {
	id    string
	nodes mask // 0 if the device has no NUMA affinity, or none is known
}

// pluginCase is an assumption about the device plugins at the time of an admission.
type pluginCase int

const (
	pluginsReady      pluginCase = iota // they have registered the devices that ckpt knows of
	pluginsLate                         // the kubelet has just started, and no plugin has registered yet
	devicesOnAllNodes                   // they have registered, and each NUMA node has some of their devices
)

type devicesByResource map[kubelet.ResourceName][]device

// countDevicesOn counts the devices that are attached to any of the NUMA nodes.
func countDevicesOn(devices []device, nodes mask) (count int64) {
	for _, d := range devices {
		if d.nodes&nodes != 0 {
			count++
		}
	}
	return count
}

// nodesOf returns the NUMA nodes to which any of the devices is attached.
func nodesOf(devices []device) (nodes mask) {
	for _, d := range devices {
		nodes |= d.nodes
	}
	return nodes
}

// devicesExcept returns a copy of devices without those whose ID is in excluded.
func devicesExcept(devices, excluded []device) []device {
	drop := make(map[string]bool, len(excluded))
	for _, d := range excluded {
		drop[d.id] = true
	}
	return slices.DeleteFunc(slices.Clone(devices), func(d device) bool { return drop[d.id] })
}

// unionOfDevices returns a new list with the devices of both lists. A device that is in both appears once.
func unionOfDevices(first, second []device) []device {
	return append(devicesExcept(first, second), second...)
}

// requestedDeviceResources returns the requested resources that the device checkpoint knows, sorted.
func (k *Kubelet) requestedDeviceResources(requests amounts) (names []kubelet.ResourceName) {
	for name := range k.devices {
		if requests[name] > 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// lacksFreeDeviceNodes reports whether the topology manager aligns the devices of a resource, but only the assigned ones have
// known NUMA nodes.
func (k *Kubelet) lacksFreeDeviceNodes(name kubelet.ResourceName) bool {
	return k.policy != noPolicy && len(k.machine.Nodes) > 1 && k.reported[string(name)] == nil && nodesOf(k.devices[name]) != 0
}

// podDeviceHints returns the device manager's topology hints for the pod's total requests, given the devices that
// its containers have already.
func (a *attempt) podDeviceHints() []hints {
	own := devicesByResource{}
	for _, byResource := range a.held.devices {
		for name, devices := range byResource {
			own[name] = unionOfDevices(own[name], devices)
		}
	}
	return a.deviceHints(a.pod.totalRequests(), own)
}

// deviceHints returns the device manager's topology hints for each requested resource whose devices have NUMA affinity.
// assigned are the devices that the container or pod has already. There are no hints before the device plugins have
// registered.
func (a *attempt) deviceHints(requests amounts, assigned devicesByResource) (all []hints) {
	for _, name := range a.requestedDeviceResources(requests) {
		hasAffinity := nodesOf(a.devices[name]) != 0
		if hasAffinity && a.plugins != pluginsLate {
			all = append(all, a.hintsForDeviceResource(name, requests[name], assigned[name]))
		}
	}
	return all
}

// hintsForDeviceResource returns the topology hints for a request of need devices of one resource.
//
// For a new assignment, a set of NUMA nodes must contain the devices that are reusable from init containers, and enough
// free devices for the rest. If devices are assigned already, a set must contain those instead, and no set fits if their
// number differs from need.
func (a *attempt) hintsForDeviceResource(name kubelet.ResourceName, need int64, assigned []device) hints {
	free, required := a.free.devices[name], a.reusableDevices[name]
	if len(assigned) > 0 {
		if int64(len(assigned)) != need {
			return noHints(name)
		}
		free, required = nil, assigned
	}
	searched := a.allNodes()
	if a.narrowsDeviceHints && a.plugins != devicesOnAllNodes { // from 1.36 on, hints name only the NUMA nodes that have such devices
		searched = nodesOf(a.devices[name])
	}
	countingEffort := len(a.devices[name]) / cheapChecksPerStep // each count is charged to the simulation's limit of work
	fitsIfAllFree := func(nodes mask) bool {
		return a.spendEffort(countingEffort) && countDevicesOn(a.devices[name], nodes) >= need
	}
	minNodes := a.narrowestMatch(searched, fitsIfAllFree).count()
	fitsOn := func(nodes mask) bool {
		if !searched.contains(nodes) || !a.spendEffort(countingEffort) {
			return false
		}
		requiredOnNodes := countDevicesOn(required, nodes)
		hasAllRequired := requiredOnNodes == countDevicesOn(required, searched) // devices without known nodes do not count
		hasEnough := requiredOnNodes+countDevicesOn(free, nodes) >= need
		return hasAllRequired && hasEnough
	}
	hasMinimalSize := func(nodes mask) bool { return nodes.count() == minNodes }
	h := hints{resource: name, within: searched, fitsOn: fitsOn, hasMinimalSize: hasMinimalSize}
	// The shortfall message compares the whole request with the free devices. That would mislead if assigned or reusable
	// devices cover a part of it.
	if len(required) == 0 {
		h.shortfall = func() string { return a.deviceShortfall(name, need) }
	}
	return h
}

// assignDevices gives a container the devices that it requests, unless it has them already, and updates which devices
// later containers of the pod may reuse. It returns a rejection, or nil.
//
// Until the device plugins have registered, the kubelet rejects a container that it considers stopped, even if the
// container has its devices.
func (a *attempt) assignDevices(c container, aligned alignment) *Rejection {
	for _, name := range a.requestedDeviceResources(c.requests) {
		if a.plugins == pluginsLate && (c.stopped || c.mayLookStopped) {
			return rejectForLatePlugin(c, name)
		}
		if a.held.devices[c.name][name] == nil {
			if r := a.takeDevices(c, name, aligned().nodes); r != nil {
				return r
			}
		}
		// The devices of an init container become reusable. Those of any other container stop being reusable.
		own, reusable := a.held.devices[c.name][name], a.reusableDevices[name]
		if c.role == inventory.Init {
			a.reusableDevices = withEntry(a.reusableDevices, name, unionOfDevices(reusable, own))
		} else if len(reusable) > 0 {
			a.reusableDevices = withEntry(a.reusableDevices, name, devicesExcept(reusable, own))
		}
	}
	return nil
}

// takeDevices assigns to a container as many devices of one resource as it requests. It returns a rejection if there are
// too few, and nil otherwise.
//
// Like the kubelet, it prefers devices that are reusable from init containers, and then those on the given NUMA nodes.
func (a *attempt) takeDevices(c container, name kubelet.ResourceName, nodes mask) *Rejection {
	need := c.requests[name]
	free, reusable := a.free.devices[name], a.reusableDevices[name]
	near := slices.DeleteFunc(slices.Clone(free), func(d device) bool { return d.nodes&nodes == 0 })
	far := devicesExcept(free, near)
	candidates := slices.Concat(reusable, near, far)
	if int64(len(candidates)) < need {
		return a.rejectForDevices(name, need, len(candidates))
	}

	// The simulation takes the first candidates. A real plugin may take others, so record on which nodes those can be.
	possibleNodes := nodesOf(reusable) | nodesOf(near)
	if int64(len(reusable)+len(near)) < need {
		possibleNodes |= nodesOf(far)
	}
	a.possibleDeviceNodes = withEntry(a.possibleDeviceNodes, c.name, a.possibleDeviceNodes[c.name]|possibleNodes)

	taken := candidates[:need]
	a.free.devices = withEntry(a.free.devices, name, devicesExcept(free, taken))
	a.madeNewAssignment = true
	ofContainer := withEntry(a.held.devices[c.name], name, taken)
	a.held.devices = withEntry(a.held.devices, c.name, ofContainer)
	return nil
}

// rejectForLatePlugin returns the rejection of a container that does not seem to run, and whose device plugin has not
// yet registered with the restarted kubelet.
func rejectForLatePlugin(c container, name kubelet.ResourceName) *Rejection {
	why := "it is not running"
	if !c.stopped {
		why = "it has been restarted, and this kubelet may mistake it for stopped"
	}
	return &Rejection{Cause: PluginLate, Reason: reasonUnexpected,
		Detail: fmt.Sprintf("%s, so the device plugin for %s must register before the kubelet admits the pod", why, name)}
}
