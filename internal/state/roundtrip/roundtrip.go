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

// Marshal returns the JSON of a value, and the value that decoding and [Fill] would give. If that differs from the original, Marshal
// fails and names the field. Nil maps are written as empty ones. The original is not changed.
func Marshal[T any](value *T) (data []byte, back T, err error) {
	data, err = marshal(reflect.ValueOf(value).Elem(), reflect.ValueOf(&back).Elem())
	return data, back, err
}

// marshal encodes value, and sets back to the decoded result. If decoding changes the notation, it returns the JSON of the decoded
// value, which is what the next call would write. For example, a resource.Quantity of "100000000" becomes "100M".
func marshal(value, back reflect.Value) ([]byte, error) {
	data, err := marshalAsIs(value, back)
	if err != nil || planOf(back.Type()).exact {
		return data, err
	}
	if next, err := json.Marshal(back.Addr().Interface()); err != nil || bytes.Equal(next, data) {
		return data, nil
	}
	nextBack := reflect.New(back.Type()).Elem()
	if next, err := marshalAsIs(back, nextBack); err == nil {
		data = next
		back.Set(nextBack)
	}
	return data, nil
}

// marshalAsIs encodes value once, and sets back to the decoded result. It fails if that result would differ from value.
//
// It encodes a copy of value in which nil maps are empty ones. If the type's plan is exact, that copy is known to equal the
// decoded result, so nothing is decoded or compared.
func marshalAsIs(value, back reflect.Value) ([]byte, error) {
	p, written := planOf(value.Type()), back
	if !p.exact {
		written = p.newVariable()
	}
	if value.Kind() == reflect.Pointer && value.IsNil() {
		value = reflect.New(p.elem.typ)
	}
	const depth, onlyStored = 0, true
	if l := copyValue(p, written, value, depth, onlyStored); l != nil {
		return nil, l
	}
	data, err := json.Marshal(written.Addr().Interface())
	if err == nil && !p.exact {
		err = readBack(data, back.Addr())
	}
	if err != nil {
		return nil, locate(p, written, err, 0)
	}
	if p.exact {
		return data, nil
	}
	allocate(back)
	if l := (comparer{seen: visits{}}).compare(p, written, back); l != nil {
		return nil, l
	}
	fill(p, back, visits{})
	return data, nil
}

func readBack(data []byte, into reflect.Value) error {
	if err := json.Unmarshal(data, into.Interface()); err != nil {
		return fmt.Errorf("it could not be read again: %w", err)
	}
	return nil
}

// A loss is an error for a part of a value that encoding and decoding would change.
type loss struct {
	path, reason string
	cause        error // of encoding/json or a marshaler, if any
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

func (l *loss) atIndex(i int) *loss { return l.under(fmt.Sprintf("[%d]", i)) }

func (l *loss) atKey(key reflect.Value) *loss {
	return l.under(fmt.Sprintf("[%q]", fmt.Sprint(key)))
}

// visits keeps a walk from following a cycle.
type visits map[visit]bool

type visit struct {
	typ    reflect.Type
	a, b   uintptr
	length int
}

// revisits records a pair of pointers, maps or slices of one type, and reports whether it was recorded before. That lets a walk
// stop at a cycle. It returns false for other kinds of values, which cannot form one.
func (seen visits) revisits(a, b reflect.Value) bool {
	at := visit{typ: a.Type()}
	switch a.Kind() {
	case reflect.Slice:
		at.length = a.Len()
	case reflect.Pointer, reflect.Map:
	default:
		return false
	}
	at.a, at.b = a.Pointer(), b.Pointer()
	before := seen[at]
	seen[at] = true
	return before
}
