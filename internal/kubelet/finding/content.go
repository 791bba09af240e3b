package finding

// NoPolicy is about the files of managers that have one.
var NoPolicy = Row{"policy-missing", Error, "the file names no policy, and no kubelet starts with that", Fix}

// CPUs.
var (
	CPUSetInvalid = Row{"cpuset-invalid", Error, "%.60q is no CPU set: %v", "CPU sets look like 0-3,8; the kubelet refuses the file"}
	CPUSetOdd     = Row{"cpuset-not-canonical", Warning, "the kubelet writes the CPU set %.60q as %.60q", "the file was edited by hand; it means the same"}
	CPUInDefault  = Row{"cpu-in-default", Error, "CPUs %s are held exclusively and are in the default set as well",
		"a kubelet with the static policy does not start on this (\"overlaps with default cpuset\"); " + Fix}
	CPUInDefaultHarmless = Row{"cpu-in-default", Warning, CPUInDefault.Message, "the kubelet starts all the same, and other containers run on these CPUs too"}
	CPUHeldTwice         = Row{"cpu-held-twice", Warning, "CPUs %s are held by %s as well",
		"two pods believe that these CPUs are theirs alone: run ckpt fix, and drain the node if the containers do share them"}
	DefaultEmpty = Row{"default-cpuset-empty", Error, "CPUs are assigned, but no CPU is left in the default set",
		"a kubelet with the static policy does not start on this: \"default cpuset cannot be empty\"; " + Fix}
	CPUsUnassigned = Row{"cpu-in-no-set", Warning, "%s unassigned: reserved with strict-cpu-reservation, offline, or their entry is missing",
		"if they are neither reserved nor offline, a running pod may still use them: run ckpt fix on the node, which rebuilds missing entries from the containers"}
)

// notRestored is what comes of a file that contradicts itself.
const notRestored = "no kubelet starts with this; " + Fix

// NotRead is said of all that is wrong with memory if the policy does not look at it.
const NotRead = "the kubelet starts all the same, as the policy None does not look at this"

// Memory.
var (
	NoMachine      = Row{"machine-state-empty", Error, "memory is assigned, but there are no NUMA nodes", notRestored}
	NullTable      = Row{"memory-table-null", Error, "a memory table is null", "every kubelet crashes when it restores this; " + notRestored}
	ManyNodes      = Row{"numa-node-count", Error, "there are %d NUMA nodes, but Linux has %d at most", "no kubelet wrote this"}
	ManyNodesOfOne = Row{"numa-node-count", Error, "the block lies on %d NUMA nodes, but Linux has %d at most", "no kubelet wrote this"}
	NotAllocatable = Row{"memory-arithmetic", Error, "%s on NUMA node %d: free %s + reserved %s is %s than allocatable %s", notRestored}
	NotTotal       = Row{"memory-arithmetic", Error, "%s on NUMA node %d: allocatable %s + systemReserved %s%s is %s than total %s", notRestored}
	NullNode       = Row{"machine-state", Error, "the NUMA node is null", notRestored}
	MachineState   = Row{"machine-state", Error, "NUMA node %d records %s as %v, but the pods' entries give %v", notRestored}
	// Interrupted is a change that the kubelet has made by half.
	Interrupted = Row{"interrupted-change", Error, "the kubelet was killed between two writes of this file",
		"the container had not started yet, or had ended before: run ckpt fix"}
	UnknownNode     = Row{"numa-node-unknown", Error, "the block lies on NUMA node %d, which does not exist", notRestored}
	UnknownResource = Row{"memory-resource-unknown", Error, "NUMA node %d has no %q", notRestored}
)

const dropsEntry = "the kubelet logs it and ignores the entry: it may give these devices to another pod"

// Devices.
var (
	DeviceHeldTwice = Row{"device-held-twice", Error, "device %q of %s is held by %s and by %s",
		"two containers believe that the device is theirs; restart one of the pods"}
	DeviceNotRegistered = Row{"device-not-registered", Warning, "device %q is held by %s, but %s has no such device registered",
		"the device is unhealthy or gone, or its plugin has renamed it since a reboot; restart the pod"}
	AllocResp       = Row{"allocresp-invalid", Error, "the plugin's answer for %s is no ContainerAllocateResponse: %v", dropsEntry}
	AllocRespLater  = Row{"allocresp-invalid", Warning, "kubelets from 1.34 on drop the entry of %s: %v", dropsEntry}
	AllocRespBefore = Row{"allocresp-invalid", Warning, "kubelets up to 1.33 drop the entry of %s: %v", dropsEntry}
)

// Claims and allocated resources.
var (
	ClaimTwice = Row{"claim-twice", Error, "claim %s/%s is listed at %s[%d] as well",
		"the kubelet keeps one of the two; unprepare the claim by deleting its pods"}
	ClaimDeviceRepeated = Row{"claim-device-repeated", Warning, "claim %s/%s lists device %s %d times",
		"it is one device, which some kubelets add again at each restart; the entry goes with the claim's last pod"}
	ClaimWithoutPods = Row{"claim-without-pods", Info, "no pod uses claim %s/%s", "the kubelet unprepares it when its driver answers"}
	AboveLimit       = Row{"request-above-limit", Warning, "the request %s is above the limit %s", "no API server admits such a pod: the file was edited"}
)
