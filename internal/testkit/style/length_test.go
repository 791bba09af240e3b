package style

import "testing"

const (
	maxLines    = 450
	maxMainFile = 20
)

func TestFileLength(t *testing.T) {
	ruleOfTaste(t)
	for _, f := range sources(t) {
		if f.lines > maxLines {
			t.Errorf("%s has %d lines, at most %d are readable", f.path, f.lines, maxLines)
		}
		if f.path == "cmd/ckpt/main.go" && f.lines > maxMainFile {
			t.Errorf("%s has %d lines, at most %d: commands are a library", f.path, f.lines, maxMainFile)
		}
	}
}
