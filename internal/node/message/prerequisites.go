package message

import "github.com/kubeckpt/ckpt/internal/kubelet/finding"

var missingPrerequisite = Topic{Title: "A prerequisite is missing", Effect: Stops, Codes: codes(finding.CredentialUnusable), Entries: []Entry{{
	ID:    "swap-on",
	Texts: []Text{"running with swap on is not supported"},
	Says:  "swap is on",
	Cause: "turn swap off, or set failSwapOn to false",
	Codes: codes(finding.SwapOn),
}, {
	ID: "bootstrap-kubeconfig-unusable",
	// "stat" shows that the file is missing. Other errors of that file have other causes.
	Texts: []Text{"unable to load bootstrap kubeconfig: stat"},
	Says:  "it has no valid credentials",
	Cause: "likely an expired or damaged client certificate, a damaged kubeconfig, or a failed join; kubeadm deletes the bootstrap kubeconfig on purpose",
}, {
	ID: "credential-missing",
	// A line with "due to open" also matches credential-unreadable and kubeconfig-damaged. These texts are longer, so they win.
	Texts: []Text{"kubeconfig: stat {path}: no such file", "unable to read client-cert {path} for {} no such file",
		"unable to load kubeconfig: invalid configuration: {} due to open {path}: no such file",
		"invalid kubeconfig: invalid configuration: {} due to open {path}: no such file"},
	Says:  "{path} is missing",
	Cause: "put the file back, correct its path, or get new credentials",
	Rank:  Common,
}, {
	ID: "credential-unreadable",
	// These texts match a line about a missing file that was cut before "no such file".
	Texts: []Text{"unable to load kubeconfig: invalid configuration: unable to read {error}",
		"invalid kubeconfig: invalid configuration: unable to read {error}"},
	Says:  "its kubeconfig names an unreadable file: {error}",
	Cause: "the file is likely missing",
	Rank:  Common,
}, {
	ID: "kubeconfig-damaged",
	// The words before "kubeconfig" set these errors apart from those of the bootstrap kubeconfig.
	Texts: []Text{"unable to load kubeconfig: invalid configuration: {error}", "invalid kubeconfig: invalid configuration: {error}",
		"unable to load kubeconfig: error loading {error}", "invalid kubeconfig: error loading {error}"},
	Says:  "its kubeconfig is damaged or unreadable: {error}",
	Cause: "put the file back, or get new credentials",
	Rank:  Common,
}, {
	ID: "client-ca-unusable",
	// Kubelets print the last two texts from 1.36 on.
	Texts: []Text{"unable to load client CA file {path}: {error}", `missing content for CA bundle "client-ca-bundle::{path}"`,
		`error loading CA bundle for "client-ca-bundle::{path}": {error}`},
	Says:  "{path} is missing or unusable: {error}",
	Cause: "put the file back, or copy it from another node",
	Rank:  Common,
}, {
	ID: "certificate-damaged",
	// Only a starting kubelet prints "certificate manager". A running one logs the rest if it cannot store a new certificate, and goes on.
	Texts: []Text{`certificate manager: could not convert data from "{path}"`},
	Says:  "{path} is damaged",
	Cause: "replace a client certificate, or delete a server certificate",
	Rank:  Common,
}, {
	ID: "serving-pair-unusable",
	Texts: []Text{"failed to initialize file based certificate manager", `"Failed to listen and serve" err="tls: {}`,
		"kubelet dependencies: error reading {}, certificate and key"},
	Says:  "its serving certificate or key is damaged or missing",
	Cause: "if they are self-signed, delete kubelet.crt and kubelet.key",
}, {
	ID:    "user-namespace-range",
	Texts: []Text{"kubelet user assigned {error}"},
	Says:  "it refuses its range of user IDs: {error}",
	Cause: "check /etc/subuid, maxPods and userNamespaces.idsPerPod",
	Codes: codes(finding.UserNamespaceRange),
}, {
	ID:    "user-namespace-no-range",
	Texts: []Text{"error retrieving additional {} for user"},
	Says:  "it gets no user IDs",
	Cause: "likely /etc/subuid or /etc/subgid lacks the user kubelet",
	Codes: codes(finding.UserNamespaceRange),
}, {
	ID:    "user-namespace-outside",
	Texts: []Text{"record pod mappings{}: id {id} is out of range"},
	Says:  "a pod has user IDs outside the kubelet's range",
	Cause: "possibly /etc/subuid or the release has changed",
	Codes: codes(finding.UserNamespaceOutside),
}}}
