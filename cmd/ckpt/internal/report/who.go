package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/running"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Who is the question of explain --cpu, --numa or --pod. A field that is not asked about is -1 or "".
type Who struct {
	CPU, NUMA int
	Pod       string
}

// Asked reports whether q asks about a CPU, a NUMA node or a pod. A negative CPU or NUMA stands for a flag that was not given.
func (q Who) Asked() bool { return q.CPU >= 0 || q.NUMA >= 0 || q.Pod != "" }

// namesPod reports whether q asks about the pod with this UID and name. name has the form NAMESPACE/NAME, and q.Pod is
// a UID, a NAME, a NAMESPACE/NAME or kubectl's pod/NAME.
func (q Who) namesPod(uid, name string) bool {
	return uid == q.Pod || name == q.Pod || strings.HasSuffix(name, "/"+q.podWithoutKind())
}

// podWithoutKind returns q.Pod without the prefix that kubectl puts before the name of a pod.
func (q Who) podWithoutKind() string {
	if kind, name, _ := strings.Cut(q.Pod, "/"); name != "" && (kind == "pod" || kind == "pods") {
		return name
	}
	return q.Pod
}

// WriteWho answers the question q from h: which pod has a CPU, or what a NUMA node or a pod has. It adds warnings about
// containers that differ from their assignments.
func WriteWho(w io.Writer, q Who, h Holdings, o Options) error {
	p := o.newPage()
	switch {
	case q.CPU >= 0:
		p.Prose(h.describeCPU(q.CPU))
		h.writeCPUDriverNote(p)
		if cpulist.Contains(h.Reserved, q.CPU) && cpulist.Contains(h.Shared, q.CPU) {
			p.Rows(page.Row{Label: "note", Text: "the CPU manager's option strict-cpu-reservation keeps pods off reserved CPUs, from kubelet 1.32 on"})
		}
	case q.NUMA >= 0:
		h.writeNUMANode(p, q.NUMA)
		h.writeCPUDriverNote(p)
	default:
		h.writePod(p, q)
	}
	h.writeObserved(p, q)
	return writePage(w, p)
}

// CanAnswer reports whether h has what q asks about. It is false if h lacks the pod or the NUMA node, or knows nothing about CPUs.
func (h Holdings) CanAnswer(q Who) bool {
	switch {
	case q.CPU >= 0:
		return h.cpusKnown
	case q.NUMA >= 0:
		return slices.ContainsFunc(h.NUMA, func(n numaHoldings) bool { return n.ID == q.NUMA })
	}
	return len(h.podsNamedBy(q)) > 0
}

// podsNamedBy returns the UIDs of the pods that q asks about, sorted.
func (h Holdings) podsNamedBy(q Who) (uids []string) {
	for _, c := range h.Holders {
		if q.namesPod(c.UID, c.Pod) {
			uids = append(uids, c.UID)
		}
	}
	if h.observed != nil { // the node also knows the pods that have no entry in the state files
		snap := h.observed.Snapshot
		for uid, pod := range snap.Pods {
			if q.namesPod(uid, pod.String()) {
				uids = append(uids, uid)
			}
		}
		if snap.Running != nil && slices.ContainsFunc(snap.Running.AllPods(), func(p running.Pod) bool { return p.UID == q.Pod }) {
			uids = append(uids, q.Pod)
		}
	}
	return sorted.Unique(uids)
}

// hasCPUDriver reports whether a DRA driver assigns CPUs, according to the node or else to the files that were read.
func (h Holdings) hasCPUDriver() bool {
	if h.observed != nil {
		return assess.HasCPUDriver(h.observed.Snapshot)
	}
	return slices.ContainsFunc(h.Holders, func(c *assignee) bool {
		return slices.ContainsFunc(c.Devices, func(d assignedDevices) bool { return d.Resource == dradriver.CPUDriver })
	})
}

func (h Holdings) writeCPUDriverNote(p *page.Page) {
	if h.hasCPUDriver() {
		p.Prose("ckpt does not see which CPUs DRA driver " + dradriver.CPUDriver + " has given to claims, so a free or shared CPU may be in exclusive use.")
	}
}

// describeCPU returns a line that says which containers have CPU n, or that it is reserved, shared, offline or
// unknown.
func (h Holdings) describeCPU(n int) string {
	subject := fmt.Sprint("CPU ", n)
	i := slices.IndexFunc(h.NUMA, func(node numaHoldings) bool { return cpulist.Contains(node.CPUs, n) })
	isOnMachine := i >= 0
	if isOnMachine {
		subject += fmt.Sprintf(" (NUMA node %d)", h.NUMA[i].ID)
	}
	machineIsKnown := slices.ContainsFunc(h.NUMA, func(node numaHoldings) bool { return node.CPUs != "" })
	isOffline := machineIsKnown && !isOnMachine // if the machine is unknown, any CPU may exist
	owners := h.ownersOfCPU(n)
	reserved, shared := cpulist.Contains(h.Reserved, n), cpulist.Contains(h.Shared, n)
	switch {
	case isOffline && len(owners) > 0:
		return subject + " is offline or does not exist; it is assigned to " + strings.Join(owners, "; ")
	case isOffline:
		return subject + " is offline or does not exist"
	case len(owners) > 0:
		return subject + ": " + strings.Join(owners, "; ")
	case h.hasCPUDriver() && h.cpusKnown && !reserved:
		return subject + ": not assigned by the kubelet, but a claim may have it"
	case reserved && shared:
		return subject + ": reserved for the system, and shared by all pods without exclusive CPUs"
	case reserved:
		return subject + ": reserved for the system"
	case shared:
		return subject + ": shared by all pods without exclusive CPUs"
	case !h.cpusKnown:
		return subject + ": unknown, because no CPU state file was read"
	case h.Shared == "": // the policy none lists no CPUs
		return subject + ": not assigned exclusively to any pod"
	}
	return subject + ": not listed in cpu_manager_state"
}

// ownersOfCPU returns a phrase for each pod that has the CPU exclusively, such as "prod/db, containers a and b".
func (h Holdings) ownersOfCPU(cpu int) (owners []string) {
	containersByPod := map[string][]string{}
	for _, c := range h.Holders {
		if cpulist.Contains(c.CPUs, cpu) {
			containersByPod[c.Pod] = append(containersByPod[c.Pod], c.containerLabel())
		}
	}
	for pod, names := range sorted.All(containersByPod) {
		owners = append(owners, pod+words.Plural(len(names), ", container ", ", containers ")+page.And(names...))
	}
	return owners
}

// freeCPUsSentence names the free CPUs of a NUMA node. cpus is a list such as "4-7", or empty.
func freeCPUsSentence(cpus string) string {
	if cpus == "" {
		return "No CPU is free for exclusive use."
	}
	return words.CPUsAre(cpus) + " free."
}

// writeNUMANode writes the answer to --numa: the NUMA node's total and free CPUs, memory and devices, and the
// containers that have any of them.
func (h Holdings) writeNUMANode(p *page.Page, id int) {
	i := slices.IndexFunc(h.NUMA, func(n numaHoldings) bool { return n.ID == id })
	if i < 0 {
		p.Prose(fmt.Sprintf("NUMA node %d was not found.", id))
		return
	}
	node := h.NUMA[i]
	p.Prose(h.describeNUMANode(node))
	for _, d := range node.Devices {
		p.Prose(d.Resource + ": " + d.summary() + ".")
	}
	h.writeMemoryPools(p, id)
	local := Holdings{Holders: node.localParts(h.Holders)}
	if len(local.Holders) > 0 && len(h.NUMA) > 1 {
		p.Prose("Containers are shown only with what they have on this NUMA node.")
	}
	local.writeHolderTables(p, nil /* marks */)
	local.writeFreedDevicesNote(p)
}

// describeNUMANode returns sentences that say which CPUs and how much memory a NUMA node has, and what is free.
func (h Holdings) describeNUMANode(n numaHoldings) string {
	var totals, details []string
	if n.CPUs != "" {
		totals = append(totals, "CPUs "+n.CPUs)
	}
	if n.Reserved != "" {
		details = append(details, words.CPUsAre(n.Reserved)+" reserved for the system.")
	}
	if n.CPUs != "" && h.cpusKnown {
		details = append(details, freeCPUsSentence(n.Shared))
	}
	if memory := n.Memory["memory"]; memory != nil { // the other keys are sizes of hugepages
		totals = append(totals, page.Size(memory.TotalMemSize)+" of memory in total")
		details = append(details, page.Size(memory.Free)+" of memory is free.")
	}
	first := fmt.Sprintf("NUMA node %d has %s.", n.ID, page.And(totals...))
	return strings.Join(append([]string{first}, details...), " ")
}

// localParts returns a copy of each holder with only those of its CPUs, memory and devices that are on this NUMA node.
// Holders that have nothing here are left out. The copies are only for the text tables, so they keep a holder's names and
// status, but not its UID, requests or limits.
func (n numaHoldings) localParts(holders []*assignee) (parts []*assignee) {
	for _, c := range holders {
		localCPUs := cpulist.Of(n.CPUs).Intersect(cpulist.Of(c.CPUs)).String()
		part := assignee{Pod: c.Pod, Container: c.Container, Status: c.Status, NotStarted: c.NotStarted, CPUs: localCPUs}
		for _, block := range c.Memory {
			if slices.Contains(block.NUMAAffinity, n.ID) {
				part.Memory = append(part.Memory, block)
			}
		}
		for _, d := range c.Devices {
			if d.NUMA != nil && *d.NUMA == int64(n.ID) {
				part.Devices = append(part.Devices, d)
			}
		}
		if part.CPUs != "" || part.Memory != nil || part.Devices != nil {
			parts = append(parts, &part)
		}
	}
	return parts
}

// writePod answers --pod: it writes the assignments of the pods that q asks about. There can be several, because a name
// without a namespace is not unique.
func (h Holdings) writePod(p *page.Page, q Who) {
	var selected Holdings
	for _, c := range h.Holders {
		if q.namesPod(c.UID, c.Pod) {
			selected.Holders = append(selected.Holders, c)
		}
	}
	notes := h.notesOnPod(q)
	for _, note := range notes {
		p.Prose(note)
	}
	if len(notes) == 0 && len(selected.Holders) == 0 {
		p.Prose(q.Pod + " has no exclusive CPUs, memory or devices.")
	}
	selected.writeHoldings(p)
}

// notesOnPod returns sentences about the pods that q asks about: why a container has only shared CPUs or memory, that a
// pod's CPUs are not certain, or that there is no such pod.
func (h Holdings) notesOnPod(q Who) (notes []string) {
	uids := h.podsNamedBy(q)
	if h.observed == nil { // only state files were read, not the whole node
		if len(uids) == 0 {
			return []string{"No pod " + q.Pod + " was found. Most state files name pods only by UID." + h.suggestPods(q.podWithoutKind())}
		}
		return nil
	}
	if len(uids) == 0 {
		return []string{"No pod " + q.Pod + " was found in the state files or the pod logs." + h.suggestPods(q.podWithoutKind())}
	}
	for _, uid := range uids {
		notes = append(notes, h.observed.WhyShared(uid)...)
	}
	return notes
}

// suggestPods returns a sentence that names the pods whose name contains part, or whose UID starts with it. The sentence
// starts with a space, and is empty if there is no such pod.
func (h Holdings) suggestPods(part string) string {
	const most = 5
	found := map[string]bool{}
	consider := func(uid, name string) {
		if strings.HasPrefix(uid, part) || (name != uid && strings.Contains(name, part)) {
			found[name] = true
		}
	}
	for _, c := range h.Holders {
		consider(c.UID, c.Pod)
	}
	if h.observed != nil {
		for uid, pod := range h.observed.Snapshot.Pods {
			consider(uid, pod.String())
		}
	}
	names := sorted.Keys(found)
	if len(names) == 0 {
		return ""
	}
	// A short part may occur by chance in the hash of another pod's name, so names that start with it come first.
	var first, rest []string
	for _, name := range names {
		if strings.Contains("/"+name, "/"+part) {
			first = append(first, name)
		} else {
			rest = append(rest, name)
		}
	}
	names = append(first, rest...)
	if len(names) > most {
		return fmt.Sprintf(" %d pods have a similar name, such as %s.", len(names), page.And(names[:most]...))
	}
	return " Did you mean " + strings.Join(names, " or ") + "?"
}
