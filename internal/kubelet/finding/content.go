package finding

// NoPolicy is for a CPU or memory manager file without a policy name.
var NoPolicy = Row{"policy-missing", Error, "the file has no policy name, so no kubelet starts with it", Fix}

// CPUs.
var (
	CPUSetInvalid = Row{"cpuset-invalid", Error, "%.60q is not a valid cpuset: %v", "the kubelet refuses the file; a valid cpuset looks like 0-3,8"}
	CPUSetOdd     = Row{"cpuset-not-canonical", Warning, "the cpuset %.60q is not in the kubelet's own form, which is %.60q", "both forms mean the same CPUs; the file was likely edited by hand"}
	CPUInDefault  = Row{"cpu-in-default", Error, "%s assigned exclusively, but also in the default cpuset",
		"a kubelet with the static policy does not start with this file (\"overlaps with default cpuset\"); " + Fix}
	CPUInDefaultHarmless = Row{"cpu-in-default", Warning, CPUInDefault.Message, "the kubelet still starts, but other containers run on these CPUs too"}
	CPUHeldTwice         = Row{"cpu-held-twice", Warning, "%s assigned to both %s and %s",
		"two pods have the same exclusive CPUs; run ckpt fix, and drain the node if the containers really share them"}
	DefaultEmpty = Row{"default-cpuset-empty", Error, "CPUs are assigned, but no CPU is left in the default cpuset",
		"a kubelet with the static policy does not start with this file (\"default cpuset cannot be empty\"); " + Fix}
	CPUsUnassigned = Row{"cpu-in-no-set", Warning, "%s unassigned, which can mean offline, reserved with strict-cpu-reservation, or that an entry is missing",
		"if these CPUs are neither reserved nor offline, a running pod may still use them; run ckpt fix on the node, which rebuilds missing entries from the containers"}
	// CPUsDropped takes the place of CPUsUnassigned in the result of a migration that has lost the entries of those CPUs.
	CPUsDropped = Row{"cpu-in-no-set", Error, "because of the loss, %s",
		"a kubelet with the static policy does not start unless the file lists all of the machine's CPUs; " + Fix}
)

// notRestored is the hint for a file that contradicts itself.
const notRestored = "no kubelet starts with this file; " + Fix

// NotRead is the hint for faults in a memory file whose policy is None. That policy does not check the content.
const NotRead = "the kubelet still starts, because the policy None does not check this"

// Memory.
var (
	NoMachine      = Row{"machine-state-empty", Error, "memory is assigned, but the file lists no NUMA nodes", notRestored}
	NullTable      = Row{"memory-table-null", Error, "a memory table is null", "every kubelet crashes when it restores this file; " + Fix}
	ManyNodes      = Row{"numa-node-count", Error, "the file lists %d NUMA nodes, but Linux supports at most %d", "no kubelet writes such a file"}
	ManyNodesOfOne = Row{"numa-node-count", Error, "a memory block spans %d NUMA nodes, but Linux supports at most %d", "no kubelet writes such a file"}
	NotAllocatable = Row{"memory-arithmetic", Error, "%s on NUMA node %d: free %s + reserved %s = %s, which is %s than the allocatable %s",
		notRestored}
	NotTotal = Row{"memory-arithmetic", Error, "%s on NUMA node %d: allocatable %s + systemReserved %s%s = %s, which is %s than the total of %s",
		notRestored}
	NullNode     = Row{"machine-state", Error, "the entry of a NUMA node is null", notRestored}
	MachineState = Row{"machine-state", Error, "the file counts %s of %s as assigned on %s, but the pods' entries add up to %s (%s)",
		notRestored}
	WrongAssignmentCount = Row{"machine-state", Error, "the number of memory assignments on NUMA node %d is %d, but the pods' entries add up to %d",
		notRestored}
	WrongGroup = Row{"machine-state", Error, "the file lists NUMA node %d %s, but the pods' entries put it %s", notRestored}
	// WrongTotals takes the place of Interrupted in a file whose checksum is wrong.
	WrongTotals = Row{"machine-state", Error, "the totals of the NUMA nodes do not match the pods' entries", notRestored}
	// Interrupted is for a file that looks as it does between the kubelet's two writes for one container.
	Interrupted = Row{"interrupted-change", Error,
		"the totals of %s do not match the pods' entries, possibly because the kubelet was killed between two writes of this file",
		"run ckpt fix on the node; such a write is for a container that has not started yet or has already ended"}
	UnknownNode     = Row{"numa-node-unknown", Error, "a memory block is on NUMA node %d, which the file does not list", notRestored}
	UnknownResource = Row{"memory-resource-unknown", Error, "NUMA node %d has no resource %q, but a memory block uses it", notRestored}
)

const dropsEntry = "the kubelet logs an error and ignores the entry, so it may give these devices to another pod"

// Devices.
var (
	DeviceHeldTwice = Row{"device-held-twice", Error, "device %q of %s is assigned to both %s and %s",
		"two containers have the same device; restart one of the two pods"}
	DeviceNotRegistered = Row{"device-not-registered", Warning, "device %q is assigned to %s, but is not registered as a device of %s",
		"the device is unhealthy or gone, or was renamed by a reboot or a new configuration of its plugin. " +
			"Unless the device returns, the kubelet rejects the pod after a reboot. To get another device, the pod must be recreated"}
	AllocResp       = Row{"allocresp-invalid", Error, "the device plugin's response for %s is not a valid ContainerAllocateResponse: %v", dropsEntry}
	AllocRespLater  = Row{"allocresp-invalid", Warning, "kubelets 1.34 and later drop the entry of %s: %v", dropsEntry}
	AllocRespBefore = Row{"allocresp-invalid", Warning, "kubelets 1.33 and earlier drop the entry of %s: %v", dropsEntry}
)

// Claims and allocated resources.
var (
	ClaimTwice = Row{"claim-twice", Error, "claim %s/%s is listed twice; its first entry is %s[%d]",
		"the kubelet keeps only one of the two entries; delete the claim's pods, so that the claim is unprepared"}
	ClaimDeviceRepeated = Row{"claim-device-repeated", Warning, "claim %s/%s lists device %s %d times",
		"some kubelets add the same device again at each restart; the entry is removed with the claim's last pod"}
	ClaimWithoutPods = Row{"claim-without-pods", Info, "no pod uses claim %s/%s", "the kubelet unprepares the claim when its driver responds"}
	AboveLimit       = Row{"request-above-limit", Warning, "the request %s is above the limit %s", "the API server does not accept such a pod, so the file was likely edited"}
)
