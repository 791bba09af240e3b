package style

import "testing"

const maxLines = 450

func TestFileLength(t *testing.T) {
	ruleOfTaste(t)
	for _, f := range sources(t) {
		if f.lines > maxLines {
			t.Errorf("%s has %d lines, at most %d are readable", f.path, f.lines, maxLines)
		}
	}
}
