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

// parseState2 reads a text in the State2 format, even a damaged one. members are its JSON members, or nil if it is not a JSON
// object. selfChecked names the versions that have a checksum within their own JSON. The result's Format is Foreign unless the
// text shows that a State wrote it.
func parseState2(text []byte, members object, selfChecked []string) File {
	badSyntax := members == nil
	file := splitMembers(members, selfChecked)
	if file.Damaged { // the file may only have been reformatted, and the checksums cover compact JSON
		if compacted := splitMembers(membersOf(compact(text)), selfChecked); len(compacted.Intact()) >= len(file.Intact()) {
			file = compacted
		}
	}
	if file.Export != nil && rewrittenByOldProgram(text, file) {
		// The old program has updated only its own members, so the versions may be out of date.
		file.Format = State2
		return File{Format: Foreign, Others: file.Export.Members, Superseded: &file}
	}
	if badSyntax {
		file.Export = salvageExport(text)
	}
	if len(file.Intact()) == 0 { // as a last resort, search the raw text for versions
		if salvaged := salvage(text); len(salvaged.Intact()) > 0 {
			salvaged.Export, salvaged.Guards = file.Export, file.Guards
			file = salvaged
		}
	}
	if badSyntax && exportPrecedesVersions(text, file) {
		return File{Format: Foreign} // the old program's file is damaged, and the versions in it may be out of date
	}
	if isState2(text, badSyntax, file) {
		file.Format = State2
	}
	return file
}

// splitMembers sorts the members of a State2 file into versions, members for the old program, and others. It deletes those for
// the old program from the map. It verifies each version against the checksums of the file. A version that selfChecked names is
// also intact if the checksum within its own JSON matches.
func splitMembers(members object, selfChecked []string) File {
	export := takeExport(members)
	guards := takeGuards(members)
	var sums []checksum.Checksum
	_ = json.Unmarshal(members[sumsMember], &sums) // a missing or malformed list verifies no version
	hasSingleSum := members[sumMember] != nil
	if hasSingleSum {
		var singleSum checksum.Checksum
		_ = json.Unmarshal(members[sumMember], &singleSum) // a malformed checksum stays 0, which verifyVersions reports as damage
		sums = append(sums, singleSum)
	}
	f := verifyVersions(members, sums, selfChecked)
	// The member "checksum" may be absent in two cases. If it was part of the export, takeExport has removed it. And a file
	// without a list of checksums may have them inside its versions.
	reliesOnOwnSums := members[sumsMember] == nil && len(selfChecked) > 0
	mayLackSingleSum := export != nil || reliesOnOwnSums
	if !hasSingleSum && !mayLackSingleSum {
		f.Damaged = true
	}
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
	var file File
	matched := map[checksum.Checksum]bool{} // for each of sums, whether a version has it
	for _, sum := range sums {
		matched[sum] = false
	}
	for _, name := range sorted.Keys(members) {
		if name == sumMember || name == sumsMember {
			continue
		}
		if !chain.IsName(name) {
			file.Others = append(file.Others, name)
			continue
		}
		version := Version{Name: name, JSON: members[name]}
		sum := sumOf(chain.Document{Version: name, JSON: version.JSON})
		if _, isStored := matched[sum]; isStored {
			version.Intact, matched[sum] = true, true
		} else if slices.Contains(selfChecked, name) {
			version.Intact = chain.VerifyOwnChecksum(version.JSON) == nil
		}
		file.Versions = append(file.Versions, version)
		if !version.Intact {
			file.Damaged = true
		}
	}
	for _, hasVersion := range matched {
		if !hasVersion {
			file.Damaged = true
		}
	}
	return file
}

const headSize = 64 // the checksums are within this many bytes of the start of a file

var (
	memberStart = regexp.MustCompile(`"(v[1-9][a-z0-9]*)":`)
	number      = regexp.MustCompile(`[0-9]+`)
	// state2Start matches the start of a State2 file. Group 1 is the member "checksum", which a file with an export may lack.
	// Group 2 is the rest of the list of checksums and the start of the first version's name, in which one byte may be damaged.
	// A space in the pattern stands for any white space.
	state2Start = regexp.MustCompile(strings.ReplaceAll(`^ \{ ("checksum": \d+, )?"checksums": \[( \d+(?:, \d+)* \], "(?:.\d|v.[\d"ab]))?`, " ", `\s*`))
	signed      = regexp.MustCompile(`^\s*\{\s*"` + sumMember + `"`)
)

// salvage searches a text whose JSON structure is damaged for members that are named like a version, and verifies each against the
// checksums at the start of the text. That way, one changed quotation mark or member name does not make all versions unreadable.
func salvage(text []byte) File {
	const maxCandidates = 16 // this bounds the work, because decoding one candidate may read all the rest of the text
	sums := firstNumbers(text)
	members := object{}
	for _, match := range memberStart.FindAllSubmatchIndex(text, maxCandidates) {
		// The pattern matches a text such as "v2": and its only group is the name. The value starts where the match ends.
		valueStart, nameStart, nameEnd := match[1], match[2], match[3]
		name := string(text[nameStart:nameEnd])
		var value json.RawMessage
		if err := json.NewDecoder(bytes.NewReader(text[valueStart:])).Decode(&value); err != nil {
			continue
		}
		// Damage can give two members the same name. The first is kept, unless a later one matches a checksum.
		isFirst := members[name] == nil
		if isFirst || slices.Contains(sums, sumOf(chain.Document{Version: name, JSON: value})) {
			members[name] = value
		}
	}
	return verifyVersions(members, sums, nil)
}

// firstNumbers returns the 32-bit numbers near the start of a file. Encode writes the checksums there, so they are among the
// result even if the JSON is damaged. The result may have other numbers too.
func firstNumbers(text []byte) (sums []checksum.Checksum) {
	head := text[:min(headSize, len(text))]
	for _, digits := range number.FindAll(head, -1) {
		if n, err := strconv.ParseUint(string(digits), 10, 32); err == nil {
			sums = append(sums, checksum.Checksum(n))
		}
	}
	return sums
}

// Signed reports whether text is a JSON object whose first member is "checksum", as in the checkpoint files of most drivers.
func Signed(text []byte) bool { return signed.Match(text) }

// Encode returns the State2 file of documents, which are given newest first and written oldest first.
func Encode(docs []chain.Document) []byte {
	const withSumMember = true
	return encodeState2(docs, withSumMember, nil)
}

// encodeState2 returns a State2 file: a JSON object with the list of checksums, then the documents from the oldest to the newest, then
// tail. tail is the text of further members, each with a comma before it. With withSumMember, the file begins with a member
// "checksum" that repeats the checksum of the oldest document.
func encodeState2(newestFirst []chain.Document, withSumMember bool, tail []byte) []byte {
	var sums []string
	for _, doc := range slices.Backward(newestFirst) {
		sums = append(sums, strconv.FormatUint(uint64(sumOf(doc)), 10))
	}
	header := []byte("{")
	if withSumMember {
		header = fmt.Appendf(header, `"%s":%s,`, sumMember, sums[0])
	}
	header = fmt.Appendf(header, `"%s":[%s]`, sumsMember, strings.Join(sums, ","))

	parts := [][]byte{header} // joined at the end, so that the large documents are copied only once
	for _, doc := range slices.Backward(newestFirst) {
		parts = append(parts, []byte(`,"`+doc.Version+`":`), doc.JSON)
	}
	parts = append(parts, tail, []byte("}"))
	return bytes.Join(parts, nil)
}

// Newest returns the part of file that is the JSON of docs[0], the newest document. file must have been encoded from docs, because
// the position is computed from their lengths.
func Newest(file []byte, docs []chain.Document) []byte {
	// The list of checksums is followed by each document as ,"VERSION":JSON, and the newest document comes last.
	end := bytes.IndexByte(file, ']') + 1
	for _, doc := range docs {
		end += len(`,"":`) + len(doc.Version) + len(doc.JSON)
	}
	start := end - len(docs[0].JSON)
	return file[start:end]
}

// buffers has the scratch buffers of sumOf, which would otherwise allocate the size of a document in each call.
var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// sumOf returns the checksum of one version of a state. It is computed over {"checksum":0,"VERSION":JSON}. That is what a program
// that uses the kubelet's checkpoint package computes for a file with only this version, so that such a program can verify it.
func sumOf(d chain.Document) checksum.Checksum {
	text := buffers.Get().(*bytes.Buffer)
	defer buffers.Put(text)
	text.Reset()
	text.WriteString(`{"` + sumMember + `":0,"` + d.Version + `":`)
	text.Write(d.JSON)
	text.WriteByte('}')
	return checksum.New(text.Bytes())
}
