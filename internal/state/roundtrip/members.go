package roundtrip

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// Dropped returns the paths of the members that a JSON text loses when it is decoded as a T and encoded again. Each path begins with
// root. A member whose value is null does not count as lost.
func Dropped[T any](root string, data []byte) ([]string, error) {
	var value T
	if err := json.Unmarshal(data, &value); err != nil {
		return nil, err
	}
	again, err := json.Marshal(&value)
	if err != nil {
		return nil, err
	}
	return differ{changesAreLosses: false}.diffTexts(planOf(reflect.TypeFor[T]()), root, data, again), nil
}

// Lost returns the paths of the members that the JSON text before has, and that after lacks or has with a different value. Each
// path begins with root.
func Lost(root string, before, after []byte) []string {
	var unknownType *plan
	return differ{changesAreLosses: true}.diffTexts(unknownType, root, before, after)
}

// HasMember reports whether the struct T has a field into which a JSON member of this name is decoded.
func HasMember[T any](name string) bool { return planOf(reflect.TypeFor[T]()).member(name) != nil }

// MemberNames returns the JSON names of the fields of the struct T, including those of its embedded structs.
func MemberNames[T any]() (names []string) {
	for _, f := range planOf(reflect.TypeFor[T]()).members() {
		names = append(names, f.name)
	}
	return names
}

// MemberSpan finds the top-level member name in the text of a JSON object. Its value is object[start:end]. Both are 0 if there is
// no such member. Like encoding/json, MemberSpan ignores the case of names. If a name is repeated, MemberSpan finds the first
// member, whereas encoding/json lets a later member overwrite it.
func MemberSpan(object []byte, name string) (start, end int) {
	decoder := json.NewDecoder(bytes.NewReader(object))
	if token, err := decoder.Token(); err != nil || token != json.Delim('{') {
		return 0, 0
	}
	var value json.RawMessage
	for decoder.More() {
		token, err := decoder.Token()
		if err != nil || decoder.Decode(&value) != nil {
			break
		}
		if key, _ := token.(string); strings.EqualFold(key, name) {
			end = int(decoder.InputOffset())
			return end - len(value), end
		}
	}
	return 0, 0
}

// member returns the plan of the struct field that has this JSON name. For a map, slice or array it returns the plan of the
// elements, whatever the name. It returns nil if p is nil, or has no such field.
func (p *plan) member(name string) *plan {
	switch {
	case p == nil:
		return nil
	case p.typ.Kind() == reflect.Pointer:
		return p.elem.member(name)
	}
	for _, f := range p.members() {
		if strings.EqualFold(f.name, name) {
			return f.plan
		}
	}
	return p.elem // nil for a struct
}

// A differ lists what one JSON text has and another lacks. With changesAreLosses, every different value counts as lost too.
// Without it, only an integer that was rounded does.
type differ struct{ changesAreLosses bool }

// diffTexts compares two JSON texts, and returns the paths of the members and elements of oldText that newText has lost. Each begins
// with path. p describes the Go type of the texts, and may be nil. If the texts differ and one is malformed, path itself counts as lost.
func (d differ) diffTexts(p *plan, path string, oldText, newText []byte) []string {
	if bytes.Equal(oldText, newText) {
		return nil
	}
	oldTree, oldErr := decodeTree(oldText)
	newTree, newErr := decodeTree(newText)
	if oldErr != nil || newErr != nil {
		return []string{path}
	}
	return d.diffTrees(p, path, oldTree, newTree)
}

// decodeTree decodes JSON into generic maps, lists and scalars. Numbers become json.Numbers, so that none is rounded.
func decodeTree(text []byte) (tree any, err error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err = decoder.Decode(&tree)
	return tree, err
}

// diffTrees returns the paths of the members and elements of the decoded JSON value before that are lost in after. path is where
// both values are in their documents. p describes their Go type, and is nil if that is not known.
func (d differ) diffTrees(p *plan, path string, before, after any) []string {
	switch before := before.(type) {
	case nil:
		return nil // null has nothing to lose
	case map[string]any:
		afterObject, _ := after.(map[string]any) // if it is not an object, it has none of the members
		return d.diffObjects(p, path, before, afterObject)
	case []any:
		afterList, isList := after.([]any)
		if !isList && after != nil {
			afterList = []any{after} // a list may be written as its only element in another version
		}
		return d.diffLists(p, path, before, afterList)
	}
	if before == after {
		return nil
	}
	// A changed scalar is a loss only if the caller has asked for that, or if an integer has lost digits.
	if d.changesAreLosses || wasRounded(before, after) {
		return []string{path}
	}
	return nil
}

// diffObjects returns the paths of everything in the JSON object before that is lost in after. path is where both objects are in
// their documents. p describes their Go type, and is nil if that is not known.
func (d differ) diffObjects(p *plan, path string, before, after map[string]any) (lost []string) {
	afterByLowerName := make(map[string]any, len(after)) // encoding/json ignores the case of field names
	for name, value := range after {
		afterByLowerName[strings.ToLower(name)] = value
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		oldValue, fieldPlan := before[name], p.member(name)
		newValue, kept := after[name]
		if !kept {
			newValue, kept = afterByLowerName[strings.ToLower(name)]
		}
		if kept {
			lost = append(lost, d.diffTrees(fieldPlan, path+"."+name, oldValue, newValue)...)
			continue
		}
		// A field of the Go type may be omitted because it is zero. In any other member, zero can be data, such as NUMA node 0.
		omittedAsZero := fieldPlan != nil && isZero(oldValue)
		if oldValue != nil && !omittedAsZero {
			lost = append(lost, path+"."+name)
		}
	}
	return lost
}

// diffLists returns the paths of everything in the JSON list before that is lost in after. If after is shorter, only the first
// missing element is named. path is where both lists are in their documents. p describes their Go type, and may be nil.
func (d differ) diffLists(p *plan, path string, before, after []any) (lost []string) {
	elementPlan := p.member("") // for a list, member returns the plan of the elements whatever the name
	for i := range before {
		elementPath := fmt.Sprintf("%s[%d]", path, i)
		if i >= len(after) {
			return append(lost, elementPath)
		}
		lost = append(lost, d.diffTrees(elementPlan, elementPath, before[i], after[i])...)
	}
	return lost
}

// wasRounded reports whether before is an integer and after is a different number, as happens to a large integer in a float64.
// Both are decoded JSON values.
func wasRounded(before, after any) bool {
	oldNumber, wasNumber := before.(json.Number)
	newNumber, isNumber := after.(json.Number)
	if !wasNumber || !isNumber {
		return false
	}
	wasInteger := !strings.ContainsAny(string(oldNumber), ".eE")
	return wasInteger && !sameNumber(reflect.ValueOf(oldNumber), reflect.ValueOf(newNumber))
}

// isZero reports whether a decoded JSON value is false, 0, or an empty string, list or object.
func isZero(value any) bool {
	switch value := value.(type) {
	case map[string]any:
		return len(value) == 0
	case []any:
		return len(value) == 0
	}
	return value == "" || value == json.Number("0") || value == false
}
