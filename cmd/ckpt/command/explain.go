package command

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// explainOptions are the flags of ckpt explain.
type explainOptions struct {
	verifyOptions        // explain starts with the answer of verify
	with          string // --with: the directory with the node's other state files
	who           report.Who
	fits          string
}

func newExplain(env Env) *cobra.Command {
	var o explainOptions
	o.env = env
	cmd := &cobra.Command{
		Use:   "explain [flags] [PATH ...]",
		Short: "Show what is in the state files, or explain a kubelet's log",
		Long: `explain shows what is in the kubelet's state files: which pod has which CPUs,
memory, devices and claims, and what is free on each NUMA node. For a damaged
file, it says what was changed.

explain also reads kubelet logs and kubectl's output for pods and events. It
finds the messages that it knows, and says what they mean and what to do.

PATH is a state file, a node's directory or archive, a log, or - for standard
input. Without PATH, explain shows this node.

The exit codes are those of verify. A log that shows a fault gives exit code 1.
A log gives exit code 0 only if a node was checked too. The exit code is 3 if
the pod of --pod or the NUMA node of --numa is not found.`,
		Example: `  ckpt explain
  journalctl -u kubelet -o short-iso | sudo ckpt explain -
  kubectl describe pod dpdk-7x | ckpt explain -
  ckpt explain --cpu 5
  ckpt explain --pod dpdk-7x
  ckpt explain --fits cpu=8,memory=16Gi
  ckpt explain --fits cpu=8,memory=16Gi --set topologyManagerPolicy=restricted
  ckpt explain cpu_manager_state.bak`,
		RunE: o.run,
	}
	o.verifyOptions.addFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&o.with, "with", "", "use the other state files in the kubelet's `DIR` to identify pods in a damaged file")
	o.who.CPU, o.who.NUMA = -1, -1
	f.Var((*numberFlag)(&o.who.CPU), "cpu", "show only which pod has CPU `N`")
	f.Var((*numberFlag)(&o.who.NUMA), "numa", "show only NUMA node `N`")
	f.StringVar(&o.who.Pod, "pod", "", "show only this `POD`, given as [NAMESPACE/]NAME or UID")
	f.StringVar(&o.fits, "fits", "", "check whether the kubelet would admit a new `POD`, given as a manifest file or as cpu=8,memory=16Gi")
	cmd.Flags().StringArrayVar(&o.set, "set", nil, "with --fits, assume `FIELD=VALUE` in the kubelet's configuration; can be repeated")
	outputFlag(cmd, &o.output, textOrJSON...)
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if e, ok := errors.AsType[*pflag.InvalidValueError](err); ok && e.GetFlag().Value.Type() == "int" {
			return fmt.Errorf("--%s takes one number, not %q", e.GetFlag().Name, e.GetValue())
		}
		return noSuchFlag(cmd, err)
	})
	return cmd
}

// run runs ckpt explain. After checking the flags, it does the first of these that applies: it answers --fits, explains
// logs, explains one node, or explains single files.
func (o *explainOptions) run(cmd *cobra.Command, paths []string) error {
	byCPU, byNUMA, byPod := o.who.CPU >= 0, o.who.NUMA >= 0, o.who.Pod != ""
	asksSeveralQuestions := (byCPU && byNUMA) || (byCPU && byPod) || (byNUMA && byPod)
	if asksSeveralQuestions {
		return errors.New("use only one of --cpu, --numa and --pod")
	}
	if cmd.Flags().Changed("pod") && !byPod {
		return errors.New("--pod needs the name or UID of a pod")
	}
	if o.who.Asked() && o.output == "json" {
		return errors.New("--cpu, --numa and --pod work only with text output; omit them to get all assignments as JSON")
	}
	paths = o.pathsBelowRoot(cmd, paths)
	if cmd.Flags().Changed("fits") {
		return o.explainFit(cmd, paths)
	}
	if len(o.set) > 0 {
		return errors.New("explain takes --set only with --fits; to see how a change affects running pods, use ckpt verify --set")
	}
	if handled, err := o.explainIfLog(cmd, paths); handled {
		return err
	}
	place, err := o.oneNodeIn(cmd, paths)
	if err != nil {
		return err
	}
	if place != nil {
		return o.explainNode(cmd, *place)
	}
	if len(paths) > 1 && slices.ContainsFunc(paths, host.IsArchive) { // an archive of nodes is not a compressed state file
		if _, err := onlyNode(cmd, o.root, paths...); err != nil {
			return err
		}
	}
	return o.explainFiles(cmd, host.WithNodesBelow(host.Options{Root: o.root}, paths))
}

// readNodeToExplain reads and assesses the node at place. It returns all that explain shows of a node (the answer, the
// assignments, and the checkpoints of DRA drivers), and the outcome for the exit code.
func (o *explainOptions) readNodeToExplain(cmd *cobra.Command, place host.Options) (report.Explained, assess.Outcome, error) {
	flagOptions, err := o.nodeOptions(cmd)
	if err != nil {
		return report.Explained{}, assess.Unknown, err
	}
	flagOptions.Whole = true // read all state files
	result, err := o.assessNode(cmd, flagOptions, place, false /* oneOfSeveral */)
	if err != nil {
		return report.Explained{}, assess.Unknown, err
	}
	answer := o.nodeAnswer(cmd, result)
	assignments := nodeHoldings(answer.Node, answer.Answers).Observed(result)
	explained := report.Explained{NodeAnswer: answer, Holdings: assignments, Drivers: driverCheckpoints(answer.Node)}
	return explained, result.Outcome, nil
}

// explainNode prints the answer for the node at place and its assignments. With --cpu, --numa or --pod it answers
// only that question, after the node's answer if that is not good. Its error carries the node's exit code.
func (o *explainOptions) explainNode(cmd *cobra.Command, place host.Options) error {
	explained, outcome, err := o.readNodeToExplain(cmd, place)
	if err != nil {
		return err
	}
	show := o.reportOptions()
	show.Content = true
	// Denied is set if permission to read the files was denied.
	filesWereRead := explained.Denied == ""
	if o.who.Asked() && filesWereRead {
		if outcome != assess.Good { // a bad file can make the answer wrong or incomplete
			if err := report.WriteNode(cmd.OutOrStdout(), report.Text, explained.NodeAnswer, show); err != nil {
				return asUndecided(err)
			}
			fmt.Fprintln(cmd.OutOrStdout())
		}
		if !explained.Holdings.CanAnswer(o.who) {
			outcome = assess.Worse(outcome, assess.Unknown)
		}
		return exitAfterWrite(outcome, report.WriteWho(cmd.OutOrStdout(), o.who, explained.Holdings, show))
	}
	write := report.ExplainNode
	if o.output == "json" {
		write = report.ExplainNodeJSON
	}
	return exitAfterWrite(outcome, write(cmd.OutOrStdout(), explained, show))
}

// nodeHoldings returns which containers have which CPUs, memory and devices, according to the state files of node n.
// starts are the simulated starts of its kubelet, one for each release. They are needed for the CPUs that the kubelet
// reserves for the system; the last start supplies those, if the machine is known.
func nodeHoldings(n *node.Snapshot, starts []startup.Result) report.Holdings {
	var machine *machine.Machine
	reserved := ""
	if !n.Gaps.Has(gap.Machine) && len(starts) > 0 {
		machine = &n.Input.Machine
		reserved = starts[len(starts)-1].ReservedCPUs
	}
	var contents []any
	for _, f := range kubelet.Files() {
		if blob, ok := n.Input.Files[path.Base(f.Name)]; ok {
			judged := judgement.Of(blob, judgement.Question{Name: f.Name})
			// A file that was copied from a terminal can have other text around it, such as a prompt. Use what is inside.
			if len(judged.Pasted) == 1 {
				judged = judged.Pasted[0]
			}
			contents = append(contents, judged.Verdict.Content)
		}
	}
	return report.HoldingsOf(contents, podNames(n), machine, reserved)
}

// explainFiles runs ckpt explain for single files. It prints a page or a JSON object for each of the files. With
// --cpu, --numa or --pod, it answers only that question from all files together.
func (o *explainOptions) explainFiles(cmd *cobra.Command, found host.SingleFiles) error {
	paths := found.Paths
	nodes := &fileNodes{o: &o.verifyOptions, cmd: cmd, cache: new(host.Cache)}
	flags, err := nodes.flagsForFiles(paths)
	if err != nil {
		return err
	}
	defer nodes.noteWhatWasNotChecked()
	reader := o.newReader(cmd)
	question, err := nodes.question(flags, reader, paths)
	if err != nil {
		return err
	}
	var hints kubelet.Hints
	if o.with != "" {
		hints, err = hintsFrom(reader, o.with)
		if err != nil {
			return asUndecided(err)
		}
	}
	search := searchWithin(cmd.Context(), o.patience(), hints)
	show := o.fileOptions(cmd, question)
	show.Content = true

	how := judgeOptions{question: question, search: search, explains: true, wholeNodes: nodes.notGood(found)}
	if o.who.Asked() { // the question is only about the content, so the files' nodes are not assessed
		answers := &whoPrinter{w: cmd.OutOrStdout(), who: o.who, show: show}
		if err := o.judgeAll(cmd, reader, paths, answers, how); err != nil || answers.hasAnswered {
			return err
		}
		return exitWith(exitUndecided)
	}
	pages, err := o.newPrinter(cmd.OutOrStdout(), show)
	if err != nil {
		return err
	}
	how.onNode = nodes.assessFile
	how.judgeLogs = true
	return o.judgeAll(cmd, reader, paths, pages, how)
}

// newPrinter returns a printer of a page or a JSON object for each file.
func (o *explainOptions) newPrinter(out io.Writer, show report.Options) (printer, error) {
	if o.output == "json" {
		return report.NewPrinter(out, report.JSON, show)
	}
	return &pagePrinter{w: out, show: show}, nil
}

// driverCheckpoints returns the checkpoints of a node's DRA drivers, matched with the kubelet's claims.
func driverCheckpoints(n *node.Snapshot) (all []report.Driver) {
	var claims []kubelet.Claim
	if state, _, _ := kubelet.ReadDRA(n.Input.Files["dra_manager_state"]); state != nil { // nil if the file is missing or cannot be decoded
		claims = state.List()
	}
	for file, checkpoint := range sorted.All(n.Drivers) {
		all = append(all, report.DriverOf(file, checkpoint, claims))
	}
	return all
}

// whoPrinter answers the question of --cpu, --numa or --pod for single files. It first prints the
// verdict of each file that is not good, and then one answer from all files together.
type whoPrinter struct {
	w           io.Writer
	who         report.Who
	show        report.Options
	contents    []any // the decoded files so far, from which Close answers
	hasFault    bool  // the outcome of some file was not good
	hasAnswered bool  // some content had what the question is about
}

// File takes one input file of explain --cpu, --numa or --pod. It prints the file's verdict if that is not good, and
// keeps the decoded content. Close later answers the question from the contents of all files together.
//
// f may also be other text with state files in it, such as a copy of a terminal session. A single state file in that
// text is treated like an input file. Several may come from different nodes or times, so they must not be combined:
// each gets its own verdict and answer immediately.
func (p *whoPrinter) File(f report.File) error {
	if f.Outcome(false /* strict */) != assess.Good {
		p.hasFault = true
		if err := p.printVerdict(f); err != nil {
			return err
		}
	}
	if f.Verdict.Content != nil {
		p.contents = append(p.contents, f.Verdict.Content)
	}
	if len(f.Pasted) == 1 {
		return p.File(f.Pasted[0])
	}
	for _, inner := range f.Pasted {
		if err := errors.Join(p.printVerdict(inner), p.printHolders(inner.Verdict.Content)); err != nil {
			return err
		}
	}
	return nil
}

// Close answers --cpu, --numa or --pod from the contents of all files that were passed to File. It prints nothing if a
// file was not good and no file had readable content.
func (p *whoPrinter) Close() error {
	if p.hasFault && len(p.contents) == 0 {
		return nil
	}
	return p.printHolders(p.contents...)
}

// printVerdict prints whether f is good or what is wrong with it, as ckpt verify does.
func (p *whoPrinter) printVerdict(f report.File) error {
	text, err := report.NewPrinter(p.w, report.Text, p.show)
	if err != nil {
		return err
	}
	return errors.Join(text.File(f), text.Close())
}

// printHolders prints the answer to --cpu, --numa or --pod from the given decoded files.
func (p *whoPrinter) printHolders(contents ...any) error {
	holdings := report.HoldingsOf(contents, p.show.Pod, nil /* machine */, "" /* reserved */)
	p.hasAnswered = p.hasAnswered || holdings.CanAnswer(p.who)
	return report.WriteWho(p.w, p.who, holdings, p.show)
}

// pagePrinter writes a page for each file, with an empty line between pages.
type pagePrinter struct {
	w       io.Writer
	show    report.Options
	started bool
}

// File writes the explanation of a file, after an empty line unless it is the first.
func (p *pagePrinter) File(f report.File) error {
	if p.started {
		if _, err := fmt.Fprintln(p.w); err != nil {
			return err
		}
	}
	p.started = true
	return report.Explain(p.w, f, p.show)
}

// Close does nothing: each page is written at once.
func (p *pagePrinter) Close() error { return nil }
