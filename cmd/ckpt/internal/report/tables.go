package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// writeHoldings writes the assignments. If the machine is known, it draws a map of the NUMA nodes first. Then come the
// tables of what each container has, the counts of each plugin's devices, and the memory manager's groups of NUMA
// nodes.
func (h Holdings) writeHoldings(p *page.Page) {
	// If it is unknown which CPUs share a core, a map would show each CPU as a separate core.
	coresAreUnknown := h.observed != nil && h.observed.Snapshot.Gaps.Has(gap.Cores)
	if h.machine != nil && !coresAreUnknown {
		m := newNodeMap(h)
		m.draw(p)
		h.writeHolderTables(p, m.marks)
	} else {
		h.writeHolderTables(p, nil /* marks */)
		h.writeMemoryTable(p) // in place of the map's bars
	}
	plugins := newTable("lrrl", "DEVICES", "ASSIGNED", "FREE")
	for _, d := range h.Plugins {
		if d.Registered == 0 {
			plugins.Row(d.Resource, fmt.Sprint(d.Held), "-", "the plugin offers no healthy device")
		} else {
			plugins.Row(d.Resource, fmt.Sprint(d.Held), fmt.Sprint(d.Free))
		}
	}
	p.Section(plugins)
	h.writeFreedDevicesNote(p)
	h.writeMemoryPools(p, allNUMANodes)
}

// writeFreedDevicesNote says that the devices of pods that have ended are not lost, if the tables may show any as assigned.
func (h Holdings) writeFreedDevicesNote(p *page.Page) {
	for _, c := range h.Holders {
		mayHaveEnded := c.Status == statusGone || (c.Status == statusNotRunning && !c.NotStarted)
		if mayHaveEnded && slices.ContainsFunc(c.Devices, func(d assignedDevices) bool { return d.Claim == "" }) {
			p.Line()
			p.Prose("The kubelet frees the devices of a pod that has finished or is gone before it assigns devices to the next pod.")
			return
		}
	}
}

// writeMemoryTable writes a table of each NUMA node's memory and hugepages: the total, what the system reserves, what is
// assigned to pods, and what is free. The memory manager calls the assigned part "reserved".
func (h Holdings) writeMemoryTable(p *page.Page) {
	table := newTable("llrrrr", "NUMA", "MEMORY", "TOTAL", "SYSTEM", "ASSIGNED", "FREE")
	for _, n := range h.NUMA {
		for name, t := range n.memoryTables {
			table.Row(fmt.Sprint(n.ID), string(name),
				page.Size(t.TotalMemSize), page.Size(t.SystemReserved), page.Size(t.Reserved), page.Size(t.Free))
		}
	}
	p.Section(table)
}

// writeHolderTables writes three tables of each container's assignments: CPUs and memory, devices, and claims. If all are
// empty, it writes a table of requests instead. marks has each pod's letter on the map by UID, and is nil if no map was
// drawn.
func (h Holdings) writeHolderTables(p *page.Page, marks map[string]page.Span) {
	pinned := newTable("lllll", "", "POD", "CONTAINER", "CPUS", "MEMORY")
	claims := newClaimTable("POD", "CLAIM", "DRIVER", "DEVICE")
	requests := newTable("llp", "POD", "CONTAINER", "REQUESTS AND LIMITS")
	var devices []deviceRow
	foldCPUs := marks != nil // below a map, the table should be no wider than the map
	for _, c := range h.Holders {
		pod := cmp.Or(c.Pod, "(unknown)")
		// addPinnedRows prints the names as they are, so it gets a copy of the holder with the labels in their place.
		labelled := assignee{Pod: pod, Container: c.containerLabel(), CPUs: c.CPUs, Memory: c.Memory}
		addPinnedRows(pinned, marks[c.UID], labelled, foldCPUs)
		devices = append(devices, c.deviceRows(marks[c.UID], pod)...)
		c.addClaimRows(claims, pod)
		requests.Row(pod, c.containerLabel(), c.describeRequests())
	}
	addPinnedRows(pinned, page.Span{}, assignee{Pod: "(shared pool)", CPUs: h.Shared}, foldCPUs)
	if pinned.Empty() && len(devices) == 0 && len(claims.rows) == 0 { // none of the files assigns anything
		p.Section(requests)
		return
	}
	p.Section(pinned)
	writeDevices(p, devices)
	claims.write(p)
}

// addPinnedRows adds the CPUs and memory of holder c to table, after mark, its letter on the map. Each memory block
// gets a row, and with foldCPUs a long list of CPUs is spread over several rows too. A holder with neither adds
// nothing.
func addPinnedRows(table *page.Table, mark page.Span, c assignee, foldCPUs bool) {
	const markColumn, podColumn, containerColumn, cpuColumn, memoryColumn = 0, 1, 2, 3, 4
	cpuLines := []string{c.CPUs}
	if foldCPUs {
		cpuLines = foldList(c.CPUs)
	}
	blocks := slices.SortedStableFunc(slices.Values(c.Memory), memoryBeforeHugepages)
	rowCount := len(blocks)
	if c.CPUs != "" {
		rowCount = max(rowCount, len(cpuLines))
	}
	for i := range rowCount {
		row := make([]page.Span, memoryColumn+1)
		if i == 0 { // further rows only continue the CPUs and the memory
			row[markColumn], row[podColumn].Text, row[containerColumn].Text = mark, c.Pod, c.Container
		}
		if i < len(cpuLines) {
			row[cpuColumn].Text = cpuLines[i]
		}
		if i < len(blocks) {
			row[memoryColumn].Text = describeMemory(blocks[i : i+1])
		}
		table.Add(row...)
	}
}

// foldList breaks a list of CPUs after commas into short lines, so that the table below a map is no wider than the map.
func foldList(list string) (lines []string) {
	const width = 16
	for part := range strings.SplitAfterSeq(list, ",") {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+len(part) <= width {
			lines[last] += part
		} else {
			lines = append(lines, part)
		}
	}
	return lines
}

// deviceRow is a device that a container has from a plugin.
type deviceRow struct {
	deviceUser
	numa, id string
}

// deviceUser is a container and a resource of which it has devices.
type deviceUser struct {
	mark                     page.Span
	pod, container, resource string
}

// writeDevices writes a table of the devices that containers have from device plugins. If long IDs, such as those of
// GPUs, make the table too wide for the terminal, it lists the devices below their container instead.
func writeDevices(p *page.Page, rows []deviceRow) {
	table := newTable("llllll", "", "POD", "CONTAINER", "RESOURCE", "NUMA", "DEVICE")
	for _, r := range rows {
		plain := page.Plain.Say
		table.Add(r.mark, plain(r.pod), plain(r.container), plain(r.resource), plain(r.numa), plain(r.id))
	}
	if p.HasRoomFor(table) {
		p.Section(table)
	} else {
		writeDeviceList(p, rows)
	}
}

// writeDeviceList writes the narrow form of the table of devices: a line for each container and resource, with its
// devices indented below it. The rows of one container and resource must be adjacent.
func writeDeviceList(p *page.Page, rows []deviceRow) {
	p.Line()
	for i, r := range rows {
		if startsGroup := i == 0 || r.deviceUser != rows[i-1].deviceUser; startsGroup {
			user := []page.Span{{Text: r.pod + ", container " + r.container + ": " + r.resource}}
			if r.mark.Text != "" {
				user = slices.Insert(user, 0, r.mark, page.Span{Text: "  "})
			}
			p.Line(user...)
		}
		device := []page.Span{{Text: "     " + r.id}}
		if r.numa != "" {
			device = append(device, page.Faint.Say("  on NUMA "+r.numa))
		}
		p.Line(device...)
	}
}

// deviceRows returns a table row for each device that the holder has from a plugin, with the pod's name and its letter
// on the map. A device on several NUMA nodes gets one row, although the file lists it for each. A long list is
// shortened.
func (c *assignee) deviceRows(mark page.Span, pod string) (rows []deviceRow) {
	type device struct{ resource, id string }
	var order []device
	numaNodes := map[device][]int{}
	for _, d := range c.Devices {
		if d.Claim != "" { // the devices of claims have a table of their own
			continue
		}
		for _, id := range d.labels() {
			key := device{d.Resource, id}
			if _, seen := numaNodes[key]; !seen {
				order = append(order, key)
				numaNodes[key] = nil
			}
			if d.NUMA != nil {
				numaNodes[key] = append(numaNodes[key], int(*d.NUMA))
			}
		}
	}
	var groups []deviceRow // without an ID
	idsByGroup := map[deviceRow][]string{}
	for _, d := range order {
		user := deviceUser{mark: mark, pod: pod, container: c.containerLabel(), resource: d.resource}
		group := deviceRow{deviceUser: user, numa: cpuList(numaNodes[d])} // NUMA nodes are listed like CPUs
		if idsByGroup[group] == nil {
			groups = append(groups, group)
		}
		idsByGroup[group] = append(idsByGroup[group], d.id)
	}
	for _, group := range groups {
		for _, id := range idRows(idsByGroup[group]) {
			rows = append(rows, deviceRow{deviceUser: group.deviceUser, numa: group.numa, id: id})
		}
	}
	return rows
}

// idRows returns the cells for a list of devices in a table, one for each row. A long list gets only one row, because some
// plugins register a device for each MiB of a GPU.
func idRows(ids []string) []string {
	if words.IsLong(ids) {
		return []string{listIDs(ids)}
	}
	return ids
}

// listIDs returns the IDs of devices in one line. A long list is shortened, as in "a, b, c and 1,997 more".
func listIDs(ids []string) string {
	if words.IsLong(ids) {
		return words.And(words.Few(ids)...)
	}
	return strings.Join(ids, " ")
}

// addClaimRows adds a row to table for each device that the container has through a DRA resource claim. pod is the name
// to show for its pod.
func (c *assignee) addClaimRows(table *claimTable, pod string) {
	if c.Status == statusGone {
		pod += " (gone)"
	}
	for _, d := range c.Devices {
		if d.Claim == "" {
			continue
		}
		for _, id := range idRows(d.labels()) {
			table.add(pod, d.Claim, d.Resource, id)
		}
	}
}

// labels returns the IDs of the devices for a table, with each ID only once. Without IDs it returns the one label "no
// device", so that the entry still gets a row.
func (d assignedDevices) labels() []string {
	if len(d.IDs) == 0 {
		return []string{"no device"}
	}
	return countRepeats(d.IDs)
}

// describeRequests lists the container's resource requests, as in "cpu 2, memory 1Gi". If a limit differs from its
// request, both are shown, as in "cpu 2 to 4". A resource without a request is shown with its limit.
func (c *assignee) describeRequests() string {
	var parts []string
	resources := map[string]string{} // only the keys are used
	maps.Copy(resources, c.Limits)
	maps.Copy(resources, c.Requests)
	for _, name := range sorted.Keys(resources) {
		request, hasRequest := c.Requests[name]
		limit, hasLimit := c.Limits[name]
		switch {
		case !hasRequest:
			parts = append(parts, name+" "+limit)
		case hasLimit && limit != request:
			parts = append(parts, name+" "+request+" to "+limit)
		default:
			parts = append(parts, name+" "+request)
		}
	}
	return strings.Join(parts, ", ")
}

// memoryBeforeHugepages compares blocks in reverse order of their types, which puts "memory" before "hugepages-1Gi".
func memoryBeforeHugepages(a, b kubelet.Block) int { return cmp.Compare(b.Type, a.Type) }

// describeMemory lists memory blocks, grouped by their NUMA nodes: "4 GiB, 1 GiB hugepages-1Gi on NUMA 0, 2 GiB on
// NUMA 0 and 1".
func describeMemory(blocks []kubelet.Block) string {
	blocks = slices.Clone(blocks)
	slices.SortStableFunc(blocks, func(a, b kubelet.Block) int {
		return cmp.Or(slices.Compare(a.NUMAAffinity, b.NUMAAffinity), memoryBeforeHugepages(a, b))
	})
	var parts []string
	for i, b := range blocks {
		text := page.Size(b.Size)
		if b.Type != "memory" {
			text += " " + string(b.Type)
		}
		isLastOfGroup := i == len(blocks)-1 || !slices.Equal(b.NUMAAffinity, blocks[i+1].NUMAAffinity)
		if isLastOfGroup {
			text += " on NUMA " + joinNumbers(b.NUMAAffinity)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

// describeDevices lists devices, and names a resource or claim only where it changes: "nvidia.com/gpu GPU-0 GPU-1 on
// NUMA 0, GPU-4 on NUMA 1".
func describeDevices(all []assignedDevices) string {
	var parts []string
	for i, d := range all {
		text := listIDs(d.labels())
		if d.NUMA != nil {
			text += fmt.Sprint(" on NUMA ", *d.NUMA)
		}
		claimChanges := i == 0 || all[i-1].Claim != d.Claim
		resourceChanges := i == 0 || all[i-1].Resource != d.Resource
		if claimChanges || resourceChanges {
			text = d.Resource + " " + text
		}
		if claimChanges && d.Claim != "" {
			text = "claim " + d.Claim + ": " + text
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}
