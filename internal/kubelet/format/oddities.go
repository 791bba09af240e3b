package format

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// walker reads a JSON text token by token beside the Go type it decodes to,
// and reports what encoding/json passes over in silence. The text must be
// valid JSON; a walker panics on nothing, but may report nonsense otherwise.
type walker struct {
	src         []byte
	pos         int
	transparent map[reflect.Type]bool // types whose methods do what their tags say
	found       []finding.Finding
	total       int      // findings, also those past the limit
	unknown     int      // members that no field takes
	newFields   []string // the paths of the first of them
	misspelled  bool     // one of them is a known field with a damaged name
}

// maxOddities bounds the findings of one file.
const maxOddities = 20

func (w *walker) report(f finding.Finding) {
	w.total++
	if len(w.found) < maxOddities {
		w.found = append(w.found, f)
	}
}

func (w *walker) skipSpace() {
	for w.pos < len(w.src) && strings.IndexByte(" \t\r\n", w.src[w.pos]) >= 0 {
		w.pos++
	}
}

// value reads one value.
func (w *walker) value(t reflect.Type, path string) {
	w.skipSpace()
	t = w.structuralType(t)
	switch {
	case w.pos >= len(w.src):
	case t != nil && w.src[w.pos] == '{':
		w.object(t, path)
	case t != nil && t.Kind() == reflect.Slice && w.src[w.pos] == '[':
		w.pos++
		for i := 0; ; i++ {
			w.skipSpace()
			if w.pos >= len(w.src) || w.src[w.pos] == ']' {
				w.pos++
				return
			}
			w.value(t.Elem(), fmt.Sprintf("%s[%d]", path, i))
			w.skipComma()
		}
	default:
		w.skip(path)
	}
}

// skip passes a value whose structure nothing is known of. It does not recurse,
// so that no nesting is too deep for it.
func (w *walker) skip(path string) {
	start := w.pos
	for depth := 0; w.pos < len(w.src); {
		switch c := w.src[w.pos]; c {
		case '"':
			w.readString()
		case '{', '[':
			depth++
			w.pos++
		case '}', ']', ',':
			if depth == 0 {
				w.checkUTF8(w.src[start:w.pos], path)
				return
			}
			if c != ',' {
				depth--
			}
			w.pos++
		default:
			w.pos++
		}
	}
	w.checkUTF8(w.src[start:w.pos], path)
}

func (w *walker) checkUTF8(raw []byte, path string) {
	if !utf8.Valid(raw) {
		w.report(finding.InvalidUTF8.At(path))
	}
}

func (w *walker) skipComma() {
	w.skipSpace()
	if w.pos < len(w.src) && w.src[w.pos] == ',' {
		w.pos++
	}
}

func (w *walker) object(t reflect.Type, path string) {
	seen := map[string]bool{}
	var unknown []string
	w.pos++
	for {
		w.skipSpace()
		if w.pos >= len(w.src) || w.src[w.pos] != '"' {
			w.pos++
			w.noteUnknown(t, path, unknown, seen)
			return
		}
		key := w.key(path)
		at, slot, elem := Join(path, key), key, reflect.Type(nil)
		switch t.Kind() {
		case reflect.Map:
			elem = t.Elem()
		case reflect.Struct:
			switch m := memberOf(t, key); {
			case m == nil:
				unknown = append(unknown, key)
				w.report(finding.UnknownField.At(at, key))
			default:
				if m.name != key {
					w.report(finding.KeyCase.At(at, m.name, key))
				}
				slot, elem = m.name, m.typ
			}
		}
		if seen[slot] {
			w.report(finding.DuplicateKey.At(at, slot))
		}
		seen[slot] = true
		w.skipSpace()
		w.pos++ // the colon
		w.value(elem, at)
		w.skipComma()
	}
}

// noteUnknown records the members of an object that no field of t takes. One whose name is
// close to that of an absent field is more likely damaged than new.
func (w *walker) noteUnknown(t reflect.Type, path string, keys []string, present map[string]bool) {
	w.unknown += len(keys)
	for _, key := range keys[:min(len(keys), maxOddities-len(w.newFields))] {
		w.newFields = append(w.newFields, Join(path, key))
		for _, m := range membersOf(t) {
			if !present[m.name] && isMisspelling(key, m.name) {
				w.misspelled = true
			}
		}
	}
}

// isMisspelling reports whether damage to a character or two can have made key of name.
func isMisspelling(key, name string) bool {
	const maxEdits = 3 // an invalid byte is decoded as three
	return len(key) <= len(name)+maxEdits && words.Distance(key, name) <= maxEdits
}

// readString passes a string and returns it as it stands.
func (w *walker) readString() []byte {
	start := w.pos
	for w.pos++; w.pos < len(w.src) && w.src[w.pos] != '"'; w.pos++ {
		if w.src[w.pos] == '\\' {
			w.pos++
		}
	}
	w.pos = min(w.pos+1, len(w.src))
	return w.src[start:w.pos]
}

// key passes a string and returns it decoded.
func (w *walker) key(path string) string {
	raw := w.readString()
	w.checkUTF8(raw, path)
	var s string
	if json.Unmarshal(raw, &s) != nil {
		return string(raw)
	}
	return s
}

var unmarshalerType = reflect.TypeFor[json.Unmarshaler]()

// structuralType follows pointers, and gives up where a type decodes itself.
func (w *walker) structuralType(t reflect.Type) reflect.Type {
	for t != nil {
		switch {
		case w.transparent[t]:
			return t
		case reflect.PointerTo(t).Implements(unmarshalerType):
			return nil
		case t.Kind() != reflect.Pointer:
			return t
		}
		t = t.Elem()
	}
	return nil
}

// oddities reads the file as r does: the file, and the document within it.
func (f *File[S]) oddities(r *reading[S]) (all []*walker) {
	walk := func(text []byte, t reflect.Type, path string) {
		w := &walker{src: text, transparent: r.version.types.Transparent}
		w.value(t, path)
		all = append(all, w)
	}
	walk(f.blob, r.version.typ, "")
	if in, ok := r.document.(InString[S]); ok {
		if text, into := in.Inner(); json.Valid([]byte(*text)) {
			walk([]byte(*text), reflect.TypeOf(into).Elem(), r.version.Sums[0].Member)
		}
	}
	return all
}

// countUnknown counts the members that no field of r's document takes.
func (f *File[S]) countUnknown(r *reading[S]) (n int) {
	for _, w := range f.oddities(r) {
		n += w.unknown
	}
	return n
}

// Join returns the path of a member.
func Join(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}
