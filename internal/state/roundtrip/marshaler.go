package roundtrip

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// pureMarshalers are the types whose JSON methods are known to depend only on the value. The methods of other types may also depend
// on a key, a clock or a setting. The types are listed by name, so that programs need not link their packages.
var pureMarshalers = map[string][]string{
	"time":                                 {"Time"},
	"net":                                  {"IP"},
	"k8s.io/apimachinery/pkg/api/resource": {"Quantity"},
	"k8s.io/apimachinery/pkg/apis/meta/v1": {"Time", "MicroTime", "Duration", "FieldsV1"},
	"k8s.io/apimachinery/pkg/runtime":      {"RawExtension"},
	"k8s.io/apimachinery/pkg/util/intstr":  {"IntOrString"},
}

// callsUnknownMethod reports whether encoding or decoding the type of p may call a method whose result could depend on more than
// the value. Only the types in pureMarshalers are known to have no such method. seen has the plans that were already visited.
//
// The content of an interface is not examined. The Cache reuses the JSON of a value only if the value equals its decoded copy.
// Decoding never puts a type with JSON methods into an interface, so a value with such content is encoded again every time.
func (p *plan) callsUnknownMethod(seen map[*plan]bool) bool {
	if p == nil || seen[p] { // p is nil for the key or the element of a type that has none
		return false
	}
	// An exact type has no JSON methods of its own, apart from those of time.Time.
	if p.exact || isPureMarshaler(p.typ) {
		return false
	}
	seen[p] = true
	if p.marshals || p.unmarshals {
		return true
	}
	for _, f := range p.fields {
		if f.role != stored {
			continue
		}
		callsUnknownIsZero := f.omitZero && hasUnknownIsZero(pointedTo(f.typ))
		if callsUnknownIsZero || f.callsUnknownMethod(seen) {
			return true
		}
	}
	return p.key.callsUnknownMethod(seen) || p.elem.callsUnknownMethod(seen)
}

// isPureMarshaler reports whether the JSON methods of t are known to depend only on the value, and not on a clock or a setting.
func isPureMarshaler(t reflect.Type) bool {
	return t == rawMessage || slices.Contains(pureMarshalers[t.PkgPath()], t.Name())
}

// hasUnknownIsZero reports whether t has an IsZero method that could depend on more than the value. encoding/json calls that
// method for a field that is tagged omitzero.
func hasUnknownIsZero(t reflect.Type) bool {
	return !isPureMarshaler(t) && implements[interface{ IsZero() bool }](reflect.PointerTo(t))
}

// compareMarshalers compares a value whose type has its own marshaler with its decoded counterpart, and returns nil if nothing was
// lost. Only the type knows which of its unexported fields matter: a resource.Quantity, for example, caches its text in one. So
// the values need not be deeply equal.
//
// Normally both must have the same JSON, and be equal by the type's Equal method. If the type has no such method, their exported
// fields are compared instead.
func (c comparer) compareMarshalers(p *plan, original, decoded reflect.Value) *loss {
	if isPlainlyEqual(original, decoded) {
		return nil
	}
	originalJSON, decodedJSON := jsonOf(original), jsonOf(decoded)
	if lostInvalidText(original, decoded, originalJSON) {
		return &loss{reason: notUTF8}
	}
	equal, hasEqual := callEqual(original, decoded)
	bothAreStrings := strings.HasPrefix(originalJSON, `"`) && strings.HasPrefix(decodedJSON, `"`)
	if equal && bothAreStrings {
		return nil // the notation may differ: a resource.Quantity of "100000000" comes back as "100M"
	}
	if !sameEncoding(original, originalJSON, decodedJSON) {
		return notRestored(p)
	}
	onlyWrapsTime := len(p.fields) == 1 && p.fields[0].inline && p.fields[0].typ == timeType
	if onlyWrapsTime {
		return nil // such a type, like metav1.Time, rounds the time on purpose
	}
	canTrustEqual := hasEqual && !isReformatted(original) // Equal would object to a mere change of spacing in raw JSON
	if canTrustEqual {
		if !equal {
			return notRestored(p)
		}
		return nil
	}
	// No Equal method can decide, so compare what is visible: the length of a map or slice, or the fields of a struct.
	if differInLength(original, decoded) {
		return notRestored(p)
	}
	return c.compareFields(p, original, decoded)
}

// isPlainlyEqual reports whether two addressable values of one type are deeply equal, or are time.Times for the same instant.
func isPlainlyEqual(a, b reflect.Value) bool {
	if t, isTime := a.Addr().Interface().(*time.Time); isTime && t.Equal(b.Interface().(time.Time)) {
		return true
	}
	return reflect.DeepEqual(a.Addr().Interface(), b.Addr().Interface())
}

// lostInvalidText reports whether original has text that is not UTF-8, and decoded no longer has. JSON writes U+FFFD in the place
// of such bytes, so comparing the JSON of the two values would not show the loss.
func lostInvalidText(original, decoded reflect.Value, originalJSON string) bool {
	hasReplacementChar := strings.Contains(originalJSON, `\ufffd`) || strings.Contains(originalJSON, "\ufffd")
	return hasReplacementChar && hasInvalidText(original, visits{}) && !hasInvalidText(decoded, visits{})
}

// sameEncoding reports whether the JSON of original and that of its decoded counterpart count as the same. If the JSON of original
// varies from call to call, as for a set that is written in map order, the same length is enough.
func sameEncoding(original reflect.Value, originalJSON, decodedJSON string) bool {
	if originalJSON == "" { // it could not be encoded
		return false
	}
	if originalJSON == decodedJSON {
		return true
	}
	return len(originalJSON) == len(decodedJSON) && encodingVaries(original, originalJSON)
}

// differInLength reports whether two maps or slices of one type have different numbers of elements. It is false for other kinds,
// and for byte slices, where one value can have several lengths, as a net.IP has.
func differInLength(a, b reflect.Value) bool {
	isList := a.Kind() == reflect.Slice && a.Type().Elem().Kind() != reflect.Uint8
	if !isList && a.Kind() != reflect.Map {
		return false
	}
	return a.Len() != b.Len()
}

// callEqual calls a.Equal(b), and returns the result as equal. hasEqual is false if the type has no Equal method that takes one
// value or pointer of that type and returns a bool. a and b must be addressable.
func callEqual(a, b reflect.Value) (equal, hasEqual bool) {
	method := a.Addr().MethodByName("Equal")
	if !method.IsValid() {
		return false, false
	}
	signature := method.Type()
	returnsBool := signature.NumOut() == 1 && signature.Out(0).Kind() == reflect.Bool
	if signature.NumIn() != 1 || !returnsBool {
		return false, false
	}
	for _, argument := range []reflect.Value{b, b.Addr()} {
		if argument.Type() == signature.In(0) {
			results := method.Call([]reflect.Value{argument})
			return results[0].Bool(), true
		}
	}
	return false, false
}

// notRestored returns the loss for a value whose own MarshalJSON and UnmarshalJSON do not give it back. p describes its type.
func notRestored(p *plan) *loss {
	return &loss{reason: fmt.Sprintf("the JSON methods of %v do not restore it; "+
		"if these methods have pointer receivers, a map must contain pointers to the type", p.typ)}
}

// jsonOf returns the JSON of v, or "" if v cannot be encoded. It encodes a pointer to v, so that pointer methods are used too.
func jsonOf(v reflect.Value) string {
	data, err := json.Marshal(addressable(v).Addr().Interface())
	if err != nil {
		return ""
	}
	return string(data)
}

// isReformatted reports whether encoding/json changes the spacing or the escapes in the output of v's MarshalJSON. A type that
// holds raw JSON, such as metav1.FieldsV1, is then no longer Equal after decoding, although nothing was lost.
func isReformatted(v reflect.Value) bool {
	marshaler, ok := v.Addr().Interface().(json.Marshaler)
	if !ok {
		return false
	}
	raw, err := marshaler.MarshalJSON()
	if err != nil {
		return false
	}
	asWritten := jsonOf(reflect.ValueOf(json.RawMessage(raw)))
	return asWritten != string(raw)
}

// encodingVaries reports whether encoding v again can give other JSON than firstJSON, as for a set that is written in map order.
func encodingVaries(v reflect.Value, firstJSON string) bool {
	const attempts = 200 // a map with two entries reverses their order in only one iteration of eight
	for range attempts {
		if jsonOf(v) != firstJSON {
			return true
		}
	}
	return false
}

// hasInvalidText reports whether v contains a string or a byte slice that is not UTF-8, at any depth and in any field.
func hasInvalidText(v reflect.Value, seen visits) (found bool) {
	if !v.IsValid() || seen.revisits(v, v) {
		return false
	}
	switch v.Kind() {
	case reflect.String:
		return !utf8.ValidString(v.String())
	case reflect.Pointer, reflect.Interface:
		return hasInvalidText(v.Elem(), seen)
	case reflect.Struct:
		for _, field := range v.Fields() {
			found = found || hasInvalidText(field, seen)
		}
	case reflect.Slice, reflect.Array, reflect.Map:
		if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 {
			return !utf8.Valid(v.Bytes())
		}
		for key, element := range v.Seq2() {
			found = found || hasInvalidText(key, seen) || hasInvalidText(element, seen)
		}
	}
	return found
}
