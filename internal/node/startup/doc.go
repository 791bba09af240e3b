// Package startup answers whether a kubelet would start: with this
// configuration, on this machine, with these state files.
//
// It is pure: what [Start] judges is given as values, and it writes nothing.
// The checks are those of the configuration, the topology, CPU, memory and device
// managers, DRA and the allocated resources, in the order in which a kubelet makes
// them, with the texts it prints.
//
// # What is promised
//
// For the releases from 1.29 on, the answers are those of the kubelet's own
// managers: the tests hold several thousand of them, with error texts, reserved
// CPUs and the state that is left. Where a kubelet may end in several ways,
// because it walks maps in random order, the answer says so and lists them.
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
