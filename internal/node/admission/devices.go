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

// podDeviceHints returns the device manager's topology hints for the pod's total requests, given the devices that
// its containers have already.
func (a *attempt) podDeviceHints() []hints {
	own := devicesByResource{}
	for _, byResource := range a.held.devices {
		for name, devices := range byResource {
			own[name] = append(devicesExcept(own[name], devices), devices...)
		}
	}
	return a.deviceHints(a.pod.totalRequests(), own)
}

// deviceHints returns the device manager's topology hints for each requested resource whose devices have NUMA affinity.
// There are none before the plugins have registered.
//
// A hint must cover the devices that are assigned already, or else those reusable from init containers. If the number
// assigned is not the one requested, no hint fits.
func (a *attempt) deviceHints(requests amounts, assigned devicesByResource) (all []hints) {
	for _, name := range a.requestedDeviceResources(requests) {
		need := requests[name]
		within := nodesOf(a.devices[name])
		if a.noPlugins || within == 0 {
			continue
		}
		if !a.narrowsDeviceHints {
			within = a.allNodes()
		}
		free, required := a.free.devices[name], a.reusableDevices[name]
		if len(assigned[name]) > 0 {
			free, required = nil, assigned[name]
			if int64(len(required)) != need {
				all = append(all, noHints(name))
				continue
			}
		}
		effortPerCount := len(a.devices[name]) / cheapChecksPerStep
		minNodes := a.narrowestMatch(within, func(m mask) bool {
			return a.spendEffort(effortPerCount) && countDevicesOn(a.devices[name], m) >= need
		}).count()
		h := hints{
			resource: name,
			within:   within,
			possible: func(m mask) bool {
				if !within.contains(m) || !a.spendEffort(effortPerCount) {
					return false
				}
				// m must have all required devices whose NUMA nodes are known, and enough free ones for the rest.
				covered := countDevicesOn(required, m)
				return covered == countDevicesOn(required, within) && covered+countDevicesOn(free, m) >= need
			},
			minimal: func(m mask) bool { return m.count() == minNodes },
		}
		if len(required) == 0 {
			h.shortfall = func() string { return a.deviceShortfall(name, need) }
		}
		all = append(all, h)
	}
	return all
}

// assignDevices gives a container the devices that it requests, unless it has them already, and updates what later
// containers may reuse. Until the device plugins have registered, the kubelet rejects a container that it considers
// stopped, even if that container has its devices.
func (a *attempt) assignDevices(c container, aligned alignment) *Rejection {
	for _, name := range a.requestedDeviceResources(c.requests) {
		own := a.held.devices[c.name][name]
		if a.noPlugins && (c.stopped || c.mayLookStopped) {
			return rejectForLatePlugin(c, name)
		}
		if own == nil {
			// The kubelet prefers reusable devices, and then aligned ones. Within each group, the plugin or chance
			// decides.
			nodes := aligned().nodes
			free := a.free.devices[name]
			near := slices.DeleteFunc(slices.Clone(free), func(d device) bool { return d.nodes&nodes == 0 })
			candidates := slices.Concat(a.reusableDevices[name], near, devicesExcept(free, near))
			if int64(len(candidates)) < c.requests[name] {
				return a.rejectForDevices(name, c.requests[name], len(candidates))
			}
			// The simulation takes the first candidates. A plugin may take others, so record where those can be.
			eligible := candidates
			if preferred := len(a.reusableDevices[name]) + len(near); int64(preferred) >= c.requests[name] {
				eligible = candidates[:preferred]
			}
			a.deviceSources = withEntry(a.deviceSources, c.name, a.deviceSources[c.name]|nodesOf(eligible))
			own = candidates[:c.requests[name]]
			a.free.devices = withEntry(a.free.devices, name, devicesExcept(free, own))
			a.tookFromPool = true
			a.held.devices = withEntry(a.held.devices, c.name, withEntry(a.held.devices[c.name], name, own))
		}
		if c.role != inventory.Init && len(a.reusableDevices[name]) == 0 {
			continue // it neither reuses devices nor leaves any
		}
		reusable := devicesExcept(a.reusableDevices[name], own)
		if c.role == inventory.Init {
			reusable = append(reusable, own...)
		}
		a.reusableDevices = withEntry(a.reusableDevices, name, reusable)
	}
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
