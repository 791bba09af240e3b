package roundtrip

import (
	"fmt"
	"math/big"
	"reflect"
	"strconv"
)

// A comparer finds where a decoded value differs from the value that was encoded. It treats nil and empty as equal. Its reasons
// never quote values, because those may be secrets.
type comparer struct {
	seen           visits
	inOpaqueStruct bool // within a struct that has nothing but unexported fields
}

// changedByJSON returns the loss for a value that differs after encoding and decoding, when no more exact cause is
// known.
func changedByJSON() *loss {
	return &loss{reason: `JSON omits or changes it; check for two fields with the same name, and for a MarshalJSON method, ` +
		`including one of an embedded type; to leave the field out, tag it json:"-"`}
}

// compare returns the first difference between a value and the result of encoding and decoding it, or nil if nothing was lost.
// p describes their type.
func (c comparer) compare(p *plan, original, decoded reflect.Value) *loss {
	encodesItself := p.marshals && !isScalar(original.Kind()) // a scalar can be compared directly even if it has a marshaler
	if encodesItself && original.CanInterface() {
		return c.compareMarshalers(p, addressable(original), addressable(decoded))
	}
	switch original.Kind() {
	case reflect.Struct:
		return c.compareFields(p, original, decoded)
	case reflect.Pointer:
		return c.comparePointers(p, original, decoded)
	case reflect.Interface:
		return c.compareDynamic(original, decoded)
	case reflect.Slice, reflect.Array, reflect.Map:
		return c.compareCollections(p, original, decoded)
	case reflect.Func, reflect.Chan: // no data
		return nil
	}
	isEmptyNumber := p.typ == number && original.String() == "" // JSON writes an empty json.Number as 0
	if original.Equal(decoded) || isEmptyNumber {
		return nil
	}
	return changedByJSON()
}

// comparePointers returns the first difference between what a pointer pointed to before encoding and after decoding, or nil if
// nothing was lost. A pointer may come back as nil if it pointed to an unset value that JSON writes as null.
func (c comparer) comparePointers(p *plan, original, decoded reflect.Value) *loss {
	bothNil := original.IsNil() && decoded.IsNil()
	if bothNil || c.seen.revisits(original, decoded) { // a revisit means a cycle, or a pair that was already compared
		return nil
	}
	if original.IsNil() {
		return changedByJSON()
	}
	if !decoded.IsNil() {
		return c.compare(p.elem, original.Elem(), decoded.Elem())
	}
	if pointsToNull(p, original) {
		return nil
	}
	return changedByJSON()
}

// pointsToNull reports whether the non-nil pointer points to an unset value that JSON writes as null, such as a zero metav1.Time
// or an empty json.RawMessage. p describes the pointer's type.
func pointsToNull(p *plan, pointer reflect.Value) bool {
	if p.elem.typ == rawMessage && isNullMessage(pointer.Elem()) {
		return true
	}
	isUnsetMarshaler := p.elem.marshals && pointer.Elem().IsZero()
	return isUnsetMarshaler && pointer.CanInterface() && jsonOf(pointer) == "null"
}

// compareCollections returns the first difference between a slice, array or map and its decoded counterpart, or nil if nothing
// was lost. p describes their type.
func (c comparer) compareCollections(p *plan, original, decoded reflect.Value) *loss {
	if original.Len() != decoded.Len() {
		return changedByJSON()
	}
	// Recording visits takes time, so it is skipped where no cycle is possible. A type that contains itself in a stored field is never
	// marked as exact. But in an opaque struct the unexported fields are compared too, and those may form a cycle in any type.
	mayHaveCycle := !p.exact || c.inOpaqueStruct
	if mayHaveCycle && c.seen.revisits(original, decoded) {
		return nil
	}
	if original.Kind() == reflect.Map {
		return c.compareEntries(p, original, decoded)
	}
	for i := range original.Len() {
		if lost := c.compare(p.elem, original.Index(i), decoded.Index(i)); lost != nil {
			return lost.atIndex(i)
		}
	}
	return nil
}

// compareFields returns the first difference between a struct and its decoded counterpart, or nil if nothing was lost.
//
// Normally the unexported fields are assumed to be caches, and are ignored. But in an opaque struct, which has no field that JSON
// stores (such as a cpuset.CPUSet), the unexported fields are the data and are compared.
func (c comparer) compareFields(p *plan, original, decoded reflect.Value) *loss {
	// A definition such as "type Memory resource.Quantity" drops the JSON methods that would store the unexported fields.
	if p.lostMethods && hasHiddenData(p, original) && !hasHiddenData(p, decoded) {
		return &loss{reason: fmt.Sprintf("%v lacks the JSON methods of the type from which it is defined; use that type, or embed it", p.typ)}
	}
	opaque := !p.hasData && !p.marshals
	if opaque {
		c.inOpaqueStruct = true // c is a copy, so this applies only to the fields below
	}
	for i, f := range p.fields {
		isCompared := f.role == stored || (f.role == private && c.inOpaqueStruct)
		if !isCompared {
			continue
		}
		originalField, decodedField := original.Field(i), decoded.Field(i)
		isEmbeddedPointer := f.inline && originalField.Kind() == reflect.Pointer
		if isEmbeddedPointer && !originalField.IsNil() && decodedField.IsNil() {
			decodedField = reflect.New(f.elem.typ) // the JSON omits all of its fields, so compare with a zero value
		}
		lost := c.compare(f.plan, originalField, decodedField)
		if lost == nil {
			continue
		}
		if opaque {
			return &loss{reason: fmt.Sprintf("%v has no exported field and no MarshalJSON", p.typ)}
		}
		return lost.under("." + f.goName)
	}
	return nil
}

// hasHiddenData reports whether the struct v has data in a field that JSON skips, because it is unexported or tagged "-".
func hasHiddenData(p *plan, v reflect.Value) bool {
	for i, f := range p.fields {
		if f.role != private && f.role != excluded {
			continue
		}
		hidden := v.Field(i)
		isEmptyMap := hidden.Kind() == reflect.Map && hidden.Len() == 0
		if !hidden.IsZero() && !isEmptyMap {
			return true
		}
	}
	return false
}

// compareEntries returns the first difference between a map and its decoded counterpart, or nil if nothing was lost. The maps have
// the same length.
func (c comparer) compareEntries(p *plan, original, decoded reflect.Value) *loss {
	// A key such as a time.Time can come back with the same meaning without being ==. Such a key is matched by its JSON.
	decodedKeysByJSON := map[string]reflect.Value{}
	if !isScalar(p.key.typ.Kind()) && decoded.CanInterface() {
		for _, key := range decoded.MapKeys() {
			decodedKeysByJSON[jsonOf(key)] = key
		}
	}
	for it := original.MapRange(); it.Next(); {
		key := it.Key()
		decodedElement := decoded.MapIndex(key)
		if !decodedElement.IsValid() && len(decodedKeysByJSON) > 0 {
			decodedKey, found := decodedKeysByJSON[jsonOf(key)]
			if found && c.compare(p.key, key, decodedKey) == nil {
				decodedElement = decoded.MapIndex(decodedKey)
			}
		}
		if !decodedElement.IsValid() {
			return changedByJSON().atKey(key)
		}
		if lost := c.compare(p.elem, it.Value(), decodedElement); lost != nil {
			return lost.atKey(key)
		}
	}
	return nil
}

// compareDynamic returns the first difference between the content of an interface and its decoded counterpart, or nil if nothing
// was lost. The content is decoded into JSON's generic types, so a change of type is accepted if the value is kept: an int may
// become a float64, and a []string a []any.
func (c comparer) compareDynamic(original, decoded reflect.Value) *loss {
	if original.Kind() == reflect.Interface {
		original = original.Elem()
	}
	if decoded.Kind() == reflect.Interface {
		decoded = decoded.Elem()
	}
	originalIsNil, decodedIsNil := !original.IsValid(), !decoded.IsValid()
	switch {
	case decodedIsNil && isNull(original):
		return nil
	case originalIsNil || decodedIsNil:
		return changedByJSON()
	case original.Type() == decoded.Type():
		return c.compare(planOf(original.Type()), original, decoded)
	}
	return c.compareAcrossTypes(original, decoded)
}

// compareAcrossTypes compares a value with what it became when it was decoded into an interface: a value of a different, generic
// type, such as float64, []any or map[string]any. It returns the first difference, or nil if both hold the same data.
func (c comparer) compareAcrossTypes(original, decoded reflect.Value) *loss {
	switch original.Kind() {
	case reflect.Pointer:
		return c.compareDynamic(original.Elem(), decoded)
	case reflect.Slice, reflect.Array:
		if decoded.Kind() != reflect.Slice || original.Len() != decoded.Len() {
			return changedInInterface(original, decoded)
		}
		for i := range original.Len() {
			if lost := c.compareDynamic(original.Index(i), decoded.Index(i)); lost != nil {
				return lost.atIndex(i)
			}
		}
		return nil
	case reflect.Map:
		bothHaveStringKeys := original.Type().Key().Kind() == reflect.String && decoded.Type() == reflect.TypeFor[map[string]any]()
		if !bothHaveStringKeys || original.Len() != decoded.Len() {
			return changedInInterface(original, decoded)
		}
		for it := original.MapRange(); it.Next(); {
			plainKey := reflect.ValueOf(it.Key().String()) // the original key may have a named string type
			if lost := c.compareDynamic(it.Value(), decoded.MapIndex(plainKey)); lost != nil {
				return lost.atKey(it.Key())
			}
		}
		return nil
	}
	if !sameScalar(original, decoded) {
		return changedInInterface(original, decoded)
	}
	return nil
}

// sameScalar reports whether two values of different types are the same bool, string or number.
func sameScalar(original, decoded reflect.Value) bool {
	sameKind := isScalar(original.Kind()) && original.Kind() == decoded.Kind() // such as a named string type and string
	if sameKind && original.Convert(decoded.Type()).Equal(decoded) {
		return true
	}
	return sameNumber(original, decoded)
}

// changedInInterface returns the loss for a value that is stored in an interface, and is decoded as a different value.
func changedInInterface(original, decoded reflect.Value) *loss {
	return &loss{reason: fmt.Sprintf("in an interface, a value of type %v is decoded as a different value of type %v; "+
		"use a concrete type or json.RawMessage", original.Type(), decoded.Type())}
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
func sameNumber(original, decoded reflect.Value) bool {
	if original.Kind() == reflect.Float32 { // JSON has only as many digits as a float32 needs, so compare at that precision
		switch {
		case decoded.CanFloat():
			return float32(original.Float()) == float32(decoded.Float())
		case decoded.Type() == number:
			rounded, err := strconv.ParseFloat(decoded.String(), 32)
			return err == nil && rounded == original.Float()
		}
	}
	originalNumber, decodedNumber := decimalOf(original), decimalOf(decoded)
	if originalNumber == nil || decodedNumber == nil || originalNumber.Cmp(decodedNumber) != 0 {
		return false
	}
	if isInteger(original.Kind()) && decoded.CanFloat() {
		// A large float64 can be printed with the same digits as the integer, although its exact value differs.
		exactValue := new(big.Rat).SetFloat64(decoded.Float())
		return exactValue.Cmp(originalNumber) == 0
	}
	return true
}

// decimalOf returns the exact value of the digits that JSON writes for v. A float32 is widened to a float64 first. It returns nil
// if v is not a number.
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
