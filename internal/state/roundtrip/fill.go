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
// and seen stops the walk at cycles. It reports whether it has changed v itself, as opposed to what v points to. A caller that
// passed a copy of a map element must then store that copy.
func fill(p *plan, v reflect.Value, seen visits) (changed bool) {
	if v.Kind() == reflect.Map && v.IsNil() {
		return fillOwn(p, v)
	}
	if p.typ == rawMessage && v.CanSet() && v.Len() > 0 && isNullMessage(v) {
		v.SetZero()
		return true
	}
	if !p.needsFill || p.typ == rawMessage || (!p.exact && seen.revisits(v, v)) {
		return false
	}
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			fill(p.elem, v.Elem(), seen)
		}
	case reflect.Struct:
		for i, f := range p.fields {
			if f.role == stored {
				changed = fill(f.plan, v.Field(i), seen) || changed
			} else {
				changed = fillOwn(f.plan, v.Field(i)) || changed
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			if fill(p.elem, v.Index(i), seen) && v.Kind() == reflect.Array {
				changed = true
			}
		}
	case reflect.Map:
		for it := v.MapRange(); p.elem.needsFill && it.Next(); {
			if element := addressable(it.Value()); fill(p.elem, element, seen) {
				v.SetMapIndex(it.Key(), element)
			}
		}
	}
	return changed
}

// fillOwn replaces the nil maps in v and in its struct fields with empty ones. It follows no references, because a field that is
// not stored may point to objects that the state does not own. It reports whether it has replaced any map.
func fillOwn(p *plan, v reflect.Value) (changed bool) {
	if v.Kind() == reflect.Map && v.IsNil() && v.CanSet() {
		v.Set(reflect.MakeMap(p.typ))
		return true
	}
	for i, f := range p.fields {
		changed = fillOwn(f.plan, v.Field(i)) || changed
	}
	return changed
}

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
