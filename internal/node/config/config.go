package config

import (
	"cmp"
	"slices"
)

// Config is the part of a kubelet's configuration that ckpt simulates, as one release loads it. See [PerRelease.In].
type Config struct {
	CPUManagerPolicy             string              `json:"cpuManagerPolicy"`
	CPUManagerPolicyOptions      map[string]string   `json:"cpuManagerPolicyOptions"`
	CPUManagerReconcilePeriod    string              `json:"cpuManagerReconcilePeriod,omitempty"`
	MemoryManagerPolicy          string              `json:"memoryManagerPolicy"`
	TopologyManagerPolicy        string              `json:"topologyManagerPolicy"`
	TopologyManagerScope         string              `json:"topologyManagerScope"`
	TopologyManagerPolicyOptions map[string]string   `json:"topologyManagerPolicyOptions"`
	ReservedMemory               []MemoryReservation `json:"reservedMemory"`
	SystemReserved               map[string]string   `json:"systemReserved"`
	KubeReserved                 map[string]string   `json:"kubeReserved"`
	ReservedSystemCPUs           string              `json:"reservedSystemCPUs"`
	SystemReservedCgroup         string              `json:"systemReservedCgroup"`
	KubeReservedCgroup           string              `json:"kubeReservedCgroup"`
	// EvictionHard is nil for the default thresholds, and an empty map for no thresholds.
	EvictionHard                 map[string]string `json:"evictionHard"`
	MergeDefaultEvictionSettings bool              `json:"mergeDefaultEvictionSettings"`
	FeatureGates                 map[string]bool   `json:"featureGates"`
	// MaxPods is read through [Config.PodLimit]. PodsPerCore lowers that limit, unless it is 0.
	MaxPods     int32 `json:"maxPods,omitempty"`
	PodsPerCore int32 `json:"podsPerCore,omitempty"`
	// FailCgroupV1 keeps the kubelet from starting on a node with cgroup v1. nil stands for the release's default.
	FailCgroupV1 *bool `json:"failCgroupV1"`
	// These two may only be set while their feature gate is on, and then get a default.
	CrashLoopBackOff CrashLoopBackOff `json:"crashLoopBackOff"`
	ImagePullPolicy  string           `json:"imagePullCredentialsVerificationPolicy"`
	// IgnoreEvictionThreshold is the flag
	// --experimental-allocatable-ignore-eviction.
	IgnoreEvictionThreshold bool `json:"x-ignoreEvictionThreshold"`

	// Reserved and UngatedUncore are not configured. They are those patches of the [Vendor] that this release has.
	Reserved      ReservedCPUs `json:"-"`
	UngatedUncore bool         `json:"-"`
	// vendorGate is a feature gate that the vendor has turned on by default, or "". vendorLabels is Vendor.Labels.
	vendorGate   string
	vendorLabels []string

	// Refusals are the errors that stop the kubelet while it loads its configuration, in the order in which they occur.
	// Unreadable is set if loading failed so early that the fields are unknown.
	Refusals   []Refusal `json:"-"`
	Unreadable bool      `json:"-"`
	// Kind and APIVersion are the values that the kubelet prints at the end of a validation error. They are empty unless
	// a drop-in sets them in a release before 1.32.
	Kind       string `json:"-"`
	APIVersion string `json:"-"`
	// Strict are the unknown and duplicate fields in the file. The kubelet logs them, and starts anyway.
	Strict []error `json:"-"`
	// Version is the full version of the kubelet that loaded this, or "" if only its release is known.
	Version string `json:"-"`

	// fields has every field that files and flags set, as decoded from JSON. labels is the value of --node-labels.
	fields map[string]any
	labels string
}

// MemoryReservation keeps memory of one NUMA node for the system.
type MemoryReservation struct {
	NUMANode int32             `json:"numaNode"`
	Limits   map[string]string `json:"limits"` // amounts by resource, such as "memory" or "hugepages-2Mi"
}

// CrashLoopBackOff bounds how long a container waits for its next start.
type CrashLoopBackOff struct {
	MaxContainerRestartPeriod string `json:"maxContainerRestartPeriod,omitempty"`
}

// Refusal is the error with which a kubelet refuses its configuration.
type Refusal struct {
	// Lines are the possible error lines. The kubelet prints any one of them, because it iterates over maps in random
	// order.
	Lines []string
	// Faults are the individual errors within the line.
	Faults []Fault
	// Own is set if the text is ckpt's own wording. The kubelet fails too, but logs a different text.
	Own bool
	// Panics is set if the kubelet crashes, instead of returning the error.
	Panics bool
}

// Fault is one error in a configuration, with the field, flag or file that causes it.
type Fault struct {
	// Path is the field, or the flag with its dashes. Value is the refused value, if the fault names one. Text is the
	// kubelet's error.
	Path, Value, Text string
	// File names a file that cannot be read or decoded, and Reason says why. For other faults, Reason is Text without
	// the kubelet's prefixes.
	File, Reason string
	// Better is the corrected YAML value for Path in File. It is set if only the value's quotes are wrong.
	Better string
	// Arg is the word of the command line that is refused, unless that is an unknown long flag.
	Arg string
}

// PodLimit returns maxPods, or its default if it is not set. A kubelet treats maxPods: 0 in a file as not set, so the
// result is 0 only with the flag --max-pods=0.
func (c *Config) PodLimit() int32 {
	const byDefault = 110
	if isSet := c.fields["maxPods"] != nil; isSet { // the loader removes a file's 0 from c.fields, and keeps a flag's
		return c.MaxPods
	}
	return cmp.Or(c.MaxPods, byDefault) // a Config that was built in code may have MaxPods without c.fields
}

// dropZeros unsets each of the named fields that has a zero value, so that its default applies. It does so only for the
// fields in which a kubelet treats zero as unset, which zeroIsDefault lists.
func (c *Config) dropZeros(fields ...string) {
	for _, field := range fields {
		group, name := groupOf(c.fields, field)
		if slices.Contains(zeroIsDefault, field) && !isSet(setting{field: field, value: group[name]}) {
			delete(group, name)
		}
	}
}

// Feature gates of fields that have a default only while they are on.
const (
	GateRestartPeriod = "KubeletCrashLoopBackOffMax"
	GateImagePull     = "KubeletEnsureSecretPulledImages"
)

// setDefaults fills empty fields with the defaults of a release. Fields behind a feature gate get one only if the
// gate is on.
func (c *Config) setDefaults(release string, gates map[string]bool) {
	if period := &c.CrashLoopBackOff.MaxContainerRestartPeriod; *period == "" && GateOn(release, GateRestartPeriod, gates) {
		*period = "5m0s"
	}
	if c.ImagePullPolicy == "" && GateOn(release, GateImagePull, gates) {
		c.ImagePullPolicy = "NeverVerifyPreloadedImages"
	}
	if c.FailCgroupV1 == nil {
		c.FailCgroupV1 = new(refusesCgroupV1.Has(release))
	}
	c.CPUManagerPolicy = cmp.Or(c.CPUManagerPolicy, CPUPolicyNone)
	c.MemoryManagerPolicy = cmp.Or(c.MemoryManagerPolicy, MemoryPolicyNone)
	c.TopologyManagerPolicy = cmp.Or(c.TopologyManagerPolicy, "none")
	c.TopologyManagerScope = cmp.Or(c.TopologyManagerScope, "container")
}

// defaultEviction are the thresholds of pkg/kubelet/eviction/defaults_linux.go.
var defaultEviction = map[string]string{
	"memory.available": "100Mi", "nodefs.available": "10%", "nodefs.inodesFree": "5%", "imagefs.available": "15%", "imagefs.inodesFree": "5%",
}

// setEvictionDefaults fills in the default thresholds. A kubelet does that once, when it has loaded its
// configuration file, and not after drop-in files and flags.
func (c *Config) setEvictionDefaults(release string) {
	switch {
	case c.EvictionHard == nil:
		c.EvictionHard = defaultEviction
	case c.MergeDefaultEvictionSettings && mergesEviction.Has(release):
		c.EvictionHard = mergeMaps(defaultEviction, c.EvictionHard)
	}
}
