package kubepod

import (
	"encoding/binary"

	"github.com/kubeckpt/ckpt/internal/kubelet/gogo"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Encode returns a PodList in protobuf, byte for byte as a kubelet writes it.
func Encode(pods []*Object) []byte {
	list := &Object{of: podList()}
	for _, pod := range pods {
		list.memberNamed("Items").set(pod)
	}
	return list.encode(nil)
}

// encode appends o to dst in protobuf, with its fields in the order of their numbers. Like the kubelet, it writes the
// zero value for an unset field, unless the field is a pointer, a list or a map.
func (o *Object) encode(dst []byte) []byte {
	for _, f := range o.of.byNumber {
		switch v := o.get(f.name).(type) {
		case []any:
			for _, element := range v {
				dst = f.encode(dst, element)
			}
		case map[string]any:
			for _, key := range sorted.Keys(v) {
				// A map entry is a message with the key as field 1 and the value as field 2.
				entry := appendBytes(nil, 1, []byte(key))
				value := *f
				value.number = 2
				dst = appendBytes(dst, f.number, value.encode(entry, v[key]))
			}
		default:
			if v != nil || f.shape == plain {
				dst = f.encode(dst, v)
			}
		}
	}
	return dst
}

// encode appends one value of the field, with its tag. For a nil value, it appends the zero value of the field's type.
func (f *field) encode(dst []byte, value any) []byte {
	switch v := value.(type) {
	case string:
		return appendBytes(dst, f.number, []byte(v))
	case quantity.Quantity:
		return appendBytes(dst, f.number, []byte(v.String()))
	case *Object:
		if f.of.name == "Timestamp" && len(v.members) == 0 {
			return appendBytes(dst, f.number, nil)
		}
		return appendBytes(dst, f.number, v.encode(nil))
	case bool:
		if v {
			return appendNumber(dst, f.number, 1)
		}
		return appendNumber(dst, f.number, 0)
	case int64:
		return appendNumber(dst, f.number, uint64(v))
	}
	switch {
	case f.isNumber():
		return appendNumber(dst, f.number, 0)
	case f.typ == "amount":
		return f.encode(dst, quantity.Quantity{})
	case f.of != nil:
		return f.encode(dst, &Object{of: f.of})
	}
	return appendBytes(dst, f.number, nil)
}

// tagOf returns the protobuf tag with which a field begins. It combines the field number and the wire type.
func tagOf(field int32, wire uint64) uint64 { return uint64(field)<<3 | wire }

func appendNumber(dst []byte, field int32, n uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, tagOf(field, gogo.Varint)), n)
}

func appendBytes(dst []byte, field int32, b []byte) []byte {
	dst = binary.AppendUvarint(dst, tagOf(field, gogo.Bytes))
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}
