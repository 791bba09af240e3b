package host

import (
	"encoding/json"
	"path"
	"slices"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// readUserNamespaces reads the record in each pod's directory, as a starting kubelet does.
func (r *reader) readUserNamespaces() (found node.UserNamespaces) {
	dir := path.Join(r.snap.Dir, "pods")
	uids, err := r.files.names(dir)
	if err != nil && !input.IsAbsent(err) {
		found.Unread = secret.Path(dir)
	}
	for _, uid := range uids {
		file := path.Join(r.snap.Dir, node.UserNamespaceRecord(uid))
		record, err := r.files.readFile(file)
		switch {
		case input.IsAbsent(err), err == nil && len(record) == 0: // the kubelet takes an empty file for no record
		case err != nil, !secret.IsID(uid): // such a name must not get into an archive or a command
			found.Unread = secret.Path(file)
		case found.Lengths == nil:
			found.Lengths = map[string]uint32{uid: lengthOfUserNamespace(record)}
		default:
			found.Lengths[uid] = lengthOfUserNamespace(record)
		}
	}
	return found
}

// lengthOfUserNamespace returns the number of IDs in a pod's record, or node.DamagedRecord if no kubelet accepts the record.
func lengthOfUserNamespace(record []byte) uint32 {
	type mapping struct{ HostID, ContainerID, Length uint32 }
	var ids struct{ UIDMappings, GIDMappings []mapping }
	if json.Unmarshal(record, &ids) != nil || len(ids.UIDMappings) != 1 || !slices.Equal(ids.UIDMappings, ids.GIDMappings) {
		return node.DamagedRecord
	}
	only := ids.UIDMappings[0]
	if only.ContainerID != 0 || only.Length%config.IDBlock != 0 {
		return node.DamagedRecord
	}
	return only.Length
}
