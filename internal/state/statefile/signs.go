package statefile

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/state/chain"
)

// This file tells a damaged file from another program's intact one.

// isState2 reports whether a checkpoint.State wrote text in the State2 format, even if the text was damaged since. f is what could
// be read of it, and badSyntax is set if it is not a JSON object. Such a file looks like this:
//
//	{"checksum":1,"checksums":[1,2],"v1":{…},"v2":{…}}
//
// A file that is not recognized is imported as the old program's, which can lose data. So any one of these signs is enough:
//   - an intact export, which is the set of members that a State adds for the old program
//   - a guard, if the versions are intact or the file has no members of another program
//   - the header, which is the part before the first version
//   - an intact version together with a list of checksums
//   - with badSyntax, the start of the header or of an export
func isState2(text []byte, badSyntax bool, f File) bool {
	if f.Export != nil && f.Export.Intact { // only a State writes the member "exported" with a matching checksum
		return true
	}
	if len(f.Guards) > 0 && (len(f.Others) == 0 || !f.Damaged) {
		return true
	}
	if groups := state2Start.FindSubmatch(text); groups != nil { // the text begins with a list of checksums
		// The first group is the member "checksum". The second is the rest of the list and the start of a version's name.
		hasSumMember, versionFollows := groups[1] != nil, groups[2] != nil
		// A file with an export may lack the member "checksum", because the old program may use that name itself.
		mayLackSumMember := f.Export != nil
		hasWholeHeader := (hasSumMember || mayLackSumMember) && versionFollows
		// Valid JSON needs the whole header, since it may be another program's file that merely begins with "checksums".
		if badSyntax || hasWholeHeader {
			return true
		}
	}
	if badSyntax && (bytes.Contains(text, []byte(guardValue)) || exportStart.Match(text)) {
		return true
	}
	return hasListedVersion(text, f) || hasDamagedHeader(compact(text))
}

// hasListedVersion reports whether f has an intact version, and a list of checksums before its first version. A program that uses
// the kubelet's package also writes a matching checksum, but only a State writes a list of them.
func hasListedVersion(text []byte, f File) bool {
	head := text[:min(headSize, len(text))]
	if at := memberStart.FindIndex(head); at != nil {
		head = head[:at[0]]
	}
	return slices.ContainsFunc(f.Versions, func(v Version) bool {
		if !v.Intact {
			return false
		}
		// If the name of the list is damaged, a bracket beside the version's checksum still shows the list.
		sum := fmt.Sprint(sumOf(chain.Document{Version: v.Name, JSON: v.JSON}))
		marks := []string{`"` + sumsMember + `"`, "[" + sum, sum + "]"}
		return slices.ContainsFunc(marks, func(mark string) bool { return bytes.Contains(head, []byte(mark)) })
	})
}

// hasDamagedHeader reports whether text begins with the header of a State2 file, in which up to two bytes are wrong.
func hasDamagedHeader(text []byte) bool {
	const sum = "#####?????" // a shorter number is hardly ever a checksum
	// The header without the member "checksum" is less distinctive. It must be exact, unless a trace of its export is left.
	wrongInShortHeader := 0
	if bytes.Contains(text, []byte(`"`+exportMember+`":`)) || bytes.Contains(text, []byte(`{"members":[`)) {
		wrongInShortHeader = 2
	}
	return slices.ContainsFunc([]string{sum, sum + "," + sum}, func(sums string) bool {
		list := `"` + sumsMember + `":[` + sums + `],"v#`
		return startsLike(text, `{"`+sumMember+`":`+sum+","+list, 2) || startsLike(text, "{"+list, wrongInShortHeader)
	})
}

// startsLike reports whether text begins with pattern, except for at most maxWrong replaced bytes. In the pattern, # stands for a
// digit, and ? for a digit that may be absent.
func startsLike(text []byte, pattern string, maxWrong int) bool {
	if maxWrong < 0 || len(text) == 0 || pattern == "" {
		return maxWrong >= 0 && pattern == ""
	}
	got, want := text[0], pattern[0]
	if want == '?' && startsLike(text, strings.TrimLeft(pattern, "?"), maxWrong) {
		return true
	}
	if want == '#' || want == '?' {
		want = min(max(got, '0'), '9') // the nearest digit
	}
	if got != want {
		maxWrong--
	}
	return startsLike(text[1:], pattern[1:], maxWrong)
}

// HasChecksumMember reports whether a JSON object has a member "checksum". One byte of that name may be damaged.
func HasChecksumMember(text []byte) bool {
	for name := range membersOf(text) {
		if isAlmost(name, sumMember) {
			return true
		}
	}
	return false
}

// HasMisnamed reports whether one of f.Others is the named version under a damaged name. That version has its own checksum. Either
// the checksum matches, or the name is nearly right.
func (f File) HasMisnamed(version string) bool {
	if len(f.Others) == 0 || f.Version(version).Name != "" {
		return false
	}
	members := membersOf(f.text)
	return slices.ContainsFunc(f.Others, func(name string) bool {
		value := members[name]
		return chain.VerifyOwnChecksum(value) == nil || (isAlmost(name, version) && bytes.HasPrefix(value, []byte("{")))
	})
}

// isAlmost reports whether a decoded name differs from want in at most one character.
func isAlmost(name, want string) bool {
	name = strings.ReplaceAll(name, "\uFFFD", "?") // the decoder has replaced a byte that is not UTF-8
	return len(name) == len(want) && differsInOneByteAtMost([]byte(name), want)
}
