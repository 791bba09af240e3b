package allocresp

import "github.com/kubeckpt/ckpt/internal/kubelet/gogo"

// decodeGogo reads b as a message m, and returns its strings and bool.
func (d *decoder) decodeGogo(b []byte, m *message) (rec record, err error) {
	r := &gogo.Reader{Data: b}
	err = r.EachField(m.name, func(number int32, wire int) (err error) {
		switch f := m.field(number); {
		case f == nil:
			return r.Skip()
		case wire != f.wireType():
			return gogo.WrongType(wire, f.name)
		case f.kind == flag:
			rec.flag, err = r.Varint()
		case f.kind == text:
			rec.texts[number-1], err = r.Bytes()
		default:
			var inner record
			inner, err = d.gogoNested(r, f.of)
			d.add(number, inner)
		}
		return err
	})
	return rec, err
}

// gogoNested reads a message or map entry m within the response.
func (d *decoder) gogoNested(r *gogo.Reader, m *message) (rec record, err error) {
	if m != &mapEntry {
		b, err := r.Bytes()
		if err != nil {
			return rec, err
		}
		return d.decodeGogo(b, m)
	}
	err = r.Entry(func(number int32, value []byte) error {
		// A key or value may reach beyond its entry, so a small message can yield much more text than it contains.
		d.spare -= len(value)
		if d.spare < 0 {
			return ErrTooLarge
		}
		rec.texts[number-1] = value
		return nil
	})
	return rec, err
}
