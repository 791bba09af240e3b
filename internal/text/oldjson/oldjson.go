// Package oldjson decodes JSON as Go 1.26 does.
//
// Go 1.27 accepts the same documents, but words its errors differently, reports other offsets, and fills in other parts of a value
// before it fails. Kubelets up to 1.37 are built with the old decoder. Use this package wherever the text, the offset or the partial
// result of an error matters.
package oldjson

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"reflect"
	"strings"

	kjson "sigs.k8s.io/json"

	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// Unmarshal is [json.Unmarshal] for a value without interfaces. Use [SyntaxOffset] to
// recognise its syntax errors.
func Unmarshal(blob []byte, into any) error {
	// Kubernetes' fork of the old decoder matches names exactly, so names in another case are respelled first.
	r := respeller{
		in:  jsontext.NewDecoder(bytes.NewBuffer(blob), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)),
		out: bytes.Clone(blob),
	}
	_ = r.value(reflect.TypeOf(into)) // the fork reports the same syntax error in its own words
	return kjson.UnmarshalCaseSensitivePreserveInts(r.out, into)
}

// SyntaxOffset reports whether err is a syntax error, and how many bytes had been read.
func SyntaxOffset(err error) (offset int64, ok bool) {
	ok, offset = kjson.SyntaxErrorOffset(err)
	return offset, ok
}

type respeller struct {
	in  *jsontext.Decoder
	out []byte
}

// value respells the names in the next value, which is decoded as t, or dropped if t is nil.
func (r *respeller) value(t reflect.Type) error {
	for t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t == nil || !decodesMembers(r.in.PeekKind(), t) {
		return r.in.SkipValue()
	}
	_, err := r.in.ReadToken()
	for err == nil && r.in.PeekKind() != '}' && r.in.PeekKind() != ']' {
		var member reflect.Type
		switch t.Kind() {
		case reflect.Struct:
			member, err = r.name(t)
		case reflect.Map:
			member, err = t.Elem(), r.in.SkipValue()
		default:
			member = t.Elem()
		}
		if err == nil {
			err = r.value(member)
		}
	}
	if err == nil {
		_, err = r.in.ReadToken()
	}
	return err
}

// decodesMembers reports whether the decoder itself reads the members of such a value.
func decodesMembers(kind jsontext.Kind, t reflect.Type) bool {
	isObject := kind == '{' && (t.Kind() == reflect.Struct || t.Kind() == reflect.Map)
	isArray := kind == '[' && (t.Kind() == reflect.Slice || t.Kind() == reflect.Array)
	return (isObject || isArray) && !reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
}

// name reads the name of a member of the struct t, and returns the type of its field.
func (r *respeller) name(t reflect.Type) (reflect.Type, error) {
	quoted, err := r.in.ReadValue()
	if err != nil {
		return nil, err
	}
	name, _ := jsontext.AppendUnquote(nil, quoted) // invalid UTF-8 matches no field
	f := jsonfields.Find(t, string(name))
	if f == nil {
		return nil, nil
	}
	if f.Name != string(name) {
		// Fields have ASCII names, so no spelling is shorter. Spaces keep all offsets.
		end := int(r.in.InputOffset())
		copy(r.out[end-len(quoted):end], `"`+f.Name+`"`+strings.Repeat(" ", len(quoted)))
	}
	return f.Type, nil
}
