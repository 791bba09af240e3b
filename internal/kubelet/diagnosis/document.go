package diagnosis

import (
	"encoding/base64"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/kubelet/sumsearch"
	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

type node = jsontree.Node

// document is a text together with the position of each value in it. The text is either JSON or a dump, which is
// the printed Go value that most checksums cover. The search finds a change in the checksummed text, and then
// undoes the same change in the file.
type document struct {
	*jsontree.Tree
	isDump bool
	text   string                // of a dump
	names  checksum.Names        // the printed names of Go types in a dump
	own    map[reflect.Type]bool // types that a dump spells in another way than a file
	dumps  map[dumpKey]string    // a cache for the method dump
}

// dumpDocument returns the dump of v as a document. under is the member of the file that contains v, or empty if v
// is the whole file.
func dumpDocument(v any, names checksum.Names, under string) (*document, error) {
	text, root, err := checksum.DumpParts(v, names)
	d := &document{Tree: &jsontree.Tree{Text: []byte(text)}, isDump: true, text: text, names: names,
		own: map[reflect.Type]bool{}, dumps: map[dumpKey]string{}}
	top := &node{To: len(text), Whole: true}
	d.Nodes = append(d.Nodes, top)
	if under != "" {
		top.Add(&node{Name: under, To: len(text)})
		top = top.Parts[0]
		d.Nodes = append(d.Nodes, top)
	}
	d.add(top, root)
	return d, err
}

// add fills the node n from a part of the dump, and adds a node for everything within that part. Kinds, values and
// field names are set as the JSON file has them, so that a node can later be found in the file. Checksums and fields
// that are not in the JSON get no node.
func (d *document) add(n *node, part *checksum.Part) {
	v := part.Value
	for v.Kind() == reflect.Pointer && !v.IsNil() {
		v = v.Elem()
	}
	n.Type, n.Whole = v.Type(), true
	if n.Type.Kind() == reflect.Pointer {
		n.Type = n.Type.Elem()
	}
	n.Raw, n.Kind = d.text[n.From:n.To], '0' // the kind of a number is the default
	n.Value = n.Raw
	if !v.CanInterface() {
		return // an unexported field is not in the file
	}
	switch i := slices.Index(dumpedNothing, n.Value); {
	case v.Kind() == reflect.String:
		n.Kind = '"'
	case i >= 0:
		n.Value, n.Kind = jsonNothing[i], jsonNothing[i][0]
	}
	if text, ok := valueOf(v); ok {
		n.Value, n.Kind, d.own[n.Type] = text, '"', true
		return
	}
	if b, ok := v.Interface().([]byte); ok {
		d.addGroups(n, b)
		return
	}
	var fields []jsonfields.Field
	if n.Type.Kind() == reflect.Struct {
		fields = jsonfields.Of(n.Type)
	}
	for _, p := range part.Parts {
		m := &node{Name: p.Name, Start: p.Start, NameEnd: p.Start + len(p.Name), From: p.From, To: p.To,
			Element: v.Kind() == reflect.Slice, Key: v.Kind() == reflect.Map}
		if fields != nil {
			i := slices.IndexFunc(fields, func(f jsonfields.Field) bool { return v.Type().FieldByIndex(f.Index).Name == p.Name })
			if i < 0 || strings.EqualFold(p.Name, "checksum") {
				continue
			}
			m.Name = fields[i].Name
		}
		n.Add(m)
		d.Nodes = append(d.Nodes, m)
		d.add(m, p)
	}
}

// addGroups adds a node for each group of three bytes, which corresponds to four base64 characters in the file.
func (d *document) addGroups(n *node, b []byte) {
	at := n.From + 1
	for some := range slices.Chunk(b, 3) {
		m := &node{Element: true, Whole: true, Value: base64.StdEncoding.EncodeToString(some), Start: at, NameEnd: at, From: at}
		at += len(dumpBytes(some))
		m.To = at
		at++
		n.Add(m)
		d.Nodes = append(d.Nodes, m)
	}
}

// isBase64Group reports whether n stands for up to three bytes of a []byte, which are four base64 characters in the
// file.
func isBase64Group(n *node) bool { return n.Element && n.Up.Type == reflect.TypeFor[[]byte]() }

// dumpBytes formats bytes as a dump does: decimal numbers with spaces between them.
func dumpBytes(b []byte) string { return string(appendNumbers(nil, b)) }

func appendNumbers(out, b []byte) []byte {
	for i, c := range b {
		if i > 0 {
			out = append(out, ' ')
		}
		out = strconv.AppendUint(out, uint64(c), 10)
	}
	return out
}

// How null, an empty list and an empty map are written in a file and in a dump.
var (
	jsonNothing   = []string{"null", "[]", "{}"}
	dumpedNothing = []string{"<nil>", "[]", "map[]"}
)

// valueOf returns the JSON string of a value that a dump prints in another form, such as a cpuset or a quantity.
func valueOf(v reflect.Value) (string, bool) {
	switch x := v.Interface().(type) {
	case cpuset.CPUSet:
		return x.String(), true
	case json.Marshaler:
		var text string
		b, err := x.MarshalJSON()
		return text, err == nil && len(b) > 0 && b[0] == '"' && json.Unmarshal(b, &text) == nil
	}
	return "", false
}

// isVerbatim reports whether the value of n appears literally in the document's text.
func (d *document) isVerbatim(n *node) bool {
	return !d.isDump || (!isBase64Group(n) && !d.own[n.Type])
}

// spell returns the text that the document would have at n if n had the given value, and false if the value is invalid
// there. d.own lists the types, such as cpusets, that a dump of Go values prints differently from the JSON file.
func (d *document) spell(n *node, value string) (string, bool) {
	switch {
	case d.isDump && isBase64Group(n):
		b, err := base64.StdEncoding.DecodeString(value)
		return dumpBytes(b), err == nil && len(b) > 0
	case d.own[n.Type]:
		return d.dump(dumpKey{t: n.Type, value: value, isString: true})
	case !d.isDump && n.Kind == '"':
		return jsontree.Quote(value), true
	}
	return value, true
}

// spellJSON returns how value, the JSON of a Go value of type t, is written in the document. That is the JSON itself,
// unless the document is a dump of Go values. It returns false if the value must be decoded and cannot be.
func (d *document) spellJSON(t reflect.Type, value string) (string, bool) {
	if !d.isDump {
		return value, true
	}
	return d.dump(dumpKey{t: t, value: value})
}

// dumpKey identifies a value of type t, given as JSON or as the content of a string.
type dumpKey struct {
	t        reflect.Type
	value    string
	isString bool
}

// dump decodes the value in key as a kubelet does, and returns it printed as in the text that a checksum covers,
// without its type name. It returns false if the value does not decode. The results are cached.
func (d *document) dump(key dumpKey) (string, bool) {
	const maxCached = 50_000
	if text, ok := d.dumps[key]; ok {
		return text, text != "" // an empty text records that the value does not decode
	}
	text := ""
	if v, ok := key.decoded(); ok {
		if dump, root, err := checksum.DumpParts(v, d.names); err == nil {
			text = dump[root.From:]
		}
	}
	if len(d.dumps) < maxCached {
		d.dumps[key] = text
	}
	return text, text != ""
}

// decoded returns the Go value that k stands for, and whether it decodes. A cpuset must be in the form that a kubelet
// writes.
func (k dumpKey) decoded() (any, bool) {
	if k.t == reflect.TypeFor[cpuset.CPUSet]() {
		if !isCPUSet(k.value) {
			return nil, false
		}
		set, err := cpuset.Parse(k.value)
		return set, err == nil
	}
	doc := k.value
	if k.isString {
		doc = jsontree.Quote(doc)
	}
	v := reflect.New(k.t)
	err := json.Unmarshal([]byte(doc), v.Interface())
	return v.Elem().Interface(), err == nil
}

// change is one suspected edit of the file, with what is needed to undo it.
type change struct {
	what what
	at   *node
	old  string
	name string // of a missing entry
	with *node  // the node that at was swapped with; it comes after at
}

func pieceChange(from, to int, old string) change {
	return change{what: piece, at: &node{From: from, To: to}, old: old}
}

type what byte

const (
	value        what = iota // the value was old
	asJSON                   // the value was the JSON text old
	name                     // the name was old
	added                    // the entry did not exist
	missing                  // the map had an entry called name, with the JSON value old
	swapped                  // the values of at and with were swapped
	swappedNames             // the names of at and with were swapped
	piece                    // the bytes from at.From to at.To were old
)

// undoEdits appends the text edits that undo the changes, and sorts the list by position. It returns false if a
// change cannot be undone.
func (d *document) undoEdits(list []sumsearch.Edit, changes ...change) (_ []sumsearch.Edit, ok bool) {
	for _, c := range changes {
		list, ok = d.appendUndoEdits(list, c)
		if !ok {
			return list, false
		}
	}
	slices.SortStableFunc(list, func(a, b sumsearch.Edit) int { return a.From - b.From })
	return list, true
}

// appendUndoEdits appends to list the text edits that undo c. It returns false if c cannot be undone.
func (d *document) appendUndoEdits(list []sumsearch.Edit, c change) ([]sumsearch.Edit, bool) {
	n, text, ok := c.at, c.old, true
	switch c.what {
	case piece: // old is the text itself
	case value:
		text, ok = d.spell(n, c.old)
	case asJSON:
		text, ok = d.spellJSON(n.Type, c.old)
	case name:
		return d.rename(list, n, c.old)
	case added:
		from, to := span(n, n)
		return append(list, sumsearch.Edit{From: from, To: to}), true
	case missing:
		return d.insert(list, c)
	case swapped:
		return exchange(list, n.From, n.To, c.with.From, c.with.To), true
	case swappedNames:
		return exchange(list, n.Start, n.NameEnd, c.with.Start, c.with.NameEnd), true
	}
	return append(list, sumsearch.Edit{From: n.From, To: n.To, New: text}), ok
}

// exchange appends the edits that swap the text from a to b with the text from c to d.
func exchange(list []sumsearch.Edit, a, b, c, d int) []sumsearch.Edit {
	return append(list, sumsearch.Edit{From: a, To: b, Copy: [2]int{c, d}}, sumsearch.Edit{From: c, To: d, Copy: [2]int{a, b}})
}

// rename appends the edits that give an entry its old name. In a sorted map, they also move the entry to where that
// name belongs. It returns false if the map already has an entry with the old name.
func (d *document) rename(list []sumsearch.Edit, n *node, old string) ([]sumsearch.Edit, bool) {
	oldName := d.spellName(old)
	renameInPlace := sumsearch.Edit{From: n.Start, To: n.NameEnd, New: oldName}
	entries := n.Up.Parts
	if !n.Key {
		return append(list, renameInPlace), true
	}
	i := n.Index
	j, taken := d.sortedPosition(n.Up, old)
	followsPrevious := i == 0 || d.compare(n.Up, entries[i-1].Name, n.Name) < 0
	precedesNext := i+1 == len(entries) || d.compare(n.Up, n.Name, entries[i+1].Name) < 0
	isInOrder := followsPrevious && precedesNext
	switch {
	case taken:
		return list, false
	case j == i || j == i+1 || !isInOrder: // an entry that is out of order was likely renamed where it stands
		return append(list, renameInPlace), true
	}
	// Remove the entry, and insert the old name and a copy of the value before the j-th entry.
	from, to := span(n, n)
	removal := sumsearch.Edit{From: from, To: to}
	afterName := [2]int{n.NameEnd, n.To}
	if j < i {
		at := entries[j].Start
		entry := sumsearch.Edit{From: at, To: at, New: oldName, Copy: afterName}
		return append(list, entry, sumsearch.Edit{From: at, To: at, New: d.separator()}, removal), true
	}
	at := entries[j-1].To
	return append(list, removal, sumsearch.Edit{From: at, To: at, New: d.separator() + oldName, Copy: afterName}), true
}

// insert appends the edit that puts a missing entry back at its sorted position. It returns false if the map already
// has an entry of that name, or if the value does not decode.
func (d *document) insert(list []sumsearch.Edit, c change) ([]sumsearch.Edit, bool) {
	n := c.at
	text, ok := d.spellJSON(n.Type.Elem(), c.old)
	i, taken := d.sortedPosition(n, c.name)
	if !ok || taken {
		return list, false
	}
	entry := d.spellName(c.name) + ":" + text
	switch {
	case len(n.Parts) == 0:
		emptyMap, _ := d.spellJSON(n.Type, "{}") // map[] or {}
		bracket := len(emptyMap) - 1
		return append(list, sumsearch.Edit{From: n.From, To: n.To, New: emptyMap[:bracket] + entry + emptyMap[bracket:]}), true
	case i == len(n.Parts):
		at := n.Parts[i-1].To
		return append(list, sumsearch.Edit{From: at, To: at, New: d.separator() + entry}), true
	}
	at := n.Parts[i].Start
	return append(list, sumsearch.Edit{From: at, To: at, New: entry + d.separator()}), true
}

func (d *document) spellName(name string) string {
	if d.isDump {
		return name
	}
	return jsontree.Quote(name)
}

func (d *document) separator() string {
	if d.isDump {
		return " "
	}
	return ","
}

// sortedPosition returns where an entry belongs in a map, and whether it is there.
func (d *document) sortedPosition(n *node, name string) (int, bool) {
	return slices.BinarySearchFunc(n.Parts, name, func(p *node, name string) int { return d.compare(n, p.Name, name) })
}

// compare orders two keys of the map n. A dump sorts numeric keys by value, while JSON sorts them as text.
func (d *document) compare(n *node, a, b string) int {
	if d.isDump && isNumbered(n) {
		x, _ := strconv.Atoi(a)
		y, _ := strconv.Atoi(b)
		return x - y
	}
	return strings.Compare(a, b)
}

// isNumbered reports whether the names in a map are numbers.
func isNumbered(n *node) bool {
	return n.Type != nil && n.Type.Kind() == reflect.Map && n.Type.Key().ConvertibleTo(reflect.TypeFor[int]())
}

// span returns the range of text that covers the entries from first to last, and one adjacent separator.
func span(first, last *node) (from, to int) {
	all := first.Up.Parts
	i, j := first.Index, last.Index
	switch {
	case j+1 < len(all):
		return first.Start, all[j+1].Start
	case i > 0:
		return all[i-1].To, last.To
	}
	return first.Start, last.To
}
