package command

import (
	"fmt"
	"html"
	"regexp"
	"strings"
	"testing"
)

// TestPictureOfMap draws docs/map.svg, which shows the healthy example node.
func TestPictureOfMap(t *testing.T) {
	_, out, _ := run(100, nil, "explain", examplesDir+"healthy-node.tar.gz")
	golden(t, "../../../docs/map.svg", drawing(t, strings.Split("$ ckpt explain examples/healthy-node.tar.gz\n"+strings.TrimSpace(out), "\n")))
}

// styledText matches an ANSI style and the text that has it.
var styledText = regexp.MustCompile(`\x1b\[([0-9;]+)m(.*?)\x1b\[0m`)

// svgStyles has the SVG attribute for each parameter of an ANSI style.
var svgStyles = map[string]string{
	"1": `font-weight="bold"`, "2": `fill="#8b949e"`,
	"31": `fill="#ff7b72"`, "32": `fill="#7ee787"`, "33": `fill="#e3b341"`,
	"34": `fill="#79c0ff"`, "35": `fill="#d2a8ff"`, "36": `fill="#56d4dd"`,
}

// svgText converts a line of terminal output to the content of an SVG text element.
func svgText(t *testing.T, line string) string {
	return styledText.ReplaceAllStringFunc(html.EscapeString(line), func(styled string) string {
		match := styledText.FindStringSubmatch(styled)
		var attributes []string
		for parameter := range strings.SplitSeq(match[1], ";") {
			if svgStyles[parameter] == "" {
				t.Errorf("svgStyles lacks the style %s", parameter)
			}
			attributes = append(attributes, svgStyles[parameter])
		}
		return fmt.Sprintf("<tspan %s>%s</tspan>", strings.Join(attributes, " "), match[2])
	})
}

func drawing(t *testing.T, lines []string) string {
	const width, high, margin = 8.5, 18, 16
	columns := 0
	var text strings.Builder
	for i, line := range lines {
		columns = max(columns, len([]rune(styledText.ReplaceAllString(line, "$2"))))
		fmt.Fprintf(&text, `<text x="%d" y="%d" xml:space="preserve">%s</text>`+"\n", margin, margin+(i+1)*high-6, svgText(t, line))
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%.0f" height="%d" font-family="ui-monospace, Menlo, Consolas, monospace" font-size="14" fill="#e6edf3">
<rect width="100%%" height="100%%" rx="8" fill="#0d1117"/>
%s</svg>
`, float64(columns)*width+2*margin, len(lines)*high+2*margin, text.String())
}
