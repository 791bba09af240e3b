package node

import (
	"path"

	"github.com/kubeckpt/ckpt/internal/node/config"
)

// UserNamespaces describes the user IDs of pods with hostUsers: false, and the range from which the kubelet takes them.
type UserNamespaces struct {
	// Lengths has the number of IDs of each pod, by UID. It is DamagedRecord if the pod's record is not valid.
	Lengths map[string]uint32
	// FirstIDs has the first ID of each pod on the host, by UID. Older archives lack it.
	FirstIDs map[string]uint32
	// Range is the range that /etc/subuid gives the kubelet, or nil if the kubelet uses its default range.
	Range *config.IDRange
	// BadFiles has /etc/subuid and /etc/subgid if they do not give the user kubelet one range. Range is then nil.
	BadFiles []BadFile
	// Unread is the path of a record or directory that ckpt could not read, or "".
	Unread string
}

// DamagedRecord takes the place of the length of a damaged record. ckpt collect stores this value.
const DamagedRecord = 0

// UserNamespaceRecord returns the path of a pod's record within the kubelet's directory.
func UserNamespaceRecord(uid string) string { return path.Join("pods", uid, "userns") }
