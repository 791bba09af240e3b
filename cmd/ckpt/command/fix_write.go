package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/rewrite"
)

// write replaces the files while the kubelet is stopped. What has begun is ended, also
// after an interrupt: a node is not left without its kubelet.
func (o *fixOptions) write(cmd *cobra.Command, env Env, told *fix, unit *rewrite.Unit) (err error) {
	if err := cmd.Context().Err(); err != nil {
		return err
	}
	if told.Stop {
		if err := unit.Stop(context.WithoutCancel(cmd.Context())); err != nil {
			return err
		}
	}
	if told.Start {
		defer func() { err = errors.Join(err, o.restart(cmd, env, told, unit)) }()
	}
	waits := sync.OnceFunc(func() { note(cmd, "waiting to see that no kubelet is started again") })
	for _, f := range told.files {
		if err := rewrite.Stopped(cmd.Context(), f.Path, waits); err != nil {
			return fmt.Errorf("%w; nothing was written", err)
		}
	}
	if told.Assessment != nil && told.Assessment.Before.Snapshot.Running.Known() {
		if err := o.renew(cmd, env, told); err != nil {
			return err
		}
	}
	if err := rewrite.Open(told.dir).Replace(told.files); err != nil {
		return err
	}
	for _, f := range told.files {
		blob, err := os.ReadFile(f.Path)
		if gone := errors.Is(err, fs.ErrNotExist); gone != (f.New == nil) || err != nil && !gone || !bytes.Equal(blob, f.New) {
			return fmt.Errorf("%q does not hold what was written: something else writes it too", f.Path)
		}
		for i := range told.Files {
			if told.Files[i].Path == f.Path {
				told.Files[i].Backup = f.Backup
			}
		}
	}
	told.Written = true
	return nil
}

// replan plans for the node as it is now; nil: that fails.
func (o *fixOptions) replan(cmd *cobra.Command, env Env) *fix {
	var now fix
	if o.planNode(cmd, env, &now) != nil {
		return nil
	}
	return &now
}

// same reports whether another plan does and costs what was agreed to.
func (f *fix) same(now *fix) bool {
	return now != nil && !now.Refused && slices.EqualFunc(now.files, f.files, func(a, b rewrite.File) bool {
		return a.Path == b.Path && a.Why == b.Why && reflect.DeepEqual(a.Cost, b.Cost)
	})
}

// renew brings a plan up to date once the kubelet has stopped: until then, containers come
// and go. A plan that has changed is shown, and carried out if it costs nothing.
func (o *fixOptions) renew(cmd *cobra.Command, env Env, told *fix) error {
	now := o.replan(cmd, env)
	if !told.same(now) {
		if now == nil || now.Refused || len(now.files) == 0 || now.Assessment.Plan.Lossy() {
			return errChanged
		}
		if note(cmd, "the node has changed, and so has the plan"); o.output == "text" {
			_ = report.WritePlan(cmd.OutOrStdout(), now.Fix, o.display.options(env)) // the next output fails as well
		}
	}
	told.Assessment, told.Files, told.files = now.Assessment, now.Files, now.files
	return nil
}

var errChanged = errors.New("the node has changed since the plan was made; nothing was written: run ckpt fix again")

// restart starts the kubelet, unless pods then lose something that no plan has named.
func (o *fixOptions) restart(cmd *cobra.Command, env Env, told *fix, unit *rewrite.Unit) error {
	if !told.Written || told.Assessment == nil {
		if now := o.replan(cmd, env); now != nil {
			if t := now.Assessment.Before.Main; t.Outcome == assess.Bad && !t.Stops {
				return fmt.Errorf("the kubelet was left stopped: it%s Do what ckpt verify says, then: sudo systemctl start kubelet", t.Sentence)
			}
		}
	}
	return unit.Start(context.WithoutCancel(cmd.Context()))
}
