package allocresp

import (
	"encoding/binary"
	"errors"
	"math"
	"unicode/utf8"

	"github.com/kubeckpt/ckpt/internal/kubelet/gogo"
)

// All that Google's decoder says of a message it refuses. Depending on the kubelet's binary, the
// first has a no-break space in place of its first space.
var (
	errWireFormat = errors.New("proto: cannot parse invalid wire-format data")
	errUTF8       = errors.New("string field contains invalid UTF-8")
)

const (
	googleMaxNumber = 1<<29 - 1 // of a field; inside skipped groups it is math.MaxInt32
	googleMaxDepth  = 10001     // of groups in groups
)

// decodeGoogle decodes b as the protobuf message or map entry m, as google.golang.org/protobuf does. It returns the
// string and bool fields of m in rec, and adds nested messages to d.response.
func (d *decoder) decodeGoogle(b []byte, m *message) (rec record, err error) {
	r := googleReader{rest: b}
	for len(r.rest) > 0 && r.err == nil {
		tag := r.varint()
		number := tag >> 3
		switch f := m.field(int32(number)); {
		case number < 1 || number > googleMaxNumber:
			return rec, errWireFormat
		case f == nil || int(tag&7) != f.wireType():
			r.skip(tag, 0)
		case f.kind == flag:
			rec.flag = r.varint()
		case f.kind == text:
			rec.texts[number-1] = r.take(r.varint())
			if !utf8.Valid(rec.texts[number-1]) {
				return rec, errUTF8
			}
		default:
			inner, err := d.decodeGoogle(r.take(r.varint()), f.of)
			if err != nil {
				return rec, err
			}
			d.add(int32(number), inner)
		}
	}
	return rec, r.err
}

// googleReader returns zero for what it cannot read, and sets err.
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

func (r *googleReader) take(size uint64) (b []byte) {
	if size > uint64(len(r.rest)) {
		r.err = errWireFormat
		return nil
	}
	b, r.rest = r.rest[:size], r.rest[size:]
	return b
}

// skip moves past the value of the protobuf field with the given tag. depth is the number of groups around the field.
func (r *googleReader) skip(tag uint64, depth int) {
	switch tag & 7 {
	case gogo.Varint:
		r.varint()
	case gogo.Fixed64:
		r.take(8)
	case gogo.Fixed32:
		r.take(4)
	case gogo.Bytes:
		r.take(r.varint())
	case gogo.StartGroup:
		r.skipGroup(tag>>3, depth+1)
	default:
		r.err = errWireFormat
	}
}

// skipGroup moves past the fields of a protobuf group, up to the end tag with the same field number. depth is how
// deeply the group is nested.
func (r *googleReader) skipGroup(number uint64, depth int) {
	for r.err == nil {
		switch tag := r.varint(); {
		case depth > googleMaxDepth || tag>>3 < 1 || tag>>3 > math.MaxInt32:
			r.err = errWireFormat
		case tag == number<<3|gogo.EndGroup:
			return
		default:
			r.skip(tag, depth)
		}
	}
}
