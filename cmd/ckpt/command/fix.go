package command

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/host"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/rewrite"
	"github.com/kubeckpt/ckpt/internal/termtext"
)

// fix is a plan with the files to write.
type fix struct {
	report.Fix
	dir   string // of the log
	files []rewrite.File
}

// add adds a file to write.
func (f *fix) add(c remedy.Change, path string) {
	f.Files = append(f.Files, report.Fixed{Change: c, Path: path})
	file := rewrite.File{Path: path, Old: c.Old, New: c.New, Why: c.What(), Basis: c.Basis()}
	if c.Lossy() {
		file.Cost = &rewrite.Cost{}
		for _, h := range c.Loses {
			if !c.Unread {
				file.Cost.Pods = append(file.Cost.Pods, h.Pod)
			}
		}
	}
	f.files = append(f.files, file)
}

type fixOptions struct {
	nodeFlags
	display
	yes, allowLoss, dryRun, undo, boot bool
	output                             string
}

func newFix(env Env) *cobra.Command {
	var o fixOptions
	cmd := &cobra.Command{
		Use:   "fix [flags] [FILE ...]",
		Short: "Repair or adapt the kubelet's state files so that it starts",
		Long: `fix makes the smallest change to the kubelet's state files with which it starts. It
undoes damage, converts files from another release, and adapts files to a changed
machine or policy. It shows the plan, asks, stops the kubelet, writes the files and
starts the kubelet again. The old files are kept.

Running pods keep what they have, unless you add --allow-loss. The kubelet's
configuration is never changed.

With FILE it only repairs that file. Add --kubelet to convert it as well.

With --boot it does not ask. It changes files only before any pod has run since the
machine was started, so that pods have nothing to lose, and always ends with exit code 0.

Exit codes: 0 the kubelet starts; 1 it does not, or nothing was written; 2 wrong usage;
3 a file cannot be read or written, or a kubelet is running.`,
		Example: `  sudo ckpt fix
  sudo ckpt fix --kubelet 1.36     # before that kubelet is installed
  sudo ckpt fix --undo`,
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd, env, args) },
	}
	o.nodeFlags.addFlags(cmd)
	f := cmd.Flags()
	f.Lookup("kubelet").Usage = "the `RELEASE` that should start, such as 1.37 (default: the node's)"
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask")
	f.BoolVar(&o.allowLoss, "allow-loss", false, "allow changes that take something from running pods")
	f.BoolVar(&o.dryRun, "dry-run", false, "only show the plan")
	f.BoolVar(&o.undo, "undo", false, "put back the files that the last fix changed")
	f.BoolVar(&o.boot, "boot", false, "to run before each start of the kubelet: only fix files after a boot, before any pod runs")
	cmd.MarkFlagsMutuallyExclusive("boot", "undo")
	cmd.MarkFlagsMutuallyExclusive("boot", "allow-loss")
	outputFlag(cmd, &o.output, textOrJSON...)
	o.addColorFlag(cmd)
	return cmd
}

func (o *fixOptions) run(cmd *cobra.Command, env Env, args []string) error {
	if !slices.Contains(textOrJSON, o.output) {
		return unknown("--output", o.output, textOrJSON)
	}
	if len(o.releases) > 1 {
		return fmt.Errorf("one kubelet is to start: give --kubelet once, got it %d times", len(o.releases))
	}
	told := fix{Fix: report.Fix{DryRun: o.dryRun}}
	var err error
	switch {
	case o.boot && len(args) > 0:
		return errors.New("--boot is for the whole node: it takes no FILE")
	case o.boot:
		o.beforeStart(cmd, env)
		return nil
	case o.undo:
		err = o.planUndo(&told, args)
	case len(args) > 0:
		err = o.planFiles(cmd, &told, args)
	default:
		err = o.planNode(cmd, env, &told)
	}
	if err != nil {
		return err
	}
	return o.carryOut(cmd, env, &told)
}

// planNode plans for the kubelet of a node.
func (o *fixOptions) planNode(cmd *cobra.Command, env Env, told *fix) error {
	o.whole = true
	w, err := o.where(cmd, nil)
	if err != nil {
		return err
	}
	n, err := readNode(cmd, w)
	if err != nil {
		return err
	}
	for _, text := range n.Notes {
		note(cmd, text)
	}
	planned, err := assess.PlanFix(cmd.Context(), n, assess.FixOptions{Flags: o.again(), AllowLoss: o.allowLoss, Boot: o.boot})
	switch {
	case err != nil:
		return undecided(err)
	case planned.Before.Denied != "":
		return undecided(fmt.Errorf("%s cannot be read: permission denied; try again with sudo", planned.Before.Denied))
	case planned.Undecided() != nil:
		return undecided(planned.Undecided().Err)
	}
	told.Assessment, told.Refused = planned, planned.Refused
	for _, f := range kubelet.Files() {
		c := planned.Plan.Change(filepath.Base(f.Name))
		if c == nil {
			continue
		}
		path, err := rewrite.Real(o.root, f.Path(n.RootDir))
		if err != nil {
			return undecided(err)
		}
		told.add(*c, path)
	}
	told.dir, err = rewrite.Real(o.root, n.Dir)
	if len(told.files) == 0 {
		err = nil // there may be no directory
	}
	return undecided(err)
}

// planFiles plans for files of which the node is not known.
func (o *fixOptions) planFiles(cmd *cobra.Command, told *fix, paths []string) error {
	releases, err := startReleases(o.releases)
	if err != nil {
		return err
	}
	for _, path := range paths {
		if host.IsArchive(path) {
			return fmt.Errorf("%q is an archive: run ckpt fix on the node", path)
		}
		blob, err := o.files.read(cmd, path)
		if err != nil {
			return undecided(err)
		}
		if path == input.Stdin {
			return errors.New("standard input cannot be replaced: name a file")
		}
		real, err := rewrite.Real(o.root, path)
		if err != nil {
			return undecided(err)
		}
		if c := remedy.FindAlone(cmd.Context(), filepath.Base(path), blob, releases); c != nil {
			c.File = path
			told.add(*c, real)
			continue
		}
		f := report.Fixed{Change: remedy.Change{File: path}}
		v := kubelet.Judge(blob, kubelet.Options{FileName: path, Releases: releases})
		fault := slices.IndexFunc(v.Findings, func(f kubelet.Finding) bool { return f.Severity == kubelet.SeverityError })
		switch {
		case v.State == kubelet.StateCorrupt || v.State == kubelet.StateDamaged:
			f.Left = string(v.State) + ", and could not be restored"
		case fault >= 0 && len(releases) == 0:
			f.Left = "left as it is: " + v.Findings[fault].Message
		case len(releases) > 0 && slices.ContainsFunc(v.Kubelets, func(a kubelet.Answer) bool { return a.Verdict != kubelet.Accepted }):
			f.Left = "from another release, and kubelet " + releases[0] + " does not know all that it says"
		}
		told.Files = append(told.Files, f)
	}
	if len(told.files) > 0 {
		told.dir = filepath.Dir(told.files[0].Path)
	}
	return nil
}

// planUndo plans to put back what was changed last, beside the state files or a named one.
func (o *fixOptions) planUndo(told *fix, args []string) error {
	if len(args) > 1 {
		return fmt.Errorf("--undo takes one FILE, got %d", len(args))
	}
	dir, only := node.StateDir, ""
	if len(args) == 1 {
		dir = filepath.Dir(args[0])
	}
	var err error
	told.Undo = true
	if told.dir, err = rewrite.Real(o.root, dir); err == nil {
		if len(args) == 1 {
			only = filepath.Join(told.dir, filepath.Base(args[0]))
		}
		told.files, err = rewrite.Open(told.dir).Last(only)
	}
	if err != nil {
		return undecided(err)
	}
	for _, f := range told.files {
		told.Files = append(told.Files, report.Fixed{Change: remedy.Change{File: filepath.Base(f.Path), New: f.New}, Path: f.Path})
	}
	return nil
}

// carryOut shows the plan, asks, and writes.
func (o *fixOptions) carryOut(cmd *cobra.Command, env Env, told *fix) error {
	var unit *rewrite.Unit
	if _, isNode := rewrite.KubeletDir(filepath.Join(told.dir, preflight.CPUManagerState)); isNode && len(told.files) > 0 && !told.Refused {
		if unit = rewrite.FindUnit(cmd.Context(), told.dir); unit != nil && !o.boot { // which waits for us
			told.Stop, told.Start = unit.Runs(), (unit.Runs() || unit.Failed()) && !(told.Assessment != nil && told.Assessment.Planned)
			told.Down = !told.Stop && !told.Start
		}
	}
	show := o.display.options(env)
	if o.output == "text" {
		if err := report.WritePlan(cmd.OutOrStdout(), told.Fix, show); err != nil {
			return undecided(err)
		}
	}
	var failed error
	switch {
	case len(told.files) == 0 || told.Refused || o.dryRun:
	case !o.yes && (!env.Interactive || o.output != "text"):
		if told.Refused = true; o.output == "text" {
			fmt.Fprintf(cmd.OutOrStdout(), "Nothing has been changed yet. To do it: %s --yes\n", again(cmd))
		}
	case !o.yes && (!confirmed(cmd) || cmd.Context().Err() != nil):
		if cmd.Context().Err() != nil {
			return &exitError{exitInterrupted, errors.New("interrupted; nothing was changed")}
		}
		told.Refused = true
	case !o.yes && told.Assessment != nil && !told.same(o.replan(cmd, env)):
		return undecided(errChanged)
	default:
		if failed = o.write(cmd, env, told, unit); told.Written {
			told.note(env)
		}
	}
	write := report.WriteFixed
	if o.output == "json" {
		write = report.WriteFixJSON
	}
	if err := write(cmd.OutOrStdout(), told.Fix, show); err != nil {
		return undecided(err)
	}
	switch {
	case errors.Is(failed, context.Canceled):
		return cmd.Context().Err()
	case failed != nil:
		return undecided(failed)
	case told.Undo && told.Written && cmd.Flags().NArg() == 0 && o.output == "text":
		verify := verifyOptions{nodeFlags: o.nodeFlags, display: o.display}
		_ = verify.nodes(cmd, env, &places{all: here(host.Where{Root: o.root})}, report.Text) // it may well be broken again
	}
	return exit(int(told.Outcome()))
}

// note has the journal keep what was changed, and on what evidence.
func (f *fix) note(env Env) {
	if env.Journal == nil {
		return
	}
	var text strings.Builder
	_ = errors.Join(report.WritePlan(&text, f.Fix, report.Options{}), report.WriteFixed(&text, f.Fix, report.Options{})) // a Builder takes all
	for line := range strings.Lines(text.String()) {
		env.Journal(strings.TrimSuffix(line, "\n"))
	}
}

// again is the command as it was given.
func again(cmd *cobra.Command) string {
	words := []string{"sudo ckpt fix"}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		words = append(words, "--"+f.Name)
		if list, ok := f.Value.(pflag.SliceValue); ok {
			words = append(words, termtext.ShellWord(strings.Join(list.GetSlice(), ",")))
		} else if f.Value.Type() != "bool" {
			words = append(words, termtext.ShellWord(f.Value.String()))
		}
	})
	for _, arg := range cmd.Flags().Args() {
		words = append(words, termtext.ShellWord(arg))
	}
	return strings.Join(words, " ")
}

// confirmed asks a person.
func confirmed(cmd *cobra.Command) bool {
	fmt.Fprint(cmd.OutOrStdout(), "Continue? [y/N] ")
	answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
	return slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer)))
}
