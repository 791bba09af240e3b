package node

import "time"

// Credentials says what is wrong with the files by which the kubelet and its clients prove their identity. It has none of their content.
// The zero value means that nothing is wrong, or that the files were not checked.
type Credentials struct {
	// Dir is the kubelet's --cert-dir.
	Dir string
	// Faults has an entry for each bad file in Dir. A self-signed pair that does not load is listed under SelfSignedCertificate.
	Faults map[CredentialFile]FileFault
	// Expiry is when the client certificate in Dir expired, or zero.
	Expiry time.Time
	// OnlyStopsRotation is set if the client certificate is damaged, but the kubelet has other credentials. The damage then
	// stops only a kubelet that rotates its certificate.
	OnlyStopsRotation bool
	// MissingKubeconfig is the path of the kubeconfig if the kubelet needs that file and it does not exist.
	MissingKubeconfig string
	// BadFiles has a damaged or expired kubeconfig, the missing files that the kubeconfig names, and an unusable client CA file.
	// A kubeconfig with both faults is listed twice, first as expired. All missing files whose paths may contain a secret share
	// one entry, whose Path is secret.Hidden.
	BadFiles []BadFile
}

// BadFile returns the first bad file with this role, or the zero value if there is none.
func (c Credentials) BadFile(role FileRole) BadFile {
	for _, bad := range c.BadFiles {
		if bad.Role == role {
			return bad
		}
	}
	return BadFile{}
}

// HasExpired reports whether the client certificate in Dir, or the one within the kubeconfig, has expired.
func (c Credentials) HasExpired() bool {
	return c.Faults[ClientCertificate] == FileExpired || c.BadFile(KubeconfigRole).Fault == FileExpired
}

// DefaultCertDir is the default of --cert-dir. It does not move with --root-dir.
const DefaultCertDir = StateDir + "/pki"

// CredentialFile is the name of a file that the kubelet writes to its --cert-dir.
type CredentialFile string

// The files. ckpt collect stores these values.
const (
	ClientCertificate     CredentialFile = "kubelet-client-current.pem"
	ServerCertificate     CredentialFile = "kubelet-server-current.pem"
	SelfSignedCertificate CredentialFile = "kubelet.crt"
	SelfSignedKey         CredentialFile = "kubelet.key"
)
