package report

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// addChangeRows adds the rows for the changes to a node's files: what changes, what that is based on, and what pods lose.
// Files whose changes have the same basis share that row, and files with the same change share that row too.
func addChangeRows(rows *output.Rows, files []Fixed, node *assess.Fix) {
	hasSameBasis := func(a, b Fixed) bool {
		return len(a.Steps) == 1 && len(b.Steps) == 1 && a.basisRow(a.Steps[0]) == b.basisRow(b.Steps[0])
	}
	for _, group := range groupAlike(files, hasSameBasis) {
		for _, row := range rowsOfChanges(group) {
			rows.Add(row.Label, node.Before.WithPodNames(row.Text))
		}
		var losses output.Rows
		for _, c := range group {
			if c.Lossy() {
				losses.Add("impact", node.Costs(&c.Change)...)
				continue
			}
			for _, h := range c.Loses { // the change drops assignments that no running pod has
				if resources := describeAssignments(h); resources != "" {
					losses.Add("note", node.Before.WithPodNames(h.Pod)+" had "+resources)
				}
			}
		}
		for _, row := range losses {
			*rows = collections.AppendUnique(*rows, row)
		}
	}
}

// rowsOfChanges returns the rows for the steps of one file, or of several files that have one step each, with the same basis.
func rowsOfChanges(files []Fixed) (rows output.Rows) {
	hasSameStep := func(a, b Fixed) bool { return a.Steps[0].What == b.Steps[0].What }
	for _, alike := range groupAlike(files, hasSameStep) {
		names := page.And(collections.MapSlice(alike, func(c Fixed) string { return c.File })...)
		for _, c := range alike {
			for _, row := range c.stepRows() {
				if row.Label == "change" {
					row.Text = names + ": " + row.Text
				}
				if len(files) == 1 || !slices.Contains(rows, row) {
					rows = append(rows, row)
				}
			}
		}
	}
	if len(files) == 1 {
		return rows
	}
	basis := files[0].basisRow(files[0].Steps[0])
	return append(slices.DeleteFunc(rows, func(row page.Row) bool { return row == basis }), basis)
}

// groupAlike divides files into groups whose members are like their first one, and keeps their order otherwise.
func groupAlike(files []Fixed, areAlike func(a, b Fixed) bool) (groups [][]Fixed) {
	for _, c := range files {
		if i := slices.IndexFunc(groups, func(group []Fixed) bool { return areAlike(group[0], c) }); i >= 0 {
			groups[i] = append(groups[i], c)
		} else {
			groups = append(groups, []Fixed{c})
		}
	}
	return groups
}

// stepRows returns the rows for each step of the change: what it does to the content, and what it is based on. The steps get
// rows of their own because a later step may revise an earlier one.
func (c *Fixed) stepRows() (rows output.Rows) {
	for i, step := range remedy.WithAccounts(c.Change).Steps {
		what := step.What
		if i > 0 {
			what = "then " + what
		}
		rows.Add("change", what)
		rows.Add("edit", step.Edit...)
		rows.Add("effect", step.Effect...)
		rows = append(rows, c.basisRow(step))
	}
	return rows
}

// basisRow returns the row that says what a step of the change is based on. Only a change that affects no pod is called safe.
func (c *Fixed) basisRow(step remedy.Step) page.Row {
	label := "reason"
	switch {
	case step.Does == remedy.Reseal:
		label = "note"
	case !c.Lossy():
		label = "safe"
	case step.Evidence != nil: // the row counts where the step's assignments come from
		label = "source"
	}
	return page.Row{Label: label, Text: step.Basis}
}

func describeAssignments(h startup.Holder) string {
	var all []string
	if cpus, _ := kubelet.ParseCPUs(h.CPUs); len(cpus) > 0 {
		all = append(all, words.CPUs(cpuList(cpus)))
	}
	for kind, size := range sorted.All(h.Memory) {
		all = append(all, page.Size(size)+" of "+kind)
	}
	return page.And(all...)
}
