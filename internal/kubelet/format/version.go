package format

import (
	"hash/fnv"
	"io"
	"reflect"
	"slices"
	"sync"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/fastsum"
	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// Document is a file decoded as one version: a pointer to a struct with the
// members of the JSON.
type Document[S any] interface {
	// Content returns the state that the document contains.
	Content() *S
	// Write fills the document from content. It ignores data that this version cannot store.
	Write(content *S) error
}

// InString is a Document that has its content as JSON in a string.
type InString[S any] interface {
	Document[S]
	// Inner returns the string, and what it is decoded into.
	Inner() (text *string, into any)
}

// Halves is a Document that contains the state twice: as the members of an older version, for older kubelets, and
// as JSON in a string, for newer ones.
type Halves[S any] interface {
	InString[S]
	// Legacy returns the embedded document of the older version.
	Legacy() Document[S]
}

// Dumper is a Document for which some kubelets compute the checksum over a special dump. Sum.Own is the type name
// of that dump.
type Dumper interface{ OwnDump() (string, error) }

// Rewritten is a Document whose JSON can come from several different Go values, which have different checksums. A
// kubelet that wrote one of the others cannot read its own file.
type Rewritten interface {
	// Others yields those other values, each with a description of the difference.
	Others(yield func(document any, why string) bool)
}

// Sure is a Document that can recognise its own version for certain, even if it is only partly decoded.
type Sure interface{ Sure() bool }

// Tagged is a Document that names its version in the file.
type Tagged interface {
	// Foreign returns the kubelet's error if the file names another version, and otherwise nil.
	Foreign() error
}

// Types describes the Go types of a kind's documents: how kubelets print their names, and how types with custom
// JSON methods are written. The fields that describe a single document are left unset.
type Types = fastsum.Document

// About describes a version for people.
type About struct {
	Name   string // "v2"
	Title  string // one line
	Shape  string // an outline of the JSON, in which words in capitals are placeholders
	Source string // the Kubernetes source code that defines the version
	Tag    string // the value of the member "version", if the file has one
}

// Sum is a stored checksum and what it covers.
type Sum struct {
	Field string // the JSON name of the member that stores the checksum
	// Member is the string or struct that the checksum covers. If it is empty, the checksum covers the whole
	// document.
	Member string
	CRC    bool // the checksum is the CRC-32 of a string, and not the FNV-1a of a dump
	// Names are the Go type names that kubelets print at the start of the dump. The first is used for writing. A
	// checksum over a string has none.
	Names []string
	Own   string // the type name of a Dumper's special dump, if there is one
}

// The positions of the checksums in Version.Sums.
const (
	decidingSum   = 0 // the checksum that the newest kubelet checks
	legacyHalfSum = 1 // the checksum of the copy for older kubelets, in a file that contains the state twice
)

// Version is one on-disk version.
type Version[S any] struct {
	About
	// New returns an empty document with the same maps as the kubelet's constructor makes. That matters because
	// nil and empty maps have different checksums.
	New func() Document[S]
	// Sums describes the stored checksums, at the indexes decidingSum and legacyHalfSum.
	Sums []Sum
	// Prefilled is set if New stores a valid checksum. A file with neither data nor checksum is then accepted as
	// empty.
	Prefilled bool

	types           *Types
	typ             reflect.Type         // the struct that New makes
	selfIdentifying bool                 // a file's members can prove that it is of this version; see reading.isCertain
	tagged          bool                 // the document implements Tagged
	legacyVersion   *Version[S]          // the version of the legacy half, or nil
	olderVariants   []*Version[S]        // this version in earlier releases, whose embedded JSON has fewer fields
	plan            func() *fastsum.Plan // calls compile once

	// The kubelet's prefixes for an error in the file, and for an error in its embedded JSON.
	fileErrorPrefix, innerErrorPrefix string
}

// Plain returns a version whose state is stored directly in the file's JSON, with one checksum. newDocument makes the
// empty struct that the file is decoded into.
func Plain[S any](about About, types *Types, sum Sum, newDocument func() Document[S]) *Version[S] {
	v := &Version[S]{About: about, New: newDocument, Sums: []Sum{sum}, types: types}
	return v.initialized()
}

// Within returns a version whose content is JSON embedded in a string. The kubelet decodes that string after it has
// checked the checksum. errorPrefix is the prefix of the kubelet's error if the string does not decode. older lists the
// variants of this version in earlier releases, which know fewer members.
func Within[S any](
	about About, types *Types, sum Sum, errorPrefix string, newDocument func() InString[S], older ...*Version[S],
) *Version[S] {
	v := &Version[S]{About: about, Sums: []Sum{sum}, types: types, innerErrorPrefix: errorPrefix, olderVariants: older}
	v.New = func() Document[S] { return newDocument() }
	return v.initialized()
}

// InHalves returns a version that stores the state twice: as the members of the version legacy, for older kubelets, and
// as JSON in the string "data", for newer ones. Each copy has its own checksum. manager is the owner's name in the
// kubelet's errors, such as "cpu manager".
func InHalves[S any](about About, legacy *Version[S], manager string, newDocument func() Halves[S]) *Version[S] {
	// The checksum of the older copy is always computed with the type name that is used for writing, which is the first
	// of Names. The other names, including the special one in Own, are therefore dropped.
	olderSum := legacy.Sums[decidingSum]
	olderSum.Names, olderSum.Own = olderSum.Names[:1], ""
	failure := "failed to deserialize " + manager + " checkpoint"
	v := &Version[S]{
		About:            about,
		New:              func() Document[S] { return newDocument() },
		Sums:             []Sum{{Field: "dataChecksum", Member: "data"}, olderSum},
		types:            legacy.types,
		legacyVersion:    legacy,
		fileErrorPrefix:  failure + ": ",
		innerErrorPrefix: failure + " data: ",
	}
	return v.initialized()
}

// storesStateTwice reports whether a file of version v contains a second copy of the state, for older kubelets.
func (v *Version[S]) storesStateTwice() bool { return v.legacyVersion != nil }

// initialized sets the fields of v that follow from its document type, and returns v.
func (v *Version[S]) initialized() *Version[S] {
	empty := v.New()
	v.typ = reflect.TypeOf(empty).Elem()
	v.Prefilled = v.storedChecksum(decidingSum, empty) != 0
	_, v.tagged = empty.(Tagged)
	_, recognisesItself := empty.(Sure)
	v.selfIdentifying = recognisesItself || v.storesStateTwice()
	v.plan = sync.OnceValue(v.compile)
	return v
}

// compile builds the plan with which package fastsum computes the checksums of a file of this version, without decoding
// the file.
func (v *Version[S]) compile() *fastsum.Plan {
	description := *v.types
	description.Fresh = v.New()      // an empty document
	_, description.Inner = v.Types() // the Go types that the embedded JSON may have
	for i := range v.Sums {
		description.Sums = append(description.Sums, v.describeSum(i))
	}
	plan, err := fastsum.Compile(description)
	if err != nil {
		panic(v.Name + ": " + err.Error()) // a mistake in the description, which any test finds
	}
	return plan
}

// describeSum tells package fastsum how the i-th checksum of v is computed: with which algorithm, over which Go type,
// and with which type names at the start of the hashed text.
func (v *Version[S]) describeSum(i int) fastsum.Sum {
	s := v.Sums[i]
	describe := func(algorithm fastsum.Algorithm, of reflect.Type, typePrefix string) fastsum.Sum {
		sum := fastsum.Sum{Field: s.Field, Member: s.Member, Algorithm: algorithm, Of: of}
		for _, name := range s.Names {
			sum.Heads = append(sum.Heads, typePrefix+name)
		}
		return sum
	}
	// The kubelet prints a whole document through a pointer, and a member that is a struct as a value.
	const asPointer, asValue = "*", ""
	if i == legacyHalfSum {
		return describe(fastsum.Dump, v.legacyVersion.typ, asPointer)
	}
	if s.Member == "" {
		return describe(fastsum.Dump, v.typ, asPointer)
	}
	switch memberType := jsonfields.Find(v.typ, s.Member).Type; {
	case s.CRC:
		return describe(fastsum.CRC, v.typ, asPointer)
	case memberType.Kind() == reflect.String:
		return describe(fastsum.Text, v.typ, asPointer)
	default: // the member is a struct
		return describe(fastsum.Dump, memberType, asValue)
	}
}

// Scan reports whether blob is spelled exactly as a kubelet writes version v. If so, s.Sums has its stored and computed
// checksums. This is much faster than decoding.
func (v *Version[S]) Scan(s *fastsum.Scanner, blob []byte) bool { return s.Run(v.plan(), blob) }

// field returns the struct field of doc that has the given JSON name.
func (v *Version[S]) field(doc Document[S], name string) reflect.Value {
	return reflect.ValueOf(doc).Elem().FieldByIndex(jsonfields.Find(v.typ, name).Index)
}

// storedChecksum returns the i-th checksum that doc stores.
func (v *Version[S]) storedChecksum(i int, doc Document[S]) uint64 {
	return v.field(doc, v.Sums[i].Field).Uint()
}

// Covers returns the value over which the i-th checksum of doc is computed. That is either one member of doc, or a copy
// of the whole document with its checksum set to 0. Only a file that contains the state twice has a second checksum (i is
// 1), which covers the copy for older kubelets.
func (v *Version[S]) Covers(i int, doc Document[S]) any {
	if i != decidingSum {
		return v.legacyVersion.Covers(decidingSum, doc.(Halves[S]).Legacy())
	}
	if s := v.Sums[decidingSum]; s.Member != "" {
		return v.field(doc, s.Member).Interface()
	}
	shallowCopy := reflect.New(v.typ)
	shallowCopy.Elem().Set(reflect.ValueOf(doc).Elem())
	withoutChecksum := shallowCopy.Interface().(Document[S])
	v.field(withoutChecksum, v.Sums[decidingSum].Field).SetZero()
	return withoutChecksum
}

// A Text is the text that a checksum covers, for one Go type name.
type Text struct {
	Field, TypeName, Text string // Field is the JSON name of the member that stores the checksum
	Sum, Stored           uint64 // the checksum of Text, and the checksum in the file
}

// hashedText returns the text that the i-th checksum of doc covers with the given Go type name.
func (v *Version[S]) hashedText(i int, doc Document[S], name string) (t Text, err error) {
	s := &v.Sums[i]
	t = Text{Field: s.Field, TypeName: name, Stored: v.storedChecksum(i, doc)}
	switch covers := v.Covers(i, doc); {
	case s.coversPlainDump(name):
		t.Text, err = checksum.Dump(covers, v.dumpNames(covers, name))
	case s.CRC:
		t.Text = covers.(string)
	default: // with this type name, kubelets hash a text that only the document can build
		t.Text, err = doc.(Dumper).OwnDump()
	}
	t.Sum = s.hash(t.Text)
	return t, err
}

// computeSum computes the i-th checksum of doc with the given Go type name. It avoids building the hashed text, which can
// be many times as large as the file.
func (v *Version[S]) computeSum(i int, doc Document[S], name string) (uint64, error) {
	if !v.Sums[i].coversPlainDump(name) {
		t, err := v.hashedText(i, doc, name)
		return t.Sum, err
	}
	covers := v.Covers(i, doc)
	sum, err := checksum.Sum(covers, v.dumpNames(covers, name))
	return uint64(sum), err
}

func (s *Sum) coversPlainDump(typeName string) bool {
	return !s.CRC && (s.Own == "" || typeName != s.Own)
}

// dumpNames returns the names with which the kubelet prints our Go types when it hashes the value covers. The type of
// covers itself gets the given name.
func (v *Version[S]) dumpNames(covers any, name string) checksum.Names {
	t := reflect.TypeOf(covers)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return checksum.Merge(v.types.Names, checksum.Names{t: name})
}

// seal computes the checksums of doc and stores them in it.
func (v *Version[S]) seal(doc Document[S]) error {
	for i := range v.Sums {
		sum, err := v.computeSum(i, doc, v.Sums[i].AllNames()[0]) // the first Go type name is the one used for writing
		if err != nil {
			return err
		}
		v.field(doc, v.Sums[i].Field).SetUint(sum)
	}
	return nil
}

// Algorithm returns the name of the checksum's algorithm, as ckpt prints it.
func (s *Sum) Algorithm() string {
	if s.CRC {
		return "crc32-ieee"
	}
	return "fnv32a-dump"
}

// hash returns the checksum of a text.
func (s *Sum) hash(text string) uint64 {
	if s.CRC {
		return uint64(checksum.CRC32([]byte(text)))
	}
	h := fnv.New32a()
	io.WriteString(h, text)
	return uint64(h.Sum32())
}

// AllNames returns every Go type name that some kubelet computes the checksum with. The name is part of the hashed
// text.
func (s *Sum) AllNames() []string {
	if s.Own != "" {
		return append(slices.Clip(s.Names), s.Own)
	}
	return orTextName(s.Names)
}

// orTextName returns names, the Go type names with which a checksum is computed. A checksum over a string declares no
// names, so for nil it returns the single name "string".
func orTextName(names []string) []string {
	if names == nil {
		return textNames
	}
	return names
}

var textNames = []string{"string"}
