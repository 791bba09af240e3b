package command

import (
	"encoding/xml"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// TestPicture draws what the README shows first: docs/answer.svg.
func TestPicture(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.StartContainers()
	n.MemoryKiB[1] -= 4
	n.Write(dir)
	var lines []string
	for _, question := range []string{"verify", "fix --yes"} {
		_, out, errs := run(0, nil, append(strings.Fields(question), "--root", dir)...)
		out = strings.NewReplacer(" --root "+dir, "", dir, "").Replace(out + errs)
		out = backupTime.ReplaceAllString(out, "20260301T031500Z")
		lines = append(lines, "$ sudo ckpt "+question)
		lines = append(lines, strings.Split(out, "\n")...)
	}
	golden(t, "../../../docs/answer.svg", drawing(lines[:len(lines)-1]))
}

// TestPictureOfMap draws docs/map.svg.
func TestPictureOfMap(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.SMT = true
	n.StartContainers()
	n.Write(dir)
	_, out, _ := run(0, nil, "explain", "--root", dir)
	top, _, _ := strings.Cut(out, "\n\nPOD ") // the devices follow
	golden(t, "../../../docs/map.svg", drawing(strings.Split("$ sudo ckpt explain\n"+top, "\n")))
}

var backupTime = regexp.MustCompile(`\d{8}T\d{6}Z`)

func drawing(lines []string) string {
	const width, high, margin = 8.4, 20, 16
	columns := 0
	var text strings.Builder
	for i, line := range lines {
		columns = max(columns, len([]rune(line)))
		class := ""
		if strings.HasPrefix(line, "$ ") {
			class = ` fill="#7ee787"`
		}
		fmt.Fprintf(&text, `<text x="%d" y="%d"%s xml:space="preserve">`, margin, margin+(i+1)*high-6, class)
		_ = xml.EscapeText(&text, []byte(line))
		text.WriteString("</text>\n")
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%.0f" height="%d" font-family="ui-monospace, Menlo, Consolas, monospace" font-size="14" fill="#e6edf3">
<rect width="100%%" height="100%%" rx="8" fill="#0d1117"/>
%s</svg>
`, float64(columns)*width+2*margin, len(lines)*high+2*margin, text.String())
}
