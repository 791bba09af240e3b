// Package running finds out which containers run on a node, and on which CPUs and NUMA
// nodes: the facts that cpu_manager_state and memory_manager_state record.
//
// # What is promised
//
//   - Cgroups tell what runs, in version 1 and 2 and with either driver, also if the kubelet
//     and the runtime use different ones. The records of containerd and CRI-O add names and
//     requests.
//   - A node is idle only if all its cgroups are visible, none belongs to a pod, and no
//     runtime has a task.
//   - The answer is the same from another PID namespace, or else incomplete.
//   - Evidence that is unreadable, or missing although other evidence refers to it, is
//     reported: by the pod that it concerns, or else for the node.
//
// # What is not
//
//   - The records of ended containers are read only for Guaranteed pods. The static policies
//     assign nothing to others.
//   - CPUs and memory that a pod has as a whole are in no cgroup of a container.
package running
