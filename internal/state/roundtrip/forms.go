package roundtrip

import (
	"reflect"
	"slices"
)

// maxPointers limits the search for omitted fields. Types that refer to each other can have very many paths.
const maxPointers = 10_000

// An OmittedField is a map or slice with the tag omitempty. The JSON does not show its form: whether it was nil or empty.
type OmittedField struct {
	Path  string // the names of the Go fields, such as "Data.Entries"
	Type  reflect.Type
	index []int
}

// OmittedFields returns the fields of T whose form a program can choose before it decodes. It follows only structs and pointers,
// because a program cannot prepare the elements of maps and slices.
func OmittedFields[T any]() (all []OmittedField) {
	pointers := 0
	var search func(p *plan, prefix string, index []int, enclosing []*plan)
	search = func(p *plan, prefix string, index []int, enclosing []*plan) {
		if p.typ.Kind() == reflect.Pointer && pointers < maxPointers {
			pointers++
			p = p.elem
		}
		if slices.Contains(enclosing, p) {
			return
		}
		for i, f := range p.fields {
			kind := f.typ.Kind()
			cannotAllocate := kind == reflect.Pointer && !p.typ.Field(i).IsExported()
			if f.role != stored || cannotAllocate {
				continue
			}
			field := OmittedField{prefix + f.goName, f.typ, slices.Concat(index, []int{i})}
			if f.omitEmpty && (kind == reflect.Map || kind == reflect.Slice) {
				all = append(all, field)
			}
			search(f.plan, field.Path+".", field.index, append(enclosing, p))
		}
	}
	search(planOf(reflect.TypeFor[T]()), "", nil, nil)
	return all
}

// In returns the field within value, which must be settable. It allocates the nil pointers on the way.
func (f OmittedField) In(value reflect.Value) reflect.Value {
	for _, i := range f.index {
		allocate(value)
		value = reflect.Indirect(value).Field(i)
	}
	return value
}

// MakeIn sets the field within value to an empty map or slice.
func (f OmittedField) MakeIn(value reflect.Value) {
	if f.Type.Kind() == reflect.Map {
		f.In(value).Set(reflect.MakeMap(f.Type))
	} else {
		f.In(value).Set(reflect.MakeSlice(f.Type, 0, 0))
	}
}

// IsNilIn reports whether the field within value is nil, or is behind a nil pointer.
func (f OmittedField) IsNilIn(value reflect.Value) bool {
	field, err := reflect.Indirect(value).FieldByIndexErr(f.index)
	return err != nil || field.IsNil()
}
