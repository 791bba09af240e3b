package report

import (
	"io"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// textPrinter writes the verdicts of files for people: a sentence for each, with the cause and the fix where they are
// known.
type textPrinter struct {
	w io.Writer
	o Options
}

// addFile writes the file's sentence with its cause and fix, or its node's answer if it was checked on a node.
func (l textPrinter) addFile(f File) error {
	p := page.New(l.o.Width, l.o.Color)
	if f.OnNode != nil {
		f.writeNodeAnswer(p)
	} else {
		s, sentence := f.Sentence()
		p.Answer(s, sentence, l.detailRows(f)...)
	}
	_, err := p.WriteTo(l.w)
	return err
}

// detailRows returns the rows below a file's sentence. A log or a file without read permission gets the command to run
// next. A damaged file gets its best explanation and the fix. Any other gets its first error or else its warnings: all
// with Strict, and otherwise only those about CPUs or devices that two pods hold, or CPUs that are unassigned.
func (l textPrinter) detailRows(f File) (rows []page.Row) {
	add := func(label, text string) { rows = append(rows, page.Row{Label: label, Text: text}) }
	corrupt := f.Verdict.State == kubelet.StateCorrupt
	switch {
	case f.Failure != nil && f.Failure.Reason == "permission":
		add("next", l.o.sudoCommand("verify", f.Name))
	case f.isOnlyALog():
		add("next", "ckpt explain"+l.o.rootFlag()+" "+termtext.ShellPath(f.Name))
	case f.Verdict.Kind == kubelet.Unknown: // the sentence says all
	case len(f.Explanations) > 0 && f.Explanations[0].Kind != kubelet.KindUnknown:
		add("cause", Cause(maskExplanations(f.Explanations[:1], l.o)[0], f.Verdict.Kind, l.o.podName))
		if fix := f.fixCommand(l.o); fix != "" {
			add("fix", fix)
		}
	case len(f.Explanations) > 0 && corrupt:
		add("cause", Cause(maskExplanations(f.Explanations[:1], l.o)[0], f.Verdict.Kind, l.o.podName))
		add("note", "pasted text is often edited: check the original file")
	case !format.IsCorruptOrDamaged(f.Verdict.State):
		for _, x := range bySeverity(f.Verdict.Findings) {
			if x.Severity == kubelet.SeverityError {
				if x.Code != finding.WrongKind.Code { // which the sentence names
					add("cause", x.Message)
				}
				break
			}
			heldTwice := x.Code == finding.CPUHeldTwice.Code || x.Code == finding.DeviceHeldTwice.Code // on its node, the answer is no
			if x.Severity == kubelet.SeverityWarning && (l.o.Strict || heldTwice) {
				add("warning", x.Message)
			} else if x.Severity == kubelet.SeverityWarning && x.Code == finding.CPUsUnassigned.Code { // a partial file may look like this
				add("note", x.Message)
			}
		}
	}
	return rows
}

// close does nothing: each file is written at once.
func (l textPrinter) close() error { return nil }
