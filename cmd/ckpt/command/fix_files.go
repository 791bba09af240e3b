package command

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/fileanswer"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// planFiles plans the repair of the files at paths. It asks the same question about them as ckpt verify, and takes each
// repair from that judgement or from the file's node. It refuses archives and standard input.
func (o *fixOptions) planFiles(cmd *cobra.Command, where host.Options, paths []string) (plan repair.Plan, err error) {
	releases, err := parseSimulatedReleases(o.releases)
	if err != nil {
		return plan, err
	}
	nodes := &fileNodes{o: &verifyOptions{nodeFlags: o.nodeFlags, console: o.console}, cmd: cmd, cache: where.Cache}
	flags, err := nodes.flagsForFiles(paths)
	if err != nil {
		return plan, err
	}
	flags.releases, flags.gates = releases, onlyFileGates(o.gates) // a file is converted only if the user names a release
	q, err := nodes.question(flags, o.newReader(cmd), paths)
	if err != nil {
		return plan, err
	}
	q.Search = searchWithin(cmd.Context(), o.patience(), kubelet.Hints{})
	var files []repair.NamedFile
	for _, path := range paths {
		if err := o.checkIsPlainFile(cmd, path); err != nil {
			return plan, err
		}
		q.Name = path
		file, err := o.chooseChange(nodes, q)
		if err != nil {
			return plan, asUndecided(err)
		}
		files = append(files, file)
	}
	nodes.noteWhatWasNotChecked()
	request := o.request(where)
	if nodes.snap != nil && nodes.allOnOneNode(paths) {
		request.Dir = nodes.dirOf(paths[0])
	}
	plan, err = repair.ForFiles(cmd.Context(), request, files)
	if err != nil {
		return plan, readError(err)
	}
	if plan.Assessment != nil {
		printNotesOnNode(cmd, plan.Assessment.Before.Snapshot)
	}
	for _, note := range slices.Compact(plan.Notes) {
		printNote(cmd, note)
	}
	return plan, cmd.Context().Err()
}

// request returns what package repair needs to read nodes, and to suggest commands for them.
func (o *fixOptions) request(where host.Options) repair.Request {
	r := repair.Request{Where: where, AllowLoss: o.allowLoss, Boot: o.boot, Reseal: o.reseal, Flags: o.argsToRead}
	if o.nodeDir != "" {
		r.Dir = o.namedDir(o.env, o.nodeDir)
	}
	return r
}

// argsToRead returns those of the user's flags that still apply if the node is read with where.
func (o *fixOptions) argsToRead(where host.Options) assess.NodeFlags {
	flags := o.nodeFlags
	flags.root, flags.only = where.Root, string(where.Only)
	flags.config, flags.configDir, flags.noConfig = where.Config, where.ConfigDir, where.NoConfig
	flags.description, flags.sysDir, flags.procDir = where.Machine, where.Sysfs, where.Procfs
	if where.Flags == nil {
		flags.kubeletFlags.line = nil
	}
	if where.Gates == nil {
		flags.gates = nil
	}
	return flags.sameNodeArgs()
}

// chooseChange judges the file that q names, and returns its repair or its resealed version.
func (o *fixOptions) chooseChange(nodes *fileNodes, q judgement.Question) (repair.NamedFile, error) {
	snap, onNode, err := nodes.readNodeOf(q.Name)
	if err != nil {
		return repair.NamedFile{}, err
	}
	blob, err := o.readBytes(nodes.cmd, q.Name)
	if onNode && input.IsAbsent(err) && !o.reseal { // only the node can tell whether the file is needed, and rebuild it
		return repair.NamedFile{Change: remedy.Change{File: q.Name}}, nil
	}
	if err != nil {
		return repair.NamedFile{}, err
	}
	if onNode {
		q.OnNode, q.Unchecked = true, nil
		if len(q.Releases) > 0 {
			q.Gates = snap.Settings().FormatGates()
		}
	}
	judged := judgement.Of(blob, q)
	if judged.Verdict.Kind == kubelet.Unknown && judged.Fix.Refusal != nil && isLogWithoutStateFile(q.Name, blob, false /* anyText */) {
		change := remedy.Change{Refusal: &remedy.Refusal{Condition: fileanswer.LogInsteadOfFile}}
		change.File = q.Name
		return repair.NamedFile{Change: change, Foreign: true}, nil
	}
	change := judged.Fix
	if o.reseal {
		change = judged.Reseal
	}
	mayKeepEdit := !o.reseal && judged.HasEditToKeep()
	if refusal := change.Refusal; refusal != nil && mayKeepEdit && !onNode { // a node gives its own advice
		refusal.Alternative = remedy.ToKeepEdit + "ckpt fix --reseal" + rerunArgs(nodes.cmd, []string{q.Name})
	}
	if !onNode && judged.Verdict.Kind != kubelet.Unknown {
		change.LacksNode = true
	}
	if change.Steps != nil {
		blob = change.New
	}
	change.Note = o.noteOnKeptFormat(blob, q)
	change.File = q.Name
	unchecked := finding.First(judged.Verdict.Findings, finding.NeedsNode)
	if unchecked != nil {
		printNote(nodes.cmd, q.Name+": "+unchecked.Message)
	}
	isForeign := judged.Verdict.Kind == kubelet.Unknown && judged.Verdict.State != kubelet.StateDamaged
	return repair.NamedFile{Change: change, Foreign: isForeign, NeedsNode: unchecked != nil, MayKeepEdit: mayKeepEdit}, nil
}

// noteOnKeptFormat says why the fixed file blob does not have the format that the release of --kubelet writes. It returns ""
// if the file has that format, or if the user has named no release.
func (o *fixOptions) noteOnKeptFormat(blob []byte, q judgement.Question) string {
	release := judgement.FixRelease(q.Releases)
	if release == "" {
		return ""
	}
	m, err := kubelet.Migrate(blob, kubelet.Target{Release: release, Gates: q.Gates}, q.KubeletOptions(kubelet.Unknown))
	if err != nil || m.From == m.To {
		return ""
	}
	note := fmt.Sprintf("kubelet %s reads %s, so no conversion is needed; to write %s anyway, ", release, m.From, m.To)
	if q.OnNode || o.root != "" || o.containers != "" { // the command below would not be enough
		return note + "see ckpt migrate --help"
	}
	flags := "--kubelet " + release
	if len(m.Gates) > 0 {
		flags += " " + judgement.GatesFlag(m.Gates)
	}
	return note + "run: ckpt migrate " + flags + " --in-place " + termtext.ShellPath(q.Name)
}
