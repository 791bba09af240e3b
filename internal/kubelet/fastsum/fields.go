package fastsum

import (
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// membersOf returns the JSON members of the struct t, in the order in which they are written. It returns false if the
// scanner does not support t: a name is repeated or needs escapes, a tag has any option besides omitempty, or t embeds
// something other than a struct.
func membersOf(t reflect.Type) ([]jsonfields.Field, bool) {
	fields, names := jsonfields.Of(t), map[string]bool{}
	for _, f := range fields {
		hasOptions := strings.Contains(t.FieldByIndex(f.Index).Tag.Get("json"), ",")
		hasUnsupportedTag := hasOptions && !f.OmitEmpty // OmitEmpty is set only if omitempty is the tag's only option
		if names[f.Name] || !IsPlain(f.Name) || hasUnsupportedTag {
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

// hasCustomJSON reports whether t has its own methods to encode or decode itself as JSON or text.
func hasCustomJSON(t reflect.Type) bool {
	return slices.ContainsFunc(coders, reflect.PointerTo(t).Implements)
}
