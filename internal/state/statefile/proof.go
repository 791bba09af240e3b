package statefile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/state/chain"
)

// This file says what a damaged file still proves. It searches the text, because damage can break the JSON anywhere.

// Find returns the JSON of the named version, if the file still has that JSON and its checksum. Otherwise it returns nil.
func (f File) Find(name string) []byte {
	hasChecksum := func(data []byte) bool { return f.hasChecksum(chain.Document{Version: name, JSON: data}) }
	if data := f.Version(name).JSON; data != nil && hasChecksum(data) {
		return data
	}
	values := f.valuesNamedLike(name)
	if i := slices.IndexFunc(values, hasChecksum); i >= 0 {
		return values[i]
	}
	return nil
}

// valuesNamedLike returns each JSON value in the file that follows the text "name":, in which one byte may be damaged.
func (f File) valuesNamedLike(name string) (values [][]byte) {
	label := `"` + name + `":`
	budget := 16 * len(f.text) // values can be nested in each other, so the work needs a limit
	for start := len(label); start < len(f.text) && budget > 0; start++ {
		if !differsInOneByteAtMost(f.text[start-len(label):start], label) {
			continue
		}
		reader := bytes.NewReader(f.text[start:])
		var value json.RawMessage
		if json.NewDecoder(reader).Decode(&value) == nil {
			values = append(values, compact(value))
			budget -= len(value)
		} else {
			budget -= int(reader.Size()) - reader.Len()
		}
	}
	return values
}

// differsInOneByteAtMost compares two texts of the same length.
func differsInOneByteAtMost(text []byte, want string) bool {
	for i := range text {
		if text[i] != want[i] {
			return string(text[i+1:]) == want[i+1:]
		}
	}
	return true
}

// Confirms reports whether the State wrote exactly doc, which the caller has rebuilt from another part of the file.
//
// Normally the checksum of doc is in the file. If that checksum is damaged, the text of doc must be there. But the text alone proves
// nothing: if only the newest version has a count, damage that turns 1 into 0 gives the text that a conversion gives too.
func (f File) Confirms(doc chain.Document) bool {
	if f.hasChecksum(doc) {
		return true
	}
	return f.AlmostHasChecksum(doc) && f.hasText(doc)
}

func (f File) hasText(doc chain.Document) bool {
	return slices.ContainsFunc(f.valuesNamedLike(doc.Version), func(value []byte) bool { return bytes.Equal(value, doc.JSON) })
}

func (f File) hasChecksum(doc chain.Document) bool {
	if f.Format == State1 {
		return digest(doc.JSON) == f.Version(doc.Version).sha256
	}
	return bytes.Contains(f.header, fmt.Append(nil, sumOf(doc)))
}

// AlmostHasChecksum reports whether the file has the checksum of doc with slight damage. The checksum of another text would differ
// in nearly all digits.
func (f File) AlmostHasChecksum(doc chain.Document) bool {
	return containsAlmost(f.header, fmt.Sprint(sumOf(doc)))
}

// MayHaveHad reports whether the State may have written the version that is named newer, beside the older version doc.
func (f File) MayHaveHad(newer string, doc chain.Document) bool {
	if f.Format == State1 { // the seal covers the list of versions
		return f.Version(newer).Name != ""
	}
	// A State writes at most two versions. If the second checksum belongs to a version that is still there, none is missing.
	isSecond := func(v Version) bool { return f.listsSecond(chain.Document{Version: v.Name, JSON: v.JSON}) }
	if f.listsSecond(doc) || slices.ContainsFunc(f.Versions, isSecond) {
		return false
	}
	// Deleted bytes can leave a header that looks as if it had never had another checksum. So look for the version itself.
	label := []byte(`"` + newer + `":`)
	before, after := f.versionsAround(doc)
	if bytes.Contains(after, label) {
		return true
	}
	// If both versions have the same text, what was taken for doc may be the newer one. But one byte also turns v1 into v2.
	if bytes.HasSuffix(before, label) {
		return !f.listsOnly(doc, newer)
	}
	// The damage that has hit doc may have removed the newer version too. Only an intact header rules that out.
	if !f.hasText(doc) {
		return !f.listsOnly(doc, doc.Version)
	}
	// Overwritten bytes move nothing. If doc begins where the only version of a file does, the list has no room for another checksum.
	for _, withSumMember := range []bool{true, false} {
		start := len(encodeState2([]chain.Document{doc}, withSumMember, nil)) - len(doc.JSON) - len("}")
		if bytes.HasPrefix(f.text[min(start, len(f.text)):], doc.JSON) {
			return false
		}
	}
	// The last checksum in the list is that of the newest version.
	end := fmt.Sprint(sumOf(doc)) + endOfList
	return !containsAlmost(f.header, "["+end) && !containsAlmost(f.header, ","+end)
}

// versionsAround returns the text before and after the JSON of doc. If the file lacks that JSON, after begins at the start of the file.
// after ends at the export, because the old program's members can be named like versions.
func (f File) versionsAround(doc chain.Document) (before, after []byte) {
	before, after, found := bytes.Cut(f.text, doc.JSON)
	if !found {
		before, after = nil, f.text
	}
	if export := exportStart.FindIndex(after); export != nil {
		after = after[:export[0]]
	}
	return before, after
}

// listsOnly reports whether the list of checksums has only that of doc, and is followed by a version with the given name.
func (f File) listsOnly(doc chain.Document, name string) bool {
	return bytes.Contains(f.header, fmt.Appendf(nil, `[%d],"%s":`, sumOf(doc), name))
}

// listsSecond reports whether the checksum of doc is the second in the list of checksums.
func (f File) listsSecond(doc chain.Document) bool {
	return bytes.Contains(f.header, fmt.Appendf(nil, ",%d]", sumOf(doc)))
}

// leadingSum matches the member "checksum" at the start of a header. Its groups are the number and the rest of the header.
var leadingSum = regexp.MustCompile(`(?s)^\{"` + sumMember + `":(\d+)(.*)`)

// MayHaveReplaced reports whether the old program may have replaced older, which the State wrote beside newest. That program updates
// the member "checksum", but not its copy in the list of checksums.
func (f File) MayHaveReplaced(older, newest chain.Document) bool {
	groups := leadingSum.FindSubmatch(f.header)
	return groups != nil && f.listsSecond(newest) && !containsAlmost(groups[2], string(groups[1])) && !f.hasText(older)
}

// endOfList follows the last checksum in the header of a State2 file.
const endOfList = `],"v`

// headerOf returns the text in which the checksums of a State2 file are, without white space. That is the start of the file. Both
// members with checksums are added, in case another program has reordered the members.
func headerOf(text []byte, members object) []byte {
	const withIndentation = 4 * headSize
	start := bytes.Join(bytes.Fields(text[:min(withIndentation, len(text))]), nil)
	list := bytes.TrimSuffix(compact(members[sumsMember]), []byte("]"))
	header := slices.Concat(start[:min(headSize, len(start))], []byte(" "), list[:min(headSize, len(list))], []byte(endOfList))
	if !leadingSum.Match(header) {
		header = slices.Concat(header, []byte(" "), members[sumMember])
	}
	return header
}

// containsAlmost reports whether text contains want, except that two adjacent bytes may be replaced by up to three others.
func containsAlmost(text []byte, want string) bool {
	var forms []string
	for i := range len(want) - 1 {
		forms = append(forms, regexp.QuoteMeta(want[:i])+".{0,3}"+regexp.QuoteMeta(want[i+2:]))
	}
	return regexp.MustCompile(strings.Join(forms, "|")).Match(text)
}
