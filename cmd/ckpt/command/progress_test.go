package command

import (
	"strings"
	"testing"
	"time"
)

func TestProgress(t *testing.T) {
	var out strings.Builder
	now := time.Unix(0, 0)
	total := 0
	p := &progress{w: &out, now: func() time.Time { return now }, start: now, unit: "files", fraction: func(done int) float64 {
		if total == 0 {
			return 0
		}
		return float64(done) / float64(total)
	}}
	for range 300 {
		now = now.Add(10 * time.Millisecond)
		if p.done == 150 {
			total = 1000
		}
		p.advance()
	}
	p.clearLine()
	lines := strings.Split(strings.ReplaceAll(out.String(), "\x1b[K", ""), "\r")
	if len(lines) != 13 || lines[1] != "100 files, 100/s" || lines[11] != "300 files, 100/s, 7s left" {
		t.Errorf("progress is %q, want 13 lines with a rate, and the time left at the end", lines)
	}
	var none *progress
	none.advance()
	none.clearLine()
	if newProgress(Env{Stderr: &out}, "files", nil) != nil {
		t.Error("progress on what is no terminal")
	}
}
