package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// npdPrinter writes one line of ASCII for all files: the worst one, and how many more
// are bad.
type npdPrinter struct {
	w      io.Writer
	worst  File
	files  int
	bad    int  // files that need attention
	states bool // some files were written by a checkpoint.State
}

// addFile counts the file, and keeps it if it is the most urgent so far. It writes nothing.
func (n *npdPrinter) addFile(f File) error {
	if n.files == 0 || urgencyRank(f) < urgencyRank(n.worst) {
		n.worst = f
	}
	n.files++
	n.states = n.states || f.StateFile != nil
	if urgencyRank(f) < noUrgency {
		n.bad++
	}
	return nil
}

// close writes the one summary line, in ASCII.
func (n *npdPrinter) close() error { return writeASCIILine(n.w, n.summaryLine()) }

// summaryLine returns the sentence of the most urgent file with the number of other bad ones, or says that all files
// are good.
func (n *npdPrinter) summaryLine() string {
	switch {
	case n.files == 0:
		return "no kubelet checkpoint file was given"
	case n.bad == 0 && n.states:
		return page.Count(n.files, "checkpoint file is good", "checkpoint files are good")
	case n.bad == 0:
		return page.Count(n.files, "kubelet checkpoint file is good", "kubelet checkpoint files are good")
	}
	n.worst.Name = baseName(n.worst.Name)
	_, sentence := n.worst.Sentence()
	if n.worst.OnNode != nil {
		sentence = new(AnswerOf(n.worst.OnNode)).Line()
	}
	sentence = strings.TrimSuffix(sentence, ".")
	if n.bad > 1 {
		sentence += fmt.Sprintf(" (+%d more)", n.bad-1)
	}
	return sentence
}

// noUrgency is the urgency of a file that needs no attention.
const noUrgency = 5

// urgencyRank says how urgently a file needs attention, from 0, the most urgent, to noUrgency. The order is: damaged or
// corrupt, bad in another way, not checked, of another version or kind, without a checksum. A file whose node is good
// has noUrgency.
func urgencyRank(f File) int {
	switch {
	case f.OnNode != nil && f.OnNode.Outcome == assess.Good:
		return noUrgency
	case format.IsCorruptOrDamaged(f.Verdict.State):
		return 0
	case f.isBad():
		return 1
	case f.isUnreadable(), f.OnNode != nil:
		return 2
	case f.Verdict.State == kubelet.StateOther && f.StateFile == nil:
		return 3
	case f.Verdict.State == kubelet.StateUnsigned:
		return 4
	}
	return noUrgency
}

// writeASCIILine writes text as one line. It spells out dashes and ellipses, and replaces other unprintable or
// non-ASCII characters with "?".
func writeASCIILine(w io.Writer, text string) error {
	s := strings.NewReplacer("–", "-", "…", "...").Replace(text)
	s = strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, s)
	_, err := fmt.Fprintln(w, strings.TrimSpace(s))
	return err
}
