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
// The content of an interface is not examined. That is safe, because an interface is decoded into plain JSON values only.
func (p *plan) callsUnknownMethod(seen map[*plan]bool) bool {
	if p == nil || p.exact || seen[p] || isPureMarshaler(p.typ) {
		return false
	}
	seen[p] = true
	if p.marshals || p.unmarshals || p.key.callsUnknownMethod(seen) || p.elem.callsUnknownMethod(seen) {
		return true
	}
	return slices.ContainsFunc(p.fields, func(f field) bool {
		return f.role == stored && (f.callsUnknownMethod(seen) || (f.omitZero && hasUnknownIsZero(pointedTo(f.typ))))
	})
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

// compareMarshalers compares values of a type that encodes itself. Only the type knows which of its unexported fields matter. So the
// decoded value must have the same encoding as the original. It must also be equal by the type's Equal method or, if there is none,
// have the same exported fields.
func (c comparer) compareMarshalers(p *plan, was, is reflect.Value) *loss {
	if t, ok := was.Addr().Interface().(*time.Time); ok && t.Equal(is.Interface().(time.Time)) {
		return nil // a fast path for a common case
	}
	if reflect.DeepEqual(was.Addr().Interface(), is.Addr().Interface()) {
		return nil
	}
	before, after := jsonOf(was), jsonOf(is)
	// JSON writes U+FFFD for invalid UTF-8. Both values then have the same encoding, although text was lost.
	hasReplacementChar := strings.Contains(before, `\ufffd`) || strings.Contains(before, "\ufffd")
	if hasReplacementChar && hasInvalidText(was, visits{}) && !hasInvalidText(is, visits{}) {
		return &loss{reason: notUTF8}
	}
	equal, hasEqual := callEqual(was, is)
	if equal && strings.HasPrefix(before, `"`) && strings.HasPrefix(after, `"`) {
		return nil // the notation may differ: a resource.Quantity of "100000000" comes back as "100M"
	}
	sameEncoding := before == after || (len(before) == len(after) && encodingVaries(was, before))
	if before == "" || !sameEncoding {
		return notRestored(p)
	}
	if len(p.fields) == 1 && p.fields[0].inline && p.fields[0].typ == timeType {
		return nil // such a type, like metav1.Time, exists to choose a precision
	}
	if hasEqual && !isReformatted(was) {
		if equal {
			return nil
		}
		return notRestored(p)
	}
	isList := was.Kind() == reflect.Slice && p.elem.typ.Kind() != reflect.Uint8
	if (isList || was.Kind() == reflect.Map) && was.Len() != is.Len() {
		return notRestored(p)
	}
	return c.compareFields(p, was, is)
}

// callEqual calls was.Equal(is), and returns the result as equal. hasEqual is false if the type has no Equal method that takes one
// value or pointer of that type and returns a bool.
func callEqual(was, is reflect.Value) (equal, hasEqual bool) {
	method := was.Addr().MethodByName("Equal")
	if !method.IsValid() {
		return false, false
	}
	for _, other := range []reflect.Value{is, is.Addr()} {
		if t := method.Type(); t.NumIn() == 1 && t.In(0) == other.Type() && t.NumOut() == 1 && t.Out(0).Kind() == reflect.Bool {
			return method.Call([]reflect.Value{other})[0].Bool(), true
		}
	}
	return false, false
}

func notRestored(p *plan) *loss {
	return &loss{reason: fmt.Sprintf("the JSON methods of %v do not restore it; if these methods have pointer receivers, a map must contain pointers to the type", p.typ)}
}

// jsonOf returns the JSON of v, or "" if it has none.
func jsonOf(v reflect.Value) string {
	data, err := json.Marshal(addressable(v).Addr().Interface())
	if err != nil {
		return ""
	}
	return string(data)
}

// isReformatted reports whether encoding/json changes the spacing or escapes of what v writes. A
// holder of raw JSON, such as metav1.FieldsV1, is then no longer Equal, though nothing is lost.
func isReformatted(v reflect.Value) bool {
	m, ok := v.Addr().Interface().(json.Marshaler)
	if !ok {
		return false
	}
	raw, err := m.MarshalJSON()
	return err == nil && string(raw) != jsonOf(reflect.ValueOf(json.RawMessage(raw)))
}

// encodingVaries reports whether v has several encodings, like a set that is written in map order. It needs many attempts, because a
// map with two entries reverses their order in only one iteration of eight.
func encodingVaries(v reflect.Value, first string) bool {
	for range 200 {
		if jsonOf(v) != first {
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
