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
	better string   // the corrected value in YAML if only its quotes are wrong, or ""
	error
}

func (e valueError) Unwrap() error { return e.error }

// withBadValue wraps err, the kubelet's error for a JSON document, in a valueError that names the single value which
// causes it. If there is no such value, it returns err unchanged. unmarshal is the decoder that has failed.
//
// The decoders' errors never name the key of a map, and for a duration they do not even name the field.
func (l *loader) withBadValue(err error, doc []byte, unmarshal func([]byte, any) error) error {
	decoder := trialDecoder{configType: configType(l.release), unmarshal: unmarshal}
	path, value := decoder.findBadValue(doc)
	if path == nil {
		return err
	}
	bad := valueError{path: path, error: err}
	// If only the value's quotes are wrong, suggest the correction.
	if corrected := l.retyped(path, value); corrected != nil && decoder.errorOf(path, corrected) == "" {
		bad.better = string(corrected)
	}
	return bad
}

// A trialDecoder decodes parts of a configuration on their own, to find the part that a kubelet refuses.
type trialDecoder struct {
	configType reflect.Type
	unmarshal  func([]byte, any) error
}

// findBadValue returns the innermost value in doc that causes the same decoding error as the whole document, and the
// keys that lead to it. path is nil if no single member does.
func (d trialDecoder) findBadValue(doc []byte) (path []string, value json.RawMessage) {
	value = doc
	docError := d.errorOf(path, value)
	if docError == "" {
		return nil, value
	}
	for {
		var members map[string]json.RawMessage
		// Descend only if the field at path is meant to be an object, which shows in that an empty object decodes
		// there.
		takesObject := d.errorOf(path, struct{}{}) == ""
		if !takesObject || json.Unmarshal(value, &members) != nil {
			return path, value
		}
		causesError := func(key string) bool { return d.errorOf(append(slices.Clip(path), key), members[key]) == docError }
		keys := sorted.Keys(members)
		i := slices.IndexFunc(keys, causesError)
		if i < 0 {
			return path, value
		}
		path, value = append(path, keys[i]), members[keys[i]]
	}
}

// errorOf returns the text of the error for a document that has nothing but value at path, or "" if that document
// decodes. With an empty path, value is the whole document.
func (d trialDecoder) errorOf(path []string, value any) string {
	if len(path) > 0 {
		value = change{path: path, value: value}.asPatch()
	}
	blob, err := json.Marshal(value)
	if err == nil {
		err = d.unmarshal(blob, reflect.New(d.configType).Interface())
	}
	if err == nil {
		return ""
	}
	return err.Error()
}

// numberOrBool matches a JSON number or boolean, with or without quotes.
var numberOrBool = regexp.MustCompile(`^"?(-?[0-9.]+|(?i:true|false))"?$`)

// retyped returns value with its quoting corrected for the field at path, so that an error can suggest the correction.
// For example, "110" becomes 110 for maxPods, and 1 becomes "1" for systemReserved.cpu. It returns nil for a value that
// is neither a number nor a boolean, and for a field whose value may be secret.
func (l *loader) retyped(path []string, value json.RawMessage) json.RawMessage {
	field := strings.Join(path, ".")
	groups := numberOrBool.FindSubmatch(value)
	if groups == nil {
		return nil
	}
	unquoted := string(groups[1])
	// A value of the classes Scalar and Settings cannot be secret. In any other field, package secret may have replaced a long
	// number with 0, and that 0 must not be suggested as a correction.
	content := FieldContent(field)
	isKeyOfSettings := FieldContent(path[0]) == Settings // such as systemReserved.cpu, which is no field itself
	if mayBeSecret := content != Scalar && content != Settings && !isKeyOfSettings; mayBeSecret {
		return nil
	}
	parsed, err := parseChange(field, unquoted, knownSettings([]string{l.release})) // it gives the value the field's type
	if err != nil {
		return nil
	}
	retyped, _ := json.Marshal(parsed.value) // nil if it fails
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
