package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// npdPrinter writes one line of ASCII for all files: the worst one, and how many more
// are bad.
type npdPrinter struct {
	w               io.Writer
	strict          bool
	worst           File
	files           int
	bad             int  // files that need attention
	hasProgramState bool // some files were written by a checkpoint.State or a DRA driver
}

// addFile counts the file, and keeps it if it is the most urgent so far. It writes nothing.
func (n *npdPrinter) addFile(f File) error {
	if n.files == 0 || n.urgencyRank(f) < n.urgencyRank(n.worst) {
		n.worst = f
	}
	n.files++
	n.hasProgramState = n.hasProgramState || f.StateFile != nil || f.Driver != nil
	if n.urgencyRank(f) < noUrgency {
		n.bad++
	}
	return nil
}

// close writes the one summary line, in ASCII.
func (n *npdPrinter) close() error { return writeASCIILine(n.w, n.summaryLine()) }

// summaryLine returns the one line that -o npd prints for node-problem-detector. If any file needs attention, the line
// is the answer for the most urgent file, followed by the number of others. Otherwise it says how many files are good.
func (n *npdPrinter) summaryLine() string {
	switch {
	case n.files == 0:
		return "no kubelet checkpoint file was given"
	case n.bad == 0 && n.hasProgramState: // not all files are the kubelet's
		return page.Count(n.files, "checkpoint file is good", "checkpoint files are good")
	case n.bad == 0:
		return page.Count(n.files, "kubelet checkpoint file is good", "kubelet checkpoint files are good")
	}
	sentence := strings.TrimSuffix(npdSentence(n.worst, n.strict), ".")
	if n.bad > 1 {
		sentence += fmt.Sprintf(" (+%d more)", n.bad-1)
	}
	return sentence
}

// npdSentence returns the answer for f in one line. If the file was checked on its node, that is the node's answer.
func npdSentence(f File, strict bool) string {
	if f.OnNode != nil {
		nodeAnswer := AnswerOf(f.OnNode)
		return nodeAnswer.line()
	}
	f.Name = baseName(f.Name) // the line should be short
	answer := f.answer(Options{Strict: strict}, brief)
	return f.firstLine(&answer)
}

// The ranks of urgency, with the most urgent first.
const (
	rankDamaged = iota // damaged or corrupt
	rankBad            // bad in another way
	rankUnchecked
	rankNoChecksum
	noUrgency // the file needs no attention
)

// urgencyRank says how urgently a file needs attention, so that the one line of -o npd can name the most urgent file. A
// lower rank is more urgent. A file whose node is good needs no attention, whatever its own verdict.
func (n *npdPrinter) urgencyRank(f File) int {
	outcome := f.Outcome(n.strict)
	switch {
	case f.OnNode == nil && f.isUnreadable():
		return rankUnchecked
	case f.OnNode == nil && f.Verdict.State == kubelet.StateDamaged:
		return rankDamaged
	case outcome == assess.Good && f.OnNode == nil && f.Verdict.State == kubelet.StateUnsigned:
		return rankNoChecksum
	case outcome == assess.Good:
		return noUrgency
	case outcome != assess.Bad:
		return rankUnchecked
	case format.IsCorruptOrDamaged(f.Verdict.State):
		return rankDamaged
	}
	return rankBad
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
