package command

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/kubelet/undo"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// repairOptions are the flags of the deprecated ckpt repair.
type repairOptions struct {
	destination
	fileFlags
	diagnosisFlags
	fix undo.Fix
}

func newRepair(env Env) *cobra.Command {
	var o repairOptions
	o.env = env
	cmd := &cobra.Command{
		Use:   "repair [flags] FILE",
		Short: "Undo the damage in a state file",
		Args:  onePath,
		RunE:  o.run,
	}
	o.addFileFlags(cmd)
	o.fileFlags.addFlags(cmd)
	o.diagnosisFlags.addFlags(cmd)
	f := cmd.Flags()
	f.StringSliceVar(&o.releases, "kubelet", nil, "`RELEASES` of which one must accept the result (default: all known)")
	f.IntVar(&o.fix.Apply, "apply", 0, "undo explanation `N`, from 1 on (default: the only one, if it is certain)")
	f.BoolVar(&o.fix.Reseal, "reseal", false, "undo nothing, and compute the checksum of the content as it is")
	f.BoolVar(&o.deep, "deep", false, "try more kinds of damage, and search for longer")
	return cmd
}

// checkFlags rejects a wrong use of --apply and --reseal, and checks where the repaired copy of path is to be written.
func (o *repairOptions) checkFlags(cmd *cobra.Command, path string) error {
	switch {
	case cmd.Flags().NFlag() == 0 && !pipename.Is(path): // a guess at the name of ckpt fix, since repair needs a flag
		return &exitError{exitUsage, errors.New("nothing was changed; to repair the file, run: ckpt fix " + termtext.ShellPath(path))}
	case o.fix.Apply < 1 && cmd.Flags().Changed("apply"):
		return errors.New("--apply: explanations are counted from 1 on")
	case o.fix.Apply > 0 && o.fix.Reseal:
		return errors.New("--apply and --reseal exclude each other")
	}
	if err := o.checkDestination(path); err != nil || o.dryRun {
		return err
	}
	return o.checkOutputIsNotSource(path)
}

// run runs the deprecated repair: it diagnoses one file, undoes the damage or reseals it, writes the result unless
// this is a dry run, and prints a summary.
func (o *repairOptions) run(cmd *cobra.Command, args []string) error {
	path := args[0]
	if err := o.checkFlags(cmd, path); err != nil {
		return err
	}
	var source rootFlag // it stays empty, because repair has no --root
	opts, err := o.fileFlags.kubeletOptions(source.newReader(cmd))
	if err != nil {
		return err
	}
	blob, err := source.readBytes(cmd, path)
	if err != nil {
		return asUndecided(err)
	}
	opts = optionsFor(path, blob, opts)
	file := report.File{Name: path, Verdict: judgeBytes(path, blob, opts)}
	if err := o.checkKind(file, blob); err != nil {
		return err
	}
	if !o.fix.Reseal { // resealing only computes a new checksum, so it needs no diagnosis
		search, err := o.newSearch(cmd, o.patience(), source.newReader(cmd))
		if err != nil {
			return err
		}
		o.fix.Explanations = search(blob, opts)
	}
	if err := cmd.Context().Err(); err != nil {
		return err
	}

	repaired, result := o.repairInMemory(path, blob, opts)
	if result.Repaired && !o.dryRun {
		if err := o.checkOutputSuits(kubelet.Judge(repaired, opts).Kind); err != nil {
			return err
		}
		result.Out, result.Backup, err = o.writeRepaired(cmd, path, blob, repaired)
		if err != nil {
			return asUndecided(err)
		}
	}
	return o.printSummary(cmd, result, o.exitCodeFor(file, result), nil /* cause */)
}

// checkKind fails if file, whose content is blob, only looks broken because --kind names the wrong kind.
func (o *repairOptions) checkKind(file report.File, blob []byte) error {
	detected := kubelet.Judge(blob, kubelet.Options{})
	brokenAsGivenKind := o.kind != "" && file.Verdict.State != kubelet.StateOK
	goodAsOtherKind := detected.State == kubelet.StateOK && string(detected.Kind) != o.kind
	if brokenAsGivenKind && goodAsOtherKind {
		return &exitError{exitBad, fmt.Errorf("%q is a good %s file, not a broken %s file", file.Name, detected.Kind, o.kind)}
	}
	return nil
}

// writeRepaired writes repaired, the new content for the file at path, to where the flags say. old is the content that
// was read. It returns the path that was written, and the path of the backup if one was made.
func (o *repairOptions) writeRepaired(cmd *cobra.Command, path string, old, repaired []byte) (written, backup string, err error) {
	why := "ckpt repair"
	if o.fix.Reseal {
		why += " --reseal"
	}
	if old == nil {
		old = []byte{} // the file is empty; to package rewrite, nil would mean that it does not exist
	}
	files := []rewrite.File{{Path: path, Old: old, New: repaired, Why: why}}
	if err := o.writeFiles(cmd, "" /* root */, files); err != nil {
		return "", "", err
	}
	return cmp.Or(o.out, files[0].Path), files[0].Backup, nil
}

// exitCodeFor returns the exit code for a repair of file. It is 0 if the file was repaired and no fault remains, and
// normally 1 otherwise.
//
// If there was no damage to undo, the code is the one that ckpt verify gives for the file. With --output it is 1 even
// then, because the output file that the user expects was not written.
func (o *repairOptions) exitCodeFor(file report.File, result *repairSummary) exitCode {
	hadNoDamage := result.Reason == undo.Nothing
	switch {
	case hadNoDamage && o.out == "":
		return file.Outcome(false /* strict */)
	case !result.Repaired || len(result.Faults) > 0:
		return exitBad
	}
	return exitGood
}

// repairSummary is the report of ckpt repair: the damage that was found and undone, or why the file was not changed.
type repairSummary struct {
	SchemaVersion int                   `json:"schemaVersion"`
	File          string                `json:"file"`
	Repaired      bool                  `json:"repaired"`         // a repair was found, even if this is a dry run
	Reason        string                `json:"reason,omitempty"` // a code for a refusal, such as undo.Nothing
	Error         string                `json:"error,omitempty"`
	Explanations  []kubelet.Explanation `json:"explanations"`        // the possible causes of the damage
	Undone        *kubelet.Explanation  `json:"undone,omitempty"`    // the explanation that was undone; nil after --reseal
	LegacyToo     bool                  `json:"legacyToo,omitempty"` // the copy for older kubelets had the same damage
	Half          bool                  `json:"half,omitempty"`      // only that copy is left, and it may lack data
	Faults        []kubelet.Finding     `json:"faults,omitempty"`    // the errors that the result still has
	Certified     []kubelet.Checksum    `json:"certified,omitempty"` // the checksums that were computed anew
	Exact         bool                  `json:"exact"`               // the file's own text was edited, as in every repair
	Changes       []kubelet.Change      `json:"changes"`
	Gone          []string              `json:"gone"`     // the data that the result lacks, in words
	Kubelets      []kubelet.Answer      `json:"kubelets"` // what each kubelet does with the result
	DryRun        bool                  `json:"dryRun"`
	Out           string                `json:"out,omitempty"` // the path that was written
	Backup        string                `json:"backup,omitempty"`
}

// repairInMemory undoes the damage in blob, the content of the file at path, or reseals it, as the flags say. It
// returns the repaired bytes and the summary to print, which also holds any error.
func (o *repairOptions) repairInMemory(path string, blob []byte, opts kubelet.Options) ([]byte, *repairSummary) {
	//lint:ignore SA1019 The deprecated command forwards to it.
	result, err := kubelet.Repair(blob, o.fix, opts)
	summary := &repairSummary{
		SchemaVersion: 1,
		File:          path,
		DryRun:        o.dryRun,
		Repaired:      err == nil,
		Explanations:  output.MaskExplanations(o.fix.Explanations, o.showSecrets),
		Changes:       output.MaskChanges(result.Changes, o.showSecrets),
		LegacyToo:     result.LegacyToo,
		Half:          result.Half,
		Faults:        result.Faults(),
		Certified:     result.Certified,
		Exact:         result.Exact,
		Gone:          orEmpty(result.Gone),
		Kubelets:      orEmpty(result.After.Kubelets),
	}
	if result.Undone != nil {
		undone := output.MaskExplanations([]kubelet.Explanation{*result.Undone}, o.showSecrets)
		summary.Undone = &undone[0]
	}
	if err != nil {
		summary.Error = err.Error()
	}
	if refusal, ok := errors.AsType[*undo.Error](err); ok { // a refused repair says what its result would have lacked
		summary.Reason, summary.Half = refusal.Reason, refusal.Reason == undo.Half
		summary.Faults, summary.Gone = refusal.Faults, orEmpty(refusal.Gone)
	}
	return result.Bytes, summary
}

// writeText says whether the file was repaired, and lists what was undone, changed, lost and written. If the file was
// not repaired, it lists the possible causes with the numbers that --apply takes.
func (s *repairSummary) writeText(p *page.Page) {
	var rows output.Rows
	if !s.Repaired {
		for i, e := range s.Explanations {
			rows.Add("cause", fmt.Sprintf("%d. %s (%s)", i+1, e.Text, e.Confidence))
		}
	}
	if s.Undone != nil {
		rows.Add("undone", fmt.Sprintf("%s (%s)", s.Undone.Text, s.Undone.Confidence))
	}
	for _, c := range s.Certified {
		rows.Add("resealed", fmt.Sprintf("%s is now %d: a kubelet believes whatever the file says", c.Field, c.Stored))
	}
	addChanges(&rows, s.Changes)
	rows.Add("lost", s.Gone...)
	for _, f := range s.Faults {
		rows.Add("error", f.Message+" ["+f.Code+"]")
	}
	rows.Add("written", s.Out)
	rows.Add("backup", s.Backup)
	p.Answer(page.Strong, s.headline(), rows...)
}

// headline says in one sentence whether the file was repaired, or would be without --dry-run.
func (s *repairSummary) headline() string {
	if !s.Repaired {
		return s.File + " was not changed: " + s.Error + "."
	}
	verb := " was repaired"
	if s.DryRun {
		verb = " can be repaired"
	}
	if s.Half || len(s.Faults) > 0 {
		return s.File + verb + " only in part."
	}
	return s.File + verb + "."
}
