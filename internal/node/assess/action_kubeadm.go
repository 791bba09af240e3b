package assess

import (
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
