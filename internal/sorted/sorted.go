// Package sorted puts the keys of maps and other lists in a fixed order, so that no answer depends on chance.
package sorted

import (
	"cmp"
	"iter"
	"maps"
	"slices"
)

// Keys returns the keys of m in ascending order; nil if there are none. It allocates once.
func Keys[K cmp.Ordered, V any](m map[K]V) []K {
	keys := slices.AppendSeq(slices.Grow([]K(nil), len(m)), maps.Keys(m))
	slices.Sort(keys)
	return keys
}

// All yields the keys of m in ascending order, each with its value.
func All[K cmp.Ordered, V any](m map[K]V) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, key := range Keys(m) {
			if !yield(key, m[key]) {
				return
			}
		}
	}
}
