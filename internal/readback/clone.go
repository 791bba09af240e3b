package readback

import (
	"reflect"
	"time"
)

// A copyMode says what a copy has in its maps and slices. In both modes, those that are nil stay nil.
type copyMode int

const (
	withoutEntries copyMode = iota
	withEntries
)

// maxDepth ends the copy of a slice that contains itself.
const maxDepth = 1000

var timeType = reflect.TypeFor[time.Time]()

// clone returns a copy of c that shares no memory with it, and whose mutex is unlocked. It returns nil if c refers to something
// that the rest of the program may use, or if c keeps its data elsewhere.
func clone(c Checkpoint, mode copyMode) Checkpoint {
	defer func() { _ = recover() }() // reflect cannot allocate some types of cgo
	cp := copier{mode: mode, lock: mutexOf(c), copies: map[reference]reflect.Value{}}
	result, ok := cp.copyOf(reflect.ValueOf(c), 0)
	if !ok || !cp.foundData {
		return nil
	}
	return result.Interface().(Checkpoint)
}

// zeroLike returns a zero value of c's type. If that type is a pointer, the result points to a zero value.
func zeroLike(c Checkpoint) Checkpoint {
	typ := reflect.TypeOf(c)
	if typ.Kind() == reflect.Pointer {
		return reflect.New(typ.Elem()).Interface().(Checkpoint)
	}
	return reflect.Zero(typ).Interface().(Checkpoint)
}

type copier struct {
	mode      copyMode
	lock      mutex                       // of the value that is copied; may be nil
	copies    map[reference]reflect.Value // so that cycles and shared pointers keep their shape
	foundData bool                        // the value has a stored field, a map or a slice, and so is not just a handle
}

// A reference identifies a pointer or a map.
type reference struct {
	typ     reflect.Type
	address uintptr
}

func referenceTo(v reflect.Value) reference { return reference{v.Type(), v.Pointer()} }

// copyOf returns a copy of src, and reports whether it could make one.
func (c *copier) copyOf(src reflect.Value, depth int) (reflect.Value, bool) {
	dst := reflect.New(src.Type()).Elem()
	return dst, c.copy(dst, addressable(src), depth+1)
}

// copy sets the zero value dst to a copy of src, and reports whether it could. Both are addressable.
func (c *copier) copy(dst, src reflect.Value, depth int) bool {
	if depth > maxDepth {
		return false
	}
	switch src.Kind() {
	case reflect.Struct:
		return c.copyStruct(dst, src, depth)
	case reflect.Array:
		return c.copyElements(dst, src, depth)
	case reflect.Pointer, reflect.Interface, reflect.Map, reflect.Slice:
		return src.IsNil() || c.copyReference(dst, src, depth)
	case reflect.Func, reflect.Chan, reflect.UnsafePointer, reflect.Uintptr:
		return src.IsZero()
	}
	dst.Set(src)
	return true
}

func (c *copier) copyStruct(dst, src reflect.Value, depth int) bool {
	typ := src.Type()
	if typ == timeType { // it points to its zone, but a zone never changes
		dst.Set(src)
		return true
	}
	if isSync(typ) {
		return c.isOwnLock(src)
	}
	hasStored := false
	for field, value := range src.Fields() {
		if isSync(field.Type) && !c.isOwnLock(value) { // other goroutines use this struct, so none of its fields may be read
			return false
		}
		hasStored = hasStored || isStored(field)
	}
	c.foundData = c.foundData || hasStored
	for i := range typ.NumField() {
		value := exposed(src.Field(i))
		// In a wrapper, a hidden reference leads to the data. Beside stored fields, it may lead to a logger or a shared cache.
		kind := value.Kind()
		mayBeShared := kind == reflect.Pointer || kind == reflect.Interface || kind == reflect.Map
		if mayBeShared && hasStored && !isStored(typ.Field(i)) && !value.IsNil() {
			return false
		}
		if !c.copy(exposed(dst.Field(i)), value, depth+1) {
			return false
		}
	}
	return true
}

func (c *copier) isOwnLock(v reflect.Value) bool { return exposed(v).Addr().Interface() == c.lock }

// copyReference copies a pointer, interface, map or slice that is not nil.
func (c *copier) copyReference(dst, src reflect.Value, depth int) bool {
	if src.Kind() == reflect.Pointer || src.Kind() == reflect.Map {
		if known, ok := c.copies[referenceTo(src)]; ok {
			dst.Set(known)
			return true
		}
	}
	switch src.Kind() {
	case reflect.Pointer:
		pointer := reflect.New(src.Type().Elem())
		c.copies[referenceTo(src)] = pointer
		dst.Set(pointer)
		return c.copy(pointer.Elem(), src.Elem(), depth+1)
	case reflect.Interface:
		content, ok := c.copyOf(src.Elem(), depth)
		dst.Set(content)
		return ok
	case reflect.Map:
		c.foundData = true
		entries := reflect.MakeMap(src.Type())
		c.copies[referenceTo(src)] = entries
		dst.Set(entries)
		return c.mode == withoutEntries || c.copyEntries(entries, src, depth)
	}
	c.foundData = true
	length := 0
	if c.mode == withEntries {
		length = src.Len()
	}
	dst.Set(reflect.MakeSlice(src.Type(), length, length))
	return c.copyElements(dst, src, depth)
}

// copyElements fills the array or slice dst with copies of the elements of src.
func (c *copier) copyElements(dst, src reflect.Value, depth int) bool {
	for i := range dst.Len() {
		if !c.copy(dst.Index(i), src.Index(i), depth+1) {
			return false
		}
	}
	return true
}

func (c *copier) copyEntries(dst, src reflect.Value, depth int) bool {
	for key, element := range src.Seq2() {
		keyCopy, keyOK := c.copyOf(key, depth)
		if !keyOK {
			return false
		}
		elementCopy, elementOK := c.copyOf(element, depth)
		if !elementOK {
			return false
		}
		dst.SetMapIndex(keyCopy, elementCopy)
	}
	return true
}

// isStored reports whether encoding/json would look for data in a field.
func isStored(field reflect.StructField) bool {
	return (field.IsExported() || field.Anonymous) && field.Tag.Get("json") != "-" && !isSync(field.Type)
}

func isSync(t reflect.Type) bool { return t.PkgPath() == "sync" || t.PkgPath() == "sync/atomic" }

// exposed returns the addressable value v in a form that can be read and set, even if it is an unexported field.
func exposed(v reflect.Value) reflect.Value {
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
}

// addressable returns a shallow copy of v that has an address.
func addressable(v reflect.Value) reflect.Value {
	variable := reflect.New(v.Type()).Elem()
	variable.Set(v)
	return variable
}
