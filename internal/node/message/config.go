package message

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
)

var wrongConfig = Topic{Title: "The configuration is wrong", Effect: Stops, Codes: codes(finding.ConfigRefused, finding.ConfigUnfit),
	Entries: slices.Concat(wrongReservationEntries, reservedCgroupEntries, wrongPolicyEntries, wrongFieldEntries)}

var wrongReservationEntries = []Entry{{
	ID:    "reserved-memory-sum",
	Texts: []Text{ReservedMemorySum},
	Says:  "reservedMemory has {reserved} of {resource}, but must have {expected}",
	Cause: "the amounts in reservedMemory must add up to kubeReserved + systemReserved + evictionHard",
	Codes: codes(finding.ReservedSum),
}, {
	ID:    "no-memory-reserved",
	Texts: []Text{NoMemoryReserved},
	Says:  "no memory is reserved",
	Cause: "memoryManagerPolicy Static needs reservedMemory",
}, {
	ID:    "reserved-numa-node-missing",
	Texts: []Text{ReservedNUMANodeGone},
	Says:  "reservedMemory names NUMA node {node}, which the machine does not have",
	Cause: "reservedMemory may name only NUMA nodes that exist; move the amount to one of them",
}, {
	ID:    "reserved-memory-inexact",
	Texts: []Text{ReservedMemoryInexact},
	Says:  "an amount in reservedMemory is written with a fraction, or is too large",
	Cause: "the kubelet accepts only whole numbers there; write 1536Mi instead of 1.5Gi, for example",
}, {
	ID:    "no-cpu-reserved",
	Texts: []Text{NoCPUReserved, "the static policy requires systemreserved.cpu + kubereserved.cpu to be greater than zero"},
	Says:  "no CPU is reserved",
	Cause: "cpuManagerPolicy static needs reservedSystemCPUs, or cpu in kubeReserved or systemReserved",
}, {
	ID:    "too-many-cpus-reserved",
	Texts: []Text{TooManyCPUsReserved},
	Says:  "it cannot reserve {count} CPUs",
	Cause: "the configuration reserves more CPUs than the machine has",
}, {
	ID:    "reservation-exceeds-capacity",
	Texts: []Text{`invalid Node Allocatable configuration. Resource "{resource}"`},
	Says:  "more {resource} is reserved than the machine has",
	Cause: "kubeReserved + systemReserved + evictionHard is too large for this machine",
}, {
	ID:    "reserved-cpus-with-cgroup",
	Texts: []Text{"can't use reservedSystemCPUs (--reserved-cpus) with systemReservedCgroup"},
	Says:  "reservedSystemCPUs is set together with systemReservedCgroup or kubeReservedCgroup",
	Cause: `the kubelet does not allow this combination. To keep the list of CPUs, set kubeReservedCgroup and systemReservedCgroup to "". ` +
		"That is harmless unless enforceNodeAllocatable names kube-reserved, system-reserved, kube-reserved-compressible " +
		"or system-reserved-compressible. " +
		"If it does, remove the list, and reserve the same number of CPUs with kubeReserved.cpu and systemReserved.cpu together. " +
		"The kubelet then chooses the reserved CPUs itself",
}, {
	ID:    "bad-reservation",
	Texts: []Text{BadReservation},
	Says:  "the {kind} reservation is not valid: {error}",
	Cause: "kubeReserved and systemReserved need known resources, with amounts such as 500m or 1Gi",
}, {
	ID:    "bad-eviction-threshold",
	Texts: []Text{EvictionShareOutside, EvictionAmountNegative, UnknownEvictionSignal},
	Says:  "the eviction threshold {signal} is not valid",
	Cause: "evictionHard needs a known signal, with a positive amount or a percentage between 0% and 100%",
}, {
	ID:    "bad-amount",
	Texts: []Text{"quantities must match the regular expression {}", `strconv.ParseFloat: parsing "{value}": invalid syntax`},
	Says:  "an amount in the configuration is not valid",
	Cause: "the kubelet expects amounts such as 500m, 1Gi or 5%",
	Rank:  Common,
}}

// enforcing is what a kubelet puts before an error of kubeReservedCgroup or systemReservedCgroup.
const enforcing = `Failed to enforce {kind} Reserved {} Cgroup Limits on "{cgroup}": `

var reservedCgroupEntries = []Entry{{
	ID: "reserved-cgroup-missing",
	Texts: []Text{enforcing + "{} cgroup does not exist",
		enforcing + "could not read controllers for cgroup {} /sys/fs/cgroup/{directory}/cgroup.controllers: no such file or directory"},
	Says: "it cannot find the reserved cgroup {cgroup}",
	Cause: "the kubelet does not create the cgroup of kubeReservedCgroup or systemReservedCgroup; " +
		"create it before the kubelet starts, or remove that reservation from enforceNodeAllocatable",
	Codes: codes(finding.ReservedCgroup),
}, {
	ID:    "reserved-cgroup-incomplete",
	Texts: []Text{enforcing + "cgroup {} has some missing controllers: {list}", enforcing + "cgroup {} has some missing paths: {list}"},
	Says:  "the reserved cgroup {cgroup} lacks {controllers}",
	Cause: "the kubelet needs these controllers to enforce a reservation; " +
		"enable them for the cgroup before the kubelet starts, or remove that reservation from enforceNodeAllocatable",
	Codes:  codes(finding.ReservedCgroup),
	Derive: deriveControllers,
}, {
	ID:    "reserved-cgroup-refused",
	Texts: []Text{enforcing + "{error}"},
	Says:  "it cannot set the limits of the reserved cgroup {cgroup}: {error}",
	Cause: "possibly kubeReserved or systemReserved is not set, or the cgroup already uses more memory than is reserved for it",
	Codes: codes(finding.ReservedCgroup, finding.ReservationEmpty, finding.ConfigRefused, finding.ConfigUnfit),
	Rank:  Wrapper,
}}

var wrongPolicyEntries = []Entry{{
	ID:    "unknown-policy",
	Texts: []Text{UnknownPolicy},
	Says:  "it does not know the policy {policy}",
	Cause: "cpuManagerPolicy must be none or static; memoryManagerPolicy must be None or Static; " +
		"topologyManagerPolicy must be none, best-effort, restricted or single-numa-node",
	Rank: Common,
}, {
	ID:    "policy-for-windows",
	Texts: []Text{PolicyForWindows},
	Says:  "memoryManagerPolicy BestEffort works only on Windows",
	Cause: "on Linux, memoryManagerPolicy must be None or Static",
}, {
	ID:    "options-without-policy",
	Texts: []Text{OptionsWithoutPolicy},
	Says:  "cpuManagerPolicyOptions is set, but cpuManagerPolicy is none",
	Cause: "only the policy static has options; set that policy, or remove the options",
}, {
	ID:    "unknown-option",
	Texts: []Text{UnknownCPUOption, UnknownTopologyOption},
	Says:  "it does not know the policy option {option}",
	Cause: "possibly the name is misspelled, or this release does not have the option",
}, {
	ID:    "cpu-option-needs-gate",
	Texts: []Text{CPUOptionGated},
	Says:  "the policy option {option} needs the feature gate for the CPU manager's {level} options",
	Cause: "the gate is off; turn on CPUManagerPolicyAlphaOptions or CPUManagerPolicyBetaOptions, or remove the option",
}, {
	ID:    "topology-option-needs-gate",
	Texts: []Text{TopologyOptionGated, TopologyOptionGatedOld},
	Says:  "the policy option {option} needs the feature gate for the topology manager's {level} options",
	Cause: "the gate is off; turn on TopologyManagerPolicyAlphaOptions or TopologyManagerPolicyBetaOptions, or remove the option",
}, {
	ID:    "options-need-gate",
	Texts: []Text{CPUOptionsGated, TopologyOptionsGated},
	Says:  "policy options are set, but their feature gate is off",
	Cause: "the options need the gate CPUManagerPolicyOptions or TopologyManagerPolicyOptions; turn it on, or remove the options",
}, {
	ID:    "bad-option-value",
	Texts: []Text{BadOptionValue, OptionNotANumber, OptionTooSmall},
	Says:  "the value of the policy option {option} is not valid",
	Cause: `most options must be "true" or "false"; max-allowable-numa-nodes must be a number of at least 8`,
	Rank:  Common,
}, {
	ID:    "options-conflict",
	Texts: []Text{OptionsConflict},
	Says:  "the policy options {option} and {otherOption} are both set",
	Cause: "the kubelet does not allow this combination; remove one of the two options",
}, {
	ID:    "align-by-socket-unfit",
	Texts: []Text{SocketsAndSingleNode, MoreSocketsThanNodes},
	Says:  "the policy option align-by-socket cannot be used",
	Cause: "the option does not work with topologyManagerPolicy single-numa-node, or on a machine with more sockets than NUMA nodes",
}, {
	ID:    "too-many-numa-nodes",
	Texts: []Text{TooManyNUMANodes},
	Says:  "the machine has more than {limit} NUMA nodes",
	Cause: "the topology manager has a limit; set its option max-allowable-numa-nodes to the number of NUMA nodes, or use the policy none. " +
		"With more than 16 NUMA nodes and a higher limit, the kubelet may hang when it admits a pod",
}}

const configHeader = "the file of --config and each drop-in need apiVersion: kubelet.config.k8s.io/v1beta1 and kind: KubeletConfiguration"

var wrongFieldEntries = []Entry{{
	ID:    "unknown-gate",
	Texts: []Text{"unrecognized feature gate: {gate}"},
	Says:  "it does not know the feature gate {gate}",
	Cause: "possibly the name is misspelled, or this release does not have the gate",
	Rank:  Common,
}, {
	ID:    "locked-gate",
	Texts: []Text{"cannot set feature gate {gate} to {value}, feature is locked to {locked}"},
	Says:  "the feature gate {gate} is locked to {locked}",
	Cause: "this release does not allow another value; remove the gate from featureGates",
	Rank:  Common,
}, {
	ID:    "gate-needs-gate",
	Texts: []Text{"{gate} is enabled, but depends on features that are disabled: [{otherGate}]"},
	Says:  "the feature gate {gate} is on, but needs {otherGate}, which is off",
	Cause: "one feature depends on the other; turn on both gates, or neither",
	Rank:  Common,
}, {
	ID:    "config-without-kind",
	Texts: []Text{"failed to load kubelet {} Object '{field}' is missing in '{}'"},
	Says:  "a configuration file lacks the field {field}",
	Cause: configHeader,
	Codes: codes(finding.NoConfigKind, finding.ConfigRefused),
}, {
	ID:    "config-of-unknown-version",
	Texts: []Text{`failed to load kubelet {} no kind "{kind}" is registered for version "{version}"`},
	Says:  "it does not know the kind {kind} with the apiVersion {version}",
	Cause: configHeader,
	Codes: codes(finding.ConfigRefused, finding.NoConfigKind),
}, {
	ID:    "config-unreadable",
	Texts: []Text{`failed to read kubelet config file "{path}", error: {error}`},
	Says:  "it cannot read {path}: {error}",
	Cause: "the file that --config names is missing or unreadable; with kubeadm, it exists only after kubeadm init or kubeadm join",
}, {
	ID: "config-wrong-type",
	Texts: []Text{"into Go struct field KubeletConfiguration.{field} of type {type}",
		"into Go struct field MemoryReservation.{field} of type {type}"},
	Says:  "the field {field} of the configuration must be of type {type}",
	Cause: "possibly the value is wrongly indented or quoted; amounts and the values of policy options must be strings",
	Rank:  Common,
}, {
	ID:    "cgroup-v1",
	Texts: []Text{"kubelet is configured to not run on a host using cgroup v1"},
	Says:  "the machine uses cgroup v1",
	Cause: "the kubelet refuses cgroup v1 if failCgroupV1 is true, which is the default from 1.35; " +
		"boot with cgroup v2, or set failCgroupV1: false",
}, {
	ID:    "config-invalid",
	Texts: []Text{"failed to validate kubelet configuration, error: {error}"},
	Says:  "its configuration is not valid: {error}",
	Cause: "the kubelet refuses a value, either by itself or in combination with another field, a feature gate or the machine",
	Rank:  Wrapper,
}, {
	ID: "config-undecodable",
	Texts: []Text{"failed to load kubelet dropin file, path: {path}, error: {error}",
		"failed to load kubelet config file, path: {path}, error: failed to load Kubelet config file {}, error {error}",
		"failed to load kubelet config file, path: {path}, error: {error}", "failed to load Kubelet config file {path}, error {error}"},
	Short: []Text{"failed to load kubelet dropin file, path: {path}"},
	Says:  "it cannot load {path}: {error}",
	Cause: "possibly the file is not valid YAML or JSON, is not a valid KubeletConfiguration, or is empty or missing",
	Codes: codes(finding.ConfigRefused, finding.NoConfigKind),
	Rank:  Wrapper,
}, {
	ID:    "drop-ins-unreadable",
	Texts: []Text{"failed to merge kubelet configs: {error}"},
	Says:  "it cannot merge its drop-in files: {error}",
	Cause: "possibly the directory of --config-dir is missing, or a file in it is not valid",
	Rank:  Wrapper,
}}

const reloadUnit = ". After you edit the unit or one of its drop-ins, run sudo systemctl daemon-reload"

var wrongFlag = Topic{Title: "A flag is wrong", Effect: Stops, Codes: codes(finding.ConfigRefused), Entries: []Entry{{
	ID:    "unknown-flag",
	Texts: []Text{"unknown flag: {flag}", "unknown shorthand flag: '{}' in {flag}"},
	Says:  "it does not know the flag {flag}",
	Cause: "possibly the name is misspelled, or an upgrade has removed the flag; " +
		"look for it in kubeadm-flags.env and in the unit's drop-ins" + reloadUnit,
	Rank: Common,
}, {
	ID:    "bad-flag-value",
	Texts: []Text{`invalid argument "{}" for "{flag}" flag: {}`, "flag needs an argument: {flag}"},
	Says:  "the value of the flag {flag} is missing or not valid",
	Cause: "the flag needs another value; kubelet --help shows which values it accepts" + reloadUnit,
	Rank:  Common,
}, {
	ID:    "bad-command-line",
	Texts: []Text{"bad flag syntax: {}", "unknown command {}"},
	Says:  "its command line has a word that is not a flag",
	Cause: "possibly a value contains a space, or a flag lacks its dashes or its =" + reloadUnit,
	Rank:  Common,
}, {
	ID:    "flags-refused",
	Texts: []Text{"failed to parse kubelet flag: {}"},
	Says:  "it refuses its command line",
	Cause: "a flag is unknown or malformed, or its value is not valid" + reloadUnit,
	Rank:  Wrapper,
}}}
