package fastsum

import (
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/kubeckpt/ckpt/checksum"
)

// Document describes one format of a file. [Compile] turns it into a Plan.
type Document struct {
	// Fresh is a pointer to the empty struct that a file is decoded into. A member that the file omits keeps the value that it
	// has there.
	Fresh any
	// Names are the names that the Go types have in a dump, the printed Go value that a checksum covers.
	Names checksum.Names
	// Sums are the checksums that the file stores. There are at most MaxSums.
	Sums []Sum
	// Inner lists the Go types that the JSON embedded in a string may have, the newest first. They differ in their fields from
	// release to release.
	Inner []reflect.Type
	// Leaves are types that decode themselves from a JSON string.
	Leaves map[reflect.Type]Leaf
	// Transparent types have their own UnmarshalJSON, but their JSON is just what their fields and tags imply.
	Transparent map[reflect.Type]bool
	// Weigh, if set, estimates how large a string is once it is decoded, such as the number of CPUs in "0-999999". It gets each
	// leaf, and each other string or key that has a comma or a plus sign, or that begins and ends with a digit and has no
	// letter. The scanner refuses a file whose total weight is above MaxWeight.
	Weigh     func(text []byte) int
	MaxWeight int
}

const (
	MaxSums  = 2 // the most checksums that a file may store
	MaxHeads = 2 // the most type names in Sum.Heads
)

// Algorithm is how a sum is computed.
type Algorithm int

const (
	Dump Algorithm = iota // FNV-1a over the dump of a struct
	Text                  // FNV-1a over the dump of a string
	CRC                   // CRC-32 over the bytes of a string
)

// Sum describes one checksum that a file stores.
type Sum struct {
	Field     string // the JSON name of the member that stores the checksum
	Algorithm Algorithm
	// Of is the struct type that a Dump checksum covers. It is the type of one member, the document's own type, or a struct that
	// the document embeds. In the last two cases, Field is hashed as 0.
	Of reflect.Type
	// Heads are the type names with which the dump may begin, such as "*state.CPUManagerCheckpoint". A Dump checksum has between
	// one and MaxHeads, and is computed once for each.
	Heads []string
	// Member is the JSON name of the string that a Text or CRC checksum covers.
	Member string
}

// Leaf describes a type that decodes itself from a JSON string without escapes, such as a cpuset or a quantity.
type Leaf struct {
	// Valid reports whether text decodes. It may return false in case of doubt, which only makes the scanner refuse the file.
	Valid func(text []byte) bool
	// Dump decodes text and appends the dump of the value to dst, without its type name. It returns false if it cannot. Dump is
	// nil for a type that never occurs in a dump.
	Dump func(dst, text []byte) ([]byte, bool)
	// Few is set if a file has only a few distinct values of the type. The scanner then caches their dumps.
	Few bool
}

// Plan tells a [Scanner] how to compute the checksums of files in one format. It is safe for concurrent use.
type Plan struct {
	doc           Document
	withoutTables *program
	withTables    func() *program // compiles the faster program with lookup tables, on its first call
	bytesSeen     atomic.Int64    // the bytes scanned so far; counted only up to tablesThreshold
}

// program is a compiled document.
type program struct {
	members           []member
	oneTypeNamePerSum bool   // no Sum has two Heads, so only the first of the two running sums is needed
	lastName          string // the name of the last member, which stores a checksum
}

// tablesThreshold is how many bytes a plan scans before it builds its lookup tables. Building them takes as long as hashing
// a tenth of that without tables.
const tablesThreshold = 64 << 10

// Compile returns a plan with which a [Scanner] computes the checksums of files in the format doc. Some Go types are
// not supported, such as interfaces and most types that decode themselves. The plan refuses a file that has a value of
// such a type. Compile returns an error if the plan would refuse every file.
func Compile(doc Document) (*Plan, error) {
	// Lookup tables make a scan faster, but take time to build. They are built only once the plan has seen enough bytes.
	const noTables, buildTables = false, true
	withoutTables, err := compile(doc, noTables)
	if err != nil {
		return nil, err
	}
	withTables := sync.OnceValue(func() *program {
		p, _ := compile(doc, buildTables) // cannot fail, since it has succeeded without tables
		return p
	})
	return &Plan{doc: doc, withoutTables: withoutTables, withTables: withTables}, nil
}

// program returns the program with which to scan the next n bytes. It returns the one without lookup tables until the
// plan has seen enough bytes to make building the tables worthwhile.
func (p *Plan) program(n int) *program {
	// Load comes first, so that concurrent scans stop writing to the counter once it has reached the threshold.
	if p.bytesSeen.Load() < tablesThreshold && p.bytesSeen.Add(int64(n)) < tablesThreshold {
		return p.withoutTables
	}
	return p.withTables()
}

// noSum stands in place of the index of a checksum in Document.Sums.
const noSum = -1

// member describes one member of the file's outermost object, and its part in each checksum. The fields whose names end in
// Sum are indexes in Document.Sums, or noSum.
type member struct {
	name     string   // the name as it stands in the file, with quotes and colon
	optional bool     // the member is tagged omitempty
	absent   fragment // hashed if the file omits the member

	beginsSum    int  // the checksum whose dump begins with this member
	endsSum      int  // the checksum whose dump ends with this member
	seed         sums // for beginsSum and coveredBySum, the hash of the type name that starts the text
	closesStruct bool // the member is the last field of the dumped struct, so a closing brace is hashed after it

	node         *node    // describes the value; nil if storesSum or coveredBySum is set
	storesSum    int      // the checksum that this member stores
	dumpedAsZero fragment // hashed in place of the stored checksum, if that checksum covers its own field
	bits         int      // the size of the Go type of the stored checksum
	coveredBySum int      // the checksum that covers this member, a string with embedded JSON
	crc          bool     // that checksum is a CRC-32
	innerTypes   []*node  // a node for each type in Document.Inner
}

// compile turns doc, the description of a file format, into a program that the scanner can run. If tables is set, it
// builds a lookup table for each constant text, which takes time once and makes every run faster. It returns an error
// for an unsupported format. For example, the last member must be a checksum.
func compile(doc Document, tables bool) (*program, error) {
	fresh := reflect.ValueOf(doc.Fresh)
	if fresh.Kind() != reflect.Pointer || fresh.Elem().Kind() != reflect.Struct || len(doc.Sums) > MaxSums {
		return nil, fmt.Errorf("fastsum: no document: %T", doc.Fresh)
	}
	c := &compiler{doc: &doc, buildTables: tables, built: map[string]fragment{}}
	p := &program{oneTypeNamePerSum: true}
	for _, s := range doc.Sums {
		if hasSecondTypeName := len(s.Heads) > 1; hasSecondTypeName {
			p.oneTypeNamePerSum = false // the scanner must compute this checksum once for each name
		}
	}
	fields, ok := membersOf(fresh.Elem().Type())
	if !ok || len(fields) == 0 {
		return nil, fmt.Errorf("fastsum: the members of %T are not what its fields say", doc.Fresh)
	}
	for _, f := range fields {
		m := member{name: `"` + f.Name + `":`, optional: f.OmitEmpty}
		m.beginsSum, m.endsSum, m.storesSum, m.coveredBySum = noSum, noSum, noSum, noSum
		if err := c.compileMember(&m, f, fresh.Elem()); err != nil {
			return nil, err
		}
		p.members = append(p.members, m)
	}
	// The scanner rules out other formats quickly by looking for a checksum at the end of the file (see endsWithNumber).
	last := p.members[len(p.members)-1]
	if last.storesSum == noSum || last.optional {
		return nil, fmt.Errorf("fastsum: the last member of %T is no sum", doc.Fresh)
	}
	p.lastName = last.name
	return p, nil
}
