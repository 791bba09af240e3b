// Package running finds out which containers run on a node, and on which CPUs and NUMA nodes. These are the facts that
// cpu_manager_state and memory_manager_state record.
//
// # Guarantees
//   - Cgroups show what is running. Both cgroup versions and both drivers are supported, even if the kubelet and the
//     runtime use different drivers. The records of containerd and CRI-O add names and requests.
//   - A node counts as idle only if all its cgroups are visible, none belongs to a pod, and no runtime has a task.
//   - From another PID namespace, the result is either the same or marked as incomplete.
//   - Evidence that is unreadable, or is missing although other evidence refers to it, is reported. It is attributed to
//     a pod if possible, and otherwise to the node.
//
// # Limits
//   - The records of ended containers are read only for Guaranteed pods, because the static policies assign nothing to
//     other pods.
//   - Pod-level CPU and memory assignments are not visible in the cgroups of containers.
package running
