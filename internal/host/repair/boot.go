package repair

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
)

// RunWithTimeout runs work and returns its error. If work panics or takes longer than limit, it returns an error
// without waiting further, since a kubelet's start may be waiting for this process.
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

// checkUntouchedSinceBoot decides whether ckpt fix --boot may write the plan's files unattended. It fails if pods may
// be running, or if anything but an earlier fix at boot has written one of the files since the boot. Otherwise it
// returns the writes that would undo those earlier fixes.
func (j *Job) checkUntouchedSinceBoot() (reverts []rewrite.File, err error) {
	for _, f := range j.Plan.Files {
		if j.Plan.Busy != nil {
			return nil, j.Plan.Busy
		}
		// If the clock was wrong, an old file can look new. That errs on the safe side.
		if info, err := os.Stat(f.Path); err == nil && info.ModTime().Before(j.Plan.Booted) {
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

// Revert undoes the fixes that ckpt fix --boot made earlier in this boot to files that now need a fix again, and then
// makes a new plan. The machine was still being set up at that time, so those fixes may have dropped assignments
// without need. It returns the files that it has put back.
func (j *Job) Revert(ctx context.Context) ([]rewrite.File, error) {
	reverts, _ := j.checkUntouchedSinceBoot() // Prepare reports why there are none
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
