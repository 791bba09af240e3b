package diagnosis

import (
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
	"github.com/kubeckpt/ckpt/internal/text/oldjson"
)

// The search needs the text that the checksum covers, and that text exists only if the file decodes. The rules here
// make the file decodable first.

// explainUndecodable explains valid JSON with a name or value that cannot be decoded. It puts a placeholder there,
// and then searches for the original at that place only.
func (e *explainer) explainUndecodable(versions []Version) {
	if !json.Valid(e.blob) {
		return
	}
	const costOfSearch = 10 // in decoded candidates
	budget := e.decodeBudget()
	searchIfAffordable := func(withPlaceholder []byte, target *place) {
		budget -= costOfSearch
		if budget >= 0 && !e.done() {
			e.searchWithPlaceholder(withPlaceholder, target)
		}
	}
	for _, v := range versions {
		fileDecodes := len(v.Sums) > 0
		for _, n := range e.tree(v.Type).Nodes {
			if budget < 0 || e.done() {
				return
			}
			if !fileDecodes {
				if placeholder, ok := isDecodable(n); !ok {
					searchIfAffordable(replaced(e.blob, n.From, n.To, placeholder), &place{node: n})
				}
			}
			mustBeNumber := n.Key && hasNumericKeys(n.Up)
			if _, err := strconv.Atoi(n.Name); mustBeNumber && err != nil {
				const unusedNUMANode = `"999"`
				searchIfAffordable(replaced(e.blob, n.Start, n.NameEnd, unusedNUMANode), &place{node: n, isName: true})
			}
		}
	}
}

// isDecodable reports whether the value of n can be decoded into its Go type. If it cannot, standIn is the JSON of a
// placeholder that can, so that the caller can make the rest of the file decode. The result is also true whenever no
// placeholder would help: for null, for a filled object or list, and for a type that is unknown or accepts no
// placeholder.
func isDecodable(n *node) (standIn string, ok bool) {
	if n.Type == nil || len(n.Parts) > 0 || n.Kind == 'n' || n.Unknown {
		return "", true
	}
	if n.Type == reflect.TypeFor[cpuset.CPUSet]() {
		return `""`, isCPUSet(n.Value)
	}
	current := dumpKey{typ: n.Type, value: n.Value, isString: n.Kind == '"'}
	if _, ok := current.decoded(); ok {
		return "", true
	}
	for _, standIn := range []string{`""`, `"0"`, "0", "[]", "{}"} {
		if json.Unmarshal([]byte(standIn), reflect.New(n.Type).Interface()) == nil {
			return standIn, false
		}
	}
	return "", true
}

// searchWithPlaceholder searches for the original of damaged, a name or value that cannot be decoded. blob is the file
// with a decodable placeholder there. The first original with a matching checksum is added to e.found.
func (e *explainer) searchWithPlaceholder(blob []byte, damaged *place) {
	v := e.core.Read(blob)[0]
	if len(v.Sums) == 0 {
		return
	}
	s := e.newSearch(v, v.Sums[decidingSumIndex], jsontree.Parse(blob, v.Type))
	if s == nil {
		return
	}
	// Find the placeholder among the places of the checksummed text, and try other texts there.
	s.eachPlace(func(p *place) {
		mayBeSame := p.isName == damaged.isName && (p.Index == damaged.Index || p.Name == damaged.Name)
		if !mayBeSame {
			return // this spares most places the slower Find
		}
		if inFile := s.file.Find(p.node); inFile != nil && inFile.Start == damaged.Start {
			s.tryNear(p, damaged.currentValue())
		}
	})
	if e.stopped() {
		return
	}
	e.tried = s.tried
	for _, changes := range append(s.plausible, s.implausible...) {
		if was := s.undo(v, changes); was != nil && e.proposeOriginal(was, "no kubelet can decode the current value") {
			return
		}
	}
}

// tryNear tests candidates for the original name or value at p. The searched text has only a placeholder at p, so the
// damaged text is passed in now. The candidates are each single-character edit of the damaged text, that text itself, and
// common values.
func (s *search) tryNear(p *place, now string) {
	const maxLength = 2000
	if len(now) < maxLength {
		s.trySingleEdits(p, now, len(now))
	}
	s.tryOldValue(p, now)
	s.tryCommonValuesAt(p)
}

// explainSyntaxError tries single-byte edits that may mend a JSON syntax error, and stops at the first one with which
// the checksum matches. The parser often notices the damage late, so the edits are not only at the error.
func (e *explainer) explainSyntaxError([]Version) {
	const maxFileSize = 4 << 20
	bytesRead, broken := oldjson.SyntaxOffset(oldjson.Unmarshal(e.blob, new(json.RawMessage)))
	if !broken || len(e.blob) > maxFileSize {
		return
	}
	errorAt := int(bytesRead) - 1
	if e.mendLastString(errorAt) {
		return
	}
	if fault := jsonfault.Find(e.blob); fault == nil || fault.Reason == jsonfault.Truncated {
		// The file may only seem truncated, because its closing brace was overwritten.
		if last := len(e.blob) - 1; e.blob[last] != ',' { // after a comma, more than the brace is missing
			e.mendWith(last, last+1, "}")
		}
		return
	}
	// One of the brackets that are still open may have been another character.
	for _, n := range slices.Backward(jsontree.Parse(e.blob, nil).Nodes) {
		isOpen := !n.Whole && (n.Kind == '{' || n.Kind == '[')
		if isOpen && e.mendByte(n.From) {
			return
		}
	}
	e.mendAround(errorAt)
}

// mendingBytes are the characters that are tried in place of a damaged byte of JSON.
const mendingBytes = `{}[],:"\0123456789abcdefghijklmnopqrstuvwxyz`

// mendWith tests whether the bytes [from:to] of the file were originally old. If that gives valid JSON with a matching
// checksum, it records an explanation and returns true. It returns false for a range outside the file.
func (e *explainer) mendWith(from, to int, old string) bool {
	if from < 0 || to > len(e.blob) || e.stopped() {
		return false
	}
	was := replaced(e.blob, from, to, old)
	e.tried++
	return json.Valid(was) && e.proposeOriginal(was, noEvidence)
}

// mendByte tests whether the file's byte at offset i was originally another character. It reports whether it has
// recorded an explanation.
func (e *explainer) mendByte(i int) bool {
	for old := range strings.SplitSeq(mendingBytes, "") {
		if e.mendWith(i, i+1, old) {
			return true
		}
	}
	return false
}

// mendLastString tests whether a syntax error at the offset errorAt comes from a damaged quotation mark of the last
// string before it. It reports whether it has recorded an explanation.
func (e *explainer) mendLastString(errorAt int) bool {
	const maxPositions = 2000
	from, end := lastString(e.blob, errorAt)
	// In embedded JSON, a quotation mark whose backslash was overwritten or removed ends the string too early.
	if e.mendWith(end-1, end, `\`) || e.mendWith(end, end, `\`) {
		return true
	}
	// The opening quotation mark may have been another character.
	if e.mendByte(from - 1) {
		return true
	}
	// A string that lost its closing quotation mark runs on to the next one. Try to close it earlier.
	canFollowString := func(i int) bool { return i < len(e.blob) && strings.IndexByte(",:}] \t\r\n", e.blob[i]) >= 0 }
	for i := from; i < min(end, from+maxPositions) && !e.stopped(); i++ {
		if canFollowString(i+1) && e.mendWith(i, i+1, `"`) { // the mark was overwritten
			return true
		}
		if canFollowString(i) && e.mendWith(i, i, `"`) { // the mark was removed
			return true
		}
	}
	return false
}

// mendAround tests whether one byte near the syntax error at the offset errorAt was overwritten, removed or inserted. It
// records the first explanation that it finds.
func (e *explainer) mendAround(errorAt int) {
	for _, i := range []int{errorAt, errorAt - 1, errorAt - 2, errorAt + 1} {
		for old := range strings.SplitSeq(mendingBytes, "") {
			if e.mendWith(i, i+1, old) || e.mendWith(i, i, old) { // overwritten, or removed
				return
			}
		}
		if e.mendWith(i, i+1, "") { // inserted
			return
		}
	}
}

// lastString returns the range of the last JSON string that starts before the offset at, without its quotation
// marks.
func lastString(blob []byte, at int) (from, end int) {
	for i := 0; i < min(at, len(blob)); i++ {
		if blob[i] != '"' {
			continue
		}
		from = i + 1
		for i++; i < len(blob) && blob[i] != '"'; i++ {
			if blob[i] == '\\' {
				i++ // skip the escaped character
			}
		}
		end = min(i, len(blob))
	}
	return from, end
}
