package fastsum

import (
	"bytes"
	"strconv"
)

// value checks the JSON value at offset i against n, and adds it to the running checksums h. It returns where the value
// ends and the new checksums. The offset is negative if the value is not what n describes.
func (s *Scanner) value(n *node, i int, h sums) (int, sums) {
	switch n.kind {
	case str:
		return s.str(n, i, h)
	case integer:
		return s.integer(i, n.signed, n.prefix.add(h))
	case object:
		return s.object(n, i, h)
	case list:
		return s.list(n, i, h)
	case mapping:
		return s.mapping(n, i, h)
	case pointer:
		if s.at(i) == 'n' { // null
			return s.sumNull(n, i, h)
		}
		return s.value(n.elem, i, h)
	case octets:
		return s.octets(n, i, h)
	case leaf:
		return s.leaf(n, i, h)
	}
	return -1, h
}

// sumNull adds the JSON null at offset i to the running checksums h, and returns where it ends and the new checksums.
// It returns -1 if something else stands there, or if n allows no null.
func (s *Scanner) sumNull(n *node, i int, h sums) (int, sums) {
	if n.null.text == "" || !s.hasTextAt(i, "null") {
		return -1, h
	}
	return i + len("null"), n.null.add(h)
}

// isOmittable reports whether the value at i looks like one that omitempty leaves out. It does not know the Go type, so it
// also reports true for a pointer to an empty value, which encoding/json does write. That only makes the scanner refuse
// the file, which is then decoded instead.
func (s *Scanner) isOmittable(i int) bool {
	switch s.at(i) {
	case '{':
		return s.at(i+1) == '}'
	case '[':
		return s.at(i+1) == ']'
	case '"':
		return s.at(i+1) == '"'
	case '\\': // an empty string in embedded JSON is \"\"
		return s.at(i+2) == '\\'
	case 'n', 'f', '0': // null, false or 0
		return true
	}
	return false
}

// object checks the JSON object at offset i against the struct that n describes, and adds it to the running checksums
// h. It returns where the object ends and the new checksums, or -1 if it does not fit. The members must stand in the
// order of n.fields, and only optional ones may be absent.
func (s *Scanner) object(n *node, i int, h sums) (int, sums) {
	if s.at(i) != '{' {
		return -1, h
	}
	i++
	// Normally the node of each field hashes the brace or the separator before it. That cannot work if the first field may be
	// omitted, so this function then hashes them.
	if n.firstFieldVaries {
		h = n.prefix.add(h) // the text up to and including the opening brace
	}
	isFirst := true
	for k := range n.fields {
		f := &n.fields[k]
		valueStart, isPresent := s.skipName(i, f.name, isFirst)
		if !isPresent {
			if !f.optional {
				return -1, h
			}
			h = f.absent.add(h) // nothing for JSON; for a printed Go value, the field with its zero value and the text before it
			continue
		}
		if n.firstFieldVaries && !isFirst {
			h = h.byte(',')
		}
		i, isFirst = valueStart, false
		if f.optional && s.isOmittable(i) { // encoding/json would have left the member out
			return -1, h
		}
		i, h = s.value(f.node, i, h)
		if i < 0 {
			return -1, h
		}
	}
	if s.at(i) != '}' {
		return -1, h
	}
	return i + 1, h.byte(n.closing)
}

// list checks the JSON list at offset i against n, and adds it to the running checksums h. It returns where the list
// ends and the new checksums, or -1 if it does not fit. The node of the first element hashes the opening bracket, and
// the node of the others, n.rest, hashes the separator.
func (s *Scanner) list(n *node, i int, h sums) (int, sums) {
	if s.at(i) != '[' {
		return s.sumNull(n, i, h)
	}
	i++
	if s.at(i) == ']' {
		return i + 1, n.empty.add(h)
	}
	for e := n.elem; ; e = n.rest {
		i, h = s.value(e, i, h)
		if i < 0 {
			return -1, h
		}
		switch s.at(i) {
		case ',':
			i++
		case ']':
			return i + 1, h.byte(n.closing)
		default:
			return -1, h
		}
	}
}

// mapping checks the JSON object at offset i against the map that n describes, and adds it to the running checksums h.
// It returns where the object ends and the new checksums, or -1 if it does not fit. It refuses keys that are repeated,
// or that are not in the order in which the checksum covers them.
func (s *Scanner) mapping(n *node, i int, h sums) (int, sums) {
	if s.at(i) != '{' {
		return s.sumNull(n, i, h)
	}
	i++
	if s.at(i) == '}' {
		return i + 1, n.empty.add(h)
	}
	h = n.prefix.add(h)
	var previousKey []byte // nil before the first key
	for {
		i = s.skipQuote(i)
		if i < 0 {
			return -1, h
		}
		keyStart := i
		if n.numericKeys {
			const signed = true
			i, h = s.integer(i, signed, h)
		} else {
			i, h = s.sumPlainBytes(i, h)
		}
		if i < 0 {
			return -1, h
		}
		key := s.src[keyStart:i]
		if previousKey != nil && !n.keysAscend(previousKey, key) {
			return -1, h
		}
		previousKey = key
		if n.closingQuote != 0 {
			h = h.byte(n.closingQuote)
		}
		i = s.skipQuote(i)
		if i < 0 || s.at(i) != ':' {
			return -1, h
		}
		i, h = s.value(n.elem, i+1, h)
		if i < 0 {
			return -1, h
		}
		switch s.at(i) {
		case ',':
			i++
			h = n.sep.add(h)
		case '}':
			return i + 1, h.byte(n.closing)
		default:
			return -1, h
		}
	}
}

// keysAscend reports whether previous and next, two consecutive keys of the map n, are in the order in which the
// kubelet hashes them. Keys are normally sorted as text. In a printed Go map, integer keys are sorted by value, so 9
// comes before 10.
func (n *node) keysAscend(previous, next []byte) bool {
	if !n.sortedByValue {
		return bytes.Compare(previous, next) < 0
	}
	a, _ := strconv.ParseInt(string(previous), 10, 64)
	b, _ := strconv.ParseInt(string(next), 10, 64)
	return a < b
}
