package readback

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// changes describes how a decoded value differs from the value that was written. Unlike package roundtrip, it counts every
// difference that a checksum can see, such as a nil slice in the place of an empty one.
type changes struct {
	paths   []string // of the parts that differ, such as .Claims["a"].Started
	dropped bool     // a part was set, and is now zero
	resized bool     // a map or slice has another number of entries

	seen map[reference]bool // the pointers and maps of the written value
}

// compare returns the differences between a result of clone and another value of its type.
func compare(original, decoded Checkpoint) *changes {
	c := &changes{seen: map[reference]bool{}}
	c.walk("", reflect.ValueOf(original), reflect.ValueOf(decoded))
	return c
}

func (c *changes) walk(path string, original, decoded reflect.Value) {
	switch original.Kind() {
	case reflect.Struct:
		c.walkStruct(path, addressable(original), addressable(decoded))
	case reflect.Pointer, reflect.Interface:
		switch {
		case original.IsNil(): // MarshalCheckpoint may add a part, such as an older version
		case decoded.IsNil() || original.Elem().Type() != decoded.Elem().Type():
			c.add(path, decoded.IsNil())
		case original.Kind() == reflect.Interface || !c.revisits(original):
			c.walk(path, original.Elem(), decoded.Elem())
		}
	case reflect.Map, reflect.Slice, reflect.Array:
		c.walkCollection(path, original, decoded)
	case reflect.Func, reflect.Chan: // no data
	default:
		if !original.Equal(decoded) {
			c.add(path, decoded.IsZero())
		}
	}
}

func (c *changes) walkStruct(path string, original, decoded reflect.Value) {
	// A type such as time.Time or resource.Quantity is named as a whole, because its fields mean nothing to the user.
	_, encodesItself := original.Addr().Interface().(json.Marshaler)
	_, isCheckpoint := original.Addr().Interface().(Checkpoint)
	if encodesItself && !isCheckpoint {
		if !reflect.DeepEqual(original.Interface(), decoded.Interface()) {
			c.add(path, decoded.IsZero())
		}
		return
	}
	for i := range original.NumField() {
		name := original.Type().Field(i).Name
		if !strings.EqualFold(name, "checksum") { // MarshalCheckpoint need not leave the new checksum in the value
			c.walk(path+"."+name, exposed(original.Field(i)), exposed(decoded.Field(i)))
		}
	}
}

func (c *changes) walkCollection(path string, original, decoded reflect.Value) {
	isBytes := original.Kind() == reflect.Slice && original.Type().Elem().Kind() == reflect.Uint8
	switch {
	case isBytes && decoded.Len() > 0: // raw JSON can change its length
		if !slices.Equal(original.Bytes(), decoded.Bytes()) {
			c.add(path, false)
		}
	case original.Len() != decoded.Len():
		c.resized = true
	case original.Len() == 0:
		if original.IsZero() != decoded.IsZero() {
			c.add(path, false)
		}
	case original.Kind() != reflect.Map:
		for i := range original.Len() {
			c.walk(fmt.Sprintf("%s[%d]", path, i), original.Index(i), decoded.Index(i))
		}
	case !c.revisits(original):
		for key, element := range original.Seq2() {
			entry := fmt.Sprintf("%s[%.64q]", path, fmt.Sprint(key))
			if counterpart := decoded.MapIndex(key); counterpart.IsValid() {
				c.walk(entry, element, counterpart)
			} else {
				c.add(entry, false)
			}
		}
	}
}

func (c *changes) add(path string, dropped bool) {
	c.paths = append(c.paths, path)
	c.dropped = c.dropped || dropped
}

// revisits records a pointer or a map, and reports whether it was recorded before.
func (c *changes) revisits(v reflect.Value) bool {
	seen := c.seen[referenceTo(v)]
	c.seen[referenceTo(v)] = true
	return seen
}

// refusal returns the error for the user. It quotes no values, because those may be secrets.
func (c *changes) refusal() error {
	const (
		problem = "its checksum would not match when it is read"
		named   = 3
	)
	if len(c.paths) == 0 {
		return errors.New(problem + "; the usual causes are a time.Time, a resource.Quantity, text that is not UTF-8, raw JSON, " +
			"an interface, an empty map or slice with omitempty, and a pointer that several fields share")
	}
	slices.Sort(c.paths)
	list := "value" + strings.Join(c.paths[:min(named, len(c.paths))], ", value")
	if len(c.paths) > named {
		list += fmt.Sprintf(" and %d more", len(c.paths)-named)
	}
	return fmt.Errorf("%s, because encoding and decoding changes %s", problem, list)
}
