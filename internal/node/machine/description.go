package machine

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/charset"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// The most CPUs and NUMA nodes that Linux supports.
const (
	MaxCPUs  = 8192
	MaxNodes = 1024
)

// description is the JSON form of a machine that [Parse] reads. It either lists the NUMA nodes one by one or, in the
// regular form, only says how many sockets, nodes, cores and threads there are.
type description struct {
	NUMA []describedNode `json:"numa"`
	regular
	Offline        []int  `json:"offline"`        // these CPUs exist, but are offline
	OfflineSet     string `json:"offlineSet"`     // more offline CPUs, in the form "8-15,20"
	MemoryCapacity uint64 `json:"memoryCapacity"` // 0: the sum of the nodes
	NumSockets     int    `json:"numSockets"`     // 0: the number of sockets that have an online CPU
	NumCores       *int   `json:"numCores"`       // counts CPUs, despite its name; absent: the number of online CPUs
	CgroupV1       bool   `json:"cgroupV1"`
}

// describedNode is a NUMA node in a description.
type describedNode struct {
	ID        int             `json:"id"`
	Memory    uint64          `json:"memory"`
	Hugepages []Hugepages     `json:"hugepages"`
	Cores     []describedCore `json:"cores"`
	Distances []int           `json:"distances"`
}

// describedCore is a core in a description. Its threads may include offline CPUs.
type describedCore struct {
	ID      int   `json:"id"`
	Socket  int   `json:"socket"`
	Threads []int `json:"threads"`
	Uncore  *int  `json:"uncore"` // the ID of its last-level cache; absent: the socket's ID
}

// uncore returns the ID of the core's uncore (last-level) cache. If the description gives none, each socket has one such cache.
func (c describedCore) uncore() int {
	if c.Uncore == nil {
		return c.Socket
	}
	return *c.Uncore
}

// Parse reads the description of a machine in JSON.
//
// It lists the NUMA nodes in the form in which a Machine is encoded:
//
//	{"numa": [{"id": 0, "memory": 33554432000,
//	  "hugepages": [{"pageSizeKiB": 2048, "numPages": 512}],
//	  "cores": [{"id": 0, "socket": 0, "threads": [0, 8], "uncore": 0}]}]}
//
// or, for a machine whose parts are all alike, says how many there are:
//
//	{"sockets": 2, "numaPerSocket": 1, "coresPerNuma": 8, "threadsPerCore": 2,
//	  "numbering": "linux", "coresPerUncore": 4,
//	  "memoryPerNuma": [33554432000], "hugepages": [[…]]}
//
// A count that is missing or null is 1. If a list is shorter than the number of nodes, its last element applies to
// the remaining nodes. The numbering "linux" numbers the first threads of all cores before the second ones. The
// numbering "adjacent" gives consecutive numbers to the threads of a core.
//
// Both forms may name offline CPUs, as "offline": [7] or "offlineSet": "8-15". The fields "memoryCapacity",
// "numSockets" and "numCores" override the totals of the nodes. "cgroupV1": true says that the system uses cgroup v1.
func Parse(blob []byte) (Machine, error) {
	text := charset.Decode(blob)
	m, err := parseMachine(text)
	if err != nil {
		return Machine{}, fmt.Errorf("machine description: %w", charset.Cause(text, err))
	}
	return m, nil
}

// parseMachine decodes and validates the JSON description of a machine, and returns that machine.
func parseMachine(blob []byte) (Machine, error) {
	var d description
	if err := decodeStrict(blob, &d); err != nil {
		return Machine{}, err
	}
	if err := checkMembers(blob); err != nil {
		return Machine{}, err
	}
	if err := d.checkForm(blob); err != nil {
		return Machine{}, err
	}
	offline, err := d.offlineCPUs()
	if err != nil {
		return Machine{}, err
	}
	nodes, err := d.listNodes()
	if err != nil {
		return Machine{}, err
	}
	if err := checkNodes(nodes); err != nil {
		return Machine{}, err
	}
	if err := d.checkOffline(nodes, offline); err != nil {
		return Machine{}, err
	}
	return d.buildMachine(nodes, offline)
}

// checkForm returns an error if the description lists its NUMA nodes under "numa", and also gives counts such as "sockets"
// that disagree with that list. It also refuses an empty or null "numa", unless the description says that the topology
// could not be read.
//
// blob is the JSON from which d was decoded. Only the JSON shows whether "numa" is null or absent.
func (d description) checkForm(blob []byte) error {
	if name := d.regular.contradiction(d.NUMA); name != "" {
		return fmt.Errorf(`%q contradicts the nodes in "numa"`, name)
	}
	var raw struct {
		NUMA json.RawMessage `json:"numa"`
	}
	if err := json.Unmarshal(blob, &raw); err != nil {
		return err
	}
	givenButEmpty := raw.NUMA != nil && len(d.NUMA) == 0
	if givenButEmpty && !d.lacksTopology() {
		return errors.New(`"numa" lists no node`)
	}
	return nil
}

// lacksTopology reports whether d describes a machine whose topology could not be read. Such a description has
// "numCores": 0, and none of the counts from which nodes are generated, such as "sockets".
func (d description) lacksTopology() bool {
	return d.regular.isZero() && d.NumCores != nil && *d.NumCores == 0
}

// listNodes returns the NUMA nodes of a description. They are those listed under "numa", or else are generated from counts such as
// "sockets" and "coresPerNuma". A machine without a topology has none.
func (d description) listNodes() ([]describedNode, error) {
	if len(d.NUMA) > 0 {
		return d.NUMA, nil
	}
	if d.lacksTopology() {
		return nil, nil
	}
	return d.regular.expandNodes()
}

// offlineCPUs returns the CPUs in "offline" and "offlineSet". It fails if "offlineSet" is not a valid list of CPUs. The
// numbers in "offline" are left for checkOffline to validate.
func (d description) offlineCPUs() (map[int]bool, error) {
	off := make(map[int]bool)
	for _, cpu := range d.Offline {
		off[cpu] = true
	}
	if d.OfflineSet == "" {
		return off, nil
	}
	for part := range strings.SplitSeq(d.OfflineSet, ",") {
		cpus, _ := cpulist.Parse(strings.TrimSpace(part), MaxCPUs) // a malformed or oversized part gives no CPUs
		if len(cpus) == 0 || slices.Max(cpus) >= MaxCPUs {
			return nil, fmt.Errorf("offlineSet: %q in %q is not a CPU below %d or a range of them", part, termtext.Clip(d.OfflineSet), MaxCPUs)
		}
		for _, cpu := range cpus {
			off[cpu] = true
		}
	}
	return off, nil
}

// checkNodes returns an error for NUMA nodes that no machine can have: too many nodes, duplicate or out-of-range IDs
// and CPUs, a core without threads, invalid hugepages, or more memory in total than an int64 holds.
func checkNodes(nodes []describedNode) error {
	if len(nodes) > MaxNodes {
		return fmt.Errorf("there are %d NUMA nodes, but Linux supports at most %d", len(nodes), MaxNodes)
	}
	var memory uint64
	seenNode, seenCPU := make(map[int]bool), make(map[int]bool)
	for _, n := range nodes {
		// On a machine without NUMA nodes, sockets take their place, and a socket without an ID has -1.
		if n.ID < -1 || n.ID > math.MaxInt32 {
			return fmt.Errorf("%d is not a valid NUMA node ID", n.ID)
		}
		if seenNode[n.ID] {
			return fmt.Errorf("NUMA node %d is listed twice", n.ID)
		}
		seenNode[n.ID] = true
		memory += n.Memory
		if n.Memory > math.MaxInt64 || memory > math.MaxInt64 { // the sum alone could have wrapped around
			return fmt.Errorf("NUMA node %d has more memory than the kubelet can represent", n.ID)
		}
		if err := checkHugepages(n.Hugepages); err != nil {
			return fmt.Errorf("NUMA node %d: %w", n.ID, err)
		}
		for _, c := range n.Cores {
			if len(c.Threads) == 0 {
				return fmt.Errorf("core %d of NUMA node %d has no threads", c.ID, n.ID)
			}
			for _, cpu := range c.Threads {
				if cpu < 0 || cpu >= MaxCPUs {
					return fmt.Errorf("core %d of NUMA node %d: CPU %d is not between 0 and %d", c.ID, n.ID, cpu, MaxCPUs-1)
				}
				if seenCPU[cpu] {
					return fmt.Errorf("CPU %d is listed twice", cpu)
				}
				seenCPU[cpu] = true
			}
		}
	}
	return nil
}

// checkHugepages returns an error for a page size that is zero or listed twice, or for more bytes than an int64
// holds.
func checkHugepages(list []Hugepages) error {
	seen := make(map[uint64]bool)
	for _, h := range list {
		if seen[h.PageSizeKiB] {
			return fmt.Errorf("hugepages of %d KiB are listed twice", h.PageSizeKiB)
		}
		seen[h.PageSizeKiB] = true
		if h.PageSizeKiB == 0 || h.PageSizeKiB > math.MaxInt64/1024 {
			return fmt.Errorf("%d KiB is not a valid page size", h.PageSizeKiB)
		}
		if h.NumPages > math.MaxInt64/1024/h.PageSizeKiB {
			return fmt.Errorf("%d pages of %d KiB are more than the kubelet can represent", h.NumPages, h.PageSizeKiB)
		}
	}
	return nil
}

// buildMachine returns the machine that the kernel would show for these nodes, without the offline CPUs. Memory
// capacity and the numbers of sockets and CPUs follow from the nodes, unless the description overrides them. It fails
// if one of those is out of range.
func (d description) buildMachine(nodes []describedNode, offline map[int]bool) (Machine, error) {
	m := Machine{CgroupV1: d.CgroupV1, Offline: sorted.Keys(offline)}
	var memory uint64
	sockets := make(map[int]bool)
	for _, described := range nodes {
		node := Node{ID: described.ID, Memory: described.Memory, Hugepages: described.Hugepages, Distances: described.Distances}
		for _, core := range described.Cores {
			online := slices.DeleteFunc(slices.Clone(core.Threads), func(cpu int) bool { return offline[cpu] })
			if len(online) == 0 {
				continue
			}
			node.Cores = append(node.Cores, Core{ID: core.ID, Socket: core.Socket, Threads: online, Uncore: core.uncore()})
			m.CPUs += len(online)
			sockets[core.Socket] = true
		}
		memory += node.Memory
		m.Nodes = append(m.Nodes, node)
	}
	slices.SortFunc(m.Nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	m.MemoryCapacity = cmp.Or(d.MemoryCapacity, memory)
	m.Sockets = cmp.Or(d.NumSockets, len(sockets))
	if d.NumCores != nil {
		m.CPUs = *d.NumCores
	}
	if m.Sockets < 0 || m.Sockets > MaxCPUs {
		return m, fmt.Errorf("numSockets is %d, but must be between 0 and %d", m.Sockets, MaxCPUs)
	}
	if m.CPUs < 0 || m.CPUs > MaxCPUs {
		return m, fmt.Errorf("numCores is %d, but must be between 0 and %d", m.CPUs, MaxCPUs)
	}
	if m.MemoryCapacity > math.MaxInt64 {
		return m, fmt.Errorf("memoryCapacity %d is more than the kubelet can represent", m.MemoryCapacity)
	}
	return m, nil
}

// decodeStrict decodes a single JSON object. Unknown fields and trailing data are errors, and errors are reworded
// for users.
func decodeStrict(blob []byte, into any) error {
	if len(bytes.TrimSpace(blob)) == 0 {
		return errors.New("it is empty")
	}
	dec := json.NewDecoder(bytes.NewReader(blob))
	dec.DisallowUnknownFields()
	err := dec.Decode(into)
	var syntax *json.SyntaxError
	var mistyped *json.UnmarshalTypeError
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the JSON ends too early")
	case errors.As(err, &syntax):
		return fmt.Errorf("not JSON: %w at byte %d", err, syntax.Offset)
	case errors.As(err, &mistyped):
		return rewordTypeError(mistyped)
	case err != nil:
		return errors.New(strings.TrimPrefix(err.Error(), "json: "))
	}
	if _, err := dec.Token(); err != io.EOF {
		return fmt.Errorf("unexpected text follows the JSON, at byte %d", dec.InputOffset())
	}
	return nil
}

// rewordTypeError returns an error that names the field and the expected type in terms of JSON, not of Go.
func rewordTypeError(err *json.UnmarshalTypeError) error {
	if err.Field == "" {
		return fmt.Errorf("found a JSON %s where an object was expected", err.Value)
	}
	return fmt.Errorf("field %q is a JSON %s, not %s", err.Field, err.Value, jsonType(err.Type.Kind()))
}
