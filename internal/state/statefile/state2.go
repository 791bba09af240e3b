package statefile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/state/chain"
)

// The members of a file that are not versions.
const (
	sumMember  = "checksum"  // the checksum of the oldest version, for programs that use the kubelet's package
	sumsMember = "checksums" // the checksums of all versions; only a State writes this member
)

// parseState2 reads a text that is not a State1 file. members are its JSON members, or nil if it is not a JSON object. selfChecked
// names the versions that have a checksum within their own JSON.
//
// If no version is intact, it tries again without indentation, and then searches the raw text for versions. The result is Foreign
// unless the text shows that a State wrote it.
func parseState2(text []byte, members object, selfChecked []string) File {
	f := splitMembers(members, selfChecked)
	if len(f.Intact()) == 0 {
		f = splitMembers(membersOf(compact(text)), selfChecked)
	}
	if f.Export != nil && rewrittenByOldProgram(text, f) {
		return File{Others: f.Export.Members} // the versions are out of date, so this is the old program's file
	}
	if len(f.Intact()) == 0 {
		if salvaged := salvage(text); len(salvaged.Intact()) > 0 {
			salvaged.Export, salvaged.Guards = f.Export, f.Guards
			f = salvaged
		}
	}
	if isState2(text, members == nil, f) {
		f.Format = State2
	}
	return f
}

// splitMembers sorts the members of a State2 file into versions, members for the old program, and others. It verifies each version
// against the checksums of the file. A version that selfChecked names is also intact if the checksum within its own JSON matches.
func splitMembers(members object, selfChecked []string) File {
	export := takeExport(members)
	guards := takeGuards(members)
	// A malformed checksum is 0 and matches nothing.
	var first checksum.Checksum
	var sums []checksum.Checksum
	_ = json.Unmarshal(members[sumMember], &first)
	_ = json.Unmarshal(members[sumsMember], &sums)
	// The member "checksum" is optional if the export may use that name, or if the versions have their own checksums.
	optional := export != nil || (members[sumsMember] == nil && len(selfChecked) > 0)
	if members[sumMember] != nil || !optional {
		sums = append(sums, first)
	}
	f := verifyVersions(members, sums, selfChecked)
	f.Export, f.Guards = export, guards
	return f
}

// verifyVersions sorts the members of a file into Versions and Others, and leaves out the two checksum members. A version is
// intact if its checksum is among sums, the checksums that the file stores. A version that is named in selfChecked is also
// intact if the checksum member within its own JSON matches.
//
// The file is Damaged if a version is not intact, or if one of sums belongs to no version, which means that a version is
// missing. A checksum covers both the JSON and the name of its version, so the order of sums does not matter.
func verifyVersions(members object, sums []checksum.Checksum, selfChecked []string) File {
	var f File
	matched := map[checksum.Checksum]bool{} // for each of sums, whether a version has it
	for _, sum := range sums {
		matched[sum] = false
	}
	for _, name := range sorted.Keys(members) {
		if chain.IsName(name) {
			sum := sumOf(chain.Document{Version: name, JSON: members[name]})
			_, intact := matched[sum]
			if intact {
				matched[sum] = true
			} else if slices.Contains(selfChecked, name) {
				intact = chain.VerifyOwnChecksum(members[name]) == nil
			}
			f.Versions = append(f.Versions, Version{Name: name, JSON: members[name], Intact: intact})
			if !intact {
				f.Damaged = true
			}
		} else if name != sumMember && name != sumsMember {
			f.Others = append(f.Others, name)
		}
	}
	for _, hasVersion := range matched {
		f.Damaged = f.Damaged || !hasVersion
	}
	return f
}

const head = 64 // the checksums are within this many bytes of the start of a file

var (
	memberStart = regexp.MustCompile(`"(v[1-9][a-z0-9]*)":`)
	number      = regexp.MustCompile(`[0-9]+`)
	// state2Start is how Encode begins. Its groups are the first member, which an export may replace, and
	// the rest up to the name of a version, in which one byte may be damaged. A space stands for any indentation.
	state2Start = regexp.MustCompile(strings.ReplaceAll(`^ \{ ("checksum": \d+, )?"checksums": \[( \d+(?:, \d+)* \], "(?:.\d|v.[\d"ab]))?`, " ", `\s*`))
	signed      = regexp.MustCompile(`^\s*\{\s*"` + sumMember + `"`)
)

// salvage finds the versions in a text whose structure is damaged. One changed quotation mark or member name must not make all
// versions unreadable.
func salvage(text []byte) File {
	const most = 16 // how many members that are named like a version are tried
	sums := firstNumbers(text)
	members := object{}
	for _, at := range memberStart.FindAllSubmatchIndex(text, most) {
		name := string(text[at[2]:at[3]])
		var data json.RawMessage
		if json.NewDecoder(bytes.NewReader(text[at[1]:])).Decode(&data) != nil {
			continue
		}
		// A damaged name can be that of another version.
		if members[name] == nil || slices.Contains(sums, sumOf(chain.Document{Version: name, JSON: data})) {
			members[name] = data
		}
	}
	return verifyVersions(members, sums, nil)
}

// firstNumbers returns the 32-bit numbers near the start of a file. Encode writes the checksums there, so they are among the
// result even if the JSON is damaged. The result may have other numbers too.
func firstNumbers(text []byte) (sums []checksum.Checksum) {
	for _, digits := range number.FindAll(text[:min(head, len(text))], -1) {
		if n, err := strconv.ParseUint(string(digits), 10, 32); err == nil {
			sums = append(sums, checksum.Checksum(n))
		}
	}
	return sums
}

// isState2 reports whether a State wrote text in the State2 format, even if the text was damaged since. f is what could be read of
// it, and badSyntax is set if it is not a JSON object. Damage to one place leaves either the start of the file as it was, or a
// checksum that matches, so either is enough.
func isState2(text []byte, badSyntax bool, f File) bool {
	if f.Export != nil && f.Export.Intact {
		return true
	}
	if start := state2Start.FindSubmatch(text); start != nil {
		hasFirstSum := start[1] != nil || f.Export != nil
		hasVersion := start[2] != nil
		if badSyntax || (hasFirstSum && hasVersion) {
			return true
		}
	}
	// A program that uses the kubelet's package also writes a matching checksum, but no list of checksums. If the name of the list
	// is damaged, the list still shows, because it repeats the first checksum.
	sums, _, _ := bytes.Cut(text[:min(head, len(text))], []byte(`"v`))
	first := number.Find(sums)
	hasList := bytes.Contains(sums, []byte(`"`+sumsMember+`"`)) || (first != nil && bytes.Count(sums, first) > 1)
	return hasList && len(f.Intact()) > 0
}

// Signed reports whether a text begins with a checksum, as the files of most drivers do.
func Signed(text []byte) bool { return signed.Match(text) }

// Encode returns the State2 file of documents, which are given newest first and written oldest first.
func Encode(docs []chain.Document) []byte {
	const withSumMember = true
	return encodeState2(docs, withSumMember, nil)
}

// encodeState2 returns a State2 file: a JSON object with the list of checksums, then docs from the oldest to the newest, then
// tail. tail is the text of further members, each with a comma before it. With withSumMember, the file begins with a member
// "checksum" that repeats the checksum of the oldest document.
func encodeState2(docs []chain.Document, withSumMember bool, tail []byte) []byte {
	var sums []string
	parts := [][]byte{nil} // parts[0] is filled in below, when all checksums are known
	for _, d := range slices.Backward(docs) {
		sums = append(sums, strconv.FormatUint(uint64(sumOf(d)), 10))
		parts = append(parts, []byte(`,"`+d.Version+`":`), d.JSON)
	}
	parts[0] = []byte("{")
	if withSumMember {
		parts[0] = fmt.Appendf(parts[0], `"%s":%s,`, sumMember, sums[0])
	}
	parts[0] = fmt.Appendf(parts[0], `"%s":[%s]`, sumsMember, strings.Join(sums, ","))
	return bytes.Join(append(parts, tail, []byte("}")), nil)
}

// Newest returns the part of file that is the JSON of docs[0], the newest document. file must have been encoded from docs, because
// the position is computed from their lengths.
func Newest(file []byte, docs []chain.Document) []byte {
	end := bytes.IndexByte(file, ']') + 1 // of the checksums
	for _, d := range docs {
		end += len(`,"":`) + len(d.Version) + len(d.JSON)
	}
	return file[end-len(docs[0].JSON) : end]
}

// buffers saves sumOf from allocating the size of the file.
var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// sumOf returns the checksum that a program using the kubelet's package would store for a file with only this version. It covers the
// JSON of that file, with 0 as the checksum.
func sumOf(d chain.Document) checksum.Checksum {
	text := buffers.Get().(*bytes.Buffer)
	defer buffers.Put(text)
	text.Reset()
	text.WriteString(`{"` + sumMember + `":0,"` + d.Version + `":`)
	text.Write(d.JSON)
	text.WriteByte('}')
	return checksum.New(text.Bytes())
}
