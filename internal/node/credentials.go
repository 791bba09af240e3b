package node

import "time"

// Credentials says what is wrong with the files by which the kubelet proves its identity. It has none of their content. The zero
// value means that nothing is wrong, or that the files were not checked.
type Credentials struct {
	// Dir is the kubelet's --cert-dir.
	Dir string
	// Faults has an entry for each bad file in Dir. A self-signed pair that does not load is listed under SelfSignedCertificate.
	Faults map[CredentialFile]CredentialFault
	// Expiry is when the client certificate expired, or zero.
	Expiry time.Time
	// OnlyStopsRotation is set if the client certificate is damaged, but the kubelet has other credentials. The damage then
	// stops only a kubelet that rotates its certificate.
	OnlyStopsRotation bool
	// MissingKubeconfig is the path of the kubeconfig if the kubelet needs that file and it does not exist.
	MissingKubeconfig string
}

// CredentialFile is the name of a file that the kubelet writes to its --cert-dir.
type CredentialFile string

// The files. ckpt collect stores these values.
const (
	ClientCertificate     CredentialFile = "kubelet-client-current.pem"
	ServerCertificate     CredentialFile = "kubelet-server-current.pem"
	SelfSignedCertificate CredentialFile = "kubelet.crt"
	SelfSignedKey         CredentialFile = "kubelet.key"
)

// CredentialFault says why the kubelet cannot use a CredentialFile.
type CredentialFault string

// The faults. ckpt collect stores these values.
const (
	CredentialDamaged CredentialFault = "damaged"
	CredentialMissing CredentialFault = "missing"
	CredentialExpired CredentialFault = "expired"
)
