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
	isDump             bool                  // the text is a dump, and not JSON; only a dump uses the fields below
	text               string                // Tree.Text as a string
	names              checksum.Names        // the printed names of Go types in a dump
	printedDifferently map[reflect.Type]bool // types that a dump spells in another way than a file
	dumps              map[dumpKey]string    // a cache for the method dump
}

// dumpDocument prints v as the kubelet does for its checksum, and returns that text with the position of each value.
// member is the name of the file's member that contains v, or empty if v is the whole file. The tree gets a node for
// that member, so that each value has the same path as in the file.
func dumpDocument(v any, names checksum.Names, member string) (*document, error) {
	text, root, err := checksum.DumpParts(v, names)
	if err != nil {
		return nil, err
	}
	d := &document{Tree: &jsontree.Tree{Text: []byte(text)}, isDump: true, text: text, names: names,
		printedDifferently: map[reflect.Type]bool{}, dumps: map[dumpKey]string{}}
	top := &node{To: len(text), Whole: true}
	d.Nodes = append(d.Nodes, top)
	if member != "" {
		top.Add(&node{Name: member, To: len(text)})
		top = top.Parts[0]
		d.Nodes = append(d.Nodes, top)
	}
	d.add(top, root)
	return d, nil
}

// add fills the node n from a part of the dump, the printed Go value that a checksum covers. It also adds a node for
// everything within that part. Kinds and values are set as in the JSON file, so that n can later be found there.
func (d *document) add(n *node, part *checksum.Part) {
	v := part.Value
	for v.Kind() == reflect.Pointer && !v.IsNil() {
		v = v.Elem()
	}
	n.Type, n.Whole = v.Type(), true
	if isNilPointer := v.Kind() == reflect.Pointer; isNilPointer {
		n.Type = n.Type.Elem()
	}
	n.Raw = d.text[n.From:n.To]
	if !v.CanInterface() { // an unexported field is not in the file
		n.Value, n.Kind = n.Raw, '0'
		return
	}
	if text, ok := customJSONString(v); ok {
		n.Value, n.Kind = text, '"'
		d.printedDifferently[n.Type] = true // the search must convert its candidates for this type; see spell
		return
	}
	// n.Kind is the first byte of the value's JSON. In a dump, '0' stands for any value that is not a string or empty.
	if v.Kind() == reflect.String {
		n.Value, n.Kind = n.Raw, '"'
	} else if i := slices.Index(emptyInDump, n.Raw); i >= 0 {
		n.Value, n.Kind = emptyInJSON[i], emptyInJSON[i][0]
	} else {
		n.Value, n.Kind = n.Raw, '0'
	}
	if data, ok := v.Interface().([]byte); ok {
		d.addGroups(n, data)
	} else {
		d.addChildren(n, v, part.Parts)
	}
}

// addChildren adds a node below n for each of the parts, which are the printed fields, entries or elements of the Go
// value v. A field gets its JSON name. Checksums and fields that are not in the JSON get no node.
func (d *document) addChildren(n *node, v reflect.Value, parts []*checksum.Part) {
	var fields []jsonfields.Field
	if n.Type.Kind() == reflect.Struct {
		fields = jsonfields.Of(n.Type)
	}
	for _, p := range parts {
		child := &node{Name: p.Name, Start: p.Start, NameEnd: p.Start + len(p.Name), From: p.From, To: p.To,
			Element: v.Kind() == reflect.Slice, Key: v.Kind() == reflect.Map}
		if fields != nil {
			hasGoName := func(f jsonfields.Field) bool { return v.Type().FieldByIndex(f.Index).Name == p.Name }
			i := slices.IndexFunc(fields, hasGoName)
			if i < 0 || strings.EqualFold(p.Name, "checksum") {
				continue
			}
			child.Name = fields[i].Name
		}
		n.Add(child)
		d.Nodes = append(d.Nodes, child)
		d.add(child, p)
	}
}

// addGroups adds a node below n for each group of three bytes of data, because a damaged base64 character changes only its
// own group. The node's Value is the group's four base64 characters in the file, but its offsets refer to the dump, which
// has decimal numbers. For example, the dump [1 2 3 4 5 6] has the groups "1 2 3" and "4 5 6".
func (d *document) addGroups(n *node, data []byte) {
	from := n.From + len("[")
	for group := range slices.Chunk(data, 3) {
		to := from + len(dumpBytes(group))
		encoded := base64.StdEncoding.EncodeToString(group)
		child := &node{Element: true, Whole: true, Value: encoded, Start: from, NameEnd: from, From: from, To: to}
		n.Add(child)
		d.Nodes = append(d.Nodes, child)
		from = to + len(" ")
	}
}

// isBase64Group reports whether n stands for up to three bytes of a []byte, which are four base64 characters in the
// file.
func isBase64Group(n *node) bool { return n.Element && n.Up.Type == reflect.TypeFor[[]byte]() }

// dumpBytes formats bytes as the kubelet prints them for a checksum: decimal numbers with spaces between them.
func dumpBytes(b []byte) string { return string(appendNumbers(nil, b)) }

// appendNumbers appends the bytes b to out as decimal numbers with spaces between them.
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
	emptyInJSON = []string{"null", "[]", "{}"}
	emptyInDump = []string{"<nil>", "[]", "map[]"}
)

// customJSONString returns the string that the file has for v, if v is a cpuset or encodes itself as a JSON string, like
// a quantity. It returns false for any other value.
func customJSONString(v reflect.Value) (string, bool) {
	switch custom := v.Interface().(type) {
	case cpuset.CPUSet:
		return custom.String(), true
	case json.Marshaler:
		encoded, err := custom.MarshalJSON()
		if isString := err == nil && len(encoded) > 0 && encoded[0] == '"'; !isString {
			return "", false
		}
		var text string
		err = json.Unmarshal(encoded, &text)
		return text, err == nil
	}
	return "", false
}

// isVerbatim reports whether the document's text has the value of n in the same spelling as the file. That is always so
// for JSON. A dump of Go values spells byte strings, cpusets and quantities differently.
func (d *document) isVerbatim(n *node) bool {
	return !d.isDump || (!isBase64Group(n) && !d.printedDifferently[n.Type])
}

// spell returns the text that the document would have at n if n had the given value. The value is given as in the file,
// without quotes. spell returns false if the value is invalid for n's type.
func (d *document) spell(n *node, value string) (string, bool) {
	switch {
	case d.isDump && isBase64Group(n):
		b, err := base64.StdEncoding.DecodeString(value)
		return dumpBytes(b), err == nil && len(b) > 0
	case d.printedDifferently[n.Type]: // such as a cpuset, which is hashed as a printed Go struct
		return d.dump(dumpKey{typ: n.Type, value: value, isString: true})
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
	return d.dump(dumpKey{typ: t, value: value})
}

// dumpKey identifies a value of type typ, given as JSON or as the content of a string.
type dumpKey struct {
	typ      reflect.Type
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
			text = dump[root.From:] // the value starts at root.From, after its type name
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
	if k.typ == reflect.TypeFor[cpuset.CPUSet]() {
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
	v := reflect.New(k.typ)
	err := json.Unmarshal([]byte(doc), v.Interface())
	return v.Elem().Interface(), err == nil
}

// change is one suspected edit of the file, with what is needed to undo it.
type change struct {
	what        what
	at          *node
	old         string // the original text; see the constants of type what
	name        string // for missingEntry, the key of the entry
	swappedWith *node  // the node that at was swapped with; it comes after at
}

// bytesChange returns the suspected change that the bytes [from:to] of a text were originally old.
func bytesChange(from, to int, old string) change {
	return change{what: changedBytes, at: &node{From: from, To: to}, old: old}
}

// what is the kind of a change. The comments describe the original file, for a change c at the node c.at.
type what byte

const (
	changedValue  what = iota // the node had the value c.old, which is given without quotes
	changedJSON               // the node had the JSON text c.old
	changedName               // the node had the name c.old
	addedEntry                // the node did not exist
	missingEntry              // the node, a map, had an entry with the key c.name and the JSON value c.old
	swappedValues             // the node and c.swappedWith had each other's values
	swappedNames              // the node and c.swappedWith had each other's names
	changedBytes              // the bytes from c.at.From to c.at.To were c.old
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
	n := c.at
	replaceValue := func(text string) []sumsearch.Edit {
		return append(list, sumsearch.Edit{From: n.From, To: n.To, New: text})
	}
	switch c.what {
	case changedValue:
		text, ok := d.spell(n, c.old)
		return replaceValue(text), ok
	case changedJSON:
		text, ok := d.spellJSON(n.Type, c.old)
		return replaceValue(text), ok
	case changedName:
		return d.rename(list, n, c.old)
	case addedEntry:
		from, to := removalRange(n, n)
		return append(list, sumsearch.Edit{From: from, To: to}), true
	case missingEntry:
		return d.insert(list, c)
	case swappedValues:
		return exchange(list, n.From, n.To, c.swappedWith.From, c.swappedWith.To), true
	case swappedNames:
		return exchange(list, n.Start, n.NameEnd, c.swappedWith.Start, c.swappedWith.NameEnd), true
	default: // a piece of text, which c.old has literally
		return replaceValue(c.old), true
	}
}

// exchange appends to list the two edits that swap the bytes [fromA:toA] of a text with its bytes [fromB:toB].
func exchange(list []sumsearch.Edit, fromA, toA, fromB, toB int) []sumsearch.Edit {
	return append(list,
		sumsearch.Edit{From: fromA, To: toA, Copy: [2]int{fromB, toB}},
		sumsearch.Edit{From: fromB, To: toB, Copy: [2]int{fromA, toA}})
}

// rename appends to list the edits that give the field or map entry n its old name. A kubelet writes a map sorted by
// key, so the edits also move a map entry to where the old name belongs. rename returns false if the map already has an
// entry with the old name.
func (d *document) rename(list []sumsearch.Edit, n *node, old string) ([]sumsearch.Edit, bool) {
	oldName := d.spellName(old)
	renameInPlace := sumsearch.Edit{From: n.Start, To: n.NameEnd, New: oldName}
	if !n.Key { // the fields of a struct are not sorted
		return append(list, renameInPlace), true
	}
	position, taken := d.sortedPosition(n.Up, old)
	if taken {
		return list, false
	}
	oldNameSortsHere := isNextTo(n, position)
	wasRenamedInPlace := !d.isInOrder(n) // the damaged key is out of order, so the damage likely did not move the entry
	if oldNameSortsHere || wasRenamedInPlace {
		return append(list, renameInPlace), true
	}
	return d.move(list, n, oldName, position), true
}

// isNextTo reports whether position, an index at which a key could be inserted into a map, is directly before or after
// entry. The entry can then take that key without moving.
func isNextTo(entry *node, position int) bool {
	return position == entry.Index || position == entry.Index+1
}

// isInOrder reports whether the key of a map entry sorts between the keys of its two neighbours.
func (d *document) isInOrder(entry *node) bool {
	entries, i := entry.Up.Parts, entry.Index
	followsPrevious := i == 0 || d.compareKeys(entry.Up, entries[i-1].Name, entry.Name) < 0
	precedesNext := i+1 == len(entries) || d.compareKeys(entry.Up, entry.Name, entries[i+1].Name) < 0
	return followsPrevious && precedesNext
}

// move appends to list the edits that move a map entry and give it another key. The entry is removed, and is inserted
// again before the entry that now has the index position. If position is the number of entries, it becomes the last
// one. The edits are appended in the order of the text.
func (d *document) move(list []sumsearch.Edit, entry *node, spelledKey string, position int) []sumsearch.Edit {
	from, to := removalRange(entry, entry)
	removal := sumsearch.Edit{From: from, To: to}
	colonAndValue := [2]int{entry.NameEnd, entry.To}
	if movesTowardsStart := position < entry.Index; movesTowardsStart {
		at := entry.Up.Parts[position].Start
		insertion := sumsearch.Edit{From: at, To: at, New: spelledKey, Copy: colonAndValue}
		separator := sumsearch.Edit{From: at, To: at, New: d.separator()}
		return append(list, insertion, separator, removal)
	}
	predecessor := entry.Up.Parts[position-1] // the entry that the moved one will follow
	at := predecessor.To
	insertion := sumsearch.Edit{From: at, To: at, New: d.separator() + spelledKey, Copy: colonAndValue}
	return append(list, removal, insertion)
}

// insert appends the edit that puts a missing entry back at its sorted position. It returns false if the map already
// has an entry of that name, or if the value does not decode.
func (d *document) insert(list []sumsearch.Edit, c change) ([]sumsearch.Edit, bool) {
	parent := c.at // the map that lacks the entry; c.name is the key of the entry, and c.old its JSON
	text, ok := d.spellJSON(parent.Type.Elem(), c.old)
	position, taken := d.sortedPosition(parent, c.name)
	if !ok || taken {
		return list, false
	}
	entry := d.spellName(c.name) + ":" + text
	switch {
	case len(parent.Parts) == 0:
		emptyMap, _ := d.spellJSON(parent.Type, "{}") // map[] or {}
		opening, closing := emptyMap[:len(emptyMap)-1], emptyMap[len(emptyMap)-1:]
		return append(list, sumsearch.Edit{From: parent.From, To: parent.To, New: opening + entry + closing}), true
	case position == len(parent.Parts):
		at := parent.Parts[position-1].To
		return append(list, sumsearch.Edit{From: at, To: at, New: d.separator() + entry}), true
	}
	at := parent.Parts[position].Start
	return append(list, sumsearch.Edit{From: at, To: at, New: entry + d.separator()}), true
}

// spellName returns a name as the document writes it: in quotes in JSON, and bare in a dump of Go values.
func (d *document) spellName(name string) string {
	if d.isDump {
		return name
	}
	return jsontree.Quote(name)
}

// separator returns what stands between two entries: a comma in JSON, and a space in a dump of Go values.
func (d *document) separator() string {
	if d.isDump {
		return " "
	}
	return ","
}

// sortedPosition returns the index at which the key name belongs in the sorted map n, and whether n already has that key.
func (d *document) sortedPosition(n *node, name string) (int, bool) {
	return slices.BinarySearchFunc(n.Parts, name, func(p *node, name string) int { return d.compareKeys(n, p.Name, name) })
}

// compareKeys orders two keys of the map n. A dump sorts numeric keys by value, while JSON sorts them as text.
func (d *document) compareKeys(n *node, a, b string) int {
	if d.isDump && hasNumericKeys(n) {
		x, _ := strconv.Atoi(a)
		y, _ := strconv.Atoi(b)
		return x - y
	}
	return strings.Compare(a, b)
}

// hasNumericKeys reports whether the names in a map are numbers.
func hasNumericKeys(n *node) bool {
	return n.Type != nil && n.Type.Kind() == reflect.Map && n.Type.Key().ConvertibleTo(reflect.TypeFor[int]())
}

// removalRange returns the range of text to delete in order to remove the entries from first to last from their map or
// list. It includes the separator after them or, if they are the last entries, the separator before them.
func removalRange(first, last *node) (from, to int) {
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
