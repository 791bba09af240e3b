// Package sumsearch finds edits that give a text a wanted checksum.
//
// FNV-1a and CRC-32 can be run backwards. Beside the state before each byte
// there is thus a second one: the state from which the rest of the text leads to
// the wanted sum. Where the two can be joined by other bytes than those that
// stand there, a text with the wanted sum is found, without hashing the rest:
//
//	text    p o l i c y = s t a t i x …
//	stateAt ├──────────────────────▶ h        state that the bytes before lead to
//	neededAt                          g ◀──┤  state that the bytes after need
//	OneByte                         h ─c─▶ g  is there such a byte c?
//
// For FNV-1a there are also jumps: a stretch of n bytes turns a state h into
// (h &^ 255)·pⁿ + r(h & 255) with a table r of 256 entries, so that any stretch is
// passed in a few instructions from any state. Edits in several places, and parts
// that move, are tested with those.
//
// A 32-bit sum matches one wrong candidate in four billion, so callers count their
// candidates to know how likely a match is by chance.
package sumsearch
