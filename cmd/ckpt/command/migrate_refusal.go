package command

import (
	"errors"
	"maps"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/fileanswer"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// explainRefusal records in s why its files may not be written, and what to do. It returns the command's error, which
// may be nil. With --json, that error includes the steps, because the JSON has no field for them.
func (o *migrateOptions) explainRefusal(cmd *cobra.Command, s *migrateSummary) error {
	var lossy []*migratedFile
	for _, f := range s.Files {
		if f.Error != "" {
			f.refusal = ": " + f.Error
		}
		switch {
		case f.isFaulty:
			o.explainFault(cmd, f)
		case o.allowLoss:
		case f.needsChecksum():
			o.explainMissingChecksum(f)
		case f.losesData() && finding.First(f.Findings, finding.HalvesDiffer) != nil:
			o.explainDifferentHalves(cmd, f)
		case f.losesData():
			f.explainLoss()
			lossy = append(lossy, f)
		}
	}
	s.stepsAfterLoss = stepsAfterLoss(lossy)

	var lines []error
	if o.json {
		var rows output.Rows
		for _, f := range s.Files {
			rows = append(rows, f.refusalRows...)
		}
		for _, row := range append(rows, s.stepsAfterLoss...) {
			lines = append(lines, errors.New(row.Label+": "+row.Text))
		}
	}
	if !o.dryRun {
		lines = append(lines, errors.New("nothing was written"))
	}
	return errors.Join(lines...)
}

// answerOfVerify returns what ckpt verify says about the source of f. release may be empty, and search may be nil.
func (o *migrateOptions) answerOfVerify(f *migratedFile, release string, search judgement.Search) fileanswer.Answer {
	q := judgement.Question{Name: o.source.shown(f.File), Options: o.opts, Search: search, ShowSecrets: o.showSecrets}
	if release != "" {
		q.Releases, q.Gates = []string{release}, o.to.Gates
	}
	file := fileanswer.File{File: judgement.Of(f.old, q)}
	file.Explanations = output.MaskExplanations(file.Explanations, o.showSecrets)
	return file.Answer(fileanswer.Question{Release: judgement.FixRelease(q.Releases)})
}

// explainFault words the refusal of a file that is damaged, corrupt or inconsistent, as ckpt verify does for the target release.
func (o *migrateOptions) explainFault(cmd *cobra.Command, f *migratedFile) {
	switch forTarget := o.answerOfVerify(f, o.to.Release, nil /* search */); {
	case forTarget.IgnoresCorruptNewerCopy: // verify's sentence would say that the target can read the file
		f.refusal = ", because its copy for newer kubelets is corrupt"
	case forTarget.Outcome == assess.Bad:
		f.refusal = ". It" + forTarget.Sentence
	}
	// A plain ckpt fix FILE is the best step, because it only repairs the file. Without that step, ask for the target release.
	search := searchWithin(cmd.Context(), o.patience(), kubelet.Hints{})
	answer := o.answerOfVerify(f, "" /* release */, search)
	repairsFile := len(answer.Actions) > 0 && answer.Actions[0].File != ""
	if !repairsFile && o.to.Release != "" {
		answer = o.answerOfVerify(f, o.to.Release, search)
	}
	if len(answer.Fix) == 0 { // verify sees nothing to repair
		f.refusalRows.Add("next", answer.Next)
		return
	}
	rows := &f.refusalRows
	rows.Add("cause", answer.Causes...)
	switch {
	case pipename.Is(f.File):
		rows.Add("fix", "save the input as a file, and repair that file with ckpt fix")
	case len(answer.Choices) > 0:
		rows.Add("fix", answer.Choices[0])
		rows.Add("or", answer.Choices[1:]...)
	default:
		rows.Add("fix", answer.Fix[0])
		rows.Add("then", answer.Fix[1:]...)
	}
	rows.Add("or", answer.KeepEdit)
}

func (o *migrateOptions) explainDifferentHalves(cmd *cobra.Command, f *migratedFile) {
	f.refusal = ", because its copies for newer and for older kubelets differ"
	o.explainFault(cmd, f)
	label := "or"
	if f.refusalRows == nil {
		label = "next"
	}
	f.refusalRows.Add(label, "to use only the copy for newer kubelets, and accept any other loss, add --allow-loss")
	f.refusalRows.Add("lost", describeLosses(f.Losses)...)
}

func (o *migrateOptions) explainMissingChecksum(f *migratedFile) {
	answer := o.answerOfVerify(f, o.to.Release, nil /* search */)
	f.refusal = ", because it has no checksum, and kubelet " + f.Release + " refuses it without one"
	if answer.Outcome == assess.Bad {
		f.refusal = ". It" + answer.Sentence
	}
	rows := &f.refusalRows
	rows.Add("cause", answer.Causes...)
	rows.Add("lost", describeLosses(f.Losses)...)
	if f.Warning != "" {
		rows.Add("impact", "with a new checksum for this content, "+f.Warning)
	}
	rows.Add("fix", "to repair the file, run on the node: sudo ckpt fix")
	if pipename.Is(f.File) {
		rows.Add("or", "to keep your own edit, save the input as a file, and run ckpt fix --reseal on it")
	} else {
		rows.Add("or", remedy.ToKeepEdit+"ckpt fix --reseal "+termtext.ShellPath(o.source.shown(f.File)))
	}
	rows.Add("or", "to accept the content as it is, add --allow-loss")
}

func (f *migratedFile) explainLoss() {
	rows := &f.refusalRows
	f.refusal = ", because a conversion for kubelet " + f.Release + " would lose data"
	switch {
	case f.Unused != "":
		f.refusal = ". Its data would be lost, because " + f.Unused
	case f.betterGatesKeepAll:
		rows.Add("cause", "kubelet "+f.Release+" can read all of the file only with "+judgement.GateNames(f.betterGates))
	}
	rows.Add("lost", describeLosses(f.Losses)...)
	rows.Add("unknown", describeLosses(f.Gaps)...)
	rows.Add("warning", f.faultsOfSource()...)
	if f.Warning != "" {
		rows.Add("impact", "if you accept the loss, "+f.Warning)
	}
	rows.Add("note", f.Info, f.noteOnGate())
}

// stepsAfterLoss says how to go on with files that would lose data. Feature gates that avoid the loss come first.
func stepsAfterLoss(files []*migratedFile) (rows output.Rows) {
	if len(files) == 0 {
		return nil
	}
	gates, kept := map[string]bool{}, "the data"
	for _, f := range files {
		maps.Copy(gates, f.betterGates)
		if !f.betterGatesKeepAll {
			kept = "some of the data"
		}
	}
	const accept = "to accept the loss, add --allow-loss"
	release := judgement.FixRelease([]string{files[0].Release})
	switch {
	case len(gates) > 0:
		rows.Add("fix", "to keep "+kept+", add "+judgement.GatesFlag(gates)+", and start the kubelet with the same gates")
	case release != "":
		rows.Add("fix", "to see how to prepare a node for this release, run on that node: sudo ckpt verify --kubelet "+release)
	default:
		rows.Add("next", accept)
		return rows
	}
	rows.Add("or", accept)
	return rows
}
