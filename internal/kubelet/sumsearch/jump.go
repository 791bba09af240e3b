package sumsearch

// jump is the precomputed effect that the first n bytes of the text have on an FNV-1a state. The low byte of the new state
// depends only on the low byte of the old one, so a jump can also be undone.
type jump struct {
	power, inverse uint32      // fnvPrime to the power of n, and its inverse modulo 2³²
	table          [256]uint32 // for each state from 0 to 255, the state after the n bytes
	lowBefore      [256]uint8  // for each low byte of the new state, the low byte of the old one
}

// do returns the FNV-1a state after hashing all bytes that j covers, starting from the state h. It takes one step: the
// upper bits of h are only multiplied by a power of the prime, and the effect of the low byte is in a table.
func (j *jump) do(h uint32) uint32 {
	upperBits, lowByte := h&^0xff, h&0xff
	return upperBits*j.power + j.table[lowByte]
}

// undo is the inverse of do. Given h, the FNV-1a state after the bytes that j covers, it returns the state before them.
//
// do computes h = upperBits*j.power + j.table[lowByte], from the low byte and the upper bits of the earlier state. undo
// looks up that low byte, and then solves the equation for upperBits. Multiplying by j.inverse divides by j.power.
func (j *jump) undo(h uint32) uint32 {
	lowByte := j.lowBefore[h&0xff] // the low byte of h depends only on the earlier low byte
	upperBits := (h - j.table[lowByte]) * j.inverse
	return upperBits | uint32(lowByte)
}

const (
	maxJumps        = 1 << 13 // about the most jumps for one text; each takes 1.3 kB
	maxTextForJumps = 4 << 20 // a longer text gets no jumps, because preparing them hashes it 256 times
	shortCRC        = 200     // up to this many bytes, computing a CRC is faster than crcShift
	minSpan         = 32      // the fewest bytes between two jumps

	// minRangeForJumps only affects speed. Jumps leave the two ends of a range to be hashed, so they save little on a shorter one.
	minRangeForJumps = 3 * minSpan
)

// Pass returns the hash's state after the bytes [a:b] of the text, starting from the state h. It avoids hashing a long
// range byte by byte.
func (t *Text) Pass(a, b int, h uint32) uint32 {
	length := b - a
	switch {
	case t.alg == CRC32 && length > shortCRC:
		// A CRC is linear, so only the difference between h and the known state at a has to be carried to b.
		return crcShift(h^t.stateAt[a], length) ^ t.stateAt[b]
	case t.alg != CRC32 && length >= minRangeForJumps && len(t.Bytes) <= maxTextForJumps:
		return t.passByJumps(a, b, h)
	}
	return hashFrom(t.alg, h, t.Bytes[a:b])
}

// passByJumps returns the FNV-1a state after the bytes [a:b] of the text, starting from the state h. t.jumps[n] is the
// precomputed effect of the text's first n*t.span bytes. Undoing one jump and applying a later one leaves the effect of
// the bytes between them, so only the two ends of the range are hashed.
func (t *Text) passByJumps(a, b int, h uint32) uint32 {
	if t.jumps == nil {
		t.prepareJumps()
	}
	first := (a + t.span - 1) / t.span // the first jump that ends at or after a
	last := b / t.span                 // the last jump that ends at or before b
	if first >= last {
		return hashFrom(t.alg, h, t.Bytes[a:b])
	}
	h = hashFrom(t.alg, h, t.Bytes[a:first*t.span])
	h = t.jumps[last].do(t.jumps[first].undo(h))
	return hashFrom(t.alg, h, t.Bytes[last*t.span:b])
}

// prepareJumps fills t.jumps, which let Pass skip long ranges. The n-th jump is the effect of the first n*t.span bytes of
// the text on an FNV-1a state. That effect depends on the state's low byte, so the text is hashed in 256 lanes, one for
// each low byte.
func (t *Text) prepareJumps() {
	t.span = max(minSpan, len(t.Bytes)/maxJumps)
	t.jumps = make([]jump, len(t.Bytes)/t.span+1)
	power, inverse := uint32(1), uint32(1) // fnvPrime to the number of bytes so far, and the factor that undoes it
	var lanes [256]uint32
	for i := range lanes {
		lanes[i] = uint32(i)
	}
	for n := range t.jumps {
		j := &t.jumps[n]
		j.power, j.inverse, j.table = power, inverse, lanes
		for i, h := range lanes {
			j.lowBefore[h&0xff] = uint8(i)
		}
		// Advance all lanes to the next jump.
		from := n * t.span
		to := min(from+t.span, len(t.Bytes))
		for _, c := range t.Bytes[from:to] {
			for i, h := range lanes {
				lanes[i] = (h ^ uint32(c)) * fnvPrime
			}
			power, inverse = power*fnvPrime, inverse*fnvInverse
		}
	}
}
