package kubepod

import (
	"fmt"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// CheckSpec checks the spec of a pod in a manifest. It returns an error for the first field that no known release has, that
// is nested in the wrong way, or that is an invalid quantity. spec is a value of a [yamldoc.Document], and at is its path
// for the error.
func CheckSpec(spec any, at *yamldoc.Path) error { return podField("spec").checkValue(spec, at) }

// CheckMetadata returns an error for the first field in the metadata of an object that no known release has, or that is
// nested in the wrong way. metadata is a value of a [yamldoc.Document], and at is its path for the error.
func CheckMetadata(metadata any, at *yamldoc.Path) error {
	return podField("metadata").checkValue(metadata, at)
}

// removedFields are fields that older releases have, but messages.txt lacks because it describes the newest release. The
// first existed up to 1.30, and the second in 1.35. They contain no quantities, so their content is not checked.
var removedFields = []string{"PodResourceClaim.source", "PodSpec.workloadRef"}

// podField returns the top-level field of a pod that has the given JSON name, such as "spec".
func podField(name string) *field {
	pod := podList().jsonFields()["items"].nested
	return pod.jsonFields()[name]
}

// jsonFields returns the fields of m by their JSON names. A field with the JSON name "-" is an embedded message, whose own
// fields are listed in its place.
func (m *message) jsonFields() map[string]*field {
	fields := map[string]*field{}
	for i := range m.fields {
		f := &m.fields[i]
		if f.json != "-" {
			fields[f.json] = f
		} else if f.nested != nil {
			maps.Copy(fields, f.nested.jsonFields())
		}
	}
	return fields
}

// checkValue returns an error if value, a part of a decoded manifest, does not fit the field f. Depending on f, it must be
// a single element, a list or a map. A null value always fits. at is the value's path for the error.
func (f *field) checkValue(value any, at *yamldoc.Path) error {
	list, isList := value.([]any)
	members, isMap := value.(map[string]any)
	switch {
	case value == nil:
		return nil
	case f.shape == repeated && !isList:
		return fmt.Errorf("%s must be a list", at)
	case f.shape == repeated:
		for i, element := range list {
			if err := f.checkElement(element, at.Index(i)); err != nil {
				return err
			}
		}
		return nil
	case f.shape == mapping && !isMap:
		return fmt.Errorf("%s must be a mapping", at)
	case f.shape == mapping:
		for _, key := range sorted.Keys(members) {
			if err := f.checkElement(members[key], at.Key(key)); err != nil {
				return err
			}
		}
		return nil
	}
	return f.checkElement(value, at)
}

// checkElement returns an error if value, a part of a decoded manifest, does not fit the element type of f. Of the scalar
// types, it checks only quantities in detail. at is the value's path for the error.
func (f *field) checkElement(value any, at *yamldoc.Path) error {
	_, isList := value.([]any)
	members, isMap := value.(map[string]any)
	// A few protobuf messages are written as a single value in JSON.
	wantsScalar := f.nested == nil || slices.Contains([]string{"Quantity", "Timestamp", "IntOrString"}, f.typ)
	switch {
	case f.typ == "FieldsV1": // any JSON
		return nil
	case wantsScalar && (isList || isMap):
		return fmt.Errorf("%s must be a single value: check the indentation", at)
	case f.typ == "Quantity" && value == nil:
		return fmt.Errorf("%s has no amount", at)
	case f.typ == "Quantity":
		if _, err := quantity.ParseTyped(fmt.Sprint(value)); err != nil {
			return fmt.Errorf("%s: %w", at, err)
		}
		return nil
	case wantsScalar || value == nil:
		return nil
	case !isMap:
		return fmt.Errorf("%s must be a mapping", at)
	}
	return f.nested.checkMembers(members, at)
}

// checkMembers returns an error for the first member of an object in a manifest that is not a field of m, or that does not
// fit its field. Fields that only older releases have are accepted unchecked. at is the object's path for the error.
func (m *message) checkMembers(members map[string]any, at *yamldoc.Path) error {
	fields := m.jsonFields()
	for _, name := range sorted.Keys(members) {
		f := fields[name]
		if f == nil && slices.Contains(removedFields, m.name+"."+name) {
			continue
		}
		if f == nil {
			return fmt.Errorf("unknown field %s: %s", at.Key(name), hintForUnknown(name, fields))
		}
		if err := f.checkValue(members[name], at.Key(name)); err != nil {
			return err
		}
	}
	return nil
}

// hintForUnknown says what may have been meant by a name that is not among fields.
func hintForUnknown(name string, fields map[string]*field) string {
	const longestName, mostTypos = 64, 2
	allowedTypos := min(mostTypos, len(name)/3) // with more, a short name would resemble almost any other
	for _, known := range sorted.Keys(fields) {
		if len(name) <= longestName && words.Distance(name, known) <= allowedTypos {
			return "did you mean " + known + "?"
		}
	}
	return "check its spelling and indentation"
}
