package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// bootLimit is how long a kubelet waits for ckpt fix --boot. Only a test changes it.
var bootLimit = 30 * time.Second

// beforeStart is ckpt fix --boot. Whatever happens, the kubelet is not kept from starting:
// this ends in time, and without an error.
func (o *fixOptions) beforeStart(cmd *cobra.Command, env Env) {
	done := make(chan error, 1)
	go func() {
		defer func() {
			if bug := recover(); bug != nil {
				done <- fmt.Errorf("a bug in ckpt: %v", bug)
			}
		}()
		done <- o.heal(cmd, env)
	}()
	select {
	case err := <-done:
		if exit := (*exitError)(nil); err != nil && !(errors.As(err, &exit) && exit.err == nil) {
			note(cmd, err.Error())
		}
	case <-time.After(bootLimit):
		note(cmd, fmt.Sprintf("this takes longer than %v, and the kubelet waits: given up", bootLimit))
	}
}

func (o *fixOptions) heal(cmd *cobra.Command, env Env) error {
	o.yes = true
	told := fix{Fix: report.Fix{DryRun: o.dryRun}}
	ctx := cmd.Context()
	search, cancel := context.WithTimeout(ctx, bootLimit/2) // for what happened to a file
	defer cancel()
	cmd.SetContext(search)
	if err := o.planNode(cmd, env, &told); err != nil {
		return err
	}
	cmd.SetContext(ctx)
	if len(told.files) == 0 {
		return o.carryOut(cmd, env, &told)
	}
	late, plan := told.late(), told.Assessment.Plan
	told.Refused = late != nil || plan.Lossy() || !plan.After.Starts
	err := o.carryOut(cmd, env, &told)
	if late != nil {
		err = fmt.Errorf("nothing was changed: %w", late)
	}
	return err
}

// late says why pods may have run since the machine was started; nil: none has.
func (f *fix) late() error {
	n := f.Assessment.Before.Snapshot
	if g := n.Gaps.Find(gap.Pods); g != nil {
		return g.Err
	}
	if g := n.Gaps.Find(gap.Cgroups); g != nil {
		return fmt.Errorf("whether pods run is unknown: %w", g.Err)
	}
	if !n.Running.Idle() {
		return errors.New("pods are running")
	}
	for _, file := range f.files {
		// A clock that was wrong then makes an old file look new, which is the safe side.
		if info, err := os.Stat(file.Path); err != nil || !info.ModTime().Before(n.Booted) {
			return fmt.Errorf("%s was written after the last boot", file.Path)
		}
	}
	return nil
}
