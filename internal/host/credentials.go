package host

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/pem"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// credentialReader checks the kubeconfig and the certificates of a kubelet. It reports nothing about a file that it may not read.
type credentialReader struct {
	files nodeFiles
	// dir, kubeconfig and bootstrap are --cert-dir, --kubeconfig and --bootstrap-kubeconfig.
	dir, kubeconfig, bootstrap string
	usesKubeadm                bool
	found                      node.Credentials
}

// readCredentials checks the files that the kubelet's flags name. clientCA is the path of the client CA file, or "".
func readCredentials(files nodeFiles, launch node.Layout, clientCA string) node.Credentials {
	args := launch.Args.Strings()
	c := credentialReader{files: files, usesKubeadm: launch.UsesKubeadm()}
	dir, _ := config.LastValue(args, "cert-dir")
	c.dir = cmp.Or(dir, node.DefaultCertDir)
	c.kubeconfig, _ = config.LastValue(args, "kubeconfig")
	c.bootstrap, _ = config.LastValue(args, "bootstrap-kubeconfig")
	c.checkClientCA(clientCA)
	isRelative := func(file string) bool { return file != "" && !path.IsAbs(file) }
	if slices.ContainsFunc([]string{c.dir, c.kubeconfig, c.bootstrap}, isRelative) { // such a path depends on the working directory
		return c.found
	}
	if c.kubeconfig != "" { // a standalone kubelet has no client, and joins no cluster
		c.checkClient()
	}
	c.checkServingPairs()
	return c.found
}

// hasJoined reports whether the node has the directories that it gets when it joins a cluster.
func (c *credentialReader) hasJoined() bool {
	return path.IsAbs(c.kubeconfig) && c.files.isDir(path.Dir(c.kubeconfig)) && c.files.isDir(c.dir)
}

// isMissing reports whether the kubelet will not find a file, given ckpt's error in looking it up. A vendor's kubelet may see a
// directory that ckpt does not, so a missing directory counts only on a node that has joined with kubeadm.
func (c *credentialReader) isMissing(file string, err error) bool {
	return input.IsAbsent(err) && (c.files.isDir(path.Dir(file)) || (c.usesKubeadm && c.hasJoined()))
}

// checkClient checks the kubeconfig and the client certificate. A kubelet that can bootstrap writes a new kubeconfig if it needs one.
func (c *credentialReader) checkClient() {
	if _, err := c.files.stat(c.bootstrap); c.bootstrap != "" && !input.IsAbsent(err) {
		c.checkClientCertificate(false /* isNeeded */)
		return
	}
	content, err := c.files.readFile(c.kubeconfig)
	var facts kubeconfigFacts
	switch {
	case err == nil:
		facts = examineKubeconfig(content, path.Dir(c.kubeconfig), c.bootstrap != "")
	case input.ReasonOf(err) == input.Directory:
		facts.isDamaged = true
	case input.IsAbsent(err) && c.hasJoined():
		c.found.MissingKubeconfig = secret.Path(c.kubeconfig)
	}

	// A kubeconfig that does not parse has no facts.files, so ckpt also searches its text for the rotated certificate. If the user
	// has a certificate, such a match is only a comment or an unused entry.
	rotated := c.pathOf(node.ClientCertificate)
	isRotated := func(file string) bool { return strings.HasSuffix(file, rotated) } // a longer path can lead there through a link
	needsRotated := slices.ContainsFunc(facts.files, isRotated) || (!facts.hasCertificate && bytes.Contains(content, []byte(rotated)))
	c.checkClientCertificate(needsRotated) // first, so that checkKubeconfig does not report the same file again
	c.checkKubeconfig(facts)
}

func (c *credentialReader) checkKubeconfig(facts kubeconfigFacts) {
	if c.refusesAsExpired(facts.expiry) { // first, so that Credentials.HasExpired finds the expiry beside other damage
		c.addBadFile(node.BadFile{Role: node.KubeconfigRole, Path: c.kubeconfig, Fault: node.FileExpired, Expiry: facts.expiry})
	}
	if facts.isDamaged {
		c.addBadFile(node.BadFile{Role: node.KubeconfigRole, Path: c.kubeconfig, Fault: node.FileDamaged})
	}
	for _, file := range facts.files {
		_, err := c.files.stat(file)
		isAbsent := c.isMissing(file, err) || input.ReasonOf(err) == input.BadPath // a pasted key can make a name too long
		hasOwnFault := path.Clean(file) == c.pathOf(node.ClientCertificate) && c.found.Faults[node.ClientCertificate] != ""
		switch {
		case !isAbsent, hasOwnFault:
		case c.mayName(file):
			c.addBadFile(node.BadFile{Role: node.InKubeconfigRole, Path: path.Clean(file), Fault: node.FileMissing})
		default:
			c.addBadFile(node.BadFile{Role: node.InKubeconfigRole, Path: secret.Hidden, Fault: node.FileMissing})
		}
	}
}

// mayName reports whether a path from the kubeconfig is safe to print and store. It is not if a key or a token may be pasted into it.
func (c *credentialReader) mayName(file string) bool {
	if file == c.found.BadFile(node.ClientCARole).Path { // the client CA file's own finding prints this path
		return true
	}
	return secret.IsPath(file) && secret.Text(file) == file && !secret.EndsLikeToken(file)
}

// checkClientCertificate checks the certificate that the kubelet rotates. isNeeded is set if the kubelet has no other credentials.
func (c *credentialReader) checkClientCertificate(isNeeded bool) {
	pair, err := c.read(node.ClientCertificate) // only once, because a rotation may replace the file
	switch expiry, loads := loadPair(pair, pair); {
	case input.IsAbsent(err) && isNeeded:
		c.addFault(node.ClientCertificate, node.FileMissing)
	case err != nil:
	case !loads:
		c.addFault(node.ClientCertificate, node.FileDamaged)
		c.found.OnlyStopsRotation = !isNeeded
	case isNeeded && c.refusesAsExpired(expiry):
		c.addFault(node.ClientCertificate, node.FileExpired)
		c.found.Expiry = expiry
	}
}

// refusesAsExpired reports whether the kubelet refuses a client certificate with this expiry. The kubelet checks the date only with
// --bootstrap-kubeconfig. A zero expiry is unknown.
func (c *credentialReader) refusesAsExpired(expiry time.Time) bool {
	return c.bootstrap != "" && !expiry.IsZero() && time.Now().After(expiry)
}

// checkClientCA checks the client CA file, which even a standalone kubelet loads.
func (c *credentialReader) checkClientCA(file string) {
	if !secret.IsAbsolutePath(file) {
		return
	}
	content, err := c.files.readFile(file)
	switch block, _ := pem.Decode(content); {
	case err == nil && block == nil:
		c.addBadFile(node.BadFile{Role: node.ClientCARole, Path: file, Fault: node.FileDamaged})
	case c.isMissing(file, err):
		c.addBadFile(node.BadFile{Role: node.ClientCARole, Path: file, Fault: node.FileMissing})
	}
}

// checkServingPairs checks both certificates that the kubelet can use for its HTTPS API.
func (c *credentialReader) checkServingPairs() {
	certificate, certificateErr := c.read(node.SelfSignedCertificate)
	key, keyErr := c.read(node.SelfSignedKey)
	switch _, loads := loadPair(certificate, key); {
	case certificateErr == nil && keyErr == nil && !loads:
		c.addFault(node.SelfSignedCertificate, node.FileDamaged)
	case certificateErr == nil && input.IsAbsent(keyErr):
		c.addFault(node.SelfSignedKey, node.FileMissing)
	case keyErr == nil && input.IsAbsent(certificateErr):
		c.addFault(node.SelfSignedCertificate, node.FileMissing)
	}

	pair, err := c.read(node.ServerCertificate)
	if _, loads := loadPair(pair, pair); err == nil && !loads {
		c.addFault(node.ServerCertificate, node.FileDamaged)
	}
}

func (c *credentialReader) read(file node.CredentialFile) ([]byte, error) {
	return c.files.readFile(c.pathOf(file))
}

func (c *credentialReader) pathOf(file node.CredentialFile) string {
	return path.Join(c.dir, string(file))
}

// addBadFile records a file only once, because a certificate and its key can share a file.
func (c *credentialReader) addBadFile(bad node.BadFile) {
	bad.Path = secret.Path(bad.Path)
	c.found.BadFiles = collections.AppendUnique(c.found.BadFiles, bad)
}

// addFault records a bad file in --cert-dir. The fields stay zero until then, so that the archive of a healthy node omits them.
func (c *credentialReader) addFault(file node.CredentialFile, fault node.FileFault) {
	if c.found.Faults == nil {
		c.found.Dir, c.found.Faults = secret.Path(c.dir), map[node.CredentialFile]node.FileFault{}
	}
	c.found.Faults[file] = fault
}

// loadPair reports whether a certificate and its key load, and when the certificate expires.
func loadPair(certificate, key []byte) (expiry time.Time, loads bool) {
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return time.Time{}, false
	}
	return pair.Leaf.NotAfter, true
}
