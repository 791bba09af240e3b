package fastsum

import (
	"bytes"
	"hash/crc32"
	"strconv"
)

// Scanner runs plans and holds what a run needs and finds. The zero Scanner is
// ready; it is not for concurrent use.
type Scanner struct {
	// Sums are those of the last run that returned true.
	Sums Sums

	src     []byte
	escaped bool // within a string: quotes have a backslash
	single  bool
	weigh   func([]byte) int
	room    int // weight that is left
	leaves  int // bytes of leaves' dumps that are left
	buf     []byte
	dumps   map[dumpKey]string // of leaves of which there are few
}

type dumpKey struct {
	leaf *Leaf
	text string
}

// maxDumps bounds the dumps that a scanner keeps.
const maxDumps = 512

// maxLeaves bounds the dumps of leaves in one run: "0-999999" is a short text.
const maxLeaves = 16 << 20

// Sums are the sums of a document, in the order of Document.Sums.
type Sums [MaxSums]Found

// Found is one sum of a document.
type Found struct {
	Stored  uint64
	At, End int // where its digits stand
	// Computed are the sums under Sum.Heads.
	Computed [MaxHeads]uint32
}

// Run computes the checksums of the JSON file src without decoding it, and stores them in s.Sums. It returns true only
// if src is spelled exactly as encoding/json writes the format that p describes, and is within the size limits. False
// does not mean that the file is bad. The caller must then decode it to find out.
func (s *Scanner) Run(p *Plan, src []byte) bool {
	prog := p.program(len(src))
	s.src, s.escaped, s.single = src, false, prog.single
	// Set the two budgets that limit the size of the decoded file. s.room is for the costs that Weigh estimates.
	// Any other string costs 1 and takes at least three bytes, so their share is subtracted at once. s.leaves is for
	// the printed bytes of types that decode themselves, such as cpusets.
	s.weigh, s.room, s.leaves = p.doc.Weigh, p.doc.MaxWeight-len(src)/3, maxLeaves
	ok := s.document(prog) && (s.weigh == nil || s.room >= 0)
	s.src = nil
	return ok
}

// at returns the byte at i, or 0, which stands nowhere in canonical JSON.
func (s *Scanner) at(i int) byte {
	if uint(i) < uint(len(s.src)) {
		return s.src[i]
	}
	return 0
}

func (s *Scanner) hasTextAt(i int, text string) bool {
	return len(s.src)-i >= len(text) && string(s.src[i:i+len(text)]) == text
}

// document scans the outermost object of the file, and stores its checksums in s.Sums. It reports false unless the
// file has the members of prog in their order, and nothing else. Only optional members may be absent.
//
// A checksum over a dump can span several members. The member at which it begins resets the running sum h, and the
// member at which it ends stores h.
func (s *Scanner) document(prog *program) bool {
	if s.at(0) != '{' || !s.endsIn(prog.last) {
		return false
	}
	i, first := 1, true
	var h sums
	for k := range prog.members {
		m := &prog.members[k]
		// j is where the name of m must stand. i advances only if the member is there.
		j := i
		if !first {
			if s.at(j) == ',' {
				j++
			} else {
				j = len(s.src) // without a comma no member follows, and no name matches at the end of the text
			}
		}
		if m.begins >= 0 { // the index of a checksum, or -1; so is m.ends
			h = m.seed
		}
		switch {
		case !s.hasTextAt(j, m.name):
			if !m.optional {
				return false
			}
			h = m.absent.add(h) // a dump shows the field even if the JSON omits it
		default:
			first = false
			i, h = s.member(m, j+len(m.name), h)
			if i < 0 {
				return false
			}
		}
		if m.ends >= 0 {
			if m.closes {
				h = h.byte('}')
			}
			s.Sums[m.ends].Computed = [MaxHeads]uint32{h.a, h.b}
		}
	}
	return s.at(i) == '}' && i+1 == len(s.src)
}

// endsIn reports whether the last member of the file is a number with the given name, which includes its quotes and
// colon. This rules out most other formats without scanning the whole file.
func (s *Scanner) endsIn(name string) bool {
	i := len(s.src) - 1
	for i > 0 && s.src[i-1]-'0' < 10 {
		i--
	}
	return i >= len(name) && string(s.src[i-len(name):i]) == name
}

// member scans the value at offset i, which belongs to the top-level member m, and adds it to the running checksums h.
// It returns where the value ends and the new checksums, or -1 if the value is not what m expects. If the value is a
// stored checksum, member records it in s.Sums.
func (s *Scanner) member(m *member, i int, h sums) (int, sums) {
	switch {
	case m.optional && s.isOmittable(i): // encoding/json would have left the member out
		return -1, h
	case m.stored >= 0: // the value is the checksum with this index
		end, _ := s.integer(i, false, h) // a sum does not cover itself
		n, err := strconv.ParseUint(string(s.src[i:max(i, end)]), 10, m.bits)
		if err != nil {
			return -1, h
		}
		found := &s.Sums[m.stored]
		found.Stored, found.At, found.End = n, i, end
		return end, m.zero.add(h)
	case m.text >= 0: // the value is the string that the checksum with this index covers
		return s.innerDocument(m, i), h
	}
	return s.value(m.node, i, h)
}

// innerDocument sums the string at i, which contains JSON, and stores the result in s.Sums. The JSON must fit one of
// the types in m.inner. It returns where the string ends, or -1 if no type fits.
func (s *Scanner) innerDocument(m *member, i int) (end int) {
	if s.at(i) != '"' {
		return -1
	}
	i++
	s.escaped = true
	end = -1
	var h sums
	for _, n := range m.inner {
		end, h = s.value(n, i, m.seed)
		if end >= 0 {
			break
		}
	}
	s.escaped = false
	if end < 0 || s.at(end) != '"' {
		return -1
	}
	if m.crc {
		h.a = s.crc(s.src[i:end])
		h.b = h.a
	}
	s.Sums[m.text].Computed = [MaxHeads]uint32{h.a, h.b}
	return end + 1
}

// crc returns the CRC-32 of escaped after its backslashes are removed. Only quotes may be escaped in it. The bytes are
// collected into large pieces first, because the hardware CRC is fast only on those.
func (s *Scanner) crc(escaped []byte) (sum uint32) {
	const piece = 4096
	buf := s.buf[:0]
	for len(escaped) > 0 {
		n := bytes.IndexByte(escaped, '\\')
		if n < 0 {
			n = len(escaped)
		}
		buf = append(buf, escaped[:n]...)
		escaped = escaped[min(n+1, len(escaped)):]
		if len(buf) >= piece {
			sum = crc32.Update(sum, crc32.IEEETable, buf)
			buf = buf[:0]
		}
	}
	s.buf = buf
	return crc32.Update(sum, crc32.IEEETable, buf)
}
