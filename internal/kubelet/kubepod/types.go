package kubepod

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// CheckTypes returns an error for the first value of a pod in JSON that a kubelet cannot decode, because it has the wrong
// type. Like the kubelet, it ignores unknown fields, and accepts null everywhere.
//
// It leaves out spec.resources, because the kubelets before 1.32 ignore that field.
func CheckTypes(pod json.RawMessage) error {
	var root *yamldoc.Path
	return podList().jsonFields()["items"].nested.checkTypes(pod, root)
}

// checkTypes checks the members of an object of the type m. at is the object's path for the error.
func (m *message) checkTypes(object json.RawMessage, at *yamldoc.Path) error {
	var members map[string]json.RawMessage
	if json.Unmarshal(object, &members) != nil {
		return fmt.Errorf("%s must be a mapping", at)
	}
	fields := m.jsonFields()
	if m.name == "PodSpec" {
		delete(fields, "resources")
	}
	for name, value := range sorted.All(members) {
		if f := fields[name]; f != nil {
			if err := f.checkType(value, at.Key(name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkType checks the value of the field f, which may be a list or a map.
func (f *field) checkType(value json.RawMessage, at *yamldoc.Path) error {
	switch f.shape {
	case repeated:
		var list []json.RawMessage
		if json.Unmarshal(value, &list) != nil {
			return fmt.Errorf("%s must be a list", at)
		}
		for i, element := range list {
			if err := f.checkElementType(element, at.Index(i)); err != nil {
				return err
			}
		}
		return nil
	case mapping:
		var entries map[string]json.RawMessage
		if json.Unmarshal(value, &entries) != nil {
			return fmt.Errorf("%s must be a mapping", at)
		}
		for key, element := range sorted.All(entries) {
			if err := f.checkElementType(element, at.Key(key)); err != nil {
				return err
			}
		}
		return nil
	}
	return f.checkElementType(value, at)
}

// checkElementType checks a single value of the field f, or one element of its list or map.
func (f *field) checkElementType(value json.RawMessage, at *yamldoc.Path) error {
	var fits bool
	var expected string
	switch f.typ {
	case "string":
		fits, expected = decodesAs[string](value), "a string; check its quotes and indentation"
	case "bool":
		fits, expected = decodesAs[bool](value), "true or false, without quotes"
	case "int32":
		fits, expected = decodesAs[int32](value), "a 32-bit integer, without quotes"
	case "int64":
		fits, expected = decodesAs[int64](value), "an integer, without quotes"
	case "IntOrString":
		fits, expected = decodesAs[int32](value) || decodesAs[string](value), "a 32-bit integer or a string"
	case "Timestamp":
		fits, expected = decodesAs[time.Time](value), "a date and time in RFC 3339 format"
	case "FieldsV1": // any JSON
		return nil
	case "Quantity":
		if err := json.Unmarshal(value, new(quantity.Quantity)); err != nil {
			return fmt.Errorf("%s: %w", at, err)
		}
		return nil
	default:
		return f.nested.checkTypes(value, at)
	}
	if !fits {
		return fmt.Errorf("%s must be %s", at, expected)
	}
	return nil
}

func decodesAs[T any](value json.RawMessage) bool { return json.Unmarshal(value, new(T)) == nil }
