package input

import (
	"cmp"
	"slices"
)

// Priority says which files of an archive are dropped first when memory is short.
type Priority uint8

// The priorities, lowest first.
const (
	Ordinary Priority = iota
	Preferred
	Essential
)

// Trim turns the largest files of a priority into gaps, until the others fit into limit bytes.
func (a *Archive) Trim(p Priority, limit int) {
	var files []*archived
	total := 0
	var visit func(*archived)
	visit = func(e *archived) {
		if e.Priority == p && len(e.Bytes) > 0 {
			files = append(files, e)
			total += len(e.Bytes)
		}
		for _, child := range e.files {
			visit(child)
		}
	}
	visit(a.top)
	slices.SortFunc(files, func(x, y *archived) int { return cmp.Compare(len(y.Bytes), len(x.Bytes)) })
	last := 0
	for _, f := range files {
		if total <= limit && len(f.Bytes) != last { // files of one size go together, so that chance decides nothing
			break
		}
		last = len(f.Bytes)
		total -= last
		a.held -= last
		f.Bytes, f.Gap = nil, errTrimmed
	}
}

// Shed frees memory by removing entries of priority p or lower, names included. It does so in the innermost directory
// where that frees at least minBytes, and returns its path; "" if there is none. Listing that directory, or looking up
// a name that it lacks, is a gap from then on.
func (a *Archive) Shed(p Priority, minBytes int) string {
	bytes, _, name := a.top.findHeaviest(p, minBytes)
	if bytes < minBytes {
		return ""
	}
	a.held -= a.findMember(name).pruneEntries(p)
	return cmp.Or(name, "/")
}

// findHeaviest returns the bytes that pruneEntries(p) would free below a, and whether a would have to be kept. The path
// descends from a, always into the subdirectory that frees most, as long as that is at least minBytes.
func (a *archived) findHeaviest(p Priority, minBytes int) (bytes int, keep bool, path string) {
	most := minBytes
	for name, e := range a.files {
		below, kept, inner := e.findHeaviest(p, minBytes)
		if below > most || (below == most && "/"+name+inner > path) { // the name breaks ties
			most, path = below, "/"+name+inner
		}
		bytes += below
		keep = keep || kept
		if !kept {
			bytes += e.ownCost(name)
		}
	}
	return bytes, keep || a.Priority > p, path
}

// pruneEntries removes the entries up to a priority below a, and returns the bytes that this frees.
func (a *archived) pruneEntries(p Priority) (freed int) {
	if a.files == nil {
		return 0
	}
	kept := map[string]*archived{} // a map does not shrink
	for name, e := range a.files {
		freed += e.pruneEntries(p)
		if e.Priority > p || len(e.files) > 0 {
			kept[name] = e
		} else {
			freed += e.ownCost(name)
			a.partial = true
		}
	}
	a.files = kept
	return freed
}
