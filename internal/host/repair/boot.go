package repair

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
)

// RunWithTimeout runs work for which a kubelet waits. It returns within the limit even if work hangs or panics.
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
		return fmt.Errorf("this takes longer than %v, and the kubelet waits: given up", limit)
	}
}

// checkUntouchedSinceBoot returns an error if pods may have run since the boot, so that the plan needs an operator:
// pods run now, or a planned file was written since then other than by a fix at boot. Otherwise it returns the writes
// that would undo those fixes.
func (j *Job) checkUntouchedSinceBoot() (reverts []rewrite.File, late error) {
	for _, f := range j.Plan.Files {
		if j.Plan.Busy != nil {
			return nil, j.Plan.Busy
		}
		// A clock that was wrong then makes an old file look new, which is the safe side.
		if info, err := os.Stat(f.Path); err == nil && info.ModTime().Before(j.Plan.Booted) {
			continue
		}
		healed, revert := j.openDir().HealedAtBoot(f.Path, f.Old)
		if !healed {
			return nil, fmt.Errorf("%s was written after the last boot", f.Path)
		}
		if revert != nil {
			reverts = append(reverts, *revert)
		}
	}
	return reverts, nil
}

// Revert puts back files that were healed earlier in this boot and do not fit any more, and plans
// again. The machine was still being set up then, so the originals may have assignments that
// were dropped without need.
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
