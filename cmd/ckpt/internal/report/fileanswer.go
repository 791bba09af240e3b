package report

import (
	"cmp"
	"io"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/fileanswer"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// detail says how much an answer shows: verify is brief, and explain is detailed.
type detail bool

const brief, detailed detail = false, true

// facts returns what package fileanswer needs to know about the file, except for the explanations.
func (f File) facts() *fileanswer.File {
	facts := &fileanswer.File{State: f.StateFile.summary(), IsLog: f.isOnlyALog(), OnNode: f.OnNode != nil}
	facts.File = judgement.File{
		Name: f.Name, Verdict: f.Verdict, Driver: f.Driver, IsProgramState: f.StateFile != nil, Readable: f.Readable,
		Details: f.Details,
	}
	facts.FitsNode = f.OnNode != nil && f.OnNode.Outcome == assess.Good
	if f.Failure != nil {
		facts.ReadError, facts.ReadReason = f.Failure.Message, f.Failure.Reason
	}
	for _, inner := range f.Pasted {
		facts.Pasted = append(facts.Pasted, inner.facts().File)
	}
	return facts
}

// answer returns the answer for the file, judged without its node. d is brief for ckpt verify and detailed for ckpt
// explain. The commands that the answer suggests repeat the user's flags, which o has.
func (f File) answer(o Options, d detail) fileanswer.Answer {
	facts := f.facts()
	facts.Explanations = output.MaskExplanations(f.Explanations, o.ShowSecrets)
	command := "sudo ckpt verify"
	if d == detailed {
		command = "sudo ckpt explain"
	}
	return facts.Answer(fileanswer.Question{
		Strict:    o.Strict,
		Detailed:  d == detailed,
		Sudo:      cmp.Or(o.Asked.Sudo, command+o.rootFlag()),
		RootFlag:  o.rootFlag(),
		NodeFlags: o.rootFlag() + o.Asked.Flags,
		Release:   o.Asked.Release,
		PodName:   o.podName,
	})
}

// firstLine returns the first line of the answer a. a.Sentence has no subject, so the file's name is put before it.
func (f File) firstLine(a *fileanswer.Answer) string { return DisplayName(f.Name) + a.Sentence }

// styleOf returns the style of the first line of a file's answer: Bad for a bad outcome, Good if the file is known to
// be valid, and Caution for anything else.
func styleOf(a *fileanswer.Answer) page.Style {
	switch {
	case a.Outcome == assess.Bad:
		return page.Bad
	case a.Valid:
		return page.Good
	}
	return page.Caution
}

// answerRows returns the rows below a file's first line: its checksums, and then the same rows as for a node.
func answerRows(a *fileanswer.Answer) (rows output.Rows) {
	rows.Add("checksum", a.Checksums...)
	rows.Add("warning", a.Warnings...)
	for _, row := range toldOf(&a.Answer).Rows {
		if row.Label == "fix" && len(a.Choices) > 0 { // each alternative gets a row of its own
			rows.Add("fix", a.Choices[0])
			rows.Add("or", a.Choices[1:]...)
		} else {
			rows = append(rows, row)
		}
		if row.Label == "fix" {
			rows.Add("or", a.KeepEdit)
		}
	}
	return rows
}

// askedFileRows returns a row that says that the checksums of a state file match. The row is for a user who named that
// file, and who gets the answer for its whole node. There is no row if the user asked about the whole node. Nor is
// there one for a wrong checksum, because the node's answer describes that fault.
func (a *NodeAnswer) askedFileRows() (rows output.Rows) {
	if a.result == nil || a.result.Options.File == "" {
		return nil
	}
	name := a.result.Options.File
	v := kubelet.Judge(a.result.Snapshot.Files[name], kubelet.Options{FileName: name, Releases: a.result.Releases})
	if matching := fileanswer.MatchingChecksums(&v); matching != "" {
		rows.Add("file", matching+", so the file is not corrupt")
	}
	return rows
}

// textPrinter writes the answers of ckpt verify for files, as text.
type textPrinter struct {
	w io.Writer
	o Options
	// generalSteps are the next steps that apply to many files, and have already been printed.
	generalSteps map[string]bool
	// lastSentence is the previous file's sentence.
	lastSentence string
}

// addFile writes the answer for the file, or its node's answer if it was checked on a node. A next step that is the
// same for many files is printed only for the first of them.
func (t *textPrinter) addFile(f File) error {
	p := t.o.newPage()
	if f.OnNode != nil {
		t.lastSentence = ""
		f.writeNodeAnswer(p)
		return writePage(t.w, p)
	}
	a := f.answer(t.o, brief)
	switch {
	case t.generalSteps[a.Next]: // it was printed for an earlier file
		a.Next = ""
	case a.NextIsGeneral:
		t.generalSteps[a.Next] = true
	}
	isRepeated := a.Valid && a.Sentence == t.lastSentence
	t.lastSentence = a.Sentence
	if isRepeated && t.o.Width > 0 && f.Verdict.Kind != kubelet.Unknown { // without a terminal, each line must stand alone
		a.Sentence = " is valid too, for the same kubelets."
	}
	p.Answer(styleOf(&a), f.firstLine(&a), answerRows(&a)...)
	return writePage(t.w, p)
}
