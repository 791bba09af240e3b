package report

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/node/machine"
)

// Machine is a machine's topology, with the problems that came up when it was read.
type Machine struct {
	machine.Machine
	NoNUMA bool     // the kernel lists no NUMA node, so each CPU package counts as one
	Lost   string   // the error that makes the kubelet discard the whole topology, or ""
	Notes  []string // what was skipped while reading
}

// MachineJSON writes the machine as the JSON that --machine and machine.Parse read.
func MachineJSON(w io.Writer, m Machine) error {
	m.Nodes = notNil(m.Nodes)
	return output.WriteJSON(w, m.Machine)
}

// MachineTable writes a summary, and a line for each NUMA node.
func MachineTable(w io.Writer, m Machine, o Options) error {
	p := o.newPage()
	cores, maxThreads := 0, 0
	nodes := newTable("llrlrl", "NUMA", "CPUS", "CORES", "SOCKETS", "MEMORY", "HUGEPAGES")
	for _, n := range m.Nodes {
		var threads, sockets []int
		for _, c := range n.Cores {
			threads, sockets = append(threads, c.Threads...), append(sockets, c.Socket)
			maxThreads = max(maxThreads, len(c.Threads))
		}
		cores += len(n.Cores)
		nodes.Row(fmt.Sprint(n.ID), cmp.Or(cpuList(threads), "none"), fmt.Sprint(len(n.Cores)), cpuList(sockets),
			page.Size(n.Memory), describeHugepages(n.Hugepages))
	}
	summary := page.Count(m.CPUs, "CPU", "CPUs") + " on " + page.Count(m.Sockets, "socket", "sockets")
	if m.NoNUMA {
		summary += ", no NUMA; " + page.Count(len(m.Nodes), "CPU package counts as a NUMA node", "CPU packages count as NUMA nodes")
	} else {
		summary += ", " + page.Count(len(m.Nodes), "NUMA node", "NUMA nodes")
	}
	if cores > 0 {
		summary += ", " + page.Count(cores, "core", "cores")
	}
	if maxThreads > 1 {
		summary += " of up to " + page.Count(maxThreads, "thread", "threads")
	}
	var rows output.Rows
	rows.Add("offline", cpuList(m.Offline))
	rows.Add("note", m.Notes...)
	if m.Lost != "" {
		rows.Add("problem", "the kubelet cannot read the CPU topology: "+m.Lost)
		rows.Add("impact", "the kubelet finds no NUMA nodes and no CPUs")
	}
	p.Answer(page.Strong, summary+", "+page.Size(m.MemoryCapacity)+" of memory.", rows...)
	p.Section(nodes)
	return writePage(w, p)
}

// describeHugepages lists the hugepages of a NUMA node, with the sizes that have none last.
func describeHugepages(all []machine.Hugepages) string {
	var phrases, sizesWithoutPages []string
	for _, h := range all {
		if h.NumPages > 0 {
			phrases = append(phrases, fmt.Sprintf("%d of %s", h.NumPages, page.Size(h.PageSizeKiB*1024)))
		} else {
			sizesWithoutPages = append(sizesWithoutPages, page.Size(h.PageSizeKiB*1024))
		}
	}
	if len(sizesWithoutPages) > 0 {
		phrases = append(phrases, "none of "+page.And(sizesWithoutPages...))
	}
	return strings.Join(phrases, ", ")
}
