package format

import (
	"reflect"

	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// copyMembers copies each JSON member of the struct from to the member of the same name in the struct into. It
// skips empty maps, which the file may not have set. If the two members have incompatible types, it calls differs
// instead.
func copyMembers(into, from reflect.Value, differs func(name string, said reflect.Value)) {
	for _, m := range jsonfields.ByName(from.Type()) {
		to := jsonfields.Find(into.Type(), m.Name)
		if to == nil {
			continue
		}
		said, target := from.FieldByIndex(m.Index), into.FieldByIndex(to.Index)
		switch {
		case said.Kind() == reflect.Map && said.Len() == 0 && !said.IsNil():
		case m.Type == to.Type:
			target.Set(said)
		case said.CanUint() && target.CanUint() && !target.OverflowUint(said.Uint()):
			target.SetUint(said.Uint())
		default:
			differs(m.Name, said)
		}
	}
}

// firstEntriesOnly returns a small sample of v, in which each field that is a list or a map with string keys has at
// most one entry. Of a map, it keeps the entry with the lowest key among those that have content.
func firstEntriesOnly(v reflect.Value) reflect.Value {
	switch {
	case v.Kind() == reflect.Slice && v.Len() > 0 && !isBytes(v):
		return v.Slice(0, 1)
	case v.Kind() == reflect.Map && v.Len() > 0 && v.Type().Key().Kind() == reflect.String:
		var first reflect.Value
		for it := v.MapRange(); it.Next(); {
			if key := it.Key(); (!first.IsValid() || key.String() < first.String()) && hasContent(it.Value()) {
				first = key
			}
		}
		one := reflect.MakeMap(v.Type())
		if first.IsValid() {
			one.SetMapIndex(first, v.MapIndex(first))
		}
		return one
	case v.Kind() == reflect.Struct && !isMarshaler(v.Type()):
		c := reflect.New(v.Type()).Elem()
		for _, m := range jsonfields.ByName(v.Type()) {
			c.FieldByIndex(m.Index).Set(firstEntriesOnly(v.FieldByIndex(m.Index)))
		}
		return c
	}
	return v
}
