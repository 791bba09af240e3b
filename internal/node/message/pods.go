package message

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

const explain = "sudo ckpt explain"

var rejectedPod = Topic{Title: "A pod is rejected", Effect: Rejects, Next: explain, Codes: codes(finding.PodRejected),
	Entries: slices.Concat(rejectedForCPUsOrMemory, rejectedForDevices, rejectedWithoutDetail)}

// fitsPod asks about the pod, whose manifest the user has to supply.
const fitsPod = explain + " --fits POD.yaml"

// The causes that several entries share.
const (
	misaligned       = "topologyManagerPolicy requires them on the same NUMA nodes, but the scheduler sees only the totals of the whole node"
	pluginCallFailed = "either the plugin returned this error, or the kubelet got no usable answer from it; the plugin's log may say more"
	podRequestTooLow = "the pod-level request must be larger than the exclusive requests together; raise it"
	podLevelOff      = "the feature gate PodLevelResources is off on this node"
	diskFails        = "possibly the disk of /var/lib/kubelet is full, read-only or failing"
)

var rejectedForCPUsOrMemory = []Entry{{
	ID: "topology-affinity",
	Texts: []Text{"Resources cannot be allocated with Topology locality",
		"pod with pod-level resources failed admission {} topology manager"},
	Says:  "the pod's CPUs, memory and devices are not free on the same NUMA nodes",
	Cause: misaligned,
	Next:  fitsPod,
}, {
	ID:    "part-of-a-core",
	Texts: []Text{"SMT Alignment Error: requested {requested} cpus not multiple cpus per core = {threads}"},
	Says:  "the pod's CPU request, {requested}, is not a whole number of cores with {threads} CPUs each",
	Cause: "the policy option full-pcpus-only assigns only whole cores; change the pod's request",
	Next:  fitsPod,
}, {
	ID: "too-few-whole-cores",
	Texts: []Text{"SMT Alignment Error: not enough free physical CPUs: available physical CPUs = {free}, " +
		"requested CPUs = {requested}, CPUs per core = {threads}"},
	Says:  "the pod requests {requested} CPUs, and the free whole cores have {free}",
	Cause: "with full-pcpus-only, the kubelet cannot use a core that has a reserved or assigned CPU, but the scheduler still counts it",
}, {
	ID: "too-few-cpus",
	Texts: []Text{"not enough cpus available to satisfy request: requested={requested}, available={free}",
		"not enough cpus available to satisfy request"},
	Says:   "too few CPUs are free{amounts}",
	Cause:  "possibly other pods have exclusive use of the CPUs, or cpu_manager_state still lists pods that are gone",
	Derive: deriveCPUShortage,
}, {
	ID: "too-little-numa-memory",
	Texts: []Text{"[memorymanager] failed to get the default NUMA affinity, no NUMA nodes with enough memory is available",
		"[memorymanager] failed to find NUMA nodes to extend the current topology hint",
		"[memorymanager] failed to find the default preferred hint", "[memorymanager] failed to find the extended preferred hint"},
	Says:  "no NUMA node or group of NUMA nodes has enough free memory or hugepages",
	Cause: "possibly other pods have the memory, or it is spread over NUMA nodes that cannot be combined because other pods use them",
	Next:  fitsPod,
}, {
	ID:    "numa-node-in-other-group",
	Texts: []Text{"[memorymanager] preferred hint violates NUMA node allocation"},
	Says:  "a container needs several NUMA nodes, and one of them already has memory of a container that uses a different set of nodes",
	Cause: "a NUMA node cannot serve both a container on one node and a container on several, however much memory is free; " +
		"the other container can be in the same pod",
	Next: fitsPod,
}, {
	ID:    "node-full",
	Texts: []Text{"Node didn't have enough resource: {resource}, requested: {requested}, used: {used}, capacity: {capacity}"},
	Short: []Text{"Node didn't have enough resource: {resource}"},
	Says:  "{shortage}",
	Cause: "pods request more than the node can allocate; possibly a reservation was raised, maxPods is reached, " +
		"or a device plugin had not registered yet",
	Narrow: narrowShortage,
	Derive: deriveShortage,
}, {
	ID:     "nothing-to-preempt",
	Texts:  []Text{"no set of running pods found to reclaim resources: [(res: {resource}, q: {missing}), {list}"},
	Says:   "the node is short of {resources}",
	Derive: deriveResources,
	Cause:  "the pod is critical or static, so the kubelet may evict other pods for it, but that would not free enough",
}, {
	ID: "pod-shared-pool-empty",
	Texts: []Text{"pod rejected, sum of exclusive container {resource} requests equals pod budget",
		"pod rejected, pod has shared init containers but no {resource} available for them"},
	Says:  "the pod's containers with exclusive resources leave no {resource} for its other containers",
	Cause: podRequestTooLow,
	Next:  fitsPod,
}, {
	ID:    "pod-level-resources-off",
	Texts: []Text{"PodLevelResources feature gate is disabled"},
	Says:  "the pod has pod-level resources, which this node does not support",
	Cause: podLevelOff,
	Next:  verify,
}}

var rejectedForDevices = []Entry{{
	ID:     "too-few-devices",
	Texts:  []Text{"requested number of devices unavailable for {resource}. Requested: {requested}, Available: {free}"},
	Short:  []Text{"requested number of devices unavailable for {resource}", "requested number of devices unavailable"},
	Says:   "{shortage}",
	Derive: deriveDeviceShortage,
	Cause:  "possibly other pods have the devices, some devices are unhealthy, or kubelet_internal_checkpoint still lists pods that are gone",
}, {
	ID:     "no-healthy-devices",
	Texts:  []Text{"no healthy devices present; cannot allocate unhealthy devices {resource}", "can't allocate unhealthy devices {resource}"},
	Short:  []Text{"no healthy devices present"},
	Says:   "the node offers no healthy device of {resource}",
	Derive: deriveUnnamedResource,
	Cause: "possibly the device plugin had not registered yet (as after a reboot), it keeps restarting, or all devices are unhealthy; " +
		"recreate the pod once the plugin runs",
}, {
	ID:     "devices-turned-unhealthy",
	Texts:  []Text{"previously allocated devices are no longer healthy; cannot allocate unhealthy devices {resource}"},
	Short:  []Text{"previously allocated devices are no longer healthy"},
	Says:   "the pod's devices of {resource} are unhealthy or gone",
	Derive: deriveUnnamedResource,
	Cause:  "the kubelet no longer lists these devices as healthy; recreate the pod so that it gets other devices",
}, {
	ID:    "plugin-not-registered",
	Texts: []Text{"cannot allocate unregistered device {resource}", "can't allocate unregistered device {resource}", "unknown Device Plugin {resource}"},
	Says:  "no device plugin has registered {resource}",
	Cause: "possibly the plugin does not run, or it registered after the kubelet checked the pod; recreate the pod once the plugin runs",
}, {
	ID:    "device-request-changed",
	Texts: []Text{`changed request for resource "{resource}" from {recorded} to {requested}`},
	Says:  "the pod requests {requested} of {resource}, but has {recorded} assigned",
	Cause: "kubelet_internal_checkpoint does not match the pod; recreate the pod",
}, {
	ID:    "device-plugin-failed",
	Texts: []Text{"Allocate failed due to rpc error: {error}", "device plugin GetPreferredAllocation rpc failed with err: {error}"},
	Says:  "a call to the pod's device plugin failed: {error}",
	Cause: pluginCallFailed,
}}

const describe = "kubectl describe pod {pod}"

var rejectedWithoutDetail = []Entry{{
	ID:     "allocation-failed",
	Texts:  []Text{"Allocate failed due to {error}", "Update plugin resources failed due to {error}"},
	Says:   "the pod could not get its CPUs, memory or devices: {error}",
	Cause:  "the error can come from the kubelet's CPU, memory or device manager, or from a device plugin",
	Narrow: narrowAllocationError,
	Rank:   Wrapper,
}, {
	ID:    "status-topology-affinity",
	Texts: []Text{"TopologyAffinityError"},
	Says:  "the pod's CPUs, memory and devices are not free on the same NUMA nodes",
	Cause: misaligned,
	Next:  fitsPod, Rank: Wrapper,
}, {
	ID:    "status-smt-alignment",
	Texts: []Text{"SMTAlignmentError"},
	Says:  "the pod cannot get whole cores",
	Cause: "with full-pcpus-only, the request must be a whole number of cores, and enough whole cores must be free",
	Next:  fitsPod, Rank: Wrapper,
}, {
	ID:     "status-out-of-resource",
	Texts:  []Text{"OutOf{resource}"},
	Says:   "the node is short of {resource}",
	Cause:  "pods request more than the node can allocate; the pod's events show the amounts",
	Narrow: narrowUncheckedShortage,
	Next:   describe, Rank: Wrapper,
}, {
	ID:    "status-shared-pool-empty",
	Texts: []Text{"EmptyPodSharedPoolError"},
	Says:  "the pod's containers with exclusive resources leave nothing for its other containers",
	Cause: podRequestTooLow,
	Next:  fitsPod, Rank: Wrapper,
}, {
	ID:    "status-pod-level-resources",
	Texts: []Text{"PodLevelResourcesNotSupported"},
	Says:  "the pod has pod-level resources, which this node does not support",
	Cause: podLevelOff,
	Next:  verify, Rank: Wrapper,
}, {
	ID:    "status-unexpected",
	Texts: []Text{"UnexpectedAdmissionError"},
	Says:  "an error occurred during the pod's admission",
	Cause: "the pod likely could not get its CPUs, memory or devices; its events show the error",
	Next:  describe, Rank: Wrapper,
}}

// ManifestRefused is what a kubelet logs before the error about a manifest. That error can quote any part of the manifest.
const ManifestRefused = "Could not process manifest file"

var refusedManifest = Topic{Title: "A static pod's manifest is refused", Effect: Skips,
	Next:  "if {path} is a backup, move it out of the directory; otherwise, correct it (a change shows in the log only after two minutes)",
	Codes: codes(finding.ManifestInvalid), Entries: []Entry{{
		ID:     "manifest-refused",
		Texts:  []Text{ManifestRefused + " {error}"},
		Says:   "the kubelet refused {manifest}: {error}",
		Cause:  "the kubelet does not run a static pod whose manifest it refuses; possibly the file was edited, or a newer kubelet is stricter",
		Derive: deriveManifest,
	}}}

var unscheduledPod = Topic{Title: "A pod is not scheduled", Effect: Blocks, Next: fitsPod, Entries: []Entry{{
	ID:     "insufficient-resource",
	Texts:  []Text{"nodes are available: {} Insufficient {resource} {list}"},
	Says:   "the scheduler found no node for the pod, and some nodes are short of {resources}",
	Cause:  unscheduledCause,
	Narrow: narrowUnscheduled,
	Derive: deriveResources,
	Rank:   Wrapper,
}}}

// creatingDriver is what NVIDIA's driver puts before an error at its start.
const creatingDriver = "error creating driver: "

var waitingPod = Topic{Title: "A pod waits for its claims or devices", Effect: Blocks, Next: explain, Entries: []Entry{{
	ID: "driver-not-registered",
	Texts: []Text{"DRA driver {driver} is not registered",
		"plugin name {driver} not found in the list of registered DRA plugins"},
	Says: "DRA driver {driver} is not registered with the kubelet",
	Cause: "possibly the driver's pod does not run on this node, has not started yet, or registers in another directory; " +
		"pods with its claims wait until it registers",
}, {
	ID:    "cdi-device-undefined",
	Texts: []Text{"unresolvable CDI devices {device}"},
	Says:  "no CDI file defines device {device}",
	Cause: "possibly the CDI file was never generated or lacks that name, a reboot emptied /var/run/cdi, or the runtime reads other directories",
}, {
	ID:    "prestart-failed",
	Texts: []Text{"device plugin PreStartContainer rpc failed with err: {error}"},
	Says:  "a call to a device plugin failed before a container's start: {error}",
	Cause: pluginCallFailed,
}, {
	ID:    "plugin-gone",
	Texts: []Text{"endpoint not found in cache for a registered resource: {resource}"},
	Says:  "the device plugin for {resource} is not registered with the kubelet",
	Cause: "likely the plugin has stopped, or has not registered again after a restart of the kubelet; " +
		"the container starts once the plugin registers, so bring the plugin back before you restart the kubelet",
	Next: verify,
}, {
	ID:    "devices-not-recorded",
	Texts: []Text{"no devices found allocated in local cache for pod {uid}, container {container}, resource {resource}"},
	Says:  "the kubelet has no record of the devices of {resource} that container {container} needs",
	Cause: "possibly kubelet_internal_checkpoint was lost, or replaced by an older copy; the pod must be recreated to get devices again",
	Next:  verify,
}, {
	ID: "plugin-stopped",
	// The kubelet prints a struct that begins with a mutex. Without that beginning, other programs' errors would match.
	Texts: []Text{"Error: endpoint &{{0 0} {} has been stopped", "CreateContainerConfigError: endpoint &{{0 0} {} has been stopped"},
	Says:  "a device plugin was disconnected when the kubelet asked it for devices",
	Cause: "possibly the plugin has stopped or is restarting; the kubelet keeps trying",
}, {
	ID:    "plugin-answer-empty",
	Texts: []Text{"no containers return in allocation response"},
	Says:  "a device plugin gave an empty answer when the kubelet asked it for devices",
	Cause: "the fault is in the plugin, whose log may say more; the kubelet keeps trying",
}, {
	ID:    "devices-not-chosen",
	Texts: []Text{"unexpectedly allocated less resources than required. Requested: {requested}, Got: {chosen}"},
	Says:  "the kubelet could choose only {chosen} of the {requested} devices that a container requests",
	Cause: "possibly the plugin's devices changed while the kubelet was choosing; the kubelet keeps trying",
}, {
	ID: "device-allocation-raced",
	Texts: []Text{`device allocation already in progress for pod "{uid}" container "{container}" resource "{resource}"`,
		`device reservation disappeared for pod "{uid}" container "{container}" resource "{resource}"`},
	Says:  "the kubelet could not reserve devices of {resource} for container {container}",
	Cause: "possibly the kubelet was assigning or releasing the pod's devices at the same moment; the kubelet keeps trying",
}, {
	ID: "devices-not-stored",
	Texts: []Text{`Error: failed to write checkpoint file "kubelet_internal_checkpoint": {error}`,
		`CreateContainerConfigError: failed to write checkpoint file "kubelet_internal_checkpoint": {error}`},
	Says:  "the kubelet cannot record which pod has which devices: {error}",
	Cause: diskFails,
}, {
	ID: "driver-checkpoint-corrupt",
	Texts: []Text{"unable to get checkpoint: checkpoint is corrupted", "unable to sync from checkpoint: checkpoint is corrupted",
		"unable to load checkpoint: checkpoint is corrupted", "checkpoint failed checksum verification"},
	Says:  "the checksum of the DRA driver's own checkpoint does not match",
	Cause: "possibly another version of the driver wrote the file, or the file was changed; it is not one of the kubelet's files",
}, {
	ID: "driver-checkpoint-unreadable",
	Texts: []Text{"unable to get checkpoint: {error}", "unable to sync from checkpoint: {error}", "unable to restore from checkpoint: {error}",
		// Many programs are "unable to load checkpoint", so only the errors that the SR-IOV driver can have count.
		"unable to load checkpoint: unexpected end of JSON input", "unable to load checkpoint: invalid character",
		"unable to load checkpoint: json: cannot unmarshal", "unable to load checkpoint: {} kubelet/plugins/{error}"},
	Says:  "the DRA driver cannot read its own checkpoint: {error}",
	Cause: "possibly the file is missing, damaged or from another version of the driver; it is not one of the kubelet's files",
	Rank:  Common,
}, {
	ID: "driver-checkpoint-unusable",
	Texts: []Text{"unable to sync to checkpoint: {error}", creatingDriver + "unable to create checkpoint manager: {error}",
		creatingDriver + "unable to list checkpoints: {error}", creatingDriver + "unable to create checkpoint: {error}",
		creatingDriver + "unable to create fresh checkpoint: {error}", creatingDriver + "unable to update checkpoint: {error}"},
	Says:  "the DRA driver cannot create or update its own checkpoint: {error}",
	Cause: "possibly the disk is full or read-only, or the driver may not write to its directory; it is not one of the kubelet's files",
	Rank:  Common,
}, {
	ID: "device-held-by-claim",
	Texts: []Text{"requested device {device} is already allocated to different claim {otherClaim}",
		"channel {device} already allocated by claim {otherClaim}", "{device} is still in use by claim {otherClaim}"},
	Says:  "the DRA driver still keeps device {device} for claim {otherClaim}",
	Cause: "the driver has not unprepared (released) that claim, possibly because its pod was deleted by force",
}, {
	ID:    "old-claim-remains",
	Texts: []Text{"old ResourceClaim with same name {claim} and different UID {uid} still exists"},
	Says:  "the kubelet still has an older claim named {claim}, with UID {uid}",
	Cause: "the older claim has not been unprepared (released) yet, possibly because its pod was deleted by force",
}, {
	ID: "claim-forgotten",
	Texts: []Text{"unable to get claim info for claim {claim} in namespace {namespace}", "unable to get claim info for ResourceClaim {claim}",
		"unable to get information for ResourceClaim {claim}"},
	Says:  "the kubelet has no record of claim {claim}",
	Cause: "possibly the claim is not prepared yet or is no longer prepared, or dra_manager_state was lost",
}, {
	ID: "claim-not-prepared",
	Texts: []Text{"NodePrepareResources failed for claim {claim}: {error}", "NodePrepareResources failed for ResourceClaim {claim}: {error}",
		"error preparing devices for claim {claim}: {error}",
		"Failed to prepare dynamic resources: {error}", "FailedPrepareDynamicResources"},
	Says:   "a claim could not be prepared: {error}",
	Cause:  "the error may be the kubelet's own, or come from a call to the DRA driver; the kubelet keeps trying",
	Narrow: narrowClaimError,
	Rank:   Wrapper, QuotesDriver: true,
}, {
	ID: "claim-not-unprepared",
	Texts: []Text{"NodeUnprepareResources failed for claim {claim}: {error}",
		"NodeUnprepareResources failed for ResourceClaim {claim}: {error}", "error unpreparing devices for claim {claim}: {error}",
		"NodeUnprepareResources failed: {error}", "unprepare dynamic resources: {error}"},
	Says:   "a claim could not be unprepared (released), which keeps its pod in Terminating: {error}",
	Cause:  "the error may be the kubelet's own, or come from a call to the DRA driver; the kubelet keeps trying",
	Narrow: narrowClaimError,
	Rank:   Wrapper, QuotesDriver: true, DelaysEnd: true,
}, {
	ID:    "claim-not-fetched",
	Texts: []Text{"fetch ResourceClaim {claim} {error}"},
	Says:  "the kubelet cannot get claim {claim} from the API server",
	Cause: "possibly the claim was deleted, its pod was deleted by force, or the kubelet cannot reach the API server",
	Rank:  Wrapper,
}, {
	ID:    "some-checkpoint-corrupt",
	Texts: []Text{"checkpoint is corrupted"},
	Says:  "the checksum of a checkpoint does not match",
	Cause: "the file can be the kubelet's or a DRA driver's, since both use these words; the lines around this one may name it",
	Rank:  Common,
}}}
