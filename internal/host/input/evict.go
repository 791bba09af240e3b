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

// Trim frees memory by dropping the content of the largest files of this priority, until the remaining files of that
// priority fit into limit bytes. The dropped files keep their names, and reading them fails with a Gap.
func (a *Archive) Trim(priority Priority, limit int) {
	files := a.top.appendFilesWithContent(nil, priority)
	total := 0
	for _, f := range files {
		total += len(f.Bytes)
	}
	largestFirst := func(x, y *archiveEntry) int { return cmp.Compare(len(y.Bytes), len(x.Bytes)) }
	slices.SortFunc(files, largestFirst)

	lastDroppedSize := 0
	for _, f := range files {
		size := len(f.Bytes)
		// Files of equal size are in random order. They are dropped together, so that the result is always the same.
		if total <= limit && size != lastDroppedSize {
			break
		}
		f.Bytes, f.Gap = nil, errTrimmed
		total -= size
		a.held -= size
		lastDroppedSize = size
	}
}

// appendFilesWithContent appends to files each file at or below a that has this priority and has content in memory.
func (a *archiveEntry) appendFilesWithContent(files []*archiveEntry, priority Priority) []*archiveEntry {
	if a.Priority == priority && len(a.Bytes) > 0 {
		files = append(files, a)
	}
	for _, child := range a.files {
		files = child.appendFilesWithContent(files, priority)
	}
	return files
}

// Shed frees memory by removing the entries of this priority or lower, names included, from one directory of the archive.
// It picks the innermost directory in which at least minBytes can be freed, and returns its path. If there is no such
// directory, it removes nothing and returns "".
//
// A directory that has lost entries can no longer be listed, and looking up a name that it lacks fails with a Gap.
func (a *Archive) Shed(priority Priority, minBytes int) string {
	choice := a.top.findDirToShed(priority, minBytes)
	if choice.freeable < minBytes {
		return ""
	}
	a.held -= a.findMember(choice.dirPath).pruneEntries(priority)
	return cmp.Or(choice.dirPath, "/")
}

// shedChoice is what findDirToShed has found out about one entry.
type shedChoice struct {
	dirPath  string // the directory to remove entries from, relative to the entry; "" is the entry itself
	freeable int    // the bytes that can be freed anywhere below the entry
	mustStay bool   // the entry is or contains an entry of a higher priority
}

// findDirToShed chooses the directory, at or below a, from which Shed should remove the entries of this priority or lower. The aim
// is to free at least minBytes while harming as small a part of the archive as possible. So at each level it goes into the
// subdirectory in which the most memory can be freed, and it stops where no subdirectory can free minBytes.
//
// The result has that directory's path relative to a. For the recursion, it also says how much can be freed below a in all, and
// whether a itself must stay.
func (a *archiveEntry) findDirToShed(priority Priority, minBytes int) shedChoice {
	choice := shedChoice{mustStay: a.Priority > priority}
	mostFreeable := 0 // in the child that leads to choice.dirPath
	for name, child := range a.files {
		inChild := child.findDirToShed(priority, minBytes)
		choice.freeable += inChild.freeable
		if inChild.mustStay {
			choice.mustStay = true
		} else {
			choice.freeable += child.ownCost(name)
		}
		if inChild.freeable < minBytes {
			continue
		}
		dirPath := "/" + name + inChild.dirPath
		freesMore := inChild.freeable > mostFreeable
		winsTie := inChild.freeable == mostFreeable && dirPath > choice.dirPath // so that the order of the map does not matter
		if freesMore || winsTie {
			mostFreeable, choice.dirPath = inChild.freeable, dirPath
		}
	}
	return choice
}

// pruneEntries removes the entries of this priority or lower from the directory a and its subdirectories, and returns the
// bytes that this frees. A subdirectory stays if anything is left in it. A directory that loses an entry is marked as partial.
func (a *archiveEntry) pruneEntries(priority Priority) (freed int) {
	if !a.isDir() {
		return 0
	}
	kept := map[string]*archiveEntry{} // a new map, because deleting keys would not free memory
	for name, child := range a.files {
		freed += child.pruneEntries(priority)
		if child.Priority > priority || len(child.files) > 0 {
			kept[name] = child
		} else {
			freed += child.ownCost(name)
			a.partial = true
		}
	}
	a.files = kept
	return freed
}
