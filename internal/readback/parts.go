package readback

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
)

// A part is a place in a checkpoint that a constructor can set. It is never inside a map or a slice.
type part struct {
	index   []int  // of the fields that lead to it
	path    string // such as .V1.Claims
	hidden  bool   // JSON leaves the field out
	decoded reflect.Value
}

// partsOf returns the parts of a scratch value.
func partsOf(c Checkpoint) (parts []part) {
	seen := map[any]bool{}
	var walk func(p part, inHiddenField bool)
	walk = func(p part, inHiddenField bool) {
		v := p.decoded
		if v.Kind() == reflect.Interface && v.Elem().Kind() == reflect.Pointer {
			v = v.Elem()
		}
		switch {
		case v.Kind() == reflect.Pointer && !v.IsNil():
			if !seen[v.Interface()] {
				seen[v.Interface()] = true
				walk(part{p.index, p.path, p.hidden, v.Elem()}, inHiddenField)
			}
		case v.Kind() == reflect.Struct && !isSync(v.Type()) && !isDecodedWhole(v.Type()):
			isWrapper := !slices.ContainsFunc(slices.Collect(v.Type().Fields()), isStored)
			for field, value := range addressable(v).Fields() {
				// In a wrapper, a hidden field leads to the data. Beside stored fields, all that it contains is hidden too.
				hidden := inHiddenField || isHidden(field)
				walk(part{slices.Concat(p.index, field.Index), p.path + "." + field.Name, hidden, exposed(value)}, hidden && (inHiddenField || !isWrapper))
			}
		default:
			parts = append(parts, p)
		}
	}
	walk(part{decoded: reflect.ValueOf(c)}, false)
	return parts
}

// in returns the same part of another value. At a nil pointer, it either allocates or returns the zero Value.
func (p part) in(c Checkpoint, allocate bool) reflect.Value {
	v, index := reflect.ValueOf(c), p.index
	for v.IsValid() && (len(index) > 0 || v.Type() != p.decoded.Type()) {
		if v.Kind() == reflect.Struct {
			v, index = exposed(addressable(v).Field(index[0])), index[1:]
			continue
		}
		if allocate && v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		v = v.Elem()
	}
	return v
}

func isScalar(t reflect.Type) bool {
	if t.Kind() == reflect.Array {
		return isScalar(t.Elem())
	}
	return t.Kind() <= reflect.Complex128 || t.Kind() == reflect.String || t == reflect.TypeFor[time.Time]()
}

// A supply is what the best possible constructor would put into a part.
type supply struct {
	part
	value     func() reflect.Value
	isStandIn bool // the caller's value is not safe to copy, so value only shows whether the decoder would keep it
}

// survivesIn reports whether s is a stand-in that the decoder has kept. The real value might then have made the bytes readable.
func (s supply) survivesIn(decoded Checkpoint) bool {
	result := s.in(decoded, false)
	if !s.isStandIn || !result.IsValid() {
		return false
	}
	if result.Kind() == reflect.Slice && s.decoded.Len() > 0 {
		return result.Cap() == s.value().Cap()
	}
	return !result.IsZero()
}

// suppliesFor compares the hidden or the stored parts with the caller's value, and returns what the bytes have not brought back. It
// returns false if that value has changed since it was encoded, or has something that no supply can imitate. It copies only scalars.
func suppliesFor(parts []part, hidden bool, written Checkpoint) (supplies []supply, ok bool) {
	for _, p := range parts {
		typ, got := p.decoded.Type(), p.decoded
		if p.hidden != hidden || mutexIn(got) != nil || (!p.hidden && !got.IsZero() && (isScalar(typ) || isDecodedWhole(typ))) {
			continue
		}
		if isSync(typ) {
			return nil, false
		}
		add := func(isStandIn bool, value func() reflect.Value) {
			supplies = append(supplies, supply{p, value, isStandIn})
		}
		switch want, kind := p.in(written, false), typ.Kind(); {
		case !want.IsValid(): // MarshalCheckpoint may add a part, such as an older version
		case p.hidden && isScalar(typ):
			value := reflect.ValueOf(want.Interface())
			add(false, func() reflect.Value { return value })
		case want.IsZero():
		case kind == reflect.Pointer:
			add(true, func() reflect.Value { return reflect.New(typ.Elem()) })
		case kind == reflect.Interface && !p.hidden && isScalar(want.Elem().Type()): // the reader may pass a pointer to any other value
		case kind != reflect.Map && kind != reflect.Slice:
			return nil, false
		case want.Len() == 0:
			add(false, func() reflect.Value { return collection(typ, 0) })
		case p.hidden && got.Len() == 0:
			add(true, func() reflect.Value { return collection(typ, 1) })
		case want.Len() != got.Len() && (got.Len() == 0 || typ.Elem().Kind() != reflect.Uint8): // raw JSON can change its length
			return nil, false
		case kind == reflect.Slice && needsConstructor(typ.Elem(), map[reflect.Type]bool{}): // JSON decodes into existing elements
			add(true, func() reflect.Value { return reflect.MakeSlice(typ, 0, 2*got.Cap()+1) })
		}
	}
	return supplies, true
}

// needsConstructor reports whether a type has a hidden field, an interface, or a map or slice with omitempty, outside the entries
// of its maps.
func needsConstructor(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || isDecodedWhole(t) {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Interface:
		return true
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return needsConstructor(t.Elem(), seen)
	case reflect.Struct:
		for field := range t.Fields() {
			isCollection := field.Type.Kind() == reflect.Map || field.Type.Kind() == reflect.Slice
			if isHidden(field) || (isOmitted(field) && isCollection) || needsConstructor(field.Type, seen) {
				return true
			}
		}
	}
	return false
}

// blank returns a zero value of the written type. With pointers, it also allocates the fields that a wrapper decodes into.
func blank(written Checkpoint, pointers bool) Checkpoint {
	original := reflect.ValueOf(written)
	root := reflect.New(original.Type()).Elem()
	if root.Kind() == reflect.Pointer {
		root.Set(reflect.New(root.Type().Elem()))
	}
	if v := reflect.Indirect(root); pointers && v.Kind() == reflect.Struct {
		for field, value := range v.Fields() {
			typ := field.Type
			if typ.Kind() == reflect.Interface && typ.Implements(reflect.TypeFor[Checkpoint]()) {
				typ = reflect.Indirect(original).FieldByIndex(field.Index).Elem().Type()
			}
			if typ.Kind() == reflect.Pointer && !isOmitted(field) {
				exposed(value).Set(reflect.New(typ.Elem()))
			}
		}
	}
	return root.Interface().(Checkpoint)
}

func makeMaps(scratch Checkpoint) {
	for _, p := range partsOf(scratch) {
		if p.decoded.Kind() == reflect.Map && p.decoded.CanSet() {
			p.decoded.Set(collection(p.decoded.Type(), 0))
		}
	}
}

// collection returns an empty map, or a slice of the given length.
func collection(t reflect.Type, length int) reflect.Value {
	if t.Kind() == reflect.Map {
		return reflect.MakeMap(t)
	}
	return reflect.MakeSlice(t, length, length)
}

// isHandle reports whether a type has only hidden scalars. It may then keep its data elsewhere, where a decoder would change them.
func isHandle(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return t.Kind() != reflect.Map && t.Kind() != reflect.Slice
	}
	for field := range t.Fields() {
		if !isHidden(field) || !isScalar(field.Type) {
			return false
		}
	}
	return true
}

// A mutex is a *sync.Mutex or a *sync.RWMutex.
type mutex interface {
	sync.Locker
	TryLock() bool
}

// mutexIn returns nil if v is not a mutex.
func mutexIn(v reflect.Value) (m mutex) {
	if v.CanAddr() && isSync(v.Type()) {
		m, _ = v.Addr().Interface().(mutex)
	}
	return m
}

func isSync(t reflect.Type) bool { return t.PkgPath() == "sync" || t.PkgPath() == "sync/atomic" }

// isDecodedWhole reports whether decoding is known to replace a struct's unexported fields, so that no constructor can set them.
func isDecodedWhole(t reflect.Type) bool {
	decodesItself := reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
	return t == reflect.TypeFor[time.Time]() || (decodesItself && strings.HasPrefix(t.PkgPath(), "k8s.io/apimachinery/"))
}

func isHidden(field reflect.StructField) bool {
	return (!field.IsExported() && !field.Anonymous) || field.Tag.Get("json") == "-"
}

func isStored(field reflect.StructField) bool { return !isHidden(field) && !isSync(field.Type) }

func isOmitted(field reflect.StructField) bool {
	return strings.Contains(field.Tag.Get("json"), ",omit")
}

// exposed returns the addressable value v in a form that can be read and set, even if it is an unexported field.
func exposed(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}

// addressable returns v, or a shallow copy if v has no address.
func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	variable := reflect.New(v.Type()).Elem()
	variable.Set(v)
	return variable
}
