package crashfs

import "maps"

// disk follows a trace and separates what is durable from what is pending.
type disk struct {
	durable tree
	live    tree
	entries []change
	files   map[int]*pending
	latest  int // the inode that was last changed or renamed
	step    int
}

// change is a pending operation on entries, persisted as a whole or not.
type change struct {
	step int
	sets []set
}

// set says that an entry leads to an inode, or to none.
type set struct {
	dir  int
	name string
	ino  int
}

// pending is what a file went through since its last sync.
type pending struct {
	steps []int
	ops   []Op
}

func newDisk(base tree) *disk {
	return &disk{durable: maps.Clone(base), live: maps.Clone(base), files: map[int]*pending{}}
}

// do follows one operation. split tears a rename into its parts.
func (d *disk) do(op Op, split bool) {
	d.step++
	switch op.Kind {
	case Create:
		// The inode itself is nothing without an entry.
		n := &node{mode: op.Mode}
		if op.Mode.IsDir() {
			n.kids = map[string]int{}
		}
		d.durable[op.Ino] = n
		d.entry(set{op.Dir, op.Name, op.Ino})
	case Remove:
		d.entry(set{op.Dir, op.Name, 0})
	case Rename:
		d.rename(op, split)
		d.latest = op.Ino
	case SyncDir:
		d.syncDir(op.Ino)
		d.syncContent(op.Ino)
	case Sync:
		d.syncContent(op.Ino)
	case Write, Truncate, Chmod:
		p := d.files[op.Ino]
		if p == nil {
			p = &pending{}
			d.files[op.Ino] = p
		}
		p.steps = append(p.steps, d.step)
		p.ops = append(p.ops, op)
		d.latest = op.Ino
	}
	op.apply(d.live)
}

// syncContent makes the bytes and the mode of a file or directory durable.
func (d *disk) syncContent(ino int) {
	d.durable.setContent(ino, content{d.live[ino].data, d.live[ino].mode})
	delete(d.files, ino)
}

func (d *disk) entry(sets ...set) {
	d.entries = append(d.entries, change{d.step, sets})
}

func (d *disk) rename(op Op, split bool) {
	from, to := set{op.Dir, op.Name, 0}, set{op.ToDir, op.To, op.Ino}
	switch {
	case split:
		d.entry(set{op.ToDir, op.To, 0})
		d.entry(from)
		d.entry(to)
	case op.Dir != op.ToDir:
		d.entry(to)
		d.entry(from)
	default:
		d.entry(from, to)
	}
}

func (d *disk) syncDir(ino int) {
	rest, shared := d.entries[:0:0], maps.Clone(d.durable)
	for _, c := range d.entries {
		if c.sets[0].dir == ino {
			c.apply(d.durable, shared)
		} else {
			rest = append(rest, c)
		}
	}
	d.entries = rest
}

// apply makes the change in t, which began as a clone of shared. It copies a directory only once, because a directory with many
// pending entries would otherwise take quadratic time.
func (c change) apply(t, shared tree) {
	for _, s := range c.sets {
		if t[s.dir] == shared[s.dir] {
			t.edit(s.dir)
		}
		if s.ino == 0 {
			delete(t[s.dir].kids, s.name)
		} else {
			t[s.dir].kids[s.name] = s.ino
		}
	}
}

// unsynced names the files and directories that have pending changes.
func (d *disk) unsynced() (names []string) {
	dirs := map[int]bool{}
	for _, c := range d.entries {
		dirs[c.sets[0].dir] = true
	}
	d.live.visit(func(name string, ino int, _ *node) {
		switch {
		case dirs[ino]:
			names = append(names, "directory "+name)
		case d.files[ino] != nil:
			names = append(names, "file "+name)
		}
	})
	return names
}
