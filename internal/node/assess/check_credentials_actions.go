package assess

import (
	"maps"
	"path"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// renewingClient returns the action that replaces the kubeconfig and the client certificate.
func (ch credentialCheck) renewingClient() Action {
	a := Action{Kind: Manual, guideRestartsKubelet: true, effect: renewClientCredentials, note: noteOnFailedJoin(ch.Node)}
	a.Text = `get new credentials for the kubelet. With kubeadm, follow the section "Kubelet client certificate rotation fails" ` +
		"in kubeadm's troubleshooting guide"
	if ch.Node.Credentials.HasExpired() { // a backup would have expired too
		return a
	}
	settings, _ := ch.prerequisiteSettings()
	problems := ch.clientProblems(settings)
	var files []string
	for _, p := range problems {
		files = append(files, p.Finding.Path)
	}
	a.Text = "put " + words.And(files...) + " back from a backup, or " + a.Text
	if len(problems) == 1 && problems[0].Cause == damagedKubeconfig { // undoing an edit does not cure a bad certificate
		a.Text = "if the kubeconfig was edited recently, undo or correct that edit. Otherwise " + a.Text
	}
	return a
}

// noteOnFailedJoin returns "" for a node that has had a pod.
func noteOnFailedJoin(n *node.Snapshot) string {
	if n.HadPods || n.Running.HasRunningPods() || hasAssignments(n) {
		return ""
	}
	return "this node seems never to have had a pod. If it has failed to join its cluster, skip these steps, " +
		"correct the cause of that failure, and join again"
}

// renewClientCredentials changes the snapshot n as if the kubeconfig and the client certificate were in order.
func renewClientCredentials(n *node.Snapshot) {
	n.Credentials.MissingKubeconfig = ""
	forgetBadFiles(n, n.Credentials.BadFile(node.KubeconfigRole).Path)
	forgetCredentialFaults(n, node.ClientCertificate)
}

// withGuideSplit divides kubeadm's guide at its first restart of the kubelet, if further steps follow that guide. The rest of the guide
// cannot be left out, because the kubeconfig would keep a certificate that is never renewed.
func withGuideSplit(actions []Action) []Action {
	i := slices.IndexFunc(actions, func(a Action) bool { return a.guideRestartsKubelet })
	isStep := func(a Action) bool { return !a.Instead && a.phase() != afterwards }
	if i < 0 || !slices.ContainsFunc(actions[i+1:], isStep) {
		return actions
	}
	actions = slices.Clone(actions)
	actions[i].Text += ", but stop before it restarts the kubelet"
	const finish = "if you have followed kubeadm's guide, finish that section once the kubelet is running, so that the kubelet renews its certificate"
	return append(actions, Action{Kind: Manual, Text: finish, when: afterwards})
}

func (ch credentialCheck) restoringClientCA(file string) Action {
	return Action{Kind: Manual, Text: "put " + file + " back from a backup, or copy it from another node of the cluster",
		preparesEdits: true, effect: func(n *node.Snapshot) { forgetBadFiles(n, file) }, note: noteOnFailedJoin(ch.Node)}
}

func (ch credentialCheck) restoringNamedFiles() Action {
	settings, _ := ch.prerequisiteSettings()
	files := ch.missingNamedFiles(settings)
	names := withoutHiddenPaths(files)
	if len(names) == 0 {
		names = []string{"the missing file"}
	} else if len(names) < len(files) {
		names = append(names, "the other missing file")
	}
	return Action{Kind: Manual, Text: "put " + words.And(names...) + " back from a backup, or correct " + ch.kubeconfigName(),
		preparesEdits: true, effect: func(n *node.Snapshot) { forgetBadFiles(n, files...) }}
}

// replacingSelfSignedPair has a command only for the default --cert-dir. Elsewhere, a CA may have signed the pair, as on MicroK8s, and
// the API server may then refuse a self-signed one.
func (ch credentialCheck) replacingSelfSignedPair() Action {
	a := ch.deleting(node.SelfSignedCertificate, node.SelfSignedKey)
	if path.Clean(ch.Node.Credentials.Dir) == node.DefaultCertDir {
		a.note = "the kubelet makes a new self-signed certificate and key at its next start"
		return a
	}
	a.Run = ""
	a.Text = "put " + ch.pathOf(node.SelfSignedCertificate) + " and " + ch.pathOf(node.SelfSignedKey) + " back from a backup, " +
		"or have your CA sign a new pair. Delete both files only if the pair was self-signed; the kubelet then makes new ones"
	return a
}

// deleting returns the action that deletes files which the kubelet makes again.
func (ch credentialCheck) deleting(files ...node.CredentialFile) Action {
	command := "sudo rm -f"
	for _, file := range files {
		command += " " + termtext.ShellPath(ch.pathOf(file))
	}
	remove := commandAction(Manual, command, func(n *node.Snapshot) { forgetCredentialFaults(n, files...) })
	remove.Text = ch.whereToStep(inNodeShell) + command
	remove.preparesEdits = true
	return remove
}

// forgetCredentialFaults changes the snapshot n as if the files were in order.
func forgetCredentialFaults(n *node.Snapshot, files ...node.CredentialFile) {
	n.Credentials.Faults = maps.Clone(n.Credentials.Faults)
	for _, file := range files {
		delete(n.Credentials.Faults, file)
	}
}

// forgetBadFiles changes the snapshot n as if the files at these paths were in order.
func forgetBadFiles(n *node.Snapshot, paths ...string) {
	n.Credentials.BadFiles = filter(n.Credentials.BadFiles, func(bad node.BadFile) bool { return !slices.Contains(paths, bad.Path) })
}
