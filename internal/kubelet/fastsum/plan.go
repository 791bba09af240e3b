package fastsum

import (
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/kubeckpt/ckpt/checksum"
)

// Document is what a plan is compiled from: one format of a file.
type Document struct {
	// Fresh is what a file is decoded into, a pointer to a struct. It holds
	// what an absent member leaves.
	Fresh any
	Names checksum.Names
	// Sums, at most MaxSums of them.
	Sums []Sum
	// Inner lists the types of the document within a summed string, newest
	// first: releases write more or fewer members into it.
	Inner []reflect.Type
	// Leaves are types that decode themselves from a JSON string.
	Leaves map[reflect.Type]Leaf
	// Transparent types decode themselves, but as their fields and tags say.
	Transparent map[reflect.Type]bool
	// Weigh, if set, is given every string and key that holds a comma or a plus
	// sign, or begins and ends with a digit and has no letter. If what it returns comes to more
	// than MaxWeight, the document is refused.
	Weigh     func(text []byte) int
	MaxWeight int
}

const (
	MaxSums  = 2 // that a document may store
	MaxHeads = 2 // of one sum
)

// Algorithm is how a sum is computed.
type Algorithm int

const (
	Dump Algorithm = iota // FNV-1a over the dump of a struct
	Text                  // FNV-1a over the dump of a string
	CRC                   // CRC-32 over the bytes of a string
)

// Sum is one sum that a document stores.
type Sum struct {
	Field     string // JSON name of the number
	Algorithm Algorithm
	// Of is the struct that is dumped: the document's own type or an embedded
	// one, by pointer, in which Field counts as 0; or the type of a member.
	Of reflect.Type
	// Heads are one to MaxHeads printed types that the dump may begin with.
	Heads []string
	// Member is the JSON name of the string, unless a dump is summed.
	Member string
}

// Leaf is a type whose JSON is a string without escapes.
type Leaf struct {
	// Valid reports whether text decodes. It may say no out of caution.
	Valid func(text []byte) bool
	// Dump appends the dump of the value, without its type; nil: the type never
	// occurs in a dump.
	Dump func(dst, text []byte) ([]byte, bool)
	// Few: the same texts come again and again, so their dumps are kept.
	Few bool
}

// Plan sums documents of one format. It is safe for concurrent use.
type Plan struct {
	doc           Document
	withoutTables *program
	withTables    func() *program // with tables
	bytesSeen     atomic.Int64    // bytes, until they have earned the tables
}

// program is a compiled document.
type program struct {
	members    []member
	onlyOneSum bool   // no checksum has a second type name, so only the first of the two running sums is needed
	lastName   string // name of the last member, which is a sum
}

// tablesThreshold is how many bytes a plan sums before it builds its tables: to build
// them takes as long as to sum a tenth of that byte by byte.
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

// member is one member of the outermost object.
type member struct {
	name     string // with quotes and colon
	optional bool
	absent   fragment // what is summed where an optional member is not there

	beginsSum    int // the checksum whose dump begins here, or noSum
	endsSum      int // the dump that ends here
	seed         sums
	closesStruct bool // the dump ends in a brace that is not the member's own

	node         *node    // summed in the dump
	storesSum    int      // the sum whose number this is
	dumpedAsZero fragment // for which the dump has this
	bits         int      // of the number
	coveredBySum int      // the sum over this string
	crc          bool
	innerTypes   []*node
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
	p := &program{onlyOneSum: true}
	for _, s := range doc.Sums {
		if hasSecondTypeName := len(s.Heads) > 1; hasSecondTypeName {
			p.onlyOneSum = false // the scanner must compute this checksum once for each name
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
	last := p.members[len(p.members)-1]
	if last.storesSum == noSum || last.optional {
		return nil, fmt.Errorf("fastsum: the last member of %T is no sum", doc.Fresh)
	}
	p.lastName = last.name
	return p, nil
}
