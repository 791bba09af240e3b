package roundtrip

import (
	"errors"
	"reflect"
	"slices"
	"strings"
)

const (
	minCachedEntries = 4 // smaller maps are not cached, because caching encodes one entry of the map twice
	maxCachedDepth   = 4 // the most structs and pointers that may enclose a cached map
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
func MarshalCached[T any](c *Cache, value *T, copies int) (data []byte, decodedCopies []T, err error) {
	original := reflect.ValueOf(value).Elem()
	decodedCopies = make([]T, copies)
	targets := make([]reflect.Value, copies)
	for i := range decodedCopies {
		targets[i] = reflect.ValueOf(&decodedCopies[i]).Elem()
	}
	if c != nil {
		data, err = c.marshal(original, targets)
		if err == nil {
			return data, decodedCopies, nil
		}
		// Start again without the cache, because only then does the error name the whole path of the faulty field.
		clear(decodedCopies)
	}
	data, err = marshalCopies(original, targets)
	return data, decodedCopies, err
}

// marshalCopies returns the JSON of value, and sets each of targets to an independent decoded copy of it. It fails if decoding
// would not restore the value, even if there are no targets.
func marshalCopies(value reflect.Value, targets []reflect.Value) ([]byte, error) {
	if len(targets) == 0 {
		discarded := reflect.New(value.Type()).Elem()
		return marshal(value, discarded)
	}
	first := targets[0]
	data, err := marshal(value, first)
	if err != nil {
		return data, err
	}
	for _, target := range targets[1:] {
		if err := cloneOrDecode(target, first, data); err != nil {
			return data, err
		}
	}
	return data, nil
}

// A largeMap is a map that is encoded entry by entry.
type largeMap struct {
	plan    *plan
	value   reflect.Value // the whole map
	fields  []int         // the field indexes that lead to the map in the Go value
	members []string      // the member names that lead to the map in the JSON
}

// marshal returns the JSON of value, and sets each of targets to a separate decoded copy. It reuses the JSON of the map entries
// that have not changed since the last call.
//
// It first encodes a skeleton of the value, in which each large map has only one entry. That checks everything outside the
// entries, and shows where each map is in the JSON. It then inserts the JSON of all entries there.
func (c *Cache) marshal(value reflect.Value, targets []reflect.Value) ([]byte, error) {
	previous, updated := c.maps, map[string]*entries{}
	c.maps = nil // the cache stays empty unless this call succeeds, because a failure can leave entries half updated
	skeleton := reflect.New(value.Type()).Elem()
	skeleton.Set(value)
	largeMaps := cutLargeMaps(planOf(value.Type()), skeleton, outermost)
	data, err := marshalCopies(skeleton, targets)
	if err != nil {
		return nil, err
	}
	for _, large := range largeMaps {
		name := strings.Join(large.members, ".")
		cached := previous[name]
		if cached == nil {
			cached = &entries{byKey: make(map[string]*entry, large.value.Len())}
		}
		updated[name] = cached
		data, err = large.restore(cached, data, targets)
		if err != nil {
			return nil, err
		}
	}
	c.maps = updated
	return data, nil
}

// restore is the second step of encoding with a cache. In the first step, the value was encoded with its large map m reduced to
// one entry. data is the JSON of that reduced value, and targets are its decoded copies.
//
// restore returns data with the JSON of the whole map in place of the reduced one, and gives each of targets the whole map too. It
// takes the JSON of unchanged entries from cached, and brings cached up to date.
func (m largeMap) restore(cached *entries, data []byte, targets []reflect.Value) ([]byte, error) {
	targetMaps := make([]reflect.Value, len(targets))
	for i, target := range targets {
		targetMaps[i] = reflect.MakeMapWithSize(m.plan.typ, m.value.Len())
		fieldAt(target, m.fields).Set(targetMaps[i])
	}
	if err := cached.update(m.plan, m.value, targetMaps); err != nil {
		return nil, err
	}
	start, end := nestedSpan(data, m.members)
	if start == end {
		return nil, errors.New("the map is not where it was expected")
	}
	return cached.join(data[:start], data[end:]), nil
}

// cutLargeMaps finds the large maps in v whose entries can be cached, and returns them. In v it replaces each by a map with just one
// of its entries, so v must be a shallow copy of the caller's value. p describes the type of v, and depth counts the structs and
// pointers that enclose it.
func cutLargeMaps(p *plan, v reflect.Value, depth int) []largeMap {
	// The JSON of a type with its own methods need not mirror its fields, so a map within it could not be found there.
	if p.marshals || p.unmarshals || depth > maxCachedDepth {
		return nil
	}
	switch v.Kind() {
	case reflect.Map:
		return cutMapIfLarge(p, v)
	case reflect.Struct:
		return cutLargeMapsInFields(p, v, depth)
	case reflect.Pointer:
		if v.IsNil() {
			return nil
		}
		target := reflect.New(p.elem.typ) // a copy, because v still points into the caller's value
		target.Elem().Set(v.Elem())
		found := cutLargeMaps(p.elem, target.Elem(), depth+1)
		if len(found) > 0 {
			v.Set(target)
		}
		return found
	}
	return nil
}

// cutMapIfLarge replaces the map v by a map with just one of its entries. That entry keeps omitempty from dropping the map, so that
// its place can be found in the JSON later.
//
// The result lists the maps that were cut: the original map, or none if it is too small to be worth caching or is not safe to cache.
func cutMapIfLarge(p *plan, v reflect.Value) []largeMap {
	// A string type is exact unless JSON treats it specially, as it does a type with its own MarshalText.
	hasPlainStringKeys := p.key.exact && p.key.typ.Kind() == reflect.String
	if v.Len() < minCachedEntries || !hasPlainStringKeys {
		return nil
	}
	if p.callsUnknownMethod(map[*plan]bool{}) { // the JSON of an entry might change although the entry does not
		return nil
	}
	original := reflect.ValueOf(v.Interface()) // unlike v, this still refers to the whole map after v.Set
	anyEntry := original.MapRange()
	anyEntry.Next()
	v.Set(singleEntry(p, anyEntry.Key(), anyEntry.Value()))
	return []largeMap{{plan: p, value: original}}
}

// cutLargeMapsInFields reduces each large map in the fields of the struct v to one entry, and returns the original maps with the
// path that leads to each. It looks only at fields that are easy to find again in the JSON, by a name that no other field has.
func cutLargeMapsInFields(p *plan, v reflect.Value, depth int) (found []largeMap) {
	for i, f := range p.fields {
		hasOwnName := f.simpleTag && !f.inline && p.isOnlyMember(f.name)
		if !hasOwnName || !v.Field(i).CanSet() {
			continue
		}
		for _, large := range cutLargeMaps(f.plan, v.Field(i), depth+1) {
			large.fields = slices.Insert(large.fields, 0, i)
			large.members = slices.Insert(large.members, 0, f.name)
			found = append(found, large)
		}
	}
	return found
}

// isOnlyMember reports whether exactly one field of the struct that p describes can appear under this name in its JSON. Upper and
// lower case count as the same.
func (p *plan) isOnlyMember(name string) bool {
	count := 0
	for _, f := range p.members() {
		// encoding/json may ignore an unusual tag, and use the field's Go name instead.
		mayUseGoName := !f.simpleTag
		if strings.EqualFold(f.name, name) || (mayUseGoName && strings.EqualFold(f.goName, name)) {
			count++
		}
	}
	return count == 1
}

// singleEntry returns a new map, of the type that p describes, with just this entry.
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
	sorted []*entry // the same entries sorted by key, as encoding/json writes them
	round  int      // the number of calls of update so far
	buffer []byte   // the last result of join, whose memory the next call reuses
}

// An entry is one cached element of a map.
type entry struct {
	key     string
	json    []byte        // "key":element
	decoded reflect.Value // a private copy of the element as decoded from json; invalid if no copy could be made
	round   int           // the last value of entries.round at which the map had this key
}

// update brings the cache e in line with the map m, whose type p describes. It encodes only the entries that are new or have
// changed. It also adds an independent decoded copy of every entry to each of targetMaps.
func (e *entries) update(p *plan, m reflect.Value, targetMaps []reflect.Value) error {
	// markPresent stamps each entry with this round, so that dropRemoved can find the entries that are gone.
	e.round++
	countBefore := len(e.sorted)
	// The loop reuses these variables, so that it does not allocate for each entry.
	key, element, clone := p.key.newVariable(), p.elem.newVariable(), p.elem.newVariable()
	// In an exact type, a change in a field that JSON skips cannot alter the JSON, so the comparison below ignores such fields.
	storedOnly := p.exact
	for it := m.MapRange(); it.Next(); {
		key.SetIterKey(it)
		element.SetIterValue(it)
		cached := e.markPresent(key.String())
		// cached.decoded is the element as of its last encoding. It is invalid if the key is new, or if no copy could be kept.
		unchanged := cached.decoded.IsValid() && identical(p.elem, element, cached.decoded, storedOnly)
		if !unchanged {
			if err := cached.encode(p, key, element, targetMaps); err != nil {
				return err
			}
			continue
		}
		for _, targetMap := range targetMaps {
			cloneDecoded(p.elem, clone, cached.decoded) // cannot fail, because cached.decoded was made in the same way
			targetMap.SetMapIndex(key, clone)
		}
	}
	if hasNewKeys := len(e.sorted) > countBefore; hasNewKeys {
		slices.SortFunc(e.sorted, func(a, b *entry) int { return strings.Compare(a.key, b.key) })
	}
	if len(e.byKey) > m.Len() {
		e.dropRemoved()
	}
	return nil
}

// markPresent notes that the current update has found key in the map, and returns the key's cache entry. For a new key it adds an
// empty entry at the end of e.sorted, which the caller has to sort again.
func (e *entries) markPresent(key string) *entry {
	cached := e.byKey[key]
	if cached == nil {
		cached = &entry{key: key}
		e.byKey[key] = cached
		e.sorted = append(e.sorted, cached)
	}
	cached.round = e.round
	return cached
}

// encode stores in the cache entry e the JSON and the decoded value of one map element. p describes the map. encode also adds an
// independent decoded copy of the element to each of targetMaps.
func (e *entry) encode(p *plan, key, element reflect.Value, targetMaps []reflect.Value) error {
	decodedMaps := make([]reflect.Value, max(len(targetMaps), 1)) // at least one, for the cache itself
	for i := range decodedMaps {
		decodedMaps[i] = p.newVariable()
	}
	// Encode a map with one entry and not the bare element, because encoding/json calls no pointer methods on a map element.
	data, err := marshalCopies(singleEntry(p, key, element), decodedMaps)
	if err != nil {
		return err
	}
	for i, targetMap := range targetMaps {
		targetMap.SetMapIndex(key, decodedMaps[i].MapIndex(key))
	}
	e.json = data[1 : len(data)-1] // without the braces
	e.decoded = p.elem.newVariable()
	if !cloneDecoded(p.elem, e.decoded, decodedMaps[0].MapIndex(key)) {
		e.decoded = reflect.Value{} // without a private copy to compare with, the element is encoded again next time
	}
	return nil
}

// dropRemoved forgets the cached entries whose keys the latest update did not find in the map.
func (e *entries) dropRemoved() {
	isRemoved := func(cached *entry) bool { return cached.round != e.round }
	for _, cached := range e.sorted {
		if isRemoved(cached) {
			delete(e.byKey, cached.key)
		}
	}
	e.sorted = slices.DeleteFunc(e.sorted, isRemoved)
}

// join returns the text before, then the JSON object of all cached entries, then the text after. The next call overwrites the result.
func (e *entries) join(before, after []byte) []byte {
	data := append(e.buffer[:0], before...)
	data = append(data, '{')
	for i, cached := range e.sorted {
		if i > 0 {
			data = append(data, ',')
		}
		data = append(data, cached.json...)
	}
	data = append(data, '}')
	e.buffer = append(data, after...)
	return e.buffer
}
