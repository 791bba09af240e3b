package roundtrip

import (
	"reflect"
	"slices"
)

// MakeOmittedMaps replaces the nil maps that omitempty leaves out of the JSON with empty ones. It imitates a program that makes its
// maps before it decodes. Such a program cannot prepare the elements of maps and slices, so those are not changed.
func MakeOmittedMaps[T any](value *T) {
	for _, m := range omittedMaps(planOf(reflect.TypeFor[T]()), reflect.ValueOf(value).Elem()) {
		m.Set(reflect.MakeMap(m.Type()))
	}
}

// HasMadeOmittedMap reports whether one of the maps that [MakeOmittedMaps] would make is already empty instead of nil. The value must
// not contain itself.
func HasMadeOmittedMap[T any](value *T) bool {
	omitted := omittedMaps(planOf(reflect.TypeFor[T]()), reflect.ValueOf(value).Elem())
	return slices.ContainsFunc(omitted, func(m reflect.Value) bool { return !m.IsNil() })
}

// omittedMaps returns the fields of v that are maps without entries and have the tag omitempty. It follows only structs and pointers.
func omittedMaps(p *plan, v reflect.Value) (omitted []reflect.Value) {
	if p.marshals || p.unmarshals { // the tags of such a type may mean nothing, and it may contain itself
		return nil
	}
	if v.Kind() == reflect.Pointer && !v.IsNil() {
		return omittedMaps(p.elem, v.Elem())
	}
	for i, f := range p.fields {
		if f.role != stored {
			continue
		}
		field := v.Field(i)
		if f.omitEmpty && field.Kind() == reflect.Map && field.Len() == 0 {
			omitted = append(omitted, field)
		}
		omitted = append(omitted, omittedMaps(f.plan, field)...)
	}
	return omitted
}
