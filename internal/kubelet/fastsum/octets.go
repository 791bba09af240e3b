package fastsum

import (
	"strconv"
	"sync"
)

// octets adds the JSON value at offset i, whose Go type is []byte, to the running checksums h. The file has the bytes as
// base64, but they are hashed as decimal numbers, as in [1 2 3]. It returns where the value ends and the new checksums.
// The offset is -1 if the value is invalid.
func (s *Scanner) octets(n *node, i int, h sums) (int, sums) {
	if s.at(i) != '"' {
		return s.sumNull(n, i, h)
	}
	i++
	if s.at(i) == '"' {
		return i + 1, n.empty.add(h)
	}
	h = n.prefix.add(h)
	useTables := n.byteTables != nil && s.oneTypeNamePerSum // the tables update only h.a; h.b is for a second type name
	for isFirstGroup := true; i+4 <= len(s.src); isFirstGroup = false {
		decoded, count := decodeGroup([4]byte(s.src[i : i+4]))
		if count == 0 {
			break // at the closing quote, or at invalid text that is refused below
		}
		i += 4
		for k, c := range decoded[:count] {
			if isFirstNumber := isFirstGroup && k == 0; !isFirstNumber {
				h = h.byte(' ')
			}
			h = h.text(decimals[c])
		}
		if isPadded := count < len(decoded); isPadded {
			break
		}
		if useTables { // a faster loop takes the remaining groups, except a padded one at the end
			i, h.a = n.byteTables.sumGroups(s.src, i, h.a)
		}
	}
	if s.at(i) != '"' {
		return -1, h
	}
	return i + 1, h.byte(n.closing)
}

// decodeGroup decodes four base64 characters into the bytes decoded[:count]. count is 0 if the characters are invalid. It is also 0 if
// a padded group has unused bits set, as in "QR==" for "QQ==", because encoding/json never writes that.
func decodeGroup(chars [4]byte) (decoded [3]byte, count int) {
	count = len(decoded)
	if chars[3] == '=' {
		count--
		if chars[2] == '=' {
			count--
		}
	}
	var bits uint32 // 24 bits, six from each character
	for k, char := range chars[:count+1] {
		if base64ValuePlusOne[char] == 0 {
			return decoded, 0
		}
		bits |= uint32(base64ValuePlusOne[char]-1) << (18 - 6*k)
	}
	decoded = [3]byte{byte(bits >> 16), byte(bits >> 8), byte(bits)}
	if hasStrayBits := count < len(decoded) && decoded[count] != 0; hasStrayBits {
		return decoded, 0
	}
	return decoded, count
}

// decimals has the decimal text of each byte.
var decimals = func() (all [256]string) {
	for i := range all {
		all[i] = strconv.Itoa(i)
	}
	return all
}()

// byteTables has the lookup tables for hashing the texts " 0" to " 255", of which the dump of a []byte consists. The first
// index is the number in the text, and the second is the low byte of the FNV-1a state before it.
type byteTables struct {
	low   [256][256]uint8  // the low byte of the new state, so that the next lookup need not wait for the whole state
	rest  [256][256]uint32 // fragment.table of each text
	power [256]uint32      // fragment.power of each text
}

var builtByteTables = sync.OnceValue(func() *byteTables {
	t := new(byteTables)
	for c := range 256 {
		f := fragment{text: " " + decimals[c]}
		f.build()
		t.power[c], t.rest[c] = f.power, *f.table
		for low := range uint32(256) {
			t.low[c][low] = uint8(f.power*low + f.table[low])
		}
	}
	return t
})

// base64ValuePlusOne has the value of each base64 character plus one, so that 0 marks any other byte.
var base64ValuePlusOne = func() (values [256]uint8) {
	for i, c := range "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/" {
		values[c] = uint8(i + 1)
	}
	return values
}()

// sumGroups decodes base64 from src[i:], and adds each byte to the FNV-1a state sum as a space and a decimal number. It
// stops before the first group of four characters that is padded or is not base64, and returns that offset and the new
// state. Decoding in this loop costs little, because the processor does it while it waits for the table lookups.
func (t *byteTables) sumGroups(src []byte, i int, sum uint32) (int, uint32) {
	low := uint8(sum)
	for ; i+4 <= len(src); i += 4 {
		q := src[i : i+4 : i+4]
		a, b, c, d := base64ValuePlusOne[q[0]], base64ValuePlusOne[q[1]], base64ValuePlusOne[q[2]], base64ValuePlusOne[q[3]]
		if a == 0 || b == 0 || c == 0 || d == 0 {
			break
		}
		bits := uint32(a-1)<<18 | uint32(b-1)<<12 | uint32(c-1)<<6 | uint32(d-1)
		sum, low = t.step(sum, low, uint8(bits>>16))
		sum, low = t.step(sum, low, uint8(bits>>8))
		sum, low = t.step(sum, low, uint8(bits))
	}
	return i, sum
}

// step returns the FNV-1a state after hashing a space and the decimal digits of c, and the low byte of that state. sum
// is the state before, and low must be its low byte. Hashing a constant text multiplies the state by a power of the prime
// and adds a term that depends only on the low byte, so both can be looked up.
func (t *byteTables) step(sum uint32, low, c uint8) (uint32, uint8) {
	return t.power[c]*sum + t.rest[c][low], t.low[c][low]
}
