// Package startup simulates the start of a kubelet: with this configuration, on this
// machine, with these state files.
//
// [Start] takes an [Input] and returns a [Result] for each release. It is pure: it reads
// only these values, and writes nothing. It checks the configuration, the topology, CPU,
// memory and device managers, DRA and the allocated resources, in the kubelet's order and
// with the kubelet's error texts. Each check is a [Step].
//
// An Input also gives access to its state files, which a [Cache] decodes only once: their
// verdicts, what each pod holds ([Input.Holders]), and the pods that one file lacks although
// the others list them. [RebuildMemoryState] computes a memory state from its assignments.
//
// Package config loads the configuration, machine describes the hardware, and cpualloc
// chooses CPUs. Package problem derives causes from a Result.
//
// # What is promised
//
// For the releases from 1.29 on, the results are those of the kubelet's own
// managers: the tests hold several thousand of them, with error texts, reserved
// CPUs and the state that is left. Where a kubelet may end in several ways,
// because it walks maps in random order, the result says so and lists them.
// Work is bounded: a start that needs too many steps, or depends on missing
// evidence, is undecided.
//
// # What is not
//
// Other parts of a kubelet may stop it: fields of the configuration that have
// nothing to do with these managers, cgroups, swap, the container runtime. The
// machine is taken as described. Package admission simulates what happens to pods
// after the start.
package startup
