package diagnosis

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
)

// describe sets the kind, path and values of x from a list of differences, which must not be empty. One difference
// becomes the main one, and the others go into x.Also. describe may reorder the list.
//
// If the only difference is in a value that may contain secrets, x shows at most the changed bytes, and describe returns
// their offset within the value. Otherwise it returns 0.
func (x *Explanation) describe(list []difference) (offsetInValue int) {
	x.Kind = kindOfDifferences(list)
	switch x.Kind {
	case KindKey: // a renamed member shows as one that was removed and one that was added
		removed, added := list[0].was, list[1].now
		x.Path, x.Old, x.New = added.Path(), removed.Written, added.Written
		return 0
	case KindPair: // several changes without a pattern
		// A change to a container tells the user more than one to the shared resources, such as the default cpuset. The file
		// lists the containers after those resources, so make the last difference the main one.
		slices.Reverse(list)
		// An added entry decides the kind, as when a container was added and its CPUs were removed from the default cpuset.
		if mainIsAddedEntry := list[0].was == nil; mainIsAddedEntry {
			x.Kind = KindAdded
		}
	}
	x.setChanges(list)
	if len(list) == 1 && isSecret(list[0].either()) {
		return x.narrowToChangedBytes()
	}
	return 0
}

// setChanges stores the first difference of the list as the path and values of x, and the others in x.Also. x.Kind must be
// set. If a value differs only in its quotes, setChanges also sets x.Text, because the two values would look the same.
func (x *Explanation) setChanges(list []difference) {
	for i, d := range list {
		c := d.change()
		if x.Kind == KindAdded && d.was == nil {
			c.New = "" // the path of an added entry is enough
		}
		if i == 0 {
			x.Path, x.Old, x.New = c.Path, c.Old, c.New
		} else {
			x.Also = append(x.Also, c)
		}
	}
	if onlyQuotesDiffer := x.Kind == KindValue && x.Old == x.New; onlyQuotesDiffer {
		x.Text = "the quotes around the value of " + x.Path + " were removed"
		if list[0].now.Kind == '"' {
			x.Text = "the value of " + x.Path + " was put in quotes"
		}
	}
}

// kindOfDifferences returns the kind of explanation that sums up a list of differences, which must not be empty. It
// returns KindPair for several differences that follow no pattern.
func kindOfDifferences(list []difference) string {
	allAdded, allMissing, allNullOrEmpty := true, true, true
	for _, d := range list {
		allAdded = allAdded && d.was == nil
		allMissing = allMissing && d.now == nil
		allNullOrEmpty = allNullOrEmpty && d.isInBothFiles() && isNullOrEmpty(d.was) && isNullOrEmpty(d.now)
	}
	first := list[0]
	// A struct field that only the damaged file has is KindNull if it is empty and nothing else differs. Otherwise it is KindAdded.
	emptyFieldAdded := allAdded && len(list) == 1 && isField(first.now) && isNullOrEmpty(first.now)
	// A struct field that only the original has is KindNull whatever its value, because KindMissing is for entries of maps and
	// lists. If several things are missing, the first decides, since the explanation names that one.
	fieldLeftOut := allMissing && isField(first.was)
	switch {
	case len(list) == 2 && first.isRenamed(list[1]):
		return KindKey
	case len(list) == 2 && first.isExchanged(list[1]):
		return KindSwapped
	case allNullOrEmpty || emptyFieldAdded || fieldLeftOut:
		return KindNull
	case allAdded:
		return KindAdded
	case allMissing:
		return KindMissing
	case len(list) == 1:
		return KindValue
	}
	return KindPair
}

// narrowToChangedBytes keeps a secret value out of x. It cuts x.Old and x.New down to the bytes that differ, and clears
// both if those are many. It returns the offset of the first changed byte within the value.
func (x *Explanation) narrowToChangedBytes() (offsetInValue int) {
	const maxShown = 8
	from, oldEnd, newEnd := differingRange(x.Old, x.New)
	x.Kind, x.Old, x.New = KindByte, x.Old[from:oldEnd], x.New[from:newEnd]
	if len(x.Old)+len(x.New) > maxShown {
		x.Old, x.New = "", ""
	}
	return from
}

// located is a name or a value together with its position in the file.
type located struct {
	*node
	isName   bool
	from, to int // without quotation marks
}

// eachNameAndValue calls yield for each name and value of a file of version v, including those of its embedded JSON.
func eachNameAndValue(blob []byte, v Version, yield func(located)) {
	// offsetInFile converts an offset in the tree's text to an offset in blob.
	walk := func(tree *jsontree.Tree, offsetInFile func(int) int) {
		const quote = len(`"`)
		for _, n := range tree.Nodes {
			if hasName := n.NameEnd > n.Start+quote; hasName {
				yield(located{node: n, isName: true, from: offsetInFile(n.Start + quote), to: offsetInFile(n.NameEnd - quote)})
			}
			from, to := n.From, n.To
			if n.Kind == '"' && n.Whole {
				from, to = from+quote, to-quote
			}
			yield(located{node: n, from: offsetInFile(from), to: offsetInFile(to)})
		}
	}
	file := jsontree.Parse(blob, v.Type)
	walk(file, func(i int) int { return i })
	if data := dataString(v, file); data != nil && data.Whole {
		contentStart, escaped := data.From+len(`"`), quotedOffsets(data.Value)
		walk(innerDocument(v, data.Value).Tree, func(i int) int { return contentStart + int(escaped[i]) })
	}
}

// quotedOffsets maps the offset of each character of text, and of its end, to the offset that it has once text is
// escaped as the content of a JSON string.
func quotedOffsets(text string) []int32 {
	offsets, escapedLength := make([]int32, len(text)+1), int32(0)
	lengths := map[rune]int32{}
	for i, r := range text {
		offsets[i] = escapedLength
		if lengths[r] == 0 {
			lengths[r] = int32(len(jsontree.Quote(string(r))) - len(`""`))
		}
		escapedLength += lengths[r]
	}
	offsets[len(text)] = escapedLength
	return offsets
}

// locate sets x.Offset and x.Length to the position of x.Path in the file: of its name for KindKey, and otherwise of its
// value. For KindByte, it narrows them to the changed bytes, which start at offsetInValue.
func (x *Explanation) locate(blob []byte, v Version, offsetInValue int) {
	wantsName := x.Kind == KindKey
	eachNameAndValue(blob, v, func(item located) {
		alreadyFound := x.Offset >= 0
		if alreadyFound || item.isName != wantsName || item.Path() != x.Path {
			return
		}
		if x.Kind == KindByte {
			x.Offset, x.Length = int64(item.from+offsetInValue), int64(len(x.New))
		} else {
			x.Offset, x.Length = int64(item.from), int64(item.to-item.from)
		}
	})
}

// pinpoint fills in x for a damaged file that cannot be parsed, and so cannot be compared value by value. now is the
// damaged file. was is its original, which was reconstructed either by guessing a few bytes, or from a second copy of
// the state in the same file.
//
// x describes the range from the first to the last byte in which was and now differ, in the first of these ways that applies:
//   - The range has NUL bytes: x says where the damage starts.
//   - It lies within one name or value: x shows all of that name or value, unless it may contain secrets.
//   - It is short: x shows the changed bytes.
//   - It is long: x says that one of the file's two copies of the state is damaged.
func (x *Explanation) pinpoint(was, now []byte, v Version) {
	const maxShown = 40
	from, wasEnd, nowEnd := differingRange(was, now)
	x.Offset, x.Length = int64(from), int64(nowEnd-from)
	if hasNULs := bytes.IndexByte(now[from:nowEnd], 0) >= 0; hasNULs {
		x.Kind = KindTruncated
		x.Path = v.Data // this kind names no single value, only the member with the embedded JSON, if the version has one
		x.Text = fmt.Sprintf("NUL bytes replace a part of the content, starting at byte %d", from)
		return
	}
	around, path := innermostAround(was, v, from, wasEnd)
	x.Path = path
	unescaped := func(text []byte) string {
		if v.Data != "" && strings.HasPrefix(path, v.Data+".") { // embedded JSON is escaped twice
			text = []byte(jsontree.Unquote(text))
		}
		return jsontree.Unquote(text)
	}
	switch {
	case around != nil && !around.isName && isSecret(around.node): // show none of the value
		x.Kind = KindByte
	case around != nil:
		x.Kind = KindValue
		if around.isName {
			x.Kind = KindKey
		}
		growth := nowEnd - wasEnd // how much longer the damaged name or value is
		oldText, newText := was[around.from:around.to], now[around.from:around.to+growth]
		x.Old, x.New = unescaped(oldText), unescaped(newText)
		x.Offset, x.Length = int64(around.from), int64(len(newText))
	case wasEnd-from <= maxShown && nowEnd-from <= maxShown:
		x.Kind, x.Old, x.New = KindByte, unescaped(was[from:wasEnd]), unescaped(now[from:nowEnd])
	default: // too many bytes to have been guessed, so the original comes from the second copy
		x.Kind = KindHalves
		x.Text = "one of the two copies of the state in the file is damaged, and can be restored from the other"
	}
}

// innermostAround returns the smallest name or scalar value of a file that contains the bytes [from:to], and its path.
// It also looks into the JSON that the file embeds in the string v.Data. That string itself does not count as a value.
//
// found is nil if the bytes are not within one name or value, for example because they include a comma between two
// members. path is then v.Data if the bytes lie within the embedded JSON, and otherwise empty.
func innermostAround(blob []byte, v Version, from, to int) (found *located, path string) {
	smallest := len(blob)
	eachNameAndValue(blob, v, func(item located) {
		size := item.to - item.from
		if contains := item.from <= from && to <= item.to; !contains || size > smallest {
			return
		}
		isTopLevel := item.Up != nil && item.Up.Up == nil
		isScalar := len(item.Parts) == 0 && item.Kind != '{' && item.Kind != '['
		isEmbeddedJSON := !item.isName && isTopLevel && item.Name == v.Data
		switch {
		case isEmbeddedJSON:
			path = v.Data
		case item.isName || isScalar:
			found, path, smallest = &item, item.Path(), size
		}
	})
	return found, path
}
