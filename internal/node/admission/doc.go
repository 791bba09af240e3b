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
//
// # The kubelet's source
//
// tools/changes lists which of these have changed between two releases. The paths are below pkg/kubelet.
//
//	restart.go, readmit.go  kubelet.go: HandlePodAdditions
//	resident.go             allocation: AddPod, UpdatePodFromAllocation
//	admit.go                cm/topologymanager/scope*.go; lifecycle/features_linux.go
//	hints.go                cm/topologymanager/policy*.go
//	cpu.go                  cm/cpumanager/policy_static.go
//	memory.go               cm/memorymanager/policy_static.go
//	devices.go              cm/devicemanager/manager.go and topology_hints.go
//	rejection.go            cm/admission/errors.go
//	totals.go, fit.go       lifecycle/predicate.go, and the scheduler's Fits that it calls
//	  RoomOf                cm/node_container_manager_linux.go; nodestatus/setters.go: MachineInfo
//	order.go                kubelet.go: HandlePodAdditions, sortPodsForAdmission; preemption
//	resize.go               kuberuntime/kuberuntime_manager.go: computePodResizeAction, doPodResizeAction,
//	                        InitializeActuatedPod; allocation/features_linux.go
//
// The simulation differs from that source in three known ways:
//   - If a critical pod preempts others, every ordinary pod that requests the scarce resource counts as a possible victim.
//   - A request for an extended resource goes to the device plugin of that name, unless a list of pods shows that the
//     scheduler has met it with a DRA claim.
//   - CPUs and memory from claims (feature gate DRANodeAllocatableResources) are not counted.
package admission
