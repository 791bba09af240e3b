package config

import (
	"iter"
	"slices"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
)

// row is a line of flags.txt, fields.txt or rejections.txt.
type row struct {
	name  string // for a field, its full path
	class Class
	kind  string // the kind of a flag's value, or the Go type of a field
	field string // the field that a flag sets; "" if that does not matter to ckpt
	span  kubelet.Span
}

type table []row

// tableOf returns a function that parses text as a table at its first call, and then returns the same result.
func tableOf(text string) func() table {
	return sync.OnceValue(func() (t table) {
		for words := range tableRows(text) {
			t = append(t, parseRow(words))
		}
		return t
	})
}

// parseRow parses the words of one line of a table. The first two are a name and a class. Then may follow the kind of
// value, the field that a flag sets, and a range of releases such as 1.33-.
func parseRow(words []string) row {
	r := row{name: words[0], class: Class(words[1])}
	for _, word := range words[2:] {
		switch span, isSpan := parseSpan(word); {
		case isSpan:
			r.span = span
		case r.kind == "":
			r.kind = word
		default:
			r.field = word
		}
	}
	return r
}

// find returns the first row with a name; zero if there is none.
func (t table) find(name string) row {
	if i := slices.IndexFunc(t, func(r row) bool { return r.name == name }); i >= 0 {
		return t[i]
	}
	return row{}
}

// in returns the rows that any of the releases has.
func (t table) in(releases ...string) table {
	rows := make(table, 0, len(t))
	for _, r := range t {
		if slices.ContainsFunc(releases, r.span.Has) {
			rows = append(rows, r)
		}
	}
	return rows
}

func (t table) names() []string {
	return collections.MapSlice(t, func(r row) string { return r.name })
}

// tableRows yields the words of each line, except for blank lines and comments.
func tableRows(text string) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		for line := range strings.Lines(text) {
			words := strings.Fields(line)
			if len(words) == 0 || words[0] == "#" {
				continue
			}
			if !yield(words) {
				return
			}
		}
	}
}

// parseSpan parses a range of releases: 1.33-, -1.36 or 1.33-1.36. isSpan is false for any other word.
func parseSpan(word string) (s kubelet.Span, isSpan bool) {
	from, to, hasDash := strings.Cut(word, "-")
	fromIsVersionOrEmpty := strings.TrimLeft(from, ".0123456789") == "" // unlike in a word such as go-duration
	return kubelet.Span{From: from, To: to}, hasDash && fromIsVersionOrEmpty
}
