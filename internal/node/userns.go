package node

import "path"

// UserNamespaces is what the kubelet has recorded about the IDs of pods with hostUsers: false.
type UserNamespaces struct {
	// Lengths has the number of IDs of each pod, by UID. It is DamagedRecord if the pod's record is not valid.
	Lengths map[string]uint32
	// Unread is the path of a record or directory that ckpt could not read, or "".
	Unread string
}

// DamagedRecord takes the place of the length of a damaged record. ckpt collect stores this value.
const DamagedRecord = 0

// UserNamespaceRecord returns the path of a pod's record within the kubelet's directory.
func UserNamespaceRecord(uid string) string { return path.Join("pods", uid, "userns") }
