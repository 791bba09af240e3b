package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/setup"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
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

// verifyNodes assesses the found nodes in parallel, or this node if found is nil. It prints the answer for one node, or
// a summary of several. If a part of the input cannot be read, it carries on, but the result is at best unknown. The
// returned error carries the worst exit code.
func (o *verifyOptions) verifyNodes(cmd *cobra.Command, found *host.Places, format report.Format) error {
	flags, err := o.nodeOptions(cmd)
	if err != nil {
		return err
	}
	places := slices.Values([]host.Place{{Options: flags, Path: o.root}})
	var status *progress // nil shows nothing
	if found != nil {
		places = found.All
		status = newProgress(o.env, "nodes", func(int) float64 { return found.Progress() })
	}
	defer status.clearLine()

	assessOne := func(_ *worker, p place) nodeResult { return o.assessPlace(cmd, flags, p) }
	out := newNodePrinter(cmd.OutOrStdout(), format, o.reportOptions(), o.root, o.commandForOneNode())
	code := assess.Good
	var unread unreadError
	for result, interrupted := range inOrder(cmd.Context(), markIfSeveralNodes(places), workerCount(), assessOne) {
		status.clearLine()
		if interrupted != nil {
			return interrupted
		}
		if result.Err != nil { // this is no node, but a part of the input that cannot be read
			unread.add(cmd, result.Err)
			code = assess.Worse(code, exitUndecided)
			continue
		}
		if err := o.checkCanContinue(cmd, result, format); err != nil {
			return err
		}
		code = assess.Worse(code, result.code)
		if err := out.add(result); err != nil {
			return asUndecided(err)
		}
		status.advance()
	}

	if !out.hasNode { // no node was found, so the read error is all that can be reported
		return o.reportUndecided(cmd, format, asUndecided(unread.last))
	}
	status.clearLine()
	if err := out.close(unread.summary()); err != nil {
		return asUndecided(err)
	}
	if unread.last != nil {
		return &exitError{code, unread.last}
	}
	return exitWith(code)
}

// checkCanContinue returns the error that ends ckpt verify after the result for one node, or nil to carry on.
//
// If one of several nodes cannot be assessed, the command carries on with the others. It ends if that node is the only
// one, or if the cause is a wrong command line. It also ends if the input has several nodes, but the chosen output can
// show only one.
func (o *verifyOptions) checkCanContinue(cmd *cobra.Command, result nodeResult, format report.Format) error {
	if result.assessErr != nil {
		if !result.several || isUsageError(result.assessErr) {
			return o.reportUndecided(cmd, format, result.assessErr)
		}
		return nil
	}
	needsOneNode := o.steps || format == report.NPD || format == report.Prom
	if result.several && needsOneNode {
		return errors.New("--steps, -o npd and -o prom work for only one node, but the input has several")
	}
	return nil
}

// nodePrinter prints the whole answer if the input has one node, and a summary if it has several.
type nodePrinter struct {
	w      io.Writer
	format report.Format
	show   report.Options

	hasNode, hasSeveral bool
	only                report.NodeAnswer // the answer if there is one node
	summary             *report.Nodes     // takes the answers if there are several

	nodes             nodeLocator
	commandForOneNode string
	// worst is the first of the nodes with the worst answer, which is worstCode.
	worst     host.Place
	worstCode exitCode
}

func newNodePrinter(w io.Writer, format report.Format, show report.Options, root, commandForOneNode string) *nodePrinter {
	return &nodePrinter{w: w, format: format, show: show, summary: report.NewNodes(w, format, show), nodes: newNodeLocator(root), commandForOneNode: commandForOneNode}
}

// add takes the result for one node. One of several nodes goes into the summary. The answer for the only node is kept
// until close, when it is known whether all of the input could be read.
func (p *nodePrinter) add(result nodeResult) error {
	result.answer.Partial(result.assessErr) // marks the answer as incomplete if there is an error
	p.hasNode, p.hasSeveral = true, result.several
	if p.hasSeveral {
		p.nodes.add(result.Place)
		if assess.Worse(p.worstCode, result.code) != p.worstCode {
			p.worst, p.worstCode = result.Place, result.code
		}
		return p.summary.Add(result.answer, result.Path)
	}
	p.only = result.answer
	return nil
}

// close prints the rest of the output. unread says why a part of the input could not be read, or is nil.
func (p *nodePrinter) close(unread error) error {
	if p.hasSeveral {
		return p.closeSummary(unread)
	}
	if unread != nil && p.format == report.Text { // otherwise a good answer would seem to cover the whole input
		warning := page.New(p.show.Width, p.show.Color)
		warning.Answer(page.Caution, fmt.Sprintf("Only one node, %s, was checked: %v.", p.only.Name, unread))
		if _, err := warning.WriteTo(p.w); err != nil {
			return err
		}
	}
	p.only.Partial(unread)
	return report.WriteNode(p.w, p.format, p.only, p.show)
}

// closeSummary ends the output for several nodes. If a node needs attention, the text ends with how to look at it.
func (p *nodePrinter) closeSummary(unread error) error {
	if err := p.summary.Close(unread); err != nil {
		return err
	}
	if p.format != report.Text || p.worstCode == exitGood {
		return nil
	}
	hint := page.New(p.show.Width, p.show.Color)
	hint.Line()
	hint.Answer(page.Plain, "A fix has to run on its own node. You can look at one node in detail.", p.nodes.stepsToExplain(p.worst, p.commandForOneNode)...)
	_, err := hint.WriteTo(p.w)
	return err
}

// unreadError counts the parts of the input that could not be read, and keeps the error of the last one.
type unreadError struct {
	last  error
	parts int
}

// add records that one more part of the input cannot be read, such as a broken archive among several. The command ends
// with the last such error, and keeps no others. So add prints the previous error, which err replaces, as a note.
func (e *unreadError) add(cmd *cobra.Command, err error) {
	if e.last != nil {
		printError(cmd, e.last)
	}
	e.last = err
	e.parts++
}

// summary returns one error for all parts of the input that could not be read, or nil if there are none. For a single
// part, that is the part's own error. For several parts it is e itself, whose message also counts the others.
func (e unreadError) summary() error {
	if e.parts > 1 {
		return e
	}
	return e.last
}

func (e unreadError) Error() string { return fmt.Sprintf("%v (and %d more)", e.last, e.parts-1) }

// Parts returns how many parts of the input could not be read. Package report prints that number.
func (e unreadError) Parts() int { return e.parts }

// nodeOptions validates the flags that are about a node, and returns the options for reading it. It also stores the
// current command in o.commandLine, so that an answer can suggest running it again.
func (o *verifyOptions) nodeOptions(cmd *cobra.Command) (where host.Options, err error) {
	for _, s := range o.set {
		if !strings.Contains(s, "=") {
			return where, fmt.Errorf("--set: %q is not FIELD=VALUE", s)
		}
	}
	if o.hasSingleFileFlags() {
		return where, errors.New("--kind and --policy are for single files, not for a node")
	}
	o.commandLine = "ckpt " + cmd.Name() + rerunArgs(cmd, cmd.Flags().Args())
	return o.hostOptions(cmd, o.set)
}

// assessNode reads one node and assesses it. options come from the command line, and location says which directory or
// archive has the node. oneOfSeveral says that the command checks other nodes too, which changes the commands that the
// answer suggests. With --steps, assessNode also prints notes on how the node was read.
func (o *verifyOptions) assessNode(cmd *cobra.Command, options, location host.Options, oneOfSeveral bool) (*assess.Result, error) {
	options.Archive, options.Root, options.Bare = location.Archive, location.Root, location.Bare
	snap, err := readNode(cmd.Context(), options)
	if err != nil {
		return nil, err
	}
	if o.steps {
		for _, text := range snap.Notes {
			printNote(cmd, text)
		}
	}
	how := o.assessOptions(options, snap, oneOfSeveral)
	// how.Question is the command that the answer may suggest running again with a list of pods piped in. That works only
	// if no other input comes from a pipe.
	canPipeInPods := !slices.ContainsFunc(inputsBesidesPods(cmd, cmd.Flags().Args()), pipename.Is)
	if canPipeInPods {
		if isLiveNode := !how.Copied && !oneOfSeveral; isLiveNode { // only root can read the files of a live node
			how.Question = "sudo " + o.commandLine
		} else {
			how.Question = o.commandLine
		}
	}
	return o.assessOnceSettled(cmd, options, snap, how, new(podWait))
}

// assessInTime assesses the node in snap, with a time limit on the search for what has damaged its files. Any error
// that it returns carries exit code 3.
func (o *verifyOptions) assessInTime(cmd *cobra.Command, snap *node.Snapshot, how assess.Options) (*assess.Result, error) {
	ctx, cancel := context.WithTimeout(cmd.Context(), cmp.Or(o.env.Patience, assess.Patience))
	defer cancel()
	result, err := assess.Node(ctx, snap, how)
	return result, asUndecided(err)
}

// assessOptions returns the options for assessing snap, the node that was read from where. Suggested commands repeat
// the flags that locate the node, unless it is one of several or in an archive.
func (o *verifyOptions) assessOptions(where host.Options, snap *node.Snapshot, oneOfSeveral bool) assess.Options {
	how := setup.Assessing(where, snap, o.root)
	how.Strict = o.strict
	how.Several = oneOfSeveral
	how.Brief = oneOfSeveral && o.output == string(report.Text) // the node gets only a line in a table
	flags := o.nodeFlags
	flags.root = where.Root // differs from --root if the node was given as a PATH
	how.Flags = flags.sameNodeArgs()
	if oneOfSeveral || where.Archive != nil {
		how.Flags.Local = ""
	} else if where.Root != o.root && !where.Bare {
		how.Dir = o.namedDir(o.env, where.Root)
	}
	return how
}

// nodeAnswer converts the assessment of a node to the form that package report prints, and adds what depends on the
// command line, such as the command to repeat with sudo.
func (o *verifyOptions) nodeAnswer(cmd *cobra.Command, result *assess.Result) report.NodeAnswer {
	answer := report.AnswerOf(result)
	if answer.Denied != "" { // the user may not read the files, so suggest the same command with sudo
		runsOnNode := !result.Options.Copied && !result.Snapshot.IsBelowRoot()
		answer.Denied = assess.RepeatPodList(commandWithSudo(cmd, cmd.Flags().Args()...), o.pods, result.Snapshot, runsOnNode)
	}
	answer.Steps = o.steps
	// JSON also has the verdict on each state file by itself, without the node.
	if o.output == string(report.JSON) || o.output == string(report.JSONL) {
		for _, name := range answer.Files {
			verdict := judgeBytes(name, result.Snapshot.Files[name], kubelet.Options{Releases: result.Releases})
			answer.FileVerdicts = append(answer.FileVerdicts, report.File{Name: name, Verdict: verdict})
		}
	}
	return answer
}

// reportUndecided ends a check that failed with the error cause before it had an answer, and returns cause. Programs
// that read the output still expect an answer. So if form is not text and cause has exit code 3, it first prints the
// answer "unknown". People only need the error on standard error.
func (o *verifyOptions) reportUndecided(cmd *cobra.Command, form report.Format, cause error) error {
	exit, hasCode := errors.AsType[*exitError](cause)
	isUndecided := hasCode && exit.code == exitUndecided
	if form == report.Text || !isUndecided {
		return cause
	}
	var unknown report.NodeAnswer
	unknown.Partial(cause) // an empty answer with only the reason why it is incomplete
	if err := report.WriteNode(cmd.OutOrStdout(), form, unknown, report.Options{}); err != nil {
		return asUndecided(err)
	}
	return cause
}
