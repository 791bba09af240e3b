package crashfs

import (
	"hash/maphash"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"
)

// Model says which states of a disk a crash may leave.
type Model int

const (
	// AnySubset keeps any part of what is not durable. It contains the next two.
	AnySubset Model = iota
	// Prefix keeps what happened before some moment.
	Prefix
	// Synced keeps only what is durable.
	Synced
	// SplitRename is AnySubset on a file system whose rename is not atomic.
	SplitRename
)

// Image is a file system after a crash.
type Image struct {
	After int // how many operations of the trace had happened
	FS    *FS // everything on it durable
	Acked []any

	Sampled bool // whether the other images of this point may not all be listed
}

// Images lists the file systems that may be found after a crash at each point of
// the trace; those of one point are distinct.
func (f *FS) Images(m Model, o Outcomes) iter.Seq[Image] {
	return func(yield func(Image) bool) {
		limit := f.limitPerPoint(m, o)
		var acked []any
		for i, d := range f.points(m) {
			if i > 0 && f.trace[i-1].Kind == Mark {
				acked = append(acked, f.trace[i-1].Mark)
			}
			states, sampled := d.possibleStates(m, o), d.countStates(m, o) > limit
			if sampled {
				states = d.sampleStates(o, int(limit))
			}
			seen, seed := map[uint64]bool{}, maphash.MakeSeed()
			for t := range states {
				if t.hasLoop(rootIno, nil) {
					continue // two moves of directories survived in part; no mounted file system shows that
				}
				key := maphash.Bytes(seed, t.key())
				if seen[key] {
					continue
				}
				seen[key] = true
				if !yield(Image{i, newFromTree(t, f.next), slices.Clip(acked), sampled}) {
					return
				}
			}
		}
	}
}

// points follows the trace. It yields the number of operations so far, and the disk after them.
func (f *FS) points(m Model) iter.Seq2[int, *disk] {
	return func(yield func(int, *disk) bool) {
		d := newDisk(f.base)
		for i := 0; yield(i, d) && i < len(f.trace); i++ {
			d.do(f.trace[i], m == SplitRename)
		}
	}
}

// possibleStates lists what the disk may hold now, with repetitions.
func (d *disk) possibleStates(m Model, o Outcomes) iter.Seq[tree] {
	switch m {
	case Synced:
		return func(yield func(tree) bool) { yield(maps.Clone(d.durable)) }
	case Prefix:
		return d.yieldPrefixes
	}
	return func(yield func(tree) bool) {
		inos := d.dirtyInodes()
		for keep := range 1 << len(d.entries) {
			t := maps.Clone(d.durable)
			for i, c := range d.entries {
				if keep>>i&1 != 0 {
					c.apply(t, d.durable)
				}
			}
			here := inos
			if len(inos) > 0 {
				reach := t.reachableFrom(rootIno)
				here = slices.DeleteFunc(slices.Clone(inos), func(ino int) bool { return !reach[ino] })
			}
			if !d.yieldMixtures(t, here, o, yield) {
				return
			}
		}
	}
}

// yieldMixtures goes through all combinations of contents of the files that are dirty.
func (d *disk) yieldMixtures(t tree, inos []int, o Outcomes, yield func(tree) bool) bool {
	if len(inos) == 0 {
		return yield(maps.Clone(t))
	}
	ino := inos[0]
	for i := range d.countContents(ino, o) {
		t.setContent(ino, d.content(ino, i, o))
		if !d.yieldMixtures(t, inos[1:], o, yield) {
			return false
		}
	}
	return true
}

// yieldPrefixes keeps everything up to some step, and what is durable anyway.
func (d *disk) yieldPrefixes(yield func(tree) bool) {
	for step := range d.step + 1 {
		t := maps.Clone(d.durable)
		for _, c := range d.entries {
			if c.step <= step {
				c.apply(t, d.durable)
			}
		}
		for ino, p := range d.files {
			done := sort.SearchInts(p.steps, step+1)
			t.setContent(ino, replay(d.durable[ino], p.ops[:done]))
		}
		if !yield(t) {
			return
		}
	}
}

func (d *disk) dirtyInodes() []int {
	inos := make([]int, 0, len(d.files))
	for ino := range d.files {
		inos = append(inos, ino)
	}
	slices.Sort(inos)
	return inos
}

// reachableFrom returns an inode and all inodes below it. The tree may have a loop.
func (t tree) reachableFrom(ino int) map[int]bool {
	reach := map[int]bool{ino: true}
	for queue := []int{ino}; len(queue) > 0; queue = queue[1:] {
		for _, kid := range t[queue[0]].kids {
			if !reach[kid] {
				reach[kid] = true
				queue = append(queue, kid)
			}
		}
	}
	return reach
}

// hasLoop reports whether a directory at or below ino contains itself. above lists the directories that lead to ino.
func (t tree) hasLoop(ino int, above []int) bool {
	if slices.Contains(above, ino) {
		return true
	}
	for _, kid := range t[ino].kids {
		if t[kid].mode.IsDir() && t.hasLoop(kid, append(above, ino)) {
			return true
		}
	}
	return false
}

// visit goes through the tree in order of names.
func (t tree) visit(f func(name string, ino int, n *node)) { t.visitDir("", rootIno, f) }

func (t tree) visitDir(name string, ino int, f func(string, int, *node)) {
	n := t[ino]
	if n == nil {
		return
	}
	f("/"+strings.TrimPrefix(name, "/"), ino, n)
	for _, kid := range n.names() {
		t.visitDir(name+"/"+kid, n.kids[kid], f)
	}
}

// key is the same for trees that no program can tell apart.
func (t tree) key() []byte {
	var b []byte
	t.visit(func(name string, _ int, n *node) {
		b = append(b, name...)
		b = append(b, 0)
		b = strconv.AppendUint(b, uint64(n.mode&(fs.ModeType|fs.ModePerm)), 8)
		b = append(b, ':')
		b = strconv.AppendInt(b, int64(len(n.data)), 10)
		b = append(b, ':')
		b = append(b, n.data...)
		b = append(b, 0)
	})
	return b
}
