package yamldoc

import (
	"bytes"
	"fmt"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// pastedText matches what a web page or an editor adds to YAML. Its groups are a code fence, tabs in the indentation, and
// non-breaking spaces where YAML needs a space. Tabs and such spaces are harmless in comments and within values.
var pastedText = lazyregexp.New("(?m)^(?: *(```.*)| *(\t[ \t]*)|(?:[ -]*|[^#\"'\n]*?:)(\u00a0+))")

// PasteFault explains why text is not valid YAML, if the cause is a code fence or a character that looks like a space.
// The parser's own error names neither. The result is "" unless the text is valid without them.
func PasteFault(text []byte) string {
	first := pastedText().FindSubmatchIndex(text)
	if first == nil {
		return ""
	}
	cleaned := pastedText().ReplaceAllFunc(text, func(match []byte) []byte {
		if bytes.Contains(match, []byte("```")) {
			return nil
		}
		return bytes.ReplaceAll(match, []byte("\t"), []byte("  "))
	})
	if _, err := ToJSON(bytes.ReplaceAll(cleaned, []byte("\u00a0"), []byte(" "))); err != nil {
		return ""
	}
	line := 1 + bytes.Count(text[:first[0]], []byte("\n"))
	switch isFence, isTab := first[2] >= 0, first[4] >= 0; {
	case isFence:
		return fmt.Sprintf("line %d is a Markdown code fence (```)", line)
	case isTab:
		return fmt.Sprintf("line %d is indented with a tab, but YAML allows only spaces", line)
	}
	return fmt.Sprintf("line %d has a non-breaking space (U+00A0) in the place of a space", line)
}
