package repair

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// RunWithTimeout runs work in a goroutine and returns its error. A panic in work becomes an error. If work takes longer than
// limit, RunWithTimeout abandons it and returns an error, because the kubelet's start may be waiting for this process.
func RunWithTimeout(limit time.Duration, work func() error) error {
	done := make(chan error, 1)
	go func() {
		var err error
		defer func() { done <- err }()
		defer recoverTo(&err)
		err = work()
	}()
	select {
	case err := <-done:
		return err
	case <-time.After(limit):
		return fmt.Errorf("gave up after %v, because the kubelet waits for ckpt to finish", limit)
	}
}

// checkUntouchedSinceBoot returns an error unless ckpt fix --boot may write the plan's files without asking anyone. That is safe
// only while the files describe pods from before the boot, which no longer run. So no pod may be running, and each file must
// date from before the boot. A file that an earlier ckpt fix --boot has written since then is accepted too.
//
// reverts are the writes that would undo those earlier fixes; see Revert.
func (j *Job) checkUntouchedSinceBoot() (reverts []rewrite.File, err error) {
	if len(j.Plan.Files) == 0 {
		return nil, nil
	}
	if j.Plan.Busy != nil { // pods may be running
		return nil, j.Plan.Busy
	}
	for _, f := range j.Plan.Files {
		// At boot, the device file is only ever restored. That is safe at any age, and must not hold up the other files.
		if filepath.Base(f.Path) == startup.DeviceCheckpoint {
			continue
		}
		// A file from the future is old too: a machine whose clock has no battery boots in the past after a power cut.
		if info, err := os.Stat(f.Path); err == nil && (info.ModTime().Before(j.Plan.Booted) || info.ModTime().After(time.Now())) {
			continue
		}
		fixed, revert := j.openDir().FixedAtBoot(f.Path, f.Old)
		if !fixed {
			return nil, fmt.Errorf("%s was written after the last boot", f.Path)
		}
		if revert != nil {
			reverts = append(reverts, *revert)
		}
	}
	return reverts, nil
}

// Revert handles a file that ckpt fix --boot has already fixed during this boot, and that needs a fix again. The earlier fix
// ran while the machine was still being set up, so it may have dropped assignments without need. Revert restores the original
// content of each such file, and replaces j.Plan with a new plan. It returns the files that it has restored.
func (j *Job) Revert(ctx context.Context) ([]rewrite.File, error) {
	reverts, _ := j.checkUntouchedSinceBoot() // Prepare makes the same check later, and reports the error
	if len(reverts) == 0 || j.Plan.Refused() {
		return nil, nil
	}
	undo := *j
	undo.Plan = Plan{Scope: LastFix, Dir: j.Plan.Dir, Files: reverts}
	err := undo.Apply(ctx)
	if err != nil {
		return nil, err
	}
	j.Plan, err = j.Replan(ctx)
	return reverts, err
}
