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
	return differ{}.diffTexts(planOf(reflect.TypeFor[T]()), root, data, again), nil
}

// Lost returns the paths of the members that the JSON text before has, and that after lacks or has with a different value. Each
// path begins with root.
func Lost(root string, before, after []byte) []string {
	return differ{changes: true}.diffTexts(nil, root, before, after)
}

// HasMember reports whether the struct T has a field for a member of its object.
func HasMember[T any](name string) bool { return planOf(reflect.TypeFor[T]()).member(name) != nil }

// MemberNames returns the members that the object of a struct T can have.
func MemberNames[T any]() (names []string) {
	for _, f := range planOf(reflect.TypeFor[T]()).members() {
		names = append(names, f.name)
	}
	return names
}

// MemberSpan returns where the value of a member is in the text of an object, or 0 and 0. Like
// encoding/json, it ignores the case of names.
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
	return p.elem
}

// A differ lists what one JSON text has and another lacks. With changes, every different value counts as lost too. Without it,
// only an integer that was rounded does.
type differ struct{ changes bool }

// diffTexts returns the paths of the members and elements of the JSON text before that are lost in after. Each begins with path. p
// describes the Go type of the texts, and may be nil. If the texts differ and one is malformed, path itself counts as lost.
func (d differ) diffTexts(p *plan, path string, before, after []byte) []string {
	if bytes.Equal(before, after) {
		return nil
	}
	var trees [2]any
	for i, text := range [][]byte{before, after} {
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		if decoder.Decode(&trees[i]) != nil {
			return []string{path}
		}
	}
	return d.diffTrees(p, path, trees[0], trees[1])
}

// diffTrees returns the paths of the members and elements of the decoded JSON value was that are lost in is. path is where both
// values are in their documents. p describes their Go type, and is nil if that is not known.
func (d differ) diffTrees(p *plan, path string, was, is any) (lost []string) {
	switch was := was.(type) {
	case map[string]any:
		is, _ := is.(map[string]any)
		folded := make(map[string]any, len(is)) // encoding/json ignores the case of field names
		for name, value := range is {
			folded[strings.ToLower(name)] = value
		}
		for _, name := range slices.Sorted(maps.Keys(was)) {
			now, ok := is[name]
			if !ok {
				now, ok = folded[strings.ToLower(name)]
			}
			// A known field may be omitted because it is zero. In an unknown field, zero can be data, such as NUMA node 0.
			if member := p.member(name); ok {
				lost = append(lost, d.diffTrees(member, path+"."+name, was[name], now)...)
			} else if was[name] != nil && (member == nil || !isZero(was[name])) {
				lost = append(lost, path+"."+name)
			}
		}
	case []any:
		list, ok := is.([]any)
		if !ok && is != nil {
			list = []any{is} // a single value in one version is often a list in the next
		}
		for i := range was {
			at := fmt.Sprintf("%s[%d]", path, i)
			if i >= len(list) {
				return append(lost, at)
			}
			// No field has an empty name, so member returns the plan of the elements.
			lost = append(lost, d.diffTrees(p.member(""), at, was[i], list[i])...)
		}
	case nil:
	default:
		if was != is && (d.changes || wasRounded(was, is)) {
			return []string{path}
		}
	}
	return lost
}

// wasRounded reports whether an integer has become another number, as a large one does in a float64.
func wasRounded(was, is any) bool {
	before, ok := was.(json.Number)
	after, still := is.(json.Number)
	return ok && still && !strings.ContainsAny(string(before), ".eE") && !sameNumber(reflect.ValueOf(before), reflect.ValueOf(after))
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
