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

// sgr holds the parameters of the "select graphic rendition" sequence by style.
var sgr = [...]string{Plain: "", Strong: "1", Faint: "2", Good: "32", Caution: "33", Bad: "31",
	"1;36", "1;35", "1;32", "1;33", "1;34"}

// Series returns a colour for the nth of several things. The colours repeat.
func Series(n int) Style { return Bad + 1 + Style(n%(len(sgr)-int(Bad)-1)) }

// Span is a piece of a line in one style.
type Span struct {
	Text  string
	Style Style
}

// Say returns text as a span in this style, for use in Page.Line or Table.Add.
func (s Style) Say(text string) Span { return Span{text, s} }
