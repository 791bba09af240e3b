// Package recent remembers the last few results of a pure function. It is for work that many nodes
// have in common: most nodes of a cluster are configured alike.
package recent

import (
	"reflect"
	"slices"
	"sync"
)

// limit is how many results are kept: one for each pool of nodes in an ordinary cluster.
const limit = 8

// Results are the latest results by their arguments. The zero value is empty, and it is safe for concurrent use.
type Results[A, R any] struct {
	mu      sync.Mutex
	entries []entry[A, R] // the oldest first
}

type entry[A, R any] struct {
	argument A
	result   func() R
}

// Get returns compute(argument), or the result for a recent argument that is deeply equal. Neither may be changed
// afterwards. While compute runs, only callers with an equal argument wait.
func (r *Results[A, R]) Get(argument A, compute func(A) R) R {
	return r.findOrAdd(argument, compute).result()
}

func (r *Results[A, R]) findOrAdd(argument A, compute func(A) R) entry[A, R] {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.entries {
		if reflect.DeepEqual(e.argument, argument) {
			return e
		}
	}
	if len(r.entries) == limit {
		r.entries = slices.Delete(r.entries, 0, 1)
	}
	e := entry[A, R]{argument, sync.OnceValue(func() R { return compute(argument) })}
	r.entries = append(r.entries, e)
	return e
}
