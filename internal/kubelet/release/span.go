package release

// Span is a range of releases, both ends included. A zero From is the first
// release, a zero To the newest.
type Span struct {
	From, To Minor
}

// Has reports whether the release m lies in s, including both ends. A span whose To is 0 has no upper end.
func (s Span) Has(m Minor) bool { return s.From <= m && (s.To == 0 || m <= s.To) }

func (s Span) String() string {
	switch {
	case s.To == 0: // the span has no upper end
		return s.From.String() + "+"
	case s.From == s.To:
		return s.From.String()
	}
	return s.From.String() + "–" + s.To.String()
}
