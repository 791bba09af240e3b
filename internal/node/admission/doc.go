// Package admission simulates how a kubelet that has started admits pods: the inventory
// after a restart ([Kubelet.Restart]), or a new one ([Kubelet.Fit]).
//
// It models the topology, device, CPU and memory managers of each release, and the check of
// requests against what the node can allocate. Eviction, taints, selectors, ports,
// ephemeral storage and DRA claims are outside the model.
//
// It promises to be pure and deterministic, to leave its input unchanged, and to do bounded
// work. An outcome that depends on the order of pods or on a device plugin is marked as
// uncertain; one that depends on missing evidence is unknown.
package admission
