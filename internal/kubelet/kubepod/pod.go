package kubepod

import (
	"errors"

	"github.com/kubeckpt/ckpt/internal/kubelet/gogo"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// Object is a decoded protobuf message: a pod, or a part of one. The methods that get a field treat a nil Object as empty.
type Object struct {
	message *message
	members []member
}

// member is the value of one field that is set in an Object.
type member struct {
	*field
	value any // string, bool, int64, quantity.Quantity or *Object, and []any or map[string]any of them
}

// ErrTooLarge is the only error that a kubelet does not have. A small input can describe millions of empty pods,
// and a kubelet would run out of memory decoding it.
var ErrTooLarge = errors.New("the list of pods is too large")

// maxMembers limits the number of values that Pods decodes. A list of 110 pods has about 20,000.
const maxMembers = 2_000_000

// Pods decodes a PodList in protobuf, and returns its pods. It returns the same errors as a kubelet, or [ErrTooLarge].
func Pods(list []byte) ([]*Object, error) {
	o, budget := &Object{message: podList()}, maxMembers
	if err := o.read(list, &budget); err != nil {
		return nil, err
	}
	return o.List("Items"), nil
}

// read decodes the protobuf message b and adds its fields to o. It skips unknown fields. budget is how many more values
// may be decoded, which limits the memory use.
func (o *Object) read(b []byte, budget *int) error {
	r := &gogo.Reader{Data: b}
	return r.EachField(o.message.name, func(number int32, wire int) error {
		f := o.message.field(number)
		if f == nil {
			return r.Skip()
		}
		return o.member(f).read(r, wire, budget)
	})
}

// member returns the place where o stores the value of the field f. It adds an empty one if there is none yet.
func (o *Object) member(f *field) *member {
	for i := range o.members {
		if o.members[i].field == f {
			return &o.members[i]
		}
	}
	o.members = append(o.members, member{field: f})
	return &o.members[len(o.members)-1]
}

// read reads one value of m's protobuf field from r, and stores it in m. A list or a map occurs once for each of its
// elements, so read adds the value to those. wire is the wire type in the field's tag. budget is how many more values may
// be decoded, which limits the memory use.
func (m *member) read(r *gogo.Reader, wire int, budget *int) error {
	*budget--
	isPacked := m.isNumber() && m.shape == repeated && wire == gogo.Bytes
	switch {
	case *budget < 0:
		return ErrTooLarge
	case isPacked: // a list of numbers can be written as one length, followed by all the numbers
		end, err := r.End()
		for r.At < end && err == nil {
			err = m.readNumber(r, budget)
		}
		return err
	case m.isNumber() && wire == gogo.Varint:
		return m.readNumber(r, budget)
	case m.isNumber() || wire != gogo.Bytes: // a number must be a varint, and any other value must be bytes
		return gogo.WrongType(wire, m.name)
	case m.shape == mapping:
		return m.readEntry(r, budget)
	}
	b, err := r.Bytes()
	if err != nil {
		return err
	}
	existing, _ := m.value.(*Object) // protobuf merges a message that occurs twice
	value, err := m.decode(b, existing, budget)
	m.set(value)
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

// readNumber reads one protobuf varint from r into m. budget is how many more values may be decoded, which limits the
// memory use. readNumber decrements it.
func (m *member) readNumber(r *gogo.Reader, budget *int) error {
	*budget--
	if *budget < 0 {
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

// decode returns the value of the field f, given its protobuf bytes b: a quantity, a string or a nested message. existing
// is the message from an earlier occurrence of the field, or nil. As protobuf requires, the new fields are merged into it,
// except that a Timestamp is replaced. budget is how many more values may be decoded, which limits the memory use.
func (f *field) decode(b []byte, existing *Object, budget *int) (any, error) {
	switch {
	case f.typ == "amount": // the text inside a Quantity message, such as "500m"
		return quantity.Parse(string(b))
	case f.nested == nil:
		return string(b), nil
	case existing == nil || f.nested.name == "Timestamp":
		fresh := &Object{message: f.nested}
		return fresh, fresh.read(b, budget)
	}
	return existing, existing.read(b, budget)
}

// readEntry reads one entry of a protobuf map from r, and adds it to m. budget is how many more values may be decoded,
// which limits the memory use.
func (m *member) readEntry(r *gogo.Reader, budget *int) error {
	entries, _ := m.value.(map[string]any)
	if entries == nil {
		entries = map[string]any{}
		m.value = entries
	}
	key := ""
	// If the entry has several values, the last one replaces the others, so nothing is merged. If it has none, its value
	// is an empty text or message.
	var nothingToMerge *Object
	value, _ := m.decode([]byte{}, nothingToMerge, budget)
	err := r.Entry(func(number int32, b []byte) (err error) {
		if number == gogo.KeyNumber {
			key = string(b)
		} else {
			value, err = m.decode(b, nothingToMerge, budget)
		}
		return err
	})
	entries[key] = value
	return err
}
