package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
)

// write lists who holds what, by pod and by NUMA node.
func (h Holdings) write(p *page.Page) {
	h.holders(p)
	cpus := page.Table{Columns: "lllll"}
	cpus.Head("NUMA", "CPUS", "EXCLUSIVE", "RESERVED", "SHARED")
	memory := page.Table{Columns: "llrrrr"}
	memory.Head("NUMA", "MEMORY", "TOTAL", "SYSTEM", "HELD", "FREE")
	for _, n := range h.NUMA {
		if n.CPUs != "" {
			cpus.Row(fmt.Sprint(n.ID), n.CPUs, n.Exclusive, n.Reserved, n.Shared)
		}
		for _, name := range memoryFirst(n.Memory) {
			if t := n.Memory[name]; t != nil && t.TotalMemSize > 0 {
				memory.Row(fmt.Sprint(n.ID), string(name), page.Size(t.TotalMemSize), page.Size(t.SystemReserved), page.Size(t.Reserved), page.Size(t.Free))
			}
		}
	}
	plugins := page.Table{Columns: "lrr"}
	plugins.Head("DEVICES", "HELD", "FREE")
	for _, d := range h.Plugins {
		plugins.Row(d.Resource, fmt.Sprint(d.Held), fmt.Sprint(d.Free))
	}
	for _, t := range []*page.Table{&cpus, &memory, &plugins} {
		p.Section(t)
	}
}

func (h Holdings) holders(p *page.Page) {
	t := page.Table{Columns: "lllp"}
	t.Head("POD", "CONTAINER", "CPUS", "MEMORY AND DEVICES")
	asks := page.Table{Columns: "llp"}
	asks.Head("POD", "CONTAINER", "REQUESTS AND LIMITS")
	for _, c := range h.Holders {
		pod, container := cmp.Or(c.Pod, "(unknown)"), c.marked()
		if has := c.has(); has != "" || c.CPUs != "" {
			t.Row(pod, container, c.CPUs, has)
		}
		asks.Row(pod, container, c.allocated())
	}
	if h.Shared != "" {
		t.Row("all others", "", h.Shared)
	}
	if t.Empty() { // none of the files is about who has what to himself
		t = asks
	}
	p.Section(&t)
}

// has says what a container has beside CPUs.
func (c *Holder) has() string {
	var parts []string
	for _, part := range []string{memory(c.Memory), devices(c.Devices)} {
		if part != "" {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, "; ")
}

// allocated are the requests, or what is limited without one: "cpu 2, memory 1Gi".
func (c *Holder) allocated() string {
	var parts []string
	all := maps.Clone(c.Limits)
	maps.Copy(all, c.Requests)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		amount := all[name]
		if limit, ok := c.Limits[name]; ok && limit != amount {
			amount += " to " + limit
		}
		parts = append(parts, name+" "+amount)
	}
	return strings.Join(parts, ", ")
}

// memory says "4 GiB, 1 GiB of hugepages-1Gi on NUMA 0, 2 GiB on NUMA 0 and 1".
func memory(blocks []kubelet.Block) string {
	blocks = slices.Clone(blocks)
	slices.SortStableFunc(blocks, func(a, b kubelet.Block) int {
		return cmp.Or(slices.Compare(a.NUMAAffinity, b.NUMAAffinity), cmp.Compare(b.Type, a.Type))
	})
	var parts []string
	for i, b := range blocks {
		text := page.Size(b.Size)
		if b.Type != "memory" {
			text += " of " + string(b.Type)
		}
		if i == len(blocks)-1 || !slices.Equal(b.NUMAAffinity, blocks[i+1].NUMAAffinity) {
			var nodes []string
			for _, id := range b.NUMAAffinity {
				nodes = append(nodes, fmt.Sprint(id))
			}
			text += " on NUMA " + page.And(nodes...)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

// devices says "nvidia.com/gpu GPU-0 GPU-1 on NUMA 0, GPU-4 on NUMA 1".
func devices(all []Devices) string {
	var parts []string
	for i, d := range all {
		text := onceEach(d.IDs)
		if text == "" {
			text = "no device"
		}
		if d.NUMA != nil {
			text += fmt.Sprint(" on NUMA ", *d.NUMA)
		}
		if i == 0 || all[i-1].Resource != d.Resource || all[i-1].Claim != d.Claim {
			text = d.Resource + " " + text
		}
		if d.Claim != "" && (i == 0 || all[i-1].Claim != d.Claim) {
			text = "claim " + d.Claim + ": " + text
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

// memoryFirst puts ordinary memory before hugepages.
func memoryFirst(tables map[kubelet.ResourceName]*kubelet.MemoryTable) []kubelet.ResourceName {
	names := slices.Sorted(maps.Keys(tables))
	if i := slices.Index(names, "memory"); i > 0 {
		names = slices.Insert(slices.Delete(names, i, i+1), 0, "memory")
	}
	return names
}

// Who asks for one CPU, one NUMA node or one pod; -1 and "" ask for none.
type Who struct {
	CPU, NUMA int
	Pod       string
}

// Asked reports whether anything is asked for.
func (q Who) Asked() bool { return q.CPU >= 0 || q.NUMA >= 0 || q.Pod != "" }

// WriteWho answers in a line or two.
func WriteWho(w io.Writer, q Who, h Holdings, o Options) error {
	p := page.New(o.Width, o.Color)
	switch {
	case q.CPU >= 0:
		p.Prose(h.cpu(q.CPU))
	case q.NUMA >= 0:
		h.node(p, q.NUMA)
	default:
		h.pod(p, q.Pod)
	}
	h.writeObserved(p, q)
	_, err := p.WriteTo(w)
	return err
}

func (h Holdings) cpu(n int) string {
	where, online := fmt.Sprint("CPU ", n), true
	if i := slices.IndexFunc(h.NUMA, func(node NUMANode) bool { return among(node.CPUs, n) }); i >= 0 {
		where += fmt.Sprintf(" (NUMA node %d)", h.NUMA[i].ID)
	} else {
		online = !slices.ContainsFunc(h.NUMA, func(node NUMANode) bool { return node.CPUs != "" })
	}
	containers := map[string][]string{}
	for _, c := range h.Holders {
		if among(c.CPUs, n) {
			containers[c.Pod] = append(containers[c.Pod], c.marked())
		}
	}
	var who []string
	for _, pod := range sortedKeys(containers) {
		noun := ", container "
		if len(containers[pod]) > 1 {
			noun = ", containers "
		}
		who = append(who, pod+noun+page.And(containers[pod]...))
	}
	reserved, shared := among(h.Reserved, n), among(h.Shared, n)
	switch {
	case !online && len(who) > 0:
		return where + " is offline or does not exist; it is assigned to " + strings.Join(who, "; ")
	case !online:
		return where + " is offline or does not exist"
	case len(who) > 0:
		return where + ": " + strings.Join(who, "; ")
	case reserved && shared:
		return where + ": reserved for the system, and shared by all pods without CPUs of their own"
	case reserved:
		return where + ": reserved for the system"
	case shared:
		return where + ": shared by all pods without CPUs of their own"
	case !h.cpusKnown:
		return where + ": no file says who has it"
	case h.Shared == "":
		return where + ": no pod has it to itself"
	}
	return where + ": the CPU manager does not know it"
}

// node lists who has something of a NUMA node.
func (h Holdings) node(p *page.Page, id int) {
	here := fmt.Sprint(id)
	i := slices.IndexFunc(h.NUMA, func(n NUMANode) bool { return n.ID == id })
	if i < 0 {
		p.Prose("NUMA node " + here + " is not known here.")
		return
	}
	n := h.NUMA[i]
	var has, free []string
	if n.CPUs != "" {
		has = append(has, "CPUs "+n.CPUs)
	}
	if n.CPUs != "" && h.cpusKnown {
		free = append(free, "CPUs "+cmp.Or(n.Shared, "none"))
	}
	if t := n.Memory["memory"]; t != nil {
		has, free = append(has, page.Size(t.TotalMemSize)), append(free, page.Size(t.Free))
	}
	sentence := "NUMA node " + here + " has " + page.And(has...)
	if free != nil {
		sentence += "; free: " + page.And(free...)
	}
	p.Prose(sentence + ".")
	only := Holdings{}
	for _, c := range h.Holders {
		part := Holder{Pod: c.Pod, Container: c.Container, Status: c.Status, CPUs: n.of(c.CPUs)}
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
	only.holders(p)
}

// pod lists what one pod has.
func (h Holdings) pod(p *page.Page, name string) {
	only := Holdings{}
	for _, c := range h.Holders {
		if c.UID == name || c.Pod == name || strings.HasSuffix(c.Pod, "/"+name) {
			only.Holders = append(only.Holders, c)
		}
	}
	if only.Holders == nil {
		p.Prose(name + " has nothing to itself.")
		return
	}
	only.write(p)
}

// of returns which CPUs of a list are on the node.
func (n NUMANode) of(list string) string {
	here, _ := kubelet.ParseCPUs(n.CPUs)
	return cpuList(slices.DeleteFunc(here, func(cpu int) bool { return !among(list, cpu) }))
}
