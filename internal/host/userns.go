package host

import (
	"encoding/json"
	"path"
	"slices"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// readUserNamespaces reads the kubelet's range of IDs and the record in each pod's directory, as a starting kubelet does.
func (r *reader) readUserNamespaces() (found node.UserNamespaces) {
	found.Lengths, found.FirstIDs = map[string]uint32{}, map[string]uint32{}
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
			found.FirstIDs[uid], found.Lengths[uid] = parseUserNamespace(record)
		}
	}
	if len(found.Lengths) == 0 {
		found.Lengths, found.FirstIDs = nil, nil // so that ckpt collect omits the fact
	}
	found.Range, found.BadFiles = readIDRange(r.files)
	return found
}

// parseUserNamespace returns the first ID and the number of IDs in a pod's record. The number is node.DamagedRecord if the record is
// not valid.
func parseUserNamespace(record []byte) (first, length uint32) {
	type mapping struct{ HostID, ContainerID, Length uint32 }
	var ids struct{ UIDMappings, GIDMappings []mapping }
	err := json.Unmarshal(record, &ids)
	if err != nil || len(ids.UIDMappings) != 1 || !slices.Equal(ids.UIDMappings, ids.GIDMappings) || ids.UIDMappings[0].ContainerID != 0 {
		return 0, node.DamagedRecord
	}
	return ids.UIDMappings[0].HostID, ids.UIDMappings[0].Length
}
