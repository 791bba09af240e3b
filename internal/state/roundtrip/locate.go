package roundtrip

import (
	"encoding/json"
	"reflect"
)

// maxLocated bounds the levels that locate descends, as it encodes each level again.
const maxLocated = 16

// locate turns an error of encoding/json, which seldom has a path, into a loss at the innermost
// part of v that fails by itself.
func locate(p *plan, v reflect.Value, err error, depth int) *loss {
	// try encodes and decodes one part alone. It returns nil if that works, or if the part is unexported.
	try := func(p *plan, part reflect.Value) *loss {
		if !part.CanInterface() {
			return nil
		}
		encode := part
		if part.CanAddr() { // only then does encoding/json call methods on the pointer
			encode = part.Addr()
		}
		data, err := json.Marshal(encode.Interface())
		if err == nil {
			err = readBack(data, reflect.New(p.typ))
		}
		if err == nil {
			return nil
		}
		return locate(p, part, err, depth+1)
	}
	switch kind := v.Kind(); {
	case p.marshals || depth == maxLocated: // descend no further, and blame v itself
	case kind == reflect.Pointer && !v.IsNil():
		return locate(p.elem, v.Elem(), err, depth+1)
	case kind == reflect.Struct:
		for i, f := range p.fields {
			if f.role != stored {
				continue
			}
			if l := try(f.plan, v.Field(i)); l != nil {
				return l.under("." + f.goName)
			}
		}
	case kind == reflect.Slice || kind == reflect.Array:
		for i := range v.Len() {
			if l := try(p.elem, v.Index(i)); l != nil {
				return l.atIndex(i)
			}
		}
	case kind == reflect.Map:
		for key, element := range v.Seq2() {
			if l := try(p.elem, element); l != nil {
				return l.atKey(key)
			}
		}
	}
	return &loss{reason: err.Error(), cause: err}
}
