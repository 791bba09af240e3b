package kubepod

import (
	"errors"
	"fmt"
	"io"
)

var (
	errNegative = errors.New("proto: negative length found during unmarshaling")
	errOverflow = errors.New("proto: integer overflow")
	errGroup    = errors.New("proto: unexpected end of group")
)

// Wire types.
const (
	wireVarint = iota
	wire64
	wireBytes
	wireGroup
	wireEndGroup
	wire32
)

// reader reads the bytes of one message.
type reader struct {
	b    []byte
	at   int
	room *int // see Object.read
}

func (r *reader) varint() (n uint64, err error) {
	for shift := 0; shift < 64; shift += 7 {
		if r.at >= len(r.b) {
			return 0, io.ErrUnexpectedEOF
		}
		c := r.b[r.at]
		r.at++
		n |= uint64(c&0x7f) << shift
		if c < 0x80 {
			return n, nil
		}
	}
	return 0, errOverflow
}

// readEnd reads a length, and returns where what has it ends.
func (r *reader) readEnd() (int, error) {
	n, err := r.varint()
	switch end := int64(n) + int64(r.at); {
	case err != nil:
		return 0, err
	case int64(n) < 0 || end < 0:
		return 0, errNegative
	case end > int64(len(r.b)):
		return 0, io.ErrUnexpectedEOF
	default:
		return int(end), nil
	}
}

// bytes reads what has a length.
func (r *reader) bytes() ([]byte, error) {
	end, err := r.readEnd()
	if err != nil {
		return nil, err
	}
	b := r.b[r.at:end]
	r.at = end
	return b, nil
}

// skip passes a field with its tag, and what is in a group.
func (r *reader) skip() error {
	start, depth := int64(r.at), 0
	at := start
	for at < int64(len(r.b)) {
		r.at = int(at)
		tag, err := r.varint()
		if err != nil {
			return err
		}
		var length uint64
		switch wire := tag & 7; wire {
		case wireVarint:
			_, err = r.varint()
		case wire64:
			length = 8
		case wireBytes:
			length, err = r.varint()
			if err == nil && int64(length) < 0 {
				err = errNegative
			}
		case wireGroup:
			depth++
		case wireEndGroup:
			if depth == 0 {
				return errGroup
			}
			depth--
		case wire32:
			length = 4
		default:
			return fmt.Errorf("proto: illegal wireType %d", wire)
		}
		if err != nil {
			return err
		}
		at = int64(r.at) + int64(length)
		if at < 0 {
			return errNegative
		}
		if depth == 0 {
			if at > int64(len(r.b)) {
				return io.ErrUnexpectedEOF
			}
			r.at = int(at)
			return nil
		}
	}
	return io.ErrUnexpectedEOF
}
