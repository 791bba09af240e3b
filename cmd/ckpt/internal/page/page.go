// Package page lays out the command's text output, and is not meant for import. That output is an answer with labelled rows below
// it, prose, and tables.
//
// What it exports keeps working, but it gets no new names.
//
// What is promised:
//
//   - All text is sanitized by internal/text/termtext, so callers can pass names and values
//     from files as they are.
//   - Nothing is cut, and no word is broken. Prose wraps at the terminal's width between
//     words, but not within "double quotes", `backquotes` or a command; nothing else wraps.
//   - Without a terminal, nothing wraps, so that grep finds each fact on one line.
//   - Meaning never depends on colour.
package page

import (
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// Page is the text that a command prints for people. Its methods lay out answers, prose and tables, and WriteTo prints
// them.
type Page struct {
	columns int
	color   bool
	out     strings.Builder
}

// New returns an empty page for a terminal that is columns wide; 0 means that there is no terminal, so nothing is
// wrapped. color allows ANSI colours.
func New(columns int, color bool) *Page { return &Page{columns: columns, color: color} }

// WriteTo writes the page's text to w.
func (p *Page) WriteTo(w io.Writer) (int64, error) {
	n, err := io.WriteString(w, p.out.String())
	return int64(n), err
}

// Row is a line below an answer, such as its cause.
type Row struct{ Label, Text string }

// isCopyable reports whether people copy the text of a row, such as an instruction or a
// line of a log. Such text is never wrapped.
func (r Row) isCopyable() bool {
	switch r.Label {
	case "fix", "or", "then", "next", "error", "log", "file", "path", "backup":
		return true
	}
	return false
}

// Answer writes one sentence, with labelled rows below it. Rows without text are left out.
//
//	kubelet 1.37 will not start: the machine has new CPUs (16-23).
//	  fix    sudo ckpt fix
//
// The order of rows is cause, impact, fix, or, then, next, note.
func (p *Page) Answer(s Style, sentence string, rows ...Row) {
	p.writeWrapped(nil, s, sentence)
	p.Rows(rows...)
}

// Rows writes labelled rows whose texts are aligned. It skips rows without text. Long text is wrapped, except in rows
// that people copy, such as a command.
func (p *Page) Rows(rows ...Row) {
	labelWidth := len("cause") // at least this wide, so that the rows of different answers line up
	for _, r := range rows {
		if r.Text != "" {
			labelWidth = max(labelWidth, termtext.Width(r.Label))
		}
	}
	for _, r := range rows {
		head := []Span{{Text: "  "}, Faint.Say(padRight(r.Label, labelWidth)), {Text: "  "}}
		switch {
		case r.Text == "": // skipped
		case r.isCopyable():
			p.Line(append(head, Span{Text: r.Text})...)
		default:
			p.writeWrapped(head, Plain, r.Text)
		}
	}
}

// Prose writes running text, wrapped at the terminal's width.
func (p *Page) Prose(text string) { p.writeWrapped(nil, Plain, text) }

// Heading writes an empty line, and then text in bold.
func (p *Page) Heading(text string) {
	p.Line()
	p.Line(Strong.Say(text))
}

// Line writes spans as one line, which is not wrapped. Characters that could harm a terminal are made safe, and trailing
// spaces are dropped. Without spans it writes an empty line.
func (p *Page) Line(spans ...Span) {
	var line strings.Builder
	for _, s := range spans {
		t := termtext.Sanitize(s.Text)
		if p.color && s.Style != Plain && t != "" {
			t = "\x1b[" + sgr[s.Style] + "m" + t + "\x1b[0m" // the ANSI codes that set the style and reset it
		}
		line.WriteString(t)
	}
	p.out.WriteString(strings.TrimRight(line.String(), " ") + "\n")
}

// writeWrapped writes the spans of head, such as a label, and then text in style s. The text wraps at the terminal's
// width, and its further lines are indented by the width of head.
func (p *Page) writeWrapped(head []Span, s Style, text string) {
	indent := 0
	for _, h := range head {
		indent += termtext.Width(termtext.Sanitize(h.Text))
	}
	for i, line := range p.wrap(text, indent) {
		if i > 0 {
			head = []Span{{Text: strings.Repeat(" ", indent)}}
		}
		p.Line(slices.Concat(head, []Span{s.Say(line)})...)
	}
}
