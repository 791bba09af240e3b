package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// However many files there are, none is printed twice, left out, or kept.
func TestPrinterOfManyFiles(t *testing.T) {
	const n = 300
	for _, format := range []Format{Text, JSONL} {
		var b strings.Builder
		p, err := NewPrinter(&b, format, Options{})
		if err != nil {
			t.Fatal(err)
		}
		for i := range n {
			f := File{Name: fmt.Sprintf("dir/file-%04d", i), Verdict: kubelet.Verdict{Kind: kubelet.CPU, State: kubelet.StateOK, Format: "cpu/v2"}}
			if err := p.File(f); err != nil {
				t.Fatal(err)
			}
			if lines := strings.Count(b.String(), "\n"); lines < i {
				t.Fatalf("%s: only %d lines after %d files", format, lines, i+1)
			}
		}
		if err := p.Close(); err != nil {
			t.Fatal(err)
		}
		for i, line := range strings.Split(strings.TrimSpace(b.String()), "\n") {
			if !strings.Contains(line, fmt.Sprintf("file-%04d", i)) {
				t.Fatalf("%s: line %d is about another file: %s", format, i, line)
			}
		}
		if got := strings.Count(b.String(), "\n"); got != n {
			t.Errorf("%s: %d lines for %d files", format, got, n)
		}
	}
}
