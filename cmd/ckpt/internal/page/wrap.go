package page

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// minWrapWidth is the narrowest column into which text is wrapped. With less room, the terminal wraps it.
const minWrapWidth = 24

// wrap breaks text into lines that fit the terminal if each is indented by indent columns. Without a terminal, or with
// very little room, it returns one line.
func (p *Page) wrap(text string, indent int) []string {
	text = termtext.Sanitize(text)
	maxWidth := p.columns - indent
	if maxWidth < minWrapWidth {
		return []string{text}
	}
	var lines []string
	line, lineWidth := "", 0
	list := splitWords(text)
	if at := commandStart().FindStringSubmatchIndex(text); at != nil { // a command ends its sentence, and is pasted in one piece
		start := max(at[2], at[4])
		list = append(splitWords(text[:start]), text[start:])
	}
	for i, word := range list {
		wordWidth := termtext.Width(word)
		widthNeeded := lineWidth + 1 + wordWidth // with a space before the word
		// A pair such as "4 GiB" is not split, so its first word needs room for the second too.
		if i+1 < len(list) && belongTogether(word, list[i+1]) {
			widthNeeded += 1 + termtext.Width(list[i+1])
		}
		mayBreak := i == 0 || !belongTogether(list[i-1], word)
		if line != "" && widthNeeded > maxWidth && mayBreak {
			lines = append(lines, line)
			line, lineWidth = "", 0
		}
		if line != "" {
			line, lineWidth = line+" ", lineWidth+1
		}
		line, lineWidth = line+word, lineWidth+wordWidth
	}
	return append(lines, line)
}

// commandStart finds the start of a command in a sentence. The name ckpt also occurs in prose, but not after a colon.
var commandStart = lazyregexp.New(`\b(sudo [a-z]|kubectl (?:get|drain|cordon|uncordon|delete|describe) )|: (ckpt (?:verify|explain|fix) [-/.'])`)

// belongTogether reports whether two words are read as one: "4 GiB", "NUMA 1".
func belongTogether(a, b string) bool {
	switch strings.TrimRight(b, ",;.:)") {
	case "B", "KiB", "MiB", "GiB", "TiB":
		return true
	}
	return a == "NUMA" || a == "CPU" || a == "CPUs"
}

// splitWords splits text at its spaces. Text between double quotes or backquotes stays together. A quote that is never
// closed counts as an ordinary character.
func splitWords(text string) (list []string) {
	var openQuote byte // 0 outside quotes
	wordStart := 0
	for i := 0; i < len(text); i++ {
		c := text[i]
		isQuote := c == '"' || c == '`'
		switch {
		case openQuote != 0:
			if c == openQuote {
				openQuote = 0
			}
		case isQuote && strings.IndexByte(text[i+1:], c) >= 0: // it is closed later
			openQuote = c
		case c == ' ':
			if i > wordStart {
				list = append(list, text[wordStart:i])
			}
			wordStart = i + 1
		}
	}
	if wordStart < len(text) {
		list = append(list, text[wordStart:])
	}
	return list
}

// padRight appends spaces to s until it fills width columns when it is printed.
func padRight(s string, width int) string {
	return s + strings.Repeat(" ", max(width-termtext.Width(termtext.Sanitize(s)), 0))
}
