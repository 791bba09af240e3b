// Package statefile reads and writes the file of a checkpoint.State, and verifies its checksums.
// That needs no Go type of the value. docs/state.md describes the formats.
//
// The "old program" is a release of the same program from before it used a checkpoint.State. It reads and writes the file after a
// rollback.
package statefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
)

// A Format says how the versions and their checksums are arranged in a file.
type Format int

// The formats.
const (
	Foreign Format = iota // no checkpoint.State wrote the file, although it may have members that are named like versions
	State1                // the format of earlier builds, which is only read: {"ckpt":{…,"versions":[…],"seal":…}}
	State2                // the format that is written: {"checksum":1,"checksums":[1,2],"v1":{…},"v2":{…}}
)

// A File is the result of [Parse]: the parts that were found in a file, and the damage to them.
type File struct {
	Format   Format
	Versions []Version // the versions of the last write, including damaged ones
	Stale    []Version // the versions of earlier writes, which only a State1 file keeps
	Export   *Export   // describes the JSON members that were written for the old program; nil if there are none
	Guards   []string  // the names of the JSON members that make the old program fail
	Others   []string  // the names of the JSON members that a State does not write
	Damaged  bool      // a version of the last write is missing or not intact
	Fault    error     // the syntax error, or why a State's file has no intact version
	// Legacy is a JSON object with the members that a State1 file has for the old program. It is nil unless those members have
	// changed since the State wrote them.
	Legacy []byte
	// Superseded is what a State wrote, if the old program has rewritten the file since and has kept the State's members.
	Superseded *File

	text       []byte      // the whole file
	header     []byte      // see headerOf; nil for a State1 file
	legacyPart *legacyPart // what the envelope of a State1 file says about Legacy
}

// A Version is one copy of the stored value, in one version of its schema. A file can have several, such as v1 and v2, so
// that an older release of the program can still read it.
type Version struct {
	Name   string // such as "v2"
	JSON   []byte // the encoded value
	Intact bool   // JSON matches its checksum

	sha256 string // the digest that the envelope of a State1 file has for it
}

// Version returns the version of that name, or the zero Version.
func (f File) Version(name string) Version {
	if i := slices.IndexFunc(f.Versions, func(v Version) bool { return v.Name == name }); i >= 0 {
		return f.Versions[i]
	}
	return Version{}
}

// Names returns the names of f.Versions.
func (f File) Names() (names []string) {
	for _, v := range f.Versions {
		names = append(names, v.Name)
	}
	return names
}

// Intact returns the names of those of f.Versions whose checksum matches.
func (f File) Intact() (names []string) {
	for _, v := range f.Versions {
		if v.Intact {
			names = append(names, v.Name)
		}
	}
	return names
}

// Parse reads any text, and reports damage in the result. selfChecked names the versions whose JSON has its own checksum member
// (see migrate.Version.Checksummed). In a State2 file, such a version is intact if its own checksum matches, or if one of the
// file's checksums does.
func Parse(text []byte, selfChecked ...string) File {
	members := membersOf(text)
	var f File
	if isState1(text, members) {
		f = parseState1(members)
	} else {
		header := headerOf(text, members) // before parseState2 deletes members
		f = parseState2(text, members, selfChecked)
		f.header = header
		if f.Superseded != nil {
			f.Superseded.text, f.Superseded.header = text, header
		}
	}
	f.text = text
	if members == nil {
		if fault := jsonfault.Find(text); fault != nil {
			f.Fault = fmt.Errorf("invalid JSON at byte %d: %w", fault.Offset, fault.Err)
		}
	}
	if f.Fault == nil && f.Format != Foreign && len(f.Intact()) == 0 {
		f.Fault = errors.New("no checksum matches a version")
	}
	return f
}

// isState1 reports whether text is in the State1 format, even if it is damaged. members are its JSON members, or nil if it is not a
// JSON object.
//
// That format keeps all versions in one member, the envelope. If the envelope is too damaged to decode, the text is searched for
// its typical field names. That search is skipped for a text that begins like a State2 file, whose data could have such names too.
func isState1(text []byte, members object) bool {
	if hasEnvelope(members) {
		return true
	}
	startsLikeState2 := state2Start.Match(text)
	return !startsLikeState2 && envelopeSigns.Match(text)
}

// Check returns an error for the first sign that the file has changed since a checkpoint.State wrote it, or nil if there is none.
// It is stricter than a State, which can still read a damaged file if the rest of the file proves the value.
func (f File) Check() error {
	if f.Fault != nil {
		return f.Fault
	}
	for _, v := range slices.Concat(f.Versions, f.Stale) {
		if !v.Intact {
			return fmt.Errorf("the checksum of %s does not match", v.Name)
		}
	}
	if f.Damaged {
		return errors.New("one of the checksums does not match any version")
	}
	if f.Export != nil && !f.Export.Intact {
		return errors.New("the checksum of the exported members does not match")
	}
	if f.Legacy != nil {
		// The members for the old program have changed. That is fine if the old program has rewritten them with a valid checksum.
		// The legacy part is laid out like a State2 file, as in {"checksum":1,"v1":{…}}, so it is verified in the same way.
		if splitMembers(membersOf(f.Legacy), nil).Damaged {
			return errors.New("the legacy part has changed")
		}
	} else if len(f.Others) > 0 { // not checked with a legacy part, because f.Others then includes the members of that part
		return errors.New("the file has a JSON member that a State did not write")
	}
	return nil
}

// An object has the members of a JSON object by name. Their values are not decoded.
type object map[string]json.RawMessage

// membersOf returns the members of a JSON object, or nil if text is not a JSON object.
func membersOf(text []byte) (members object) {
	if json.Unmarshal(text, &members) != nil {
		return nil
	}
	return members
}

// compact returns JSON without its indentation, so that a file that was only reformatted still matches its checksums. It returns
// malformed JSON unchanged.
func compact(text []byte) []byte {
	var b bytes.Buffer
	if json.Compact(&b, text) != nil {
		return text
	}
	return b.Bytes()
}
