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
// or if the text cannot be built.
func (e *explainer) newSearch(v Version, sum format.Covered, file *jsontree.Tree) *search {
	s := &search{ctx: e.ctx, hints: e.hints, deep: e.options.Deep, tried: e.tried, file: file}
	algorithm, head := sumsearch.FNV1a, ""
	if text, ok := sum.Covers.(string); ok {
		s.doc = innerDocument(v, text)
		head = "(string)"
		if sum.CRC {
			algorithm, head = sumsearch.CRC32, ""
		}
	} else {
		var err error
		s.doc, err = dumpDocument(sum.Covers, sum.Names, sum.Member)
		if err != nil {
			return nil
		}
	}
	s.text = sumsearch.New(algorithm, head, s.doc.Text, uint32(sum.Stored))
	if s.text.Fits() {
		return nil
	}
	s.prepare()
	return s
}

// innerDocument parses the JSON that a file embeds in a string.
func innerDocument(v Version, text string) *document {
	d := &document{Tree: jsontree.Parse([]byte(text), v.Within[0])}
	d.Top().Name = v.Data
	return d
}

// dataString returns the string in which a file embeds JSON, or nil.
func dataString(v Version, file *jsontree.Tree) *node {
	if data := file.Top().Part(v.Data); v.Data != "" && data != nil && data.Kind == '"' {
		return data
	}
	return nil
}

// undo returns the file with the changes undone, or nil if they cannot be applied to the file.
func (s *search) undo(v Version, changes []change) []byte {
	if !s.doc.isDump {
		text := s.doc.undo(changes)
		data := s.file.Top().Part(v.Data)
		if text == nil || data == nil {
			return nil
		}
		return replaced(s.file.Text, data.From, data.To, jsontree.Quote(string(text)))
	}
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

// locate takes a change that was found in a dump, the printed Go value that a checksum covers. It returns the same
// change for d, the JSON file, or false if the file has no place for it.
func (d *document) locate(c change) (change, bool) {
	at := c.at
	if isBase64Group(at) {
		at = at.Up
	}
	there := d.Find(at)
	switch {
	case there == nil:
		return d.leftOut(c)
	case at != c.at: // put the group of four characters back into the whole base64 string
		from := 4 * c.at.Index
		c.what, c.old = asJSON, jsontree.Quote(there.Value[:from]+c.old+there.Value[min(from+4, len(there.Value)):])
	case c.what == value:
		c.what, c.old = asJSON, c.json()
	}
	c.at = there
	if c.with != nil {
		c.with = d.Find(c.with)
		if c.with == nil {
			return c, false
		}
		if c.with.From < there.From {
			c.at, c.with = c.with, there
		}
	}
	return c, true
}

// json returns the original value of c as JSON. For a missing map entry, that is an object with only this entry.
func (c *change) json() string {
	switch {
	case c.what == missing:
		return "{" + jsontree.Quote(c.name) + ":" + c.old + "}"
	case c.what == value && c.at.Kind == '"':
		return jsontree.Quote(c.old)
	}
	return c.old
}

// leftOut returns the change that puts back a field that is missing from the file, at the position where kubelets
// write it. It returns false unless c gives a value to a field of a struct that is in the file and has other members.
func (d *document) leftOut(c change) (change, bool) {
	if c.at.Up == nil || c.at.Key || c.at.Element || c.what == added || c.what == name {
		return c, false
	}
	up := d.Find(c.at.Up)
	if up == nil || len(up.Parts) == 0 || up.Type == nil || up.Type.Kind() != reflect.Struct {
		return c, false
	}
	rank := func(name string) int {
		return slices.IndexFunc(jsonfields.Of(up.Type), func(f jsonfields.Field) bool { return f.Name == name })
	}
	member := jsontree.Quote(c.at.Name) + ":" + c.json()
	for _, n := range up.Parts {
		if rank(n.Name) > rank(c.at.Name) {
			return pieceChange(n.Start, n.Start, member+","), true
		}
	}
	end := up.To - 1
	return pieceChange(end, end, ","+member), true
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
		out = append(append(out, d.Text[end:e.From]...), e.New...)
		out = append(out, d.Text[e.Copy[0]:e.Copy[1]]...)
		end = e.To
	}
	return append(out, d.Text[end:]...)
}

func replaced(blob []byte, from, to int, by string) []byte {
	return slices.Concat(blob[:from], []byte(by), blob[to:])
}
