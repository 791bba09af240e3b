package statefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/state/chain"
)

// After its versions, a State2 file can have members for the old program. They are either an export, which that program reads, or
// guards, which make it fail.

// exportMember is the name of the JSON member that stores an [Export].
const exportMember = "exported"

// guardValue can be decoded into no Go type except an interface. A string, number, map or struct does not accept a list, and no
// typed list accepts both elements.
const guardValue = `["moved by a newer release",0]`

// An Export describes the JSON members that a file has for the old program.
type Export struct {
	Members  []string          `json:"members"`  // their names, sorted
	Checksum checksum.Checksum `json:"checksum"` // covers a compact JSON object with only these members
	Intact   bool              `json:"-"`        // the members in the file match Checksum
	Object   []byte            `json:"-"`        // a compact JSON object with those of the members that the file has
}

// EncodeWithExport returns the State2 file of docs, which are given newest first, in a form that also survives a rollback to the
// old program. oldFile is the JSON object that the old program would have written. Its members are added to the file, so that the
// old program can still read them.
//
// A further member, "exported", has the names of those members and their checksum. EncodeWithExport fails if one of the names is
// also needed by the State. The name "checksum" is allowed: the State then leaves out its own member of that name.
func EncodeWithExport(docs []chain.Document, oldFile []byte) ([]byte, error) {
	members := membersOf(oldFile)
	if members == nil {
		return nil, errors.New("the result is not a JSON object")
	}
	withSumMember := true
	for _, name := range sorted.Keys(members) {
		folded := strings.ToLower(name) // as encoding/json matches names
		switch {
		case slices.ContainsFunc(docs, func(d chain.Document) bool { return d.Version == folded }):
			return nil, fmt.Errorf("member %q is also a version of the State; leave the member out of Export if the old program can read that version; "+
				"give the version another name only if no State has written it to a file yet", name)
		case folded == sumMember:
			withSumMember = false // the old program needs the name "checksum" for itself, and the State can do without it
		case isReserved(folded):
			return nil, fmt.Errorf("the member name %q is reserved for the State", name)
		}
	}
	return encodeState2(docs, withSumMember, encodeExport(members)), nil
}

// encodeExport returns the text of the member "exported" and of the members that it describes, each with a comma before it.
func encodeExport(members object) []byte {
	oldObject := members.canonical()
	export, _ := json.Marshal(Export{Members: sorted.Keys(members), Checksum: checksum.New(oldObject)}) // strings and a number cannot fail
	return appendMembers(fmt.Appendf(nil, `,"%s":%s`, exportMember, export), oldObject)
}

// appendMembers appends a comma and the members of the compact JSON object to text, without the object's braces. It appends
// nothing for an empty object.
func appendMembers(text, compactObject []byte) []byte {
	members := compactObject[1 : len(compactObject)-1]
	if len(members) == 0 {
		return text
	}
	text = append(text, ',')
	return append(text, members...)
}

// EncodeWithGuards returns the State2 file of docs, which are given newest first, with guards against a rollback. names are the JSON
// members that the old program reads. Each gets a guard, a value that the old program cannot decode. That program then refuses the
// file instead of reading it as empty. Names that the State2 format needs for itself get no guard.
func EncodeWithGuards(docs []chain.Document, names []string) []byte {
	guards := object{}
	for _, name := range names {
		folded := strings.ToLower(name)
		if !isReserved(folded) && !chain.IsName(folded) {
			guards[name] = json.RawMessage(guardValue)
		}
	}
	const withSumMember = true
	return encodeState2(docs, withSumMember, appendMembers(nil, guards.canonical()))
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

// takeExport removes the export from members, and returns its description. If there is no valid export, it removes nothing and
// returns nil.
//
// An export is a copy of the data for the old program. The JSON member "exported" describes it: it has the names under which
// the copy is stored, and their checksum. That description is removed too.
func takeExport(members object) *Export {
	var export Export
	// An unrelated object named "exported" can decode without an error too, but it leaves Checksum at 0.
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
	export.Object = exported.canonical()
	export.Intact = checksum.New(export.Object) == export.Checksum
	return &export
}

// salvageExport returns the export of a file that is not valid JSON, or nil. The export is at the end of the file, so damage before it
// leaves it readable.
func salvageExport(text []byte) *Export {
	at := bytes.LastIndex(text, []byte(`"`+exportMember+`":{"members":`))
	if at < 0 {
		return nil
	}
	return takeExport(membersOf(slices.Concat([]byte("{"), text[at:])))
}

// takeGuards removes the guards from members, and returns their names, sorted. See [EncodeWithGuards].
func takeGuards(members object) (names []string) {
	for name, value := range members {
		isList := bytes.HasPrefix(value, []byte("[")) // checked first, so that large objects need not be compacted
		if isList && string(compact(value)) == guardValue {
			names = append(names, name)
			delete(members, name)
		}
	}
	slices.Sort(names)
	return names
}

var exportStart = regexp.MustCompile(`"` + exportMember + `":\s*\{\s*"members":`)

// exportPrecedesVersions is like rewrittenByOldProgram, for a text that is not valid JSON. f has the versions that were salvaged.
func exportPrecedesVersions(text []byte, f File) bool {
	at := exportStart.FindIndex(text)
	intact := f.Intact()
	return at != nil && len(intact) > 0 && !slices.ContainsFunc(intact, func(name string) bool {
		return bytes.Contains(text[:at[0]], f.Version(name).JSON)
	})
}

// rewrittenByOldProgram reports whether the old program has rewritten a file that has an export for it. f is what was parsed from
// text. Such a file fails its checks, and must be told from a damaged one.
//
// The sign is the order of the members. A State writes its versions between the members "checksums" and "exported". An old program
// that keeps unknown members in a map sorts them, which moves the versions to the end. Damage does not reorder members.
func rewrittenByOldProgram(text []byte, f File) bool {
	untouched := f.Export.Intact && !f.Damaged && len(f.Others) == 0
	if untouched || len(f.Versions) == 0 {
		return false
	}
	previous := nameBefore(text, exportMember)
	if previous == sumsMember {
		return true
	}
	versionsHaveMoved := nameBefore(text, f.Versions[0].Name) != sumsMember // otherwise previous is a version with a damaged name
	return versionsHaveMoved && sumsMember < previous && previous < exportMember
}

// nameBefore returns the name of the member that precedes the named one in a JSON object, or "" if there is none.
func nameBefore(text []byte, name string) (previous string) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	_, _ = decoder.Token() // the opening brace
	for {
		token, _ := decoder.Token()
		current, isName := token.(string)
		if !isName || decoder.Decode(new(json.RawMessage)) != nil {
			return ""
		}
		if current == name {
			return previous
		}
		previous = current
	}
}

// OldMembers returns a JSON object with the exported members and f.Others, which the old program may have added. f.Export must not be
// nil.
func (f File) OldMembers() []byte {
	members, all := membersOf(f.Export.Object), membersOf(f.text)
	for _, name := range f.Others {
		members[name] = all[name]
	}
	return members.canonical()
}

// AlmostExports reports whether the file ends with the export of oldFile, in which one byte may be damaged.
func (f File) AlmostExports(oldFile []byte) bool {
	members := membersOf(oldFile)
	if members == nil {
		return false
	}
	end := string(encodeExport(members)) + "}"
	return len(end) <= len(f.text) && differsInOneByteAtMost(f.text[len(f.text)-len(end):], end)
}
