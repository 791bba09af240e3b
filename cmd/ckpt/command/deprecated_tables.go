package command

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// fileTable prints a line for each file, for verify -o table and -o wide.
type fileTable struct {
	wide bool
	w    *tabwriter.Writer
	rows int
}

// alignedRows is how many rows are held back to align their columns.
const alignedRows = 1000

// withHeader returns a copy of t that writes to w, with the header row added.
func (t fileTable) withHeader(w io.Writer) *fileTable {
	t.w = tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	t.writeRow("STATE", "FORMAT", "POLICY", "FINDINGS", "CHECKSUMS", "FILE", "VERDICT")
	return &t
}

// writeRow buffers a row, with "-" for empty cells. Unless t is wide, it drops the policy, findings and checksums.
func (t *fileTable) writeRow(cells ...string) {
	if !t.wide {
		const policyColumn, fileColumn = 2, 5
		cells = slices.Delete(cells, policyColumn, fileColumn)
	}
	for i, cell := range cells {
		cells[i] = cmp.Or(strings.ReplaceAll(termtext.Sanitize(cell), "\t", " "), "-")
	}
	fmt.Fprintln(t.w, strings.Join(cells, "\t")) // only Flush writes
}

// File adds the row for f to the table of the deprecated -o table and -o wide. Findings are counted by severity, as in
// "1E 2W" for one error and two warnings. The table is flushed after every alignedRows rows.
func (t *fileTable) File(f report.File) error {
	v := f.Verdict
	state := string(v.State)
	if v.State == kubelet.StateOK && f.Outcome(false /* strict */) == assess.Bad {
		state = "error"
	}
	counts := map[kubelet.Severity]int{}
	for _, x := range v.Findings {
		counts[x.Severity]++
	}
	var findings, sums []string
	for i, s := range []kubelet.Severity{kubelet.SeverityError, kubelet.SeverityWarning, kubelet.SeverityInfo} {
		if counts[s] > 0 {
			findings = append(findings, fmt.Sprintf("%d%c", counts[s], "EWI"[i]))
		}
	}
	for _, c := range v.Checksums {
		sum := fmt.Sprintf("%s=%d", c.Field, c.Stored)
		if !c.OK {
			sum += fmt.Sprintf("!=%d", c.Computed)
		}
		sums = append(sums, sum)
	}
	if v.Format == "" && v.Kind != kubelet.Unknown {
		v.Format = string(v.Kind)
	}
	_, verdict := f.Sentence()
	if f.OnNode != nil {
		verdict = "the kubelet" + f.OnNode.Main.SentenceWithReasons
	}
	verdict = strings.TrimLeft(strings.TrimPrefix(verdict, f.Name), ": ")
	t.writeRow(state, v.Format, v.Policy, strings.Join(findings, " "), strings.Join(sums, " "), f.Name, verdict)
	t.rows++
	if t.rows%alignedRows == 0 {
		return t.w.Flush()
	}
	return nil
}

// Close writes the rows that are still buffered.
func (t *fileTable) Close() error { return t.w.Flush() }

// writeMatrix prints the output of explain --matrix. For each kind of state file, a table says whether each kubelet
// release reads the file that each other release writes.
func writeMatrix(cmd *cobra.Command) error {
	short := strings.NewReplacer(kubelet.GatePodLevelResourceManagers, "P", kubelet.GateExclusiveCPUResize, "X")
	label := func(release string, gates []string) string { return release + short.Replace(strings.Join(gates, "")) }
	cell := map[kubelet.Outcome]string{kubelet.Accepted: "yes", kubelet.Lossy: "part", kubelet.Refused: "no"}
	p := page.New(0, false)
	p.Prose("Read down: the kubelet that wrote the file. Read across: the kubelet that reads it.")
	p.Prose("P: with " + kubelet.GatePodLevelResourceManagers + ", X: with " + kubelet.GateExclusiveCPUResize + ".")
	//lint:ignore SA1019 The deprecated flag forwards to it.
	for _, c := range kubelet.Compatibilities() {
		head := []string{"written by", "format"}
		for _, r := range c.Readers {
			head = append(head, label(r.Release, r.Gates))
		}
		t := &page.Table{Columns: strings.Repeat("l", len(head))}
		t.Head(head...)
		for _, row := range c.Rows {
			for _, w := range row.Writers {
				cells := []string{label(w.Release, w.Gates), row.Format}
				for _, a := range row.Answers {
					cells = append(cells, cell[a.Verdict])
				}
				t.Row(cells...)
			}
		}
		p.Section(t)
		for _, remark := range c.Remarks {
			p.Prose(remark)
		}
	}
	_, err := p.WriteTo(cmd.OutOrStdout())
	return asUndecided(err)
}
