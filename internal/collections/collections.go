// Package collections has the few generic functions on slices and maps that the standard library lacks.
//
// The conversions keep nil and empty apart, because the kubelet's checksums and JSON tell them apart.
package collections

import "slices"

// MapSlice returns the result of convert for each element of list. It returns nil if list is nil.
func MapSlice[A, B any](list []A, convert func(A) B) []B {
	if list == nil {
		return nil
	}
	out := make([]B, 0, len(list))
	for _, a := range list {
		out = append(out, convert(a))
	}
	return out
}

// MapValues returns a map with the keys of m, and the result of convert for each value. It returns nil if m is nil.
func MapValues[M ~map[K]A, K comparable, A, B any](m M, convert func(A) B) map[K]B {
	if m == nil {
		return nil
	}
	out := make(map[K]B, len(m))
	for k, a := range m {
		out[k] = convert(a)
	}
	return out
}

// EmptyIfNil returns m, or an empty map if m is nil. Use it where a map must be encoded as {} rather than null.
func EmptyIfNil[M ~map[K]V, K comparable, V any](m M) M {
	if m == nil {
		return M{}
	}
	return m
}

// AppendUnique appends value to list, unless list already contains it.
func AppendUnique[T comparable](list []T, value T) []T {
	if slices.Contains(list, value) {
		return list
	}
	return append(list, value)
}
