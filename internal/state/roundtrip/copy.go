package roundtrip

import (
	"fmt"
	"math"
	"reflect"
	"time"
	"unicode/utf8"
)

// maxDepth is how deeply a value may be nested. encoding/json reads at most 10,000 levels, and the file adds its own object
// around the value.
const maxDepth = 9_990

// copyValue copies src to dst for encoding, and replaces nil maps with empty ones. It returns a loss if JSON cannot represent
// some part of src. p describes the type, and depth counts the values that enclose src.
//
// onlyStored asks to leave out the parts that JSON skips, such as unexported fields. dst then equals the decoded value, which
// saves decoding. That is possible only for an exact type. Any other type is copied with those parts.
func copyValue(p *plan, dst, src reflect.Value, depth int, onlyStored bool) *loss {
	depth++
	if depth > maxDepth {
		return &loss{reason: tooDeep}
	}
	if onlyStored && p.exact {
		return copyByKind(p, dst, src, depth, onlyStored)
	}
	return copyWithSkippedParts(p, dst, src, depth)
}

// copyWithSkippedParts makes dst a shallow copy of src, and then replaces the parts that JSON stores with deep copies. The parts
// that JSON skips stay shared with src, because methods such as IsZero and MarshalJSON may read them. It returns a loss if JSON
// cannot represent some part of src. p describes the type, and depth is the nesting level of src.
func copyWithSkippedParts(p *plan, dst, src reflect.Value, depth int) *loss {
	if p.typ == rawMessage && src.Len() == 0 {
		dst.SetZero() // encoding/json writes a nil json.RawMessage as null, but rejects an empty one
		return nil
	}
	// An unexported embedded field cannot be set, but it has already been copied with the struct that encloses it.
	if dst.CanSet() {
		dst.Set(src)
	}
	if staysShared(p, dst, src) {
		return nil
	}
	const onlyStored = false
	return copyByKind(p, dst, src, depth, onlyStored)
}

// copyByKind copies src, of the type that p describes, to dst in the way that its kind requires. It returns a loss if JSON cannot
// represent some part of src. With onlyStored, the parts that JSON skips are not copied.
func copyByKind(p *plan, dst, src reflect.Value, depth int, onlyStored bool) *loss {
	switch kind := src.Kind(); kind {
	case reflect.String:
		if !utf8.ValidString(src.String()) {
			return &loss{reason: notUTF8}
		}
		dst.SetString(src.String())
	case reflect.Float32, reflect.Float64:
		if f := src.Float(); math.IsNaN(f) || math.IsInf(f, 0) {
			return &loss{reason: fmt.Sprint("JSON cannot represent ", f)}
		}
		dst.Set(src)
	case reflect.Interface:
		// dst already has src's value: an interface type is never exact, so the caller is copyWithSkippedParts, which has
		// assigned it. What remains is to check that JSON can represent the content, by making a copy that is thrown away.
		if !src.IsNil() {
			content := src.Elem()
			discarded := reflect.New(content.Type()).Elem()
			return copyValue(planOf(content.Type()), discarded, content, depth, onlyStored)
		}
	case reflect.Pointer:
		if !src.IsNil() {
			dst.Set(reflect.New(p.elem.typ))
			return copyValue(p.elem, dst.Elem(), src.Elem(), depth, onlyStored)
		}
	case reflect.Struct:
		if p.typ == timeType {
			return copyTime(dst, src)
		}
		return copyFields(p, dst, src, depth, onlyStored)
	case reflect.Slice, reflect.Array:
		return copyElements(p, dst, src, depth, onlyStored)
	case reflect.Map:
		return copyEntries(p, dst, src, depth, onlyStored)
	default:
		if !isScalar(kind) {
			return &loss{reason: fmt.Sprint("JSON cannot represent a ", kind)}
		}
		dst.Set(src)
	}
	return nil
}

// staysShared reports whether copying can stop at dst, a shallow copy of src, without copying what src refers to. That is the
// case for a value with its own MarshalJSON or MarshalText, and for a pointer to such a value. Only that method knows what its
// fields mean, so they must reach it unchanged.
func staysShared(p *plan, dst, src reflect.Value) bool {
	switch src.Kind() {
	case reflect.Map:
		return p.marshals && !src.IsNil() // a nil map still has to be replaced with an empty one
	case reflect.Pointer:
		if !dst.CanSet() { // an unexported embedded pointer cannot be replaced
			return true
		}
		return p.elem.marshals && p.elem.typ != rawMessage // an empty json.RawMessage still has to be replaced with nil
	}
	return p.marshals
}

// copyTime copies a time through its text form, as JSON would. That drops the monotonic clock and the name of the zone.
func copyTime(dst, src reflect.Value) *loss {
	to, from := dst.Addr().Interface().(*time.Time), src.Addr().Interface().(*time.Time)
	text, err := from.AppendText(make([]byte, 0, len(time.RFC3339Nano)))
	if err != nil || to.UnmarshalText(text) != nil || !to.Equal(*from) {
		return &loss{reason: "RFC 3339 cannot express its year or zone"}
	}
	return nil
}

// copyFields copies the fields that JSON stores from the struct src to dst. It returns a loss for the first one that
// JSON cannot represent.
//
// Without onlyStored, dst starts as a shallow copy of src. With onlyStored, dst starts as zero, and has to end up as if it had
// been decoded from JSON and then passed to [Fill], which replaces nil maps with empty ones.
func copyFields(p *plan, dst, src reflect.Value, depth int, onlyStored bool) *loss {
	for i := range p.fields {
		f := &p.fields[i]
		from := src.Field(i)
		if f.role == excluded && onlyStored { // JSON skips a field tagged "-", but Fill still makes its maps empty
			fillInlineMaps(f.plan, dst.Field(i))
			continue
		}
		if f.role != stored {
			continue
		}
		// With onlyStored, a map must go through copyValue, so that it is not nil in dst. So omitempty skips only an empty slice.
		// omitzero does not occur with onlyStored, because a struct with that option is never exact.
		isEmptySlice := from.Kind() == reflect.Slice && from.Len() == 0
		omittedByTag := (f.omitZero && from.IsZero()) || (f.omitEmpty && isEmptySlice)
		if omittedByTag { // dst keeps what it started with: src's value, or with onlyStored the zero that decoding would leave
			continue
		}
		if lost := copyValue(f.plan, dst.Field(i), from, depth, onlyStored); lost != nil {
			return lost.under("." + f.goName)
		}
	}
	return nil
}

// copyElements copies the elements of the slice or array src to dst. It returns a loss for the first one that JSON cannot
// represent. With onlyStored, the parts that JSON skips are not copied.
func copyElements(p *plan, dst, src reflect.Value, depth int, onlyStored bool) *loss {
	if src.Kind() == reflect.Slice && !src.IsNil() {
		setToNewSlice(dst, src.Len())
		if isInteger(p.elem.typ.Kind()) { // JSON can represent every integer, so there is nothing to check
			reflect.Copy(dst, src)
			return nil
		}
	}
	for i := range src.Len() {
		if lost := copyValue(p.elem, dst.Index(i), src.Index(i), depth, onlyStored); lost != nil {
			return lost.atIndex(i)
		}
	}
	return nil
}

// copyEntries sets dst to a new map with a copy of each element of src. It returns a loss for an element that JSON cannot
// represent, or for a string key that is not UTF-8, because JSON would change that key. With onlyStored, the parts that JSON skips
// are not copied.
func copyEntries(p *plan, dst, src reflect.Value, depth int, onlyStored bool) *loss {
	dst.Set(reflect.MakeMapWithSize(p.typ, src.Len()))
	// The loop reuses these variables, so that it does not allocate for each entry.
	key := p.key.newVariable()
	from := p.elem.newVariable()
	to := p.elem.newVariable()
	for it := src.MapRange(); it.Next(); {
		key.SetIterKey(it)
		if key.Kind() == reflect.String && !utf8.ValidString(key.String()) {
			return (&loss{reason: notUTF8}).atKey(key)
		}
		from.SetIterValue(it)
		to.SetZero()
		if lost := copyValue(p.elem, to, from, depth, onlyStored); lost != nil {
			return lost.atKey(key)
		}
		dst.SetMapIndex(key, to)
	}
	return nil
}
