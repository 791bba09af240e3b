package assess

import (
	"cmp"
	"path"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// credentialCheck is for a kubelet that exits because it cannot use its kubeconfig, its client CA file, or a certificate that it manages.
type credentialCheck struct{ baseCheck }

// The causes say which credential is unusable.
const (
	badClientCA       problem.Cause = "client-ca"
	badSelfSignedPair problem.Cause = "self-signed-pair"
	badRequestedPair  problem.Cause = "requested-pair"
	badClientPair     problem.Cause = "client-pair"
	expiredClient     problem.Cause = "expired-client"
	missingKubeconfig problem.Cause = "missing-kubeconfig"
	damagedKubeconfig problem.Cause = "damaged-kubeconfig"
	missingNamedFile  problem.Cause = "missing-named-file"
)

var credentialHeadlines = map[problem.Cause]string{
	badClientCA:       "the client CA file is unusable",
	badSelfSignedPair: "the serving certificate is unusable",
	badRequestedPair:  "the serving certificate is unusable",
	badClientPair:     "the client certificate is unusable",
	expiredClient:     "the client certificate has expired",
	missingKubeconfig: "the kubeconfig is missing",
	damagedKubeconfig: "the kubeconfig is damaged",
	missingNamedFile:  "the kubeconfig names a missing file",
}

func credentialProblem(cause problem.Cause, file, message string) problem.Problem {
	return problem.Problem{Stops: true, Cause: cause, Finding: finding.CredentialUnusable.At(file, message)}
}

// find returns the client's problems last, because their step may restart the kubelet.
func (ch credentialCheck) find() []problem.Problem {
	c := ch.Node.Credentials
	if (c.Faults == nil && c.MissingKubeconfig == "" && c.BadFiles == nil) || !ch.knowsSettings() {
		return nil
	}
	settings, _ := ch.prerequisiteSettings()
	if ch.asksAbout("cert-dir", "kubeconfig", "bootstrap-kubeconfig") {
		return ch.clientCAProblems(settings)
	}
	return slices.Concat(ch.clientCAProblems(settings), ch.servingProblems(settings), ch.namedFileProblems(settings), ch.clientProblems(settings))
}

func (ch credentialCheck) clientCAProblems(settings config.Effective) []problem.Problem {
	bad := ch.Node.Credentials.BadFile(node.ClientCARole)
	if bad.Fault == "" || bad.Path != settings.ClientCAFile() { // the question may name another file
		return nil
	}
	return []problem.Problem{credentialProblem(badClientCA, bad.Path, bad.Path+" is "+string(bad.Fault))}
}

func (ch credentialCheck) servingProblems(settings config.Effective) (found []problem.Problem) {
	faults := ch.Node.Credentials.Faults
	certificate, key := ch.pathOf(node.SelfSignedCertificate), ch.pathOf(node.SelfSignedKey)
	switch {
	case !settings.SignsServingCertificate():
	case faults[node.SelfSignedCertificate] == node.FileMissing:
		found = append(found, credentialProblem(badSelfSignedPair, certificate, certificate+" is missing, but its key exists"))
	case faults[node.SelfSignedKey] == node.FileMissing:
		found = append(found, credentialProblem(badSelfSignedPair, key, key+" is missing, but its certificate exists"))
	case faults[node.SelfSignedCertificate] == node.FileDamaged && settings.LoadsServingCertificate():
		found = append(found, credentialProblem(badSelfSignedPair, certificate, certificate+" or "+key+" is damaged"))
	}

	// The kubelet prefers this file even to a pair that the operator has configured.
	if faults[node.ServerCertificate] != "" && settings.RequestsServingCertificate() {
		server := ch.pathOf(node.ServerCertificate)
		found = append(found, credentialProblem(badRequestedPair, server, server+" is damaged"))
	}
	return found
}

// namedFileProblems returns one problem for all missing files that the kubeconfig names, because one step solves it.
func (ch credentialCheck) namedFileProblems(settings config.Effective) []problem.Problem {
	files := ch.missingNamedFiles(settings)
	if len(files) == 0 {
		return nil
	}
	const hidden = " missing file whose path may contain a secret"
	shown := withoutHiddenPaths(files)
	if len(shown) == 0 {
		return []problem.Problem{credentialProblem(missingNamedFile, ch.Node.Kubeconfig, ch.kubeconfigName()+" names a"+hidden)}
	}
	message := words.And(shown...) + words.Plural(len(shown), " is missing", " are missing")
	if len(shown) < len(files) {
		message += ", and " + ch.kubeconfigName() + " names another" + hidden
	}
	return []problem.Problem{credentialProblem(missingNamedFile, shown[0], message)}
}

func withoutHiddenPaths(files []string) []string {
	return filter(files, func(file string) bool { return file != secret.Hidden })
}

func (ch credentialCheck) kubeconfigName() string {
	return cmp.Or(ch.Node.Kubeconfig, "the kubeconfig")
}

// missingNamedFiles returns the missing files that the kubeconfig names. It leaves out the client CA file, which has its own problem.
func (ch credentialCheck) missingNamedFiles(settings config.Effective) (files []string) {
	clientCA := ch.clientCAProblems(settings)
	for _, bad := range ch.Node.Credentials.BadFiles {
		isClientCA := len(clientCA) > 0 && bad.Path == clientCA[0].Finding.Path
		if bad.Role == node.InKubeconfigRole && !isClientCA {
			files = append(files, bad.Path)
		}
	}
	return files
}

// clientProblems returns the problems of the client certificate and the kubeconfig. One step solves them all.
func (ch credentialCheck) clientProblems(settings config.Effective) (found []problem.Problem) {
	c := ch.Node.Credentials
	client := ch.pathOf(node.ClientCertificate)
	isUnused := c.OnlyStopsRotation && !settings.RotatesClientCertificate()
	switch fault := c.Faults[node.ClientCertificate]; {
	case fault == node.FileExpired:
		found = append(found, credentialProblem(expiredClient, client, client+expiredOn(c.Expiry)))
	case fault != "" && !isUnused:
		found = append(found, credentialProblem(badClientPair, client, client+" is "+string(fault)))
	}

	if c.MissingKubeconfig != "" {
		found = append(found, credentialProblem(missingKubeconfig, c.MissingKubeconfig, c.MissingKubeconfig+" does not exist"))
	}
	for _, bad := range c.BadFiles {
		switch {
		case bad.Role != node.KubeconfigRole:
		case bad.Fault == node.FileExpired:
			found = append(found, credentialProblem(expiredClient, bad.Path, "the certificate in "+bad.Path+expiredOn(bad.Expiry)))
		default:
			const why = " is not a valid kubeconfig, or its current-context lacks a usable cluster or usable credentials"
			found = append(found, credentialProblem(damagedKubeconfig, bad.Path, bad.Path+why))
		}
	}
	return found
}

func expiredOn(expiry time.Time) string {
	return " expired on " + expiry.UTC().Format(time.DateOnly+" at 15:04 MST")
}

func (ch credentialCheck) pathOf(file node.CredentialFile) string {
	return path.Join(ch.Node.Credentials.Dir, string(file))
}

func (ch credentialCheck) describe(p problem.Problem) Problem {
	return Problem{headline: credentialHeadlines[p.Cause], details: []string{p.Finding.Message}, sumsUpDetails: true}
}

func (ch credentialCheck) candidates(p problem.Problem) []candidate {
	switch p.Cause {
	case badClientCA:
		return []candidate{changing(ch.restoringClientCA(p.Finding.Path))}
	case missingNamedFile:
		return []candidate{changing(ch.restoringNamedFiles())}
	case badSelfSignedPair:
		return []candidate{changing(ch.replacingSelfSignedPair())}
	case badRequestedPair:
		const approve = "after the kubelet's next start, approve its new certificate signing request; to find it: kubectl get csr"
		return []candidate{changing(ch.deleting(node.ServerCertificate), Action{Kind: Manual, Text: approve, when: afterwards})}
	}
	return []candidate{changing(ch.renewingClient())}
}
