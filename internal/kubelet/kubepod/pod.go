package kubepod

import (
	"errors"

	"github.com/kubeckpt/ckpt/internal/kubelet/gogo"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// Object is a message: a pod, or part of one. A nil Object has nothing in it.
type Object struct {
	of      *message
	members []member
}

type member struct {
	*field
	value any // string, bool, int64, quantity.Quantity or *Object, and []any or map[string]any of them
}

// ErrTooLarge is the only error that a kubelet does not have. A small input can describe millions of empty pods,
// and a kubelet would run out of memory decoding it.
var ErrTooLarge = errors.New("the list of pods is too large")

const maxMembers = 2_000_000 // 110 pods have some 20,000

// Pods decodes a PodList in protobuf, and returns its pods. It returns the same errors as a kubelet, or [ErrTooLarge].
func Pods(list []byte) ([]*Object, error) {
	o, room := &Object{of: podList()}, maxMembers
	if err := o.read(list, &room); err != nil {
		return nil, err
	}
	return o.List("Items"), nil
}

// read decodes the protobuf message b and adds its fields to o. It skips unknown fields. room is how many more values
// may be decoded, which limits the memory use.
func (o *Object) read(b []byte, room *int) error {
	r := &gogo.Reader{Data: b}
	return r.EachField(o.of.name, func(number int32, wire int) error {
		f := o.of.field(number)
		if f == nil {
			return r.Skip()
		}
		return o.member(f).read(r, wire, room)
	})
}

// member returns the member of a field, which it adds if there is none yet.
func (o *Object) member(f *field) *member {
	for i := range o.members {
		if o.members[i].field == f {
			return &o.members[i]
		}
	}
	o.members = append(o.members, member{field: f})
	return &o.members[len(o.members)-1]
}

// read reads one occurrence of m's protobuf field from r, whose tag has the wire type wire. room is how many more
// values may be decoded, which limits the memory use.
func (m *member) read(r *gogo.Reader, wire int, room *int) error {
	*room--
	isPacked := m.isNumber() && m.shape == repeated && wire == gogo.Bytes
	switch {
	case *room < 0:
		return ErrTooLarge
	case isPacked:
		end, err := r.End()
		for r.At < end && err == nil {
			err = m.readNumber(r, room)
		}
		return err
	case m.isNumber() && wire == gogo.Varint:
		return m.readNumber(r, room)
	case m.isNumber() || wire != gogo.Bytes:
		return gogo.WrongType(wire, m.name)
	case m.shape == mapping:
		return m.readEntry(r, room)
	}
	b, err := r.Bytes()
	if err != nil {
		return err
	}
	old, _ := m.value.(*Object)
	v, err := m.decode(b, old, room)
	m.set(v)
	return err
}

// set sets the value of m. If the field is a list, it appends value instead.
func (m *member) set(value any) {
	if m.shape == repeated {
		list, _ := m.value.([]any)
		value = append(list, value)
	}
	m.value = value
}

// readNumber reads one protobuf varint from r into m. room is how many more values may be decoded, which limits the
// memory use. readNumber decrements it.
func (m *member) readNumber(r *gogo.Reader, room *int) error {
	*room--
	if *room < 0 {
		return ErrTooLarge
	}
	n, err := r.Varint()
	switch m.typ {
	case "bool":
		m.set(n != 0)
	case "int32":
		m.set(int64(int32(n)))
	default:
		m.set(int64(n))
	}
	return err
}

// decode returns the value of the field f, given its protobuf bytes b: a quantity, a string or a nested message. If the
// message has occurred before, its fields are merged into before, as protobuf requires. Only a Timestamp is replaced.
// room is how many more values may be decoded, which limits the memory use.
func (f *field) decode(b []byte, before *Object, room *int) (any, error) {
	switch {
	case f.typ == "amount":
		return quantity.Parse(string(b))
	case f.of == nil:
		return string(b), nil
	case before == nil || f.of.name == "Timestamp":
		before = &Object{of: f.of}
	}
	return before, before.read(b, room)
}

// readEntry reads one entry of a protobuf map from r, and adds it to m. room is how many more values may be decoded,
// which limits the memory use.
func (m *member) readEntry(r *gogo.Reader, room *int) error {
	entries, _ := m.value.(map[string]any)
	if entries == nil {
		entries = map[string]any{}
		m.value = entries
	}
	key := ""
	value, _ := m.decode(nil, nil, room) // an empty text or message
	err := r.Entry(func(number int32, b []byte) (err error) {
		if number == 1 {
			key = string(b)
		} else {
			value, err = m.decode(b, nil, room)
		}
		return err
	})
	entries[key] = value
	return err
}
