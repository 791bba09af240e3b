package kubepod

import (
	"slices"
	"strings"
)

// identifying are the text fields that say who has what. Any other text of a pod may be a
// secret: the value of a variable, an argument, an annotation, the header of a probe.
var identifying = []string{"Name", "Namespace", "UID", "Medium", "Request", "ResourceName", "RestartPolicy", "QOSClass"}

// Mask overwrites all other texts of a PodList in place. From a fault on, it overwrites
// everything, so that the list stays invalid.
func Mask(list []byte) { podList().mask(list) }

func (m *message) mask(b []byte) {
	maskFields(b, func(number int32, value []byte) {
		f := m.field(number)
		if f == nil || f.shape != mapping {
			f.mask(value)
			return
		}
		maskFields(value, func(number int32, value []byte) {
			if number != 1 { // the key
				f.mask(value)
			}
		})
	})
}

func (f *field) mask(value []byte) {
	switch {
	case f != nil && f.of != nil:
		f.of.mask(value)
	case f == nil || f.mayBeSecret():
		fill(value, '*')
	case !f.isNumber() && slices.ContainsFunc(value, func(c byte) bool { return c < ' ' }):
		fill(value, '*') // a damaged length has made other fields a part of it
	}
}

// maskFields calls mask for each field of a message that has a length.
func maskFields(b []byte, mask func(number int32, value []byte)) {
	for r := (reader{b: b}); r.at < len(b); {
		start := r.at
		var value []byte
		tag, err := r.varint()
		switch {
		case err != nil:
		case tag&7 == wireVarint:
			_, err = r.varint()
		case tag&7 == wireBytes:
			value, err = r.bytes()
		default:
			err = errGroup // no pod has such a field
		}
		if err != nil {
			fill(b[start:], 0xff)
			return
		}
		mask(int32(tag>>3), value)
	}
}

func fill(b []byte, c byte) {
	for i := range b {
		b[i] = c
	}
}

// mayBeSecret reports whether a field is text other than an amount or what identifies a pod.
func (f *field) mayBeSecret() bool {
	return !f.isNumber() && f.typ != "amount" && !slices.Contains(identifying, f.name)
}

// describing are the endings of more text fields that are shown, though no answer needs them: names, and one of a few constants.
var describing = []string{"Name", "Image", "MountPath", "Policy", "Protocol", "Operator", "Effect", "Scheme", "Type", "Phase", "Kind"}

// mayBeShown reports whether JSON has a field's value even where it hides secrets.
func (f *field) mayBeShown() bool {
	describes := slices.ContainsFunc(describing, func(ending string) bool { return strings.HasSuffix(f.name, ending) })
	return f.of != nil || !f.mayBeSecret() || describes
}
