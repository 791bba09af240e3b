package sysfs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

const (
	nodeDir = "devices/system/node"
	cpuDir  = "devices/system/cpu"
)

// readTopology returns the machine's NUMA nodes, sorted by ID, and the number of CPUs that the kubelet counts. If the kernel
// lists no NUMA node, each processor package counts as a node, and r.NoNUMA is set.
func (r *reader) readTopology() (nodes []machine.Node, cpus int, err error) {
	names, err := r.listDir(nodeDir, maxNodes, matchNumbered("node"))
	if err != nil {
		return nil, 0, err
	}
	if len(names) == 0 {
		r.NoNUMA = true
		return r.nodesFromPackages()
	}
	for _, name := range names {
		n, err := r.readNode(name)
		if err != nil {
			return nil, 0, err
		}
		for _, c := range n.Cores {
			cpus += len(c.Threads)
		}
		nodes = append(nodes, n)
	}
	slices.SortStableFunc(nodes, func(a, b machine.Node) int { return cmp.Compare(a.ID, b.ID) })
	return nodes, cpus, nil
}

// listDir returns the sorted names in the directory dir of /sys that keep accepts, and fails if there are more than limit.
// A directory that cannot be read counts as empty, as it does for cadvisor, which reads /sys for the kubelet.
func (r *reader) listDir(dir string, limit int, keep func(string) bool) ([]string, error) {
	names, err := readNames(r.sys, dir, limit, keep)
	if _, tooMany := errors.AsType[*TooManyError](err); tooMany {
		return nil, err
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.addNote("/sys/%s cannot be listed (%v), so it counts as empty", dir, withoutPath(err))
	}
	return names, nil
}

// readNode reads the cores, memory, hugepages and distances of the NUMA node with a name such as "node0".
func (r *reader) readNode(name string) (numaNode machine.Node, err error) {
	dir := nodeDir + "/" + name
	numaNode.ID, err = leadingNumber(name, "node")
	if err != nil {
		return numaNode, fmt.Errorf("/sys/%s does not have a valid NUMA node number", dir)
	}
	// The ID of a machine.Node must fit in an int32, so only larger IDs are refused. The message still quotes the much lower
	// limit of Linux, maxNodes.
	if numaNode.ID > math.MaxInt32 {
		return numaNode, &TooManyError{Dir: "/sys/" + dir, Limit: maxNodes, idTooLarge: true}
	}
	cpuNames, err := r.listDir(dir, maxCPUs, matchNumbered("cpu"))
	if err != nil {
		return numaNode, err
	}
	cpuDirs := make([]string, len(cpuNames))
	for i, cpuName := range cpuNames {
		cpuDirs[i] = dir + "/" + cpuName
	}
	numaNode.Cores, err = r.readCores(cpuDirs)
	if err != nil {
		return numaNode, err
	}
	numaNode.Memory, err = r.nodeMemory(dir)
	if err != nil {
		return numaNode, err
	}
	numaNode.Hugepages, err = r.readHugepages(dir + "/hugepages")
	if err != nil {
		return numaNode, err
	}
	numaNode.Distances, err = r.readDistances(dir)
	return numaNode, err
}

// nodesFromPackages returns a NUMA node for each processor package, for a kernel without NUMA, and the number of CPUs.
// As in cadvisor, that number includes offline CPUs.
func (r *reader) nodesFromPackages() ([]machine.Node, int, error) {
	names, err := r.listDir(cpuDir, maxCPUs, matchNumbered("cpu"))
	if err != nil {
		return nil, 0, err
	}
	if len(names) == 0 {
		return nil, 0, fmt.Errorf("/sys/%s lists no CPUs", cpuDir)
	}
	cpusByPackage := make(map[int][]string)
	for _, name := range names {
		path := cpuDir + "/" + name
		topology := r.openAttributes(path + "/topology")
		id, err := topology.readInt("physical_package_id", wholeInt)
		topology.close()
		if errors.Is(err, fs.ErrNotExist) {
			r.addNote("/sys/%s has no physical_package_id; the CPU is left out", path)
			continue
		}
		if err != nil {
			return nil, 0, err
		}
		cpusByPackage[id] = append(cpusByPackage[id], path)
	}
	var nodes []machine.Node
	for id, paths := range sorted.All(cpusByPackage) {
		n := machine.Node{ID: id}
		n.Cores, err = r.readCores(paths)
		if err != nil {
			return nil, 0, err
		}
		nodes = append(nodes, n)
	}
	return nodes, len(names), nil
}
