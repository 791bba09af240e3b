package fastsum

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// Decode is a faster json.Unmarshal for text that a [Scanner] has accepted, or for the JSON embedded in such a text. It
// does not validate the text again. The decoded strings share their memory with text.
func Decode(text string, into any) error {
	v := reflect.ValueOf(into).Elem()
	d := decoder{src: text}
	d.value(formOf(v.Type()), v)
	return d.err
}

type decoder struct {
	src     string
	pos     int        // the offset in src of the next byte to read
	err     error      // the first error of a type that decodes itself
	scratch []mapEntry // see scratchFor
}

// mapEntry has reusable variables for the key and the element of one map type.
type mapEntry struct {
	of        reflect.Type // the map type
	key, elem reflect.Value
}

// form has the facts about a Go type that the decoder needs.
type form struct {
	kind          reflect.Kind
	decodesItself bool               // the type has its own JSON or text methods
	isBytes       bool               // the type is a []byte
	fields        []jsonfields.Field // the fields of a struct, in the order of the JSON
	forms         []*form            // forms[i] describes the type of fields[i]
	elem          *form              // the elements of a map or slice, or the target of a pointer
}

var forms sync.Map // the cache of formOf, from reflect.Type to *form

// formOf returns how values of type t are decoded. The results are cached.
func formOf(t reflect.Type) *form {
	if f, ok := forms.Load(t); ok {
		return f.(*form)
	}
	f := &form{kind: t.Kind(), decodesItself: hasCustomJSON(t)}
	switch {
	case f.decodesItself: // its structure does not matter
	case f.kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		f.isBytes = true
	case f.kind == reflect.Struct:
		f.fields = jsonfields.Of(t)
		for _, field := range f.fields {
			f.forms = append(f.forms, formOf(field.Type))
		}
	case f.kind == reflect.Map || f.kind == reflect.Slice || f.kind == reflect.Pointer:
		f.elem = formOf(t.Elem())
	}
	forms.Store(t, f)
	return f
}

// value decodes the JSON value at d.pos into v, and moves past it. It ignores errors in numbers and base64, because
// the scanner has checked them.
func (d *decoder) value(f *form, v reflect.Value) {
	if f.decodesItself {
		d.callUnmarshaler(v)
		return
	}
	switch f.kind {
	case reflect.String:
		v.SetString(d.str())
		return
	case reflect.Int, reflect.Int64:
		n, _ := strconv.ParseInt(d.number(), 10, 64)
		v.SetInt(n)
		return
	case reflect.Uint, reflect.Uint32, reflect.Uint64:
		n, _ := strconv.ParseUint(d.number(), 10, 64)
		v.SetUint(n)
		return
	}
	if d.skipNull() {
		v.SetZero()
		return
	}
	switch {
	case f.isBytes:
		b, _ := base64.StdEncoding.AppendDecode([]byte{}, []byte(d.str()))
		v.SetBytes(b)
	case f.kind == reflect.Struct:
		d.object(f, v)
	case f.kind == reflect.Slice:
		d.list(f, v)
	case f.kind == reflect.Map:
		d.mapping(f, v)
	case f.kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		d.value(f.elem, v.Elem())
	}
}

// skipNull reports whether the JSON value at d.pos is null. If so, it moves past the value.
func (d *decoder) skipNull() bool {
	if d.src[d.pos] != 'n' {
		return false
	}
	d.pos += len("null")
	return true
}

// str returns the content of the JSON string at d.pos, and moves past it. The scanner has checked that the string has no
// escapes other than \".
func (d *decoder) str() string {
	rest := d.src[d.pos+1:]
	end := strings.IndexByte(rest, '"')
	if end > 0 && rest[end-1] == '\\' {
		return d.escapedStr()
	}
	d.pos += end + len(`""`)
	return rest[:end]
}

// escapedStr reads the JSON string at d.pos, which has escaped quotes because it contains JSON itself. It returns the
// content without the backslashes. Backslashes are so frequent in such a string that a plain loop is faster than a search
// for the next one.
//
// A Scanner has accepted the text, so the string has its closing quote, and \" is the only escape in it.
func (d *decoder) escapedStr() string {
	rest, end := d.src[d.pos+1:], 0
	for rest[end] != '"' {
		if rest[end] == '\\' {
			end++
		}
		end++
	}
	d.pos += end + len(`""`)
	var text strings.Builder
	text.Grow(end)
	from := 0
	for i := range end {
		if rest[i] == '\\' {
			text.WriteString(rest[from:i])
			from = i + 1
		}
	}
	text.WriteString(rest[from:end])
	return text.String()
}

// number returns the text of the JSON integer at d.pos, and moves past it.
func (d *decoder) number() string {
	start := d.pos
	for d.pos < len(d.src) && (d.src[d.pos] == '-' || isDigit(d.src[d.pos])) {
		d.pos++
	}
	return d.src[start:d.pos]
}

// object decodes a struct. The scanner has checked that all members are known and in order, so the search for a field
// only has to skip omitted ones.
func (d *decoder) object(f *form, v reflect.Value) {
	next := 0
	d.eachMember(func(name string) {
		for f.fields[next].Name != name {
			next++
		}
		d.value(f.forms[next], v.FieldByIndex(f.fields[next].Index))
		next++
	})
}

// list decodes the JSON list at d.pos into the slice v, and moves past it.
func (d *decoder) list(f *form, v reflect.Value) {
	d.pos++ // the opening bracket
	v.SetZero()
	if d.src[d.pos] == ']' { // an empty slice has another checksum than a nil one
		v.Set(reflect.MakeSlice(v.Type(), 0, 0))
		d.pos++
		return
	}
	for more := true; more; more = d.skipCommaOr(']') {
		n := v.Len()
		v.Grow(1)
		v.SetLen(n + 1)
		d.value(f.elem, v.Index(n))
	}
}

// skipCommaOr moves past the byte that follows an element of a list or a member of an object. That byte is either a comma
// or the given closing bracket. skipCommaOr reports whether another element or member follows.
func (d *decoder) skipCommaOr(closing byte) (more bool) {
	more = d.src[d.pos] != closing
	d.pos++
	return more
}

// mapping decodes the JSON object at d.pos into the map v, and moves past it.
func (d *decoder) mapping(f *form, v reflect.Value) {
	if v.IsNil() {
		v.Set(reflect.MakeMap(v.Type()))
	}
	// Nearly all maps have one of these two types, which are much faster to fill without reflection.
	switch m := v.Addr().Interface().(type) {
	case *map[string]string:
		d.eachMember(func(key string) { (*m)[key] = d.str() })
		return
	case *map[string]map[string]string:
		d.eachMember(func(key string) {
			if d.skipNull() {
				(*m)[key] = nil
				return
			}
			inner := map[string]string{}
			d.eachMember(func(name string) { inner[name] = d.str() })
			(*m)[key] = inner
		})
		return
	}
	key, elem := d.scratchFor(v.Type())
	d.eachMember(func(name string) {
		if key.Kind() == reflect.String {
			key.SetString(name)
		} else {
			n, _ := strconv.ParseInt(name, 10, 64)
			key.SetInt(n)
		}
		elem.SetZero()
		d.value(f.elem, elem)
		v.SetMapIndex(key, elem)
	})
}

// scratchFor returns reusable variables for decoding the keys and values of maps of type t. All maps of one type can
// share them, because no such map is nested in another one.
func (d *decoder) scratchFor(t reflect.Type) (key, elem reflect.Value) {
	for _, s := range d.scratch {
		if s.of == t {
			return s.key, s.elem
		}
	}
	key, elem = reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
	d.scratch = append(d.scratch, mapEntry{t, key, elem})
	return key, elem
}

// eachMember moves past the JSON object at d.pos. For each member, it calls readValue with d.pos at the start of the
// value. readValue must move past that value.
func (d *decoder) eachMember(readValue func(key string)) {
	d.pos++ // the opening brace
	if d.src[d.pos] == '}' {
		d.pos++
		return
	}
	for more := true; more; more = d.skipCommaOr('}') {
		key := d.str()
		d.pos++ // the colon
		readValue(key)
	}
}

// callUnmarshaler decodes the JSON value at d.pos into v, whose type has its own decoding method, and moves past it. The
// first error is kept in d.err.
func (d *decoder) callUnmarshaler(v reflect.Value) {
	start := d.pos
	d.skipValue()
	text, into := []byte(d.src[start:d.pos]), v.Addr().Interface()
	var err error
	if u, ok := into.(json.Unmarshaler); ok {
		err = u.UnmarshalJSON(text)
	} else {
		err = json.Unmarshal(text, into)
	}
	d.err = cmp.Or(d.err, err)
}

// skipValue moves past the JSON value at d.pos, which must be valid and have no white space.
func (d *decoder) skipValue() {
	depth := 0
	for {
		switch d.src[d.pos] {
		case '"':
			d.str()
		case '{', '[':
			depth++
			d.pos++
		case '}', ']':
			depth--
			d.pos++
		default:
			d.pos++
		}
		if depth > 0 {
			continue
		}
		// A number or a word such as null has no closing mark, so only the byte that follows shows where a value ends.
		if d.pos == len(d.src) || strings.IndexByte(",}]", d.src[d.pos]) >= 0 {
			return
		}
	}
}
