package host

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"path"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// readPrerequisites finds out whether swap or the kubelet's own credentials can keep the kubelet from starting. It leaves the
// settings of the configuration to package assess, because the caller may ask about other settings.
func (r *reader) readPrerequisites() {
	mayLackFiles := !r.snap.Live || r.snap.SOS || (r.opts.Archive != nil && !r.snap.Collected)
	if mayLackFiles || !r.knowsAllFlags() {
		return
	}
	swapIsOn := recordOrReplay(r, &r.facts.SwapIsOn, func() bool { return hasSwap(r.files) && !r.unmaskedLaunch.RunsSwapoff })
	credentials := recordOrReplay(r, &r.facts.Credentials, func() node.Credentials {
		return readCredentials(r.files, r.unmaskedLaunch.Args.Strings())
	})
	// The caller's flags may be only some of the kubelet's. An archive has the facts all the same, for later questions.
	if r.opts.Flags == nil && r.opts.Only == "" {
		r.snap.SwapIsOn, r.snap.Credentials = swapIsOn, credentials
	}
}

// knowsAllFlags reports whether ckpt has found the kubelet's whole command line on the node.
func (r *reader) knowsAllFlags() bool {
	found := r.facts.Launch
	addsOwnFlags := slices.Contains([]string{"k3s", "RKE2", "k0s"}, found.Distribution)
	return found.Origin != node.Presumed && !found.Gaps.Has(gap.Config) && !found.LacksExtraArgs() && !addsOwnFlags
}

// hasSwap reports whether /proc/swaps has a line below its heading.
func hasSwap(files nodeFiles) bool {
	swaps, _ := files.readFile("/proc/swaps")
	return bytes.Contains(bytes.TrimSpace(swaps), []byte("\n"))
}

// defaultCertDir does not move with --root-dir.
const defaultCertDir = node.StateDir + "/pki"

// readCredentials checks the kubeconfig and the certificates of a kubelet with these arguments. It reports nothing about a file that
// it may not read.
func readCredentials(files nodeFiles, args []string) (found node.Credentials) {
	dir, _ := config.LastValue(args, "cert-dir")
	dir = cmp.Or(dir, defaultCertDir)
	kubeconfig, _ := config.LastValue(args, "kubeconfig")
	bootstrap, _ := config.LastValue(args, "bootstrap-kubeconfig")
	isRelative := func(file string) bool { return file != "" && !path.IsAbs(file) }
	if slices.ContainsFunc([]string{dir, kubeconfig, bootstrap}, isRelative) { // such a path depends on the working directory
		return found
	}
	read := func(file node.CredentialFile) ([]byte, error) { return files.readFile(path.Join(dir, string(file))) }
	faults := map[node.CredentialFile]node.CredentialFault{}

	if kubeconfig != "" { // a standalone kubelet has no client
		_, err := files.stat(bootstrap)
		canBootstrap := bootstrap != "" && !input.IsAbsent(err)
		content, err := files.readFile(kubeconfig)
		hasJoined := files.isDir(path.Dir(kubeconfig)) && files.isDir(dir)
		if input.IsAbsent(err) && hasJoined && !canBootstrap {
			found.MissingKubeconfig = secret.Path(kubeconfig)
		}
		isInKubeconfig := bytes.Contains(content, []byte(path.Join(dir, string(node.ClientCertificate))))
		isNeeded := isInKubeconfig && !canBootstrap
		pair, err := read(node.ClientCertificate) // only once, because a rotation may replace the file
		switch expiry, loads := loadPair(pair, pair); {
		case input.IsAbsent(err) && isNeeded:
			faults[node.ClientCertificate] = node.CredentialMissing
		case err != nil:
		case !loads:
			faults[node.ClientCertificate], found.OnlyStopsRotation = node.CredentialDamaged, !isNeeded
		case time.Now().After(expiry) && isNeeded && bootstrap != "": // without the flag, the kubelet does not check the date
			faults[node.ClientCertificate], found.Expiry = node.CredentialExpired, expiry
		}
	}

	certificate, certificateErr := read(node.SelfSignedCertificate)
	key, keyErr := read(node.SelfSignedKey)
	switch _, loads := loadPair(certificate, key); {
	case certificateErr == nil && keyErr == nil && !loads:
		faults[node.SelfSignedCertificate] = node.CredentialDamaged
	case certificateErr == nil && input.IsAbsent(keyErr):
		faults[node.SelfSignedKey] = node.CredentialMissing
	case keyErr == nil && input.IsAbsent(certificateErr):
		faults[node.SelfSignedCertificate] = node.CredentialMissing
	}

	pair, err := read(node.ServerCertificate)
	if _, loads := loadPair(pair, pair); err == nil && !loads {
		faults[node.ServerCertificate] = node.CredentialDamaged
	}

	if len(faults) > 0 {
		found.Dir, found.Faults = secret.Path(dir), faults
	}
	return found
}

// loadPair reports whether a certificate and its key load, and when the certificate expires.
func loadPair(certificate, key []byte) (expiry time.Time, loads bool) {
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return time.Time{}, false
	}
	return pair.Leaf.NotAfter, true
}
