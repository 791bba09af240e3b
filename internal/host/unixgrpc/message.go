package unixgrpc

import (
	"cmp"
	"iter"

	"google.golang.org/protobuf/encoding/protowire"
)

// Message is a protobuf message, or the value of one of its fields.
type Message struct {
	Bytes  []byte // of a message or a string
	Varint uint64
	err    *error // shared with all its fields; see Decode
}

// Decode calls read with the protobuf message in encoded. The fields are parsed only when read asks for them. Decode
// returns an error if one of those fields was malformed, and otherwise the error of read.
func Decode(encoded []byte, read func(Message) error) error {
	var malformed error
	err := read(Message{Bytes: encoded, err: &malformed})
	return cmp.Or(malformed, err)
}

func (m Message) String() string { return string(m.Bytes) }

// Get returns the last value of a field of the protobuf message m, or an empty value if the field is absent.
func (m Message) Get(field protowire.Number) (last Message) {
	for value := range m.All(field) {
		last = value
	}
	return last
}

// All yields the values of a repeated field of the protobuf message m. If the message is malformed, it stops and stores the
// error, which [Decode] then returns.
func (m Message) All(field protowire.Number) iter.Seq[Message] {
	return func(yield func(Message) bool) {
		for rest := m.Bytes; len(rest) > 0; {
			number, kind, size := protowire.ConsumeField(rest)
			if size < 0 {
				*m.err = protowire.ParseError(size)
				return
			}
			_, _, tagSize := protowire.ConsumeTag(rest)
			value := Message{err: m.err}
			switch kind {
			case protowire.BytesType:
				value.Bytes, _ = protowire.ConsumeBytes(rest[tagSize:])
			case protowire.VarintType:
				value.Varint, _ = protowire.ConsumeVarint(rest[tagSize:])
			}
			if number == field && !yield(value) {
				return
			}
			rest = rest[size:]
		}
	}
}
