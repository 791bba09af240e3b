// Package startup simulates the start of a kubelet with a given configuration, machine and set of state files.
//
// [Start] takes an [Input] and returns a [Result] for each release. It does no I/O. It checks the configuration, the
// topology, CPU, memory and device managers, DRA and the allocated resources, in the kubelet's order and with the
// kubelet's error texts. Each check is a [Step].
//
// An Input also gives access to its state files: their verdicts, each pod's assignments ([Input.Holders]), and the pods
// that one file lacks although the others list them. A [Cache] ensures that each file is decoded only once.
// [RebuildMemoryState] computes a memory state from its assignments.
//
// Package config loads the configuration, package machine describes the hardware, and package cpualloc chooses CPUs.
// Package problem derives causes from a Result.
//
// # Guarantees
//
// For releases from 1.29 on, the results match those of the kubelet's own managers. The tests compare several thousand
// recorded results, including error texts, reserved CPUs and the resulting state. The kubelet iterates over maps in
// random order, so some starts can end in several ways. The result then lists them all. The work is bounded: a start
// that needs too many steps, or depends on missing evidence, is undecided.
//
// # Limits
//
// A kubelet can also fail for reasons that are not simulated, such as unrelated configuration fields, cgroups, swap or
// the container runtime. The description of the machine is trusted. Package admission simulates what happens to pods
// after the start.
package startup
