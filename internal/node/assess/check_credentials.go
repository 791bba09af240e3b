package assess

import (
	"maps"
	"path"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// credentialCheck is for a kubelet that exits because its kubeconfig is missing, or because a certificate that it manages is unusable.
type credentialCheck struct{ baseCheck }

// The causes say which credential is unusable.
const (
	badSelfSignedPair problem.Cause = "self-signed-pair"
	badRequestedPair  problem.Cause = "requested-pair"
	badClientPair     problem.Cause = "client-pair"
	missingKubeconfig problem.Cause = "missing-kubeconfig"
)

// find returns the client's problems last, because their step may restart the kubelet.
func (ch credentialCheck) find() (found []problem.Problem) {
	c := ch.Node.Credentials
	asksAboutOtherFiles := ch.asksAbout("cert-dir", "kubeconfig", "bootstrap-kubeconfig")
	if (c.Faults == nil && c.MissingKubeconfig == "") || !ch.knowsSettings() || asksAboutOtherFiles {
		return nil
	}
	add := func(cause problem.Cause, file, message string) {
		found = append(found, problem.Problem{Stops: true, Cause: cause, Finding: finding.CredentialUnusable.At(file, message)})
	}
	settings := ch.settings()

	certificate, key := ch.pathOf(node.SelfSignedCertificate), ch.pathOf(node.SelfSignedKey)
	switch {
	case !settings.SignsServingCertificate():
	case c.Faults[node.SelfSignedCertificate] == node.CredentialMissing:
		add(badSelfSignedPair, certificate, certificate+" is missing, but its key exists")
	case c.Faults[node.SelfSignedKey] == node.CredentialMissing:
		add(badSelfSignedPair, key, key+" is missing, but its certificate exists")
	case c.Faults[node.SelfSignedCertificate] == node.CredentialDamaged && settings.LoadsServingCertificate():
		add(badSelfSignedPair, certificate, certificate+" or "+key+" is damaged")
	}

	// The kubelet prefers this file even to a pair that the operator has configured.
	if server := ch.pathOf(node.ServerCertificate); settings.RequestsServingCertificate() && c.Faults[node.ServerCertificate] != "" {
		add(badRequestedPair, server, server+" is damaged")
	}

	client := ch.pathOf(node.ClientCertificate)
	isUnused := c.OnlyStopsRotation && !settings.RotatesClientCertificate()
	switch fault := c.Faults[node.ClientCertificate]; {
	case fault == node.CredentialExpired:
		add(badClientPair, client, client+" expired on "+c.Expiry.UTC().Format(time.DateOnly+" at 15:04 MST"))
	case fault != "" && !isUnused:
		add(badClientPair, client, client+" is "+string(fault))
	}
	if c.MissingKubeconfig != "" {
		add(missingKubeconfig, c.MissingKubeconfig, c.MissingKubeconfig+" does not exist")
	}
	return found
}

func (ch credentialCheck) pathOf(file node.CredentialFile) string {
	return path.Join(ch.Node.Credentials.Dir, string(file))
}

func (ch credentialCheck) describe(p problem.Problem) Problem {
	d := Problem{headline: "the serving certificate is unusable", details: []string{p.Finding.Message}, sumsUpDetails: true}
	switch {
	case p.Cause == missingKubeconfig:
		d.headline = "the kubeconfig is missing"
	case p.Cause == badClientPair && ch.Node.Credentials.Expiry.IsZero():
		d.headline = "the client certificate is unusable"
	case p.Cause == badClientPair:
		d.headline = "the client certificate has expired"
	}
	return d
}

func (ch credentialCheck) candidates(p problem.Problem) []candidate {
	switch p.Cause {
	case badSelfSignedPair:
		remove := ch.deleting(node.SelfSignedCertificate, node.SelfSignedKey)
		remove.note = "the kubelet makes a new self-signed certificate and key at its next start"
		return []candidate{changing(remove)}
	case badRequestedPair:
		const approve = "after the kubelet's next start, approve its new certificate signing request; to find it: kubectl get csr"
		return []candidate{changing(ch.deleting(node.ServerCertificate), Action{Kind: Manual, Text: approve, when: afterwards})}
	}
	text := `get new credentials for the kubelet. With kubeadm, follow the section "Kubelet client certificate rotation fails" ` +
		"in kubeadm's troubleshooting guide"
	if ch.Node.Credentials.Expiry.IsZero() { // a backup would have expired too
		text = "put " + ch.clientFiles() + " back from a backup, or " + text
	}
	return []candidate{changing(Action{Kind: Manual, Text: text, guideRestartsKubelet: true, effect: renewClientCredentials})}
}

// renewClientCredentials changes the snapshot n as if the kubeconfig and the client certificate were in order.
func renewClientCredentials(n *node.Snapshot) {
	n.Credentials.MissingKubeconfig = ""
	forgetCredentialFaults(n, node.ClientCertificate)
}

// clientFiles names the bad files of the client. One step replaces them all.
func (ch credentialCheck) clientFiles() string {
	var files []string
	for _, p := range ch.find() {
		if p.Cause == badClientPair || p.Cause == missingKubeconfig {
			files = append(files, p.Finding.Path)
		}
	}
	return words.And(files...)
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

// withRestartWarning tells the operator to leave out the restart in kubeadm's guide, if further steps follow that guide.
func withRestartWarning(actions []Action) []Action {
	i := slices.IndexFunc(actions, func(a Action) bool { return a.guideRestartsKubelet })
	isStep := func(a Action) bool { return !a.Instead && a.phase() != afterwards }
	if i < 0 || !slices.ContainsFunc(actions[i+1:], isStep) {
		return actions
	}
	actions = slices.Clone(actions)
	actions[i].Text += ". Leave out that section's restart of the kubelet, because more steps follow"
	return actions
}
