package diagnosis

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
	"github.com/kubeckpt/ckpt/internal/text/oldjson"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// explainUnknown describes the damage of a file whose original was not found.
func (e *explainer) explainUnknown(versions []Version) {
	x := Explanation{Kind: KindUnknown, Confidence: Possible, Tried: e.tried, Offset: -1, Text: "no single change explains the checksum"}
	switch fault := jsonfault.Find(e.blob); {
	case fault != nil:
		e.explainTruncation(versions, fault)
		if len(e.found) > 0 {
			return
		}
		x.Offset, x.Text = fault.Offset, "could not reconstruct a valid file"
	case len(versions[0].Sums) > 0: // the file decodes
		if versions[0].Sums[0].Stored == 0 {
			e.noChecksum(versions[0])
			return
		}
		e.entryMissing(versions[0])
	default: // valid JSON that does not decode
		x.Text = "could not reconstruct a valid file"
		var wrong *json.UnmarshalTypeError
		if errors.As(oldjson.Unmarshal(e.blob, reflect.New(versions[0].Type).Interface()), &wrong) {
			x.Offset = wrong.Offset
		}
	}
	if e.stopped() {
		x.Text += "; the search was stopped early"
	}
	e.found = append(e.found, x)
}

// noChecksum explains a file without a checksum. The only original that it can offer is the current content with a
// computed checksum.
func (e *explainer) noChecksum(v Version) {
	sum := strconv.FormatUint(v.Sums[0].Computed, 10)
	x := Explanation{Kind: KindValue, Path: v.Fields[0], Old: sum, Confidence: Possible, Tried: e.tried, Offset: -1,
		Text: "the file has no checksum, so its content cannot be verified; the computed checksum is " + sum}
	top := e.tree(v.Type).Top()
	if n := top.Part(v.Fields[0]); n != nil {
		x.New, x.Offset, x.Length = n.Value, int64(n.From), int64(n.To-n.From)
		x.Was = replaced(e.blob, n.From, n.To, sum)
	} else if end := top.To - 1; len(top.Parts) > 0 {
		x.Was = replaced(e.blob, end, end, ","+jsontree.Quote(v.Fields[0])+":"+sum)
	}
	if decides, _ := e.core.Good(x.Was); !decides {
		x.Was = nil // the embedded JSON cannot be read either
	}
	e.found = append(e.found, x)
}

// entryMissing reports CPUs or reserved memory that no entry accounts for, since they suggest a removed entry.
func (e *explainer) entryMissing(v Version) {
	s := e.newSearch(v, v.Sums[0], e.tree(v.Type))
	if s == nil {
		return
	}
	s.ctx = context.WithoutCancel(s.ctx) // it is cheap, and the search may have been stopped
	add := func(text string) {
		e.found = append(e.found, Explanation{Kind: KindMissing, Path: "entries", Confidence: Possible, Offset: -1, Text: "an entry seems to be missing: " + text})
	}
	if c := s.cpuSets(); c.pool >= 0 && c.once.BitLen() > 0 {
		if left := c.leftOver(); !isEmpty(left) {
			add(words.CPUsAre(formatCPUs(left)) + " unassigned")
		}
	}
	tables, blocks := memoryIn(s.doc.Tree)
	left := leftOver(tables, blocks)
	for _, key := range slices.SortedFunc(maps.Keys(left), func(a, b pool) int { return strings.Compare(a.node+a.resource, b.node+b.resource) }) {
		add(fmt.Sprintf("NUMA node %s reserves %d bytes of %s that are assigned to no container", key.node, left[key], key.resource))
	}
}

// fileEnd matches the end of a complete state file.
var fileEnd = regexp.MustCompile(`"(dataC|c|C)hecksum"\s*:\s*[0-9]+\s*}\s*$`)

// explainTruncation explains a file whose JSON ends early or has a syntax error, and lists the entries that are
// complete before that point. It records nothing for a file that is empty or does not look like a state file.
func (e *explainer) explainTruncation(versions []Version, fault *jsonfault.Fault) {
	v, t := closestVersion(e.blob, versions)
	if fault.Reason == jsonfault.Empty || len(t.Nodes) == 0 {
		return
	}
	endsInObject := t.Top().Kind == '{' && t.End >= len(e.blob)
	if fault.Reason != jsonfault.NUL && len(t.Nodes) == 1 && !endsInObject {
		return // no part of it looks like a state file
	}
	x := Explanation{Kind: KindTruncated, Confidence: Certain, Offset: int64(t.End), Length: int64(len(e.blob) - t.End), Whole: entriesOf(t.Top())}
	if data := dataString(v, t); data != nil {
		x.Whole = append(x.Whole, entriesOf(innerDocument(v, decodePrefix(e.blob[data.From+1:data.To])).Top())...)
	}
	entries := fmt.Sprintf("%d entries are", len(x.Whole))
	switch len(x.Whole) {
	case 0:
		entries = "no entry is"
	case 1:
		entries = "1 entry is"
	}
	x.Text = fmt.Sprintf("the file is truncated at byte %d; %s still complete", t.End, entries)
	switch {
	case fault.Reason == jsonfault.NUL:
		n := bytes.IndexByte(e.blob, 0)
		x.Offset, x.Length = int64(n), int64(len(e.blob)-n)
		x.Text = fmt.Sprintf("the file contains NUL bytes, starting at byte %d; %s still complete before that", n, entries)
	case fault.Reason != jsonfault.Truncated && t.End < len(e.blob):
		x.Kind, x.Confidence = KindByte, Possible
		x.Text = fmt.Sprintf("the file cannot be read from byte %d on; %s complete before that", t.End, entries)
	case fileEnd.Match(e.blob):
		x.Kind, x.Confidence = KindByte, Possible
		x.Offset, x.Length = int64(len(e.blob)), 0
		x.Text = fmt.Sprintf("a bracket or quotation mark is still open where the file ends, at byte %d; %s complete", t.End, entries)
	}
	// The legacy half of a file that breaks off in its data half is a file by itself.
	const most = 16 // members that a kubelet's file may have
	parts := t.Top().Parts
	for _, n := range slices.Backward(parts[max(len(parts)-most, 0):]) {
		was := append(bytes.Clone(e.blob[:n.To]), '}')
		if decides, _ := e.core.Good(was); decides && n.To > 0 {
			x.Was = was
			x.Evidence = append(x.Evidence, fmt.Sprintf("the first %d bytes and a closing bracket form a complete file with a matching checksum", n.To))
			break
		}
	}
	e.found = append(e.found, x)
}

// closestVersion parses a broken file as each version, and returns the version that fits best. Each known field counts
// for a version. An unknown field or a value that does not decode counts ten times against it.
func closestVersion(blob []byte, versions []Version) (best Version, tree *jsontree.Tree) {
	bestScore := -1 << 30
	for _, v := range versions {
		t := jsontree.Parse(blob, v.Type)
		score := 0
		for _, n := range t.Nodes {
			_, ok := isDecodable(n)
			switch {
			case n.Unknown, n.Whole && !ok:
				score -= 10
			case n.Up != nil && !n.Key && !n.Element:
				score++
			}
		}
		if score > bestScore {
			best, tree, bestScore = v, t, score
		}
	}
	return best, tree
}

// entriesOf returns the paths of the complete entries in the top-level maps and lists of a document, and in those
// under Data, where the device file has them. It leaves out resizeStatusEntries, which assign nothing.
func entriesOf(top *node) (paths []string) {
	for _, n := range top.Parts {
		if n.Name == "Data" && n.Up.Up == nil {
			paths = append(paths, entriesOf(n)...)
		}
		for _, entry := range n.Parts {
			if entry.Whole && (entry.Key || entry.Element) && n.Name != "resizeStatusEntries" {
				paths = append(paths, entry.Path())
			}
		}
	}
	return paths
}

// decodePrefix decodes as much as possible of a truncated JSON string.
func decodePrefix(raw []byte) string {
	if i := bytes.IndexByte(raw, 0); i >= 0 {
		raw = raw[:i]
	}
	for cut := len(raw); cut > max(0, len(raw)-8); cut-- { // drop an incomplete escape sequence
		if text, ok := jsontree.Decode(raw[:cut]); ok {
			return text
		}
	}
	return ""
}
