package roundtrip

import (
	"fmt"
	"math"
	"reflect"
	"time"
	"unicode/utf8"
)

// maxDepth leaves room for the file's own object within the 10,000 levels that encoding/json reads.
const maxDepth = 9_990

// copyValue copies the parts of src that JSON stores to dst, and replaces nil maps with empty ones. It returns a loss if JSON
// cannot represent a part. p describes the type, and depth counts the values that enclose src.
//
// onlyStored is true while the copy can stand in for the result of encoding and decoding, which holds while all enclosing plans
// are exact. Otherwise dst also gets a shallow copy of the parts that are not stored, because methods such as IsZero may need
// them.
func copyValue(p *plan, dst, src reflect.Value, depth int, onlyStored bool) *loss {
	depth++
	if depth > maxDepth {
		return &loss{reason: tooDeep}
	}
	kind := src.Kind()
	onlyStored = onlyStored && p.exact
	if !onlyStored {
		if p.typ == rawMessage && src.Len() == 0 {
			dst.SetZero() // encoding/json writes a nil one as null, and rejects an empty one
			return nil
		}
		if dst.CanSet() {
			dst.Set(src)
		}
		if staysShared(p, dst, src) {
			return nil
		}
	}
	switch kind {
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
		if !src.IsNil() { // the copy is discarded; this only looks for a loss
			t := src.Elem().Type()
			return copyValue(planOf(t), reflect.New(t).Elem(), src.Elem(), depth, false)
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

// staysShared reports whether copyValue keeps a shallow copy of a value instead of descending into it. That is the case if the value
// encodes itself, or if dst cannot be set.
func staysShared(p *plan, dst, src reflect.Value) bool {
	switch src.Kind() {
	case reflect.Map:
		return p.marshals && !src.IsNil()
	case reflect.Pointer:
		return (p.elem.marshals && p.elem.typ != rawMessage) || !dst.CanSet()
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

// copyFields copies the fields that JSON stores from the struct src to dst. It returns a loss for the first one that JSON cannot
// represent. With onlyStored, dst starts out as zero, so the maps in its fields tagged "-" are made empty here, as Fill would do.
func copyFields(p *plan, dst, src reflect.Value, depth int, onlyStored bool) *loss {
	for i := range p.fields {
		f := &p.fields[i]
		from := src.Field(i)
		if f.role == excluded && onlyStored {
			fillOwn(f.plan, dst.Field(i))
			continue
		}
		isEmptySlice := from.Kind() == reflect.Slice && from.Len() == 0
		if f.role != stored || (f.omitZero && from.IsZero()) || (f.omitEmpty && isEmptySlice) {
			continue // the JSON does not contain this field
		}
		if l := copyValue(f.plan, dst.Field(i), from, depth, onlyStored); l != nil {
			return l.under("." + f.goName)
		}
	}
	return nil
}

// copyElements copies the elements of the slice or array src to dst. It returns a loss for the first one that JSON cannot
// represent. With onlyStored, the parts that JSON skips are not copied.
func copyElements(p *plan, dst, src reflect.Value, depth int, onlyStored bool) *loss {
	if src.Kind() == reflect.Slice && !src.IsNil() {
		dst.SetZero()
		dst.Grow(max(src.Len(), 1)) // one allocation, where MakeSlice takes two
		dst.SetLen(src.Len())
		if isInteger(p.elem.typ.Kind()) {
			reflect.Copy(dst, src)
			return nil
		}
	}
	for i := range src.Len() {
		if l := copyValue(p.elem, dst.Index(i), src.Index(i), depth, onlyStored); l != nil {
			return l.atIndex(i)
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
		if l := copyValue(p.elem, to, from, depth, onlyStored); l != nil {
			return l.atKey(key)
		}
		dst.SetMapIndex(key, to)
	}
	return nil
}
