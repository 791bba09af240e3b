package crashfs

import (
	"iter"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
)

const (
	// smallDisk is the size in bytes up to which an image counts once towards Outcomes.Budget.
	smallDisk = 16 << 10
	// nodeSize is the number of bytes that take about as long to handle as one file or directory.
	nodeSize = 512
	// newestEntries is how many of the newest directory entries every sample loses, one at a time.
	newestEntries = 3
	// smallestSample has room for each sort of state that sampleStates lists, whatever the budget.
	smallestSample = 6 + newestEntries
)

// countStates returns an upper bound for the number of states that possibleStates lists. It can exceed every integer type.
func (d *disk) countStates(m Model, o Outcomes) float64 {
	if m == Synced || m == Prefix {
		return 1 // these have few states, and are never sampled
	}
	count := math.Exp2(float64(len(d.entries)))
	for ino := range d.files {
		count *= float64(d.countContents(ino, o))
	}
	return count
}

// limitPerPoint returns how many images each point of the trace may have, so that all of them together fit the budget.
func (f *FS) limitPerPoint(m Model, o Outcomes) float64 {
	if o.Budget == 0 {
		return math.Inf(1)
	}
	var counts, weights []float64
	for _, d := range f.points(m) {
		counts = append(counts, d.countStates(m, o))
		weights = append(weights, max(float64(d.live.size())/smallDisk, 1))
	}
	budget := float64(o.Budget)
	for limit := budget; limit > smallestSample; limit /= 2 {
		total := 0.0
		for i, count := range counts {
			total += min(count, limit) * weights[i]
		}
		if total <= budget {
			return limit
		}
	}
	return smallestSample
}

func (t tree) size() (size int) {
	for _, n := range t {
		size += nodeSize + len(n.data)
	}
	return size
}

// sampleStates lists count of the possible states, and the same ones each time. It begins with the chosenStates. Up to half of the
// rest lack one directory entry or the changes of one file, because that is what a single missing sync does. The others are random.
func (d *disk) sampleStates(o Outcomes, count int) iter.Seq[tree] {
	return func(yield func(tree) bool) {
		chosen := d.chosenStates(o)
		for _, t := range chosen {
			if !yield(t) {
				return
			}
		}
		r := rand.New(rand.NewPCG(uint64(d.step), 0))
		parts := r.Perm(len(d.entries) + len(d.files))
		rest := count - len(chosen)
		lostAlone := parts[:min(len(parts), rest/2)]
		for _, lost := range lostAlone {
			if !yield(d.stateAfter(o, only(lost), lastSynced)) {
				return
			}
		}
		for range rest - len(lostAlone) {
			sure, share := parts[r.IntN(len(parts))], r.Float64()
			isHit := func(part int) bool { return part == sure || r.Float64() < share }
			if !yield(d.stateAfter(o, isHit, r.IntN)) {
				return
			}
		}
	}
}

// chosenStates returns the states that every sample has. In the first, all that is pending has reached the disk, as after a killed
// process. In the second, none of it has. The others each damage one of the newest changes. A sync that comes too late shows only in
// those, and only for one or two operations, so random states would miss it.
func (d *disk) chosenStates(o Outcomes) []tree {
	states := []tree{maps.Clone(d.live), maps.Clone(d.durable)}
	for entry := max(len(d.entries)-newestEntries, 0); entry < len(d.entries); entry++ {
		states = append(states, d.stateAfter(o, only(entry), lastSynced))
	}
	if i := slices.Index(d.dirtyInodes(), d.latest); i >= 0 {
		isHit := only(len(d.entries) + i)
		states = append(states, d.stateAfter(o, isHit, lastSynced), d.stateAfter(o, isHit, tornAtTheEnd))
	}
	return states
}

func only(hit int) func(part int) bool { return func(part int) bool { return part == hit } }

// lastSynced and tornAtTheEnd choose among the count contents that disk.content numbers.
func lastSynced(int) int         { return 0 }
func tornAtTheEnd(count int) int { return count - 1 }

// stateAfter returns the state after a crash that hits some parts of what is pending. The parts are numbered: first the entries, then
// the dirty files. An entry that is hit is lost. A file that is hit gets the content that choose picks from its possible contents.
func (d *disk) stateAfter(o Outcomes, isHit func(part int) bool, choose func(count int) int) tree {
	t := maps.Clone(d.durable)
	for part, c := range d.entries {
		if !isHit(part) {
			c.apply(t, d.durable)
		}
	}
	for i, ino := range d.dirtyInodes() {
		c := content{d.live[ino].data, d.live[ino].mode}
		if isHit(len(d.entries) + i) {
			c = d.content(ino, choose(d.countContents(ino, o)), o)
		}
		t.setContent(ino, c)
	}
	return t
}
