package input

import (
	"cmp"
	"slices"
)

// Priority says which files of an archive give way first when memory is short.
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
			files, total = append(files, e), total+len(e.Bytes)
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
		total, a.held = total-last, a.held-last
		f.Bytes, f.Gap = nil, errTrimmed
	}
}

// Shed forgets even the names of files up to a priority, in the innermost directory where
// they take at least so many bytes. Listing that directory, or looking up a name that it
// does not have, is a gap from then on. It returns its path; "" if there is none.
func (a *Archive) Shed(p Priority, least int) string {
	bytes, _, name := a.top.heaviest(p, least)
	if bytes < least {
		return ""
	}
	a.held -= a.member(name).prune(p)
	return cmp.Or(name, "/")
}

// heaviest returns what prune would free, whether it would leave anything, and the path
// along the heaviest directories that still free least bytes.
func (a *archived) heaviest(p Priority, least int) (bytes int, keep bool, path string) {
	most := least
	for name, e := range a.files {
		below, kept, inner := e.heaviest(p, least)
		if below > most || below == most && "/"+name+inner > path {
			most, path = below, "/"+name+inner
		}
		if bytes, keep = bytes+below, keep || kept; !kept {
			bytes += e.ownCost(name)
		}
	}
	return bytes, keep || a.Priority > p, path
}

func (a *archived) prune(p Priority) (freed int) {
	if a.files == nil {
		return 0
	}
	kept := map[string]*archived{} // a map does not shrink
	for name, e := range a.files {
		if freed += e.prune(p); e.Priority > p || len(e.files) > 0 {
			kept[name] = e
		} else {
			freed, a.partial = freed+e.ownCost(name), true
		}
	}
	a.files = kept
	return freed
}
