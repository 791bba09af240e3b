package roundtrip

import (
	"fmt"
	"math/big"
	"reflect"
	"strconv"
)

// A comparer finds where a decoded value differs from the value that was encoded. It treats nil and empty as equal. Its reasons
// never quote values, because those may be secrets. In its methods, was is the original and is the decoded value.
type comparer struct {
	seen    visits
	private bool // within a struct that has nothing but unexported fields
}

func changedByJSON() *loss {
	return &loss{reason: `JSON omits or changes it; check for two fields with the same name, and for a MarshalJSON method, ` +
		`including one of an embedded type; to leave the field out, tag it json:"-"`}
}

// compare returns the first difference between two values of the type that p describes, or nil if nothing was lost.
func (c comparer) compare(p *plan, was, is reflect.Value) *loss {
	if p.marshals && !isScalar(was.Kind()) && was.CanInterface() {
		return c.compareMarshalers(p, addressable(was), addressable(is))
	}
	switch was.Kind() {
	case reflect.Struct:
		return c.compareFields(p, was, is)
	case reflect.Pointer:
		switch {
		case was.IsNil() && is.IsNil(), c.seen.revisits(was, is):
			return nil
		case !was.IsNil() && !is.IsNil():
			return c.compare(p.elem, was.Elem(), is.Elem())
		case is.IsNil() && p.elem.marshals && was.Elem().IsZero() && was.CanInterface() && jsonOf(was) == "null": // an unset metav1.Time
			return nil
		case is.IsNil() && p.elem.typ == rawMessage && isNullMessage(was.Elem()):
			return nil
		}
	case reflect.Interface:
		return c.compareDynamic(was, is)
	case reflect.Slice, reflect.Array, reflect.Map:
		if was.Len() != is.Len() {
			return changedByJSON()
		}
		// Only these can have a cycle: an exact type is not recursive in the fields that it stores.
		if (!p.exact || c.private) && c.seen.revisits(was, is) {
			return nil
		}
		if was.Kind() == reflect.Map {
			return c.compareEntries(p, was, is)
		}
		for i := range was.Len() {
			if l := c.compare(p.elem, was.Index(i), is.Index(i)); l != nil {
				return l.atIndex(i)
			}
		}
		return nil
	case reflect.Func, reflect.Chan: // no data
		return nil
	default:
		if was.Equal(is) || (p.typ == number && was.String() == "") { // JSON writes an empty json.Number as 0
			return nil
		}
	}
	return changedByJSON()
}

// compareFields compares two structs. If a struct has stored fields, its unexported fields are assumed to be caches and are ignored.
// If it has none, as in a cpuset.CPUSet, the unexported fields are the data and are compared.
func (c comparer) compareFields(p *plan, was, is reflect.Value) *loss {
	if p.lostMethods && hasHiddenData(p, was) && !hasHiddenData(p, is) {
		return &loss{reason: fmt.Sprintf("%v lacks the JSON methods of the type from which it is defined; use that type, or embed it", p.typ)}
	}
	opaque := !p.hasData && !p.marshals
	c.private = c.private || opaque
	for i, f := range p.fields {
		isCompared := f.role == stored || (f.role == private && c.private)
		if !isCompared {
			continue
		}
		a, b := was.Field(i), is.Field(i)
		if f.inline && a.Kind() == reflect.Pointer && !a.IsNil() && b.IsNil() {
			b = reflect.New(f.elem.typ) // all of its members were omitted
		}
		l := c.compare(f.plan, a, b)
		if l == nil {
			continue
		}
		if opaque {
			return &loss{reason: fmt.Sprintf("%v has no exported field and no MarshalJSON", p.typ)}
		}
		return l.under("." + f.goName)
	}
	return nil
}

// hasHiddenData reports whether a field of a struct that JSON skips is set.
func hasHiddenData(p *plan, v reflect.Value) bool {
	for i, f := range p.fields {
		hidden := v.Field(i)
		isEmptyMap := hidden.Kind() == reflect.Map && hidden.Len() == 0
		if (f.role == private || f.role == excluded) && !hidden.IsZero() && !isEmptyMap {
			return true
		}
	}
	return false
}

// compareEntries returns the first difference between the original map was and the decoded map is, or nil if nothing was lost. The
// maps have the same length.
func (c comparer) compareEntries(p *plan, was, is reflect.Value) *loss {
	// Keys such as times can be the same without being ==.
	byText := map[string]reflect.Value{}
	if !isScalar(p.key.typ.Kind()) && is.CanInterface() {
		for _, key := range is.MapKeys() {
			byText[jsonOf(key)] = key
		}
	}
	for it := was.MapRange(); it.Next(); {
		element := is.MapIndex(it.Key())
		if !element.IsValid() && len(byText) > 0 {
			if key, ok := byText[jsonOf(it.Key())]; ok && c.compare(p.key, it.Key(), key) == nil {
				element = is.MapIndex(key)
			}
		}
		if !element.IsValid() {
			return changedByJSON().atKey(it.Key())
		}
		if l := c.compare(p.elem, it.Value(), element); l != nil {
			return l.atKey(it.Key())
		}
	}
	return nil
}

// compareDynamic compares the content of an interface, which is decoded into JSON's generic types. A change of type is accepted if
// the value is kept: an int may become a float64, and a []string a []any.
func (c comparer) compareDynamic(was, is reflect.Value) *loss {
	if was.Kind() == reflect.Interface {
		was = was.Elem()
	}
	if is.Kind() == reflect.Interface {
		is = is.Elem()
	}
	kind := was.Kind()
	hasStringKeys := kind == reflect.Map && was.Type().Key().Kind() == reflect.String
	switch {
	case !is.IsValid() && isNull(was):
		return nil
	case !was.IsValid() || !is.IsValid():
		return changedByJSON()
	case was.Type() == is.Type():
		return c.compare(planOf(was.Type()), was, is)
	case kind == reflect.Pointer:
		return c.compareDynamic(was.Elem(), is)
	case isScalar(kind) && kind == is.Kind() && was.Convert(is.Type()).Equal(is), sameNumber(was, is):
		return nil
	case (kind == reflect.Slice || kind == reflect.Array) && is.Kind() == reflect.Slice && was.Len() == is.Len():
		for i := range was.Len() {
			if l := c.compareDynamic(was.Index(i), is.Index(i)); l != nil {
				return l.atIndex(i)
			}
		}
		return nil
	case hasStringKeys && is.Type() == reflect.TypeFor[map[string]any]() && was.Len() == is.Len():
		for it := was.MapRange(); it.Next(); {
			if l := c.compareDynamic(it.Value(), is.MapIndex(reflect.ValueOf(it.Key().String()))); l != nil {
				return l.atKey(it.Key())
			}
		}
		return nil
	}
	return &loss{reason: fmt.Sprintf("in an interface, a value of type %v is decoded as a different value of type %v; use a concrete type or json.RawMessage", was.Type(), is.Type())}
}

// isNull reports whether JSON writes the content of an interface as null.
func isNull(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return v.IsNil()
	}
	return !v.IsValid()
}

// sameNumber reports whether two values, which may differ in type, are the same number. It is false if either is not a number.
func sameNumber(was, is reflect.Value) bool {
	if was.Kind() == reflect.Float32 && is.CanFloat() {
		return float32(was.Float()) == float32(is.Float())
	}
	a, b := decimalOf(was), decimalOf(is)
	if a == nil || b == nil || a.Cmp(b) != 0 {
		return false
	}
	// A large float64 can be written as the integer without being it.
	return !isInteger(was.Kind()) || !is.CanFloat() || new(big.Rat).SetFloat64(is.Float()).Cmp(a) == 0
}

// decimalOf returns the number that JSON writes for v, or nil.
func decimalOf(v reflect.Value) (n *big.Rat) {
	switch {
	case v.CanInt():
		n = new(big.Rat).SetInt64(v.Int())
	case v.CanUint():
		n = new(big.Rat).SetUint64(v.Uint())
	case v.CanFloat():
		n, _ = new(big.Rat).SetString(strconv.FormatFloat(v.Float(), 'g', -1, 64))
	case v.Type() == number:
		n, _ = new(big.Rat).SetString(v.String())
	}
	return n
}
