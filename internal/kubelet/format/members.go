package format

import (
	"reflect"

	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// copyMembers copies each JSON member of the struct from to the member of the same name in the struct into. For a member
// whose two types are incompatible, it calls onMismatch with the name and the source value instead. It skips members
// that into does not have, and maps that are empty but not nil.
func copyMembers(into, from reflect.Value, onMismatch func(name string, source reflect.Value)) {
	for _, sourceField := range jsonfields.ByName(from.Type()) {
		targetField := jsonfields.Find(into.Type(), sourceField.Name)
		if targetField == nil {
			continue
		}
		source, target := from.FieldByIndex(sourceField.Index), into.FieldByIndex(targetField.Index)
		if source.Kind() == reflect.Map && source.Len() == 0 && !source.IsNil() {
			continue // an empty map may come from the document's constructor rather than from the file
		}
		switch {
		case sourceField.Type == targetField.Type:
			target.Set(source)
		case source.CanUint() && target.CanUint() && !target.OverflowUint(source.Uint()): // such as a checksum
			target.SetUint(source.Uint())
		default:
			onMismatch(sourceField.Name, source)
		}
	}
}

// firstEntriesOnly returns a small sample of v that has the same type. Decoding the sample shows quickly whether v has
// the wrong type for another version of the file.
//
// A list keeps only its first element. A map with string keys keeps only the entry with the lowest key among those that
// have content. A struct is sampled field by field, unless it encodes itself. Any other value is returned as it is.
func firstEntriesOnly(v reflect.Value) reflect.Value {
	switch {
	case v.Kind() == reflect.Slice && v.Len() > 0 && !isBytes(v):
		return v.Slice(0, 1)
	case v.Kind() == reflect.Map && v.Len() > 0 && v.Type().Key().Kind() == reflect.String:
		// A kubelet writes the keys in ascending order, so the lowest key comes first in the file. An entry without content,
		// such as null, is of no use as a sample, because it may decode as the other type too.
		var lowestKey reflect.Value
		for it := v.MapRange(); it.Next(); {
			isLower := !lowestKey.IsValid() || it.Key().String() < lowestKey.String()
			if isLower && hasContent(it.Value()) {
				lowestKey = it.Key()
			}
		}
		sample := reflect.MakeMap(v.Type())
		if lowestKey.IsValid() {
			sample.SetMapIndex(lowestKey, v.MapIndex(lowestKey))
		}
		return sample
	case v.Kind() == reflect.Struct && !isMarshaler(v.Type()):
		sample := reflect.New(v.Type()).Elem()
		for _, m := range jsonfields.ByName(v.Type()) {
			sample.FieldByIndex(m.Index).Set(firstEntriesOnly(v.FieldByIndex(m.Index)))
		}
		return sample
	}
	return v
}
