package kubepod

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/gogo"
)

// identifyingFields lists the text fields that identify pods and resources. Any other text in a pod may be secret, such
// as the value of a variable, an argument or an annotation.
var identifyingFields = []string{"Name", "Namespace", "UID", "Medium", "Request", "ResourceName", "RestartPolicy", "QOSClass"}

// Content classifies a text in an encoded PodList.
type Content int

const (
	// Identifier is a name, a UID or an amount.
	Identifier Content = iota
	// FreeText may be anything.
	FreeText
	// Malformed is the part of a message that could not be parsed.
	Malformed
)

// EachText calls visit with each text in list, a PodList in protobuf, and with the class of that text. It skips the
// keys of maps. The texts are slices of list.
func EachText(list []byte, visit func([]byte, Content)) { podList().eachText(list, visit) }

// eachText calls visit for each text in b, the protobuf encoding of a message m, except for the keys of maps. After
// each message or map entry, it also calls visit with the bytes that could not be parsed, as Malformed. Normally there
// are none.
func (m *message) eachText(b []byte, visit func([]byte, Content)) {
	unparsed := eachField(b, func(number int32, value []byte) {
		if f := m.field(number); f != nil && f.shape == mapping {
			f.eachTextInEntry(value, visit)
		} else {
			f.eachText(value, visit) // f may be nil
		}
	})
	visit(unparsed, Malformed)
}

// eachTextInEntry calls visit for each text in the value of entry, one protobuf entry of the map field f. It then calls
// visit with the bytes that could not be parsed, as Malformed.
func (f *field) eachTextInEntry(entry []byte, visit func([]byte, Content)) {
	unparsed := eachField(entry, func(number int32, value []byte) {
		if number != gogo.KeyNumber {
			f.eachText(value, visit)
		}
	})
	visit(unparsed, Malformed)
}

// eachText calls visit for each text in value, the protobuf encoding of the field f, and says whether the text may be
// secret (FreeText). f is nil for an unknown field, whose whole value counts as free text.
func (f *field) eachText(value []byte, visit func([]byte, Content)) {
	switch {
	case f != nil && f.nested != nil:
		f.nested.eachText(value, visit)
	case f == nil || f.isFreeText():
		visit(value, FreeText)
	case !f.isNumber(): // a number is not a text, so it is not visited
		visit(value, Identifier)
	}
}

// eachField calls visit for each field of the protobuf message b, with its field number and its bytes. For a varint,
// value is nil. It stops at the first field that is malformed or whose wire type is neither varint nor bytes, and returns
// the bytes from that field on. It returns nil if it has read all of b.
func eachField(b []byte, visit func(number int32, value []byte)) (rest []byte) {
	for r := (gogo.Reader{Data: b}); r.At < len(b); {
		rest = b[r.At:]
		var value []byte
		tag, err := r.Varint()
		if err != nil {
			return rest
		}
		number, wire := gogo.SplitTag(tag)
		switch wire {
		case gogo.Varint:
			_, err = r.Varint()
		case gogo.Bytes:
			value, err = r.Bytes()
		default:
			return rest // no pod has such a field
		}
		if err != nil {
			return rest
		}
		visit(int32(number), value)
	}
	return nil
}

// isFreeText reports whether the scalar field f can hold arbitrary text, which may be secret. Numbers, quantities and
// identifiers such as a pod's name cannot.
func (f *field) isFreeText() bool {
	return !f.isNumber() && f.typ != "amount" && !slices.Contains(identifyingFields, f.name)
}

// harmlessSuffixes are endings of field names. A text field with such a name holds a name or one of a few constants, so it
// can be shown.
var harmlessSuffixes = []string{"Name", "Image", "MountPath", "Policy", "Protocol", "Operator", "Effect", "Scheme", "Type", "Phase", "Kind"}

// isDescriptive reports whether the field can be shown without revealing a secret. That is so if it holds a nested
// message, a number, an amount, an identifier, a name or a constant.
func (f *field) isDescriptive() bool {
	describes := slices.ContainsFunc(harmlessSuffixes, func(ending string) bool { return strings.HasSuffix(f.name, ending) })
	return f.nested != nil || !f.isFreeText() || describes
}
