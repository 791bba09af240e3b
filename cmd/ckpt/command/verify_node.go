package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// nodeResult is the answer and the exit code for one node, or the error that kept it from being assessed.
type nodeResult struct {
	place
	answer    report.NodeAnswer
	code      exitCode
	assessErr error
}

// assessPlace reads and assesses the node at p, with the options from the command line. If p stands for input that
// could not be read, the result has only p and its error.
func (o *verifyOptions) assessPlace(cmd *cobra.Command, options host.Options, p place) nodeResult {
	if p.Err != nil {
		return nodeResult{place: p}
	}
	name := filepath.Base(p.Path)
	result, err := o.assessNode(cmd, options, p.Options, p.several)
	if err != nil {
		return nodeResult{place: p, answer: report.NodeAnswer{Name: name}, code: exitUndecided, assessErr: err}
	}
	a := o.nodeAnswer(cmd, result)
	a.Name = cmp.Or(a.Name, name)
	return nodeResult{place: p, answer: a, code: result.Outcome}
}

// verifyNodes assesses the found nodes in parallel, or this node if found is nil, and prints the answer for one or a
// summary of several. Unreadable parts of the input do not stop it, but make the result at best unknown. Its error
// carries the worst exit code.
func (o *verifyOptions) verifyNodes(cmd *cobra.Command, found *host.Places, format report.Format) error {
	flags, err := o.nodeOptions(cmd)
	if err != nil {
		return err
	}
	all := slices.Values([]host.Place{{Options: flags, Path: o.root}})
	var status *progress
	if found != nil {
		all = found.All
		status = newProgress(o.env, "nodes", func(int) float64 { return found.Progress() })
	}
	judge := func(_ *worker, p place) nodeResult { return o.assessPlace(cmd, flags, p) }
	needsOneNode := o.steps || format == report.NPD || format == report.Prom
	show := o.reportOptions()
	table := report.NewNodes(cmd.OutOrStdout(), format, show)
	code := assess.Good
	var anyNode, manyNodes bool
	var unread unreadError
	var only report.NodeAnswer
	defer status.clearLine()
	for r, err := range inOrder(cmd.Context(), markMultiple(all), workerCount(), judge) {
		status.clearLine()
		_, hasExitCode := errors.AsType[*exitError](r.assessErr) // wrong usage has none
		switch {
		case err != nil: // interrupted
			return err
		case r.Err != nil: // no node, but a part of the input that cannot be read
			unread.add(cmd, r.Err)
			code = assess.Worse(code, exitUndecided)
			continue
		case r.assessErr != nil && (!r.several || !hasExitCode):
			return o.reportUndecided(cmd, format, r.assessErr)
		case r.assessErr != nil:
			r.answer.Partial(r.assessErr)
		case r.several && needsOneNode:
			return errors.New("--steps, -o npd and -o prom work for only one node, but the input has several")
		}
		code = assess.Worse(code, r.code)
		anyNode = true
		manyNodes = r.several
		if manyNodes {
			err = table.Add(r.answer, r.Path)
		} else {
			only = r.answer
		}
		if err != nil {
			return asUndecided(err)
		}
		status.advance()
	}
	if !anyNode {
		return o.reportUndecided(cmd, format, asUndecided(unread.last))
	}
	status.clearLine()
	if manyNodes {
		err = table.Close(unread.summary())
	} else {
		only.Partial(unread.summary())
		err = report.WriteNode(cmd.OutOrStdout(), format, only, show)
	}
	if err != nil {
		return asUndecided(err)
	}
	if unread.last != nil {
		return &exitError{code, unread.last}
	}
	return exitWith(code)
}

// unreadError counts the parts of the input that could not be read, and keeps the error of the last one.
type unreadError struct {
	last  error
	parts int
}

// add records err, the error for one more part of the input that cannot be read. Only the last such error is kept for
// the end of the command, so add prints the previous one now.
func (e *unreadError) add(cmd *cobra.Command, err error) {
	if e.last != nil {
		printNote(cmd, e.last.Error())
	}
	e.last = err
	e.parts++
}

// summary returns one error for all unreadable parts, or nil if there are none.
func (e unreadError) summary() error {
	if e.parts > 1 {
		return e
	}
	return e.last
}

func (e unreadError) Error() string { return fmt.Sprintf("%v (and %d more)", e.last, e.parts-1) }

// Parts returns how many parts of the input could not be read. Package report prints that number.
func (e unreadError) Parts() int { return e.parts }

// nodeOptions validates the flags that are about a node, and returns the options for reading it.
func (o *verifyOptions) nodeOptions(cmd *cobra.Command) (w host.Options, err error) {
	for _, s := range o.set {
		if !strings.Contains(s, "=") {
			return w, fmt.Errorf("--set: %q is not FIELD=VALUE", s)
		}
	}
	if o.hasSingleFileFlags() {
		return w, errors.New("--kind and --policy are for single files, not for a node")
	}
	o.commandLine = "ckpt " + cmd.Name() + rerunArgs(cmd, cmd.Flags().Args())
	return o.hostOptions(cmd, o.set)
}

// assessNode reads one node and assesses it. where has the options from the command line, and at gives the node's
// location, which replaces the location in where. oneOfSeveral says that the command checks other nodes too, which
// changes the commands that the answer suggests.
func (o *verifyOptions) assessNode(cmd *cobra.Command, where, at host.Options, oneOfSeveral bool) (*assess.Result, error) {
	where.Archive, where.Root, where.Bare = at.Archive, at.Root, at.Bare
	snap, err := readNode(cmd.Context(), where)
	if err != nil {
		return nil, err
	}
	if o.steps {
		for _, text := range snap.Notes {
			printNote(cmd, text)
		}
	}
	how := o.assessOptions(where, snap, oneOfSeveral)
	// The answer may suggest running this command again with a list of pods piped in. That needs the flag --pods,
	// which deprecated commands lack, and a standard input that nothing else reads.
	if cmd.Flag("pods") != nil && !stdinIsTaken(cmd, cmd.Flags().Args()) {
		how.Question = o.commandLine
		if !how.Copied && !oneOfSeveral {
			how.Question = "sudo " + o.commandLine
		}
	}
	return o.assessInTime(cmd, snap, how)
}

// assessInTime assesses the node in snap, with a time limit on the search for what has damaged its files. Any error
// that it returns carries exit code 3.
func (o *verifyOptions) assessInTime(cmd *cobra.Command, snap *node.Snapshot, how assess.Options) (*assess.Result, error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), o.patience())
	defer cancel()
	result, err := assess.Node(ctx, snap, how)
	return result, asUndecided(err)
}

// assessOptions returns the options for assessing snap, the node that was read from where. Suggested commands repeat
// the flags that locate the node, unless it is one of several or in an archive.
func (o *verifyOptions) assessOptions(where host.Options, snap *node.Snapshot, oneOfSeveral bool) assess.Options {
	how := assess.Options{Settings: o.set, Strict: o.strict, Several: oneOfSeveral, Brief: oneOfSeveral && o.output == string(report.Text),
		Copied: where.IsCopy(snap, o.root), LastResort: o.asPreflight, PortableFlags: o.portableArgs(), PodList: o.pods, Versions: o.releases}
	if !oneOfSeveral && where.Archive == nil {
		found := o.nodeFlags
		found.root = where.Root
		how.Flags = found.sameNodeArgs()
	}
	return how
}

// nodeAnswer converts the assessment of a node to the form that package report prints. If access was denied, it adds
// the command to repeat with sudo. For JSON, it adds each file's own verdict. For the deprecated preflight command, it
// says why the answer is unknown if the machine could not be read.
func (o *verifyOptions) nodeAnswer(cmd *cobra.Command, result *assess.Result) report.NodeAnswer {
	a := report.AnswerOf(result)
	if a.Denied != "" {
		runsOnNode := !result.Options.Copied && !result.Snapshot.IsBelowRoot()
		a.Denied = assess.RepeatPodList(commandWithSudo(cmd, cmd.Flags().Args()...), o.pods, result.Snapshot, runsOnNode)
	}
	a.Steps = o.steps
	if g := result.Snapshot.Gaps.Find(gap.Machine); g != nil && o.asPreflight && result.Outcome == assess.Unknown {
		a.Undecided = g.Err.Error()
	}
	if o.output == string(report.JSON) || o.output == string(report.JSONL) {
		for _, name := range a.Files {
			verdict := judgeBytes(name, result.Snapshot.Files[name], kubelet.Options{Releases: result.Releases})
			a.FileVerdicts = append(a.FileVerdicts, report.File{Name: name, Verdict: verdict})
		}
	}
	return a
}

// reportUndecided ends a check that has no answer, and returns cause. If cause has exit code 3 and the output is for
// programs, it first prints an answer of "unknown" in that form. People only need the error on standard error.
func (o *verifyOptions) reportUndecided(cmd *cobra.Command, form report.Format, cause error) error {
	exit, hasCode := errors.AsType[*exitError](cause)
	isUndecided := hasCode && exit.code == exitUndecided
	if form == report.Text || !isUndecided {
		return cause
	}
	var a report.NodeAnswer
	a.Partial(cause)
	if err := report.WriteNode(cmd.OutOrStdout(), form, a, report.Options{}); err != nil {
		return asUndecided(err)
	}
	return cause
}
