package roundtrip

import (
	"encoding/json"
	"reflect"
)

// maxLocated bounds the levels that locate descends, as it encodes each level again.
const maxLocated = 16

// locate finds out which part of v has caused err, an error from encoding or decoding v, because encoding/json seldom says so. It
// returns a loss with the path of the innermost part that also fails by itself, or of v if there is none. p describes the type of
// v, and depth counts the values that enclose it.
func locate(p *plan, v reflect.Value, err error, depth int) *loss {
	wholeValue := &loss{reason: err.Error(), cause: err}
	if p.marshals || depth == maxLocated { // the parts of a value with its own marshaler are not encoded separately
		return wholeValue
	}
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			return locate(p.elem, v.Elem(), err, depth+1)
		}
	case reflect.Struct:
		for i, f := range p.fields {
			if f.role != stored {
				continue
			}
			if lost := tryAlone(f.plan, v.Field(i), depth+1); lost != nil {
				return lost.under("." + f.goName)
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			if lost := tryAlone(p.elem, v.Index(i), depth+1); lost != nil {
				return lost.atIndex(i)
			}
		}
	case reflect.Map:
		for key, element := range v.Seq2() {
			if lost := tryAlone(p.elem, element, depth+1); lost != nil {
				return lost.atKey(key)
			}
		}
	}
	return wholeValue
}

// tryAlone encodes and decodes one part of a larger value by itself. If that fails, it returns a loss that says where within the
// part. It returns nil if it works, or if the part is unexported and cannot be tried.
func tryAlone(p *plan, part reflect.Value, depth int) *loss {
	if !part.CanInterface() {
		return nil
	}
	toEncode := part
	if part.CanAddr() { // encoding/json calls methods with a pointer receiver only on an addressable value
		toEncode = part.Addr()
	}
	data, err := json.Marshal(toEncode.Interface())
	if err == nil {
		err = readBack(data, reflect.New(p.typ))
	}
	if err == nil {
		return nil
	}
	return locate(p, part, err, depth)
}
