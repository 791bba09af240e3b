package format

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"reflect"
	"unicode/utf8"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// walker reads valid JSON alongside the Go type that it decodes into. It reports what encoding/json accepts
// silently: unknown fields, wrong case, duplicate keys and invalid UTF-8.
type walker struct {
	in           *jsontext.Decoder
	err          error                 // ends the walk
	transparent  map[reflect.Type]bool // see Types.Transparent
	found        []finding.Finding     // the first maxOddities findings
	total        int                   // the number of findings, including those that found has no room for
	unknownCount int                   // the number of JSON members that match no field of their struct
	newFields    []string              // the paths of the first maxOddities unknown members
	misspelled   bool                  // one of newFields looks like a known field with a damaged name
}

// maxOddities bounds the findings of one file.
const maxOddities = 20

// report counts a finding, and keeps it unless there are already maxOddities.
func (w *walker) report(f finding.Finding) {
	w.total++
	if len(w.found) < maxOddities {
		w.found = append(w.found, f)
	}
}

// value reads one value that decodes into t, and descends into its objects and lists. If t is nil or decodes itself,
// the value is only checked for invalid UTF-8.
func (w *walker) value(t reflect.Type, path string) {
	t = w.structuralType(t)
	switch kind := w.in.PeekKind(); {
	case t != nil && kind == '{':
		w.skipBracket()
		w.members(t, path)
		w.skipBracket()
	case t != nil && t.Kind() == reflect.Slice && kind == '[':
		w.skipBracket()
		for i := 0; w.err == nil && w.in.PeekKind() != ']'; i++ {
			w.value(t.Elem(), fmt.Sprintf("%s[%d]", path, i))
		}
		w.skipBracket()
	default:
		w.read(path)
	}
}

func (w *walker) skipBracket() { _, w.err = w.in.ReadToken() }

// read returns the raw text of the next name or value, and checks only that it is valid UTF-8.
func (w *walker) read(path string) (raw []byte) {
	raw, w.err = w.in.ReadValue()
	if !utf8.Valid(raw) {
		w.report(finding.InvalidUTF8.At(path))
	}
	return raw
}

// members reads the members of an object that decodes into t, up to its closing brace. It reports unknown fields,
// names in the wrong case, and duplicates.
func (w *walker) members(t reflect.Type, path string) {
	seen := map[string]bool{}
	var unknown []string
	for w.err == nil && w.in.PeekKind() != '}' {
		var key string
		json.Unmarshal(w.read(path), &key) // a name is a string
		at := Join(path, key)
		slot, valueType, isUnknown := destinationOf(t, key)
		switch {
		case isUnknown:
			unknown = append(unknown, key)
			w.report(finding.UnknownField.At(at, key))
		case slot != key:
			w.report(finding.KeyCase.At(at, slot, key))
		}
		if seen[slot] {
			w.report(finding.DuplicateKey.At(at, slot))
		}
		seen[slot] = true
		w.value(valueType, at)
	}
	w.noteUnknown(t, path, unknown, seen)
}

// destinationOf returns where encoding/json stores the member key of an object that decodes into t. slot is the JSON name
// of the matching struct field, which may differ from key in case. Without such a field, slot is key. valueType is nil if
// the value has nowhere to go. isUnknown is true only if t is a struct that has no field for key.
func destinationOf(t reflect.Type, key string) (slot string, valueType reflect.Type, isUnknown bool) {
	switch t.Kind() {
	case reflect.Map:
		return key, t.Elem(), false
	case reflect.Struct:
		if field := jsonfields.Find(t, key); field != nil {
			return field.Name, field.Type, false
		}
		return key, nil, true
	}
	return key, nil, false
}

// noteUnknown records keys, the unknown members of the JSON object at path, which decodes into the struct t. present is
// the set of the object's member names. noteUnknown sets w.misspelled if a key looks like a damaged name of an absent
// field. Once the walker has recorded maxOddities keys, further keys are only counted, and are not checked for misspellings.
func (w *walker) noteUnknown(t reflect.Type, path string, keys []string, present map[string]bool) {
	w.unknownCount += len(keys)
	for _, key := range keys {
		if len(w.newFields) >= maxOddities {
			return
		}
		w.newFields = append(w.newFields, Join(path, key))
		for _, m := range jsonfields.ByName(t) {
			if !present[m.Name] && isMisspelling(key, m.Name) {
				w.misspelled = true
			}
		}
	}
}

// isMisspelling reports whether key may be name with a few damaged characters.
func isMisspelling(key, name string) bool {
	const maxEdits = 3 // an invalid byte is decoded as three
	return len(key) <= len(name)+maxEdits && words.Distance(key, name) <= maxEdits
}

var unmarshalerType = reflect.TypeFor[json.Unmarshaler]()

// structuralType returns t without its pointers. It returns nil if the type has its own UnmarshalJSON, because its
// fields then do not show what JSON it accepts. The types in w.transparent are exempt: they decode as their fields say.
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

// oddities looks for what encoding/json accepts silently, such as unknown or duplicate keys, when it reads the file as
// r's version. It returns one walker with the results for the file, and a second one if the file has valid embedded
// JSON.
func (f *File[S]) oddities(r *reading[S]) (all []*walker) {
	walk := func(text []byte, t reflect.Type, path string) {
		in := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
		w := &walker{in: in, transparent: r.version.types.Transparent}
		w.value(t, path)
		all = append(all, w)
	}
	walk(f.blob, r.version.typ, "")
	if in, ok := r.document.(InString[S]); ok {
		if text, into := in.Inner(); json.Valid([]byte(*text)) {
			walk([]byte(*text), reflect.TypeOf(into).Elem(), r.version.Sums[decidingSum].Member)
		}
	}
	return all
}

// countUnknown returns how many JSON members of the file are unknown to the version of the reading r.
func (f *File[S]) countUnknown(r *reading[S]) (n int) {
	for _, w := range f.oddities(r) {
		n += w.unknownCount
	}
	return n
}

// Join returns the dotted path of the member key in the object at path. An empty path is the top of the file.
func Join(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}
