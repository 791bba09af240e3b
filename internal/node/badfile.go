package node

import "time"

// BadFile is a file that the kubelet reads at its start, and cannot use. It has none of the file's content.
type BadFile struct {
	Role  FileRole
	Path  string
	Fault FileFault
	// Expiry is when the certificate in the file expired, or zero.
	Expiry time.Time
}

// FileRole says what the kubelet needs a BadFile for.
type FileRole string

// The roles. ckpt collect stores these values.
const (
	KubeconfigRole     FileRole = "kubeconfig"
	ClientCARole       FileRole = "client-ca"
	InKubeconfigRole   FileRole = "in-kubeconfig"   // an authority, certificate or key that the kubeconfig names
	SubordinateIDsRole FileRole = "subordinate-ids" // /etc/subuid or /etc/subgid
)

// FileFault says why the kubelet cannot use a file.
type FileFault string

// The faults. ckpt collect stores these values.
const (
	FileDamaged FileFault = "damaged"
	FileMissing FileFault = "missing"
	FileExpired FileFault = "expired"

	// These faults are about the user kubelet in /etc/subuid and /etc/subgid.
	NoRange       FileFault = "no-range"
	SeveralRanges FileFault = "several-ranges"
	OtherRange    FileFault = "other-range" // /etc/subgid differs from /etc/subuid
)
