package assess

import (
	"errors"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// withDerivedSettingsGap is for distributions that compute some of the kubelet's settings from others. If a --set change
// affects such a computation, the resulting configuration is unknown, and the result is a copy of snap with a gap that
// says so. Otherwise it is snap itself.
func withDerivedSettingsGap(snap *node.Snapshot, o Options) *node.Snapshot {
	var g *gap.Gap
	switch snap.Distribution {
	case "Talos":
		g = talosDerivationGap(snap, o)
	case "Bottlerocket":
		g = bottlerocketDerivationGap(snap, o)
	case "OpenShift":
		g = openShiftDerivationGap(snap)
	}
	if g == nil || snap.Settings().Unreadable { // a kubelet that cannot read its settings fails in any case
		return snap
	}
	withGap := *snap
	withGap.Gaps = append(slices.Clip(snap.Gaps), *g)
	return &withGap
}

// talosDerivationGap returns a gap if the --set changes set only a part of systemReserved, or empty it, and otherwise
// nil. Talos fills in its defaults only while no key is set, and the generated file does not show whether the present
// values are those defaults or the operator's.
func talosDerivationGap(snap *node.Snapshot, o Options) *gap.Gap {
	before, after := snap.InstalledSettings(), snap.Settings()
	setsWholeMap := slices.ContainsFunc(o.Settings, func(s string) bool { return strings.HasPrefix(s, "systemReserved=") })
	setsKey := slices.ContainsFunc(o.Settings, func(s string) bool { return strings.HasPrefix(s, "systemReserved.") })
	emptied := len(before.SystemReserved) > 0 && len(after.SystemReserved) == 0
	setsOnlyPart := setsKey && !setsWholeMap
	if !setsOnlyPart && !emptied {
		return nil
	}
	return &gap.Gap{Part: gap.Model, Err: errors.New("on Talos, systemReserved has its defaults only while no key is set"),
		Next: "pass all of systemReserved to --set as a JSON object, and write all its keys into the machine configuration"}
}

// bottlerocketDerivationGap returns a gap if Bottlerocket would derive further settings from the --set changes, so that
// the resulting configuration is unknown. That is so if the changes add or remove reservedSystemCPUs, or change maxPods
// without also setting kubeReserved.memory. Otherwise it returns nil.
func bottlerocketDerivationGap(snap *node.Snapshot, o Options) *gap.Gap {
	before, after := snap.InstalledSettings(), snap.Settings()
	hadReservedCPUs, hasReservedCPUs := before.ReservedSystemCPUs != "", after.ReservedSystemCPUs != ""
	switch {
	case hadReservedCPUs != hasReservedCPUs:
		return &gap.Gap{Part: gap.Model, Err: errors.New("on Bottlerocket, adding or removing reserved-cpus also changes the reserved cgroups"),
			Next: "drain the node, make the change, and run ckpt verify without --set; uncordon the node when the answer is good"}
	case before.MaxPods != after.MaxPods && !o.asksAbout("kubeReserved.memory"):
		return &gap.Gap{Part: gap.Model, Err: errors.New("on Bottlerocket, the reserved memory may be derived from max-pods"),
			Next: "ask again with --set kubeReserved.memory=AMOUNT added, and set settings.kubernetes.kube-reserved.memory together with max-pods"}
	}
	return nil
}

// openShiftDropsCgroup are the releases, from OpenShift 4.22 on, that drop systemReservedCgroup and its enforcement if
// reservedSystemCPUs is set.
var openShiftDropsCgroup = kubelet.Span{From: "1.35"}

// openShiftDerivationGap returns a gap if the --set changes add reservedSystemCPUs, and OpenShift then drops its reserved
// cgroup. Otherwise it returns nil.
func openShiftDerivationGap(snap *node.Snapshot) *gap.Gap {
	before, after := snap.InstalledSettings(), snap.Settings()
	addsList := before.ReservedSystemCPUs == "" && after.ReservedSystemCPUs != ""
	isSetThroughOpenShift := snap.IsGenerated(snap.Source.Place("reservedSystemCPUs").File)
	if !addsList || !isSetThroughOpenShift || after.SystemReservedCgroup == "" || !openShiftDropsCgroup.Has(after.Release) {
		return nil
	}
	return &gap.Gap{Part: gap.Model, Err: errors.New("on OpenShift, adding reservedSystemCPUs also removes systemReservedCgroup and its enforcement"),
		Next: "make the change in " + snap.GeneratedFrom + ", which drains and reboots every node of the pool; then run ckpt verify without --set"}
}
