package assess

import (
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// kubeadmConfigAction returns the action that brings back the kubelet's missing or empty configuration file.
func (cmd commands) kubeadmConfigAction() Action {
	const initOrJoin = "run kubeadm init or kubeadm join, which writes the configuration file"
	n := cmd.Node
	switch hasNoState := len(n.Files) == 0; {
	case hasNoState && (!n.HadPods || lacksKubeconfig(n)): // kubeadm reset leaves the logs of pods
		return Action{Kind: Manual, Text: initOrJoin}
	case lacksKubeconfig(n):
		return Action{Kind: Manual, Text: "put the file back, and the kubelet's kubeconfig too; or, if the node has left its cluster, " + initOrJoin}
	}
	return cmd.fetchConfigAction()
}

// lacksKubeconfig reports whether the file with which the kubelet reaches the API server is known to be missing.
func lacksKubeconfig(n *node.Snapshot) bool {
	showsAllFiles := n.Live && !n.SOS
	return showsAllFiles && n.Kubeconfig == "" && config.NewLine(n.Args.Strings()).Kubeconfig != ""
}

func (cmd commands) fetchConfigAction() Action {
	// kubeadm backs the file up before it writes, and fails if there is none.
	command := "sudo touch " + node.ConfigFile + " && sudo kubeadm upgrade node phase kubelet-config"
	a := Action{Kind: Manual}
	a.note = "kubeadm needs the API server, which may be down if this node is the only control plane. " +
		"An earlier upgrade may have left a copy of the file below /etc/kubernetes/tmp. " +
		"The ConfigMap lacks any edits that were made on this node, so run ckpt verify before the kubelet's next start"
	a.Text = cmd.whereToStep(inNodeShell) + "put the file back, or have kubeadm write it from the cluster's ConfigMap: " + command
	return a
}

// mayUseKubeadmUpgrade reports whether kubeadm has set up the node. minikube does not count, because its users never run kubeadm upgrade.
func mayUseKubeadmUpgrade(n *node.Snapshot) bool {
	return n.UsesKubeadm() && !strings.HasPrefix(n.Kubelet.Binary, "/var/lib/minikube/")
}

// kubeadmRemovesFlag reports whether kubeadm upgrade removes the same flag as the action remove. Only the upgrade to 1.35 does, so
// a node that already has that release needs the edit in any case.
func kubeadmRemovesFlag(n *node.Snapshot, remove Action) bool {
	isKubeadmsFlag := remove.Flag == "--pod-infra-container-image" && remove.File == node.KubeadmFlags
	awaitsUpgrade := kubelet.Span{To: "1.34"}.Has(n.Kubelet.Minor())
	return isKubeadmsFlag && awaitsUpgrade && mayUseKubeadmUpgrade(n)
}

// leavingFlagToKubeadm tells the users of kubeadm upgrade not to remove the flag themselves. Their edit can do harm: the flag is
// often the only one in its file, and kubeadm 1.35.0 fails on a file without flags. needsRepair is set if the installed kubelet
// has to be repaired before it can run.
func leavingFlagToKubeadm(remove Action, needsRepair bool) Action {
	upgrade := "run it first, while the old kubelet is running"
	if needsRepair {
		upgrade = "skip the next steps, and repair the node for its installed release: run ckpt verify without --kubelet. " +
			"Upgrade once the old kubelet is running"
	}
	remove.Text = "if you use kubeadm upgrade, " + upgrade + ", because the upgrade to 1.35 removes the flag. Otherwise, " + remove.Text
	remove.when = draining // kubeadm needs the control plane, whose static pods a later step may stop
	return remove
}
