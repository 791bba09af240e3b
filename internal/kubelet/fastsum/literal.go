package fastsum

// maxDigits is the most digits that the scanner accepts in an integer. A number of that length cannot overflow an int64.
const maxDigits = 18

// Bits in the entries of the table plain.
const (
	markSeparator = 2 // a comma or a plus sign
	markLetter    = 4 // a letter, or another byte beyond '@'
)

// plain is a lookup table with one entry for each byte. The entry is 0 for a byte that is not printable ASCII, or that
// encoding/json escapes: the quote, the backslash, <, > and &. Any other entry has the bit 1, and may also have
// markSeparator or markLetter. Those two bits decide whether a string is passed to Document.Weigh.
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

// isDigit reports whether c is a decimal digit. One comparison is enough, because a byte below '0' wraps around.
func isDigit(c byte) bool { return c-'0' < 10 }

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

// sumPlainBytes adds the content of a string or key to the running checksums h. It starts at offset i, and stops at the
// first byte that needs an escape, such as a quote, or is not printable ASCII. It returns the offset of that byte and
// the new checksums.
func (s *Scanner) sumPlainBytes(i int, h sums) (int, sums) {
	src, start := s.src, i
	var marks byte
	for uint(i) < uint(len(src)) { // the unsigned comparison spares a bounds check
		c := src[i]
		mark := plain[c] // a set of mark bits, or 0 for a byte that is not plain
		if mark == 0 {
			break
		}
		marks |= mark
		h = h.byte(c)
		i++
	}
	// A short text such as "0-999999" can decode into a huge cpuset. Charge anything like it to the size budget.
	if s.weigh != nil && i > start {
		looksLikeList := marks&markSeparator != 0
		looksNumeric := marks&markLetter == 0 && isDigit(src[start]) && isDigit(src[i-1])
		if looksLikeList || looksNumeric {
			s.weightLeft -= s.weigh(src[start:i])
		}
	}
	return i, h
}

// bytes returns both FNV-1a states after hashing b.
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
	i, h = s.sumPlainBytes(i, n.prefix.add(h))
	if n.hashesJSON() {
		h = h.byte(n.closingQuote)
	}
	return s.skipQuote(i), h
}

// integer adds the JSON integer at offset i to the running checksums h, and returns where it ends and the new checksums.
// The offset is -1 for a number that may overflow, for a negative one unless signed is set, and for a spelling that
// encoding/json does not write, such as -0 or 01.
func (s *Scanner) integer(i int, signed bool, h sums) (int, sums) {
	if s.at(i) == '-' {
		if !signed || s.at(i+1) == '0' {
			return -1, h
		}
		h = h.byte('-')
		i++
	}
	src, start := s.src, i
	for uint(i) < uint(len(src)) && isDigit(src[i]) {
		h = h.byte(src[i])
		i++
	}
	leadingZero := i-start > 1 && src[start] == '0'
	if i == start || i-start > maxDigits || leadingZero {
		return -1, h
	}
	return i, h
}

// leaf adds the JSON string at offset i to the running checksums h. The string encodes a Go value such as a cpuset. If the
// checksum covers JSON, the string is hashed as it stands. Otherwise it is decoded, and the printed Go value is hashed.
//
// leaf returns where the string ends and the new checksums. The offset is -1 if the string has an escape, does not decode, or
// is too large to print.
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
		s.weightLeft -= s.weigh(text) // Run refuses the file if the decoded values are too large in total
	}
	i = s.skipQuote(i)
	if i < 0 {
		return -1, h
	}
	h = n.prefix.add(h)
	if n.hashesJSON() {
		if !n.leaf.Valid(text) {
			return -1, h
		}
		return i, h.bytes(text).byte(n.closingQuote)
	}
	h, ok := s.sumDump(n.leaf, text, h)
	if !ok {
		return -1, h
	}
	return i, h
}

// sumDump decodes text as the type typ, prints that Go value as the kubelet does, and adds the result to the running
// checksums h. It returns false if text does not decode, or if the printed values of this run exceed their size budget.
// A value that is found in the cache is not printed again, and does not count against that budget.
func (s *Scanner) sumDump(typ *Leaf, text []byte, h sums) (sums, bool) {
	if cached, ok := s.dumps[dumpKey{typ, string(text)}]; ok {
		return h.text(cached), true
	}
	dump, ok := typ.Dump(s.buf[:0], text)
	s.dumpBytesLeft -= len(dump)
	if !ok || s.dumpBytesLeft < 0 {
		return h, false
	}
	s.buf = dump
	if typ.Few { // this type has few distinct values, so a cache pays off
		if s.dumps == nil || len(s.dumps) >= maxDumps {
			s.dumps = make(map[dumpKey]string)
		}
		s.dumps[dumpKey{typ, string(text)}] = string(dump)
	}
	return h.bytes(dump), true
}
