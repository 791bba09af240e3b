package sorted

import "slices"

// TrueFirst compares two booleans so that true sorts before false.
func TrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// Permutations returns up to limit permutations of list. The first one is the original order.
func Permutations[T any](list []T, limit int) (orders [][]T) {
	var permuteFrom func(at int)
	permuteFrom = func(at int) {
		if at == len(list) {
			orders = append(orders, slices.Clone(list))
		}
		for i := at; i < len(list) && len(orders) < limit; i++ {
			list[at], list[i] = list[i], list[at]
			permuteFrom(at + 1)
			list[at], list[i] = list[i], list[at]
		}
	}
	permuteFrom(0)
	return orders
}
