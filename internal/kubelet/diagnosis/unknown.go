package diagnosis

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
	"github.com/kubeckpt/ckpt/internal/text/oldjson"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// explainUnknown describes the damage of a file for which no rule has found a cause. e.found must be empty.
func (e *explainer) explainUnknown(versions []Version) {
	const notReconstructed = "could not reconstruct a valid file"
	if e.explainAgreeingHalves(versions) {
		return
	}
	if fault := jsonfault.Find(e.blob); fault != nil {
		e.explainTruncation(versions, fault)
		if len(e.found) == 0 {
			e.recordUnknown(notReconstructed, fault.Offset)
		}
		return
	}
	likeliest := versions[0]
	switch {
	case len(likeliest.Sums) == 0: // the file is valid JSON, but does not decode
		e.recordUnknown(notReconstructed, typeErrorOffset(e.blob, likeliest.Type))
	case likeliest.Sums[decidingSumIndex].Stored == 0:
		e.explainNoChecksum(likeliest)
	default:
		e.explainMissingEntry(likeliest) // this only adds guesses, so the cause is still unknown
		e.recordUnknown("no single change explains the checksum", -1)
	}
}

// recordUnknown adds an explanation of KindUnknown to e.found. offset is -1 if the damage has no known position.
func (e *explainer) recordUnknown(text string, offset int64) {
	x := Explanation{Kind: KindUnknown, Confidence: Possible, Tried: e.tried, Offset: offset, Text: text, cutShort: e.isCutShort()}
	if x.cutShort {
		x.Text += "; the search was stopped early"
	}
	e.found = append(e.found, x)
}

// typeErrorOffset decodes blob as the Go type t, and returns the offset at which the decoder reports a value of the wrong
// type. It returns -1 if decoding succeeds or fails for another reason.
func typeErrorOffset(blob []byte, t reflect.Type) int64 {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](oldjson.Unmarshal(blob, reflect.New(t).Interface())); ok {
		return wrong.Offset
	}
	return -1
}

// explainNoChecksum explains a file without a checksum. The only original that it can offer is the current content with a
// computed checksum. It stores that file in the explanation's field Was.
func (e *explainer) explainNoChecksum(v Version) {
	field := v.Fields[decidingSumIndex]
	sum := strconv.FormatUint(v.Sums[decidingSumIndex].Computed, 10)
	x := Explanation{Kind: KindValue, Path: field, Old: sum, Confidence: Possible, Tried: e.tried, Offset: -1,
		Text: "the file has no checksum, so its content cannot be verified; the computed checksum is " + sum}
	root := e.tree(v.Type).Top()
	if stored := root.Part(field); stored != nil { // the member exists, but holds no checksum
		x.New, x.Offset, x.Length = stored.Value, int64(stored.From), int64(stored.To-stored.From)
		x.Was = replaced(e.blob, stored.From, stored.To, sum)
	} else if len(root.Parts) > 0 { // add the member at the end
		closingBrace := root.To - 1
		x.Was = replaced(e.blob, closingBrace, closingBrace, ","+jsontree.Quote(field)+":"+sum)
	}
	if isValid, _ := e.core.Good(x.Was); !isValid {
		x.Was = nil // the file has other damage too, such as unreadable embedded JSON
	}
	e.found = append(e.found, x)
}

// explainMissingEntry reports CPUs or reserved memory that no entry accounts for, since they suggest a removed entry.
func (e *explainer) explainMissingEntry(v Version) {
	s := e.newSearch(v, v.Sums[decidingSumIndex], e.tree(v.Type))
	if s == nil {
		return
	}
	s.budget = &budget{context.Background(), maxValueWork} // these checks are cheap, so they run even if the search was stopped
	add := func(reason string) {
		text := "an entry was removed, because " + reason
		e.found = append(e.found, Explanation{Kind: KindMissing, Path: "entries", Confidence: Possible, Offset: -1, Text: text})
	}
	if c := s.cpuSets(); c.defaultIndex >= 0 && !isEmpty(c.inAny) && !c.incomplete {
		if left := c.unassigned(); !isEmpty(left) {
			add(words.CPUsAre(formatCPUs(left)) + " unassigned")
		}
	}
	tables, blocks := memoryIn(s.doc.Tree)
	left := unassignedMemory(tables, blocks)
	byName := func(a, b memoryKey) int { return strings.Compare(a.numaNode+a.resource, b.numaNode+b.resource) }
	for _, key := range slices.SortedFunc(maps.Keys(left), byName) {
		add(fmt.Sprintf("NUMA node %s reserves %d bytes of %s that are assigned to no container", key.numaNode, left[key], key.resource))
	}
}

// explainTruncation explains a file whose JSON ends early or has a syntax error, and lists the entries that are
// complete before that point. It records nothing for a file that is empty or does not look like a state file.
//
// The explanation has an original, in its field Was, only if the start of the file and a closing brace form a valid file.
func (e *explainer) explainTruncation(versions []Version, fault *jsonfault.Fault) {
	v, tree := closestVersion(e.blob, versions)
	if fault.Reason == jsonfault.Empty || len(tree.Nodes) == 0 {
		return
	}
	// A state file can lose even its first member: it may be cut off as early as `{"pol`, or consist of NUL bytes.
	hasMembers := len(tree.Nodes) > 1
	endsInObject := tree.Top().Kind == '{' && tree.End >= len(e.blob)
	if mayBeStateFile := hasMembers || endsInObject || fault.Reason == jsonfault.NUL; !mayBeStateFile {
		return
	}
	x := Explanation{Whole: entriesOf(tree.Top())}
	complete := len(x.Whole)
	if data := dataString(v, tree); data != nil {
		embedded := decodePrefix(e.blob[data.From+1 : data.To])
		inData := entriesOf(innerDocument(v, embedded).Top())
		x.Whole = append(x.Whole, inData...)
		complete = max(complete, len(inData)) // a file with two halves lists each entry twice
	}
	x.describeBreak(e.blob, fault, tree.End, complete)
	x.cutShort = x.Confidence != Certain && e.isCutShort()
	if !e.isDamageIgnored {
		x.Was = e.validPrefix(tree)
	}
	if x.Was != nil {
		const evidence = "the first %d bytes and a closing bracket form a complete file with a matching checksum"
		x.Evidence = append(x.Evidence, fmt.Sprintf(evidence, len(x.Was)-len("}")))
	}
	e.found = append(e.found, x)
}

// describeBreak sets the kind, confidence, position and text of x for a file whose JSON can be parsed only up to the
// offset parsedTo. complete is the number of entries before that offset.
func (x *Explanation) describeBreak(blob []byte, fault *jsonfault.Fault, parsedTo, complete int) {
	entries := entriesAre(complete)
	var damageStart int
	switch {
	case fault.Reason == jsonfault.NUL:
		damageStart = bytes.IndexByte(blob, 0)
		x.Kind, x.Confidence = KindTruncated, Certain
		x.Text = fmt.Sprintf("the file contains NUL bytes, starting at byte %d; %s still complete before that", damageStart, entries)
	case fault.Reason != jsonfault.Truncated && parsedTo < len(blob):
		damageStart = parsedTo
		x.Kind, x.Confidence = KindByte, Possible
		x.Text = fmt.Sprintf("the file cannot be read from byte %d on; %s complete before that", parsedTo, entries)
	case format.EndsWithChecksum(blob):
		damageStart = len(blob)
		x.Kind, x.Confidence = KindByte, Possible
		x.Text = fmt.Sprintf("a bracket or quotation mark is still open where the file ends, at byte %d; %s complete",
			parsedTo, entries)
	default:
		damageStart = parsedTo
		x.Kind, x.Confidence = KindTruncated, Certain
		x.Text = fmt.Sprintf("the file is truncated at byte %d; %s still complete", parsedTo, entries)
	}
	x.Offset, x.Length = int64(damageStart), int64(len(blob)-damageStart)
}

// entriesAre returns the subject and verb of a sentence about count entries.
func entriesAre(count int) string {
	switch count {
	case 0:
		return "no entry is"
	case 1:
		return "1 entry is"
	}
	return fmt.Sprintf("%d entries are", count)
}

// validPrefix cuts the broken file after one of its top-level members, and closes the object. It returns the longest
// result whose checksum matches, or nil. This recovers a file that contains the state twice and breaks off in the second
// copy, because the first copy is a valid file of an older version.
func (e *explainer) validPrefix(tree *jsontree.Tree) []byte {
	// Each attempt reads the file again, so limit the work on a foreign file. A kubelet's file has fewer members than this.
	const maxAttempts = 16
	members := tree.Top().Parts
	cutPoints := members[max(len(members)-maxAttempts, 0):] // the last members give the longest results
	for _, member := range slices.Backward(cutPoints) {
		closed := append(bytes.Clone(e.blob[:member.To]), '}')
		if isValid, _ := e.core.Good(closed); isValid {
			return closed
		}
		if e.fileBudget.left <= 0 {
			break
		}
	}
	return nil
}

// closestVersion parses a broken file as each version, and returns the version that fits best, with its tree. Each known
// field counts for a version. An unknown field or a value that does not decode counts much more against it.
func closestVersion(blob []byte, versions []Version) (best Version, tree *jsontree.Tree) {
	const penalty = 10
	bestScore := math.MinInt
	for _, v := range versions {
		parsed := jsontree.Parse(blob, v.Type)
		score := 0
		for _, n := range parsed.Nodes {
			_, isUndecodable := placeholderFor(n)
			if n.Unknown || (n.Whole && isUndecodable) {
				score -= penalty
			} else if n.Up != nil && isField(n) {
				score++
			}
		}
		if score > bestScore {
			best, tree, bestScore = v, parsed, score
		}
	}
	return best, tree
}

// entriesOf returns the paths of the entries that have survived in a truncated document, so that the user can see what
// is left. These are the complete entries of the maps and lists directly below parent. resizeStatusEntries is left out,
// because it assigns no resources.
func entriesOf(parent *node) (paths []string) {
	isRoot := parent.Up == nil
	for _, n := range parent.Parts {
		if isRoot && n.Name == "Data" { // the device manager's file has its maps and lists one level deeper
			paths = append(paths, entriesOf(n)...)
		}
		for _, entry := range n.Parts {
			if entry.Whole && !isField(entry) && n.Name != "resizeStatusEntries" {
				paths = append(paths, entry.Path())
			}
		}
	}
	return paths
}

// decodePrefix decodes as much as possible of the content of a truncated JSON string, up to the first NUL byte. It
// returns "" if the string is also damaged before its end.
func decodePrefix(raw []byte) string {
	if i := bytes.IndexByte(raw, 0); i >= 0 {
		raw = raw[:i]
	}
	// The text may end within an escape sequence. Drop bytes from the end until the rest decodes.
	const maxAttempts = 8
	for cut := len(raw); cut > max(0, len(raw)-maxAttempts); cut-- {
		if text, ok := jsontree.Decode(raw[:cut]); ok {
			return text
		}
	}
	return ""
}
