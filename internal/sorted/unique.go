package sorted

import (
	"cmp"
	"slices"
)

// Unique sorts list in place and returns it without duplicates.
func Unique[T cmp.Ordered](list []T) []T {
	slices.Sort(list)
	return slices.Compact(list)
}
