package sumsearch

import "hash/crc32"

// Algorithm is a checksum that can be run backwards.
type Algorithm uint8

const (
	FNV1a Algorithm = iota // 32 bit
	CRC32                  // IEEE
)

const (
	fnvOffset  = 2166136261
	fnvPrime   = 16777619
	fnvInverse = 899433627 // fnvPrime · fnvInverse = 1 (mod 2³²)
)

var crcTable = crc32.IEEETable

// crcByTop is the inverse of crcTable by the top byte, which no two entries share.
var crcByTop = func() (byTop [256]uint8) {
	for i, c := range crcTable {
		byTop[c>>24] = uint8(i)
	}
	return byTop
}()

// initialState returns the state before the first byte.
func (a Algorithm) initialState() uint32 {
	if a == CRC32 {
		return ^uint32(0)
	}
	return fnvOffset
}

// finalize converts the hash's state after the last byte to the checksum. It is its own inverse, so it also converts a
// checksum to that state.
func (a Algorithm) finalize(sum uint32) uint32 {
	if a == CRC32 {
		return ^sum
	}
	return sum
}

// step returns the state of the hash after it has hashed the byte c in the state h.
func (a Algorithm) step(h uint32, c byte) uint32 {
	if a == CRC32 {
		return crcTable[byte(h)^c] ^ h>>8
	}
	return (h ^ uint32(c)) * fnvPrime
}

// stepBack returns the state that the hash had before it hashed the byte c and reached the state h.
func (a Algorithm) stepBack(h uint32, c byte) uint32 {
	if a == CRC32 {
		// A step computes crcTable[index] ^ before>>8, with index = byte(before) ^ c. The top byte of the result comes
		// from the table entry alone, and so reveals the index.
		index := crcByTop[h>>24]
		return (h^crcTable[index])<<8 | uint32(index^c)
	}
	// A step computes (before ^ c) * fnvPrime. Multiplying by fnvInverse undoes the multiplication.
	return h*fnvInverse ^ uint32(c)
}

// crcShifts[k] is what 2^k bytes do to the difference of two states: x^(8·2^k)
// modulo the polynomial, the highest power in the lowest bit.
var crcShifts = func() (list [32]uint32) {
	list[0] = 1 << (31 - 8)
	for k := 1; k < len(list); k++ {
		list[k] = crcMul(list[k-1], list[k-1])
	}
	return list
}()

// crcMul returns the product of two polynomials modulo the CRC-32 polynomial. As in package crc32, the highest bit of a
// number is the coefficient of x^0.
func crcMul(a, b uint32) (product uint32) {
	for bit := uint32(1) << 31; bit != 0; bit >>= 1 {
		if a&bit != 0 {
			product ^= b
		}
		// Multiply b by x. If that gives a term x^32, reduce it with the polynomial.
		overflow := b & 1
		b = b>>1 ^ crc32.IEEE*overflow
	}
	return product
}

// crcShift takes h, the XOR of two CRC-32 states, and returns their XOR after both have hashed the same n bytes. The
// result does not depend on which bytes those are.
func crcShift(h uint32, n int) uint32 {
	// crcShifts[k] is the factor for 2^k bytes, so apply one for each bit of n.
	for k := 0; n > 0; k, n = k+1, n>>1 {
		if n&1 != 0 {
			h = crcMul(crcShifts[k], h)
		}
	}
	return h
}

// solve returns the byte that takes the hash from the state before to the state after, and whether there is such a byte.
func (a Algorithm) solve(before, after uint32) (byte, bool) {
	if a == CRC32 {
		// A step computes after = crcTable[byte(before)^c] ^ before>>8. A table entry is identified by its top byte.
		entry := after ^ before>>8
		index := crcByTop[entry>>24]
		return index ^ byte(before), crcTable[index] == entry
	}
	// A step computes after = (before ^ c) * fnvPrime. Multiplying by fnvInverse undoes the multiplication.
	c := after*fnvInverse ^ before
	return byte(c), c < 256
}
