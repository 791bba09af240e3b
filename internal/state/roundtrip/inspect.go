package roundtrip

import "reflect"

// This file serves the tests in package kubetypes, which generate their types at run time.

// MarshalValue is like [MarshalCached], and sets each of targets to a decoded copy. If it fails with the cache, it does not try
// again without.
func MarshalValue(c *Cache, value reflect.Value, targets ...reflect.Value) ([]byte, error) {
	if c == nil {
		return marshalCopies(value, targets)
	}
	return c.marshal(value, targets)
}

// FillValue is like [Fill], but leaves v nil if it is a nil pointer.
func FillValue(v reflect.Value) { fill(planOf(v.Type()), v, visits{}) }

// IsExact reports whether the values of t are copied instead of decoded.
func IsExact(t reflect.Type) bool { return planOf(t).exact }

// CallsUnknownMethod reports whether t has a method that keeps its values out of a Cache.
func CallsUnknownMethod(t reflect.Type) bool { return planOf(t).callsUnknownMethod(map[*plan]bool{}) }

// Entries returns the cached JSON of each map entry, by a path such as "claims.a".
func (c *Cache) Entries() map[string][]byte {
	all := map[string][]byte{}
	for path, cached := range c.maps {
		for key, e := range cached.byKey {
			all[path+"."+key] = e.json
		}
	}
	return all
}
