package roundtrip

import (
	"math"
	"reflect"
	"slices"
)

var stringSlice = reflect.TypeFor[[]string]() // so common that it is worth avoiding reflection for

// cloneOrDecode sets dst to an independent copy of back, the decoded value of data. If back cannot be copied safely, it decodes data
// again.
func cloneOrDecode(dst, back reflect.Value, data []byte) error {
	p := planOf(back.Type())
	if cloneDecoded(p, dst, back) {
		return nil
	}
	dst.SetZero()
	err := readBack(data, dst.Addr())
	allocate(dst)
	fill(p, dst, visits{})
	return err
}

// cloneDecoded copies a decoded value, so that dst equals the result of decoding it again. It returns false if it cannot guarantee
// that, because an UnmarshalJSON method has stored a reference that may be shared on purpose.
func cloneDecoded(p *plan, dst, src reflect.Value) bool {
	dst.Set(src)
	const inUnmarshaler = false // unshare finds out whether p has its own method for decoding
	return p.flat || unshare(p, dst, src, inUnmarshaler)
}

// unshare turns dst, a shallow copy of src, into a deep copy, and reports whether it could. p describes their type. inUnmarshaler
// is set within a type that has its own method for decoding. Such a method may share references on purpose, so only byte slices
// and empty maps are copied there.
func unshare(p *plan, dst, src reflect.Value, inUnmarshaler bool) bool {
	inUnmarshaler = inUnmarshaler || p.unmarshals
	switch src.Kind() {
	case reflect.Struct:
		for i := range p.fields {
			if f := p.fields[i].plan; !f.flat && !unshare(f, dst.Field(i), src.Field(i), inUnmarshaler) {
				return false
			}
		}
		return true
	case reflect.Array:
		return unshareElements(p, dst, src, inUnmarshaler)
	}
	return src.IsNil() || (dst.CanSet() && unshareReference(p, dst, src, inUnmarshaler))
}

// unshareReference sets dst to a deep copy of src, a slice, map, pointer or interface that is not nil, and reports whether it
// could. inUnmarshaler is set within a type that has its own method for decoding. Such a method may share references on purpose,
// so only byte slices, empty maps and scalars in interfaces are copied there.
func unshareReference(p *plan, dst, src reflect.Value, inUnmarshaler bool) bool {
	switch src.Kind() {
	case reflect.Slice:
		if inUnmarshaler && p.elem.typ.Kind() != reflect.Uint8 {
			return false
		}
		if p.typ == stringSlice {
			list, _ := reflect.TypeAssert[*[]string](dst.Addr())
			*list = append(make([]string, 0, len(*list)), *list...)
			return true
		}
		dst.SetZero()
		dst.Grow(max(src.Len(), 1)) // one allocation, where MakeSlice takes two
		dst.SetLen(src.Len())
		reflect.Copy(dst, src)
		return p.elem.flat || unshareElements(p, dst, src, inUnmarshaler)
	case reflect.Map:
		return (!inUnmarshaler || src.Len() == 0) && unshareEntries(p, dst, src)
	case reflect.Pointer:
		dst.Set(reflect.New(p.elem.typ))
		return !inUnmarshaler && cloneDecoded(p.elem, dst.Elem(), src.Elem())
	case reflect.Interface:
		content := src.Elem()
		if isScalar(content.Kind()) {
			return true
		}
		clone := reflect.New(content.Type()).Elem()
		ok := !inUnmarshaler && cloneDecoded(planOf(content.Type()), clone, content)
		dst.Set(clone)
		return ok
	}
	return false
}

// unshareElements turns each element of the slice or array dst from a shallow copy of that in src into a deep copy, and reports
// whether it could. inUnmarshaler is set within a type that has its own method for decoding.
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

// identical reports whether v is the same as clone, a result of cloneDecoded, which has no cycles. Nil and empty maps count as the
// same. With storedOnly, fields that JSON skips are ignored.
func identical(p *plan, v, clone reflect.Value, storedOnly bool) bool {
	switch v.Kind() {
	case reflect.String:
		return v.String() == clone.String()
	case reflect.Int, reflect.Int32, reflect.Int64:
		return v.Int() == clone.Int()
	case reflect.Float32, reflect.Float64:
		return math.Float64bits(v.Float()) == math.Float64bits(clone.Float())
	case reflect.Struct:
		if p.typ == timeType {
			return v.Equal(clone)
		}
		for i := range p.fields {
			f := &p.fields[i]
			if (f.role == stored || !storedOnly) && !identical(f.plan, v.Field(i), clone.Field(i), storedOnly) {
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
	case reflect.Pointer, reflect.Interface, reflect.Func:
		if v.IsNil() || clone.IsNil() {
			return v.IsNil() == clone.IsNil()
		}
		v, clone = v.Elem(), clone.Elem()
		content := p.elem // nil for an interface; a scalar needs none
		if content == nil && !isScalar(clone.Kind()) {
			content = planOf(clone.Type())
		}
		return v.Type() == clone.Type() && identical(content, v, clone, storedOnly)
	}
	return v.Equal(clone)
}

// identicalElements reports whether the slices or arrays v and clone have identical elements. With storedOnly, struct fields that
// JSON skips are ignored.
func identicalElements(p *plan, v, clone reflect.Value, storedOnly bool) bool {
	if v.Len() != clone.Len() {
		return false
	}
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
