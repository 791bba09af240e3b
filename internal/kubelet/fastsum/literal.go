package fastsum

// maxDigits is how many digits any 64-bit integer can hold.
const maxDigits = 18

// Marks of bytes, in plain.
const (
	listed   = 2 // a comma or a plus sign
	lettered = 4 // a letter, or another byte beyond '@'
)

// plain marks the bytes that stand for themselves in a JSON string that
// encoding/json wrote: ASCII but quotes, backslashes and what HTML knows. Further
// marks are for weighing: commas and plus signs, and letters.
const plain = "" +
	"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
	"\x01\x01\x00\x01\x01\x01\x00\x01\x01\x01\x01\x03\x03\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x00\x01\x00\x01" +
	"\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x00\x05\x05\x05" +
	"\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x05\x00" +
	"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
	"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
	"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
	"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"

// isPlain reports whether c is a printable ASCII character that encoding/json writes without an escape.
func isPlain(c byte) bool { return plain[c] != 0 }

// skipQuote returns the position after the quotation mark at i, or -1 if there is none. In embedded JSON, the mark
// must have a backslash before it.
func (s *Scanner) skipQuote(i int) int {
	if s.escaped {
		if s.at(i) != '\\' {
			return -1
		}
		i++
	}
	if s.at(i) != '"' {
		return -1
	}
	return i + 1
}

// sumPlainBytes adds the content of a string or key to the running checksums h, from offset i up to the first byte that
// needs an escape, such as a quote, or is not printable ASCII. It returns the offset of that byte and the new
// checksums.
//
// A short text such as "0-999999" can decode into a huge value. So if the text may be a list of numbers, its cost, as
// s.weigh estimates it, is subtracted from the remaining budget s.room.
func (s *Scanner) sumPlainBytes(i int, h sums) (int, sums) {
	src, start := s.src, i
	var marks byte
	for uint(i) < uint(len(src)) {
		c := src[i]
		mark := plain[c]
		if mark == 0 {
			break
		}
		marks |= mark
		h = h.byte(c)
		i++
	}
	if s.weigh != nil && i > start {
		looksNumeric := marks&lettered == 0 && src[start]-'0' < 10 && src[i-1]-'0' < 10
		if marks&listed != 0 || looksNumeric {
			s.room -= s.weigh(src[start:i])
		}
	}
	return i, h
}

func (h sums) bytes(b []byte) sums {
	for _, c := range b {
		h = h.byte(c)
	}
	return h
}

// str adds the JSON string at offset i to the running checksums h. It returns where the string ends and the new
// checksums, or -1 if there is no string, or if it has an escape or a byte that is not plain ASCII.
func (s *Scanner) str(n *node, i int, h sums) (int, sums) {
	i = s.skipQuote(i)
	if i < 0 {
		return -1, h
	}
	i, h = s.sumPlainBytes(i, n.pre.add(h))
	if n.post != 0 {
		h = h.byte(n.post)
	}
	return s.skipQuote(i), h
}

// integer sums a number, whose text is the same in JSON and in a dump. It returns where the number ends. It returns -1
// for a number that may overflow, and for a spelling that encoding/json does not write, such as -0 or 01.
func (s *Scanner) integer(i int, signed bool, h sums) (int, sums) {
	if s.at(i) == '-' {
		if !signed || s.at(i+1) == '0' {
			return -1, h
		}
		h = h.byte('-')
		i++
	}
	src, start := s.src, i
	for uint(i) < uint(len(src)) && src[i]-'0' < 10 {
		h = h.byte(src[i])
		i++
	}
	leadingZero := i-start > 1 && src[start] == '0'
	if i == start || i-start > maxDigits || leadingZero {
		return -1, h
	}
	return i, h
}

// leaf handles the JSON string at offset i, whose Go type decodes itself, such as a cpuset. It adds the string to the
// running checksums h, and returns where it ends and the new checksums, or -1 if it cannot.
//
// If the checksum covers JSON, the string is hashed as it stands. If it covers a dump, which is the printed Go value,
// the dump of the decoded value is hashed. Both can be large, so they are charged to two budgets: s.room for the
// estimated size of decoded values, and s.leaves for the bytes of dumps.
func (s *Scanner) leaf(n *node, i int, h sums) (int, sums) {
	i = s.skipQuote(i)
	if i < 0 {
		return -1, h
	}
	start := i
	for isPlain(s.at(i)) {
		i++
	}
	text := s.src[start:i]
	if s.weigh != nil {
		s.room -= s.weigh(text)
	}
	i = s.skipQuote(i)
	if i < 0 {
		return -1, h
	}
	h = n.pre.add(h)
	if n.post != 0 { // a closing quotation mark is summed only if the checksum covers JSON
		if !n.leaf.Valid(text) {
			return -1, h
		}
		return i, h.bytes(text).byte(n.post)
	}
	if known, ok := s.dumps[dumpKey{n.leaf, string(text)}]; ok {
		return i, h.text(known)
	}
	out, ok := n.leaf.Dump(s.buf[:0], text)
	s.leaves -= len(out)
	if !ok || s.leaves < 0 {
		return -1, h
	}
	s.buf = out
	if n.leaf.Few {
		if s.dumps == nil || len(s.dumps) >= maxDumps {
			s.dumps = make(map[dumpKey]string)
		}
		s.dumps[dumpKey{n.leaf, string(text)}] = string(out)
	}
	return i, h.bytes(out)
}
