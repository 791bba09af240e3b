package repair

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/launch"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// maxPendingSize bounds the memory that a record takes once it is decoded. It leaves room for the UIDs of 25,000 pods.
const maxPendingSize = 1 << 20

// pending is the content of rewrite.Pending. It records that ckpt fix still has to start the kubelet.
type pending struct {
	// LastReady is when a kubelet last came up. If that time has changed, someone else has started the kubelet since, and ckpt no
	// longer has to.
	LastReady  time.Time `json:"lastReady"`
	Dependents []string  `json:"dependents,omitempty"`
	// Accepted are the risks of the start that the user has accepted.
	Accepted []assess.Risk `json:"accepted,omitempty"`
	// Undo is set while an undo is in progress. It has the hash of each restored file, by its path.
	Undo map[string]string `json:"undo,omitempty"`
	// Held is set if the undo has restored its files, and has left the kubelet stopped because the start needs consent.
	Held bool `json:"held,omitempty"`
}

// isWrittenUndo reports whether p, which may be nil, is from an undo that has restored all its files. At least one of
// those files must be in only.
func (p *pending) isWrittenUndo(dir *rewrite.Dir, only rewrite.Selection) bool {
	if p == nil || len(p.Undo) == 0 {
		return false
	}
	concernsFile := false
	for path, hash := range p.Undo {
		if !dir.HasContent(path, hash) {
			return false
		}
		concernsFile = concernsFile || only.Has(path)
	}
	return concernsFile
}

// readPending returns the record that an earlier run of ckpt fix left when it stopped the kubelet and did not get it up
// again. It returns nil if there is no valid record, or if a kubelet has come up since the record was written.
func readPending(kubelet rewrite.Kubelet) *pending {
	stateDir := &input.Reader{Root: kubelet.Dir, Limit: maxPendingSize}
	file, err := stateDir.ReadFile(rewrite.Pending, nil)
	if err != nil {
		return nil
	}
	var record pending
	if err := json.Unmarshal(file.Bytes, &record); err != nil {
		return nil
	}
	_, lastReady := kubelet.Ready()
	cameUpSince := !lastReady.IsZero() && !lastReady.Equal(record.LastReady)
	if cameUpSince {
		return nil
	}
	record.Dependents = slices.DeleteFunc(record.Dependents, func(name string) bool { return !launch.IsPlainUnitName(name) })
	return &record
}

// writePending records that this job has to start the kubelet, so that the next run does it if this one is killed.
func (j *Job) writePending() error {
	_, lastReady := j.kubelet().Ready() // readPending compares this time, to see whether a kubelet has come up since
	record := pending{LastReady: lastReady, Dependents: j.Steps.Dependents, Accepted: j.Plan.Accepted}
	if j.Plan.Scope == LastFix {
		record.Undo = map[string]string{}
		for _, f := range j.Plan.Files {
			record.Undo[f.Path] = rewrite.ContentHash(f.New)
		}
		if earlier := readPending(j.kubelet()); earlier != nil && len(j.Plan.Files) == 0 {
			record.Undo = earlier.Undo
		}
	}
	return j.storePending(record)
}

// endPendingUndo records that an undo has ended, even if the kubelet is still down. The next undo then takes back another fix,
// unless it accepts the risk of a start that was held back.
func (j *Job) endPendingUndo() {
	record := readPending(j.kubelet())
	if record == nil || record.Undo == nil {
		return
	}
	record.Held = j.Steps.StartIsHeld
	if !record.Held {
		record.Undo = nil
	}
	_ = j.storePending(*record) // after a failure, the next undo only tries the start again
}

func (j *Job) storePending(record pending) error {
	blob, err := json.Marshal(record)
	if err != nil {
		return err
	}
	store, err := filestore.Open(filestore.OS{}, j.kubelet().Dir)
	if err == nil {
		err = store.Write(rewrite.Pending, blob)
	}
	if _, isInTheWay := errors.AsType[*filestore.NotRegularError](err); isInTheWay {
		err = fmt.Errorf("%w; remove it, and repeat your ckpt command", err)
	}
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	return nil
}

// clearPending deletes the file that tells the next run of ckpt fix to start the kubelet. It ignores failures.
func (j *Job) clearPending() {
	if store, err := filestore.Open(filestore.OS{}, j.kubelet().Dir); err == nil {
		_ = store.Delete(rewrite.Pending) // a leftover file is ignored once the kubelet has started again
	}
}
