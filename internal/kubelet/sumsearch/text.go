package sumsearch

// A Text is a text together with the checksum that it should have.
type Text struct {
	Bytes []byte // not to be changed

	alg      Algorithm
	stateAt  []uint32 // stateAt[i]: the state before byte i
	neededAt []uint32 // neededAt[i]: the state before byte i from which the rest leads to the sum

	jumps []jump
	span  int // bytes between two jumps
}

// Edit replaces the bytes [From:To] of a text by New, followed by a copy of the text's bytes [Copy[0]:Copy[1]].
type Edit struct {
	From, To int
	New      string
	Copy     [2]int
}

// New prepares a search in text. sum is the wanted checksum of head followed by text. The result needs eight bytes
// of memory for each byte of text.
func New(alg Algorithm, head string, text []byte, sum uint32) *Text {
	t := &Text{Bytes: text, alg: alg, stateAt: make([]uint32, len(text)+1), neededAt: make([]uint32, len(text)+1)}
	// Forwards: the state that the hash has before each byte.
	h := hashFrom(alg, alg.initialState(), head)
	for i, c := range text {
		t.stateAt[i] = h
		h = alg.step(h, c)
	}
	t.stateAt[len(text)] = h
	// Backwards: the state that the hash needs before each byte, so that the rest of the text leads to sum.
	h = alg.finalize(sum) // finalize is its own inverse, so this is the state that gives sum
	for i := len(text) - 1; i >= 0; i-- {
		t.neededAt[i+1] = h
		h = alg.stepBack(h, text[i])
	}
	t.neededAt[0] = h
	return t
}

// Fits reports whether the text has the wanted checksum once the edits are applied. It returns false if the edits
// overlap or are not sorted by position. The test takes about as long as hashing the inserted text.
func (t *Text) Fits(edits ...Edit) bool {
	if len(edits) == 0 {
		return t.stateAt[0] == t.neededAt[0]
	}
	return t.With(edits[:1]...).Fits(edits[1:]...)
}

// A Beginning is the hash of the first part of a text, with some edits applied. See [Text.With].
type Beginning struct {
	t     *Text
	state uint32 // the state of the hash after that part
	end   int    // the offset in the unedited text at which that part ends
	// isInvalid is set if the edits overlap or are not sorted, so that they describe no text.
	isInvalid bool
}

// With prepares for testing many candidates that all start with the same edits. It applies the edits, which must be
// sorted by position, and hashes the text up to the end of the last one. [Beginning.Fits] then tests further edits
// without hashing that part again.
func (t *Text) With(edits ...Edit) Beginning {
	if len(edits) == 0 {
		return Beginning{t: t, state: t.stateAt[0]}
	}
	// The text before the first edit is unchanged, so the state at that edit is known without hashing.
	start := edits[0].From
	b := Beginning{t: t, state: t.stateAt[start], end: start}
	b.add(edits)
	return b
}

// add applies the edits, which must be sorted by position, and advances the hash state of b to the end of the last one.
func (b *Beginning) add(edits []Edit) {
	for i := range edits {
		e := &edits[i]
		if e.From < b.end {
			b.isInvalid = true
			return
		}
		b.state = b.t.Pass(b.end, e.From, b.state) // the unchanged text before the edit
		b.state = hashFrom(b.t.alg, b.state, e.New)
		if copyFrom, copyTo := e.Copy[0], e.Copy[1]; copyFrom < copyTo {
			b.state = b.t.Pass(copyFrom, copyTo, b.state)
		}
		b.end = e.To
	}
}

// Fits reports whether the text has the wanted checksum with both the edits that b already includes and the given ones.
// It returns false unless the given edits come later in the text.
func (b Beginning) Fits(edits ...Edit) bool {
	b.add(edits)
	return !b.isInvalid && b.state == b.t.neededAt[b.end]
}

// FitsWith reports whether the text has the wanted checksum once the bytes [a:b] are replaced by s.
func (t *Text) FitsWith(a, b int, s string) bool {
	return hashFrom(t.alg, t.stateAt[a], s) == t.neededAt[b]
}

// FitsWithBytes reports whether the text has the wanted checksum once the bytes [a:b] are replaced by s.
func (t *Text) FitsWithBytes(a, b int, s []byte) bool {
	return hashFrom(t.alg, t.stateAt[a], s) == t.neededAt[b]
}

// FitsWithout reports whether the text has the wanted checksum once the bytes [a:b] are removed. That is so if the hash's
// state after the bytes before a is the state from which the bytes from b on lead to that checksum.
func (t *Text) FitsWithout(a, b int) bool { return t.stateAt[a] == t.neededAt[b] }

// OneByte returns the single byte that gives the text its wanted checksum when it replaces the bytes [a:b], and whether
// there is one. With b == a+1 it finds a byte that was changed, and with b == a one that was lost.
func (t *Text) OneByte(a, b int) (byte, bool) { return t.alg.solve(t.stateAt[a], t.neededAt[b]) }

// hashFrom returns the state of the hash alg after it has hashed s, starting from the state h.
func hashFrom[T ~string | ~[]byte](alg Algorithm, h uint32, s T) uint32 {
	if alg == FNV1a { // the same as the loop below, but without a test of the algorithm for each byte
		for i := range len(s) {
			h = (h ^ uint32(s[i])) * fnvPrime
		}
		return h
	}
	for i := range len(s) {
		h = alg.step(h, s[i])
	}
	return h
}
