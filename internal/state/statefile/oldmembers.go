package statefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/state/chain"
	"github.com/kubeckpt/ckpt/internal/state/roundtrip"
)

// After its versions, a State2 file can have members for the old program, the release that had no
// State yet. They are either an export, which that program reads, or guards, which make it fail.

// exportMember lists the members of the export, and has their checksum.
const exportMember = "exported"

// guardValue can be decoded into no Go type except an interface. A string, number, map or struct does not accept a list, and no
// typed list accepts both elements.
const guardValue = `["moved by a newer release",0]`

// An Export is the part of a file that the old program reads.
type Export struct {
	Members  []string          `json:"members"`
	Checksum checksum.Checksum `json:"checksum"`
	Intact   bool              `json:"-"`
}

// EncodeWithExport returns the State2 file of docs, which are given newest first, and adds the members of the JSON object oldFile.
// The old program (the release that had no State yet) can then still read the file. A further member, "exported", has their names
// and their checksum. It fails if oldFile has a member name that the State needs.
func EncodeWithExport(docs []chain.Document, oldFile []byte) ([]byte, error) {
	members := membersOf(oldFile)
	if members == nil {
		return nil, errors.New("the result is not a JSON object")
	}
	names, hasChecksum := sorted.Keys(members), false
	for _, name := range names {
		folded := strings.ToLower(name) // as encoding/json matches names
		switch {
		case slices.ContainsFunc(docs, func(d chain.Document) bool { return d.Version == folded }):
			return nil, fmt.Errorf("member %q is also a version of the State; give that version another name", name)
		case folded == sumMember:
			hasChecksum = true
		case isReserved(folded):
			return nil, fmt.Errorf("the member name %q is reserved for the State", name)
		}
	}
	text := members.canonical()
	header, err := json.Marshal(Export{Members: names, Checksum: checksum.New(text)})
	if err != nil {
		return nil, err
	}
	tail := fmt.Appendf(nil, `,"%s":%s`, exportMember, header)
	if len(names) > 0 {
		tail = append(append(tail, ','), text[1:len(text)-1]...)
	}
	return encodeState2(docs, !hasChecksum, tail), nil
}

// EncodeWithGuards returns the State2 file of docs, which are given newest first, and adds a guard under each of the names. A
// guard is a JSON member with a value that the old program (the release that had no State yet) cannot decode, so that this program
// fails on the file. Names that a State uses itself get no guard.
func EncodeWithGuards(docs []chain.Document, names []string) []byte {
	guards := object{}
	for _, name := range names {
		folded := strings.ToLower(name)
		if !isReserved(folded) && !chain.IsName(folded) {
			guards[name] = json.RawMessage(guardValue)
		}
	}
	if len(guards) == 0 {
		return Encode(docs)
	}
	tail := guards.canonical()
	tail[0] = ',' // replaces the opening brace; the closing one is cut off below
	const withSumMember = true
	return encodeState2(docs, withSumMember, tail[:len(tail)-1])
}

// isReserved reports whether the file formats use a member of this lower-case name for their own data.
func isReserved(name string) bool {
	return slices.Contains([]string{sumMember, sumsMember, exportMember, EnvelopeMember}, name)
}

// canonical returns the compact text of an object with sorted members.
func (o object) canonical() []byte {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(o) // the values are valid JSON
	return bytes.TrimSpace(b.Bytes())
}

// takeExport removes the export from members, and returns its description, or nil if there is none. The export is the members that
// were written for the old program, and the member "exported" that lists them. Intact is set if they match their checksum.
func takeExport(members object) *Export {
	var export Export
	if json.Unmarshal(members[exportMember], &export) != nil || export.Checksum == 0 {
		return nil
	}
	delete(members, exportMember)
	exported := object{}
	for _, name := range export.Members {
		if value, ok := members[name]; ok {
			exported[name] = value
			delete(members, name)
		}
	}
	export.Intact = checksum.New(exported.canonical()) == export.Checksum
	return &export
}

// takeGuards removes the guards from members, and returns their names in order. A guard is a member that exists only to make the
// old program fail on the file.
func takeGuards(members object) (names []string) {
	for name, value := range members {
		if bytes.HasPrefix(value, []byte("[")) && string(compact(value)) == guardValue {
			names = append(names, name)
			delete(members, name)
		}
	}
	slices.Sort(names)
	return names
}

// rewrittenByOldProgram distinguishes a file that the old program has rewritten from a damaged one. Most old programs drop the
// members that they do not know. A program that keeps them in a map writes them in sorted order, which moves the versions after the
// member "exported". Damage does not do that.
func rewrittenByOldProgram(text []byte, f File) bool {
	untouched := f.Export.Intact && !f.Damaged && len(f.Others) == 0
	if untouched || len(f.Versions) == 0 {
		return false
	}
	export, _ := roundtrip.MemberSpan(text, exportMember)
	version, _ := roundtrip.MemberSpan(text, f.Versions[0].Name)
	return export < version
}
