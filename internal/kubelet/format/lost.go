package format

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// Lost finds the data that a kubelet ignores. full is the content of a file, and held is the state that the kubelet has
// after reading it. Lost returns the JSON paths of the data in full that is missing from held, or different there.
//
// Null and empty values do not count as data. For an entry that is missing entirely, only its own path is returned.
// Maps and slices that both share are skipped, which makes the usual case fast.
func Lost[S any](full, held *S) []string {
	paths := lostMembers(reflect.ValueOf(full).Elem(), reflect.ValueOf(held).Elem())
	for i := range paths {
		paths[i] = strings.TrimPrefix(paths[i], ".")
	}
	return paths
}

// allLost is the result for a value that is lost entirely: one empty relative path.
var allLost = []string{""}

// lostPaths compares full, a value in a file, with held, the same value in the state of a kubelet that has read the
// file. It returns the paths of the data that held lacks or has changed. The paths are relative to the value, such as
// ".a.b" or "[0]". If the whole value is lost, the result is allLost, a single empty path.
func lostPaths(full, held reflect.Value) []string {
	full, held = resolve(full), resolve(held)
	switch {
	case isShared(full, held) || !hasContent(full):
		return nil
	case !held.IsValid() || full.Type() != held.Type():
		return allLost
	case isMarshaler(full.Type()): // such as a quantity, whose Go values can differ although their JSON is the same
		return allLostUnless(reflect.DeepEqual(full.Interface(), held.Interface()) || bytes.Equal(asJSON(full), asJSON(held)))
	}
	switch full.Kind() {
	case reflect.Map:
		return lostEntries(full, held)
	case reflect.Struct:
		isWritten := func(m jsonfields.Field) bool { return !omits(held, m) }
		if heldIsEmpty := !slices.ContainsFunc(jsonfields.ByName(held.Type()), isWritten); heldIsEmpty {
			return allLost
		}
		return lostMembers(full, held)
	case reflect.Slice:
		if isBytes(full) {
			return allLostUnless(bytes.Equal(full.Bytes(), held.Bytes()))
		}
		return lostElements(full, held)
	}
	return allLostUnless(full.Equal(held))
}

// isShared reports whether full and held are the same map, so that nothing in it is lost.
func isShared(full, held reflect.Value) bool {
	return full.Kind() == reflect.Map && held.IsValid() && full.Type() == held.Type() && full.Pointer() == held.Pointer()
}

// allLostUnless returns the lost paths of a value that is compared as a whole: none if it is unchanged, and otherwise
// the single empty path that stands for the value itself.
func allLostUnless(isUnchanged bool) []string {
	if isUnchanged {
		return nil
	}
	return allLost
}

// lostMembers compares the structs full and held, and returns the paths of the data that held lacks or has changed.
func lostMembers(full, held reflect.Value) (all []string) {
	for _, m := range jsonfields.ByName(full.Type()) {
		if !omits(full, m) {
			all = appendPrefixed(all, "."+m.Name, lostPaths(full.FieldByIndex(m.Index), held.FieldByIndex(m.Index)))
		}
	}
	return all
}

// lostEntries compares the maps full and held, and returns the paths of the data that held lacks or has changed. If
// held is empty, the whole map counts as lost, and the result is a single empty path.
func lostEntries(full, held reflect.Value) (all []string) {
	if held.Len() == 0 {
		return allLost
	}
	lostByKey := map[string][]string{}
	for it := full.MapRange(); it.Next(); {
		if lost := lostPaths(it.Value(), held.MapIndex(it.Key())); lost != nil {
			lostByKey[fmt.Sprint(it.Key())] = lost
		}
	}
	for _, key := range sorted.Keys(lostByKey) {
		all = appendPrefixed(all, "."+key, lostByKey[key])
	}
	return all
}

// lostElements compares the slices full and held, and returns the paths of the data that held lacks or has changed. If
// their lengths differ, the whole slice counts as lost, and the result is a single empty path.
func lostElements(full, held reflect.Value) (all []string) {
	switch {
	case full.Len() != held.Len():
		return allLost
	case full.Pointer() == held.Pointer(): // both states share this slice, so nothing in it is lost
		return nil
	}
	for i := range full.Len() {
		all = appendPrefixed(all, "["+strconv.Itoa(i)+"]", lostPaths(full.Index(i), held.Index(i)))
	}
	return all
}

// appendPrefixed appends each of the paths to all, with prefix before it.
func appendPrefixed(all []string, prefix string, paths []string) []string {
	for _, path := range paths {
		all = append(all, prefix+path)
	}
	return all
}

// hasContent reports whether v contains any data other than null and empty maps and lists. The caller must already have
// followed pointers and interfaces with resolve.
func hasContent(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Slice:
		return v.Len() > 0 || isBytes(v) // an empty []byte is written as a string, which counts as data
	case reflect.Map:
		for it := v.MapRange(); it.Next(); {
			if hasContent(resolve(it.Value())) {
				return true
			}
		}
		return false
	case reflect.Struct:
		return isMarshaler(v.Type()) || slices.ContainsFunc(jsonfields.ByName(v.Type()), func(m jsonfields.Field) bool {
			return !omits(v, m) && hasContent(resolve(v.FieldByIndex(m.Index)))
		})
	}
	return v.IsValid()
}

// resolve follows pointers and interfaces. It returns the zero Value for anything that is encoded as null.
func resolve(v reflect.Value) reflect.Value {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return resolve(v.Elem())
	case reflect.Map, reflect.Slice:
		if v.IsNil() {
			return reflect.Value{}
		}
	}
	return v
}

// omits reports whether encoding/json leaves the field m of the struct v out, because it is empty and has omitempty.
func omits(v reflect.Value, m jsonfields.Field) bool {
	if !m.OmitEmpty {
		return false
	}
	switch f := v.FieldByIndex(m.Index); f.Kind() {
	case reflect.Map, reflect.Slice:
		return f.Len() == 0
	case reflect.Struct:
		return false
	default:
		return f.IsZero()
	}
}

func isMarshaler(t reflect.Type) bool {
	_, ok := reflect.Zero(t).Interface().(json.Marshaler) // unlike t.Implements, an assertion is cached
	return ok
}

// isBytes reports whether the slice v is a []byte, which JSON has as a base64 string rather than as a list.
func isBytes(v reflect.Value) bool { return v.Type().Elem().Kind() == reflect.Uint8 }

// asJSON returns v as JSON. It ignores the error, because the content of a state file can always be encoded.
func asJSON(v reflect.Value) []byte {
	b, _ := json.Marshal(v.Interface())
	return b
}
