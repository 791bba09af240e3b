package node

import (
	"path"
	"strings"
)

// EditRoute says how an edit of the kubelet's settings reaches the kubelet on a distribution that generates them. With the
// zero value, an operator edits the file that has the setting, and the kubelet's next start reads that file.
type EditRoute struct {
	// Source is what the distribution generates the kubelet's files from. FlagSource is set if flags have another source.
	Source, FlagSource string

	// The node may have a place that overrides Source, and that the next start reads.
	//
	// FlagOption is an option in the kubelet's service that takes flags for the kubelet. It passes on only the last value of
	// each flag, and no value may have a space. DropIn is a name for a file in --config-dir that sorts after the generated ones.
	FlagOption, DropIn string
	// UndoneBy says what can undo an edit in FlagOption or DropIn.
	UndoneBy string

	// Delivery is the step that brings an edit of Source to the node, if the next start does not. {config} stands for the
	// kubelet's configuration file, and {restart} for " with COMMAND", if a command restarts its service.
	Delivery string
	// DeliveryCost says what that step takes from running pods, or is "" if they keep running.
	DeliveryCost string
	// Note is what else an operator must know before an edit of Source.
	Note string
	// Supervises is set if the service restarts a failing kubelet with the old settings, until the service itself is restarted.
	Supervises bool
}

// editRoutes has the routes by the name of the distribution. k3s and RKE2 have no fixed Source; see Layout.GeneratedFrom.
var editRoutes = map[string]EditRoute{
	"Bottlerocket": {
		Source: "settings.kubernetes (use apiclient, with Bottlerocket's name for the setting)",
		Note: "on Bottlerocket, each apiclient set restarts the kubelet at once, before ckpt can check the edit. " +
			"So make consecutive edits in one command, and first " + readAboutEdits,
	},
	"EKS": {
		Source:     "spec.kubelet.config of the NodeConfig in the user data",
		FlagSource: "spec.kubelet.flags of the NodeConfig in the user data",
		DropIn:     "99-override.conf",
		UndoneBy:   "replacing this node undoes the local edit",
		Delivery: "drain the node if its kubelet works. Then replace it with a new node whose user data has all edits above, " +
			"and the settings of any drop-ins of your own. Skip any later step that is about the old node",
		DeliveryCost: "the node has to be replaced to get the edited user data, which ends its pods. A pod without a controller does not come back",
		Note: "to put off the replacement, you can make the edit in the generated file, below /etc/kubernetes/kubelet or /etc/eks/kubelet. " +
			"That lasts only until the next boot",
	},
	"GKE": {
		Source: "the node pool's system configuration",
		Note: "on GKE, this edit immediately recreates all nodes of the pool, which ends their pods. " +
			"The system configuration has its own names for fields, and lacks some; " + readAboutEdits,
	},
	"k0s": {
		Source:     "spec.workerProfiles of the k0s configuration",
		FlagOption: "--kubelet-extra-args",
		UndoneBy: "if you use k0sctl, also make the edit in this host's installFlags. " +
			"Otherwise k0sctl apply undoes the edit, and the kubelet may then not start",
		Delivery: "restart the k0s controllers, unless their configuration is dynamic. Then restart k0s on the node{restart} " +
			"until {config} has the edit, which can take two tries. " +
			"Each try restarts the kubelet and containerd. Pods normally keep running, but such a restart can cost a pod",
		Note: "every k0s worker with this profile gets the edit when its service restarts, so check those nodes too. " +
			"A feature gate can also come from spec.featureGates",
		Supervises: true,
	},
	"OpenShift": {
		Source: "the pool's KubeletConfig or PerformanceProfile",
		Note: "on OpenShift, this edit drains and reboots every node of the pool, and does not reach a node whose kubelet is down; " +
			readAboutEdits,
	},
	"RKE2":  {Supervises: true},
	"Talos": {Source: "the machine configuration (KubeletConfig or machine.kubelet, whichever it has)"},
}

const readAboutEdits = `read "When an edit reaches the kubelet" in ckpt's docs/distributions.md`

// EditRoute returns how an edit reaches the kubelet on the node's distribution.
func (l *Layout) EditRoute() EditRoute { return editRoutes[l.Distribution] }

// IsMicroShiftConfig reports whether file is the kubelet configuration that MicroShift generates. The path may lead through a
// mount of the node.
func IsMicroShiftConfig(file string) bool {
	return strings.HasSuffix(path.Clean(file), "/microshift/resources/kubelet/config/config.yaml")
}

// IsMicroShift reports whether the kubelet is MicroShift's, which ckpt recognises only by the path of its configuration.
func (s *Snapshot) IsMicroShift() bool {
	return s.Source.Main != nil && IsMicroShiftConfig(s.Source.Main.Name)
}

// RepeatInMicroShift is the step after an edit on MicroShift. The generated file needs the edit too, because ckpt reads that file.
const RepeatInMicroShift = "make the same edits under kubelet in /etc/microshift/config.yaml, " +
	"because MicroShift overwrites the kubelet's configuration file at each start"
