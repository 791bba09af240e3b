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

// Lost returns the JSON paths of the data in full that is missing from held, or different there. Null and empty
// values do not count as data. For an entry that is missing entirely, only its own path is returned. Maps and
// slices that both share are skipped, which makes the usual case fast.
func Lost[S any](full, held *S) []string {
	paths := lostMembers(reflect.ValueOf(full).Elem(), reflect.ValueOf(held).Elem())
	for i := range paths {
		paths[i] = strings.TrimPrefix(paths[i], ".")
	}
	return paths
}

// missing is the result for a value that is lost entirely: one empty relative path.
var missing = []string{""}

// lostPaths returns the paths of the data in full that is missing from held, or different there. The paths are relative
// and start with "." or "[". If the whole value is lost, the result is a single empty path (the variable missing).
func lostPaths(full, held reflect.Value) []string {
	full, held = resolve(full), resolve(held)
	switch {
	case !hasContent(full):
		return nil
	case !held.IsValid() || full.Type() != held.Type():
		return missing
	}
	same := false
	switch {
	case isMarshaler(full.Type()):
		same = reflect.DeepEqual(full.Interface(), held.Interface()) || bytes.Equal(asJSON(full), asJSON(held))
	case full.Kind() == reflect.Map:
		return lostEntries(full, held)
	case full.Kind() == reflect.Struct:
		isWritten := func(m jsonfields.Field) bool { return !omits(held, m) }
		if !slices.ContainsFunc(jsonfields.ByName(held.Type()), isWritten) {
			return missing
		}
		return lostMembers(full, held)
	case full.Kind() != reflect.Slice:
		same = full.Equal(held)
	case isBytes(full):
		same = bytes.Equal(full.Bytes(), held.Bytes())
	default:
		return lostElements(full, held)
	}
	if same {
		return nil
	}
	return missing
}

// lostMembers compares the structs full and held, and returns the paths of the data that held lacks or has changed.
func lostMembers(full, held reflect.Value) (all []string) {
	for _, m := range jsonfields.ByName(full.Type()) {
		if !omits(full, m) {
			all = appendSubpaths("."+m.Name, lostPaths(full.FieldByIndex(m.Index), held.FieldByIndex(m.Index)), all)
		}
	}
	return all
}

// lostEntries compares the maps full and held, and returns the paths of the data that held lacks or has changed. If
// held is empty, the whole map counts as lost, and the result is a single empty path.
func lostEntries(full, held reflect.Value) (all []string) {
	if full.Pointer() == held.Pointer() {
		return nil
	}
	if held.Len() == 0 {
		return missing
	}
	lostByKey := map[string][]string{}
	for it := full.MapRange(); it.Next(); {
		if lost := lostPaths(it.Value(), held.MapIndex(it.Key())); lost != nil {
			lostByKey[fmt.Sprint(it.Key())] = lost
		}
	}
	for _, key := range sorted.Keys(lostByKey) {
		all = appendSubpaths("."+key, lostByKey[key], all)
	}
	return all
}

// lostElements compares the slices full and held, and returns the paths of the data that held lacks or has changed. If
// their lengths differ, the whole slice counts as lost, and the result is a single empty path.
func lostElements(full, held reflect.Value) (all []string) {
	switch {
	case full.Len() != held.Len():
		return missing
	case full.Pointer() == held.Pointer():
		return nil
	}
	for i := range full.Len() {
		all = appendSubpaths("["+strconv.Itoa(i)+"]", lostPaths(full.Index(i), held.Index(i)), all)
	}
	return all
}

// appendSubpaths appends each path in lost to all, with the prefix part.
func appendSubpaths(part string, lost, all []string) []string {
	for _, path := range lost {
		all = append(all, part+path)
	}
	return all
}

// hasContent reports whether v contains any data other than null and empty values. v must come from resolve.
func hasContent(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Slice:
		return v.Len() > 0 || isBytes(v)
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

// omits reports whether encoding/json leaves the member of v out.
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

func isMarshaler(t reflect.Type) bool { return t.Implements(reflect.TypeFor[json.Marshaler]()) }

// isBytes reports whether a list is written as a string.
func isBytes(v reflect.Value) bool { return v.Type().Elem().Kind() == reflect.Uint8 }

// asJSON returns v as JSON. It ignores the error, because the content of a state file can always be encoded.
func asJSON(v reflect.Value) []byte {
	b, _ := json.Marshal(v.Interface())
	return b
}
