package readback

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A layout is what the check knows about a type of plain data.
type layout struct {
	root     reflect.Type // a struct
	pointers [][]int      // the fields that every new value gets
	parts    [][]int      // the maps, slices and embedded pointers, which a constructor may or may not make

	lastMade atomic.Pointer[[]bool] // for each part, whether the latest right guess has made it
	stalled  atomic.Bool
}

// layoutOf returns nil if typ is not plain data.
func layoutOf(typ reflect.Type) *layout {
	l := &layout{root: pointee(typ)}
	var made []bool // the first guess has all parts that need no further pointer, because a decoder may write to a map
	var isPlain func(t reflect.Type, index []int, above []reflect.Type, exists bool) bool
	isPlain = func(t reflect.Type, index []int, above []reflect.Type, exists bool) bool {
		switch t.Kind() {
		case reflect.Map, reflect.Slice:
			l.parts, made = append(l.parts, index), append(made, exists)
			return true
		case reflect.Pointer:
			return isPlain(t.Elem(), index, above, false)
		case reflect.Array: // an index cannot lead into an array, so its elements must have no parts
			before := len(l.parts)
			return isPlain(t.Elem(), index, above, false) && len(l.parts) == before
		case reflect.Interface, reflect.Func, reflect.Chan, reflect.UnsafePointer:
			return false
		}
		if t.Kind() != reflect.Struct || isDecodedWhole(t) || slices.Contains(above, t) {
			return true
		}
		isTop := len(index) == 0
		wraps := isTop && isWrapper(t)
		for field := range t.Fields() {
			inner, path := field.Type, slices.Concat(index, field.Index)
			switch isPointer := inner.Kind() == reflect.Pointer; {
			case isMutex(inner):
				continue
			case !wraps && !isStored(field):
				return false
			case isPointer && field.Anonymous && !wraps: // JSON does not show whether it is nil
				l.parts, made, inner = append(l.parts, path), append(made, exists), inner.Elem()
			case isPointer && isTop && !isOmitted(field):
				l.pointers, inner = append(l.pointers, path), inner.Elem()
			}
			if !isPlain(inner, path, append(above, t), exists) {
				return false
			}
		}
		return true
	}
	if l.root.Kind() != reflect.Struct || !isPlain(l.root, nil, nil, true) {
		return nil
	}
	l.lastMade.Store(&made)
	return l
}

// construct returns what a constructor returns that makes the given parts.
func (l *layout) construct(made []bool) Checkpoint {
	root := reflect.New(l.root)
	for _, index := range l.pointers {
		fill(fieldAt(root, index, true))
	}
	for i, index := range l.parts {
		if made[i] {
			fill(fieldAt(root, index, true))
		}
	}
	return root.Interface().(Checkpoint)
}

// openParts returns the numbers of the parts that the bytes may not determine, so that they depend on the constructor.
func (l *layout) openParts(decoded Checkpoint, made []bool) (open []int) {
	for i, index := range l.parts {
		v := fieldAt(reflect.ValueOf(decoded), index, false)
		if !v.IsValid() || (made[i] && v.IsNil()) { // the decoder discards what the constructor has made
			continue
		}
		if v.Kind() == reflect.Pointer || v.Len() == 0 {
			open = append(open, i)
		}
	}
	return open
}

// fieldAt returns a field that can be set, even if it is unexported. At a nil pointer, it either allocates or returns the zero Value.
func fieldAt(v reflect.Value, index []int, allocate bool) reflect.Value {
	for _, i := range index {
		for ; v.Kind() == reflect.Pointer; v = v.Elem() {
			if allocate && v.IsNil() {
				fill(v)
			}
		}
		if !v.IsValid() {
			break
		}
		v = reflect.NewAt(v.Field(i).Type(), v.Field(i).Addr().UnsafePointer()).Elem()
	}
	return v
}

// fill sets a map, a slice or a pointer to an empty value that is not nil.
func fill(v reflect.Value) {
	switch t := v.Type(); t.Kind() {
	case reflect.Map:
		v.Set(reflect.MakeMap(t))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(t, 0, 0))
	default:
		v.Set(reflect.New(t.Elem()))
	}
}

// isWrapper reports whether a struct has only mutexes and one other struct. That field is the data, even if it is unexported.
func isWrapper(t reflect.Type) bool {
	fields := slices.DeleteFunc(slices.Collect(t.Fields()), func(field reflect.StructField) bool { return isMutex(field.Type) })
	return len(fields) == 1 && pointee(fields[0].Type).Kind() == reflect.Struct
}

func isMutex(t reflect.Type) bool {
	return t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]()
}

// isDecodedWhole reports whether decoding is known to replace a struct's unexported fields, so that no constructor can set them.
func isDecodedWhole(t reflect.Type) bool {
	return t == reflect.TypeFor[time.Time]() || (decodesItself(t) && strings.HasPrefix(t.PkgPath(), "k8s.io/apimachinery/"))
}

func decodesItself(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
}

func isStored(field reflect.StructField) bool {
	isEmbeddedStruct := field.Anonymous && pointee(field.Type).Kind() == reflect.Struct
	return (field.IsExported() || isEmbeddedStruct) && field.Tag.Get("json") != "-"
}

func isOmitted(field reflect.StructField) bool {
	return strings.Contains(field.Tag.Get("json"), ",omit")
}

func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}
