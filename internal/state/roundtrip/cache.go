package roundtrip

import (
	"errors"
	"reflect"
	"slices"
	"strings"
)

const (
	minCachedEntries = 4 // one entry of a cached map is encoded twice
	maxCachedDepth   = 4 // structs and pointers above a cached map
)

// A Cache remembers the entries of a value's outermost maps, so that only those that have changed are
// encoded and checked again. It serves one type and one goroutine at a time. Its zero value is empty.
//
// An entry is a piece of JSON and a private copy of its decoded value. If a map element is identical to that copy, the JSON can be
// reused, whichever file or Update it came from. This is valid only if the JSON depends on nothing but the element. A map that uses
// a marshaler outside pureMarshalers is therefore always encoded whole.
type Cache struct {
	maps map[string]*entries // by the names of the members that lead to the map
}

// MarshalCached returns the JSON of value, and as many independent decoded copies of it as copies asks for. It fails if decoding
// would not restore the value. With a cache, it encodes only the map entries that have changed; c may be nil. The JSON is valid
// until the next call with that cache.
func MarshalCached[T any](c *Cache, value *T, copies int) (data []byte, backs []T, err error) {
	backs = make([]T, copies)
	targets := make([]reflect.Value, len(backs))
	for i := range backs {
		targets[i] = reflect.ValueOf(&backs[i]).Elem()
	}
	if c != nil {
		data, err = c.marshal(reflect.ValueOf(value).Elem(), targets)
		if err == nil {
			return data, backs, nil
		}
		clear(backs) // without the cache, the error has the whole path of the field
	}
	data, err = marshalCopies(reflect.ValueOf(value).Elem(), targets)
	return data, backs, err
}

// marshalCopies returns the JSON of value, and sets each of backs to an independent decoded copy of it. It fails if decoding would
// not restore the value, even if backs is empty.
func marshalCopies(value reflect.Value, backs []reflect.Value) ([]byte, error) {
	if len(backs) == 0 {
		return marshal(value, reflect.New(value.Type()).Elem())
	}
	data, err := marshal(value, backs[0])
	for i := 1; err == nil && i < len(backs); i++ {
		err = cloneOrDecode(backs[i], backs[0], data)
	}
	return data, err
}

// A largeMap is a map that is encoded entry by entry.
type largeMap struct {
	plan    *plan
	value   reflect.Value
	fields  []int    // the field indexes that lead to the map in the Go value
	members []string // the member names that lead to the map in the JSON
}

// marshal returns the JSON of value, and sets each of backs to a separate decoded copy. It reuses the JSON of the map entries that
// have not changed since the last call.
//
// It first encodes a skeleton of the value, in which each large map has only one entry. That checks everything outside the
// entries, and shows where each map is in the JSON. It then inserts the JSON of all entries there.
func (c *Cache) marshal(value reflect.Value, backs []reflect.Value) ([]byte, error) {
	known, next := c.maps, map[string]*entries{}
	c.maps = nil // an error or a panic can leave the entries half updated
	skeleton := reflect.New(value.Type()).Elem()
	skeleton.Set(value)
	large := cutLargeMaps(planOf(value.Type()), skeleton, 0)
	data, err := marshalCopies(skeleton, backs)
	if err != nil {
		return nil, err
	}
	for _, m := range large {
		name := strings.Join(m.members, ".")
		e := known[name]
		if e == nil {
			e = &entries{byKey: make(map[string]*entry, m.value.Len())}
		}
		next[name] = e
		decoded := make([]reflect.Value, len(backs))
		for i, back := range backs {
			decoded[i] = reflect.MakeMapWithSize(m.plan.typ, m.value.Len())
			fieldAt(back, m.fields).Set(decoded[i])
		}
		if err := e.update(m.plan, m.value, decoded); err != nil {
			return nil, err
		}
		start, end := nestedSpan(data, m.members)
		if start == end {
			return nil, errors.New("the map is not where it was expected")
		}
		data = e.join(data[:start], data[end:])
	}
	c.maps = next
	return data, nil
}

// cutLargeMaps reduces the large maps in v, a shallow copy, to one entry each, and returns the original maps. It takes only
// maps that are safe to cache (see [Cache]) and easy to find in the JSON: those with string keys, reached through pointers and
// plainly named fields.
func cutLargeMaps(p *plan, v reflect.Value, depth int) (found []largeMap) {
	if p.marshals || p.unmarshals || depth > maxCachedDepth {
		return nil
	}
	switch v.Kind() {
	case reflect.Map:
		hasStringKeys := p.key.exact && p.key.typ.Kind() == reflect.String
		if v.Len() < minCachedEntries || !hasStringKeys || p.callsUnknownMethod(map[*plan]bool{}) {
			return nil
		}
		found = []largeMap{{plan: p, value: reflect.ValueOf(v.Interface())}}
		it := found[0].value.MapRange()
		it.Next()
		v.Set(singleEntry(p, it.Key(), it.Value()))
	case reflect.Pointer:
		if !v.IsNil() {
			target := reflect.New(p.elem.typ) // a copy, because v still points into the caller's value
			target.Elem().Set(v.Elem())
			found = cutLargeMaps(p.elem, target.Elem(), depth+1)
			if len(found) > 0 {
				v.Set(target)
			}
		}
	case reflect.Struct:
		for i, f := range p.fields {
			if !f.simpleTag || f.inline || !v.Field(i).CanSet() || !p.isOnlyMember(f.name) {
				continue
			}
			for _, m := range cutLargeMaps(f.plan, v.Field(i), depth+1) {
				m.fields, m.members = slices.Insert(m.fields, 0, i), slices.Insert(m.members, 0, f.name)
				found = append(found, m)
			}
		}
	}
	return found
}

// isOnlyMember reports whether exactly one field of a struct can have a JSON member of that name. Upper and lower case count as
// the same. If a field's tag is not simple, encoding/json may ignore the tag, so the field's Go name counts too.
func (p *plan) isOnlyMember(name string) bool {
	rivals := slices.DeleteFunc(p.members(), func(f field) bool {
		return !strings.EqualFold(f.name, name) && (f.simpleTag || !strings.EqualFold(f.goName, name))
	})
	return len(rivals) == 1
}

func singleEntry(p *plan, key, element reflect.Value) reflect.Value {
	m := reflect.MakeMapWithSize(p.typ, 1)
	m.SetMapIndex(key, element)
	return m
}

// fieldAt follows a path of field indexes from v, through any pointers.
func fieldAt(v reflect.Value, fields []int) reflect.Value {
	for v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	if len(fields) == 0 {
		return v
	}
	return fieldAt(v.Field(fields[0]), fields[1:])
}

// nestedSpan returns where a nested value is in the JSON object data. members are the names that lead to it, the outermost first.
// start equals end if one of them is missing.
func nestedSpan(data []byte, members []string) (start, end int) {
	end = len(data)
	for _, name := range members {
		from, to := MemberSpan(data[start:end], name)
		start, end = start+from, start+to
	}
	return start, end
}

// entries is what a Cache knows of one map.
type entries struct {
	byKey  map[string]*entry
	sorted []*entry // as encoding/json writes them
	round  int      // counts the updates
	buffer []byte   // of join
}

type entry struct {
	key     string
	json    []byte        // "key":element
	decoded reflect.Value // invalid if it cannot be copied
	round   int           // the last in which the map had the key
}

// update brings the cached entries in line with the map m. It adds each entry's decoded value to every map in decoded.
func (e *entries) update(p *plan, m reflect.Value, decoded []reflect.Value) error {
	e.round++
	known := len(e.sorted)
	key, element, clone := p.key.newVariable(), p.elem.newVariable(), p.elem.newVariable()
	for it := m.MapRange(); it.Next(); {
		key.SetIterKey(it)
		element.SetIterValue(it)
		current := e.byKey[key.String()]
		if current == nil {
			current = &entry{key: key.String()}
			e.byKey[current.key] = current
			e.sorted = append(e.sorted, current)
		}
		current.round = e.round
		if !current.decoded.IsValid() || !identical(p.elem, element, current.decoded, p.exact) {
			if err := current.encode(p, key, element, decoded); err != nil {
				return err
			}
			continue
		}
		for _, into := range decoded {
			cloneDecoded(p.elem, clone, current.decoded) // it has been copied before
			into.SetMapIndex(key, clone)
		}
	}
	if len(e.sorted) > known { // with a few new keys, this takes linear time
		slices.SortFunc(e.sorted, func(a, b *entry) int { return strings.Compare(a.key, b.key) })
	}
	if len(e.byKey) > m.Len() {
		e.dropRemoved()
	}
	return nil
}

// encode stores in e the JSON and the decoded value of one map element. p describes the map. It also adds a separate decoded copy
// of the element to every map in decoded. It encodes a whole map with one entry, because encoding/json treats a map element
// differently from a variable.
func (e *entry) encode(p *plan, key, element reflect.Value, decoded []reflect.Value) error {
	backs := make([]reflect.Value, max(len(decoded), 1))
	for i := range backs {
		backs[i] = p.newVariable()
	}
	data, err := marshalCopies(singleEntry(p, key, element), backs)
	if err != nil {
		return err
	}
	for i, into := range decoded {
		into.SetMapIndex(key, backs[i].MapIndex(key))
	}
	e.json, e.decoded = data[1:len(data)-1], p.elem.newVariable()
	if !cloneDecoded(p.elem, e.decoded, backs[0].MapIndex(key)) {
		e.decoded = reflect.Value{}
	}
	return nil
}

// dropRemoved forgets the cached entries whose keys the latest update did not find in the map.
func (e *entries) dropRemoved() {
	e.sorted = slices.DeleteFunc(e.sorted, func(old *entry) bool {
		if old.round != e.round {
			delete(e.byKey, old.key)
		}
		return old.round != e.round
	})
}

// join returns before, the JSON of the map, and after, as one text.
func (e *entries) join(before, after []byte) []byte {
	data := append(append(e.buffer[:0], before...), '{')
	for _, next := range e.sorted {
		data = append(append(data, next.json...), ',')
	}
	data[len(data)-1] = '}'
	e.buffer = append(data, after...)
	return e.buffer
}
