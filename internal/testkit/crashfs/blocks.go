package crashfs

import (
	"bytes"
	"cmp"
	"io/fs"
	"slices"
)

// Outcomes says what may become of bytes that were written and not synced.
type Outcomes struct {
	// Block is the unit that a disk writes whole. The default is 16 bytes, which
	// keeps values of several blocks small.
	Block int
	// Whole leaves out mixtures: a file has the bytes it had at some moment.
	Whole bool
	// Budget is about the most images to list, or 0 for all. If there are more, the points of the trace that have the most
	// images get only a sample of them. The images of a large disk count several times.
	Budget int
}

// content is one thing a file may hold after a crash.
type content struct {
	data []byte
	mode fs.FileMode
}

// countContents returns how many contents a dirty file may have, with repetitions.
func (d *disk) countContents(ino int, o Outcomes) int {
	return 1 + len(d.files[ino].ops) + o.countMixtures(len(d.exposure(ino, o).blocks))
}

// content returns the ith content that a dirty file may have. The first is the content at its last sync. Then come those after each
// later operation, and then the mixtures. They are made one at a time, because all of them together can fill the memory.
func (d *disk) content(ino, i int, o Outcomes) content {
	synced, live, ops := d.durable[ino], d.live[ino], d.files[ino].ops
	switch {
	case i < len(ops):
		return replay(synced, ops[:i])
	case i == len(ops):
		return content{live.data, live.mode}
	}
	e := d.exposure(ino, o)
	mixed := o.mixture(e.gather(synced.data), e.gather(live.data), i-len(ops)-1)
	return content{e.scatter(mixed, synced.data), live.mode}
}

// exposure is the part of a dirty file that a crash may damage. Only its blocks are mixed, so that a small change to a large file has
// few states, and a sample does not miss them.
type exposure struct {
	written   []bool // for each synced byte that no truncation has removed, whether a write has touched it
	blocks    []int  // the offsets of the blocks that have a touched or new byte
	blockSize int
}

func (d *disk) exposure(ino int, o Outcomes) exposure {
	written := make([]bool, len(d.durable[ino].data))
	for _, op := range d.files[ino].ops {
		if op.Kind == Truncate {
			written = written[:min(int(op.Off), len(written))]
		}
		for at := int(op.Off); at < min(int(op.Off)+len(op.Data), len(written)); at++ {
			written[at] = true
		}
	}
	e, size := exposure{written: written, blockSize: o.blockSize()}, len(d.live[ino].data)
	for from := 0; from < size; from += e.blockSize {
		if to := min(from+e.blockSize, size); to > len(written) || slices.Contains(written[from:to], true) {
			e.blocks = append(e.blocks, from)
		}
	}
	return e
}

// gather joins the exposed blocks of data.
func (e exposure) gather(data []byte) []byte {
	joined := make([]byte, 0, len(e.blocks)*e.blockSize)
	for _, from := range e.blocks {
		joined = append(joined, data[min(from, len(data)):min(from+e.blockSize, len(data))]...)
	}
	return joined
}

// scatter puts joined blocks back into the synced file, whose untouched bytes stay as they are.
func (e exposure) scatter(joined, synced []byte) []byte {
	file := bytes.Clone(synced[:len(e.written)])
	for i, b := range joined {
		at := e.blocks[i/e.blockSize] + i%e.blockSize
		if at >= len(e.written) {
			return append(file, joined[i:]...)
		}
		if e.written[at] {
			file[at] = b
		}
	}
	return file
}

// replay returns the content of a file after some operations on it.
func replay(file *node, ops []Op) content {
	c := content{bytes.Clone(file.data), file.mode}
	for _, op := range ops {
		switch op.Kind {
		case Write:
			missing := int(op.Off) + len(op.Data) - len(c.data)
			c.data = append(c.data, make([]byte, max(missing, 0))...)
			copy(c.data[op.Off:], op.Data)
		case Truncate:
			c.data = afterResize(c.data, op.Off)
		case Chmod:
			c.mode = op.Mode
		}
	}
	return c
}

func (o Outcomes) blockSize() int { return cmp.Or(o.Block, 16) }

func (o Outcomes) countBlocks(size int) int { return (size + o.blockSize() - 1) / o.blockSize() }

// allCombinations is how many blocks are combined in every way; of a file with
// more, every end and every single bad block is tried.
const allCombinations = 4

// combinations returns in how many ways old and new blocks are combined in a file that ends after so many blocks.
func combinations(blocks int) int {
	if blocks > allCombinations {
		return 2 // all are old, or all are new
	}
	return 1 << blocks
}

func (o Outcomes) countMixtures(blocks int) (count int) {
	if o.Whole {
		return 0
	}
	for i := range blocks {
		count += combinations(i+1) + faultsOfBlock
	}
	return count
}

// mixture returns the ith mixture of a file's old and new bytes.
func (o Outcomes) mixture(old, now []byte, i int) []byte {
	for blocks := 1; blocks <= o.countBlocks(len(now)); blocks++ {
		if i < combinations(blocks) {
			return o.combine(old, now, blocks, i)
		}
		i -= combinations(blocks)
	}
	from := i / faultsOfBlock * o.blockSize()
	return badBlock(now, from, min(from+o.blockSize(), len(now)), i%faultsOfBlock)
}

// combine returns a file that ends after so many blocks. The bits of mask say which of them are new.
func (o Outcomes) combine(old, now []byte, blocks, mask int) []byte {
	size := o.blockSize()
	b := make([]byte, min(blocks*size, len(now)))
	if blocks > allCombinations && mask != 0 {
		return now[:len(b)]
	}
	copy(b, old)
	for i := range min(blocks, allCombinations) {
		if mask>>i&1 != 0 {
			copy(b[i*size:], now[i*size:min((i+1)*size, len(b))])
		}
	}
	return b
}

// faultsOfBlock counts the faults of badBlock: three places for a cut with three endings each, and garbage.
const faultsOfBlock = 3*3 + 1

// badBlock returns the file with one fault in the block between from and to. Either the block is garbage, or it is cut: the file
// ends there, or zeros or garbage follow to the end of the block.
func badBlock(now []byte, from, to, fault int) []byte {
	fill := func(from int, with byte) []byte {
		b := bytes.Clone(now)
		for i := from; i < to; i++ {
			b[i] = with
		}
		return b
	}
	cut := []int{from + 1, (from + to) / 2, to - 1, from}[fault/3]
	switch {
	case cut == from || cut == to:
		return fill(from, garbage)
	case fault%3 == 0:
		return now[:cut]
	case fault%3 == 1:
		return fill(cut, 0)
	}
	return fill(cut, garbage)
}

// garbage is no byte of any test's value.
const garbage = 0xdb
