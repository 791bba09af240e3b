package assess

import (
	"errors"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// withDerivedSettingsGap returns the node with a gap if its distribution derives other settings from one that --set
// changes. The configuration that its kubelet would get is then not known.
func withDerivedSettingsGap(snap *node.Snapshot, o Options) *node.Snapshot {
	if len(o.Settings) == 0 {
		return snap
	}
	var g *gap.Gap
	switch snap.Distribution {
	case "Talos":
		g = talosDerivationGap(snap, o)
	case "Bottlerocket":
		g = bottlerocketDerivationGap(snap, o)
	}
	if g == nil {
		return snap
	}
	then := *snap
	then.Gaps = append(slices.Clip(snap.Gaps), *g)
	return &then
}

// talosDerivationGap returns a gap if the changes set only a part of systemReserved, or empty it. The generated file
// does not show whether the present values are the operator's or the defaults of Talos.
func talosDerivationGap(snap *node.Snapshot, o Options) *gap.Gap {
	before, after := snap.Configured.SystemReserved, snap.Config.SystemReserved
	setsWholeMap := slices.ContainsFunc(o.Settings, func(s string) bool { return strings.HasPrefix(s, "systemReserved=") })
	setsKey := slices.ContainsFunc(o.Settings, func(s string) bool { return strings.HasPrefix(s, "systemReserved.") })
	emptied := len(before) > 0 && len(after) == 0
	if !emptied && (setsWholeMap || !setsKey) {
		return nil
	}
	return &gap.Gap{Part: gap.Model, Err: errors.New("on Talos, systemReserved has its defaults only while no key is set"),
		Next: "pass all of systemReserved to --set as a JSON object, and write all its keys into the machine configuration"}
}

// bottlerocketDerivationGap returns a gap if Bottlerocket would derive further settings from the --set changes, so that
// the resulting configuration is unknown. That is so if the changes add or remove reservedSystemCPUs, or change maxPods
// without also setting kubeReserved.memory. Otherwise it returns nil.
func bottlerocketDerivationGap(snap *node.Snapshot, o Options) *gap.Gap {
	before, after := snap.Configured, snap.Config
	switch {
	case (before.ReservedSystemCPUs == "") != (after.ReservedSystemCPUs == ""):
		return &gap.Gap{Part: gap.Model, Err: errors.New("on Bottlerocket, adding or removing reserved-cpus also changes the reserved cgroups"),
			Next: "drain the node, make the change, and run ckpt verify without --set; uncordon the node when the answer is good"}
	case before.MaxPods != after.MaxPods && !o.asksAbout("kubeReserved.memory"):
		return &gap.Gap{Part: gap.Model, Err: errors.New("on Bottlerocket, the reserved memory may be derived from max-pods"),
			Next: "ask again with --set kubeReserved.memory=AMOUNT added, and set settings.kubernetes.kube-reserved.memory together with max-pods"}
	}
	return nil
}
