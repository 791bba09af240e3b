package message

import "github.com/kubeckpt/ckpt/internal/kubelet/finding"

const verify = "sudo ckpt verify"

// restoring is what kubelets put before the error of a state file.
const restoring = "could not restore state from checkpoint: "

// ofFile returns the two messages in which a kubelet wraps err, an error in reading a state file. In the first, {} stands for the
// version of the file, which kubelets print from 1.37 on.
func ofFile(err Text) []Text {
	return []Text{restoring + "{} " + err, "failed to get checkpoint dra_manager_state: " + err}
}

var damagedFile = Topic{Title: "A state file is damaged", Effect: Stops, Codes: codes(finding.FileRefused), Entries: []Entry{{
	ID:    "file-corrupt",
	Texts: ofFile("checkpoint is corrupted"),
	Says:  "the checksum of {file} does not match",
	Cause: "possibly a person, a script or a failing disk changed the file, or another release of the kubelet wrote it",
}, {
	ID:    "file-truncated",
	Texts: ofFile("unexpected end of JSON input"),
	Says:  "{file} is empty or truncated",
	Cause: "possibly the node lost power, or the disk was full",
}, {
	ID:    "file-not-json",
	Texts: append(ofFile("invalid character {}"), restoring+"exceeded max depth"),
	Says:  "{file} is not valid JSON",
	Cause: "possibly the file was edited, or a power cut left zeros or old data in it",
}, {
	ID: "file-bad-cpuset",
	Texts: []Text{restoring + `could not parse default cpu set "{cpus}"`,
		restoring + `could not parse {} "{}" for container "{container}" in pod "{uid}"`},
	Says:  "cpu_manager_state has a list of CPUs that is not valid",
	Cause: "the file was likely edited, since no kubelet writes such a list",
}, {
	ID:     "assignment-overlap",
	Texts:  []Text{AssignmentOverlaps},
	Says:   "{both} both in the shared pool and assigned to container {container} of pod {uid}",
	Cause:  "possibly the kubelet was killed between two writes of cpu_manager_state, or the file was edited",
	Codes:  codes(finding.Overlap, finding.Interrupted),
	Derive: deriveOverlap,
}, {
	ID:    "machine-state-empty",
	Texts: []Text{MachineStateEmpty},
	Says:  "memory_manager_state assigns memory to pods, but lists no NUMA nodes",
	Cause: "the file was likely edited",
	Codes: codes(finding.SumsDiffer),
}, {
	ID:    "memory-manager-crash",
	Texts: []Text{"invalid memory address or nil pointer dereference {} cm/memorymanager"},
	Says:  "the memory manager crashed",
	Cause: "possibly memory_manager_state refers to a NUMA node or a kind of memory that it does not list, or the kubelet has a bug",
	Codes: codes(finding.StartCrash, finding.FileRefused),
}, {
	ID: "user-namespace-damaged",
	// Only a starting kubelet prints "record pod mappings". A running kubelet logs the same error for one pod, and goes on.
	Texts: []Text{"record pod mappings{}: invalid user namespace {}"},
	Says:  "a pod's user namespace record is damaged",
	Cause: "possibly a failing disk changed pods/UID/userns",
	Codes: codes(finding.UserNamespaceDamaged),
}, {
	ID:    "file-unreadable",
	Texts: []Text{restoring + "open {error}", restoring + "read {error}", "dra_manager_state: open {error}"},
	Says:  "{file} cannot be read or written",
	Cause: "possibly the file has the wrong owner or is not a regular file, or its disk is read-only or full",
}, {
	ID: "file-refused",
	Texts: []Text{restoring + "{error}", "failed to get checkpoint dra_manager_state: {error}", "GetOrCreate() on checkpoint state: {error}",
		"Could not initialize checkpoint manager, please drain", "Could not initialize pod allocation checkpoint manager",
		"Failed to initialize allocation checkpoint manager", "checkpoint file {} before restarting Kubelet"},
	Says:  "it cannot restore {file}",
	Cause: "possibly the file is damaged or unreadable, or was written for another release or configuration",
	Rank:  Wrapper,
}}}

var memoryCodes = codes(finding.MemoryChanged, finding.ReservedMemory, finding.SumsDiffer, finding.Interrupted)

// MemoryAmountsChanged is the ID of the message that says how a NUMA node differs from memory_manager_state.
const MemoryAmountsChanged = "memory-amounts-changed"

const memoryStatesDiffer = `"Memory states for the NUMA node and resource are different" `

var changedMachine = Topic{Title: "The machine has changed", Effect: Stops, Entries: []Entry{{
	ID:    "cpus-changed",
	Texts: []Text{CPUsDiffer},
	Short: []Text{"current set of available CPUs"},
	Says:  "cpu_manager_state does not match the machine's CPUs{difference}",
	Cause: "possibly CPUs were added, removed or turned off, strict-cpu-reservation or its reserved CPUs were changed, " +
		"or the file lost an assignment",
	Codes: codes(finding.CPUsChanged, finding.ReservedCPUs, finding.Interrupted), Derive: deriveCPUDifference,
}, {
	ID: MemoryAmountsChanged,
	Texts: []Text{memoryStatesDiffer + `node={node} resource="{resource}" {} ` +
		`memoryState1={TotalMemSize:{was} SystemReserved:{wasReserved} Allocatable:{} ` +
		`memoryState2={TotalMemSize:{is} SystemReserved:{isReserved} Allocatable:{}`,
		memoryStatesDiffer + `node={node} resource="{resource}" {} ` +
			`memoryState1={"total":{was},"systemReserved":{wasReserved},"allocatable":{} ` +
			`memoryState2={"total":{is},"systemReserved":{isReserved},"allocatable":{}`,
		memoryStatesDiffer + `{} TotalMemSize1={was} TotalMemSize2={is}`},
	Says:  "{numaNode} {difference}",
	Cause: "the kubelet accepts no difference; possibly a reboot changed the amount of memory slightly, or hugepages or reservedMemory were changed",
	Codes: memoryCodes, Derive: deriveMemoryDifference,
}, {
	ID:    "memory-changed",
	Texts: []Text{MemoryDiffers},
	Says:  "memory_manager_state does not match the machine's memory",
	Cause: "possibly a reboot changed the amount of memory on a NUMA node slightly, or hugepages or reservedMemory were changed",
	Codes: memoryCodes, Rank: Wrapper,
}, {
	ID:    "numa-node-gone",
	Texts: []Text{AssignedNUMANodeGone},
	Says:  "container {container} of pod {uid} has memory on a NUMA node that is gone",
	Cause: "the machine likely has fewer NUMA nodes than when the file was written",
	Codes: codes(finding.MemoryChanged),
}, {
	ID:    "hugepage-size-gone",
	Texts: []Text{AssignedMemoryGone},
	Says:  "container {container} of pod {uid} has hugepages of a size that the machine no longer has",
	Cause: "the kernel or its command line has likely changed",
	Codes: codes(finding.MemoryChanged),
}, {
	ID:    "reserved-cpus-offline",
	Texts: []Text{ReservedOffline},
	Says:  "reserved {offline} offline or missing",
	Cause: "reservedSystemCPUs may name only CPUs that are online; change the setting, or bring the CPUs online",
	Codes: codes(finding.ConfigUnfit), Derive: deriveOfflineReserved,
}, {
	ID:    "no-cpus",
	Texts: []Text{"could not detect number of cpus"},
	Says:  "it finds no CPUs",
	Cause: "the kubelet likely cannot read the CPU topology from /sys",
	Codes: codes(finding.NoCPUs, finding.ConfigRefused),
	Rank:  Common,
}, {
	ID: "manager-refuses-state",
	Texts: []Text{"start cpu manager error: {error}", "start memory manager error: {error}", "Policy start error",
		"invalid state, please drain node and remove policy state file", "please drain node and remove policy state file"},
	Says:  "it does not accept {file}",
	Cause: "possibly the machine or the configuration has changed, or the file is damaged, unreadable or from another release",
	Rank:  Wrapper,
}}}

var otherRelease = Topic{Title: "The file is from another release", Effect: Stops, Codes: codes(finding.FileRefused), Entries: []Entry{{
	ID:    "file-format",
	Texts: append(ofFile("json: cannot unmarshal {error}"), `unsupported checkpoint version "{version}": this kubelet reads`),
	Says:  "it cannot read the format of {file}",
	Cause: "possibly another release of the kubelet wrote the file, or the file is damaged",
}, {
	ID:    "old-containers-gone",
	Texts: []Text{"containerID '{container}' not found in initial containers list"},
	Says:  "cpu_manager_state names container {container}, which no longer runs",
	Cause: "the file has the format of kubelet 1.17 or older, which the kubelet can convert only while its containers exist",
}, ResizeCrash}}

const differs = `configured policy "{policy}" differs from state checkpoint policy "{recorded}"`

// namesMemoryPolicy relies on the case of the name: the CPU manager's policies are none and static.
func namesMemoryPolicy(v Values) bool {
	return v["policy"] == "None" || v["policy"] == "Static" || v["policy"] == "BestEffort"
}

var changedConfig = Topic{Title: "The configuration has changed", Effect: Stops, Entries: []Entry{{
	ID:    "cpu-policy-changed",
	Texts: []Text{differs},
	Says:  "cpu_manager_state was written for policy {recorded}, but the configured policy is {policy}",
	Cause: "cpuManagerPolicy was changed after the kubelet wrote the file",
	Codes: codes(finding.PolicyChanged),
}, {
	ID:    "memory-policy-changed",
	Texts: []Text{"[memorymanager] " + differs},
	IsOwn: namesMemoryPolicy,
	Says:  "memory_manager_state was written for policy {recorded}, but the configured policy is {policy}",
	Cause: "memoryManagerPolicy was changed after the kubelet wrote the file",
	Codes: codes(finding.PolicyChanged),
}, {
	ID:    "reserved-cpus-not-shared",
	Texts: []Text{ReservedNotShared},
	Short: []Text{"not all reserved cpus"},
	Says:  "reserved {outside} not in the shared pool",
	Cause: "possibly the reservation now includes exclusive CPUs of a pod, or strict-cpu-reservation was turned off; " +
		"the kubelet may also reserve other CPUs than before if a CPU is offline, or after an upgrade to 1.38. " +
		"On a hybrid processor, a kubelet before 1.38 can itself give a partly reserved core to a pod; reserve whole cores there",
	Codes: codes(finding.ReservedCPUs), Derive: deriveUnsharedReserved,
}, {
	ID:    "reserved-cpus-still-shared",
	Texts: []Text{ReservedStillShared},
	Says:  "the strictly reserved CPUs {reserved} are still in the shared pool",
	Cause: "possibly the option strict-cpu-reservation was turned on, or reservedSystemCPUs was changed",
	Codes: codes(finding.ReservedCPUs),
}, {
	ID:    "shared-pool-empty",
	Texts: []Text{SharedPoolEmpty},
	Says:  "the shared pool in cpu_manager_state is empty",
	Cause: "pods likely have exclusive use of all CPUs that are not reserved",
	Codes: codes(finding.SharedEmpty),
}, {
	ID:    "user-namespace-length",
	Texts: []Text{"record pod mappings{}: wrong user namespace length {length}"},
	Says:  "a pod has {length} user IDs, and the kubelet expects another number",
	Cause: "possibly the release or userNamespaces.idsPerPod has changed; kubelets before 1.35 ignore that setting",
	Codes: codes(finding.UserNamespaceLength),
}}}

var ignoredInput = Topic{Title: "The kubelet starts, but ignores something", Effect: Ignores, Entries: []Entry{{
	ID:    "device-file-ignored",
	Texts: []Text{"Continue after failing to read checkpoint file. Device allocation info may NOT be up-to-date"},
	Says:  "it cannot read kubelet_internal_checkpoint, so it does not know which pod has which devices",
	Cause: "possibly the file is damaged or from another release; new pods may get devices that are already in use",
	Codes: codes(finding.DevicesIgnored),
}, {
	ID: "file-not-written",
	Texts: []Text{"Failed to store state to checkpoint", `failed to write checkpoint file "kubelet_internal_checkpoint": {error}`,
		"Failed to save pod resource information checkpoint"},
	Says:  "it cannot write {file}",
	Cause: "possibly the disk is full, read-only or failing; at its next start, the kubelet would read outdated assignments",
	Rank:  Common,
}, {
	ID:    "config-field-ignored",
	Texts: []Text{`lenient decoding as strict decoding failed {} unknown field "{field}"`},
	Says:  "it ignores the field {field} of its configuration",
	Cause: "possibly the name is misspelled or wrongly indented, or this release does not have the field",
	Codes: codes(finding.FieldsIgnored, finding.ConfigRefused),
	Rank:  Common,
}, NoActuatedRecord}}

// NoActuatedRecord is logged as an error, but matters only if [ResizeCrash] follows.
var NoActuatedRecord = Entry{
	ID:    "actuated-record-missing",
	Texts: []Text{"Missing actuated resource record", "Missing actuated pod level resource record"},
	Says:  "actuated_pods_state has no record of a running container or pod, which is usually harmless",
	Cause: "likely the pod started before an upgrade, or the file was lost. A container with resizePolicy RestartContainer may restart once. " +
		"The line repeats for a container without requests or limits, and a restart of the kubelet does not end that",
}

// ResizeCrash also replaces a panic without a stack if that closely follows the last [NoActuatedRecord].
var ResizeCrash = Entry{
	ID:    "resize-crash",
	Texts: []Text{"invalid memory address or nil pointer dereference {} doPodResizeAction"},
	Says:  "it crashed, possibly because actuated_pods_state has no record of a running pod",
	Cause: "kubelets 1.33 to 1.36 resize such a pod, and crash if cgroupsPerQOS is false",
	Next:  verify,
	Codes: codes(finding.ResizeCrash),
}

var harmless = Topic{Title: "Nothing is wrong", Effect: Harmless, Entries: []Entry{{
	ID: "device-file-not-found",
	Texts: []Text{`"Failed to read data from checkpoint" {} "checkpoint is not found"`,
		`Failed to retrieve checkpoint for "kubelet_internal_checkpoint": checkpoint is not found`},
	Says:  "the file kubelet_internal_checkpoint does not exist yet, which is normal",
	Cause: "the kubelet creates the file when the first device plugin registers; a missing file matters only if pods had devices",
}, {
	ID: "older-format-tried",
	Texts: []Text{"checkpoint is corrupt, falling back to V{}", "checkpoint for memory manager is corrupt, falling back to V{}",
		"could not load {} checkpoint, falling back to v{}", "could not load {} checkpoint for memory manager, falling back to v{}"},
	Says:  "the kubelet tries an older format for a state file, which is normal unless a fatal error follows",
	Cause: "the kubelet tries the newest format first, so it also logs this line for an intact file that has an older format",
}, {
	ID:    "claim-not-yet-prepared",
	Texts: []Text{"Unable to get container claim info state {} unable to get"},
	Says:  "the kubelet has no record of a claim that it was asked about, which is normal",
	Cause: "a client of the pod resources API asked about a pod whose claim is not prepared yet, or is no longer prepared",
}, {
	ID:    "stale-state-removed",
	Texts: []Text{"RemoveStaleState: removing container", "RemoveStaleState removing state"},
	Says:  "the kubelet removes its record of a container whose pod is no longer active, which is normal",
	Cause: "older kubelets log this clean-up as an error",
}, ResizeWaits}}

// ResizeWaits also replaces a message about a rejected pod if the log shows that only the pod's resize was denied.
var ResizeWaits = Entry{
	ID:    "resize-waits",
	Texts: []Text{"Resize cannot be accommodated", "ResizeDeferred"},
	Says:  "a resize was denied, but the pod was not rejected",
	Cause: "the pod keeps running with its present resources, and the kubelet tries a deferred resize again",
	Rank:  Wrapper,
}
