package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Who is the question of explain --cpu, --numa or --pod. A field that is not asked about is -1 or "".
type Who struct {
	CPU, NUMA int
	Pod       string
}

// Asked reports whether q asks about a CPU, a NUMA node or a pod.
func (q Who) Asked() bool { return q.CPU >= 0 || q.NUMA >= 0 || q.Pod != "" }

// namesPod reports whether q.Pod, a UID or [NAMESPACE/]NAME, is the pod with this UID and name.
func (q Who) namesPod(uid, name string) bool {
	return uid == q.Pod || strings.HasSuffix("/"+name, "/"+q.Pod)
}

// WriteWho answers the question q from h: which pod has a CPU, or what a NUMA node or a pod has. It adds warnings about
// containers that differ from their assignments.
func WriteWho(w io.Writer, q Who, h Holdings, o Options) error {
	p := o.newPage()
	switch {
	case q.CPU >= 0:
		p.Prose(h.describeCPU(q.CPU))
		if cpulist.Contains(h.Reserved, q.CPU) && cpulist.Contains(h.Shared, q.CPU) {
			p.Rows(page.Row{Label: "note", Text: "the CPU manager's option strict-cpu-reservation keeps pods off reserved CPUs, from kubelet 1.32 on"})
		}
	case q.NUMA >= 0:
		h.writeNUMANode(p, q.NUMA)
	default:
		h.writePod(p, q)
	}
	h.writeObserved(p, q)
	return writePage(w, p)
}

// describeCPU returns a line that says which containers have CPU n, or that it is reserved, shared, offline or
// unknown.
func (h Holdings) describeCPU(n int) string {
	where := fmt.Sprint("CPU ", n)
	online := true
	if i := slices.IndexFunc(h.NUMA, func(node NUMANode) bool { return cpulist.Contains(node.CPUs, n) }); i >= 0 {
		where += fmt.Sprintf(" (NUMA node %d)", h.NUMA[i].ID)
	} else {
		machineKnown := slices.ContainsFunc(h.NUMA, func(node NUMANode) bool { return node.CPUs != "" })
		online = !machineKnown // without the machine, any CPU may exist
	}
	containers := map[string][]string{}
	for _, c := range h.Holders {
		if cpulist.Contains(c.CPUs, n) {
			containers[c.Pod] = append(containers[c.Pod], c.containerLabel())
		}
	}
	var who []string
	for pod, names := range sorted.All(containers) {
		who = append(who, pod+words.Plural(len(names), ", container ", ", containers ")+page.And(names...))
	}
	reserved, shared := cpulist.Contains(h.Reserved, n), cpulist.Contains(h.Shared, n)
	switch {
	case !online && len(who) > 0:
		return where + " is offline or does not exist; it is assigned to " + strings.Join(who, "; ")
	case !online:
		return where + " is offline or does not exist"
	case len(who) > 0:
		return where + ": " + strings.Join(who, "; ")
	case reserved && shared:
		return where + ": reserved for the system, and shared by all pods without exclusive CPUs"
	case reserved:
		return where + ": reserved for the system"
	case shared:
		return where + ": shared by all pods without exclusive CPUs"
	case !h.cpusKnown:
		return where + ": unknown, because no CPU state file was read"
	case h.Shared == "":
		return where + ": not assigned exclusively to any pod"
	}
	return where + ": not listed in cpu_manager_state"
}

// freeCPUsSentence names the free CPUs of a NUMA node. cpus is a list such as "4-7", or empty.
func freeCPUsSentence(cpus string) string {
	if cpus == "" {
		return "No CPU is free."
	}
	return words.CPUsAre(cpus) + " free."
}

// writeNUMANode writes a NUMA node's total and free CPUs and memory, and the containers that have any of its
// resources.
func (h Holdings) writeNUMANode(p *page.Page, id int) {
	here := fmt.Sprint(id)
	i := slices.IndexFunc(h.NUMA, func(n NUMANode) bool { return n.ID == id })
	if i < 0 {
		p.Prose("NUMA node " + here + " was not found.")
		return
	}
	n := h.NUMA[i]
	var has, details []string
	if n.CPUs != "" {
		has = append(has, "CPUs "+n.CPUs)
	}
	if n.Reserved != "" {
		details = append(details, words.CPUsAre(n.Reserved)+" reserved for the system.")
	}
	if n.CPUs != "" && h.cpusKnown {
		details = append(details, freeCPUsSentence(n.Shared))
	}
	if t := n.Memory["memory"]; t != nil {
		has = append(has, page.Size(t.TotalMemSize)+" of memory in total")
		details = append(details, page.Size(t.Free)+" of memory is free.")
	}
	sentence := "NUMA node " + here + " has " + page.And(has...) + "."
	p.Prose(strings.Join(append([]string{sentence}, details...), " "))
	for _, d := range n.Devices {
		p.Prose(d.Resource + ": " + d.summary() + ".")
	}
	h.writeMemoryPools(p, id)
	only := Holdings{}
	for _, c := range h.Holders {
		part := Holder{Pod: c.Pod, Container: c.Container, Status: c.Status, NotStarted: c.NotStarted, CPUs: n.localCPUs(c.CPUs)}
		for _, b := range c.Memory {
			if slices.Contains(b.NUMAAffinity, id) {
				part.Memory = append(part.Memory, b)
			}
		}
		for _, d := range c.Devices {
			if d.NUMA != nil && *d.NUMA == int64(id) {
				part.Devices = append(part.Devices, d)
			}
		}
		if part.CPUs != "" || part.Memory != nil || part.Devices != nil {
			only.Holders = append(only.Holders, &part)
		}
	}
	only.writeHolderTables(p, nil)
}

// writePod writes the assignments of the pods that q asks about. If the node is known, it first says why any of their
// containers has only shared CPUs or memory, or that there is no such pod.
func (h Holdings) writePod(p *page.Page, q Who) {
	var selected Holdings
	uids := map[string]bool{}
	for _, c := range h.Holders {
		if q.namesPod(c.UID, c.Pod) {
			selected.Holders = append(selected.Holders, c)
			uids[c.UID] = true
		}
	}
	var lines []string
	if h.observed != nil {
		for uid, pod := range h.observed.Snapshot.Pods {
			if q.namesPod(uid, pod.String()) {
				uids[uid] = true
			}
		}
		for _, uid := range sorted.Keys(uids) {
			lines = append(lines, h.observed.WhyShared(uid)...)
		}
	}
	switch {
	case h.observed != nil && len(uids) == 0:
		lines = []string{"No pod " + q.Pod + " was found in the state files or the pod logs."}
	case selected.Holders == nil && lines == nil:
		lines = []string{q.Pod + " has no exclusive CPUs, memory or devices."}
	}
	for _, line := range lines {
		p.Prose(line)
	}
	selected.writeHoldings(p)
}

// localCPUs returns which CPUs of a list are on the node.
func (n NUMANode) localCPUs(list string) string {
	return cpulist.Of(n.CPUs).Intersect(cpulist.Of(list)).String()
}
