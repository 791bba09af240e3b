package report

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

const (
	// widthWithoutTerminal is the width of the table of nodes in a file or a pipe.
	widthWithoutTerminal = 100
	// seeBelow replaces a cell whose text is below the table.
	seeBelow = "see below"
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
		line := nodeCells{name: n.uniqueName(node), release: node.release, problem: node.problem, fix: node.fixCell()}
		lines = append(lines, line)
	}
	if !page.New(width, false /* color */).HasRoomFor(nodeTable(lines)) {
		n.moveLongTextBelow(lines, nodes, width)
	}
	for i, node := range nodes {
		line := &lines[i]
		problemIsLeftOut := line.problem != node.problem // moveLongTextBelow has replaced it
		lineIsIncomplete := len(node.problems) > 1 || problemIsLeftOut || line.fix == seeBelow
		if lineIsIncomplete {
			line.details = append(line.details, node.problemsAndSteps()...)
		}
	}
	p.Table(nodeTable(lines))
	writeNodeDetails(p, lines)
}

// fixCell returns the node's text for the column FIX, whatever its width. It is empty if there is no step and no impact.
func (r nodeRow) fixCell() string {
	switch {
	case len(r.steps) > 1, len(r.impact) > 0: // a fix is never shown without its impact
		return seeBelow
	case len(r.steps) == 1:
		return r.steps[0].Text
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
// and its path goes below the table. A fix may take a quarter; a longer one is replaced by seeBelow, because a command
// must not be cut. The problem gets the width that remains.
func (n *Nodes) moveLongTextBelow(lines []nodeCells, nodes []nodeRow, width int) {
	nameWidth, fixWidth := len("NODE"), len("FIX")
	for i, node := range nodes {
		line := &lines[i]
		if hasPath := line.name != node.host; hasPath && printedWidth(line.name) > width/3 {
			line.name = fmt.Sprintf("%s [%d]", node.host, i+1)
			line.details = []page.Row{{Label: "path", Text: n.uniquePath(node)}}
		}
		if printedWidth(line.fix) > width/4 {
			line.fix = seeBelow
		}
		nameWidth, fixWidth = max(nameWidth, printedWidth(line.name)), max(fixWidth, printedWidth(line.fix))
	}
	const gaps = 3 * len("  ") // between the four columns
	problemWidth := width - nameWidth - len("KUBELET") - fixWidth - gaps
	for i, node := range nodes {
		lines[i].problem = node.problemWithin(problemWidth)
	}
}

// problemsAndSteps returns a row for each problem of a node, for the impact of its fix, and for each step of that fix.
func (r nodeRow) problemsAndSteps() []page.Row {
	var rows output.Rows
	rows.Add("problem", r.problems...)
	if len(rows) == 0 { // no list of problems, so use the one reason that the table shows
		rows.Add("problem", r.problem)
	}
	rows.Add("impact", r.impact...)
	return append(rows, r.steps...)
}

// problemWithin returns the most informative text for the node's problem that fits into width: the problem itself, the
// node's status, or only a pointer to the details below the table. A sentence is never cut, because its start could
// mislead.
func (r nodeRow) problemWithin(width int) string {
	for _, text := range []string{r.problem, r.status} {
		if printedWidth(text) <= width {
			return text
		}
	}
	return seeBelow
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
