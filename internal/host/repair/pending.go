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

// readPending returns the record that an earlier run of ckpt fix left when it stopped the kubelet and did not get it up
// again. It returns nil if there is no valid record, or if a kubelet has come up since the record was written.
func (j *Job) readPending() *pending {
	stateDir := &input.Reader{Root: j.kubelet().Dir}
	file, err := stateDir.ReadFile(pendingFile, nil)
	if err != nil {
		return nil
	}
	var record pending
	if err := json.Unmarshal(file.Bytes, &record); err != nil {
		return nil
	}
	_, lastReady := j.kubelet().Ready()
	cameUpSince := !lastReady.IsZero() && !lastReady.Equal(record.LastReady)
	if cameUpSince {
		return nil
	}
	return &record
}

// writePending records that this job has to start the kubelet, so that the next run does it if this one is killed.
func (j *Job) writePending() error {
	_, lastReady := j.kubelet().Ready() // readPending compares this time, to see whether a kubelet has come up since
	blob, err := json.Marshal(pending{LastReady: lastReady, Dependents: j.Steps.Dependents})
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

// clearPending deletes the file that tells the next run of ckpt fix to start the kubelet. It ignores failures.
func (j *Job) clearPending() {
	if store, err := filestore.Open(filestore.OS{}, j.kubelet().Dir); err == nil {
		_ = store.Delete(pendingFile) // a leftover file is ignored once the kubelet has started again
	}
}
