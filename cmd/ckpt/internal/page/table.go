package page

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// gap is the number of columns between two cells.
const gap = 2

// Table is rows of cells, which Page.Table writes in aligned columns. It is as wide as its cells need, even if the
// terminal is narrower: a line that the terminal wraps can still be copied as one line.
type Table struct {
	// Columns has a letter for each column: l aligns its cells left, and r aligns them right.
	// The last column may be p, for prose that wraps.
	Columns string

	head []Span
	rows [][]Span
}

// Head names the columns.
func (t *Table) Head(names ...string) {
	for _, name := range names {
		t.head = append(t.head, Strong.Say(name))
	}
}

// Row adds a row of plain cells.
func (t *Table) Row(cells ...string) {
	var spans []Span
	for _, cell := range cells {
		spans = append(spans, Plain.Say(cell))
	}
	t.Add(spans...)
}

// Add adds a row of styled cells. The row may have fewer cells than the table has columns.
func (t *Table) Add(cells ...Span) { t.rows = append(t.rows, cells) }

// Empty reports whether the table has no rows.
func (t *Table) Empty() bool { return len(t.rows) == 0 }

// Section writes a table, after an empty line if there is something above it. An empty table writes nothing.
func (p *Page) Section(t *Table) {
	if !t.Empty() {
		if p.out.Len() > 0 {
			p.Line()
		}
		p.Table(t)
	}
}

// Table writes the rows of t in aligned columns, below its head. It leaves out empty columns, and writes nothing if t
// has no rows.
func (p *Page) Table(t *Table) {
	widths := t.widths()
	if len(t.rows) > 0 && t.head != nil {
		p.writeTableRow(t, widths, t.head)
	}
	for _, row := range t.rows {
		p.writeTableRow(t, widths, row)
	}
}

// HasRoomFor reports whether the terminal is as wide as the table, or there is no terminal.
func (p *Page) HasRoomFor(t *Table) bool {
	total := -gap // the first column has no gap before it
	for _, width := range t.widths() {
		if width > 0 {
			total += gap + width
		}
	}
	return p.columns == 0 || total <= p.columns
}

// widths returns the width of each column, which is that of its widest cell or its heading. A column whose rows are all
// empty has the width 0 even if it has a heading, so that it is left out.
func (t *Table) widths() []int {
	widths := make([]int, len(t.Columns))
	for _, row := range t.rows {
		for i, cell := range row {
			widths[i] = max(widths[i], termtext.Width(termtext.Sanitize(cell.Text)))
		}
	}
	for i, cell := range t.head {
		if widths[i] > 0 {
			widths[i] = max(widths[i], len(cell.Text))
		}
	}
	return widths
}

// writeTableRow writes one row, with each cell padded to the width of its column. Columns of width 0 are skipped. A
// column of type 'r' is aligned right. A column of type 'p' is prose: its text is wrapped, and it ends the row.
func (p *Page) writeTableRow(t *Table, widths []int, cells []Span) {
	var line []Span
	gapBefore := 0 // the first visible column has none
	for i, cell := range cells {
		if widths[i] == 0 {
			continue
		}
		line = append(line, Span{Text: strings.Repeat(" ", gapBefore)})
		gapBefore = gap
		if t.Columns[i] == 'p' {
			p.writeWrapped(line, cell.Style, cell.Text)
			return
		}
		fill := Span{Text: strings.Repeat(" ", widths[i]-termtext.Width(termtext.Sanitize(cell.Text)))}
		if t.Columns[i] == 'r' {
			line = append(line, fill, cell)
		} else {
			line = append(line, cell, fill)
		}
	}
	p.Line(line...)
}
