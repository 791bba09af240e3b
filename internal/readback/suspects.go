package readback

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// suspectsIn returns the paths of the values in a decoded checkpoint that JSON may have changed, the likeliest first. A path such
// as .Claims[*].Started stands for all entries, because keys may be secrets.
func suspectsIn(decoded Checkpoint) []string {
	likely, possible := map[string]bool{}, map[string]bool{}
	seen, pointerTypes := map[any]bool{}, map[reflect.Type]bool{}
	var walk func(path string, v reflect.Value)
	walk = func(path string, v reflect.Value) {
		v = addressable(v)
		switch v.Addr().Interface().(type) {
		case Checkpoint:
		case json.Unmarshaler, encoding.TextUnmarshaler: // such as a time, a quantity or raw JSON
			likely[path] = likely[path] || !v.IsZero()
			possible[path] = true
			return
		}
		switch v.Kind() {
		case reflect.String:
			likely[path] = likely[path] || strings.Contains(v.String(), "\ufffd")
		case reflect.Interface:
			if _, wraps := v.Interface().(Checkpoint); wraps {
				walk(path, v.Elem())
			} else if !v.IsNil() {
				likely[path] = true
			}
		case reflect.Pointer:
			_, encodesItself := v.Interface().(json.Marshaler) // it may have become null
			possible[path] = possible[path] || (v.IsNil() && encodesItself)
			if !v.IsNil() && !seen[v.Interface()] {
				possible[path] = possible[path] || pointerTypes[v.Type()] // it may have been shared
				seen[v.Interface()], pointerTypes[v.Type()] = true, true
				walk(path, v.Elem())
			}
		case reflect.Map, reflect.Slice, reflect.Array:
			if v.Kind() == reflect.Map {
				if seen[v.UnsafePointer()] {
					return
				}
				seen[v.UnsafePointer()] = true
			}
			for key, element := range v.Seq2() {
				walk(path+"[*]", key)
				walk(path+"[*]", element)
			}
		case reflect.Struct:
			for field, value := range v.Fields() {
				name, kind := path+"."+field.Name, field.Type.Kind()
				switch {
				case isSync(field.Type):
				case value.IsZero() && (isHidden(field) || (isOmitted(field) && (kind == reflect.Map || kind == reflect.Slice))):
					possible[name] = true
				default:
					walk(name, exposed(value))
				}
			}
		}
	}
	walk("", reflect.ValueOf(decoded))
	return append(sortedPaths(likely), sortedPaths(possible)...)
}

func sortedPaths(set map[string]bool) (paths []string) {
	for path, isSuspect := range set {
		if isSuspect {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths
}

// refusal returns the error for the user. It quotes no values, because those may be secrets.
func refusal(paths []string) error {
	const named = 5
	var names []string
	for _, path := range paths {
		if name := "value" + path; len(names) < named && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return fmt.Errorf("its checksum would not match when it is read, probably because JSON changes %s; "+
		"store such a field in a form that JSON keeps, as package checksum describes", strings.Join(names, " or "))
}
