package sumsearch

// jump is what all bytes before a place do to a state of FNV-1a. The low byte of
// the new state depends on the low byte of the old one alone, so that it can be
// undone as well.
type jump struct {
	power, inverse uint32
	table          [256]uint32 // by the old low byte
	low            [256]uint8  // the old low byte by the new one
}

// do returns the FNV-1a state after hashing all bytes that j covers, starting from the state h. It takes one step.
func (j *jump) do(h uint32) uint32 { return (h&^255)*j.power + j.table[h&255] }

// undo is the inverse of do. Given the FNV-1a state h after the bytes that j covers, it returns the state before them.
func (j *jump) undo(h uint32) uint32 {
	l := j.low[h&255]
	return (h-j.table[l])*j.inverse | uint32(l)
}

const (
	maxJumps  = 1 << 14 // of 1.3 kB
	longest   = 4 << 20 // text that is hashed 256 times to prepare them
	shortCRC  = 200     // bytes are hashed faster than multiplied
	leastSpan = 32      // bytes between two jumps
)

// Pass returns the hash's state after bytes [a:b] of the text, starting from the state h. It avoids hashing a long
// range byte by byte.
//
// A CRC is linear, so only the difference between h and the known state at a has to be carried forward. For FNV-1a,
// t.jumps holds the precomputed effect of the text from its start up to every t.span-th byte. Undoing the jump near a
// and applying the jump near b leaves the effect of the bytes between them.
func (t *Text) Pass(a, b int, h uint32) uint32 {
	if t.alg == CRC32 {
		if b-a <= shortCRC {
			return hashFrom(t.alg, h, t.Bytes[a:b])
		}
		return crcShift(h^t.fwd[a], b-a) ^ t.fwd[b]
	}
	if b-a < 3*leastSpan || len(t.Bytes) > longest {
		return hashFrom(t.alg, h, t.Bytes[a:b])
	}
	if t.jumps == nil {
		t.prepare()
	}
	first, last := (a+t.span-1)/t.span, b/t.span
	if first >= last {
		return hashFrom(t.alg, h, t.Bytes[a:b])
	}
	h = hashFrom(t.alg, h, t.Bytes[a:first*t.span])
	h = t.jumps[last].do(t.jumps[first].undo(h))
	return hashFrom(t.alg, h, t.Bytes[last*t.span:b])
}

// prepare fills t.jumps, which let Pass skip long ranges. The n-th jump is the effect of the first n*t.span bytes of
// the text on an FNV-1a state. That effect depends on the state's low byte, so the text is hashed in 256 lanes, one for
// each low byte.
func (t *Text) prepare() {
	t.span = max(leastSpan, len(t.Bytes)/maxJumps)
	t.jumps = make([]jump, len(t.Bytes)/t.span+1)
	power, inverse := uint32(1), uint32(1)
	var lanes [256]uint32
	for i := range lanes {
		lanes[i] = uint32(i)
	}
	for n := range t.jumps {
		j := &t.jumps[n]
		j.power, j.inverse, j.table = power, inverse, lanes
		for i, h := range lanes {
			j.low[h&255] = uint8(i)
		}
		for _, c := range t.Bytes[n*t.span : min((n+1)*t.span, len(t.Bytes))] {
			for i, h := range lanes {
				lanes[i] = (h ^ uint32(c)) * fnvPrime
			}
			power, inverse = power*fnvPrime, inverse*fnvInverse
		}
	}
}
