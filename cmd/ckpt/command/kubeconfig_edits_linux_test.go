package command

import (
	"encoding/base64"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// Unless a case says otherwise, a real kubelet has confirmed the verdicts in TestEditedKubeconfig, TestRelativePathsInKubeconfig and
// TestRotatedCertificateBesideAnEmbeddedOne.

// These have the form of a bootstrap token.
const madeUpToken, tokenOfLetters = "abc123.0a1b2c3d4e5f6g7h", "qwerty.uiopasdfghjklzxc"

const namesHiddenFile = "/" + ownKubeconfig + " names a missing file whose path may contain a secret"

const undoEdit = "undo or correct that edit. Otherwise put /" + ownKubeconfig + " back from a backup, or get new"

func withFirstLine(line string) nodeChange { return editKubeconfig("clusters: ", line+"\nclusters: ") }

func TestEditedKubeconfig(t *testing.T) {
	const isDamaged = kubeconfigIsDamaged
	canBootstrap, noBootstrapFlag, edit := withNodeFile(bootstrapFile, "{}"), withKubeletFlag("--bootstrap-kubeconfig="), editKubeconfig
	certificate, _ := encodedPair(t, time.Now().Add(time.Hour))
	authority := withClusterMember("certificate-authority-data: " + certificate)
	cutAuthority := withClusterMember("certificate-authority-data: " + certificate[:200])
	insecure, plainHTTP := withClusterMember("insecure-skip-tls-verify: true"), edit("https:", "http:")
	asDirectory := func(n *fakenode.Node) {
		delete(n.Others, ownKubeconfig)
		n.Others[ownKubeconfig+"/"] = ""
	}
	twice := func(list string) nodeChange { return edit(list+": [", list+": [{name: old}, {name: old}, ") }
	checkPrerequisites(t, map[string]prerequisiteCase{
		"a directory":                  good(asDirectory).butSays(isDamaged),
		"a directory without the flag": good(asDirectory, noBootstrapFlag).butSays(isDamaged),

		"a cluster twice":                    good(twice("clusters")).butSays("kubeconfig is damaged", isDamaged, undoEdit, kubeadmsGuide),
		"a context twice":                    good(twice("contexts"), noBootstrapFlag).butSays(isDamaged),
		"a user twice":                       good(twice("users")).butSays(isDamaged),
		"a user twice with a bootstrap file": good(twice("users"), canBootstrap),
		"two entries without a name":         good(edit("users: [", "users: [{}, {}, ")).butSays(isDamaged),
		"one name in all lists":              good(edit("default-auth", "lab"), edit("node", "lab")),

		"the right version and kind": good(withFirstLine("apiVersion: v1\nkind: Config")),
		"a wrong version":            good(withFirstLine("apiVersion: v2"), noBootstrapFlag).butSays(isDamaged),
		"a wrong kind":               good(withFirstLine("kind: config")).butSays(isDamaged),

		"insecure":                    good(insecure),
		"insecure beside data":        good(insecure, authority, noBootstrapFlag).butSays(isDamaged),
		"insecure beside a file":      good(insecure, trustClientCA, withAuthority("/"+clientCA)).butSays(isDamaged),
		"insecure is turned off":      good(withClusterMember("insecure-skip-tls-verify: false"), authority),
		"insecure without TLS":        good(insecure, authority, plainHTTP, noBootstrapFlag),
		"a cut authority":             good(cutAuthority, noBootstrapFlag).butSays(isDamaged),
		"a cut authority without TLS": good(cutAuthority, plainHTTP, noBootstrapFlag),

		"http":                         good(plainHTTP).butSays(isDamaged),
		"no scheme":                    good(edit("https://", "")).butSays(isDamaged),
		"no scheme without the flag":   good(edit("https://", ""), noBootstrapFlag),
		"one slash":                    good(edit("https://", "https:/")).butSays(isDamaged),
		"a port that is not a number":  good(edit(".invalid", ".invalid:port")).butSays(isDamaged),
		"a scheme in upper case":       good(edit("https", "HTTPS")),
		"an IPv6 address, with a path": good(edit("cluster.invalid", "[fd00::1]:6443/k8s/lab")),

		"also expired":                  good(embedExpired, twice("users")).butSays(embeddedHasExpired, isDamaged, "fix    get new"),
		"also a missing file":           good(twice("users"), withAuthority("/"+clientCA)).butSays("ca.crt is missing", isDamaged, "or correct", undoEdit),
		"also a damaged rotated one":    good(twice("users"), withNodeFile(clientPair, "")).butSays(isDamaged, "fix    put /"+clientPair+" and"),
		"a tab, and an expired rotated": good(edit("\nusers", "\n\tusers"), expireClient).butSays(clientPair+" expired on", isDamaged, "fix    get new"),
	})
}

// A link that leads to itself stands in for a file that ckpt may not read, because root may read any file.
func TestUnreadableKubeconfigRaisesNoAlarm(t *testing.T) {
	root := withKubelet(t, joinedNode(t, withoutNodeFile(ownKubeconfig)), true)
	if err := os.Symlink("kubelet.conf", root+"/"+ownKubeconfig); err != nil {
		t.Fatal(err)
	}
	says(t, "verify --root "+root, exitGood)
}

func TestRelativePathsInKubeconfig(t *testing.T) {
	// The text of this kubeconfig lacks the absolute path of the rotated certificate.
	besideCertificates := func(n *fakenode.Node) {
		withKubeletFlag("--kubeconfig=/var/lib/kubelet/kubeconfig")(n)
		n.Others["var/lib/kubelet/kubeconfig"] = strings.ReplaceAll(n.Others[ownKubeconfig], "/var/lib/kubelet/", "")
	}
	checkPrerequisites(t, map[string]prerequisiteCase{
		"an authority":            good(trustClientCA, withAuthority("pki/ca.crt")),
		"a missing authority":     good(withAuthority("ca.crt")).butSays("/etc/kubernetes/ca.crt is missing", "or correct"),
		"a missing directory":     good(withAuthority("../ssl/ca.crt")).butSays("/etc/ssl/ca.crt is missing"),
		"the rotated certificate": good(besideCertificates),
		"it has expired":          good(besideCertificates, expireClient).butSays(clientPair + " expired on"),
		"it is missing":           good(besideCertificates, withoutNodeFile(clientPair)).butSays(clientPair+" is missing", kubeadmsGuide),
		"a name that is too long": good(withAuthority(strings.Repeat("a", 256)+"/ca.crt"), flagsInDefaults).butSays("a/ca.crt is missing"),

		// The remaining case is left unchecked on purpose.
		"no directory without kubeadm": good(withAuthority("../ssl/ca.crt"), flagsInDefaults),
	})
}

func TestRotatedCertificateBesideAnEmbeddedOne(t *testing.T) {
	embed, oldLine := embedCertificate(time.Now().Add(time.Hour)), withFirstLine("# client-certificate: /"+clientPair)
	certificate, _ := encodedPair(t, time.Now().Add(time.Hour))
	keepKey := withUser("client-certificate-data: " + certificate + ", client-key: /" + clientPair)
	noRotation := withSetting("rotateCertificates", false)
	checkPrerequisites(t, map[string]prerequisiteCase{
		"expired":                  good(embed, oldLine, expireClient),
		"missing":                  good(embed, oldLine, withoutNodeFile(clientPair)),
		"damaged":                  good(embed, oldLine, withNodeFile(clientPair, "")).butSays(clientPair + " is damaged"),
		"damaged without rotation": good(embed, oldLine, withNodeFile(clientPair, ""), noRotation),
		"damaged, and has the key": good(keepKey, withNodeFile(clientPair, ""), noRotation).butSays(clientPair + " is damaged"),
	})
}

func TestServerWithoutAScheme(t *testing.T) {
	server := func(address string) prerequisiteCase {
		return good(editKubeconfig("https://cluster.invalid", address), withKubeletFlag("--bootstrap-kubeconfig="))
	}
	checkPrerequisites(t, map[string]prerequisiteCase{
		"one slash":             server("https:/cluster.invalid").butSays(kubeconfigIsDamaged),
		"no colon":              server("https//cluster.invalid").butSays(kubeconfigIsDamaged),
		"a path":                server("cluster.invalid:6443/k8s").butSays(kubeconfigIsDamaged),
		"a path after IPv6":     server("fd00::1:6443/k8s").butSays(kubeconfigIsDamaged),
		"only a slash":          server("cluster.invalid:6443/"),
		"a slash in a query":    server("cluster.invalid/?a=/b"),
		"IPv6 without brackets": server("fd00::1:6443"),
		"a scheme and a path":   server("https://cluster.invalid/k8s"),
	})
}

func TestAuthorityNeedsACertificate(t *testing.T) {
	certificate, key := newKeyPair(t, time.Now().Add(time.Hour))
	authority := func(text string) prerequisiteCase {
		return good(withClusterMember("certificate-authority-data: " + base64.StdEncoding.EncodeToString([]byte(text))))
	}
	checkPrerequisites(t, map[string]prerequisiteCase{
		"a key":                     authority(key).butSays(kubeconfigIsDamaged),
		"keys before a certificate": authority(key + key + certificate),
		"a key after a certificate": authority(certificate + key),
	})
}

func TestRotatedCertificateBesideOwnFiles(t *testing.T) {
	ownPair, oldLine := withUser(pairInFiles(ownCert, ownKey)), withFirstLine("# client-certificate: /"+clientPair)
	writePair := func(n *fakenode.Node) {
		n.Others[ownCert], n.Others[ownKey] = newKeyPair(n.T, time.Now().Add(time.Hour))
	}
	const namesake = "etc/kubernetes/kubelet-client-current.pem"
	copyPair := func(n *fakenode.Node) { n.Others[namesake] = n.Others[clientPair] }
	checkPrerequisites(t, map[string]prerequisiteCase{
		"expired":                 good(ownPair, writePair, oldLine, expireClient),
		"missing":                 good(ownPair, writePair, oldLine, withoutNodeFile(clientPair)),
		"a file of the same name": good(copyPair, withUser(pairInFiles(namesake, namesake)), expireClient),
	})

	root := withKubelet(t, joinedNode(t, withUser(pairInFiles("host/"+clientPair, "host/"+clientPair)), expireClient), true)
	if err := os.Symlink(".", root+"/host"); err != nil {
		t.Fatal(err)
	}
	saysInOrder(t, "verify --root "+root, "will not start", clientPair+" expired on")
}

func TestSecretInAPathOfTheKubeconfigStaysOnTheNode(t *testing.T) {
	_, key := newKeyPair(t, time.Now())
	_, encodedKey := encodedPair(t, time.Now())
	secrets := map[string]string{
		"an encoded key":     strings.TrimRight(encodedKey, "="),
		"a longer key":       strings.Repeat(strings.TrimRight(encodedKey, "="), 2),
		"a line of a key":    strings.Split(key, "\n")[2],
		"a token":            madeUpToken,
		"a token of letters": tokenOfLetters,
		"a UUID":             "-0f0f0f0f-0f0f-4f0f-8f0f-0123456789ab",
		"a token inside":     madeUpToken + ".pem",
		"an assignment":      " token=swordfish",
		"a second word":      " swordfish",
	}
	for title, text := range secrets {
		for _, before := range []string{"key", "/" + clientPair} {
			t.Run(title, func(t *testing.T) {
				t.Parallel()
				root := withKubelet(t, joinedNode(t, withUser("client-certificate: /"+clientPair+", client-key: '"+before+text+"'")), true)
				archive := collected(t, root)
				published := unzipped(t, archive)
				for _, input := range []string{"--root " + root, "--show-secrets --root " + root, archive} {
					saysInOrder(t, "verify "+input, "will not start", namesHiddenFile, "put the missing file back from a backup, or correct /"+ownKubeconfig)
					_, answer := runWithInput("", strings.Fields("verify -o json "+input)...)
					published += answer
				}
				if strings.Contains(published, text[len(text)-9:]) {
					t.Error("an answer or the archive has the secret")
				}
			})
		}
	}
}

func TestMissingFileWithAHiddenPath(t *testing.T) {
	const hiddenCert, hiddenKey = pki + "k8snode1.crt", pki + "k8snode1.key"
	withKey := func(key string) nodeChange { return withUser(pairInFiles(clientPair, key)) }
	checkPrerequisites(t, map[string]prerequisiteCase{
		"two such files":         good(withUser(pairInFiles(hiddenCert, hiddenKey))).butSays("the kubeconfig names a missing file.", namesHiddenFile),
		"a token as a directory": good(withKey("etc/" + tokenOfLetters + "/own.key")).butSays(namesHiddenFile),
		"a long directory":       good(withKey("etc/productioncluster/own.key")).butSays("/etc/productioncluster/own.key is missing"),
		"beside damage":          good(withKey(hiddenKey), withFirstLine("kind: Confi")).butSays(namesHiddenFile, kubeconfigIsDamaged, "or correct", undoEdit),
		"beside a plain path": good(withUser(pairInFiles(ownCert, hiddenKey))).butSays(
			"/"+ownCert+" is missing, and /"+ownKubeconfig+" names another missing file", "put /"+ownCert+" and the other missing file back"),
	})

	root := withKubelet(t, joinedNode(t, withKey(hiddenKey)), true)
	for _, input := range []string{"--root " + root, "-o json --root " + root, collected(t, root)} {
		for _, text := range []string{"k8snode1", "***", "damaged", "--show-secrets", "new credentials"} {
			saysNot(t, "verify "+input, text)
		}
	}
}

// A kubelet that does not rotate authenticates with the embedded certificate, so it cannot drain its node.
func TestExpiryBesideDamageDelaysADrain(t *testing.T) {
	root := withKubelet(t, joinedNode(t, embedExpired, withFirstLine("kind: Confi"), withSetting("rotateCertificates", false)), true)
	saysInOrder(t, "verify --set cpuManagerPolicy=none --root "+root, "expired on", "follow its advice until the node is Ready", "kubectl drain")
}
