package page

// Style is how a piece of text looks where colour is allowed.
type Style uint8

// The styles.
const (
	Plain Style = iota
	Strong
	Faint
	Good
	Caution
	Bad
)

// sgr has, for each style, the parameters of the ANSI sequence "select graphic rendition". The entries after Bad are
// the colours that Series returns.
var sgr = [...]string{Plain: "", Strong: "1", Faint: "2", Good: "32", Caution: "33", Bad: "31",
	"1;36", "1;35", "1;32", "1;33", "1;34"}

// Series returns the colour for item n of a series, such as the pods on a map, counted from 0. The colours repeat.
func Series(n int) Style {
	const first = Bad + 1
	colours := len(sgr) - int(first)
	return first + Style(n%colours)
}

// Span is a piece of a line in one style.
type Span struct {
	Text  string
	Style Style
}

// Say returns text as a span in this style, for use in Page.Line or Table.Add.
func (s Style) Say(text string) Span { return Span{text, s} }
