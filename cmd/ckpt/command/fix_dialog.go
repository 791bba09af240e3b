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

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// confirmAndApply shows the plan, asks for confirmation unless --yes is given, applies the job, and shows the result.
// With JSON output or without a terminal, it cannot ask, and so applies the job only with --yes. A dry run neither asks
// nor applies.
func (o *fixOptions) confirmAndApply(cmd *cobra.Command, job *repair.Job) error {
	ctx := cmd.Context()
	show := o.reportOptions()
	job.Command = o.commandToRepeat(cmd, job)
	prepareErr := job.Prepare(ctx)
	if o.output == "text" { // the plan is shown even if it cannot be applied; prepareErr is printed at the end
		if err := o.writePlan(cmd.OutOrStdout(), job, show); err != nil {
			return asUndecided(err)
		}
	}
	keyboard, closeKeyboard := o.openKeyboard(cmd)
	defer closeKeyboard()
	endUnapplied := func(jobErr error) error { return o.reportResult(cmd, job, job.Conclude(ctx, jobErr), show) }
	if prepareErr != nil || !job.Needed() || o.dryRun {
		return endUnapplied(prepareErr)
	}
	if !o.yes {
		confirmed, err := o.confirm(cmd, job, keyboard)
		if err != nil {
			return err
		}
		if !confirmed {
			job.Plan.Refusal = repair.NotConfirmed
			return endUnapplied(nil)
		}
		// The node may have changed while ckpt waited for the answer.
		if err := job.Recheck(ctx); err != nil {
			return endUnapplied(err)
		}
	}
	releaseSignals := repair.HoldSignals() // no signal may end ckpt while the kubelet is stopped
	defer releaseSignals()
	applyErr := o.applyJob(ctx, job)
	return o.reportResult(cmd, job, applyErr, show)
}

// writePlan writes the steps of a prepared job, and their impact on running pods.
func (o *fixOptions) writePlan(w io.Writer, job *repair.Job, show report.Options) error {
	show.Asked.Release = strings.Join(o.releases, ",")
	if err := report.WritePlan(w, o.reportOfJob(job, nil /* jobErr */), show); err != nil {
		return err
	}
	var rows output.Rows
	rows.Add("warning", job.Warnings()...)
	rows.Add("note", job.WhyNoStart())
	if fix := job.Plan.Assessment; fix != nil && len(o.paths) > 0 && job.Needed() { // the user may have edited a named file on purpose
		rows.Add("note", fix.Before.KeepEdit)
	}
	return writeRows(w, rows, show)
}

func writeRows(w io.Writer, rows output.Rows, show report.Options) error {
	p := page.New(show.Width, show.Color)
	p.Rows(rows...)
	_, err := p.WriteTo(w)
	return err
}

// rowsToStart says if the job has ended with the kubelet stopped, and lists the steps that start it. If a repair leaves
// pods in doubt that have yet to return, the last row says how to check them.
func rowsToStart(job *repair.Job) (rows output.Rows) {
	rows.Add("now", job.Ending.Status)
	label := "next"
	for _, step := range job.Ending.Steps {
		rows.Add(label, step)
		label = "then"
	}
	if fix := job.Plan.Assessment; job.Applied.Written && fix != nil && fix.After.DoubtsOnlyPendingPods() {
		if job.Ending.Steps != nil { // the start is the next step
			label = "note"
		}
		rows.Add(label, fix.After.StepAfterStart())
	}
	return rows
}

// confirm asks the user whether to carry out the job. If it cannot ask, the plan is not confirmed. With text output, it
// tells the user that an unconfirmed plan has changed nothing. It fails only if ckpt is interrupted.
func (o *fixOptions) confirm(cmd *cobra.Command, job *repair.Job, keyboard io.Reader) (confirmed bool, err error) {
	if o.output != "text" { // a question would break the JSON
		return false, nil
	}
	out := cmd.OutOrStdout()
	canAsk := keyboard != nil // in a script, there is nobody to ask
	if canAsk {
		confirmed, canAsk = askToContinue(cmd, keyboard)
	}
	switch {
	case cmd.Context().Err() != nil:
		return false, &exitError{exitInterrupted, errors.New("interrupted; nothing was changed")}
	case !canAsk:
		fmt.Fprintln(out, "Nothing has been changed yet. To make these changes, run:", termtext.Sanitize(job.Command)+" --yes")
	case !confirmed:
		fmt.Fprintln(out, nothingChanged)
	}
	return confirmed, nil
}

// applyJob carries out a job, and shows on a terminal what the job is waiting for. If the job has touched the node on
// which ckpt runs, applyJob logs the result to the system's journal. It does so before the caller prints the result,
// because the terminal may have been closed in the meantime.
func (o *fixOptions) applyJob(ctx context.Context, job *repair.Job) error {
	stopShowing := showWaiting(o.env, job)
	jobErr := job.Conclude(ctx, job.Apply(ctx))
	// Begun says that the job may have stopped or started the kubelet's service.
	touchedNode := job.Applied.Written || job.Applied.Begun
	if job.OwnNode && touchedNode {
		o.logToJournal(job, jobErr)
	}
	stopShowing()
	return jobErr
}

// reportResult prints how a job ended, and returns the error that carries the exit code. jobErr is the error from
// preparing or applying the job, or nil.
func (o *fixOptions) reportResult(cmd *cobra.Command, job *repair.Job, jobErr error, show report.Options) error {
	ctx := cmd.Context()
	if err := o.printResult(cmd, job, jobErr, show); err != nil {
		return asUndecided(errors.Join(jobErr, err))
	}
	if wasInterrupted := errors.Is(jobErr, context.Canceled) && ctx.Err() != nil; wasInterrupted {
		return ctx.Err()
	}
	if jobErr != nil {
		return &exitError{job.Outcome(jobErr), jobErr}
	}
	return exitWith(job.Outcome(nil))
}

// printResult prints what a job has done, as text or JSON. jobErr is the job's own error, or nil. If the plan changed
// while it was applied, the text starts with the new plan. The returned error is only that of printing.
func (o *fixOptions) printResult(cmd *cobra.Command, job *repair.Job, jobErr error, show report.Options) error {
	out := cmd.OutOrStdout()
	result := o.reportOfJob(job, jobErr)
	if o.output != "text" {
		impact := result.Impact
		for _, text := range impact {
			printNote(cmd, "impact: "+text)
		}
		for _, row := range rowsToStart(job) {
			printNote(cmd, row.Label+": "+row.Text)
		}
		if jobErr == nil && job.LeavesHarmfulStart() {
			printNote(cmd, doNotStartYet)
		}
		if job.Plan.Refusal == repair.DroppedPolicy {
			printNote(cmd, whyPolicyIsKept(job.Plan))
		}
		for i, f := range result.Files {
			if job.Plan.Refusal == repair.Loss && impact != nil && f.Steps != nil {
				result.Files[i].Left = "left as it is, because --allow-loss is needed: " + strings.Join(impact, "; ")
			}
		}
		result.Impact = job.Plan.RisksOfStart() // a script may start the kubelet itself, so it gets every risk
		return report.WriteFixJSON(out, result, show)
	}
	if job.Applied.Replanned && len(job.Plan.Files) == 0 {
		printNote(cmd, "the node has changed, and no file needs a repair any more")
	} else if job.Applied.Replanned {
		printNote(cmd, "the node has changed, so ckpt made a new plan")
		_ = o.writePlan(out, job, show) // the next write reports the error
	}
	if err := report.WriteFixed(out, result, show); err != nil {
		return err
	}
	if undidWholeNode := o.undo && job.Applied.Written && len(o.paths) == 0; undidWholeNode && jobErr == nil {
		if err := writeAnswerAfterUndo(cmd, job, show); err != nil {
			return err
		}
	}
	if err := writeRows(out, rowsToStart(job), show); err != nil {
		return err
	}
	if choices := choicesAfterRefusal(job.Plan); choices != nil {
		fmt.Fprintln(out, "Nothing was changed, because this repair could harm pods. You have two choices.")
		return writeRows(out, choices, show)
	}
	if text := o.whyNothingChanged(job); jobErr == nil && text != "" {
		fmt.Fprintln(out, text)
	}
	if jobErr == nil && job.LeavesHarmfulStart() {
		fmt.Fprintln(out, doNotStartYet)
	}
	return nil
}

// writeAnswerAfterUndo writes the node's new answer, because an undo may have broken the node again. A bad answer does not make
// the command fail. If the node cannot be assessed, the answer is left out, because the undo itself has succeeded.
func writeAnswerAfterUndo(cmd *cobra.Command, job *repair.Job, show report.Options) error {
	plan, err := job.Replan(cmd.Context())
	if err != nil {
		return nil
	}
	fmt.Fprintln(cmd.OutOrStdout(), "\nAfter the undo, ckpt checked the node again:")
	return report.WriteNode(cmd.OutOrStdout(), report.Text, report.AnswerOf(plan.Assessment.Before), show)
}

// choicesAfterRefusal returns the two ways to go on if a plan is refused in favour of other steps, but works with
// --allow-loss. Otherwise it returns nil.
func choicesAfterRefusal(plan repair.Plan) (rows output.Rows) {
	if plan.Assessment == nil || (plan.Refusal != repair.Loss && plan.Refusal != repair.OtherAdvice) {
		return nil
	}
	command, costs := plan.Assessment.LossyAlternative()
	if command == "" {
		return nil
	}
	rows.Add("either", "follow the advice above")
	rows.Add("or", "repair only the files, and accept the impact below: "+command)
	rows.Add("impact", costs...)
	return rows
}

const (
	nothingChanged = "Nothing was changed."
	doNotStartYet  = "Do not start the kubelet yet, because its start could harm running pods. First follow the advice of ckpt verify."
)

// whyNothingChanged returns the closing line of ckpt fix for a job that has changed nothing. There is such a line for a
// dry run with work to do, and for an ordinary fix that has nothing to do or is refused. In all other cases the result is "".
func (o *fixOptions) whyNothingChanged(job *repair.Job) string {
	// Begun says that the job may have stopped or started the kubelet's service.
	if job.Applied.Begun || job.Applied.Written {
		return ""
	}
	if job.Plan.Refusal == repair.NotConfirmed { // the dialog has already said that nothing was changed
		return ""
	}
	if job.Needed() {
		if o.dryRun {
			return "Nothing was changed, because this is a dry run. " +
				"To make these changes, run the command again without --dry-run."
		}
		return ""
	}
	if job.Plan.Refusal == repair.DroppedPolicy {
		return whyPolicyIsKept(job.Plan)
	}
	// The plan is refused, or has nothing to do. Only an ordinary fix has a closing line for the remaining cases.
	if o.undo || o.boot {
		return ""
	}
	if job.Plan.Refusal == repair.Loss && job.Plan.Scope == repair.NamedFiles {
		return nothingChanged + " If your edit causes this impact, correct the edit. " +
			"If another fault causes it, follow the advice of ckpt verify, and then make your edit again. " +
			"To accept the impact, add --allow-loss."
	}
	if job.Plan.Refusal == repair.Loss {
		return "Nothing was changed, because this repair could harm pods. Follow the advice above."
	}
	if node := job.Plan.Assessment; node != nil && startsWithOtherStep(node.Before.Main.Actions) {
		return "Nothing was changed. Start with the step marked \"fix\" above, which ckpt cannot take for you."
	}
	return nothingChanged
}

// whyPolicyIsKept returns the closing line of ckpt fix --boot for a plan with the refusal DroppedPolicy.
func whyPolicyIsKept(plan repair.Plan) string {
	fields := plan.Assessment.PoliciesDroppedByKubeadm()
	return "Nothing was changed, because " + words.And(fields...) + words.Plural(len(fields), " is", " are") + " no longer set. " +
		"Put this node's earlier settings back, or run sudo ckpt fix to turn the static policy off."
}

// startsWithOtherStep reports whether the advice begins with something other than ckpt fix, such as an edit of the
// kubelet's configuration.
func startsWithOtherStep(advice []assess.Action) bool {
	return len(advice) > 0 && advice[0].Kind != assess.RunFix
}

// reportOfJob converts a job to the form that package report prints.
func (o *fixOptions) reportOfJob(job *repair.Job, jobErr error) report.Fix {
	plan, steps := job.Plan, job.Steps
	fix := report.Fix{
		Assessment:  plan.Assessment,
		Undo:        o.undo,
		DryRun:      o.dryRun,
		Unlogged:    plan.Unlogged,
		MissingDirs: plan.MissingDirs,
		Impact:      job.Impact(),
		// Refused hides the plan from the output. A plan that is refused only because restarting the kubelet is too risky
		// is still shown, and jobErr then says what to do.
		Refused: plan.Refused() && plan.Refusal != repair.RiskyRestart,

		// What the plan does with the kubelet's service.
		Stop: steps.Stop, Start: steps.Start, Resume: steps.Resume,

		// How far the job has got.
		Written: job.Applied.Written,
		Active:  job.Applied.Seen >= repair.Active, // Running implies Active
		Running: job.Applied.Seen == repair.Running,
		Err:     jobErr,
	}
	if job.Service != nil {
		fix.Services = append([]string{job.Service.Name()}, steps.Dependents...)
	}
	if steps.Obstacle != nil {
		fix.Obstacle = steps.Obstacle.Reason // rowsToStart has the remedy
	}
	for _, item := range plan.Items {
		file := report.Fixed{Change: item.Change, Path: item.Path, Left: item.Left, Foreign: item.Foreign, Backup: job.Backup(item.Path)}
		fix.Files = append(fix.Files, file)
	}
	return fix
}

// showWaiting sets job.Progress to show on a terminal what the job waits for, until done is called. It writes from a
// separate goroutine, so that a stalled terminal does not keep the kubelet stopped.
func showWaiting(env Env, job *repair.Job) (done func()) {
	line := newProgress(env, "" /* unit */, nil /* fraction */)
	if line == nil { // no terminal
		return func() {}
	}
	var waitingFor atomic.Pointer[string]
	job.Progress = func(text string) { waitingFor.Store(&text) }
	var writer sync.WaitGroup
	end := make(chan struct{})
	writer.Go(func() {
		defer line.clearLine()
		for {
			select {
			case <-end:
				return
			case <-time.After(progressEvery):
				if text := waitingFor.Load(); text != nil {
					line.redraw(fmt.Sprintf("waiting for %s (%.0f s)", termtext.SanitizeLines(*text), time.Since(line.start).Seconds()))
				}
			}
		}
	})
	return func() {
		close(end)
		writer.Wait()
	}
}

// logToJournal writes the plan and the result of a fix to the system's journal, if there is one.
func (o *fixOptions) logToJournal(job *repair.Job, jobErr error) {
	if o.env.Journal == nil {
		return
	}
	f := o.reportOfJob(job, jobErr)
	var text strings.Builder
	// Writes to a strings.Builder cannot fail.
	if !job.Applied.Replanned || len(job.Plan.Files) > 0 { // a plan without files would say that the last start failed
		_ = o.writePlan(&text, job, report.Options{})
	}
	_ = report.WriteFixed(&text, f, report.Options{})
	_ = writeRows(&text, rowsToStart(job), report.Options{})
	if f.Err != nil {
		text.WriteString(errorText(f.Err))
	}
	for line := range strings.Lines(text.String()) {
		o.env.Journal(strings.TrimSuffix(line, "\n"))
	}
}

// openKeyboard returns the reader from which to take the user's confirmation, or nil if nobody can be asked. The reader
// is normally standard input. If a flag such as --pods - already reads standard input, the controlling terminal is
// opened instead. The caller must call done when it has finished reading.
func (o *fixOptions) openKeyboard(cmd *cobra.Command) (keyboard io.Reader, done func()) {
	// env.terminal is the path of the controlling terminal, or "" if standard output is not a terminal.
	if slices.ContainsFunc(inputs(cmd, nil /* paths */), pipename.IsStdin) && o.env.terminal != "" {
		if terminal, err := os.Open(o.env.terminal); err == nil {
			return &cancellableReader{ctx: cmd.Context(), r: terminal}, func() { terminal.Close() }
		}
	}
	if o.env.Interactive {
		return cmd.InOrStdin(), func() {}
	}
	return nil, func() {}
}

// askToContinue asks whether to continue, and reports whether the answer is yes. answered is false if nothing could be read.
// That happens in a pipe under some versions of sudo-rs.
func askToContinue(cmd *cobra.Command, keyboard io.Reader) (yes, answered bool) {
	fmt.Fprint(cmd.OutOrStdout(), "Continue? [y/N] ")
	answer, err := bufio.NewReader(keyboard).ReadString('\n')
	if err != nil { // the cursor is still after the question
		fmt.Fprintln(cmd.OutOrStdout())
	}
	return slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer))), answer != ""
}
