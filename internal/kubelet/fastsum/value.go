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
		return s.integer(i, n.signed, n.pre.add(h))
	case object:
		return s.object(n, i, h)
	case list:
		return s.list(n, i, h)
	case mapping:
		return s.mapping(n, i, h)
	case pointer:
		if s.at(i) == 'n' {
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

// isOmittable reports whether the value at i is one that omitempty leaves out.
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
//
// The opening brace and the separators are normally part of the constant text before each field. If n.late is set, it
// is not known beforehand which field comes first, so they are hashed here.
func (s *Scanner) object(n *node, i int, h sums) (int, sums) {
	if s.at(i) != '{' {
		return -1, h
	}
	i++
	if n.late {
		h = n.pre.add(h)
	}
	first := true
	for k := range n.fields {
		f := &n.fields[k]
		// j is where the name of f must stand. i advances only if the member is there.
		j := i
		if !first {
			if s.at(j) != ',' {
				j = len(s.src) // without a comma no member follows, and no name matches at the end of the text
			} else {
				j++
			}
		}
		if !s.hasTextAt(j, f.name) {
			if !f.optional {
				return -1, h
			}
			h = f.absent.add(h)
			continue
		}
		if n.late && !first {
			h = h.byte(',')
		}
		i, first = j+len(f.name), false
		if f.optional && s.isOmittable(i) {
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
	h = n.pre.add(h)
	var last []byte
	var lastNumber int64
	for first := true; ; first = false {
		i = s.skipQuote(i)
		if i < 0 {
			return -1, h
		}
		start := i
		var number int64
		if n.numeric {
			i, h = s.integer(i, true, h)
			if i < 0 {
				return -1, h
			}
			number, _ = strconv.ParseInt(string(s.src[start:i]), 10, 64)
		} else {
			i, h = s.sumPlainBytes(i, h)
		}
		// encoding/json sorts keys as text. So does a dump, except that it sorts integers by value (n.byValue).
		key := s.src[start:i]
		switch {
		case first:
		case n.byValue && number <= lastNumber, !n.byValue && bytes.Compare(last, key) >= 0:
			return -1, h
		}
		last, lastNumber = key, number
		if n.post != 0 {
			h = h.byte(n.post)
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
