package crashfs

import (
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// rootIno is the inode of "/".
const rootIno = 1

// maxName is the length of the longest name in a directory, as on ext4 and xfs.
const maxName = 255

// node is an inode. It is never changed in place, so that trees share it: edit
// puts a copy in its place.
type node struct {
	mode fs.FileMode
	data []byte
	kids map[string]int
}

// tree is a file system at rest. Nodes that no entry leads to are not part of it.
type tree map[int]*node

func newTree() tree {
	return tree{rootIno: {mode: fs.ModeDir | 0o755, kids: map[string]int{}}}
}

func (t tree) edit(ino int) *node {
	c := *t[ino]
	c.kids = maps.Clone(c.kids)
	t[ino] = &c
	return &c
}

func (t tree) setContent(ino int, c content) {
	n := t.edit(ino)
	n.data, n.mode = c.data, c.mode
}

// place is where a path leads: an entry of a directory, and the inode there, or 0.
type place struct {
	dir  int
	name string
	ino  int
}

// lookup walks to name, whose last component may be missing.
func (t tree) lookup(name string) (place, error) {
	if name == "" {
		return place{}, syscall.ENOENT
	}
	at := place{dir: rootIno, name: "/", ino: rootIno}
	for part := range strings.FieldsFuncSeq(path.Clean("/"+filepath.ToSlash(name)), func(r rune) bool { return r == '/' }) {
		switch n := t[at.ino]; {
		case n == nil:
			return place{}, syscall.ENOENT
		case !n.mode.IsDir():
			return place{}, syscall.ENOTDIR
		case len(part) > maxName:
			return place{}, syscall.ENAMETOOLONG
		default:
			at = place{dir: at.ino, name: part, ino: n.kids[part]}
		}
	}
	return at, nil
}

// find walks to name, which must exist.
func (t tree) find(name string) (place, error) {
	at, err := t.lookup(name)
	if err == nil && at.ino == 0 {
		err = syscall.ENOENT
	}
	return at, err
}

// names returns the entries of a directory in sorted order.
func (n *node) names() []string { return slices.Sorted(maps.Keys(n.kids)) }
