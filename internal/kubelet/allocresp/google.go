package allocresp

import (
	"encoding/binary"
	"errors"
	"math"
	"unicode/utf8"

	"github.com/kubeckpt/ckpt/internal/kubelet/gogo"
)

// The only two errors that Google's decoder returns. Depending on the kubelet's binary, errWireFormat has a no-break
// space in place of its first space.
var (
	errWireFormat = errors.New("proto: cannot parse invalid wire-format data")
	errUTF8       = errors.New("string field contains invalid UTF-8")
)

const (
	googleMaxNumber = 1<<29 - 1 // the highest valid field number; within a skipped group, the limit is math.MaxInt32
	googleMaxDepth  = 10001     // how deeply groups may be nested
)

// decodeGoogle decodes b as the protobuf message or map entry m, as google.golang.org/protobuf does. It returns the
// string and bool fields of m in rec, and adds nested messages to d.response.
func (d *decoder) decodeGoogle(b []byte, m *message) (rec record, err error) {
	r := googleReader{rest: b}
	for len(r.rest) > 0 && r.err == nil {
		tag := r.varint()
		number, wire := gogo.SplitTag(tag)
		if number < 1 || number > googleMaxNumber { // includes a malformed tag, which is read as 0
			return rec, errWireFormat
		}
		// If a value is malformed, r.err is set and ends the loop.
		switch f := m.field(int32(number)); {
		case f == nil || wire != f.wireType(): // a field of the wrong wire type counts as unknown
			const groupDepth = 0
			r.skip(tag, groupDepth)
		case f.kind == flag:
			rec.flag = r.varint()
		case f.kind == text:
			value := r.bytes()
			rec.setText(int32(number), value)
			if !utf8.Valid(value) {
				return rec, errUTF8
			}
		default: // a nested message or a map entry
			inner, err := d.decodeGoogle(r.bytes(), f.message)
			if err != nil {
				return rec, err
			}
			d.add(int32(number), inner)
		}
	}
	return rec, r.err
}

// googleReader reads protobuf values from rest. If a value is malformed, its methods set err and return a zero value.
type googleReader struct {
	rest []byte
	err  error
}

// varint reads a protobuf varint. It sets r.err and returns 0 if the data ends early, or if the number has more than 64
// bits.
func (r *googleReader) varint() uint64 {
	v, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.err = errWireFormat
		return 0
	}
	r.rest = r.rest[size:]
	return v
}

// take returns the next size bytes, and moves past them. If fewer are left, it sets r.err and returns nil.
func (r *googleReader) take(size uint64) (b []byte) {
	if size > uint64(len(r.rest)) {
		r.err = errWireFormat
		return nil
	}
	b, r.rest = r.rest[:size], r.rest[size:]
	return b
}

// bytes reads a length-prefixed protobuf value, such as a string or a nested message. It sets r.err if that fails.
func (r *googleReader) bytes() []byte { return r.take(r.varint()) }

// skip moves past the value of the protobuf field with the given tag. depth is the number of groups around the field.
func (r *googleReader) skip(tag uint64, depth int) {
	switch number, wire := gogo.SplitTag(tag); wire {
	case gogo.Varint:
		r.varint()
	case gogo.Fixed64:
		r.take(8)
	case gogo.Fixed32:
		r.take(4)
	case gogo.Bytes:
		r.bytes()
	case gogo.StartGroup:
		r.skipGroup(number, depth+1)
	default:
		r.err = errWireFormat
	}
}

// skipGroup moves past the fields of a protobuf group, up to the end tag with the same field number. depth is how
// deeply the group is nested.
func (r *googleReader) skipGroup(number uint64, depth int) {
	for r.err == nil {
		tag := r.varint()
		switch fieldNumber, wire := gogo.SplitTag(tag); {
		case depth > googleMaxDepth || fieldNumber < 1 || fieldNumber > math.MaxInt32:
			r.err = errWireFormat
		case wire == gogo.EndGroup && fieldNumber == number:
			return
		default:
			r.skip(tag, depth)
		}
	}
}
