package command

import (
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// planFiles plans the repair of the files at paths. It asks the same question about them as ckpt verify, and takes each
// repair from that judgement. It refuses archives and standard input.
func (o *fixOptions) planFiles(cmd *cobra.Command, cache *host.Cache, paths []string) (repair.Plan, error) {
	plan := repair.ForFiles()
	releases, err := parseSimulatedReleases(o.releases)
	if err != nil {
		return plan, err
	}
	nodes := &fileNodes{o: &verifyOptions{nodeFlags: o.nodeFlags, console: o.console}, cmd: cmd, cache: cache}
	flags, err := nodes.flagsForFiles(paths)
	if err != nil {
		return plan, err
	}
	flags.releases, flags.gates = releases, onlyFileGates(o.gates) // a file is converted only if the user names a release
	q, err := nodes.question(flags, o.newReader(cmd), paths[0])
	if err != nil {
		return plan, err
	}
	q.Search = searchWithin(cmd.Context(), o.patience(), kubelet.Hints{})
	if o.reseal { // the edit is kept, so there is no need to find it
		q.Search = func([]byte, kubelet.Options) []kubelet.Explanation { return nil }
	}
	for _, path := range paths {
		if err := o.checkIsPlainFile(cmd, path); err != nil {
			return plan, err
		}
		q.Name = path
		if err := o.planFile(&plan, nodes, q); err != nil {
			return plan, asUndecided(err)
		}
	}
	if len(plan.Files) == 0 {
		return plan, cmd.Context().Err()
	}
	// The snapshot now has all planned changes, so the notes of its answer say whether something else stops the kubelet.
	last, err := nodes.assessFile(paths[len(paths)-1])
	if err != nil {
		return plan, err
	}
	if last != nil && last.Outcome == assess.Good {
		for _, note := range last.Main.Notes {
			printNote(cmd, note)
		}
	}
	return plan, cmd.Context().Err()
}

// planFile adds the file that q names to the plan.
func (o *fixOptions) planFile(plan *repair.Plan, nodes *fileNodes, q judgement.Question) error {
	blob, err := o.readBytes(nodes.cmd, q.Name)
	if err != nil {
		return err
	}
	snap, onNode, err := nodes.readNodeOf(q.Name)
	if err != nil {
		return err
	}
	if onNode {
		q.OnNode, q.Unchecked = true, nil
		if len(q.Releases) > 0 {
			q.Gates = snap.Settings().FormatGates()
		}
	}
	judged := judgement.Of(blob, q)
	change := judged.Fix
	if o.reseal {
		change = judged.Reseal
	} else if remedy.RefusalOf(change) != nil && judged.Reseal.Steps != nil && !onNode {
		remedy.RefusalOf(change).Alternative = remedy.ToKeepEdit + "ckpt fix --reseal" + rerunArgs(nodes.cmd, []string{q.Name})
	}
	change.File = q.Name
	if unchecked := finding.First(judged.Verdict.Findings, finding.NeedsNode); unchecked != nil {
		printNote(nodes.cmd, q.Name+": "+unchecked.Message)
		plan.FilesOutcome = assess.Worse(plan.FilesOutcome, assess.Unknown)
	}
	if onNode && remedy.RefusalOf(change) == nil {
		outcome, err := o.checkOnNode(nodes, &change)
		if err != nil {
			return err
		}
		plan.FilesOutcome = assess.Worse(plan.FilesOutcome, outcome)
	}
	isForeign := judged.Verdict.Kind == kubelet.Unknown && judged.Verdict.State != kubelet.StateDamaged
	return plan.AddFile(o.root, change, isForeign)
}

// checkOnNode returns what ckpt verify says about a node's file after a change. It replaces the change by a refusal if
// the file stays bad without any step, or if a resealed edit would stop the kubelet or put running pods at risk.
func (o *fixOptions) checkOnNode(nodes *fileNodes, change *remedy.Change) (assess.Outcome, error) {
	changed := startup.Files{}
	if change.Steps != nil {
		changed[filepath.Base(change.File)] = change.New
	}
	after, err := nodes.assessWith(change.File, changed)
	if err != nil {
		return assess.Unknown, err
	}
	var risk *assess.EditRisk
	if change.Steps != nil && change.Steps[0].Does == remedy.Reseal {
		risk, err = assess.RiskOfEdit(after.Snapshot, after.Options)
		if err != nil {
			return assess.Unknown, err
		}
	}
	answer := assess.InOneLine(after)
	fixNode := "to repair the whole node, run: sudo ckpt fix" + after.Options.Flags
	if len(o.releases) > 0 {
		fixNode += " --kubelet " + termtext.ShellWord(o.releases[0])
	}
	var refusal *remedy.Refusal
	switch {
	case change.Steps == nil && after.Outcome == assess.Bad:
		refusal = &remedy.Refusal{Condition: "intact, but it does not fit its node", Cause: answer, WayOut: []string{fixNode}}
	case risk != nil && risk.Stops:
		refusal = remedy.NotResealed(risk.Cause)
		refusal.Alternative = "if the edit is not the cause, undo it first; " + fixNode
	case risk != nil && !o.allowLoss:
		refusal = remedy.NotResealed(risk.Cause)
		refusal.WayOut = []string{"check that the edit leaves the entries of running pods as they were"}
		refusal.Alternative = "to accept the risk for running pods, add --allow-loss"
	case risk != nil:
		change.Steps[0].Basis = risk.Cause
	case after.Outcome == assess.Bad:
		printNote(nodes.cmd, "after this fix, "+answer+"; "+fixNode)
	case after.Outcome == assess.Unknown:
		printNote(nodes.cmd, change.File+": "+answer)
	}
	if refusal != nil {
		refused := remedy.Refused(refusal)
		refused.File = change.File
		*change = refused
		return after.Outcome, nil
	}
	nodes.snap = after.Snapshot // the next file of this node is judged together with this change
	return after.Outcome, nil
}
