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
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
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

// writeRow buffers a row, with "-" for empty cells. The cells are the state, format, policy, findings, checksums, file
// and verdict. Only a wide table shows the policy, findings and checksums.
func (t *fileTable) writeRow(cells ...string) {
	if !t.wide {
		stateAndFormat, fileAndVerdict := cells[:2], cells[5:]
		cells = slices.Concat(stateAndFormat, fileAndVerdict)
	}
	for i, cell := range cells {
		cells[i] = cmp.Or(strings.ReplaceAll(termtext.Sanitize(cell), "\t", " "), "-")
	}
	fmt.Fprintln(t.w, strings.Join(cells, "\t")) // only Flush writes
}

// File adds the row for f to the table of the deprecated -o table and -o wide. The table is flushed after every
// alignedRows rows.
func (t *fileTable) File(f report.File) error {
	v := f.Verdict
	state := string(v.State)
	if v.State == kubelet.StateOK && f.Outcome(false /* strict */) == assess.Bad { // "ok" is only about the file's integrity
		state = "error"
	}
	format := v.Format
	if format == "" && v.Kind != kubelet.Unknown {
		format = string(v.Kind)
	}
	_, verdict := f.Sentence()
	if f.OnNode != nil {
		verdict = "the kubelet" + f.OnNode.Main.SentenceWithReasons
	}
	verdict = strings.TrimLeft(strings.TrimPrefix(verdict, f.Name), ": ") // the file's name has its own column
	t.writeRow(state, format, v.Policy, findingsCell(v.Findings), checksumsCell(v.Checksums), f.Name, verdict)
	t.rows++
	if t.rows%alignedRows == 0 {
		return t.w.Flush()
	}
	return nil
}

// findingsCell counts findings by severity, as in "1E 2W" for one error and two warnings.
func findingsCell(findings []kubelet.Finding) string {
	counts := map[kubelet.Severity]int{}
	for _, f := range findings {
		counts[f.Severity]++
	}
	letters := map[kubelet.Severity]string{kubelet.SeverityError: "E", kubelet.SeverityWarning: "W", kubelet.SeverityInfo: "I"}
	var parts []string
	for _, severity := range []kubelet.Severity{kubelet.SeverityError, kubelet.SeverityWarning, kubelet.SeverityInfo} {
		if counts[severity] > 0 {
			parts = append(parts, fmt.Sprintf("%d%s", counts[severity], letters[severity]))
		}
	}
	return strings.Join(parts, " ")
}

// checksumsCell lists checksums as FIELD=STORED. One that does not match is followed by !=COMPUTED.
func checksumsCell(checksums []kubelet.Checksum) string {
	var parts []string
	for _, c := range checksums {
		text := fmt.Sprintf("%s=%d", c.Field, c.Stored)
		if !c.OK {
			text += fmt.Sprintf("!=%d", c.Computed)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, " ")
}

// Close writes the rows that are still buffered.
func (t *fileTable) Close() error { return t.w.Flush() }

// releaseWithGates returns a short label for a release with some feature gates on, such as "1.36P". Each gate is
// abbreviated to one letter.
func releaseWithGates(release string, gates []string) string {
	letters := strings.NewReplacer(kubelet.GatePodLevelResourceManagers, "P", kubelet.GateExclusiveCPUResize, "X")
	return release + letters.Replace(strings.Join(gates, ""))
}

// writeMatrix prints the output of explain --matrix. For each kind of state file, a table says whether each kubelet
// release reads the file that each other release writes.
func writeMatrix(cmd *cobra.Command) error {
	cellOf := map[kubelet.Outcome]string{kubelet.Accepted: "yes", kubelet.Lossy: "part", kubelet.Refused: "no"}
	p := page.New(0 /* columns */, false /* color */)
	p.Prose("Read down: the kubelet that wrote the file. Read across: the kubelet that reads it.")
	p.Prose("P: with " + kubelet.GatePodLevelResourceManagers + ", X: with " + kubelet.GateExclusiveCPUResize + ".")
	//lint:ignore SA1019 The deprecated flag forwards to it.
	for _, matrix := range kubelet.Compatibilities() {
		head := []string{"written by", "format"}
		for _, reader := range matrix.Readers {
			head = append(head, releaseWithGates(reader.Release, reader.Gates))
		}
		table := &page.Table{Columns: strings.Repeat("l", len(head))} // all aligned left
		table.Head(head...)
		for _, row := range matrix.Rows {
			for _, writer := range row.Writers {
				cells := []string{releaseWithGates(writer.Release, writer.Gates), row.Format}
				for _, answer := range row.Answers {
					cells = append(cells, cellOf[answer.Verdict])
				}
				table.Row(cells...)
			}
		}
		p.Section(table)
		for _, remark := range matrix.Remarks {
			p.Prose(remark)
		}
	}
	_, err := p.WriteTo(cmd.OutOrStdout())
	return asUndecided(err)
}
