package repair

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/host/input"
)

// pendingFile exists next to the state files from just before ckpt stops the kubelet until the kubelet is up again. It distinguishes
// a kubelet that ckpt has stopped from one that an operator wants stopped.
const pendingFile = "ckpt-fix.pending"

// pending is the content of pendingFile. It records that ckpt fix still has to start the kubelet.
type pending struct {
	// LastReady is when a kubelet last came up. If that time has changed, someone else has started the kubelet since, and ckpt no
	// longer has to.
	LastReady  time.Time `json:"lastReady"`
	Dependents []string  `json:"dependents,omitempty"`
}

// readPending returns the record of an earlier run that stopped the kubelet and did not get it up again. It returns nil
// if there is none, or if a kubelet has come up since.
func (j *Job) readPending() *pending {
	var p pending
	file, err := (&input.Reader{Root: j.kubelet().Dir}).ReadFile(pendingFile, nil)
	if err != nil || json.Unmarshal(file.Bytes, &p) != nil {
		return nil
	}
	if _, ready := j.kubelet().Ready(); !ready.IsZero() && !ready.Equal(p.LastReady) {
		return nil
	}
	return &p
}

// writePending records that this job has to start the kubelet, so that the next run does it if this one is killed.
func (j *Job) writePending() error {
	_, ready := j.kubelet().Ready()
	blob, err := json.Marshal(pending{LastReady: ready, Dependents: j.Steps.Dependents})
	if err != nil {
		return err
	}
	store, err := filestore.Open(filestore.OS{}, j.kubelet().Dir)
	if err == nil {
		err = store.Write(pendingFile, blob)
	}
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	return nil
}

// clearPending deletes pendingFile, and ignores failures.
func (j *Job) clearPending() {
	if store, err := filestore.Open(filestore.OS{}, j.kubelet().Dir); err == nil {
		_ = store.Delete(pendingFile) // a leftover file is ignored once the kubelet has started again
	}
}
