// Package sysfs reads from /sys and /proc the machine that a kubelet sees when it starts.
//
// The kubelet gets these facts from cadvisor (github.com/google/cadvisor, packages machine, utils/sysinfo and
// utils/sysfs). This package reads the same files in the same order, and tolerates the same faults. cadvisor behaves
// alike from 0.48 (kubelet 1.29) to 0.60 (kubelet 1.37).
//
// # Guarantees
//
//   - [Read] only opens files for reading, below the two directories that it is given, and needs no privilege. It
//     refuses a named pipe instead of waiting for it.
//   - Read skips the files that cadvisor skips. If a file makes cadvisor discard the whole topology, Read discards it
//     too. The Machine then has no NUMA nodes and no CPUs, as the kubelet would see it, and Reading.Lost says why.
//   - Read fails in only two cases. One is that /proc/cpuinfo or /proc/meminfo cannot be read, so that no kubelet would
//     start. The other is that there are more CPUs, NUMA nodes or bytes than Linux supports.
//   - NUMA nodes are sorted by ID, while cadvisor sorts them by name (node1, node10, node2). The CPUs of a core stay
//     sorted by name (cpu1, cpu10, cpu2).
//   - [ReadPartial] is for copies, in which a missing file says nothing about the machine. It returns the machine that
//     Read would return for the complete /sys, or says which part is unknown.
//
// # Limits
//
//   - ReadPartial cannot notice that a copy lacks files to which no other file refers. These are the caches of all CPUs,
//     smt/control, all of cgroup v1, and the hugepages of a NUMA node without memory.
//   - On s390x, cores are distinguished by book and drawer, as in cadvisor 0.51 and later. Kubelets before 1.32 read no
//     topology there, and the simulated start takes that into account.
//   - A kubelet also needs the clock speed, which this package does not read.
//   - If a machine changes while it is read, the result may mix earlier and later states.
package sysfs
