// Package roundtrip encodes Go values as JSON, and checks that decoding the JSON gives the same value.
//
// Decoding takes twice as long as encoding, so the package avoids it where it can. A type is called exact if the result of decoding
// follows from the type alone. A value of an exact type is copied instead of decoded. Any other value is decoded and compared. With
// a [Cache], only the map entries that have changed are checked.
package roundtrip

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
)

// Marshal returns the JSON of a value, and the value that decoding that JSON would give, with empty maps in the place of nil ones.
// If the decoded value has lost something, Marshal fails and names the field. The original is not changed.
func Marshal[T any](value *T) (data []byte, decoded T, err error) {
	data, err = marshal(reflect.ValueOf(value).Elem(), reflect.ValueOf(&decoded).Elem())
	return data, decoded, err
}

// marshal returns the JSON of value, and sets decoded to the result of decoding that JSON. It fails if that would lose anything.
//
// Some types change their notation when they are decoded: a resource.Quantity of "100000000" becomes "100M". marshal then returns
// the new notation, so that reading and writing the value again gives the same JSON.
func marshal(value, decoded reflect.Value) ([]byte, error) {
	data, err := marshalAsIs(value, decoded)
	if err != nil {
		return data, err
	}
	if planOf(decoded.Type()).exact { // such a type never changes its notation
		return data, nil
	}
	reencoded, err := json.Marshal(decoded.Addr().Interface())
	notationChanges := err == nil && !bytes.Equal(reencoded, data)
	if !notationChanges {
		return data, nil
	}
	decodedAgain := reflect.New(decoded.Type()).Elem()
	newNotation, err := marshalAsIs(decoded, decodedAgain)
	if err != nil {
		return data, nil // the first JSON has passed the check, and is good enough
	}
	decoded.Set(decodedAgain)
	return newNotation, nil
}

// marshalAsIs encodes value once, and sets decoded to the result of decoding that JSON. It fails if that result would differ from
// value. Nil maps become empty ones, both in the JSON and in decoded.
func marshalAsIs(value, decoded reflect.Value) ([]byte, error) {
	p := planOf(value.Type())
	// A nil pointer is stored as the zero value that it could point to, and not as null.
	if value.Kind() == reflect.Pointer && value.IsNil() {
		value = reflect.New(p.elem.typ)
	}
	if p.exact {
		// For such a type, the copy that is encoded is known to equal the decoded result, so nothing has to be decoded.
		return copyAndEncode(p, decoded, value)
	}
	encoded := p.newVariable()
	data, err := copyAndEncode(p, encoded, value)
	if err != nil {
		return nil, err
	}
	if err := readBack(data, decoded.Addr()); err != nil {
		return nil, locate(p, encoded, err, outermost)
	}
	allocate(decoded) // if the JSON is null, decoding leaves a pointer nil
	if lost := (comparer{seen: visits{}}).compare(p, encoded, decoded); lost != nil {
		return nil, lost
	}
	fill(p, decoded, visits{}) // decoding leaves a map nil if the JSON omits it, as with omitempty
	return data, nil
}

// outermost is the depth of a value that nothing encloses.
const outermost = 0

// copyAndEncode sets dst to a copy of value in which nil maps are empty ones, and returns the JSON of that copy. p describes
// their type. If JSON cannot represent some part of the value, the error says which.
func copyAndEncode(p *plan, dst, value reflect.Value) ([]byte, error) {
	const onlyStored = true
	if lost := copyValue(p, dst, value, outermost, onlyStored); lost != nil {
		return nil, lost
	}
	data, err := json.Marshal(dst.Addr().Interface())
	if err != nil {
		return nil, locate(p, dst, err, outermost)
	}
	return data, nil
}

// readBack decodes JSON that was just encoded into the variable that the pointer into points to.
func readBack(data []byte, into reflect.Value) error {
	if err := json.Unmarshal(data, into.Interface()); err != nil {
		return fmt.Errorf("it could not be read again: %w", err)
	}
	return nil
}

// A loss is an error for a part of a value that encoding and decoding would change.
type loss struct {
	path   string // where the part is within the value, such as .Pods["a"].CPUs[0]
	reason string // why it cannot be stored
	cause  error  // the error of encoding/json or of a marshaler, if any
}

func (l *loss) Unwrap() error { return l.cause }

const (
	notUTF8 = "it has text that is not UTF-8; use []byte"
	tooDeep = "it contains itself, or is nested too deeply"
)

func (l *loss) Error() string {
	return "value" + l.path + " cannot be stored without loss: " + l.reason
}

// under puts a step, such as ".Name" or "[2]", before the path of the loss, and returns l. The path is built from the inside out,
// so that it costs nothing unless there is a loss. A very long path is truncated.
func (l *loss) under(step string) *loss {
	const longest = 300
	l.path = step + l.path
	if len(l.path) > longest {
		l.path = fmt.Sprintf("%.*s…", longest, l.path)
	}
	return l
}

// atIndex puts the index of a list element before the path of the loss, and returns l.
func (l *loss) atIndex(i int) *loss { return l.under(fmt.Sprintf("[%d]", i)) }

// atKey puts the key of a map entry before the path of the loss, and returns l.
func (l *loss) atKey(key reflect.Value) *loss {
	return l.under(fmt.Sprintf("[%q]", fmt.Sprint(key)))
}

// visits keeps a walk from following a cycle.
type visits map[visit]bool

// A visit identifies a pair of pointers, maps or slices of one type by their addresses, and slices also by their length.
type visit struct {
	typ    reflect.Type
	a, b   uintptr
	length int
}

// revisits records a pair of pointers, maps or slices of one type, and reports whether it was recorded before. That lets a walk
// stop at a cycle. It returns false for other kinds of values, which cannot form one.
func (seen visits) revisits(a, b reflect.Value) bool {
	kind := a.Kind()
	if kind != reflect.Pointer && kind != reflect.Map && kind != reflect.Slice {
		return false
	}
	pair := visit{typ: a.Type(), a: a.Pointer(), b: b.Pointer()}
	if kind == reflect.Slice {
		pair.length = a.Len() // slices of different lengths can start at the same address
	}
	if seen[pair] {
		return true
	}
	seen[pair] = true
	return false
}
