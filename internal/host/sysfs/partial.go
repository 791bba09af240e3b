package sysfs

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Unknown says which parts of a machine [ReadPartial] could not find out, and why. A nil error means that the part is
// known.
type Unknown struct {
	Cores  error // which core, cache and NUMA node each online CPU is in
	Memory error // which NUMA nodes there are, their memory and their hugepages
	// PageSizes is set if nothing confirms that the nodes list every size of hugepages.
	PageSizes bool
}

// ReadPartial reads the machine's CPUs and memory from a /sys that may lack files, such as a copy. It takes a missing fact
// from another file that has it, or else reports it in Reading.Unknown. It fails if it cannot tell which CPUs are online.
//
// If a file was copied but has invalid content, the kubelet would see that content too. ReadPartial then returns the result
// of [Read], which reads exactly as the kubelet does.
func ReadPartial(sys, proc fs.FS) (Reading, error) {
	r, err := newReader(sys, proc)
	if err != nil {
		return Reading{}, err
	}
	defer r.close()
	partial := &partialReader{reader: r}
	cpus, err := partial.onlineCPUs()
	if partial.hasInvalidFile { // the list of online CPUs
		return Read(sys, proc)
	}
	if err != nil {
		return Reading{}, err
	}
	partial.Machine.CPUs = len(cpus)
	cpusOfNode := partial.cpusByNode(cpus)
	if len(cpusOfNode) > maxNodes {
		return Reading{}, &TooManyError{Dir: nodeDir, Limit: maxNodes}
	}
	for _, id := range sorted.Keys(cpusOfNode) {
		partial.Machine.Nodes = append(partial.Machine.Nodes, partial.readPartialNode(id, cpusOfNode[id]))
	}
	if partial.hasInvalidFile { // the meminfo of a NUMA node
		return Read(sys, proc)
	}
	if partial.withoutTopology > 0 {
		partial.Unknown.Cores = fmt.Errorf("this copy of /sys has the topology of only %d of %d CPUs "+
			"(sos collects 64 CPUs by default; use -k processor.max_cpu_dirs=N for more)",
			len(cpus)-partial.withoutTopology, len(cpus))
	}
	partial.checkNodes()
	partial.checkHugepages()
	partial.checkCaches()
	if err := partial.addMachineFacts(); err != nil {
		return Reading{}, err
	}
	// A copy may lack the directories of offline CPUs, so they are also taken from the list of present CPUs.
	presentButOffline := slices.DeleteFunc(partial.readIDList(cpuDir+"/present"), partial.isOnline)
	partial.Machine.Offline = sorted.Unique(append(partial.Machine.Offline, presentButOffline...))
	return partial.Reading, nil
}

// partialReader builds a Reading from a /sys that may lack files, and records in Unknown what it cannot find out.
type partialReader struct {
	*reader
	withoutTopology int // CPUs without a topology
	// hasInvalidFile is set if the list of online CPUs or a node's meminfo was copied, but is invalid. The kubelet would see
	// the same content, so the copy is then read with Read.
	hasInvalidFile bool
}

// hasRealContent reports whether a copied file of the kernel has its real content. Some programs copy such a file as
// empty, or as NUL bytes.
func hasRealContent(blob []byte) bool { return len(blob) > 0 && !slices.Contains(blob, 0) }

// keepFirstError sets *reason to err, unless it is set already.
func keepFirstError(reason *error, err error) {
	if *reason == nil {
		*reason = err
	}
}

// readIDList returns the sorted IDs of CPUs or NUMA nodes in a file of /sys that has a list such as "0-3,8". It returns nil if the
// file is unreadable or invalid.
func (s *partialReader) readIDList(path string) []int {
	blob, _ := readFile(s.sys, path, attributeLimit)
	return parseIDList(strings.TrimSpace(string(blob)))
}

// parseIDList returns the sorted numbers in a list such as "0-3,8". It returns nil if a range is invalid, or if the numbers
// exceed maxCPUs.
func parseIDList(list string) (ids []int) {
	for part := range strings.SplitSeq(list, ",") {
		cpus, ok := parseRange(part)
		if !ok || cpus.last >= maxCPUs || len(ids) >= maxCPUs {
			return nil
		}
		for id := cpus.first; id <= cpus.last; id++ {
			ids = append(ids, id)
		}
	}
	return sorted.Unique(ids)
}

// numberedEntries returns the numbers of the entries of dir whose name is prefix followed by a number. For the prefix "cpu", the
// entries cpu0 and cpu12 give 0 and 12. It ignores errors.
func (s *partialReader) numberedEntries(dir, prefix string) (ids []int) {
	names, _ := readNames(s.sys, dir, maxCPUs, matchNumbered(prefix))
	for _, name := range names {
		if id, err := strconv.ParseUint(name[len(prefix):], 10, 16); err == nil {
			ids = append(ids, int(id))
		}
	}
	return ids
}

var processorLine = regexp.MustCompile(`(?m)^processor\s*:? (\d+)`)

// processorIDs returns the N of each line "processor : N" in the content of /proc/cpuinfo. It stops after maxCPUs+1 lines,
// which is enough for parseIDList to refuse the list.
func processorIDs(cpuinfo []byte) (ids []string) {
	for _, m := range processorLine.FindAllSubmatch(cpuinfo, maxCPUs+1) {
		ids = append(ids, string(m[1]))
	}
	return ids
}

// onlineCPUs returns the online CPUs, and also stores them in s.online. It takes them from the list in /sys. If that list is
// missing or unusable, it takes them from /proc/cpuinfo.
//
// If the list was copied properly and is invalid all the same, the kubelet sees the same fault. onlineCPUs then sets
// s.hasInvalidFile, which tells the caller to read /sys as the kubelet does.
func (s *partialReader) onlineCPUs() ([]int, error) {
	blob, err := readFile(s.sys, cpuDir+"/online", attributeLimit)
	cpus := parseIDList(strings.TrimSpace(string(blob)))
	if cpus == nil {
		ids := processorIDs(s.cpuinfo)
		cpus = parseIDList(strings.Join(ids, ","))
		// Some programs copy the files of /sys as empty. So an empty list is believed only if cpuinfo has no CPU either.
		isEmptyFile := err == nil && len(blob) == 0
		isReallyEmpty := isEmptyFile && len(ids) == 0
		s.hasInvalidFile = hasRealContent(blob) || isReallyEmpty
	}
	if cpus == nil { // cpuinfo has no usable list either
		return nil, fmt.Errorf("/sys/%s/online is missing or unreadable", cpuDir)
	}
	for _, cpu := range cpus {
		s.online = append(s.online, cpuRange{cpu, cpu})
	}
	return cpus, nil
}

func nodePath(id int) string { return fmt.Sprintf("%s/node%d", nodeDir, id) }
func cpuPath(id int) string  { return fmt.Sprintf("%s/cpu%d", cpuDir, id) }

// cpusByNode groups the online CPUs by the ID of their NUMA node. A copy of /sys may lack files, so it looks for each CPU first in
// the directories of the nodes, and then for a link to a node in the CPU's own directory.
//
// If the node of a CPU stays unknown, it uses the ID of the CPU's package instead, and marks the cores and the memory as
// unknown. It also sets s.NoNUMA if /sys shows no node at all.
func (s *partialReader) cpusByNode(cpus []int) map[int][]int {
	cpusOfNode := map[int][]int{}
	for _, nodeID := range append(s.numberedEntries(nodeDir, "node"), s.readIDList(nodeDir+"/online")...) {
		cpusOfNode[nodeID] = nil // a node without CPUs is in the result too
	}
	nodeOf := s.nodesByCPU(sorted.Keys(cpusOfNode))
	var unplaced []int
	for _, cpu := range cpus {
		if nodeID, ok := nodeOf[cpu]; ok {
			cpusOfNode[nodeID] = append(cpusOfNode[nodeID], cpu)
		} else if ids := s.numberedEntries(cpuPath(cpu), "node"); len(ids) == 1 {
			cpusOfNode[ids[0]] = append(cpusOfNode[ids[0]], cpu)
		} else {
			unplaced = append(unplaced, cpu)
		}
	}
	if len(unplaced) == 0 {
		return cpusOfNode
	}
	s.NoNUMA = len(cpusOfNode) == 0
	var reason error
	if s.NoNUMA {
		reason = errors.New("/sys shows no NUMA nodes")
	} else {
		reason = fmt.Errorf("/sys does not show the NUMA node of CPU %d", unplaced[0])
	}
	s.Unknown.Cores, s.Unknown.Memory = reason, reason
	for _, cpu := range unplaced { // use the CPU's package as its node, as on a kernel without NUMA
		core, _ := s.readCoreID(cpuPath(cpu)) // a CPU whose package cannot be read goes to node 0
		cpusOfNode[core.pkg] = append(cpusOfNode[core.pkg], cpu)
	}
	return cpusOfNode
}

// nodesByCPU maps each CPU that one of these NUMA nodes names to the ID of that node. A node's directory names its CPUs twice,
// as links cpuN and in the file cpulist. A copy of /sys may have only one of the two, so both are read.
func (s *partialReader) nodesByCPU(nodeIDs []int) map[int]int {
	nodeOf := map[int]int{}
	for _, nodeID := range nodeIDs {
		linked := s.numberedEntries(nodePath(nodeID), "cpu")
		listed := s.readIDList(nodePath(nodeID) + "/cpulist")
		for _, cpu := range append(linked, listed...) {
			nodeOf[cpu] = nodeID
		}
	}
	return nodeOf
}

// readPartialNode reads what a copy of /sys has of the NUMA node with this ID and these CPUs, and records in s.Unknown what
// the copy lacks.
func (s *partialReader) readPartialNode(id int, cpus []int) machine.Node {
	n := machine.Node{ID: id}
	n.Cores = s.readPartialCores(cpus)
	n.Memory = s.readPartialMemory(id)
	var err error
	n.Hugepages, err = s.readHugepages(nodePath(id) + "/hugepages")
	keepFirstError(&s.Unknown.Memory, err)
	n.Distances, _ = s.readDistances(nodePath(id)) // nil stands for unknown
	return n
}

// readPartialCores groups the CPUs of one NUMA node by physical core; it reorders cpus. If the copy of /sys does not show the
// core of a CPU, that CPU gets a core of its own, and s.Unknown.Cores records the reason.
func (s *partialReader) readPartialCores(cpus []int) []machine.Core {
	// The kubelet takes the CPUs in the order of their names, in which cpu10 comes before cpu2. That decides the order of the cores.
	slices.SortFunc(cpus, func(a, b int) int { return strings.Compare(strconv.Itoa(a), strconv.Itoa(b)) })
	var cores coreList
	for _, cpu := range cpus {
		core, err := s.readCoreID(cpuPath(cpu))
		if errors.Is(err, fs.ErrNotExist) {
			s.withoutTopology++
		}
		if err != nil {
			keepFirstError(&s.Unknown.Cores, err)
			core = coreID{core: cpu, book: "unknown"} // no real core has this ID
		}
		cores.add(core, cpu)
	}
	s.assignUncoreCaches(cores.all)
	return cores.all
}

// readPartialMemory returns the bytes of memory of the NUMA node with this ID. If the copy of /sys does not show them, it returns
// 0, and s.Unknown.Memory records the reason. It also sets s.hasInvalidFile if the node's meminfo was copied properly but is invalid.
func (s *partialReader) readPartialMemory(id int) uint64 {
	path := nodePath(id) + "/meminfo"
	meminfo, err := readFile(s.sys, path, attributeLimit)
	if errors.Is(err, fs.ErrNotExist) {
		keepFirstError(&s.Unknown.Memory, fmt.Errorf("this copy of /sys lacks the memory of NUMA node %d", id))
		return 0
	}
	if err != nil {
		keepFirstError(&s.Unknown.Memory, fmt.Errorf("/sys/%s: %w", path, withoutPath(err)))
		return 0
	}
	total, err := memTotal(meminfo)
	if err != nil {
		keepFirstError(&s.Unknown.Memory, fmt.Errorf("/sys/%s: %w", path, err))
		if hasRealContent(meminfo) {
			s.hasInvalidFile = true
		}
		return 0
	}
	return total
}

// checkNodes marks the machine's memory as unknown if this copy of /sys seems to lack a NUMA node. The expected number of
// nodes comes from the list of online nodes, or from the length of a node's list of distances. If the copy has neither, a
// node is taken to be missing when the nodes together have less than 99% of the machine's memory.
func (s *partialReader) checkNodes() {
	expected := len(s.readIDList(nodeDir + "/online"))
	var memory uint64
	for _, n := range s.Machine.Nodes {
		expected = max(expected, len(n.Distances))
		memory += n.Memory
	}
	lacksMemory := memory < s.Machine.MemoryCapacity-s.Machine.MemoryCapacity/100
	if expected > len(s.Machine.Nodes) || (expected == 0 && lacksMemory) {
		keepFirstError(&s.Unknown.Memory, errors.New("/sys does not show all NUMA nodes"))
	}
}

var defaultPageLine = regexp.MustCompile(`Hugepagesize:\s*(\d+) kB`)

// checkHugepages marks the memory as unknown if this copy of /sys lacks a size of hugepages for some NUMA node. The kernel lists
// every size for every node with memory. So if one node shows 2 MiB and 1 GiB pages and another only 2 MiB, the copy is incomplete.
//
// It sets s.Unknown.PageSizes if the copy lacks the machine's own list of sizes, because a size may then be missing everywhere.
func (s *partialReader) checkHugepages() {
	machinePools, _ := s.readHugepages("kernel/mm/hugepages")
	s.Unknown.PageSizes = machinePools == nil

	sizes := map[uint64]bool{} // every page size, in KiB, that appears anywhere
	for _, pool := range machinePools {
		sizes[pool.PageSizeKiB] = true
	}
	if m := defaultPageLine.FindSubmatch(s.meminfo); m != nil { // /proc/meminfo names the default size
		size, _ := strconv.ParseUint(string(m[1]), 10, 64)
		sizes[size] = true
	}
	for _, n := range s.Machine.Nodes {
		for _, pool := range n.Hugepages {
			sizes[pool.PageSizeKiB] = true
		}
	}

	for _, n := range s.Machine.Nodes {
		shouldListAllSizes := n.Memory > 0 || len(n.Hugepages) > 0
		if shouldListAllSizes && len(n.Hugepages) < len(sizes) {
			keepFirstError(&s.Unknown.Memory, fmt.Errorf("/sys does not show all hugepages of NUMA node %d", n.ID))
		}
	}
}

// checkCaches marks the cores as unknown if this copy of /sys describes a shared cache (above level 2) for some cores but
// not for all, which shows that the copy is incomplete. It is no fault if no core has one, as in many virtual machines.
func (s *partialReader) checkCaches() {
	described, cores := 0, 0
	for _, n := range s.Machine.Nodes {
		for _, core := range n.Cores {
			caches, _ := s.readCaches(core.Threads[0])
			cores++
			if slices.ContainsFunc(caches, func(c cache) bool { return c.level > 2 }) {
				described++
			}
		}
	}
	if 0 < described && described < cores {
		keepFirstError(&s.Unknown.Cores, fmt.Errorf("/sys shows the shared cache of only %d of %d cores", described, cores))
	}
}
