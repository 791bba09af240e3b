package host

import (
	"encoding/json"
	"path"
	"slices"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// readUserNamespaces reads the record in each pod's directory, as a starting kubelet does.
func (r *reader) readUserNamespaces() (found node.UserNamespaces) {
	found.Lengths = map[string]uint32{}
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
		case err != nil:
			found.Unread = secret.Path(file)
		default:
			found.Lengths[uid] = lengthOfUserNamespace(record)
		}
	}
	if len(found.Lengths) == 0 {
		found.Lengths = nil // so that ckpt collect omits the fact
	}
	return found
}

// lengthOfUserNamespace returns the number of IDs in a pod's record, or node.DamagedRecord if the record is not valid.
func lengthOfUserNamespace(record []byte) uint32 {
	type mapping struct{ HostID, ContainerID, Length uint32 }
	var ids struct{ UIDMappings, GIDMappings []mapping }
	err := json.Unmarshal(record, &ids)
	if err != nil || len(ids.UIDMappings) != 1 || !slices.Equal(ids.UIDMappings, ids.GIDMappings) || ids.UIDMappings[0].ContainerID != 0 {
		return node.DamagedRecord
	}
	return ids.UIDMappings[0].Length
}
