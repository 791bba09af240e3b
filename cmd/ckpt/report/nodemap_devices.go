package report

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// deviceBarWidth is how many devices get a mark each. More are drawn to scale.
const deviceBarWidth = 16

// NUMADevices are the devices of one plugin's resource on a NUMA node.
type NUMADevices struct {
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
// The device checkpoint has NUMA nodes only for assigned devices. located has them for all devices, as a running
// kubelet reports them, or is nil. If it is given, it also replaces the counts in h.Plugins, since those from the file
// may be out of date.
func (h *Holdings) placeDevices(located holdings.DeviceNodes) {
	h.devices = map[string]map[string]*pluginDevice{}
	h.located = located
	device := func(resource, id string) *pluginDevice {
		if h.devices[resource] == nil {
			h.devices[resource] = map[string]*pluginDevice{}
		}
		if h.devices[resource][id] == nil {
			h.devices[resource][id] = &pluginDevice{nodes: slices.Clone(located[resource][id])}
		}
		return h.devices[resource][id]
	}
	for e := range holdings.Entries(h.deviceState) {
		for numa, ids := range e.DeviceIDs {
			for _, id := range ids {
				d := device(e.Resource, id)
				d.pods = collections.AppendUnique(d.pods, e.Pod)
				if numa >= 0 {
					d.nodes = collections.AppendUnique(d.nodes, int(numa))
				}
			}
		}
	}
	if located != nil {
		for i, plugin := range h.Plugins {
			h.Plugins[i].Registered, h.Plugins[i].Free = len(located[plugin.Resource]), 0
			for id := range located[plugin.Resource] {
				if device(plugin.Resource, id).pods == nil {
					h.Plugins[i].Free++
				}
			}
		}
	}
	for i, n := range h.NUMA {
		h.NUMA[i].Devices = h.devicesWhere(func(on []int) bool { return slices.Contains(on, n.ID) })
	}
}

// devicesWhere returns the assigned and free devices that matches selects, grouped by resource. matches is called with
// the NUMA nodes of each device. Devices without a NUMA node are left out. The lists of free devices are nil if no
// running kubelet has said where those are.
func (h Holdings) devicesWhere(matches func(nodes []int) bool) (all []NUMADevices) {
	for resource, devices := range sorted.All(h.devices) {
		here := NUMADevices{Resource: resource, Held: []string{}}
		if h.located != nil {
			here.Free = []string{}
		}
		for id, d := range sorted.All(devices) {
			switch {
			case len(d.nodes) == 0 || !matches(d.nodes):
			case d.pods == nil:
				here.Free = append(here.Free, id)
			default:
				here.Held = append(here.Held, id)
			}
		}
		if len(here.Held)+len(here.Free) > 0 {
			all = append(all, here)
		}
	}
	return all
}

// hasUnplacedFreeDevices reports whether the map shows assigned devices of a resource, but cannot show its free ones.
func (h Holdings) hasUnplacedFreeDevices() bool {
	if h.located != nil { // a running kubelet has told the NUMA nodes of all devices
		return false
	}
	drawn := h.devicesWhere(func([]int) bool { return true })
	return slices.ContainsFunc(h.Plugins, func(p Plugin) bool {
		return p.Free > 0 && slices.ContainsFunc(drawn, func(d NUMADevices) bool { return d.Resource == p.Resource })
	})
}

// summary says "3 free of 4", or "1 assigned" if the free devices are not known.
func (d NUMADevices) summary() string {
	if d.Free == nil {
		return fmt.Sprintf("%d assigned", len(d.Held))
	}
	return fmt.Sprintf("%d free of %d", len(d.Free), len(d.Held)+len(d.Free))
}

// drawDevices draws a bar for each resource, with a pod's letter for each assigned device.
func (m *nodeMap) drawDevices(p *page.Page, all []NUMADevices) {
	for _, d := range all {
		var marks []page.Span
		for _, id := range d.Held {
			marks = append(marks, m.deviceMark(m.devices[d.Resource][id]))
		}
		marks = append(marks, slices.Repeat([]page.Span{markFree}, len(d.Free))...)
		line := []page.Span{page.Faint.Say(fmt.Sprintf("  %-13s  [", "devices"))}
		width := min(len(marks), deviceBarWidth)
		for i := range width {
			mark := marks[i*(len(marks)-1)/max(width-1, 1)] // the first and the last device always show
			line = append(line, mark)
			m.used[mark] = true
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
