package fastsum

import (
	"strconv"
	"sync"
)

// octets handles the JSON value at offset i, whose Go type is []byte. The file has it as base64, but the hashed text
// has decimal numbers. octets adds those to the running checksums h, and returns where the value ends and the new
// checksums, or -1 if it is invalid.
//
// Each round of the loop decodes four characters into up to three bytes. If there are lookup tables, sumGroups takes
// over between the first group and a padded last one.
func (s *Scanner) octets(n *node, i int, h sums) (int, sums) {
	if s.at(i) != '"' {
		return s.sumNull(n, i, h)
	}
	i++
	if s.at(i) == '"' {
		return i + 1, n.empty.add(h)
	}
	h = n.pre.add(h)
	hasTables := n.bytes != nil && s.single // the tables compute only h.a
	for first := true; i+4 <= len(s.src); first = false {
		q := s.src[i : i+4]
		a, b, c, d := digit64[q[0]], digit64[q[1]], digit64[q[2]], digit64[q[3]]
		if a == 0 || b == 0 {
			break // 0 marks the closing quote, or another character that is not base64
		}
		i += 4
		bits := uint32(a-1)<<18 | uint32(b-1)<<12
		count := 3
		switch {
		case c != 0 && d != 0:
			bits |= uint32(c-1)<<6 | uint32(d-1)
		case c != 0 && q[3] == '=':
			bits |= uint32(c-1) << 6
			count = 2
		case q[2] == '=' && q[3] == '=':
			count = 1
		default:
			return -1, h
		}
		if bits<<(8+8*count) != 0 {
			return -1, h // bits that no encoder sets
		}
		for k := range count {
			switch c := byte(bits >> (16 - 8*k)); {
			case first && k == 0: // only the first number has no space before it
				h = h.text(decimals[c])
			case hasTables:
				h.a, _ = n.bytes.step(h.a, uint8(h.a), c)
			default:
				h = h.byte(' ').text(decimals[c])
			}
		}
		if count < 3 {
			break
		}
		if hasTables {
			i, h.a = n.bytes.sumGroups(s.src, i, h.a)
		}
	}
	if s.at(i) != '"' {
		return -1, h
	}
	return i + 1, h.byte(n.closing)
}

var decimals = func() (all [256]string) {
	for i := range all {
		all[i] = strconv.Itoa(i)
	}
	return all
}()

// byteTables are the fragments " 0" to " 255" of a dumped list of bytes. The low
// bits have a table of their own, which is all that the next step waits for.
type byteTables struct {
	low   [256][256]uint8
	rest  [256][256]uint32
	power [256]uint32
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

// digit64 holds one more than the value of a character of base64.
var digit64 = func() (values [256]uint8) {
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
		a, b, c, d := digit64[q[0]], digit64[q[1]], digit64[q[2]], digit64[q[3]]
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
// is the state before, and low must be its low byte.
func (t *byteTables) step(sum uint32, low, c uint8) (uint32, uint8) {
	return t.power[c]*sum + t.rest[c][low], t.low[c][low]
}
