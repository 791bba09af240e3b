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

// Trim frees memory by dropping the content of the largest files of this priority, until the rest of them fit into
// limit bytes. Their names stay, and reading them fails with a Gap.
func (a *Archive) Trim(priority Priority, limit int) {
	var files []*archiveEntry
	total := 0
	var visit func(*archiveEntry)
	visit = func(e *archiveEntry) {
		if e.Priority == priority && len(e.Bytes) > 0 {
			files = append(files, e)
			total += len(e.Bytes)
		}
		for _, child := range e.files {
			visit(child)
		}
	}
	visit(a.top)
	slices.SortFunc(files, func(x, y *archiveEntry) int { return cmp.Compare(len(y.Bytes), len(x.Bytes)) })
	lastSize := 0
	for _, f := range files {
		if total <= limit && len(f.Bytes) != lastSize { // drop all files of one size, so that the order of the map does not matter
			break
		}
		lastSize = len(f.Bytes)
		total -= lastSize
		a.held -= lastSize
		f.Bytes, f.Gap = nil, errTrimmed
	}
}

// Shed frees memory by removing entries of this priority or lower, names included, from one directory. It picks the
// innermost one where that frees at least minBytes, and returns its path, or "" if there is none. Listing that
// directory, or looking up a name that it lacks, fails with a Gap from then on.
func (a *Archive) Shed(priority Priority, minBytes int) string {
	bytes, _, name := a.top.findDirToShed(priority, minBytes)
	if bytes < minBytes {
		return ""
	}
	a.held -= a.findMember(name).pruneEntries(priority)
	return cmp.Or(name, "/")
}

// findDirToShed chooses the directory from which Shed should remove the entries of this priority or lower. It descends into
// the subdirectory where that frees the most memory, as long as it frees at least minBytes.
//
// path is the chosen directory, relative to a; it is "" for a itself. freeable is the number of bytes that removing such
// entries from all of a would free. keep reports whether a must stay, because it is or contains an entry of a higher
// priority.
func (a *archiveEntry) findDirToShed(priority Priority, minBytes int) (freeable int, keep bool, path string) {
	most := minBytes
	for name, e := range a.files {
		below, kept, inner := e.findDirToShed(priority, minBytes)
		winsTie := below == most && "/"+name+inner > path // so that the order of the map does not matter
		if below > most || winsTie {
			most = below
			path = "/" + name + inner
		}
		freeable += below
		keep = keep || kept
		if !kept {
			freeable += e.ownCost(name)
		}
	}
	return freeable, keep || a.Priority > priority, path
}

// pruneEntries removes the entries of this priority or lower from the directory and its subdirectories, and returns the
// bytes that this frees.
func (a *archiveEntry) pruneEntries(priority Priority) (freed int) {
	if a.files == nil {
		return 0
	}
	kept := map[string]*archiveEntry{} // a new map, because deleting keys would not free memory
	for name, e := range a.files {
		freed += e.pruneEntries(priority)
		if e.Priority > priority || len(e.files) > 0 {
			kept[name] = e
		} else {
			freed += e.ownCost(name)
			a.partial = true
		}
	}
	a.files = kept
	return freed
}
