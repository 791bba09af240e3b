// Package gogo reads protocol buffers in the same way as the code that github.com/gogo/protobuf generates does on a
// 64-bit machine. Its errors have the same text.
package gogo

import (
	"errors"
	"fmt"
	"io"
)

// The wire types, the lower three bits of a tag.
const (
	Varint = iota
	Fixed64
	Bytes
	StartGroup
	EndGroup
	Fixed32
)

// The field numbers within an entry of a map.
const (
	KeyNumber   = 1
	ValueNumber = 2
)

// SplitTag returns the two parts of the tag with which a protobuf field begins.
func SplitTag(tag uint64) (number uint64, wire int) { return tag >> 3, int(tag & 7) }

var (
	errNegative = errors.New("proto: negative length found during unmarshaling")
	errOverflow = errors.New("proto: integer overflow")
	errEndGroup = errors.New("proto: unexpected end of group")
)

// WrongType is the error for a known field that comes with another wire type than its own.
func WrongType(wire int, field string) error {
	return fmt.Errorf("proto: wrong wireType = %d for field %s", wire, field)
}

// Reader reads the fields of one protobuf message.
type Reader struct {
	Data []byte // the encoded message
	At   int    // the offset in Data of the next byte to read

	fieldStart int // where the last tag begins
}

// EachField reads the fields of a protobuf message, and calls read with the field number and wire type of each. read
// must read or skip the value. message is the name of the message type, for errors.
func (r *Reader) EachField(message string, read func(number int32, wire int) error) error {
	for r.At < len(r.Data) {
		tag, err := r.tag()
		if err != nil {
			return err
		}
		fullNumber, wire := SplitTag(tag)
		number := int32(fullNumber) // gogo/protobuf drops the upper bits too
		switch {
		case wire == EndGroup:
			return fmt.Errorf("proto: %s: wiretype end group for non-group", message)
		case number <= 0:
			// gogo/protobuf prints the whole tag in place of the wire type.
			return fmt.Errorf("proto: %s: illegal tag %d (wire type %d)", message, number, tag)
		}
		if err := read(number, wire); err != nil {
			return err
		}
	}
	return nil
}

// Entry reads one entry of a protobuf map. It calls read for each key, which has the field number 1, and for each
// value, which has the number 2. Like the code that gogo/protobuf generates, it does not check their wire types, and
// lets them extend beyond the end of the entry.
func (r *Reader) Entry(read func(number int32, value []byte) error) error {
	end, err := r.End()
	if err != nil {
		return err
	}
	for r.At < end {
		tag, err := r.tag()
		if err != nil {
			return err
		}
		fullNumber, _ := SplitTag(tag)
		number := int32(fullNumber)
		if number != KeyNumber && number != ValueNumber {
			if err := r.skipWithin(end); err != nil {
				return err
			}
			continue
		}
		value, err := r.Bytes()
		if err != nil {
			return err
		}
		if err := read(number, value); err != nil {
			return err
		}
	}
	r.At = end
	return nil
}

// tag reads the tag of a protobuf field, and remembers in r.fieldStart where the field starts.
func (r *Reader) tag() (uint64, error) {
	r.fieldStart = r.At
	return r.Varint()
}

// Varint reads a protobuf varint of at most ten bytes. Like gogo/protobuf, it drops the bits beyond the 64th.
func (r *Reader) Varint() (n uint64, err error) {
	for shift := 0; shift < 64; shift += 7 {
		if r.At >= len(r.Data) {
			return 0, io.ErrUnexpectedEOF
		}
		c := r.Data[r.At]
		r.At++
		n |= uint64(c&0x7f) << shift
		if c < 0x80 {
			return n, nil
		}
	}
	return 0, errOverflow
}

// End reads the length of a protobuf value, and returns the offset at which that value ends.
func (r *Reader) End() (int, error) {
	n, err := r.Varint()
	if err != nil {
		return 0, err
	}
	end := int64(r.At) + int64(n)
	switch {
	case int64(n) < 0 || end < 0: // the length or the offset overflows
		return 0, errNegative
	case end > int64(len(r.Data)):
		return 0, io.ErrUnexpectedEOF
	}
	return int(end), nil
}

// Bytes reads a length-prefixed protobuf value, such as a string or a nested message. The result is a slice of r.Data.
func (r *Reader) Bytes() ([]byte, error) {
	end, err := r.End()
	if err != nil {
		return nil, err
	}
	value := r.Data[r.At:end]
	r.At = end
	return value, nil
}

// Skip moves past the protobuf field whose tag was read last.
func (r *Reader) Skip() error { return r.skipWithin(len(r.Data)) }

// skipWithin moves past the protobuf field whose tag was read last. It fails if the field ends after the offset limit.
func (r *Reader) skipWithin(limit int) error {
	size, err := fieldSize(r.Data[r.fieldStart:])
	if err != nil {
		return err
	}
	end := int64(r.fieldStart) + size
	switch {
	case end < 0: // the offset overflows
		return errNegative
	case end > int64(limit):
		return io.ErrUnexpectedEOF
	}
	r.At = int(end)
	return nil
}

// fieldSize returns the size of the protobuf field that data begins with, including its tag. The size can exceed
// len(data), so the caller must check it.
//
// Most fields have one tag, and need one round of the loop. A group, an obsolete form of nested message, consists of all
// fields between a start tag and an end tag. As in gogo/protobuf, groups may be nested to any depth, and an end tag need
// not have the field number of its start tag.
func fieldSize(data []byte) (size int64, err error) {
	for depth := 0; size < int64(len(data)); {
		r := Reader{Data: data, At: int(size)}
		tag, err := r.Varint()
		if err != nil {
			return 0, err
		}
		var length uint64 // the bytes of the value that r does not read itself
		switch _, wire := SplitTag(tag); wire {
		case Varint:
			_, err = r.Varint()
		case Fixed64:
			length = 8
		case Bytes:
			length, err = r.Varint()
		case StartGroup:
			depth++
		case EndGroup:
			depth--
		case Fixed32:
			length = 4
		default:
			err = fmt.Errorf("proto: illegal wireType %d", wire)
		}
		size = int64(r.At) + int64(length)
		switch {
		case err != nil:
			return 0, err
		case int64(length) < 0 || size < 0: // the length or the size overflows
			return 0, errNegative
		case depth < 0:
			return 0, errEndGroup
		case depth == 0: // no group is open, so the field ends here
			return size, nil
		}
	}
	return 0, io.ErrUnexpectedEOF
}
