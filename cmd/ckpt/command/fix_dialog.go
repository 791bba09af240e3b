package command

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// carryOut shows the plan, asks, has it applied, and shows the result.
func (o *fixOptions) carryOut(cmd *cobra.Command, env Env, job *repair.Job) error {
	ctx, out, show, text := cmd.Context(), cmd.OutOrStdout(), o.display.options(env), o.output == "text"
	show.Asked.Release = strings.Join(o.releases, ",")
	failed := job.Prepare(ctx)
	if text {
		if err := report.WritePlan(out, o.view(job, nil), show); err != nil {
			return undecided(err)
		}
	}
	switch {
	case failed != nil || !job.Needed() || o.dryRun || o.yes:
	case !env.Interactive || !text:
		if job.Plan.Refused = true; text {
			fmt.Fprintln(out, "Nothing has been changed yet. To do it:", again(cmd))
		}
	default:
		job.Plan.Refused = !confirmed(cmd)
		if ctx.Err() != nil {
			return &exitError{exitInterrupted, errors.New("interrupted; nothing was changed")}
		}
		if job.Plan.Refused {
			fmt.Fprintln(out, "Nothing was changed.")
		}
		failed = job.Recheck(ctx)
	}
	if failed == nil && job.Needed() && !o.dryRun {
		defer repair.HoldSignals()()
		done := showWaiting(env, job)
		if failed = job.Apply(ctx); job.Applied.Written || job.Applied.Begun {
			toJournal(env, o.view(job, failed)) // first, since the terminal may be gone
		}
		done()
	}

	result, write := o.view(job, failed), report.WriteFixJSON
	if text {
		if write = report.WriteFixed; job.Applied.Replanned {
			note(cmd, "the node has changed, and so has the plan")
			_ = report.WritePlan(out, result, show) // the next output fails as well
		}
	}
	if err := write(out, result, show); err != nil {
		return undecided(errors.Join(failed, err))
	}
	var start *repair.StartError
	switch {
	case errors.Is(failed, context.Canceled) && ctx.Err() != nil:
		return ctx.Err()
	case failed != nil && o.dryRun, errors.As(failed, &start) && !start.TimedOut && (result.Written || len(job.Plan.Files) == 0):
		return &exitError{exitBad, failed}
	case failed != nil:
		return undecided(failed)
	case result.Undo && result.Written && cmd.Flags().NArg() == 0 && text:
		if now, err := job.Replan(ctx); err == nil { // it may well be broken again
			return undecided(report.WriteNode(out, report.Text, report.AnswerOf(now.Assessment.Before), show))
		}
	}
	return exit(int(result.Outcome()))
}

// view is a job as package report prints it.
func (o *fixOptions) view(job *repair.Job, failed error) report.Fix {
	plan, steps := job.Plan, job.Steps
	f := report.Fix{Assessment: plan.Assessment, Undo: o.undo, DryRun: o.dryRun, Refused: plan.Refused, Unlogged: plan.Unlogged,
		Stop: steps.Stop, Start: steps.Start, Down: steps.Down, Resume: steps.Resume, Written: job.Applied.Written, Err: failed,
		Active: job.Applied.Seen >= repair.Active, Running: job.Applied.Seen == repair.Running}
	if job.Service != nil {
		f.Services, f.StartCommand = append([]string{job.Service.Name()}, steps.Dependents...), job.StartCommand()
	}
	if steps.Obstacle != nil {
		f.Obstacle, f.Remedy = steps.Obstacle.Reason, steps.Obstacle.Remedy
	}
	for _, item := range plan.Items {
		f.Files = append(f.Files, report.Fixed{Change: item.Change, Path: item.Path, Left: item.Left, Backup: job.Backup(item.Path)})
	}
	return f
}

// showWaiting shows on a terminal what a job waits for. It writes from a goroutine of its own,
// so that a stalled terminal does not keep the kubelet stopped.
func showWaiting(env Env, job *repair.Job) (done func()) {
	line := newProgress(env.Stderr, env.Getenv, "", nil)
	if line == nil {
		return func() {}
	}
	var what atomic.Pointer[string]
	job.Progress = func(text string) { what.Store(&text) }
	var writer sync.WaitGroup
	end := make(chan struct{})
	writer.Go(func() {
		defer line.clear()
		for {
			select {
			case <-end:
				return
			case <-time.After(progressEvery):
				if text := what.Load(); text != nil {
					line.shown = true
					fmt.Fprintf(line.w, "\rwaiting for %s (%.0f s)\x1b[K", termtext.SanitizeLines(*text), time.Since(line.start).Seconds())
				}
			}
		}
	})
	return func() { close(end); writer.Wait() }
}

// toJournal records what was changed, on what evidence, and how it ended.
func toJournal(env Env, f report.Fix) {
	if env.Journal == nil {
		return
	}
	var text strings.Builder
	_ = errors.Join(report.WritePlan(&text, f, report.Options{}), report.WriteFixed(&text, f, report.Options{})) // a Builder takes all
	if f.Err != nil {
		text.WriteString(termtext.SanitizeLines(f.Err.Error()))
	}
	for line := range strings.Lines(text.String()) {
		env.Journal(strings.TrimSuffix(line, "\n"))
	}
}

// again is the command as it was given, with --yes.
func again(cmd *cobra.Command) string {
	return "sudo ckpt fix" + arguments(cmd, cmd.Flags().Args()) + " --yes"
}

// withSudo is the command as it was given, for these paths and as root.
func withSudo(cmd *cobra.Command, paths ...string) string {
	return "sudo ckpt " + cmd.Name() + arguments(cmd, paths)
}

// arguments are the flags that were given, except --yes, and paths, with a space before each.
func arguments(cmd *cobra.Command, paths []string) string {
	words := []string{""}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		value := f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}
		switch {
		case f.Name == "yes":
		case f.Value.Type() == "stringArray": // which does not split at commas
			for _, one := range f.Value.(pflag.SliceValue).GetSlice() {
				words = append(words, "--"+f.Name, termtext.ShellWord(one))
			}
		case f.NoOptDefVal == "":
			words = append(words, "--"+f.Name, termtext.ShellWord(value))
		case value == f.NoOptDefVal:
			words = append(words, "--"+f.Name)
		default:
			words = append(words, "--"+f.Name+"="+termtext.ShellWord(value))
		}
	})
	for _, path := range paths {
		words = append(words, termtext.ShellPath(path))
	}
	return strings.Join(words, " ")
}

// confirmed asks a person.
func confirmed(cmd *cobra.Command) bool {
	fmt.Fprint(cmd.OutOrStdout(), "Continue? [y/N] ")
	answer, err := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
	if err != nil { // Ctrl-D leaves the cursor after the question
		fmt.Fprintln(cmd.OutOrStdout())
	}
	return slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer)))
}
