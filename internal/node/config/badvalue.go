package config

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/sorted"
)

// valueError is a decoding error, with the value that causes it.
type valueError struct {
	path   []string // the field, or the key in a map, that has the value
	better string   // as [Fault.Better]
	error
}

func (e valueError) Unwrap() error { return e.error }

// withBadValue wraps err, the kubelet's error for a JSON document, in a valueError if a single value causes it. The
// decoders' errors never name the key of a map, and for a duration they do not even name the field. So it finds the
// value by decoding each one separately.
func (l *loader) withBadValue(err error, doc []byte, unmarshal func([]byte, any) error) error {
	// errorOf returns the error for a document that has nothing but value at path, or "" if that decodes.
	errorOf := func(path []string, value any) string {
		if len(path) > 0 {
			value = change{path, value}.asPatch()
		}
		blob, err := json.Marshal(value)
		if err == nil {
			err = unmarshal(blob, reflect.New(configType(l.release)).Interface())
		}
		if err == nil {
			return ""
		}
		return err.Error()
	}
	var path []string
	value := json.RawMessage(doc)
	docError := errorOf(nil, value)
	// Descend into the member that causes the same error by itself, for as long as there is one.
	for docError != "" {
		var members map[string]json.RawMessage
		takesObject := errorOf(path, struct{}{}) == ""
		if !takesObject || json.Unmarshal(value, &members) != nil {
			break
		}
		keys := sorted.Keys(members)
		i := slices.IndexFunc(keys, func(key string) bool { return errorOf(append(slices.Clip(path), key), members[key]) == docError })
		if i < 0 {
			break
		}
		path = append(path, keys[i])
		value = members[keys[i]]
	}
	if path == nil {
		return err
	}
	bad := valueError{path: path, error: err}
	if retyped := l.retyped(path, value); retyped != nil && errorOf(path, retyped) == "" {
		bad.better = string(retyped)
	}
	return bad
}

// numberOrBool matches a JSON number or boolean, with or without quotes.
var numberOrBool = regexp.MustCompile(`^"?(-?[0-9.]+|(?i:true|false))"?$`)

// retyped returns value with its quoting corrected, if it is a number or a boolean: with quotes if the field at path takes a
// string, and otherwise without. It returns nil for any other value. It also returns nil for a field of free text, because ckpt
// sees only a masked form of such a value.
func (l *loader) retyped(path []string, value json.RawMessage) json.RawMessage {
	field := strings.Join(path, ".")
	m := numberOrBool.FindSubmatch(value)
	isUnmasked := FieldContent(field) == Scalar || FieldContent(field) == Settings || FieldContent(path[0]) == Settings
	if m == nil || !isUnmasked {
		return nil
	}
	c, err := parseChange(field, string(m[1]), knownSettings([]string{l.release}))
	if err != nil {
		return nil
	}
	retyped, _ := json.Marshal(c.value) // nil if it fails
	return retyped
}

// hasValueAt reports whether a file sets the field or key at path.
func (f *File) hasValueAt(path []string) bool {
	var value any = f.tree()
	for _, key := range path {
		members, _ := value.(map[string]any)
		value = members[key]
	}
	return value != nil
}
