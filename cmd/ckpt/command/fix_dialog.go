package command

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// confirmAndApply shows the plan, asks for confirmation unless --yes is given, applies the job, and shows the result.
// Where it cannot ask, with JSON output or without a terminal, the job is refused as not confirmed. A dry run neither
// asks nor applies.
func (o *fixOptions) confirmAndApply(cmd *cobra.Command, job *repair.Job) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	asText := o.output == "text"
	show := o.reportOptions()
	show.Asked.Release = strings.Join(o.releases, ",")
	jobErr := job.Prepare(ctx)
	if asText {
		if err := report.WritePlan(out, o.reportOfJob(job, nil), show); err != nil {
			return asUndecided(err)
		}
	}
	keyboard, closeKeyboard := o.openKeyboard(cmd)
	defer closeKeyboard()
	switch {
	case jobErr != nil || !job.Needed() || o.dryRun || o.yes: // nothing to ask
	case !asText:
		job.Plan.Refusal = repair.NotConfirmed
	case keyboard == nil:
		job.Plan.Refusal = repair.NotConfirmed
		fmt.Fprintln(out, "Nothing has been changed yet. To make these changes, run:", termtext.Sanitize(o.commandWithYes(cmd, job.Plan)))
	default:
		confirmed := askToContinue(cmd, keyboard)
		if ctx.Err() != nil {
			return &exitError{exitInterrupted, errors.New("interrupted; nothing was changed")}
		}
		if !confirmed {
			job.Plan.Refusal = repair.NotConfirmed
			fmt.Fprintln(out, nothingChanged)
		}
		jobErr = job.Recheck(ctx)
	}
	if jobErr == nil && job.Needed() && !o.dryRun {
		defer repair.HoldSignals()()
		done := showWaiting(o.env, job)
		jobErr = job.Apply(ctx)
		if job.OwnNode && (job.Applied.Written || job.Applied.Begun) {
			logToJournal(o.env, o.reportOfJob(job, jobErr)) // first, since the terminal may be gone
		}
		done()
	}
	return o.reportResult(cmd, job, jobErr, show)
}

// reportResult prints how a job ended, and returns the error that carries the exit code. If the plan changed while it
// was applied, the new plan is printed first. After an undo for the whole node, the node is checked again and its
// answer follows.
func (o *fixOptions) reportResult(cmd *cobra.Command, job *repair.Job, jobErr error, show report.Options) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	asText := o.output == "text"
	result := o.reportOfJob(job, jobErr)
	write := report.WriteFixJSON
	if asText {
		write = report.WriteFixed
		if job.Applied.Replanned {
			printNote(cmd, "the node has changed, so ckpt made a new plan")
			_ = report.WritePlan(out, result, show) // the next write reports the error
		}
	}
	if err := write(out, result, show); err != nil {
		return asUndecided(errors.Join(jobErr, err))
	}
	if text := o.whyNothingChanged(job); asText && jobErr == nil && text != "" {
		fmt.Fprintln(out, text)
	}
	switch {
	case errors.Is(jobErr, context.Canceled) && ctx.Err() != nil:
		return ctx.Err()
	case jobErr != nil:
		return &exitError{job.Outcome(jobErr), jobErr}
	case result.Undo && result.Written && len(o.paths) == 0 && asText:
		if now, err := job.Replan(ctx); err == nil { // the undo may have broken the node again
			return asUndecided(report.WriteNode(out, report.Text, report.AnswerOf(now.Assessment.Before), show))
		}
	}
	return exitWith(job.Outcome(nil))
}

const nothingChanged = "Nothing was changed."

// whyNothingChanged returns the closing line of ckpt fix that says that nothing was changed. There is such a line for a
// dry run with work to do, and for an ordinary fix with nothing to do. The result is "" in all other cases: the job was
// begun, was not confirmed, or had work to do and was not a dry run, or --undo or --boot found nothing to do.
func (o *fixOptions) whyNothingChanged(job *repair.Job) string {
	switch {
	case job.Applied.Begun, job.Applied.Written, job.Plan.Refusal == repair.NotConfirmed:
		return ""
	case job.Needed() && o.dryRun:
		return "Nothing was changed, because this is a dry run."
	case job.Needed(), o.undo, o.boot:
		return ""
	}
	return nothingChanged
}

// reportOfJob converts a job to the form that package report prints.
func (o *fixOptions) reportOfJob(job *repair.Job, jobErr error) report.Fix {
	plan, steps := job.Plan, job.Steps
	// The report leaves out a refused plan, except for a risky restart. There jobErr says what to do.
	refused := plan.Refused() && plan.Refusal != repair.RiskyRestart
	f := report.Fix{Assessment: plan.Assessment, Undo: o.undo, DryRun: o.dryRun, Refused: refused, Unlogged: plan.Unlogged,
		Stop: steps.Stop, Start: steps.Start, Down: steps.Down, Resume: steps.Resume, Written: job.Applied.Written, Err: jobErr,
		Active: job.Applied.Seen >= repair.Active, Running: job.Applied.Seen == repair.Running}
	if job.Service != nil {
		f.Services, f.StartCommand = append([]string{job.Service.Name()}, steps.Dependents...), job.StartCommand()
	}
	if steps.Obstacle != nil {
		f.Obstacle, f.Remedy = steps.Obstacle.Reason, steps.Obstacle.Remedy
	}
	for _, item := range plan.Items {
		f.Files = append(f.Files, report.Fixed{Change: item.Change, Path: item.Path, Left: item.Left, Foreign: item.Foreign, Backup: job.Backup(item.Path)})
	}
	return f
}

// showWaiting sets job.Progress to show on a terminal what the job waits for, until done is called. It writes from a
// separate goroutine, so that a stalled terminal does not keep the kubelet stopped.
func showWaiting(env Env, job *repair.Job) (done func()) {
	line := newProgress(env, "", nil)
	if line == nil {
		return func() {}
	}
	var what atomic.Pointer[string]
	job.Progress = func(text string) { what.Store(&text) }
	var writer sync.WaitGroup
	end := make(chan struct{})
	writer.Go(func() {
		defer line.clearLine()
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

// logToJournal writes the plan and the result of a fix to the system's journal, if env has one.
func logToJournal(env Env, f report.Fix) {
	if env.Journal == nil {
		return
	}
	var text strings.Builder
	_ = errors.Join(report.WritePlan(&text, f, report.Options{}), report.WriteFixed(&text, f, report.Options{})) // writes to a Builder cannot fail
	if f.Err != nil {
		text.WriteString(termtext.SanitizeLines(f.Err.Error()))
	}
	for line := range strings.Lines(text.String()) {
		env.Journal(strings.TrimSuffix(line, "\n"))
	}
}

// commandWithYes returns a shell line that repeats the current command with sudo and --yes. If --pods was given, the
// line supplies the list of pods again, for the node of plan.
func (o *fixOptions) commandWithYes(cmd *cobra.Command, plan repair.Plan) string {
	var snap *node.Snapshot
	if plan.Assessment != nil {
		snap = plan.Assessment.Before.Snapshot
	}
	runsOnNode := snap != nil && !snap.IsBelowRoot()
	return assess.RepeatPodList(commandWithSudo(cmd, o.paths...), o.pods, snap, runsOnNode) + " --yes"
}

// commandWithSudo returns a shell line that repeats the current command with sudo, for the given paths. It has all
// flags that the user gave, except --yes and --pods.
func commandWithSudo(cmd *cobra.Command, paths ...string) string {
	return "sudo ckpt " + cmd.Name() + rerunArgs(cmd, paths)
}

// rerunArgs returns the arguments that repeat this command for paths, quoted for a shell: all flags that were given
// except --yes and --pods, then the paths. Each has a space before it, as in " --root /host FILE".
func rerunArgs(cmd *cobra.Command, paths []string) string {
	words := []string{""}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		value := f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}
		switch {
		case f.Name == "yes", f.Name == "pods":
		case f.Value.Type() == "stringArray": // which does not split at commas
			for _, one := range f.Value.(pflag.SliceValue).GetSlice() {
				words = append(words, "--"+f.Name, termtext.ShellWord(one))
			}
		case f.NoOptDefVal == "": // it needs a value
			words = append(words, "--"+f.Name, termtext.ShellWord(value))
		case value == f.NoOptDefVal: // a boolean that is on
			words = append(words, "--"+f.Name)
		default:
			words = append(words, "--"+f.Name+"="+termtext.ShellWord(value))
		}
	})
	words = append(words, collections.MapSlice(paths, termtext.ShellPath)...)
	return strings.Join(words, " ")
}

// openKeyboard returns the reader from which to take the user's confirmation, or nil if nobody can be asked. That is
// normally standard input. If a flag such as --pods - already reads standard input, it is the controlling terminal. The
// caller must call done to close it.
func (o *fixOptions) openKeyboard(cmd *cobra.Command) (keyboard io.Reader, done func()) {
	if usesStdin(cmd, nil) && o.env.terminal != "" {
		if terminal, err := os.Open(o.env.terminal); err == nil {
			return &cancellableReader{ctx: cmd.Context(), r: terminal}, func() { terminal.Close() }
		}
	}
	if o.env.Interactive {
		return cmd.InOrStdin(), func() {}
	}
	return nil, func() {}
}

// askToContinue asks whether to continue, and reports whether the answer is yes.
func askToContinue(cmd *cobra.Command, keyboard io.Reader) bool {
	fmt.Fprint(cmd.OutOrStdout(), "Continue? [y/N] ")
	answer, err := bufio.NewReader(keyboard).ReadString('\n')
	if err != nil { // Ctrl-D leaves the cursor after the question
		fmt.Fprintln(cmd.OutOrStdout())
	}
	return slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer)))
}
