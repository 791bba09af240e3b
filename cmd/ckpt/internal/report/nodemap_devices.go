package report

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// deviceBarWidth is how many devices get a mark each. More are drawn to scale.
const deviceBarWidth = 16

// numaDevices are the devices of one plugin's resource on a NUMA node.
type numaDevices struct {
	Resource string   `json:"resource"`
	Held     []string `json:"held"`
	// Free is nil if no running kubelet has said where the free devices are.
	Free []string `json:"free"`
}

// pluginDevice is one device of a device plugin, with all its NUMA nodes and the pods that it is assigned to.
type pluginDevice struct {
	nodes []int
	pods  []string // UIDs
}

// placeDevices works out the NUMA nodes and the pods of each device of a device plugin. It stores them in h.devices,
// and lists the devices under their nodes in h.NUMA.
//
// The device checkpoint has NUMA nodes only for assigned devices. reported has them for all devices, as a running
// kubelet reports them, or is nil. If it is given, it also replaces the counts in h.Plugins, since those from the file
// may be out of date.
func (h *Holdings) placeDevices(reported holdings.DeviceNodes) {
	h.devices = map[string]map[string]*pluginDevice{}
	h.reportedNodes = reported
	for entry := range holdings.Entries(h.deviceState) {
		for numaNode, ids := range entry.DeviceIDs {
			for _, id := range ids {
				device := h.findOrAddDevice(entry.Resource, id)
				device.pods = collections.AppendUnique(device.pods, entry.Pod)
				if numaNode >= 0 { // the file has -1 for a device without a NUMA node
					device.nodes = collections.AppendUnique(device.nodes, int(numaNode))
				}
			}
		}
	}
	if reported != nil {
		h.addReportedDevices()
	}
	for i, n := range h.NUMA {
		h.NUMA[i].Devices = h.devicesWhere(func(nodes []int) bool { return slices.Contains(nodes, n.ID) })
	}
}

// addReportedDevices adds each plugin's devices that the running kubelet reports to h.devices, and counts the registered
// and the free ones in h.Plugins anew. The assigned devices must already be in h.devices.
func (h *Holdings) addReportedDevices() {
	for i := range h.Plugins {
		plugin := &h.Plugins[i]
		reported := h.reportedNodes[plugin.Resource]
		plugin.Registered, plugin.Free = len(reported), 0
		for id := range reported {
			device := h.findOrAddDevice(plugin.Resource, id)
			if device.pods == nil { // the device is assigned to no pod
				plugin.Free++
			}
		}
	}
}

// findOrAddDevice returns the entry of h.devices for a device. A new entry has no pods, and has the NUMA nodes that the
// running kubelet reports, if any.
func (h *Holdings) findOrAddDevice(resource, id string) *pluginDevice {
	if h.devices[resource] == nil {
		h.devices[resource] = map[string]*pluginDevice{}
	}
	if h.devices[resource][id] == nil {
		h.devices[resource][id] = &pluginDevice{nodes: slices.Clone(h.reportedNodes[resource][id])}
	}
	return h.devices[resource][id]
}

// devicesWhere returns the assigned and free devices for whose NUMA nodes isWanted returns true, grouped by resource.
// Devices without a NUMA node are left out. The lists of free devices are nil if no running kubelet has said where
// those are.
func (h Holdings) devicesWhere(isWanted func(nodes []int) bool) (all []numaDevices) {
	for resource, devices := range sorted.All(h.devices) {
		selected := numaDevices{Resource: resource, Held: []string{}}
		if h.reportedNodes != nil {
			selected.Free = []string{}
		}
		for id, d := range sorted.All(devices) {
			if len(d.nodes) == 0 || !isWanted(d.nodes) {
				continue
			}
			if d.pods == nil { // the device is assigned to no pod
				selected.Free = append(selected.Free, id)
			} else {
				selected.Held = append(selected.Held, id)
			}
		}
		if len(selected.Held)+len(selected.Free) > 0 {
			all = append(all, selected)
		}
	}
	return all
}

// omitsFreeDevices reports whether the map shows the assigned devices of a resource, but not its free ones. The state
// file records the NUMA node of a device only while it is assigned. So unless a running kubelet was asked, a free
// device cannot be drawn under any NUMA node.
func (h Holdings) omitsFreeDevices() bool {
	if h.reportedNodes != nil { // a running kubelet has told the NUMA nodes of all devices
		return false
	}
	onAnyNode := func([]int) bool { return true }
	drawn := h.devicesWhere(onAnyNode)
	return slices.ContainsFunc(h.Plugins, func(p pluginCounts) bool {
		return p.Free > 0 && slices.ContainsFunc(drawn, func(d numaDevices) bool { return d.Resource == p.Resource })
	})
}

// summary returns a count of the devices, such as "3 free of 4". If the free devices are not known, it counts only the
// others, as in "1 assigned".
func (d numaDevices) summary() string {
	if d.Free == nil {
		return fmt.Sprintf("%d assigned", len(d.Held))
	}
	return fmt.Sprintf("%d free of %d", len(d.Free), len(d.Held)+len(d.Free))
}

// shrinkToBar returns marks if they fit into a bar of devices. Otherwise it returns an evenly spaced selection of them,
// which includes the first and the last.
func shrinkToBar(marks []page.Span) []page.Span {
	if len(marks) <= deviceBarWidth {
		return marks
	}
	lastMark, lastCell := len(marks)-1, deviceBarWidth-1
	selected := make([]page.Span, deviceBarWidth)
	for cell := range selected {
		selected[cell] = marks[cell*lastMark/lastCell]
	}
	return selected
}

// drawDevices draws a bar for each resource, with a pod's letter for each assigned device and a dot for each free one.
// If the bar is too short for all devices, it shows a selection of them. The count after the bar always covers all devices.
func (m *nodeMap) drawDevices(p *page.Page, all []numaDevices) {
	for _, d := range all {
		var marks []page.Span
		for _, id := range d.Held {
			marks = append(marks, m.deviceMark(m.devices[d.Resource][id]))
		}
		marks = append(marks, slices.Repeat([]page.Span{markFree}, len(d.Free))...)
		line := []page.Span{page.Faint.Say(fmt.Sprintf("  %-13s  [", "devices"))}
		for _, mark := range shrinkToBar(marks) {
			line = append(line, mark)
			m.used[mark] = true // for the legend
		}
		p.Line(append(line, page.Faint.Say("]"), page.Span{Text: "  " + d.Resource + ": " + d.summary()})...)
	}
}

// deviceMark returns the mark of an assigned device: its pod's letter, or the sign for two pods or for a pod without a
// letter.
func (m *nodeMap) deviceMark(d *pluginDevice) page.Span {
	if len(d.pods) > 1 {
		return markConflict
	}
	if mark, found := m.marks[d.pods[0]]; found {
		return mark
	}
	return markHeld
}
