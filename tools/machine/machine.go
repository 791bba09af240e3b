//go:build linux

// Package machine fakes /sys and /proc, so that a kubelet sees the CPUs, NUMA nodes and
// memory of a description.
package machine

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/utils/cpuset"
)

// Machine is the hardware that a node seems to have: its CPUs are
// numbered as Linux does, with the first threads of all cores before the
// second ones.
type Machine struct {
	NUMA      int   `json:"numa"`      // nodes; 0: the machine that this runs on
	Cores     int   `json:"cores"`     // of each node
	Threads   int   `json:"threads"`   // of each core
	MemoryKiB []int `json:"memoryKiB"` // of each node
	Huge2M    []int `json:"huge2M"`    // pages of each node; missing ones are 0
	Offline   []int `json:"offline"`   // CPUs
	// NUMAPerSocket is how many nodes share a socket; 0: each has its own.
	NUMAPerSocket int `json:"numaPerSocket,omitempty"`
}

// cpu is where a CPU sits.
type cpu struct{ id, node, core int }

func (m Machine) cpus() (all []cpu) {
	for id := range m.NUMA * m.Cores * m.Threads {
		core := id % (m.NUMA * m.Cores)
		all = append(all, cpu{id, core / m.Cores, core})
	}
	return all
}

// Write makes the files that a kubelet reads, below root.
func (m Machine) Write(root string) error {
	for _, path := range hardware {
		if err := os.RemoveAll(filepath.Join(root, path)); err != nil {
			return err
		}
	}
	for path, text := range settings {
		if err := Put(filepath.Join(root, path), text+"\n"); err != nil {
			return err
		}
	}
	if m.NUMA == 0 {
		return nil
	}
	cpus, offline := m.cpus(), cpuset.New(m.Offline...)
	// list names the CPUs that fit, as Linux does.
	list := func(fits func(cpu) bool) string {
		var ids []int
		for _, c := range cpus {
			if fits(c) {
				ids = append(ids, c.id)
			}
		}
		return cpuset.New(ids...).String()
	}
	online := func(c cpu) bool { return !offline.Contains(c.id) }
	every := list(func(cpu) bool { return true })
	files := map[string]string{
		"sys/devices/system/cpu/present":  every,
		"sys/devices/system/cpu/possible": every,
		"sys/devices/system/cpu/online":   list(online),
		"sys/devices/system/cpu/offline":  offline.String(),
		"sys/devices/system/node/online":  cpuset.New(seq(m.NUMA)...).String(),
	}
	perSocket := max(1, m.NUMAPerSocket)
	var info strings.Builder
	for _, c := range cpus {
		dir := fmt.Sprintf("sys/devices/system/cpu/cpu%d/", c.id)
		if !online(c) {
			files[dir+"online"] = "0"
			continue
		}
		files[dir+"online"] = "1"
		core := list(func(o cpu) bool { return o.core == c.core })
		socket := list(func(o cpu) bool { return o.node/perSocket == c.node/perSocket })
		files[dir+"topology/core_id"] = fmt.Sprint(c.core % (m.Cores * perSocket))
		files[dir+"topology/physical_package_id"] = fmt.Sprint(c.node / perSocket)
		files[dir+"topology/thread_siblings_list"] = core
		files[dir+"topology/core_siblings_list"] = socket
		for i, cache := range []struct {
			level, id int
			shared    string
		}{{1, c.core, core}, {3, c.node / perSocket, socket}} {
			index := fmt.Sprintf("%scache/index%d/", dir, i)
			files[index+"id"] = fmt.Sprint(cache.id)
			files[index+"level"] = fmt.Sprint(cache.level)
			files[index+"type"] = "Unified"
			files[index+"size"] = "1024K"
			files[index+"shared_cpu_list"] = cache.shared
		}
		fmt.Fprintf(&info, "processor\t: %d\nphysical id\t: %d\ncore id\t\t: %d\ncpu MHz\t\t: 2000.000\n\n", c.id, c.node/perSocket, c.core%(m.Cores*perSocket))
	}
	total, pages := 0, 0
	for n := range m.NUMA {
		dir := fmt.Sprintf("sys/devices/system/node/node%d/", n)
		memory, huge := m.MemoryKiB[n], 0
		if n < len(m.Huge2M) {
			huge = m.Huge2M[n]
		}
		total += memory
		pages += huge
		files[dir+"meminfo"] = fmt.Sprintf("Node %d MemTotal:       %d kB", n, memory)
		files[dir+"hugepages/hugepages-2048kB/nr_hugepages"] = fmt.Sprint(huge)
		files[dir+"cpulist"] = list(func(c cpu) bool { return c.node == n && online(c) })
		distances := slices.Repeat([]string{"20"}, m.NUMA)
		for other := range distances {
			if other/perSocket == n/perSocket {
				distances[other] = "12"
			}
		}
		distances[n] = "10"
		files[dir+"distance"] = strings.Join(distances, " ")
	}
	files["sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages"] = fmt.Sprint(pages)
	files["proc/cpuinfo"] = info.String()
	files["proc/meminfo"] = fmt.Sprintf("MemTotal:       %d kB\nMemFree:        %d kB\nMemAvailable:   %d kB\nSwapTotal:      0 kB\nSwapFree:       0 kB", total, total/2, total/2)

	for name, text := range files {
		if err := Put(filepath.Join(root, name), text+"\n"); err != nil {
			return err
		}
	}
	for _, c := range cpus {
		link := filepath.Join(root, fmt.Sprintf("sys/devices/system/node/node%d/cpu%d", c.node, c.id))
		if err := os.Symlink(fmt.Sprintf("../../cpu/cpu%d", c.id), link); err != nil {
			return err
		}
	}
	return nil
}

func seq(n int) (all []int) {
	for i := range n {
		all = append(all, i)
	}
	return all
}

// Put writes a file and the directories above it.
func Put(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(text), 0o644)
}
