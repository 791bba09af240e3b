package kubepod

import (
	"errors"
	"fmt"
	"io"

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

// ErrTooLarge is ours alone. A kubelet runs out of memory over a list of millions of empty
// pods, which is short.
var ErrTooLarge = errors.New("the list of pods is too large")

const maxMembers = 2_000_000 // 110 pods have some 20,000

// Pods reads a PodList. Its errors are those of a kubelet.
func Pods(list []byte) ([]*Object, error) {
	o, room := &Object{of: podList()}, maxMembers
	if err := o.read(list, &room); err != nil {
		return nil, err
	}
	return o.List("Items"), nil
}

// read adds what is in b. Room is how many members there may still be.
func (o *Object) read(b []byte, room *int) error {
	for r := (reader{b: b, room: room}); r.at < len(b); {
		start := r.at
		tag, err := r.varint()
		if err != nil {
			return err
		}
		number, wire := int32(tag>>3), tag&7
		switch f := o.of.field(number); {
		case wire == wireEndGroup:
			return fmt.Errorf("proto: %s: wiretype end group for non-group", o.of.name)
		case number <= 0:
			return fmt.Errorf("proto: %s: illegal tag %d (wire type %d)", o.of.name, number, tag)
		case f != nil:
			err = o.readField(f, int(wire), &r)
		default:
			r.at = start
			err = r.skip()
		}
		if err != nil {
			return err
		}
	}
	return nil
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

func (o *Object) readField(f *field, wire int, r *reader) error {
	*r.room--
	if *r.room < 0 {
		return ErrTooLarge
	}
	want := wireBytes
	if f.isNumber() && (f.shape != repeated || wire != wireBytes) {
		want = wireVarint
	}
	if wire != want {
		return fmt.Errorf("proto: wrong wireType = %d for field %s", wire, f.name)
	}
	m := o.member(f)
	if wire == wireVarint {
		return m.readNumber(r)
	}
	end, err := r.readEnd()
	if err != nil {
		return err
	}
	if f.isNumber() {
		for r.at < end && err == nil {
			err = m.readNumber(r)
		}
		return err
	}
	if f.shape == mapping {
		err = m.readEntry(r, end)
		r.at = end
		return err
	}
	b := r.b[r.at:end]
	r.at = end
	old, _ := m.value.(*Object)
	v, err := f.read(b, old, r.room)
	m.set(v)
	return err
}

func (m *member) set(value any) {
	if m.shape == repeated {
		list, _ := m.value.([]any)
		value = append(list, value)
	}
	m.value = value
}

func (m *member) readNumber(r *reader) error {
	*r.room--
	if *r.room < 0 {
		return ErrTooLarge
	}
	n, err := r.varint()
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

// read returns the value of a text or message. A message that was there before is
// continued.
func (f *field) read(b []byte, before *Object, room *int) (any, error) {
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

// readEntry reads an entry of a map. As a kubelet does, it looks for its key and its
// value in all of the message, not only in the entry.
func (m *member) readEntry(r *reader, end int) error {
	entries, _ := m.value.(map[string]any)
	if entries == nil {
		entries = map[string]any{}
		m.value = entries
	}
	key := ""
	value, err := m.field.read(nil, nil, r.room)
	for r.at < end && err == nil {
		start := r.at
		tag, failed := r.varint()
		if failed != nil {
			return failed
		}
		var b []byte
		switch number := int32(tag >> 3); number {
		case 1, 2:
			b, err = r.bytes()
			if err != nil {
				return err
			}
			if number == 1 {
				key = string(b)
			} else {
				value, err = m.field.read(b, nil, r.room)
			}
		default:
			r.at = start
			if err = r.skip(); err == nil && r.at > end {
				err = io.ErrUnexpectedEOF
			}
		}
	}
	entries[key] = value
	return err
}
