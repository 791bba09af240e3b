package fastsum

import (
	"bytes"
	"hash/crc32"
	"strconv"
)

// Scanner computes the checksums of files by following a [Plan]. The zero Scanner is ready to use. It is not safe for
// concurrent use.
type Scanner struct {
	// Sums has the result of the last call of Run. It is valid only if that call returned true.
	Sums Sums

	src               []byte             // the file
	escaped           bool               // the scanner is within embedded JSON, where each quote has a backslash
	oneTypeNamePerSum bool               // see program.oneTypeNamePerSum
	weigh             func([]byte) int   // Document.Weigh
	weightLeft        int                // what remains of Document.MaxWeight in this run
	dumpBytesLeft     int                // what remains of maxDumpBytes in this run
	buf               []byte             // scratch space
	dumps             map[dumpKey]string // the cached dumps of the types that have Leaf.Few set
}

type dumpKey struct {
	leaf *Leaf
	text string
}

// maxDumps bounds the dumps that a scanner keeps.
const maxDumps = 512

// maxDumpBytes limits the total size of the dumps of leaves in one run. A text as short as "0-999999" has a huge dump.
const maxDumpBytes = 16 << 20

// Sums are the sums of a document, in the order of Document.Sums.
type Sums [MaxSums]Found

// Found is the stored and the computed value of one checksum.
type Found struct {
	Stored  uint64
	At, End int // the digits of Stored are the bytes [At:End] of the file
	// Computed[i] is the checksum with the type name Sum.Heads[i]. A checksum over a string is in Computed[0].
	Computed [MaxHeads]uint32
}

// Run computes the checksums of the JSON file src without decoding it, and stores them in s.Sums. It returns true only
// if src is spelled exactly as encoding/json writes the format that p describes, and is within the size limits. False
// does not mean that the file is bad. The caller must then decode it to find out.
func (s *Scanner) Run(p *Plan, src []byte) bool {
	prog := p.program(len(src))
	s.src, s.escaped, s.oneTypeNamePerSum = src, false, prog.oneTypeNamePerSum
	// A small file can be huge once it is decoded, for example with the cpuset "0-999999". Two budgets keep the scanner from
	// accepting such a file. s.dumpBytesLeft limits the size of the printed values. s.weightLeft limits the total weight of the
	// strings, where the weight of a string is the most CPUs that it may have if it is read as a cpuset.
	//
	// To save time, s.weigh sees only the strings that may list several CPUs. Any other string has a weight of at most 1, which
	// is subtracted in advance for as many strings as could fit into the file.
	const minStringSize = len(`"0"`)
	maxStrings := len(src) / minStringSize
	s.weigh, s.weightLeft = p.doc.Weigh, p.doc.MaxWeight-maxStrings
	s.dumpBytesLeft = maxDumpBytes
	ok := s.document(prog) && (s.weigh == nil || s.weightLeft >= 0)
	s.src = nil
	return ok
}

// at returns the byte at offset i of the file, or 0 if i is outside the file. Valid JSON never contains a 0 byte.
func (s *Scanner) at(i int) byte {
	if uint(i) < uint(len(s.src)) {
		return s.src[i]
	}
	return 0
}

func (s *Scanner) hasTextAt(i int, text string) bool {
	return len(s.src)-i >= len(text) && string(s.src[i:i+len(text)]) == text
}

// skipName reports whether the member name, which includes its quotes and colon, stands at offset i. A comma must come
// before it, unless it is the first member of its object. If the name is there, skipName returns where its value starts.
func (s *Scanner) skipName(i int, name string, isFirst bool) (valueStart int, ok bool) {
	if !isFirst {
		if s.at(i) != ',' {
			return 0, false
		}
		i++
	}
	return i + len(name), s.hasTextAt(i, name)
}

// document scans the outermost object of the file, and stores its checksums in s.Sums. It reports false unless the
// file has the members of prog in their order, and nothing else. Only optional members may be absent.
//
// A checksum over a printed struct can span several members. The member at which it begins resets the running sum h, and the
// member at which it ends stores h.
func (s *Scanner) document(prog *program) bool {
	if s.at(0) != '{' || !s.endsWithNumber(prog.lastName) {
		return false
	}
	i, isFirst := len("{"), true
	var h sums
	for k := range prog.members {
		m := &prog.members[k]
		if m.beginsSum != noSum {
			h = m.seed
		}
		switch valueStart, isPresent := s.skipName(i, m.name, isFirst); {
		case isPresent:
			isFirst = false
			i, h = s.member(m, valueStart, h)
			if i < 0 {
				return false
			}
		case m.optional:
			h = m.absent.add(h) // the printed Go value shows the field even if the JSON omits it
		default:
			return false
		}
		if m.endsSum != noSum {
			if m.closesStruct {
				h = h.byte('}')
			}
			s.Sums[m.endsSum].Computed = [MaxHeads]uint32{h.a, h.b}
		}
	}
	return s.at(i) == '}' && i+1 == len(s.src)
}

// endsWithNumber reports whether the last member of the file is a number with the given name, which includes its quotes and
// colon. This rules out most other formats without scanning the whole file.
func (s *Scanner) endsWithNumber(name string) bool {
	i := len(s.src) - len("}")
	for i > 0 && isDigit(s.src[i-1]) {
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
	case m.storesSum != noSum:
		// If the checksum covers its own field, the kubelet has computed it while that field was 0. m.dumpedAsZero is then
		// the printed form of the field, and otherwise empty.
		return s.storedSum(m, i), m.dumpedAsZero.add(h)
	case m.coveredBySum != noSum: // a string with embedded JSON, which has a checksum of its own
		return s.innerDocument(m, i), h
	}
	return s.value(m.node, i, h)
}

// storedSum reads the checksum that the member m stores at offset i, and records it in s.Sums. It returns where the number
// ends, or -1 if there is no plainly spelled number that fits m's Go type.
func (s *Scanner) storedSum(m *member, i int) (end int) {
	const signed = false
	end, _ = s.integer(i, signed, sums{}) // no checksum covers these digits, so only their end is needed
	if end < 0 {
		return -1
	}
	stored, err := strconv.ParseUint(string(s.src[i:end]), 10, m.bits)
	if err != nil {
		return -1
	}
	found := &s.Sums[m.storesSum]
	found.Stored, found.At, found.End = stored, i, end
	return end
}

// innerDocument computes the checksum of the string at offset i, which contains JSON, and stores it in s.Sums. It returns
// where the string ends, or -1 if the JSON fits none of m.innerTypes.
func (s *Scanner) innerDocument(m *member, i int) (end int) {
	if s.at(i) != '"' {
		return -1
	}
	i++
	end, h := s.embeddedValue(m, i)
	if end < 0 || s.at(end) != '"' {
		return -1
	}
	sum := h.a
	if m.crc { // the scan has only validated the string, and its FNV sum is not needed
		sum = s.crc(s.src[i:end])
	}
	// The hashed text of a struct starts with its Go type name, which differs between kubelet releases, so Computed has a slot
	// for each name. A string has the same checksum in every release, so both slots get it.
	s.Sums[m.coveredBySum].Computed = [MaxHeads]uint32{sum, sum}
	return end + 1
}

// embeddedValue scans the JSON at offset i, which is inside the string of the member m, as the first of m.innerTypes that
// fits. It returns where the JSON ends and its checksums. The offset is negative if no type fits.
func (s *Scanner) embeddedValue(m *member, i int) (int, sums) {
	s.escaped = true
	defer func() { s.escaped = false }()
	for _, n := range m.innerTypes {
		if end, h := s.value(n, i, m.seed); end >= 0 {
			return end, h
		}
	}
	return -1, sums{}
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
