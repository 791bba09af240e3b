package roundtrip

import "reflect"

// CopyForms finds the maps and slices that are nil in one of two values, and empty in the other. It asks shouldCopy about each, and
// then gives target the form that source has. A path names only Go fields, so all elements of a map or slice have the same path.
func CopyForms[T any](target, source *T, shouldCopy func(path string) bool) {
	isEnclosing := map[uintptr]bool{} // a type with its own JSON methods may contain itself
	var walk func(to, from reflect.Value, path string)
	walk = func(to, from reflect.Value, path string) {
		kind := to.Kind()
		switch {
		case kind == reflect.Struct:
			for i := range to.NumField() {
				walk(to.Field(i), from.Field(i), path+"."+to.Type().Field(i).Name)
			}
		case !to.CanSet():
		case kind == reflect.Pointer && !to.IsNil() && !from.IsNil() && !isEnclosing[from.Pointer()]:
			isEnclosing[from.Pointer()] = true
			walk(to.Elem(), from.Elem(), path)
			delete(isEnclosing, from.Pointer())
		case (kind == reflect.Map || kind == reflect.Slice) && to.Len() == 0 && from.Len() == 0:
			if to.IsNil() != from.IsNil() && shouldCopy(path) {
				to.Set(from)
			}
		case kind == reflect.Slice || kind == reflect.Array:
			for i := range min(to.Len(), from.Len()) {
				walk(to.Index(i), from.Index(i), path)
			}
		case kind == reflect.Map:
			for key, element := range to.Seq2() {
				if other := from.MapIndex(key); other.IsValid() {
					settable := reflect.New(element.Type()).Elem()
					settable.Set(element)
					walk(settable, other, path)
					to.SetMapIndex(key, settable)
				}
			}
		}
	}
	walk(reflect.ValueOf(target).Elem(), reflect.ValueOf(source).Elem(), "")
}
