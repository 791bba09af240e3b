package report

import (
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
)

// claimTable is a table about resource claims. Their names and UIDs often make it wider than the terminal, which would
// break its lines inside a name.
type claimTable struct {
	head []string
	rows [][]string
}

func newClaimTable(head ...string) *claimTable { return &claimTable{head: head} }

func (t *claimTable) add(cells ...string) { t.rows = append(t.rows, cells) }

// write writes the table. If it is too wide, each row becomes a paragraph with a line for each cell.
func (t *claimTable) write(p *page.Page) {
	table := newTable(strings.Repeat("l", len(t.head)), t.head...)
	for _, row := range t.rows {
		table.Row(row...)
	}
	if p.HasRoomFor(table) {
		p.Section(table)
		return
	}
	for _, row := range t.rows {
		paragraph := &page.Table{Columns: "lp"}
		for i, cell := range row {
			if cell != "" {
				paragraph.Add(page.Strong.Say(t.head[i]), page.Plain.Say(cell))
			}
		}
		p.Section(paragraph)
	}
}
