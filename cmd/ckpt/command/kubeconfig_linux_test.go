package command

import (
	"encoding/base64"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// Unless a case says otherwise, a real kubelet 1.34.3 has confirmed the verdicts in TestKubeconfig and TestClientCA.

const (
	clientCA     = "etc/kubernetes/pki/ca.crt"
	clientCAFlag = "--client-ca-file=/" + clientCA
	stopGuide    = "troubleshooting guide, but stop before it restarts the kubelet"
	finishGuide  = "finish that section"
)

// kubeconfigWith returns a kubeconfig whose current user has the given members, in YAML's flow style.
func kubeconfigWith(user string) string {
	return "clusters: [{name: lab, cluster: {server: 'https://cluster.invalid'}}]\n" +
		"contexts: [{name: node, context: {cluster: lab, user: default-auth}}]\n" +
		"current-context: node\n" +
		"users: [{name: default-auth, user: {" + user + "}}]\n"
}

// embedCertificate puts the client's certificate and key into the kubeconfig, as kubeadm's troubleshooting guide does at first.
func embedCertificate(expiry time.Time) nodeChange {
	return func(n *fakenode.Node) {
		certificate, key := newKeyPair(n.T, expiry)
		encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
		n.Others[ownKubeconfig] = kubeconfigWith(fmt.Sprintf("client-certificate-data: %s, client-key-data: %s", encode(certificate), encode(key)))
	}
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
	const isDamaged = "/" + ownKubeconfig + " is empty, is not valid YAML, or has no current-context"
	const hasExpired = "the certificate in /" + ownKubeconfig + " expired on 2026-03-04 at 05:06 UTC"
	canBootstrap, noBootstrapFlag := withNodeFile(bootstrapFile, "{}"), withKubeletFlag("--bootstrap-kubeconfig=")
	content := func(text string) nodeChange { return withNodeFile(ownKubeconfig, text) }
	edit := func(old, new string) nodeChange {
		return func(n *fakenode.Node) {
			n.Others[ownKubeconfig] = strings.ReplaceAll(n.Others[ownKubeconfig], old, new)
		}
	}
	noCurrent, noContextName := edit("current-context: node\n", ""), edit("name: node, ", "")
	aliases := "a: &a " + strings.Repeat("x", 4000) + ", b: [" + strings.Repeat("*a, ", 1000) + "]"
	checkPrerequisites(t, map[string]prerequisiteCase{
		"empty":                       good(emptyKubeconfig).butSays("kubeconfig is damaged", isDamaged, "put /"+ownKubeconfig+" back", kubeadmsGuide),
		"empty without the flag":      good(emptyKubeconfig, noBootstrapFlag).butSays(isDamaged),
		"empty with a bootstrap file": good(emptyKubeconfig, canBootstrap),
		"zeros":                       good(content(strings.Repeat("\x00", 1900))).butSays(isDamaged),
		"no current context":          good(noCurrent).butSays(isDamaged),
		"a key in another case":       good(edit("current-context", "Current-Context")).butSays(isDamaged),
		"a context without a name":    good(noCurrent, noContextName),
		"a cluster without a name":    good(noCurrent, edit("name: lab, ", ""), noBootstrapFlag),
		"truncated JSON":              good(content(`{"current-context": "node", "users": [`)).butSays(isDamaged),
		"YAML with a brace":           good(content("{" + strings.ReplaceAll(kubeconfigWith(""), "\n", ",") + "}")),
		"the same without a context":  good(content("{kind: Config}")).butSays(isDamaged),

		"expired":                       good(embedExpired).butSays("has expired", hasExpired, "fix    get new", kubeadmsGuide),
		"expired in an unnamed context": good(embedExpired, noCurrent, noContextName).butSays(hasExpired),
		"expired with a bootstrap file": good(embedExpired, canBootstrap),
		"expired without the flag":      good(embedExpired, noBootstrapFlag),
		"valid":                         good(embedCertificate(time.Now().Add(time.Hour))),

		// The remaining cases are left unchecked on purpose.
		"expired for another user": good(embedExpired, edit("user: default-auth", "user: other")),
		"unexpected types":         good(content("contexts: 3\n")),
		"too many aliases":         good(content("{" + aliases + "}")),
		"too large":                good(content(strings.Repeat("\x00", 2<<20))),
		"a file that is not read":  good(withoutNodeFile(ownKubeconfig), withNodeFile(ownKubeconfig+"/", "")),
		"data that is not PEM":     good(content(kubeconfigWith("client-certificate-data: LS0t"))),
	})
}

func TestClientCA(t *testing.T) {
	const isDamaged, isMissing = "/" + clientCA + " is damaged", "/" + clientCA + " is missing"
	noFile, byFlag := withoutNodeFile(clientCA), withKubeletFlag(clientCAFlag)
	withoutKubeadm := func(n *fakenode.Node) {
		n.Others["etc/default/kubelet"] = n.Others[flagsOfKubeadm]
		n.Others[kubeletUnit] = strings.Replace(n.Others[kubeletUnit], flagsOfKubeadm, "etc/default/kubelet", 1)
	}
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

		// The remaining cases follow the kubelet's source, or are left unchecked on purpose.
		"named by a drop-in":                good(inDropIn, emptyClientCA).butSays(isDamaged),
		"beside a removed flag":             good(trustClientCA, emptyClientCA, withKubeletFlag("--pod-infra-container-image=pause")).butSays(isDamaged),
		"empty without kubeadm":             good(trustClientCA, emptyClientCA, withoutKubeadm).butSays(isDamaged),
		"missing without kubeadm":           good(trustClientCA, noFile, withoutKubeadm),
		"a relative path":                   good(withClientCAField(clientCA), emptyClientCA),
		"a path that is masked":             good(withClientCAField("/etc/pki(1)/ca.crt"), withNodeFile("etc/pki(1)/ca.crt", "-----BEGIN A-----\n-----END A-----\n")),
		"a file that cannot be read":        good(trustClientCA, noFile, withNodeFile(clientCA+"/", "")),
		"a standalone kubelet":              good(trustClientCA, emptyClientCA, withKubeletFlag("--kubeconfig=")),
		"no directory for the kubeconfig":   good(trustClientCA, emptyClientCA, withKubeletFlag("--kubeconfig=/elsewhere/kubelet.conf")),
		"no directory for the certificates": good(trustClientCA, emptyClientCA, withKubeletFlag("--cert-dir=/elsewhere")),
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
}

func TestPairThatACAMayHaveSigned(t *testing.T) {
	root := withKubelet(t, joinedNode(t, withKubeletFlag("--cert-dir=/data/certs"), withNodeFile("data/certs/kubelet.crt", "")), true)
	saysInOrder(t, "verify --root "+root, "put /data/certs/kubelet.crt and /data/certs/kubelet.key back from a backup", "sign a new pair", "Delete both")
	saysNot(t, "verify -o json --root "+root, "rm -f")

	inDefault := withKubelet(t, joinedNode(t, withKubeletFlag("--cert-dir=/"+pki), withNodeFile(selfSignedCert, "")), true)
	saysInOrder(t, "verify --root "+inDefault, "sudo rm -f")
}
