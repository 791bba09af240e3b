package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

const (
	// widthWithoutTerminal is the width of the table of nodes in a file or a pipe.
	widthWithoutTerminal = 100
	// minProblemWidth keeps some of the problem visible beside very long node names.
	minProblemWidth = 9
)

// nodeCells are the cells of one node in the table, and the rows below the table that have what the cells leave out.
type nodeCells struct {
	name, release, problem, fix string
	details                     []page.Row
}

// writeTable writes a table with a line for each node: its name, release, problem and fix. If a node's line cannot show
// everything, because it has several problems or steps or is too wide, the full text follows below the table.
func (n *Nodes) writeTable(p *page.Page, nodes []nodeRow) {
	width := cmp.Or(n.o.Width, widthWithoutTerminal)
	var lines []nodeCells
	for _, node := range nodes {
		line := nodeCells{name: n.uniqueName(node), release: node.release, problem: node.problemCell(math.MaxInt), fix: node.fixCell(math.MaxInt)}
		lines = append(lines, line)
	}
	if !page.New(width, false /* color */).HasRoomFor(nodeTable(lines)) {
		n.moveLongTextBelow(lines, nodes, width)
	}
	for i, node := range nodes {
		line := &lines[i]
		if !line.showsAllOf(node) {
			line.details = append(line.details, node.problemsAndSteps()...)
		}
	}
	p.Table(nodeTable(lines))
	writeNodeDetails(p, lines)
}

// showsAllOf reports whether the cells have the node's whole problem and fix.
func (c nodeCells) showsAllOf(r nodeRow) bool {
	if len(r.problems) > 1 || len(r.impact) > 0 || c.problem != r.prefix+r.problem {
		return false
	}
	return len(r.steps) == 0 || c.fix == r.steps[0].Text
}

// problemCell returns the node's first problem, shortened to width, and the number of other problems if there is room.
func (r nodeRow) problemCell(width int) string {
	if len(r.problems) <= 1 {
		return shorten(r.prefix+r.problem, width)
	}
	return shorten(fmt.Sprintf("%s%s (+%d more)", r.prefix, r.problems[0], len(r.problems)-1), width)
}

// shorten cuts text to width, and marks the cut. It cuts between words where it can, because a part of a name or a number
// could mislead.
func shorten(text string, width int) string {
	if printedWidth(text) <= width {
		return text
	}
	start := termtext.Truncate(termtext.Sanitize(text), width)
	if space := strings.LastIndexByte(start, ' '); space > 0 {
		return start[:space] + " …"
	}
	return start
}

// fixCell returns the node's only step if it fits into width. Otherwise it sums up the steps, and refers to the text
// below the table. A command is never cut, or shown without its impact.
func (r nodeRow) fixCell(width int) string {
	reference := "see below"
	switch {
	case len(r.impact) > 0:
		reference = "risky, see below"
	case len(r.steps) == 0:
		return ""
	case len(r.steps) == 1 && printedWidth(r.steps[0].Text) <= width:
		return r.steps[0].Text
	}
	if r.fixSummary == "" {
		return reference
	}
	return r.fixSummary + " (" + reference + ")"
}

// fixSummaries has a few words for the kinds of action that can sum up a fix. The earliest row that applies is used.
var fixSummaries = []struct {
	kinds []assess.Kind
	text  string
}{
	{[]assess.Kind{assess.Drain}, "drain the node"},
	{[]assess.Kind{assess.SetConfig, assess.RemoveConfig, assess.CorrectConfig}, "edit settings"},
	{[]assess.Kind{assess.OnlineCPUs}, "put CPUs online"},
	{[]assess.Kind{assess.RestoreFile}, "restore a file"},
	{[]assess.Kind{assess.DeleteFile}, "delete a file"},
	{[]assess.Kind{assess.RunFix}, "repair files"},
	{[]assess.Kind{assess.StopPods, assess.RestartPods}, "restart pods"},
}

// summaryOfFix names the main action of a fix, or returns "" if fixSummaries has no words for any of its actions.
func summaryOfFix(actions []assess.Action) string {
	for _, summary := range fixSummaries {
		applies := func(a assess.Action) bool { return !a.Instead && slices.Contains(summary.kinds, a.Kind) }
		if slices.ContainsFunc(actions, applies) {
			return summary.text
		}
	}
	return ""
}

func nodeTable(lines []nodeCells) *page.Table {
	table := newTable("llll", "NODE", "KUBELET", "PROBLEM", "FIX")
	for _, line := range lines {
		table.Row(line.name, line.release, line.problem, line.fix)
	}
	return table
}

// moveLongTextBelow shortens the cells of lines so that the table fits into width. lines[i] is the table line of
// nodes[i]. A name with a path may take a third of the width; a longer one is replaced by the host name and a number,
// and its path goes below the table. A fix may take a quarter. The problem gets the width that remains.
func (n *Nodes) moveLongTextBelow(lines []nodeCells, nodes []nodeRow, width int) {
	nameWidth, fixWidth := len("NODE"), len("FIX")
	for i, node := range nodes {
		line := &lines[i]
		if hasPath := line.name != node.host; hasPath && printedWidth(line.name) > width/3 {
			line.name = fmt.Sprintf("%s [%d]", node.host, i+1)
			line.details = []page.Row{{Label: "path", Text: n.uniquePath(node)}}
		}
		line.fix = node.fixCell(width / 4)
		nameWidth, fixWidth = max(nameWidth, printedWidth(line.name)), max(fixWidth, printedWidth(line.fix))
	}
	const gaps = 3 * len("  ") // between the four columns
	problemWidth := width - nameWidth - len("KUBELET") - fixWidth - gaps
	for i, node := range nodes {
		lines[i].problem = node.problemCell(max(problemWidth, minProblemWidth))
	}
}

// problemsAndSteps returns a row for each problem of a node, for the impact of its fix, and for each step of that fix.
func (r nodeRow) problemsAndSteps() []page.Row {
	var rows output.Rows
	rows.Add("problem", r.problems...)
	if len(rows) == 0 { // no list of problems, so use the one reason that the table shows
		rows.Add("problem", r.prefix+r.problem)
	}
	rows.Add("impact", r.impact...)
	return append(rows, r.steps...)
}

func printedWidth(text string) int { return termtext.Width(termtext.Sanitize(text)) }

// writeNodeDetails writes the text that did not fit into the table. Nodes with the same text share one paragraph.
func writeNodeDetails(p *page.Page, lines []nodeCells) {
	type paragraph struct {
		nodes   []string
		details []page.Row
	}
	var paragraphs []*paragraph
	byText := map[string]*paragraph{}
	for _, line := range lines {
		if line.details == nil {
			continue
		}
		text := fmt.Sprintf("%q", line.details) // a slice cannot be the key of a map
		if byText[text] == nil {
			byText[text] = &paragraph{details: line.details}
			paragraphs = append(paragraphs, byText[text])
		}
		byText[text].nodes = append(byText[text].nodes, line.name)
	}
	for _, para := range paragraphs {
		p.Line()
		p.Answer(page.Strong, strings.Join(para.nodes, ", ")+":", para.details...)
	}
}
