package fastsum

import (
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// membersOf returns the members of a struct in the order in which they are
// written. It reports false if names collide, something other than a struct is
// embedded, or a tag asks for more than a name and omitempty.
func membersOf(t reflect.Type) ([]jsonfields.Field, bool) {
	fields, names := jsonfields.Of(t), map[string]bool{}
	for _, f := range fields {
		hasOptions := strings.Contains(t.FieldByIndex(f.Index).Tag.Get("json"), ",")
		if names[f.Name] || !IsPlain(f.Name) || hasOptions != f.OmitEmpty {
			return nil, false
		}
		names[f.Name] = true
	}
	embedsOther := func(f reflect.StructField) bool { return f.Anonymous && f.Type.Kind() != reflect.Struct }
	return fields, !slices.ContainsFunc(reflect.VisibleFields(t), embedsOther)
}

// dumpFields returns the fields of the struct t. It returns false unless a dump, the printed Go value that a checksum
// covers, shows exactly the fields that the JSON has.
func dumpFields(t reflect.Type) ([]jsonfields.Field, bool) {
	fields, ok := membersOf(t)
	isPromoted := func(f jsonfields.Field) bool { return len(f.Index) > 1 } // an embedded struct is nested in a dump
	return fields, ok && len(fields) == t.NumField() && !slices.ContainsFunc(fields, isPromoted)
}

// IsPlain reports whether encoding/json writes s as it is, and s is printable ASCII.
func IsPlain(s string) bool {
	for i := range len(s) {
		if !isPlain(s[i]) {
			return false
		}
	}
	return true
}

var coders = []reflect.Type{
	reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
	reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler](),
}

// codesItself reports whether encoding/json leaves t to methods of its own.
func codesItself(t reflect.Type) bool {
	return slices.ContainsFunc(coders, reflect.PointerTo(t).Implements)
}
