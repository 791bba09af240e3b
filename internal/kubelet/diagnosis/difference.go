package diagnosis

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
)

// difference is a value that differs between the original and the damaged file. A side is nil if that file lacks
// the value.
type difference struct{ was, now *node }

// comparison collects the differences between two files.
type comparison struct {
	version     Version
	broken      bool // one of the files, or the JSON embedded in it, cannot be parsed
	differences []difference
}

func (c *comparison) addDifference(was, now *node) {
	c.differences = append(c.differences, difference{was, now})
}

// compare records in c.differences where two values differ in meaning. was is the value in the original file, and now is
// the value in the damaged file. compare descends into objects, lists and embedded JSON.
func (c *comparison) compare(was, now *node) {
	if was.Raw == now.Raw {
		return
	}
	// c.version.Data is the name of the string that embeds JSON, or empty if the version has none.
	embedsJSON := was.Kind == '"' && c.version.Data != "" && was.Path() == c.version.Data
	onlyOneIsEmpty := isNullOrEmpty(was) != isNullOrEmpty(now)
	switch {
	case was.Kind != now.Kind:
		c.addDifference(was, now)
	case embedsJSON:
		c.compareEmbedded(was.Value, now.Value)
	case onlyOneIsEmpty && (hasOneEntry(was) || hasOneEntry(now)): // naming the only entry tells the user more than naming the map
		c.compareMembers(was, now)
	case onlyOneIsEmpty: // one difference, and not one for each part
		c.addDifference(was, now)
	case was.Kind == '{':
		c.compareMembers(was, now)
	case was.Kind == '[':
		c.compareElements(was, now)
	case was.Value != now.Value:
		c.addDifference(was, now)
	}
}

// compareEmbedded records the differences between the JSON that the original and the current file embed in a string.
// If either text does not parse, it sets c.broken instead.
func (c *comparison) compareEmbedded(wasJSON, nowJSON string) {
	was, now := innerDocument(c.version, wasJSON), innerDocument(c.version, nowJSON)
	c.broken = !was.Complete() || !now.Complete()
	if !c.broken {
		c.compare(was.Top(), now.Top())
	}
}

// hasOneEntry reports whether n is a map with exactly one entry.
func hasOneEntry(n *node) bool { return len(n.Parts) == 1 && n.Parts[0].Key }

// compareMembers compares two objects. It pairs their members by the name as it is written, and records those without a
// partner as missing or added.
func (c *comparison) compareMembers(was, now *node) {
	unpaired := map[string]*node{} // the members of now that have no partner yet, by name
	for _, n := range now.Parts {
		unpaired[n.Written] = n // if a name occurs twice, the last one counts
	}
	var pairs []difference
	for _, n := range was.Parts {
		if other := unpaired[n.Written]; other != nil {
			pairs = append(pairs, difference{n, other})
			delete(unpaired, n.Written)
		} else {
			c.addDifference(n, nil)
		}
	}
	c.comparePairs(pairs)
	for _, n := range now.Parts {
		if isAdded := unpaired[n.Written] == n; isAdded {
			c.addDifference(nil, n)
		}
	}
}

// comparePairs compares the two values of each pair. If exactly two values were swapped, it records them as they
// are and does not compare their parts.
func (c *comparison) comparePairs(list []difference) {
	different := slices.DeleteFunc(list, func(d difference) bool { return d.was.Raw == d.now.Raw })
	if len(different) == 2 && different[0].isExchanged(different[1]) {
		c.differences = append(c.differences, different...)
		return
	}
	for _, d := range different {
		c.compare(d.was, d.now)
	}
}

// isExchanged reports whether the values of d and other were swapped: each now has the value that the other had.
func (d difference) isExchanged(other difference) bool {
	return d.isInBothFiles() && other.isInBothFiles() && d.was.Raw == other.now.Raw && d.now.Raw == other.was.Raw
}

// isInBothFiles reports whether the value was changed, rather than added or removed.
func (d difference) isInBothFiles() bool { return d.was != nil && d.now != nil }

// either returns the original value, or the current one if the value was added.
func (d difference) either() *node { return cmp.Or(d.was, d.now) }

// compareElements records the differences between two lists. Lists of equal length are compared element by element. If
// the lengths differ because elements were inserted or removed in one place, it records those elements. If they differ in
// any other way, it records the whole lists as one difference.
func (c *comparison) compareElements(was, now *node) {
	before, after := was.Parts, now.Parts
	if len(before) == len(after) {
		var list []difference
		for i := range before {
			list = append(list, difference{before[i], after[i]})
		}
		c.comparePairs(list)
		return
	}
	// Drop the elements that both lists start or end with.
	for len(before) > 0 && len(after) > 0 && before[0].Raw == after[0].Raw {
		before, after = before[1:], after[1:]
	}
	for len(before) > 0 && len(after) > 0 && before[len(before)-1].Raw == after[len(after)-1].Raw {
		before, after = before[:len(before)-1], after[:len(after)-1]
	}
	if len(before) > 0 && len(after) > 0 {
		c.addDifference(was, now)
		return
	}
	for _, n := range before {
		c.addDifference(n, nil)
	}
	for _, n := range after {
		c.addDifference(nil, n)
	}
}

// entries returns the recorded differences as they should be shown to the user.
//
// The kubelet leaves an empty map out of the file. If the first pod is added, for example, the whole map of pods
// therefore seems to be new. A map that only one of the two files has is replaced by its entries, so that the user sees
// the pod.
func (c *comparison) entries() (list []difference) {
	isOnlyARename := len(c.differences) == 2 && c.differences[0].isRenamed(c.differences[1])
	if isOnlyARename { // kindOfDifferences recognises a rename only as exactly this pair, so a renamed map must stay whole
		return c.differences
	}
	for _, d := range c.differences {
		n := d.either()
		isMapField := isField(n) && len(n.Parts) > 0 && n.Parts[0].Key
		if d.isInBothFiles() || !isMapField {
			list = append(list, d)
			continue
		}
		for _, entry := range n.Parts {
			if d.now == nil {
				list = append(list, difference{was: entry})
			} else {
				list = append(list, difference{now: entry})
			}
		}
	}
	return list
}

// isRenamed reports whether d is a missing member and other is the same value under a new name.
func (d difference) isRenamed(other difference) bool {
	if d.now != nil || other.was != nil {
		return false
	}
	removed, added := d.was, other.now
	return removed.Raw == added.Raw && removed.Up != nil && removed.Up.Path() == added.Up.Path()
}

// textOf returns the JSON of a value, or the content of a string without its quotes.
func textOf(n *node) string {
	switch {
	case n == nil:
		return ""
	case n.Kind == '"':
		return n.Value
	}
	return n.Raw
}

// change returns d as it is shown to the user: the path of the value, and its old and new text.
func (d difference) change() Change {
	return Change{Path: d.either().Path(), Old: textOf(d.was), New: textOf(d.now)}
}

// explainDifferences describes how the damaged file differs from its original, which is of version v.
func (e *explainer) explainDifferences(original *jsontree.Tree, v Version) Explanation {
	was, current := original.Text, e.tree(v.Type)
	c := &comparison{version: v, broken: !current.Complete()}
	if !c.broken {
		c.compare(original.Top(), current.Top())
	}
	x := Explanation{Offset: -1}
	switch {
	case c.broken: // the JSON does not parse, so only bytes can be compared
		x.pinpoint(was, e.blob, v)
	case len(c.differences) == 0:
		firstChange, _, _ := differingRange(was, e.blob)
		x.Kind, x.Path, x.Offset = KindEncoding, v.Data, int64(firstChange)
		x.Text = "the JSON was rewritten with a different order or different white space"
	default:
		offsetInValue := x.describe(c.entries())
		x.locate(e.blob, v, offsetInValue)
	}
	x.Text = cmp.Or(x.Text, x.sentence())
	return x
}

// differingRange strips the common prefix and suffix of two texts. What remains is a[from:endA] and b[from:endB].
func differingRange[T string | []byte](a, b T) (from, endA, endB int) {
	for from < len(a) && from < len(b) && a[from] == b[from] {
		from++
	}
	endA, endB = len(a), len(b)
	for endA > from && endB > from && a[endA-1] == b[endB-1] {
		endA, endB = endA-1, endB-1
	}
	return from, endA, endB
}
