// Package running finds out which containers run on a node, and what each has to
// itself: the facts that a lost cpu_manager_state or memory_manager_state held.
//
// # What is promised
//
//   - What runs is told by the kubelet's cgroups, of version 1 and 2, whichever driver
//     made them. The records of containerd and CRI-O only add names and requests.
//   - A container of which something is not known is not left out: its pod says why.
//
// # What is not
//
//   - Only pods of the class Guaranteed are read. The static policies give nothing to
//     others.
//   - CPUs and memory that a pod has as a whole are in no cgroup of a container.
package running
