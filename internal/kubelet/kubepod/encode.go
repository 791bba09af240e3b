package kubepod

import (
	"encoding/binary"

	"github.com/kubeckpt/ckpt/internal/kubelet/gogo"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Encode returns a PodList in protobuf, byte for byte as a kubelet writes it.
func Encode(pods []*Object) []byte {
	list := &Object{message: podList()}
	for _, pod := range pods {
		list.memberNamed("Items").set(pod)
	}
	return list.encode(nil)
}

// encode appends o to dst in protobuf, with its fields in the order of their numbers. Like the kubelet, it writes the
// zero value for an unset field, unless the field is a pointer, a list or a map.
func (o *Object) encode(dst []byte) []byte {
	for _, f := range o.message.byNumber {
		switch v := o.get(f.name).(type) {
		case []any:
			for _, element := range v {
				dst = f.encode(dst, element)
			}
		case map[string]any:
			for _, key := range sorted.Keys(v) {
				// A map entry is a nested message with two fields, the key and the value.
				valueField := *f
				valueField.number = gogo.ValueNumber
				entry := appendBytes(nil, gogo.KeyNumber, []byte(key))
				entry = valueField.encode(entry, v[key])
				dst = appendBytes(dst, f.number, entry)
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
		if f.nested.name == "Timestamp" && len(v.members) == 0 { // Kubernetes writes an unset time without its fields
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
	return f.encodeZero(dst)
}

// encodeZero appends the protobuf field f with the zero value of its type.
func (f *field) encodeZero(dst []byte) []byte {
	switch {
	case f.isNumber():
		return appendNumber(dst, f.number, 0)
	case f.typ == "amount":
		return f.encode(dst, quantity.Quantity{})
	case f.nested != nil:
		return f.encode(dst, &Object{message: f.nested})
	}
	return appendBytes(dst, f.number, nil)
}

// tagOf returns the protobuf tag with which a field begins. It combines the field number and the wire type.
func tagOf(field int32, wire uint64) uint64 { return uint64(field)<<3 | wire }

// appendNumber appends a protobuf field with the given field number and the varint n.
func appendNumber(dst []byte, field int32, n uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, tagOf(field, gogo.Varint)), n)
}

// appendBytes appends a protobuf field with the given field number and the length-prefixed value b.
func appendBytes(dst []byte, field int32, b []byte) []byte {
	dst = binary.AppendUvarint(dst, tagOf(field, gogo.Bytes))
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}
