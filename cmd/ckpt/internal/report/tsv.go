package report

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// maxTSV limits the bytes of output for one node. A kubelet keeps the last 2048 bytes of a failed
// container's output in the pod's status.
const maxTSV = 1900

// tsvRow is one line of -o tsv, for a node or a file. effect is "stops", "loses" or "warns" for a bad node, and is
// otherwise empty.
type tsvRow struct {
	name                          string
	outcome                       assess.Outcome
	effect, release, problem, fix string
}

// String returns the row as a line of tab-separated fields, with long fields truncated. A fix that is too long is not
// truncated, but replaced by "sudo ckpt verify", which prints the fix in full.
func (r tsvRow) String() string {
	const maxName, maxRelease, maxProblem = 253, 32, 500 // bytes; a node's name has at most 253
	const maxFix = maxTSV / 2                            // half of the bytes for all lines of one node
	fix := tsvField(r.fix, maxTSV)                       // a fix that is cut here exceeds maxFix, so it is never printed
	if len(fix) > maxFix {                               // part of a command could do harm
		fix = "sudo ckpt verify"
	}
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%s\t%s\n",
		tsvField(r.name, maxName), r.outcome, r.effect, tsvField(r.release, maxRelease), tsvField(r.problem, maxProblem), fix)
}

// tsvField sanitizes text, replaces its tabs, and cuts it after limit bytes with "...".
func tsvField(text string, limit int) string {
	text = strings.ReplaceAll(termtext.Sanitize(text), "\t", " ")
	if len(text) > limit {
		return strings.ToValidUTF8(text[:limit], "") + "..."
	}
	return text
}

// tsvLines returns the node's lines for -o tsv, one for each kubelet release. The first line is for the release that
// decides the outcome. The others are added only if the total stays within maxTSV bytes. If the node's release is
// unknown, there is only the first line, with "?" as its release.
func (a *NodeAnswer) tsvLines() string {
	main := a.mainAnswer()
	first := tsvRowOfNode(a, main)
	if a.OwnUnknown {
		first.release = "?"
		return first.String()
	}
	lines := first.String()
	for _, t := range a.Told {
		line := tsvRowOf(a.Name, t).String()
		if t.Release != main.Release && len(lines)+len(line) <= maxTSV {
			lines += line
		}
	}
	return lines
}

// tsvRowOfNode returns the row that stands for the whole node. It is the row of main, the answer that decides the node's
// outcome, but it also covers what belongs to no single release: warnings, and input that could not be read.
func tsvRowOfNode(a *NodeAnswer, main releaseAnswer) tsvRow {
	row := tsvRowOf(a.Name, main)
	row.outcome = a.overallOutcome()
	switch warning, hint := a.tsvWarnings(); {
	case a.isBadOnlyByWarnings():
		row.effect, row.problem = "warns", strings.Join(a.warningMessages(), "; ")
	case warning != "" && row.outcome == assess.Good:
		row.problem, row.fix = warning, hint
	case warning != "":
		row.problem = cmp.Or(row.problem, a.Undecided) + "; " + warning
	case row.problem == "":
		row.problem = a.Undecided
	}
	return row.noting(assess.SkippedReleaseNote(a.Node))
}

// tsvWarnings returns the warnings that a row has even without --strict, and their advice. If several containers have lost their
// device plugin, only the first is named, because the problem column is short.
func (a *NodeAnswer) tsvWarnings() (warning, hint string) {
	if a.result == nil {
		return "", ""
	}
	var messages, hints []string
	if gone := a.result.GonePluginWarnings(); len(gone) > 0 {
		message := gone[0].Message
		if len(gone) > 1 {
			message += fmt.Sprintf(" (+%d more)", len(gone)-1)
		}
		messages, hints = append(messages, message), append(hints, gone[0].Hint)
	}
	if runningInit := a.runningInitWarning(); runningInit != nil {
		messages, hints = append(messages, runningInit.Message), append(hints, runningInit.Hint)
	}
	return strings.Join(messages, "; "), strings.Join(hints, "; then ")
}

// noting returns the row with a note after its problem. Either may be empty.
func (r tsvRow) noting(note string) tsvRow {
	if r.problem != "" && note != "" {
		r.problem += "; "
	}
	r.problem += note
	return r
}

// tsvRowOf returns the row for the answer of one release on the named node. A bad answer has the effect "stops" if the
// kubelet does not start, and "loses" if it starts but pods lose something.
func tsvRowOf(name string, t releaseAnswer) tsvRow {
	row := tsvRow{name: name, outcome: t.Outcome, release: t.Release,
		problem: strings.Join(t.Problems, ", and "), fix: strings.Join(t.Fix, "; then ")}
	switch {
	case t.Outcome == assess.Bad && t.Stops:
		row.effect = "stops"
	case t.Outcome == assess.Bad:
		row.effect = "loses"
	}
	return row
}

// writeTSV writes the file's line for -o tsv. If the file was checked on its node, it writes the node's lines instead,
// with the file's name in place of the node's.
func (f File) writeTSV(w io.Writer, strict bool) error {
	if f.OnNode != nil {
		a := AnswerOf(f.OnNode)
		a.Name = f.Name
		return WriteNode(w, TSV, a, Options{})
	}
	row := tsvRow{name: f.Name, outcome: f.Outcome(strict)}
	if row.outcome != assess.Good {
		a := f.answer(Options{Strict: strict}, brief)
		row.problem, row.fix = f.firstLine(&a), strings.Join(a.Fix, "; then ")
	}
	_, err := io.WriteString(w, row.String())
	return err
}
