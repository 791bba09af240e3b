package command

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/mldsa"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"maps"
	"math/big"
	mathrand "math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// Unless a case says otherwise, real kubelets 1.34.3 and 1.38.0 have confirmed the verdicts in this file.

const (
	pki            = "var/lib/kubelet/pki/"
	clientPair     = pki + "kubelet-client-current.pem"
	serverPair     = pki + "kubelet-server-current.pem"
	selfSignedCert = pki + "kubelet.crt"
	selfSignedKey  = pki + "kubelet.key"
	ownKubeconfig  = "etc/kubernetes/kubelet.conf"
	bootstrapFile  = "etc/kubernetes/bootstrap-kubelet.conf"
	flagsOfKubeadm = "var/lib/kubelet/kubeadm-flags.env"
	noSwap         = "Filename\tType\tSize\tUsed\tPriority\n"

	bootstrapFlag = "--bootstrap-kubeconfig=/" + bootstrapFile
	kubeadmsGuide = `"Kubelet client certificate rotation fails"`
)

// signedBy returns a certificate and its key as PEM.
func signedBy(t *testing.T, signer crypto.Signer, expiry time.Time) (certificate, key string) {
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: expiry}
	der, certificateErr := x509.CreateCertificate(rand.Reader, template, template, signer.Public(), signer)
	keyDER, keyErr := x509.MarshalPKCS8PrivateKey(signer)
	if err := errors.Join(certificateErr, keyErr); err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
}

func newKeyPair(t *testing.T, expiry time.Time) (certificate, key string) {
	signer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return signedBy(t, signer, expiry)
}

// joinCluster gives a node kubeadm's unit and flags, and the credentials that its kubelet has written.
func joinCluster(n *fakenode.Node) {
	others := n.Others
	n.LaunchWithFlags("--kubeconfig=/"+ownKubeconfig+" "+bootstrapFlag, "")
	maps.Copy(n.Others, others)
	certificate, key := newKeyPair(n.T, time.Now().Add(time.Hour))
	n.Others[selfSignedCert], n.Others[selfSignedKey], n.Others[clientPair] = certificate, key, certificate+key
	n.Others[ownKubeconfig] = kubeconfigWith(pairInFiles(clientPair, clientPair) + ", token: swordfish")
	n.Others["etc/kubernetes/pki/"], n.Others["proc/swaps"] = "", noSwap
	n.Config["rotateCertificates"] = true
}

func joinedNode(t *testing.T, changes ...nodeChange) *fakenode.Node {
	n := pinnedControlPlane(t)
	recordRequests(n)
	joinCluster(n)
	return changedNode(n, changes...)
}

func withNodeFile(name, content string) nodeChange {
	return withFiles(map[string]string{name: content})
}

func withoutNodeFile(name string) nodeChange {
	return func(n *fakenode.Node) { delete(n.Others, name) }
}

func withSetting[T bool | int | string](field string, value T) nodeChange {
	return func(n *fakenode.Node) { n.Config[field] = value }
}

func withRelease(release string) nodeChange { return func(n *fakenode.Node) { n.Release = release } }

func withKubeletFlag(flag string) nodeChange {
	return func(n *fakenode.Node) {
		n.Others[flagsOfKubeadm] = strings.TrimSuffix(n.Others[flagsOfKubeadm], "\"\n") + " " + flag + "\"\n"
	}
}

func withUnitLine(line string) nodeChange {
	return func(n *fakenode.Node) { n.Others[kubeletUnit] += line + "\n" }
}

func turnSwapOn(n *fakenode.Node) {
	n.Others["proc/swaps"] = noSwap + "/swap.img\tfile\t2097148\t0\t-2\n"
}

func expireClient(n *fakenode.Node) {
	certificate, key := newKeyPair(n.T, time.Date(2026, 3, 4, 5, 6, 0, 0, time.UTC))
	n.Others[clientPair] = certificate + key
}

// A prerequisiteCase is a node and its answer. If want is empty, the answer is good.
type prerequisiteCase struct {
	changes []nodeChange
	want    []string
}

func good(changes ...nodeChange) prerequisiteCase { return prerequisiteCase{changes: changes} }

func (c prerequisiteCase) butSays(want ...string) prerequisiteCase {
	c.want = want
	return c
}

// checkPrerequisites also checks that the archive of each node gets the node's answer.
func checkPrerequisites(t *testing.T, cases map[string]prerequisiteCase) {
	for title, c := range cases {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			root := withKubelet(t, joinedNode(t, c.changes...), true)
			for _, line := range []string{"verify --root " + root, "verify " + collected(t, root)} {
				if c.want == nil {
					says(t, line, exitGood)
				} else {
					saysInOrder(t, line, append([]string{"will not start"}, c.want...)...)
				}
			}
		})
	}
}

func TestSwap(t *testing.T) {
	const wrapper = "#!/bin/sh\nsudo swapoff -a\nexec /usr/bin/kubelet \"$@\"\n"
	useWrapper := func(n *fakenode.Node) {
		n.Others["usr/local/bin/start"] = wrapper
		n.Others[kubeletUnit] = strings.Replace(n.Others[kubeletUnit], "/usr/bin/kubelet", "/usr/local/bin/start", 1)
	}
	checkPrerequisites(t, map[string]prerequisiteCase{
		"no swap":          good(),
		"the default":      good(turnSwapOn).butSays("swap is on", "swapoff -a", "/etc/fstab", "mask", "zram", "config.yaml set failSwapOn: false"),
		"a field":          good(turnSwapOn, withSetting("failSwapOn", false)),
		"a flag":           good(turnSwapOn, withKubeletFlag("--fail-swap-on=false")),
		"a flag that wins": good(turnSwapOn, withSetting("failSwapOn", false), withKubeletFlag("--fail-swap-on")).butSays("set --fail-swap-on=false"),
		"a hook":           good(turnSwapOn, withUnitLine("ExecStartPre=/sbin/swapoff -a")),
		"a wrapper":        good(turnSwapOn, useWrapper),
		"a mere message":   good(turnSwapOn, withUnitLine(`ExecStartPre=/bin/echo "run swapoff"`)).butSays("swap is on"),
	})
}

func TestSwapStep(t *testing.T) {
	root := withKubelet(t, joinedNode(t, turnSwapOn), true)
	_, out, _ := runCkpt("verify", "--root", root, "-o", "json")
	if !strings.Contains(out, `"swap-on"`) || strings.Contains(out, `"run"`) {
		t.Errorf("want the finding swap-on, and no command for scripts:\n%s", out)
	}
	saysInOrder(t, "verify --set maxPods=50 --root "+root, "swapoff", "apply your change")
	saysInOrder(t, "verify --root "+root, "also check the ConfigMap")

	allowed := "verify --set failSwapOn=true --root " + withKubelet(t, joinedNode(t, turnSwapOn, withSetting("failSwapOn", false)), true)
	saysInOrder(t, allowed, "swapoff", "apply your change")
	saysNot(t, allowed, "failSwapOn: false")

	for _, setting := range []string{"failSwapOn", "fail-swap-on"} {
		says(t, "verify --set "+setting+"=false --root "+root, exitGood)
	}
	noSwap := withKubelet(t, joinedNode(t, withSetting("failSwapOn", false)), true)
	says(t, "verify --set failSwapOn=true --root "+noSwap, exitUndecided, "does not simulate")
}

// systemd starts a failing kubelet as soon as the fault is cured, and a drain needs a kubelet that works.
func TestPlannedChangeBesideAnUnmetPrerequisite(t *testing.T) {
	const policyOff, askAgain = "--set cpuManagerPolicy=none", "follow its advice until the node is Ready"
	emptyCPUFile, tooManyPods := func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = nil }, withSetting("maxPods", 1)
	verify := func(args string, runs bool, changes ...nodeChange) string {
		return "verify " + args + " --root " + withKubelet(t, joinedNode(t, changes...), runs)
	}
	saysInOrder(t, verify(policyOff, false, turnSwapOn), "fix    on the node: turn swap off", "start the kubelet", "kubectl drain")
	saysInOrder(t, verify(policyOff, false, turnSwapOn, tooManyPods), askAgain, "kubectl drain")
	saysInOrder(t, verify("--set maxPods=120", false, turnSwapOn, tooManyPods), "systemctl stop", "swapoff", "apply your change", "start the kubelet")
	saysNot(t, verify("--set maxPods=120", false, turnSwapOn), "systemctl stop")
	saysNot(t, verify(policyOff, false, turnSwapOn, tooManyPods), "systemctl stop")
	saysInOrder(t, verify("--set maxPods=120", true, withNodeFile(selfSignedCert, "")), "sudo rm", "apply your change")
	saysInOrder(t, verify(policyOff, false, turnSwapOn, emptyCPUFile), "swapoff", "ckpt fix", "kubectl drain")
	noCPUFile := func(n *fakenode.Node) { delete(n.Files, fakenode.CPUFile) }
	saysInOrder(t, verify(policyOff, false, turnSwapOn, noCPUFile, withKubeletFlag("--acme")), "systemctl stop", "swapoff", "ckpt fix", "kubectl drain")

	// A running kubelet cannot authenticate with an expired certificate.
	expired := verify(policyOff, true, expireClient)
	saysInOrder(t, expired, "expired on", askAgain, "kubectl drain")
	saysNot(t, expired, kubeadmsGuide)
	saysInOrder(t, verify(policyOff, true, embedExpired, withSetting("rotateCertificates", false)), "expired on", askAgain, "kubectl drain")
	// With rotation, a running kubelet does not use the certificate within the kubeconfig.
	saysInOrder(t, verify(policyOff, true, embedExpired), "expired on", "kubectl drain", stopGuide, "ckpt fix", "kubectl uncordon", finishGuide)
	saysNot(t, verify("", true, expireClient, withIDRange(defaultIDs, 110*defaultIDs), withRecordAt(lastBlock)), "kubectl drain")
}

func TestClientCredentials(t *testing.T) {
	damage, canBootstrap, noRotation := withNodeFile(clientPair, ""), withNodeFile(bootstrapFile, "{}"), withSetting("rotateCertificates", false)
	noBootstrapFlag := withKubeletFlag("--bootstrap-kubeconfig=")
	otherCertificate := embedCertificate(time.Now().Add(time.Hour))
	isDamaged := "/" + clientPair + " is damaged"
	moveDirectory := func(n *fakenode.Node) {
		withKubeletFlag("--cert-dir=/data/certs/")(n)
		const moved = "data/certs/kubelet-client-current.pem"
		n.Others[ownKubeconfig], n.Others[moved] = kubeconfigWith(pairInFiles(moved, moved)), ""
	}
	useMLDSA := func(n *fakenode.Node) {
		signer, err := mldsa.GenerateKey(mldsa.MLDSA44())
		if err != nil {
			n.T.Fatal(err)
		}
		certificate, key := signedBy(n.T, signer, time.Now().Add(time.Hour))
		n.Others[clientPair] = certificate + key
	}
	checkPrerequisites(t, map[string]prerequisiteCase{
		"damaged":                             good(damage).butSays(isDamaged, "put /"+clientPair+" back", kubeadmsGuide),
		"damaged without rotation":            good(damage, noRotation).butSays(isDamaged),
		"damaged with a bootstrap file":       good(damage, canBootstrap).butSays(isDamaged),
		"the same without rotation":           good(damage, canBootstrap, noRotation),
		"the same with rotation by a flag":    good(damage, canBootstrap, noRotation, withKubeletFlag("--rotate-certificates")).butSays(isDamaged),
		"damaged, and not in the kubeconfig":  good(damage, otherCertificate).butSays(isDamaged),
		"the same, and not rotated":           good(damage, otherCertificate, noRotation),
		"damaged without a kubeconfig":        good(damage, withoutNodeFile(ownKubeconfig)).butSays(isDamaged, "does not exist", clientPair+" and /"+ownKubeconfig+" back"),
		"missing":                             good(withoutNodeFile(clientPair)).butSays("/" + clientPair + " is missing"),
		"missing without the flag":            good(withoutNodeFile(clientPair), noBootstrapFlag).butSays("is missing"),
		"missing with a bootstrap file":       good(withoutNodeFile(clientPair), canBootstrap),
		"expired":                             good(expireClient).butSays("has expired", "expired on 2026-03-04 at 05:06 UTC", "fix    get new", kubeadmsGuide),
		"expired with a bootstrap file":       good(expireClient, canBootstrap),
		"expired without the flag":            good(expireClient, noBootstrapFlag),
		"no kubeconfig":                       good(withoutNodeFile(ownKubeconfig)).butSays("/"+ownKubeconfig+" does not exist", kubeadmsGuide),
		"no kubeconfig, but a bootstrap file": good(withoutNodeFile(ownKubeconfig), canBootstrap),

		// The remaining cases follow the kubelet's source, or are left unchecked on purpose.
		"a key of ML-DSA":                    good(useMLDSA),
		"another directory":                  good(moveDirectory).butSays("/data/certs/kubelet-client-current.pem is damaged"),
		"missing, and not in the kubeconfig": good(withoutNodeFile(clientPair), otherCertificate),
		"expired, and not in the kubeconfig": good(expireClient, otherCertificate),
		"a file that cannot be read":         good(withoutNodeFile(clientPair), withNodeFile(clientPair+"/", "")),
		"a standalone kubelet":               good(damage, withKubeletFlag("--kubeconfig=")),
		"a relative path":                    good(expireClient, withKubeletFlag("--bootstrap-kubeconfig=bootstrap.conf")),
		"no directory for the kubeconfig":    good(withKubeletFlag("--kubeconfig=/elsewhere/kubelet.conf")),
		"no directory for the certificates":  good(withoutNodeFile(ownKubeconfig), withKubeletFlag("--cert-dir=/elsewhere")),
	})
}

func TestServingCertificates(t *testing.T) {
	const deleteBoth = "sudo rm -f /" + selfSignedCert + " /" + selfSignedKey
	damage, damageServer := withNodeFile(selfSignedCert, "\x00\x00"), withNodeFile(serverPair, "")
	requests, serverOff := withSetting("serverTLSBootstrap", true), withKubeletFlag("--enable-server=false")
	ownPair := withKubeletFlag("--tls-cert-file=/etc/tls/a.crt --tls-private-key-file=/etc/tls/a.key")
	noReload := withKubeletFlag("--feature-gates=ReloadKubeletServerCertificateFile=false")
	otherKey := func(n *fakenode.Node) { _, n.Others[selfSignedKey] = newKeyPair(n.T, time.Now()) }
	expire := func(n *fakenode.Node) {
		n.Others[selfSignedCert], n.Others[selfSignedKey] = newKeyPair(n.T, fakenode.LongAgo)
	}
	checkPrerequisites(t, map[string]prerequisiteCase{
		"damaged":                        good(damage).butSays("kubelet.crt or", "kubelet.key is damaged", deleteBoth),
		"another key":                    good(otherKey).butSays("is damaged"),
		"damaged beside an empty field":  good(damage, withSetting("tlsCertFile", "")).butSays("is damaged"),
		"damaged without a server":       good(damage, serverOff).butSays("is damaged"),
		"no key":                         good(withoutNodeFile(selfSignedKey)).butSays("kubelet.key is missing", deleteBoth),
		"a damaged requested pair":       good(damageServer, requests).butSays(serverPair+" is damaged", "sudo rm -f /"+serverPair, "approve"),
		"the same beside the operator's": good(damageServer, requests, ownPair).butSays(serverPair + " is damaged"),
		"a requested pair is not in use": good(damageServer),

		// The remaining cases follow the kubelet's source.
		"damaged without a reload":     good(damage, noReload).butSays("is damaged"),
		"damaged and never loaded":     good(damage, serverOff, noReload, withRelease("1.35")),
		"no certificate":               good(withoutNodeFile(selfSignedCert), serverOff, noReload).butSays("kubelet.crt is missing", deleteBoth),
		"neither file":                 good(withoutNodeFile(selfSignedCert), withoutNodeFile(selfSignedKey)),
		"expired":                      good(expire),
		"a key that cannot be read":    good(withoutNodeFile(selfSignedKey), withNodeFile(selfSignedKey+"/", "")),
		"damaged beside a request":     good(damage, requests),
		"the operator's pair in flags": good(damage, ownPair),
		"the same in fields":           good(damage, withSetting("tlsCertFile", "/etc/tls/a.crt"), withSetting("tlsPrivateKeyFile", "/etc/tls/a.key")),
	})
}

func TestEachBadCredentialHasItsOwnAdvice(t *testing.T) {
	root := withKubelet(t, joinedNode(t, expireClient, withNodeFile(selfSignedCert, "")), true)
	_, out, _ := runCkpt("verify", "--root", root, "-o", "json")
	var answer struct{ Advice []struct{ Path, Do string } }
	if err := json.Unmarshal([]byte(out), &answer); err != nil || len(answer.Advice) != 2 {
		t.Fatalf("want two pieces of advice: %v\n%s", err, out)
	}
	pair, client := answer.Advice[0], answer.Advice[1]
	if pair.Path != "/"+selfSignedCert || !strings.Contains(pair.Do, "rm -f") || client.Path != "/"+clientPair || !strings.Contains(client.Do, kubeadmsGuide) {
		t.Errorf("the advice does not fit the files: %+v", answer.Advice)
	}
}

func TestPrerequisitesThatAreNotChecked(t *testing.T) {
	saysNeither := func(t *testing.T, line string) {
		t.Helper()
		saysNot(t, line, "swap")
		saysNot(t, line, "certificate")
		saysNot(t, line, "is damaged")
	}
	faulty := func(changes ...nodeChange) *fakenode.Node {
		return changedNode(joinedNode(t, turnSwapOn, withNodeFile(selfSignedCert, ""), emptyKubeconfig, trustClientCA, emptyClientCA), changes...)
	}
	root := withKubelet(t, faulty(), true)
	for _, input := range []string{"--root " + root, collected(t, root)} {
		saysInOrder(t, "verify "+input, "swap", "kubelet.crt")
		says(t, "verify --only cpu "+input, exitGood)
		says(t, "verify "+ownFlags+" "+input, exitGood)
	}
	saysNot(t, "verify --set cert-dir=/new --root "+root, "kubelet.crt")
	saysNot(t, "verify --set kubeconfig=/new --root "+root, "current-context")

	copied := withKubelet(t, faulty(), false)
	archive := t.TempDir() + "/node.tar"
	setContent(t, archive, packShuffled(t, copied, mathrand.New(mathrand.NewPCG(1, 2))).String())
	saysNeither(t, "verify "+archive)
	if err := os.RemoveAll(copied + "/proc/self"); err != nil {
		t.Fatal(err)
	}
	saysNeither(t, "verify "+copied)

	startedBy := func(command string) nodeChange {
		return withNodeFile(kubeletUnit, "[Service]\nExecStart="+command+"\n")
	}
	rancherDefaults := func(program string) nodeChange {
		return withNodeFile("var/lib/rancher/"+program+"/agent/etc/kubelet.conf.d/00-"+program+"-defaults.conf", emptyConfig)
	}
	for title, changes := range map[string][]nodeChange{
		"an sos report":   {withNodeFile("sos_commands/", "")},
		"no unit":         {withoutNodeFile(kubeletUnit), withoutNodeFile(flagsOfKubeadm)},
		"unknown flags":   {withUnitLine("EnvironmentFile=/etc/missing")},
		"Talos when down": {withNodeFile("etc/os-release", "ID=talos\n"), withoutNodeFile(kubeletUnit), withNodeFile("etc/kubernetes/kubelet.yaml", emptyConfig)},
		"k3s":             {startedBy("/usr/bin/k3s agent"), withNodeFile("usr/bin/k3s", "\x00v1.37.2+k3s1\x00"), rancherDefaults("k3s")},
		"RKE2":            {startedBy("/usr/bin/rke2 agent"), withNodeFile("usr/bin/rke2", "\x00v1.37.2+rke2r1\x00"), rancherDefaults("rke2")},
		"k0s": {startedBy("/usr/bin/k0s worker"), withNodeFile("usr/bin/k0s", "\x00v1.37.2+k0s.0\x00"),
			withNodeFile("run/k0s/kubelet/config.yaml", emptyConfig)},
	} {
		t.Run(title, func(t *testing.T) {
			root := withKubelet(t, faulty(changes...), false)
			saysNeither(t, "verify --root "+root)
			if strings.Contains(unzipped(t, collected(t, root)), "swapIsOn") { // an unknown answer could hide that fact
				t.Error("the archive has the fact swapIsOn")
			}
		})
	}
	saysNeither(t, "verify --root "+withKubelet(t, faulty(withNodeFile("etc/kubelet.d/90-site.conf", "a: b: c")), false))
}

func TestCredentialsStayOnTheNode(t *testing.T) {
	n := joinedNode(t, expireClient, withoutNodeFile(selfSignedCert), withIDRange(defaultIDs, defaultIDs))
	root := withKubelet(t, n, true)
	_, answer, _ := runCkpt("verify", "--root", root, "--show-secrets", "-o", "json")
	published := answer + unzipped(t, collected(t, root))
	for _, file := range []string{clientPair, selfSignedKey, ownKubeconfig, "etc/passwd", "etc/subuid"} {
		for line := range strings.Lines(n.Others[file]) {
			if strings.Contains(published, strings.TrimSpace(line)) {
				t.Errorf("the answer or the archive has a line of %s: %s", file, line)
			}
		}
	}
}

// An older ckpt refuses an archive with an unknown fact.
func TestArchiveOfAHealthyNodeHasNoNewFacts(t *testing.T) {
	archive := unzipped(t, collected(t, withKubelet(t, joinedNode(t, trustClientCA), true)))
	for _, fact := range []string{`"swapIsOn"`, `"credentials"`, `"userNamespaces"`} {
		if strings.Contains(archive, fact) {
			t.Errorf("the archive has the fact %s", fact)
		}
	}
}
