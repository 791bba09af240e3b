package config

import "github.com/kubeckpt/ckpt/checkpoint/kubelet"

// This file lists the differences between releases that are not in the tables of flags, fields and feature gates.

// refusesCgroupV1 are the releases that refuse to start on cgroup v1 by default.
var refusesCgroupV1 = kubelet.Span{From: "1.35"}

// mergesEviction are the releases with mergeDefaultEvictionSettings.
var mergesEviction = kubelet.Span{From: "1.33"}

// usesIDsPerPod are the releases that use userNamespaces.idsPerPod. Kubelets 1.33 and 1.34 accept the field, but ignore it.
var usesIDsPerPod = kubelet.Span{From: "1.35"}

// hasIDRange are the releases that take the IDs of user namespaces from a range, which /etc/subuid can set.
var hasIDRange = kubelet.Span{From: "1.30"}

// avoidsLastID are the releases that keep the ID 2³² - 1 out of that range, because the kernel cannot map it.
// The releases in firstPatchesToAvoidLastID do so only from the listed patch.
var (
	avoidsLastID              = kubelet.Span{From: "1.35"}
	firstPatchesToAvoidLastID = []string{"1.35.11", "1.36.7", "1.37.3"}
)

// checksGatesInDefaults are the releases that already apply the feature gates while they fill in defaults. They panic
// on an invalid gate.
var checksGatesInDefaults = kubelet.Span{From: "1.32"}

// usesMergePatches are the releases that apply drop-in files as JSON merge patches. Older releases decode each file on top
// of the configuration. There, maps and lists are decoded into the existing ones, null changes nothing, and a file's
// kind need not be KubeletConfiguration.
var usesMergePatches = kubelet.Span{From: "1.32"}

// hasTypingErrors are the releases whose errors for --reserved-memory have typing errors.
var hasTypingErrors = kubelet.Span{To: "1.34"}

// collectsGateFaults are the releases that print all faults of the feature gates, up to the first unknown gate. Older
// releases print only one.
var collectsGateFaults = kubelet.Span{From: "1.31"}

// kindLines are the line numbers in scheme.go that the kubelet's error for an unknown kind includes.
var kindLines = []struct {
	kubelet.Span
	line int
}{
	{kubelet.Span{To: "1.32"}, 100},
	{kubelet.Span{From: "1.33", To: "1.34"}, 110},
	{kubelet.Span{From: "1.35", To: "1.37"}, 111},
	{kubelet.Span{From: "1.38"}, 110},
}

// NewestRelease returns the name of the last known kubelet release.
func NewestRelease() string {
	releases := kubelet.Releases()
	return releases[len(releases)-1].Name
}
