package diagnosis

import (
	"reflect"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/kubelet/sumsearch"
	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// newSearch prepares a search in the text that a checksum covers. It returns nil if the checksum already matches,
// or if the text cannot be built or is too large.
func (e *explainer) newSearch(v Version, sum format.Covered, file *jsontree.Tree) *search {
	s := &search{budget: e.valueBudget, hints: e.hints, tried: e.tried, file: file}
	algorithm, head := sumsearch.FNV1a, "" // head is hashed before the document
	if embeddedJSON, ok := sum.Covers.(string); ok {
		s.doc = innerDocument(v, embeddedJSON)
		if sum.CRC {
			algorithm = sumsearch.CRC32
		} else {
			head = "(string)" // the kubelet prints the string with its Go type
		}
	} else {
		if dumpSize(reflect.ValueOf(sum.Covers)) > maxDumpSize {
			s.exhaust()
			return nil
		}
		var err error
		s.doc, err = dumpDocument(sum.Covers, sum.Names, sum.Member)
		if err != nil {
			return nil
		}
	}
	e.fileBudget.spend(len(s.doc.Text), workPerDecodedByte)
	s.text = sumsearch.New(algorithm, head, s.doc.Text, uint32(sum.Stored))
	if s.text.Fits() {
		return nil
	}
	s.prepare()
	return s
}

// innerDocument parses text, the JSON that a file of version v embeds in a string. The root is named after the member
// that holds the string, so that paths start with that name.
func innerDocument(v Version, text string) *document {
	d := &document{Tree: jsontree.Parse([]byte(text), v.Within[0])} // v.Within[0] is the newest Go type of that JSON
	d.Top().Name = v.Data
	return d
}

// dataString returns the string in which a file embeds JSON, or nil. v.Data is the name of that member, or empty if
// version v embeds no JSON.
func dataString(v Version, file *jsontree.Tree) *node {
	if data := file.Top().Part(v.Data); v.Data != "" && data != nil && data.Kind == '"' {
		return data
	}
	return nil
}

// undo returns the file with the changes undone, or nil if they cannot be applied to the file.
func (s *search) undo(v Version, changes []change) []byte {
	if !s.doc.isDump { // the changes were found in the embedded JSON, so replace that string
		text := s.doc.undo(changes)
		data := s.file.Top().Part(v.Data)
		if text == nil || data == nil {
			return nil
		}
		return replaced(s.file.Text, data.From, data.To, jsontree.Quote(string(text)))
	}
	// The changes were found in a dump, the printed Go value, and must first be translated to places in the file.
	file := &document{Tree: s.file}
	var inFile []change
	for _, c := range changes {
		moved, ok := file.locate(c)
		if !ok {
			return nil
		}
		inFile = append(inFile, moved)
	}
	return file.undo(inFile)
}

// locate translates the change c from a dump to d, the JSON file. A dump is the printed Go value that a checksum
// covers. The search finds changes there, but they must be undone in the file, where values have other positions and
// spellings. locate returns false if the file has no place for the change.
func (d *document) locate(c change) (change, bool) {
	inDump, isGroup := c.at, isBase64Group(c.at)
	if isGroup {
		inDump = inDump.Up // the file has a single string for all groups
	}
	inFile := d.Find(inDump)
	switch {
	case inFile == nil: // a dump shows every field, but the file may omit one
		return d.restoreField(c)
	case isGroup: // the original is the file's base64 string, with the group's four characters put back
		original, ok := withBase64Group(inFile.Value, c.at.Index, c.old)
		if !ok {
			return c, false
		}
		c.what, c.old = changedJSON, jsontree.Quote(original)
	case c.what == changedValue: // a string needs its quotes in the file
		c.what, c.old = changedJSON, c.oldJSON()
	}
	c.at = inFile
	if c.swappedWith == nil {
		return c, true
	}
	c.swappedWith = d.Find(c.swappedWith)
	if c.swappedWith == nil { // the file lacks the other node of the swap
		return c, false
	}
	if c.swappedWith.From < c.at.From { // c.at must be the earlier of the two
		c.at, c.swappedWith = c.swappedWith, c.at
	}
	return c, true
}

// withBase64Group returns encoded with group in place of the four characters that have the given group index. It
// returns false if encoded has no such group. That happens if the file has the bytes as a list of numbers, which
// encoding/json accepts too.
func withBase64Group(encoded string, index int, group string) (string, bool) {
	const groupLength = 4
	from := groupLength * index
	if from >= len(encoded) {
		return "", false
	}
	to := min(from+groupLength, len(encoded))
	return encoded[:from] + group + encoded[to:], true
}

// oldJSON returns the original value of c as JSON. For a missing map entry, that is an object with only this entry.
func (c *change) oldJSON() string {
	switch {
	case c.what == missingEntry:
		return "{" + jsontree.Quote(c.name) + ":" + c.old + "}"
	case c.what == changedValue && c.at.Kind == '"':
		return jsontree.Quote(c.old)
	}
	return c.old
}

// restoreField handles a change c to a field that the JSON file d omits. It returns the change that inserts the field
// with its original value, at the position where a kubelet writes it. It returns false if that is not possible.
func (d *document) restoreField(c change) (change, bool) {
	hasOldValue := c.what != addedEntry && c.what != changedName
	if c.at.Up == nil || !isField(c.at) || !hasOldValue {
		return c, false
	}
	parent := d.Find(c.at.Up)
	// The field is inserted together with a comma, so the object must already have another member.
	isFilledStruct := parent != nil && len(parent.Parts) > 0 && parent.Type != nil && parent.Type.Kind() == reflect.Struct
	if !isFilledStruct {
		return c, false
	}
	fieldIndex := func(name string) int {
		return slices.IndexFunc(jsonfields.Of(parent.Type), func(f jsonfields.Field) bool { return f.Name == name })
	}
	member := jsontree.Quote(c.at.Name) + ":" + c.oldJSON()
	for _, sibling := range parent.Parts {
		if fieldIndex(sibling.Name) > fieldIndex(c.at.Name) {
			return bytesChange(sibling.Start, sibling.Start, member+","), true
		}
	}
	closingBrace := parent.To - 1
	return bytesChange(closingBrace, closingBrace, ","+member), true
}

// undo returns the text with the changes undone. It returns nil if a change cannot be undone, or if two overlap.
func (d *document) undo(changes []change) []byte {
	edits, ok := d.undoEdits(nil, changes...)
	if !ok {
		return nil
	}
	out, end := make([]byte, 0, len(d.Text)), 0
	for _, e := range edits {
		if e.From < end {
			return nil
		}
		unchanged := d.Text[end:e.From]
		moved := d.Text[e.Copy[0]:e.Copy[1]] // empty, unless the edit brings a value here from elsewhere in the text
		out = append(out, unchanged...)
		out = append(out, e.New...)
		out = append(out, moved...)
		end = e.To
	}
	return append(out, d.Text[end:]...)
}

// replaced returns a copy of blob that has the text by in place of the bytes [from:to].
func replaced(blob []byte, from, to int, by string) []byte {
	return slices.Concat(blob[:from], []byte(by), blob[to:])
}
