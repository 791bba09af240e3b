package roundtrip

import (
	"math"
	"reflect"
	"slices"
)

var stringSlice = reflect.TypeFor[[]string]() // so common that it is worth avoiding reflection for

// cloneOrDecode sets dst to an independent copy of decoded, the value that was decoded from the JSON data. If that value cannot be
// copied safely, it decodes data again. After an error, dst must not be used.
func cloneOrDecode(dst, decoded reflect.Value, data []byte) error {
	p := planOf(decoded.Type())
	if cloneDecoded(p, dst, decoded) {
		return nil
	}
	dst.SetZero()
	err := readBack(data, dst.Addr())
	// In decoded, a nil pointer at the top and all nil maps have already been replaced with empty values. dst must match it.
	allocate(dst)
	fill(p, dst, visits{})
	return err
}

// cloneDecoded sets dst to a deep copy of src, a value that was decoded from JSON, and reports whether it could. p describes their
// type. It returns false, and dst must not be used, if an UnmarshalJSON method has stored a reference that may be shared on purpose.
func cloneDecoded(p *plan, dst, src reflect.Value) bool {
	dst.Set(src)
	if p.flat { // the type has no references, so the assignment was enough
		return true
	}
	const inUnmarshaler = false
	return unshare(p, dst, src, inUnmarshaler)
}

// unshare turns dst, a shallow copy of src, into a deep copy, and reports whether it could. p describes their type. inUnmarshaler
// is set within a type that has its own method for decoding. Such a method may share references on purpose, so only byte slices
// and empty maps are copied there.
func unshare(p *plan, dst, src reflect.Value, inUnmarshaler bool) bool {
	inUnmarshaler = inUnmarshaler || p.unmarshals
	switch src.Kind() {
	case reflect.Struct:
		for i := range p.fields {
			fieldPlan := p.fields[i].plan
			if fieldPlan.flat { // it has no references
				continue
			}
			if !unshare(fieldPlan, dst.Field(i), src.Field(i), inUnmarshaler) {
				return false
			}
		}
		return true
	case reflect.Array:
		return unshareElements(p, dst, src, inUnmarshaler)
	}
	// What remains is a reference, such as a slice, map or pointer.
	if src.IsNil() {
		return true
	}
	if !dst.CanSet() { // an unexported field
		return false
	}
	return unshareReference(p, dst, src, inUnmarshaler)
}

// unshareReference turns dst, a shallow copy of src, into a deep copy. src is a slice, map, pointer or interface that is not nil.
// It returns false if it cannot be sure that the copy equals what decoding the JSON again would give.
//
// inUnmarshaler says that src is within a type that has its own method for decoding. Such a method may share a reference on
// purpose, such as a pointer to a global table, and a copy would break that. So within such a type, only byte slices, empty maps
// and scalars in interfaces are accepted.
func unshareReference(p *plan, dst, src reflect.Value, inUnmarshaler bool) bool {
	switch src.Kind() {
	case reflect.Slice:
		isBytes := p.elem.typ.Kind() == reflect.Uint8
		if inUnmarshaler && !isBytes {
			return false
		}
		return unshareSlice(p, dst, src, inUnmarshaler)
	case reflect.Map:
		if inUnmarshaler && src.Len() > 0 {
			return false
		}
		return unshareEntries(p, dst, src)
	case reflect.Pointer:
		if inUnmarshaler {
			return false
		}
		dst.Set(reflect.New(p.elem.typ))
		return cloneDecoded(p.elem, dst.Elem(), src.Elem())
	case reflect.Interface:
		content := src.Elem()
		if isScalar(content.Kind()) { // a scalar in an interface cannot be changed, so it may stay shared
			return true
		}
		clone := reflect.New(content.Type()).Elem()
		if inUnmarshaler || !cloneDecoded(planOf(content.Type()), clone, content) {
			return false
		}
		dst.Set(clone)
		return true
	}
	return false
}

// unshareSlice turns dst, a shallow copy of the non-nil slice src, into a deep copy. It returns false if an element has a reference
// that cannot be copied safely. inUnmarshaler says that the slice is within a type with its own UnmarshalJSON; see unshareReference.
func unshareSlice(p *plan, dst, src reflect.Value, inUnmarshaler bool) bool {
	if p.typ == stringSlice { // a fast path without reflection
		list, _ := reflect.TypeAssert[*[]string](dst.Addr())
		*list = append(make([]string, 0, len(*list)), *list...)
		return true
	}
	setToNewSlice(dst, src.Len())
	reflect.Copy(dst, src)
	if p.elem.flat { // the elements have no references
		return true
	}
	return unshareElements(p, dst, src, inUnmarshaler)
}

// setToNewSlice sets dst to a new slice of that length, which is not nil even if it is empty. That takes one allocation, where
// reflect.MakeSlice takes two.
func setToNewSlice(dst reflect.Value, length int) {
	dst.SetZero()
	dst.Grow(max(length, 1))
	dst.SetLen(length)
}

// unshareElements makes each element of the slice or array dst a deep copy of the same element of src, and reports whether it
// could. dst starts as a shallow copy. inUnmarshaler is set within a type that has its own method for decoding, where most
// references cannot be copied safely.
func unshareElements(p *plan, dst, src reflect.Value, inUnmarshaler bool) bool {
	for i := range src.Len() {
		if !unshare(p.elem, dst.Index(i), src.Index(i), inUnmarshaler) {
			return false
		}
	}
	return true
}

// unshareEntries sets dst to a new map with a deep copy of each element of src, and reports whether it could. It gives up on
// keys that are not scalars, because those may contain references.
func unshareEntries(p *plan, dst, src reflect.Value) bool {
	dst.Set(reflect.MakeMapWithSize(p.typ, src.Len()))
	if src.Len() == 0 {
		return true
	}
	if !isScalar(p.key.typ.Kind()) {
		return false
	}
	key, from, to := p.key.newVariable(), p.elem.newVariable(), p.elem.newVariable()
	for it := src.MapRange(); it.Next(); {
		key.SetIterKey(it)
		from.SetIterValue(it)
		if !cloneDecoded(p.elem, to, from) {
			return false
		}
		dst.SetMapIndex(key, to)
	}
	return true
}

// identical reports whether v deeply equals clone, a cached copy of the same type, which p describes. Nil and empty maps count as the
// same. With storedOnly, struct fields that JSON skips are ignored. The recursion ends because a cached copy has no cycles.
func identical(p *plan, v, clone reflect.Value, storedOnly bool) bool {
	switch v.Kind() {
	case reflect.String:
		return v.String() == clone.String()
	case reflect.Int, reflect.Int32, reflect.Int64:
		return v.Int() == clone.Int()
	case reflect.Float32, reflect.Float64:
		return math.Float64bits(v.Float()) == math.Float64bits(clone.Float())
	case reflect.Struct:
		if p.typ == timeType { // its JSON depends on its unexported fields, so storedOnly does not apply
			return v.Equal(clone)
		}
		for i := range p.fields {
			f := &p.fields[i]
			if storedOnly && f.role != stored {
				continue
			}
			if !identical(f.plan, v.Field(i), clone.Field(i), storedOnly) {
				return false
			}
		}
		return true
	case reflect.Slice:
		return v.IsNil() == clone.IsNil() && identicalElements(p, v, clone, storedOnly)
	case reflect.Array:
		return identicalElements(p, v, clone, storedOnly)
	case reflect.Map:
		return identicalEntries(p, v, clone, storedOnly)
	case reflect.Func: // functions cannot be compared, and a cached copy has only nil ones
		return v.IsNil() && clone.IsNil()
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() || clone.IsNil() {
			return v.IsNil() == clone.IsNil()
		}
		return identicalContents(p, v.Elem(), clone.Elem(), storedOnly)
	}
	return v.Equal(clone)
}

// identicalContents reports whether v and clone, the values inside two pointers or interfaces, are identical. outer describes the
// type of those pointers or interfaces. With storedOnly, struct fields that JSON skips are ignored.
func identicalContents(outer *plan, v, clone reflect.Value, storedOnly bool) bool {
	if v.Type() != clone.Type() {
		return false
	}
	contentPlan := outer.elem
	// An interface has no plan for its content. Looking one up takes time, and scalars are compared without it.
	if contentPlan == nil && !isScalar(clone.Kind()) {
		contentPlan = planOf(clone.Type())
	}
	return identical(contentPlan, v, clone, storedOnly)
}

// identicalElements reports whether the slices or arrays v and clone have identical elements. With storedOnly, struct fields that
// JSON skips are ignored.
func identicalElements(p *plan, v, clone reflect.Value, storedOnly bool) bool {
	if v.Len() != clone.Len() {
		return false
	}
	// Slices of strings and bytes are common, and are compared without reflection.
	if p.typ == stringSlice && v.CanInterface() {
		a, _ := reflect.TypeAssert[[]string](v)
		b, _ := reflect.TypeAssert[[]string](clone)
		return slices.Equal(a, b)
	}
	if v.Kind() == reflect.Slice && p.elem.typ.Kind() == reflect.Uint8 {
		return string(v.Bytes()) == string(clone.Bytes())
	}
	for i := range v.Len() {
		if !identical(p.elem, v.Index(i), clone.Index(i), storedOnly) {
			return false
		}
	}
	return true
}

// identicalEntries reports whether the maps v and clone have the same keys, with identical elements. With storedOnly, struct
// fields that JSON skips are ignored.
func identicalEntries(p *plan, v, clone reflect.Value, storedOnly bool) bool {
	if v.Len() != clone.Len() {
		return false
	}
	for it := clone.MapRange(); it.Next(); {
		element := v.MapIndex(it.Key())
		if !element.IsValid() || !identical(p.elem, element, it.Value(), storedOnly) {
			return false
		}
	}
	return true
}
