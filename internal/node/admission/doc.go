// Package admission simulates how a running kubelet admits pods. [Kubelet.Restart] covers the node's existing pods
// after a restart of the kubelet, and [Kubelet.Fit] covers a new pod.
//
// The simulation includes the topology, device, CPU and memory managers of each release, and the comparison of requests
// with the node's allocatable resources. It does not include eviction, taints, selectors, ports, ephemeral storage or
// DRA claims.
//
// The package does no I/O, is deterministic, leaves its input unchanged, and does a bounded amount of work. An outcome
// that depends on the order of pods or on a device plugin is marked as uncertain. An outcome that depends on missing
// evidence is unknown.
package admission
