package roundtrip

import "reflect"

// Fill replaces the nil maps in a decoded value with empty ones, so that a program can write to them. If the value itself is a nil
// pointer, Fill allocates it. Other pointers may be nil on purpose, and stay nil. Fill also empties each json.RawMessage that
// contains null, because an empty one is written as null.
func Fill[T any](value *T) {
	v := reflect.ValueOf(value).Elem()
	allocate(v)
	fill(planOf(v.Type()), v, visits{})
}

// allocate makes v point to a new zero value if v is a nil pointer.
func allocate(v reflect.Value) {
	if v.Kind() == reflect.Pointer && v.IsNil() {
		v.Set(reflect.New(v.Type().Elem()))
	}
}

// fill replaces the nil maps in v with empty ones, and empties each json.RawMessage that contains null. p describes the type of v,
// and seen stops the walk at cycles.
//
// It reports whether it has changed v itself, as opposed to something that v refers to. If v is a copy of a map element, the
// caller must then store it in the map again.
func fill(p *plan, v reflect.Value, seen visits) (changed bool) {
	if v.Kind() == reflect.Map && v.IsNil() {
		return fillInlineMaps(p, v)
	}
	if p.typ == rawMessage {
		return clearNullMessage(v)
	}
	if !p.needsFill {
		return false
	}
	// The stored fields of an exact type are not recursive, so its visits need not be recorded.
	mayHaveCycle := !p.exact
	if mayHaveCycle && seen.revisits(v, v) {
		return false
	}
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			fill(p.elem, v.Elem(), seen)
		}
	case reflect.Struct:
		return fillFields(p, v, seen)
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			elementChanged := fill(p.elem, v.Index(i), seen)
			if elementChanged && v.Kind() == reflect.Array { // an array contains its elements, but a slice only refers to them
				changed = true
			}
		}
	case reflect.Map:
		fillMapElements(p, v, seen)
	}
	return changed
}

// clearNullMessage sets the json.RawMessage raw to nil if it contains the text null, and reports whether it did.
func clearNullMessage(raw reflect.Value) bool {
	if !raw.CanSet() || string(raw.Bytes()) != "null" {
		return false
	}
	raw.SetZero()
	return true
}

// fillFields replaces the nil maps in the fields of the struct v with empty ones. It follows pointers, slices and maps only in the
// fields that JSON stores.
//
// It reports whether it has assigned to a field of v, as opposed to changing something that a field refers to. If v is a copy of
// a map element, the caller must then store v in the map again.
func fillFields(p *plan, v reflect.Value, seen visits) (changed bool) {
	for i, f := range p.fields {
		var fieldChanged bool
		if f.role == stored {
			fieldChanged = fill(f.plan, v.Field(i), seen)
		} else {
			fieldChanged = fillInlineMaps(f.plan, v.Field(i))
		}
		changed = changed || fieldChanged
	}
	return changed
}

// fillMapElements replaces the nil maps within the elements of the map v with empty ones.
func fillMapElements(p *plan, v reflect.Value, seen visits) {
	if !p.elem.needsFill {
		return
	}
	for it := v.MapRange(); it.Next(); {
		element := addressable(it.Value()) // a copy, because a map element cannot be changed in place
		if fill(p.elem, element, seen) {
			v.SetMapIndex(it.Key(), element)
		}
	}
}

// fillInlineMaps replaces the nil maps in v and in its nested struct fields with empty ones, and reports whether it has replaced
// any. It follows no pointers, slices or maps. That makes it safe for fields that JSON skips, which may refer to objects that
// belong to other parts of the program.
func fillInlineMaps(p *plan, v reflect.Value) (changed bool) {
	if v.Kind() == reflect.Map && v.IsNil() && v.CanSet() {
		v.Set(reflect.MakeMap(p.typ))
		return true
	}
	for i, f := range p.fields {
		if fillInlineMaps(f.plan, v.Field(i)) {
			changed = true
		}
	}
	return changed
}

// isNullMessage reports whether a json.RawMessage stands for null: it is empty, or contains that word.
func isNullMessage(raw reflect.Value) bool { return raw.Len() == 0 || string(raw.Bytes()) == "null" }

// addressable returns v if its address can be taken, and otherwise a copy of v whose address can be taken.
func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	out := reflect.New(v.Type()).Elem()
	out.Set(v)
	return out
}
