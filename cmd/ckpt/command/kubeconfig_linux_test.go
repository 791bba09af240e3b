package command

import (
	"encoding/base64"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// Unless a case says otherwise, a real kubelet has confirmed the verdicts in TestKubeconfig, TestFilesInKubeconfig and TestClientCA.

const (
	clientCA     = "etc/kubernetes/pki/ca.crt"
	clientCAFlag = "--client-ca-file=/" + clientCA
	ownCert      = pki + "own.crt"
	ownKey       = pki + "own.key"
	stopGuide    = "troubleshooting guide, but stop before it restarts the kubelet"
	finishGuide  = "finish that section"

	kubeconfigIsDamaged = "/" + ownKubeconfig + " is not a valid kubeconfig, or its current-context lacks"
	embeddedHasExpired  = "the certificate in /" + ownKubeconfig + " expired on 2026-03-04 at 05:06 UTC"
)

// kubeconfigWith returns a kubeconfig whose current user has the given members, in YAML's flow style.
func kubeconfigWith(user string) string {
	return "clusters: [{name: lab, cluster: {server: 'https://cluster.invalid'}}]\n" +
		"contexts: [{name: node, context: {cluster: lab, user: default-auth}}]\n" +
		"current-context: node\n" +
		"users: [{name: default-auth, user: {" + user + "}}]\n"
}

func pairInFiles(certificate, key string) string {
	return "client-certificate: /" + certificate + ", client-key: /" + key
}

func withUser(members string) nodeChange { return withNodeFile(ownKubeconfig, kubeconfigWith(members)) }

func editKubeconfig(old, new string) nodeChange {
	return func(n *fakenode.Node) {
		if !strings.Contains(n.Others[ownKubeconfig], old) {
			n.T.Fatalf("the kubeconfig lacks %q", old)
		}
		n.Others[ownKubeconfig] = strings.ReplaceAll(n.Others[ownKubeconfig], old, new)
	}
}

func withClusterMember(member string) nodeChange {
	return editKubeconfig("server: ", member+", server: ")
}

func withAuthority(file string) nodeChange {
	return withClusterMember("certificate-authority: " + file)
}

func encodedPair(t *testing.T, expiry time.Time) (certificate, key string) {
	certificate, key = newKeyPair(t, expiry)
	return base64.StdEncoding.EncodeToString([]byte(certificate)), base64.StdEncoding.EncodeToString([]byte(key))
}

// embedCertificate puts the client's certificate and key into the kubeconfig, as kubeadm's troubleshooting guide does at first.
func embedCertificate(expiry time.Time) nodeChange {
	return func(n *fakenode.Node) {
		certificate, key := encodedPair(n.T, expiry)
		n.Others[ownKubeconfig] = kubeconfigWith("client-certificate-data: " + certificate + ", client-key-data: " + key)
	}
}

// flagsInDefaults moves the flags from kubeadm's file to /etc/default/kubelet, so that the node does not look like a kubeadm node.
func flagsInDefaults(n *fakenode.Node) {
	n.Others["etc/default/kubelet"] = n.Others[flagsOfKubeadm]
	n.Others[kubeletUnit] = strings.Replace(n.Others[kubeletUnit], flagsOfKubeadm, "etc/default/kubelet", 1)
}

var (
	embedExpired    = embedCertificate(time.Date(2026, 3, 4, 5, 6, 0, 0, time.UTC))
	emptyKubeconfig = withNodeFile(ownKubeconfig, "")
	emptyClientCA   = withNodeFile(clientCA, "")
)

func withClientCAField(path string) nodeChange {
	return func(n *fakenode.Node) {
		n.Config["authentication"] = map[string]map[string]string{"x509": {"clientCAFile": path}}
	}
}

// trustClientCA gives a node the client CA file of kubeadm.
func trustClientCA(n *fakenode.Node) {
	withClientCAField("/" + clientCA)(n)
	n.Others[clientCA], _ = newKeyPair(n.T, time.Now().Add(time.Hour))
}

func TestKubeconfig(t *testing.T) {
	const isDamaged, hasExpired = kubeconfigIsDamaged, embeddedHasExpired
	canBootstrap, noBootstrapFlag := withNodeFile(bootstrapFile, "{}"), withKubeletFlag("--bootstrap-kubeconfig=")
	content, edit := func(text string) nodeChange { return withNodeFile(ownKubeconfig, text) }, editKubeconfig
	noCurrent, noContextName := edit("current-context: node\n", ""), edit("name: node, ", "")
	certificate, key := encodedPair(t, time.Now().Add(time.Hour))
	certificateData, keyData := "client-certificate-data: "+certificate, "client-key-data: "+key
	cutKey, token := withUser(certificateData+", "+keyData[:len("client-key-data: ")+120]), withUser("token: swordfish")
	authorityData := withClusterMember("certificate-authority-data: " + certificate)
	rotatedPair := pairInFiles(clientPair, clientPair)
	aliases := "a: &a " + strings.Repeat("x", 4000) + ", b: [" + strings.Repeat("*a, ", 1000) + "]"
	checkPrerequisites(t, map[string]prerequisiteCase{
		"empty":                       good(emptyKubeconfig).butSays("kubeconfig is damaged", isDamaged, "put /"+ownKubeconfig+" back", kubeadmsGuide),
		"empty without the flag":      good(emptyKubeconfig, noBootstrapFlag).butSays(isDamaged),
		"empty with a bootstrap file": good(emptyKubeconfig, canBootstrap),
		"zeros":                       good(content(strings.Repeat("\x00", 1900))).butSays(isDamaged),
		"truncated JSON":              good(content(`{"current-context": "node", "users": [`)).butSays(isDamaged),
		"YAML with a brace":           good(content("{" + strings.ReplaceAll(kubeconfigWith(rotatedPair), "\n", ",") + "}")),
		"a wrong type":                good(edit("contexts: [", "contexts: [{name: 3}, ")).butSays(isDamaged),
		"bad base64":                  good(edit("users: [", "users: [{name: old, user: {client-key-data: /a.key}}, ")).butSays(isDamaged),
		"stray members":               good(edit("name: node,", "name: node, user: a, cluster: b,"), edit("name: lab,", "name: lab, context: c,")),

		"no current context":       good(noCurrent, noBootstrapFlag).butSays(isDamaged),
		"a key in another case":    good(edit("current-context", "Current-Context")).butSays(isDamaged),
		"an unknown context":       good(edit("current-context: node", "current-context: other"), noBootstrapFlag).butSays(isDamaged),
		"an unknown cluster":       good(edit("cluster: lab", "cluster: other")).butSays(isDamaged),
		"an unknown user":          good(edit("user: default-auth", "user: other")).butSays(isDamaged),
		"a context without a name": good(noCurrent, noContextName),
		"a cluster without a name": good(noCurrent, edit("name: lab, ", ""), noBootstrapFlag),
		"a user without a name":    good(edit(", user: default-auth", ""), edit("name: default-auth, ", "")),
		"an unused cluster":        good(edit("clusters: [", "clusters: [{name: old, cluster: {certificate-authority: /etc/old.crt}}, ")),

		"no server":                      good(edit("server: ", "tls-server-name: ")).butSays(isDamaged),
		"no key":                         good(withUser("client-certificate: /"+clientPair), noBootstrapFlag).butSays(isDamaged),
		"no key beside data":             good(withUser(certificateData), noBootstrapFlag).butSays(isDamaged),
		"an authority as data":           good(authorityData),
		"an authority twice":             good(trustClientCA, authorityData, withAuthority("/"+clientCA)).butSays(isDamaged),
		"a certificate twice":            good(withUser(rotatedPair + ", " + certificateData)).butSays(isDamaged),
		"a key twice":                    good(withUser(rotatedPair + ", " + keyData)).butSays(isDamaged),
		"two keys without a certificate": good(withUser("client-key: /"+clientPair+", "+keyData), noBootstrapFlag),
		"a token":                        good(token).butSays(isDamaged),
		"a token without the flag":       good(token, noBootstrapFlag),
		"a token with a bootstrap file":  good(token, canBootstrap),
		"a cut key":                      good(cutKey).butSays(isDamaged),
		"a cut key without the flag":     good(cutKey, noBootstrapFlag),

		"expired":                       good(embedExpired).butSays("has expired", hasExpired, "fix    get new", kubeadmsGuide),
		"expired in an unnamed context": good(embedExpired, noCurrent, noContextName).butSays(hasExpired),
		"expired with a bootstrap file": good(embedExpired, canBootstrap),
		"expired without the flag":      good(embedExpired, noBootstrapFlag),
		"expired for another user":      good(embedExpired, edit("name: default-auth", "name: old"), edit("users: [", "users: [{name: default-auth, user: {"+rotatedPair+"}}, ")),
		"valid":                         good(embedCertificate(time.Now().Add(time.Hour))),

		// The remaining cases are left unchecked on purpose.
		"too many aliases":                    good(content("{" + aliases + "}")),
		"too large":                           good(content(strings.Repeat("\x00", 2<<20))),
		"bad data beside a key file":          good(withUser("client-certificate-data: LS0t, client-key: /" + clientPair)),
		"a bad key beside a certificate file": good(withUser("client-key-data: LS0t, client-certificate: /" + clientPair)),
	})
}

func TestFilesInKubeconfig(t *testing.T) {
	const correct = " back from a backup, or correct /" + ownKubeconfig
	ownPair, hidden := withUser(pairInFiles(ownCert, ownKey)), withAuthority("/opt/vendor/ca.crt")
	noBootstrapFlag := withKubeletFlag("--bootstrap-kubeconfig=")
	writePair := func(n *fakenode.Node) {
		n.Others[ownCert], n.Others[ownKey] = newKeyPair(n.T, time.Now().Add(time.Hour))
	}
	checkPrerequisites(t, map[string]prerequisiteCase{
		"all exist":                     good(ownPair, writePair, trustClientCA, withAuthority("/"+clientCA)),
		"no authority":                  good(withAuthority("/"+clientCA)).butSays("the kubeconfig names a missing file", "put /"+clientCA+correct),
		"no certificate":                good(ownPair, writePair, withoutNodeFile(ownCert)).butSays("/"+ownCert+" is missing", "put /"+ownCert+correct),
		"no key":                        good(ownPair, writePair, withoutNodeFile(ownKey), noBootstrapFlag).butSays("/" + ownKey + " is missing"),
		"neither":                       good(ownPair).butSays("put /" + ownCert + " and /" + ownKey + correct),
		"neither, but a bootstrap file": good(ownPair, withNodeFile(bootstrapFile, "{}")),
		"a key without a certificate":   good(withUser("client-key: /"+ownKey), noBootstrapFlag),
		"an authority beside a token":   good(withUser("token: swordfish"), noBootstrapFlag, withAuthority("/"+clientCA)).butSays("ca.crt is missing"),
		"no directory":                  good(hidden).butSays("/opt/vendor/ca.crt is missing"),
		"no file without kubeadm":       good(ownPair, flagsInDefaults).butSays("own.key are missing"),
		"also expired":                  good(embedExpired, withAuthority("/"+clientCA)).butSays("ca.crt is missing", "expired on", correct, kubeadmsGuide),

		// The remaining cases are left unchecked on purpose.
		"no directory without kubeadm": good(hidden, flagsInDefaults),
		"no directory before a join":   good(hidden, withKubeletFlag("--cert-dir=/elsewhere")),
	})
}

func TestEachMissingFileIsNamedOnce(t *testing.T) {
	for title, c := range map[string]struct {
		changes []nodeChange
		step    string
	}{
		"a pair in one file":            {[]nodeChange{withUser(pairInFiles(ownKey, ownKey))}, "put /" + ownKey + " back from a backup, or correct"},
		"the rotated certificate":       {[]nodeChange{withoutNodeFile(clientPair)}, kubeadmsGuide},
		"another spelling of it":        {[]nodeChange{withoutNodeFile(clientPair), withUser(pairInFiles(clientPair, "/"+clientPair))}, kubeadmsGuide},
		"only that spelling":            {[]nodeChange{withoutNodeFile(clientPair), editKubeconfig("/pki/", "//pki/")}, "or correct"},
		"the client CA file":            {[]nodeChange{withClientCAField("/" + clientCA), withAuthority("/" + clientCA)}, "another node"},
		"that file with a random name":  {[]nodeChange{withClientCAField("/etc/7f3a9c2e1b.crt"), withAuthority("/etc/7f3a9c2e1b.crt")}, "another node"},
		"that file with a second slash": {[]nodeChange{withClientCAField("/" + clientCA), withAuthority("//" + clientCA)}, "another node"},
	} {
		root := withKubelet(t, joinedNode(t, c.changes...), true)
		for _, input := range []string{"--root " + root, collected(t, root)} {
			_, said := runWithInput("", strings.Fields("verify "+input)...)
			if strings.Count(said, " is missing") != 1 || strings.Count(said, "back from a backup") != 1 {
				t.Errorf("%s: want one cause and one step:\n%s", title, said)
			}
			saysInOrder(t, "verify "+input, "will not start", c.step)
		}
	}
}

func TestMissingFileInKubeconfigBesideOtherFaults(t *testing.T) {
	root := withKubelet(t, joinedNode(t, withClientCAField("/"+clientCA), withAuthority("/"+clientCA)), true)
	saysInOrder(t, "verify --set authentication.x509.clientCAFile=/etc/new.crt --root "+root, "ca.crt is missing", "or correct", "apply your change")

	root = withKubelet(t, joinedNode(t, withUser(pairInFiles(clientPair, ownKey)), withClientCAField("/"+clientCA), withAuthority("/"+clientCA)), true)
	saysInOrder(t, "verify --root "+root, "ca.crt is missing", "cause  /"+ownKey+" is missing", "another node", "put /"+ownKey+" back")

	emptyCPUFile := func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = nil }
	root = withKubelet(t, joinedNode(t, withUser(pairInFiles(ownCert, ownKey)), emptyCPUFile), false)
	saysInOrder(t, "verify --root "+root, "own.crt and /"+ownKey+" are missing", "or correct", "ckpt fix")
	saysNot(t, "verify --root "+root, "new credentials")
	saysNot(t, "verify --set kubeconfig=/new --root "+root, "own.key")
}

func TestClientCA(t *testing.T) {
	const isDamaged, isMissing = "/" + clientCA + " is damaged", "/" + clientCA + " is missing"
	noFile, byFlag := withoutNodeFile(clientCA), withKubeletFlag(clientCAFlag)
	noDirectory, standalone := withClientCAField("/opt/vendor/ca.crt"), withKubeletFlag("--kubeconfig= --bootstrap-kubeconfig=")
	noCertDir := withKubeletFlag("--cert-dir=/elsewhere")
	inDropIn := withNodeFile("etc/kubelet.d/90-site.conf", emptyConfig+"authentication: {x509: {clientCAFile: /"+clientCA+"}}\n")
	expire := func(n *fakenode.Node) { n.Others[clientCA], _ = newKeyPair(n.T, fakenode.LongAgo) }
	checkPrerequisites(t, map[string]prerequisiteCase{
		"intact":                good(trustClientCA),
		"expired":               good(trustClientCA, expire),
		"empty":                 good(trustClientCA, emptyClientCA).butSays("client CA file", isDamaged, "put /"+clientCA+" back", "another node"),
		"missing":               good(trustClientCA, noFile).butSays(isMissing),
		"named by a flag":       good(byFlag, emptyClientCA).butSays(isDamaged),
		"a flag that wins":      good(trustClientCA, withKubeletFlag("--client-ca-file=/etc/other.crt")).butSays("/etc/other.crt is missing"),
		"a flag that unsets it": good(trustClientCA, emptyClientCA, withKubeletFlag("--client-ca-file=")),
		"not configured":        good(emptyClientCA),
		"a standalone kubelet":  good(trustClientCA, emptyClientCA, standalone).butSays(isDamaged),

		// The remaining cases follow the kubelet's source, or are left unchecked on purpose.
		"named by a drop-in":              good(inDropIn, emptyClientCA).butSays(isDamaged),
		"beside a removed flag":           good(trustClientCA, emptyClientCA, withKubeletFlag("--pod-infra-container-image=pause")).butSays(isDamaged),
		"beside a relative --cert-dir":    good(trustClientCA, emptyClientCA, withKubeletFlag("--cert-dir=certs")).butSays(isDamaged),
		"empty without kubeadm":           good(trustClientCA, emptyClientCA, flagsInDefaults).butSays(isDamaged),
		"empty before a join":             good(trustClientCA, emptyClientCA, noCertDir).butSays(isDamaged),
		"missing without kubeadm":         good(trustClientCA, noFile, flagsInDefaults, noCertDir).butSays(isMissing),
		"no directory":                    good(noDirectory).butSays("/opt/vendor/ca.crt is missing"),
		"no directory without kubeadm":    good(noDirectory, flagsInDefaults),
		"no directory before a join":      good(noDirectory, noCertDir),
		"no directory for the kubeconfig": good(noDirectory, withKubeletFlag("--kubeconfig=/elsewhere/kubelet.conf")),
		"no directory, and standalone":    good(noDirectory, standalone),
		"a relative path":                 good(withClientCAField(clientCA), emptyClientCA),
		"a path that is masked":           good(withClientCAField("/etc/pki(1)/ca.crt"), withNodeFile("etc/pki(1)/ca.crt", "-----BEGIN A-----\n-----END A-----\n")),
		"a file that cannot be read":      good(trustClientCA, noFile, withNodeFile(clientCA+"/", "")),
	})
}

func TestQuestionThatReplacesTheClientCA(t *testing.T) {
	const field = "--set authentication.x509.clientCAFile="
	for _, setting := range []nodeChange{trustClientCA, withKubeletFlag(clientCAFlag)} {
		root := withKubelet(t, joinedNode(t, setting, emptyClientCA), true)
		for _, input := range []string{" --root " + root, " " + collected(t, root)} {
			for _, question := range []string{field + "/etc/new.crt", field + "null", "--set client-ca-file=/etc/new.crt"} {
				saysNot(t, "verify "+question+input, "is damaged")
			}
			for _, question := range []string{field + "/" + clientCA, "--set cert-dir=/new", "--kubelet 1.36"} {
				saysInOrder(t, "verify "+question+input, "ca.crt is damaged")
			}
			saysInOrder(t, "verify --set maxPods=120"+input, "another node", "apply your change")
		}
	}

	root := withKubelet(t, joinedNode(t, trustClientCA, emptyClientCA), true)
	own, other := contentOf(t, root+"/var/lib/kubelet/config.yaml"), t.TempDir()+"/config.yaml"
	for _, input := range []string{" --root " + root, " " + collected(t, root)} {
		setContent(t, other, own)
		saysInOrder(t, "verify --config "+other+input, "ca.crt is damaged")
		setContent(t, other, strings.Replace(own, "ca.crt", "new.crt", 1))
		saysNot(t, "verify --config "+other+input, "CA file")
	}
}

func TestKubeconfigAndClientCAStayOnTheNode(t *testing.T) {
	n := joinedNode(t, embedExpired, trustClientCA, withNodeFile(clientCA, "swordfish"))
	root := withKubelet(t, n, true)
	_, answer, _ := runCkpt("verify", "--root", root, "--show-secrets", "-o", "json")
	published := answer + unzipped(t, collected(t, root))
	_, data, _ := strings.Cut(n.Others[ownKubeconfig], "client-certificate-data: ")
	for _, text := range []string{"swordfish", "cluster.invalid", "default-auth", data[:20], data[len(data)-80:][:20]} {
		if strings.Contains(published, text) {
			t.Errorf("the answer or the archive has %q", text)
		}
	}
}

func TestClientCAThatIsNoAbsolutePathStaysMasked(t *testing.T) {
	for _, value := range []string{"swordfish", "/etc/ca.crt token=swordfish"} {
		root := withKubelet(t, joinedNode(t, withClientCAField(value)), true)
		says(t, "verify --show-secrets --root "+root, exitGood)
		if strings.Contains(unzipped(t, collected(t, root)), "swordfish") {
			t.Errorf("the archive has the value %q", value)
		}
	}
}

// The archive may come from anybody.
func TestBadFilesOfAnArchiveAreChecked(t *testing.T) {
	archive := collected(t, withKubelet(t, joinedNode(t, emptyKubeconfig, withIDRange(defaultIDs, defaultIDs), withoutNodeFile("etc/subgid")), true))
	edited := func(old, new string) string {
		dir := unpackNode(t, archive)
		rewriteFile(t, dir+"/ckpt-collect.json", strings.NewReplacer(old, new).Replace)
		return "verify " + dir
	}
	for _, known := range []string{`"role": "kubeconfig"`, `"fault": "damaged"`, `"role": "subordinate-ids"`, `"fault": "no-range"`} {
		says(t, edited(known, strings.TrimSuffix(known, `"`)+`-later"`), exitUndecided, "needs a newer ckpt")
	}
	for _, path := range []string{`"path": "/` + ownKubeconfig, `"path": "/etc/subgid`} {
		saysNot(t, edited(path, path+" token=swordfish"), "swordfish")
	}
}

func TestKubeadmsGuideIsSplit(t *testing.T) {
	verify := func(runs bool, changes ...nodeChange) string {
		return "verify --root " + withKubelet(t, joinedNode(t, changes...), runs)
	}
	emptyCPUFile := func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = nil }
	for _, runs := range []bool{true, false} {
		for _, fault := range []nodeChange{expireClient, embedExpired, emptyKubeconfig} {
			line := verify(runs, fault, emptyCPUFile)
			saysInOrder(t, line, "its state files and its credentials", kubeadmsGuide, stopGuide, "ckpt fix", finishGuide)
			if _, out, _ := runCkpt(strings.Fields(line)...); !strings.Contains(out[strings.LastIndex(out, "\n  then")+1:], finishGuide) {
				t.Errorf("the last step does not finish the guide:\n%s", out)
			}
		}
	}

	guideIsLast := verify(true, expireClient, turnSwapOn, trustClientCA, emptyClientCA, withNodeFile(serverPair, ""), withSetting("serverTLSBootstrap", true))
	saysInOrder(t, guideIsLast, "swap and its credentials", serverPair+" is damaged", clientPair+" expired",
		"swapoff", "another node", "sudo rm", kubeadmsGuide, "approve")
	saysNot(t, guideIsLast, stopGuide)
	saysNot(t, guideIsLast, finishGuide)
}

func TestNoteOnAFailedJoin(t *testing.T) {
	const note = "correct the cause of that failure, and join again"
	noLogs := func(n *fakenode.Node) { clear(n.Pods) }
	noContainers := func(n *fakenode.Node) {
		maps.DeleteFunc(n.Others, func(name, _ string) bool {
			return strings.HasPrefix(name, "run/containerd") || strings.Contains(name, "kubepods")
		})
	}
	noState := func(n *fakenode.Node) { clear(n.Files) }
	verify := func(changes ...nodeChange) string {
		return "verify --root " + withKubelet(t, changedNode(joinedNode(t, withoutNodeFile(ownKubeconfig)), changes...), false)
	}
	saysInOrder(t, verify(noLogs, noContainers, noState), kubeadmsGuide, note)
	saysNot(t, verify(noLogs, noContainers, noState), "kubeadm reset")
	saysNot(t, verify(noContainers, noState), note)
	saysNot(t, verify(noLogs, noState), note)
	saysNot(t, verify(noLogs, noContainers), note)

	noClientCA := withClientCAField("/" + clientCA)
	saysInOrder(t, verify(noLogs, noContainers, noState, noClientCA, withNodeFile(bootstrapFile, "{}")), "another node", note)
	if _, said := runWithInput("", strings.Fields(verify(noLogs, noContainers, noState, noClientCA))...); strings.Count(said, "this node seems") != 1 {
		t.Errorf("want the note once for two faults:\n%s", said)
	}
}

func TestPairThatACAMayHaveSigned(t *testing.T) {
	root := withKubelet(t, joinedNode(t, withKubeletFlag("--cert-dir=/data/certs"), withNodeFile("data/certs/kubelet.crt", "")), true)
	saysInOrder(t, "verify --root "+root, "put /data/certs/kubelet.crt and /data/certs/kubelet.key back from a backup", "sign a new pair", "Delete both")
	saysNot(t, "verify -o json --root "+root, "rm -f")

	inDefault := withKubelet(t, joinedNode(t, withKubeletFlag("--cert-dir=/"+pki), withNodeFile(selfSignedCert, "")), true)
	saysInOrder(t, "verify --root "+inDefault, "sudo rm -f")
}
