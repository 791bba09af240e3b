package diagnosis

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
)

// difference is a value that differs between the original and the damaged file. A side is nil if that file lacks
// the value.
type difference struct{ was, now *node }

// comparison collects the differences between two files.
type comparison struct {
	v      Version
	broken bool // one of the files, or the JSON embedded in it, cannot be parsed
	list   []difference
}

func (c *comparison) addDifference(was, now *node) { c.list = append(c.list, difference{was, now}) }

// compare records where two values differ in meaning. It descends into embedded JSON, objects and lists. An empty
// object or list against a filled one counts as one difference, unless the filled one is a map with a single entry,
// which is then recorded itself.
func (c *comparison) compare(was, now *node) {
	sameKind := was.Kind == now.Kind && isNullOrEmpty(was) == isNullOrEmpty(now)
	switch {
	case was.Raw == now.Raw:
	case c.v.Data != "" && was.Path() == c.v.Data && was.Kind == '"' && now.Kind == '"':
		x, y := innerDocument(c.v, was.Value), innerDocument(c.v, now.Value)
		c.broken = !x.Complete() || !y.Complete()
		if !c.broken {
			c.compare(x.Top(), y.Top())
		}
	case was.Kind == '{' && now.Kind == '{' && (sameKind || hasOneEntry(was) || hasOneEntry(now)):
		c.members(was, now)
	case was.Kind == '[' && sameKind:
		c.elements(was, now)
	case !sameKind || was.Value != now.Value:
		c.addDifference(was, now)
	}
}

// hasOneEntry reports whether n is a map with exactly one entry.
func hasOneEntry(n *node) bool { return len(n.Parts) == 1 && n.Parts[0].Key }

// members compares two objects. It pairs their members by the name as it is written, and records those without a
// partner as missing or added.
func (c *comparison) members(was, now *node) {
	names := map[string]*node{}
	for _, n := range now.Parts {
		names[n.Written] = n // if a name occurs twice, the last one counts
	}
	var both []difference
	for _, n := range was.Parts {
		if other := names[n.Written]; other != nil {
			both = append(both, difference{n, other})
			delete(names, n.Written)
		} else {
			c.addDifference(n, nil)
		}
	}
	c.comparePairs(both)
	for _, n := range now.Parts {
		if names[n.Written] == n {
			c.addDifference(nil, n)
		}
	}
}

// comparePairs compares the two values of each pair. If exactly two values were swapped, it records them as they
// are and does not compare their parts.
func (c *comparison) comparePairs(list []difference) {
	different := slices.DeleteFunc(list, func(d difference) bool { return d.was.Raw == d.now.Raw })
	if len(different) == 2 && different[0].isExchanged(different[1]) {
		c.list = append(c.list, different...)
		return
	}
	for _, d := range different {
		c.compare(d.was, d.now)
	}
}

// isExchanged reports whether the values of d and other were swapped: each now has the value that the other had.
func (d difference) isExchanged(other difference) bool {
	return d.was != nil && d.now != nil && other.was != nil && other.now != nil && d.was.Raw == other.now.Raw && d.now.Raw == other.was.Raw
}

// elements compares two lists. If their lengths differ only because elements were inserted or removed in one
// place, it records those elements. Otherwise it records the whole lists.
func (c *comparison) elements(was, now *node) {
	x, y := was.Parts, now.Parts
	if len(x) == len(y) {
		var list []difference
		for i := range x {
			list = append(list, difference{x[i], y[i]})
		}
		c.comparePairs(list)
		return
	}
	for len(x) > 0 && len(y) > 0 && x[0].Raw == y[0].Raw {
		x, y = x[1:], y[1:]
	}
	for len(x) > 0 && len(y) > 0 && x[len(x)-1].Raw == y[len(y)-1].Raw {
		x, y = x[:len(x)-1], y[:len(y)-1]
	}
	if len(x) > 0 && len(y) > 0 {
		c.addDifference(was, now)
		return
	}
	for _, n := range x {
		c.addDifference(n, nil)
	}
	for _, n := range y {
		c.addDifference(nil, n)
	}
}

// entries returns the recorded differences. If a whole map was added or is missing, it returns one difference for each
// entry instead, because the kubelet leaves an empty map out of the file. A pair of differences that is only a renamed
// member is returned as it is.
func (c *comparison) entries() (list []difference) {
	if len(c.list) == 2 && c.list[0].isRenamed(c.list[1]) {
		return c.list
	}
	for _, d := range c.list {
		n := cmp.Or(d.was, d.now)
		inBothFiles := d.was != nil && d.now != nil
		isMapField := !n.Key && !n.Element && len(n.Parts) > 0 && n.Parts[0].Key
		if inBothFiles || !isMapField {
			list = append(list, d)
			continue
		}
		for _, entry := range n.Parts {
			if d.now == nil {
				list = append(list, difference{entry, nil})
			} else {
				list = append(list, difference{nil, entry})
			}
		}
	}
	return list
}

// isRenamed reports whether d is a missing member and other is the same value under a new name.
func (d difference) isRenamed(other difference) bool {
	return d.now == nil && other.was == nil && d.was.Raw == other.now.Raw && d.was.Up != nil && d.was.Up.Path() == other.now.Up.Path()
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

func (d difference) change() Change {
	return Change{cmp.Or(d.was, d.now).Path(), textOf(d.was), textOf(d.now)}
}

// explainDifferences describes how the file differs from its original, was. If words is not empty, the files
// differ only in their encoding, and words is the description.
func (e *explainer) explainDifferences(was []byte, words string) Explanation {
	x := Explanation{Offset: -1, Text: words}
	v := e.core.Read(was)[0]
	first, _, _ := differingRange(was, e.blob)
	old, now := jsontree.Parse(was, v.Type), e.tree(v.Type)
	c := &comparison{v: v, broken: !now.Complete()}
	if words == "" && !c.broken {
		c.compare(old.Top(), now.Top())
	}
	switch {
	case words != "":
		x.Kind, x.Offset = KindEncoding, int64(first)
	case c.broken:
		x.pinpoint(was, e.blob, v)
	case len(c.list) == 0:
		x.Kind, x.Path, x.Offset = KindEncoding, v.Data, int64(first)
		x.Text = "the JSON was rewritten with a different order or different white space"
	default:
		x.locate(e.blob, v, x.describe(c.entries()))
	}
	x.Text = cmp.Or(x.Text, x.sentence())
	return x
}

// describe sets the kind, path and values of x from a list of differences, which must not be empty. One difference
// becomes the main one, and the others go into x.Also.
//
// If the only difference is in a secret value, x shows just the changed bytes, or nothing if they are many. skip is
// then their offset within the value.
func (x *Explanation) describe(list []difference) (skip int) {
	allAdded, allMissing, allNullOrEmpty := true, true, true
	for _, d := range list {
		if d.was != nil {
			allAdded = false
		}
		if d.now != nil {
			allMissing = false
		}
		if d.was == nil || d.now == nil || !isNullOrEmpty(d.was) || !isNullOrEmpty(d.now) {
			allNullOrEmpty = false
		}
	}
	first := list[0]
	x.Kind = KindPair
	switch {
	case len(list) == 2 && first.isRenamed(list[1]):
		x.Kind = KindKey
		x.Path = list[1].now.Path()
		x.Old, x.New = first.was.Written, list[1].now.Written
		return 0
	case len(list) == 2 && first.isExchanged(list[1]):
		x.Kind = KindSwapped
	case allAdded:
		x.Kind = KindAdded
		if n := first.now; len(list) == 1 && !n.Key && !n.Element && isNullOrEmpty(n) {
			x.Kind = KindNull
		}
	case allMissing:
		x.Kind = KindMissing
		if n := first.was; !n.Key && !n.Element {
			x.Kind = KindNull
		}
	case allNullOrEmpty:
		x.Kind = KindNull
	case len(list) == 1:
		x.Kind = KindValue
	default: // name the change to a container before the change to the shared resources
		slices.Reverse(list)
		first = list[0]
		if first.was == nil {
			x.Kind = KindAdded
		}
	}
	c := first.change()
	x.Path, x.Old, x.New = c.Path, c.Old, c.New
	if onlyQuotesDiffer := x.Kind == KindValue && c.Old == c.New; onlyQuotesDiffer {
		x.Text = "the quotes around the value of " + x.Path + " were removed"
		if first.now.Kind == '"' {
			x.Text = "the value of " + x.Path + " was put in quotes"
		}
	}
	if x.Kind == KindAdded {
		x.New = ""
	}
	for _, d := range list[1:] {
		c := d.change()
		if x.Kind == KindAdded && d.was == nil {
			c.New = ""
		}
		x.Also = append(x.Also, c)
	}
	if isSecret(cmp.Or(first.was, first.now)) && len(list) == 1 {
		from, to, end := differingRange(x.Old, x.New)
		x.Kind, x.Old, x.New = KindByte, x.Old[from:to], x.New[from:end]
		if len(x.Old)+len(x.New) > 8 {
			x.Old, x.New = "", ""
		}
		return from
	}
	return 0
}

// differingRange strips the common prefix and suffix of two texts. What remains is a[from:to] and b[from:end].
func differingRange[T string | []byte](a, b T) (from, to, end int) {
	for from < len(a) && from < len(b) && a[from] == b[from] {
		from++
	}
	to, end = len(a), len(b)
	for to > from && end > from && a[to-1] == b[end-1] {
		to, end = to-1, end-1
	}
	return from, to, end
}

// eachPlace calls yield for each name and value of a file, including those of its embedded JSON. The offsets are
// positions in the file, and exclude quotation marks.
func eachPlace(blob []byte, v Version, yield func(n *node, isName bool, from, to int)) {
	each := func(t *jsontree.Tree, inFile func(int) int) {
		for _, n := range t.Nodes {
			if n.NameEnd > n.Start+1 {
				yield(n, true, inFile(n.Start+1), inFile(n.NameEnd-1))
			}
			from, to := n.From, n.To
			if n.Kind == '"' && n.Whole {
				from, to = from+1, to-1
			}
			yield(n, false, inFile(from), inFile(to))
		}
	}
	file := jsontree.Parse(blob, v.Type)
	each(file, func(i int) int { return i })
	if data := dataString(v, file); data != nil && data.Whole {
		at := quotedOffsets(data.Value)
		each(innerDocument(v, data.Value).Tree, func(i int) int { return data.From + 1 + at[i] })
	}
}

// quotedOffsets returns for each character of text its offset after text is escaped as a JSON string.
func quotedOffsets(text string) []int {
	list, at := make([]int, len(text)+1), 0
	for i, r := range text {
		list[i] = at
		at += len(jsontree.Quote(string(r))) - 2
	}
	list[len(text)] = at
	return list
}

// locate sets the offset and length of x to the position of x.Path in the file: of its name for KindKey, and otherwise
// of its value. For KindByte, it narrows them to the changed bytes, which start skip bytes into the value.
func (x *Explanation) locate(blob []byte, v Version, skip int) {
	eachPlace(blob, v, func(n *node, isName bool, from, to int) {
		if isName != (x.Kind == KindKey) || x.Offset >= 0 || n.Path() != x.Path {
			return
		}
		if x.Kind == KindByte {
			from, to = from+skip, from+skip+len(x.New)
		}
		x.Offset, x.Length = int64(from), int64(to-from)
	})
}

// pinpoint explains a file that cannot be parsed, from the one range of bytes in which it differs from the
// original.
func (x *Explanation) pinpoint(was, now []byte, v Version) {
	from, to, end := differingRange(was, now) // was[from:to] became now[from:end]
	x.Offset, x.Length = int64(from), int64(end-from)
	smallest, secret := len(was), false
	start, stop := 0, 0 // the smallest name or plain value of the original that contains the changed bytes
	eachPlace(was, v, func(n *node, isName bool, first, last int) {
		switch {
		case first > from || to > last || last-first > smallest: // not around the change, or not the smallest
		case !isName && n.Name == v.Data && n.Up != nil && n.Up.Up == nil: // the string with the embedded JSON
			x.Path = v.Data
		case isName || (len(n.Parts) == 0 && n.Kind != '{' && n.Kind != '['):
			x.Kind = KindValue
			x.Path = n.Path()
			start, stop = first, last
			smallest = last - first
			secret = !isName && isSecret(n)
			if isName {
				x.Kind = KindKey
			}
		}
	})
	const maxShown = 40
	unescaped := func(b []byte) string {
		if strings.HasPrefix(x.Path, v.Data+".") && v.Data != "" { // embedded JSON is escaped twice
			b = []byte(jsontree.Unquote(b))
		}
		return jsontree.Unquote(b)
	}
	switch {
	case bytes.IndexByte(now[from:end], 0) >= 0:
		x.Kind = KindTruncated
		x.Path = v.Data
		x.Text = fmt.Sprintf("NUL bytes replace a part of the content, starting at byte %d", from)
	case secret:
		x.Kind = KindByte
	case x.Kind != "": // the change is within one name or value
		x.Old, x.New = unescaped(was[start:stop]), unescaped(now[start:stop+end-to])
		x.Offset, x.Length = int64(start), int64(stop-start+end-to)
	case to-from <= maxShown && end-from <= maxShown:
		x.Kind, x.Old, x.New = KindByte, unescaped(was[from:to]), unescaped(now[from:end])
	default:
		x.Kind = KindHalves
		x.Text = "one of the two copies of the state in the file is damaged, and can be restored from the other"
	}
}
