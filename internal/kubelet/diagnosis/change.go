package diagnosis

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/kubelet/sumsearch"
)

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
	if n.Type == nil || n.Type.Kind() != reflect.Map {
		return false
	}
	return n.Type.Key().Kind() != reflect.String // the other keys that JSON allows are integers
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
