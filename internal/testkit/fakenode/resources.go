package fakenode

import (
	"fmt"
	"strings"
)

// UseMemory has the started containers use so many GiB together, and one more as inactive page cache.
func (n *Node) UseMemory(gib int) {
	const pods = "sys/fs/cgroup/kubepods.slice/"
	n.Others[pods+"memory.current"] = fmt.Sprintln(int64(gib+1) << 30)
	n.Others[pods+"memory.stat"] = fmt.Sprintf("anon %d\ninactive_file %d\n", int64(gib)<<30, 1<<30)
}

// TurnOffMemoryManager lets the node reserve any amount of memory without changing a state file.
func (n *Node) TurnOffMemoryManager() {
	n.Config["memoryManagerPolicy"] = "None"
	delete(n.Config, "reservedMemory")
	delete(n.Files, MemoryFile)
}

// EnforceKubeReserved has the kubelet enforce kubeReserved on a cgroup, with the systemd driver. That excludes
// reservedSystemCPUs, so the same two CPUs are reserved by their number.
func (n *Node) EnforceKubeReserved(cgroup string) {
	delete(n.Config, "reservedSystemCPUs")
	n.Config["kubeReserved"] = map[string]any{"cpu": "2", "memory": "1948Mi"}
	n.Config["enforceNodeAllocatable"] = []string{"pods", "kube-reserved"}
	n.Config["kubeReservedCgroup"], n.Config["cgroupDriver"] = cgroup, "systemd"
}

// AddCgroup adds a cgroup of version 2 to a node whose containers have been started.
func (n *Node) AddCgroup(path string, controllers ...string) {
	n.Others["sys/fs/cgroup"+path+"/cgroup.controllers"] = strings.Join(controllers, " ") + "\n"
}
