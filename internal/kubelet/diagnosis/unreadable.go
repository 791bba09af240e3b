package diagnosis

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
	"github.com/kubeckpt/ckpt/internal/text/oldjson"
)

// The search needs the text that the checksum covers, and that text exists only if the file decodes. The rules here
// make the file decodable first.

// unusedNUMANode is the placeholder for a damaged ID of a NUMA node. It must not repeat the ID of another node.
const unusedNUMANode = "999"

// explainUndecodable explains a file that is valid JSON, but has a name or value that cannot be decoded, such as a
// letter in the ID of a NUMA node. The search for the original needs a file that decodes. explainUndecodable therefore
// replaces the damaged text by a placeholder, and then searches at that place only. It gives up when the searches
// become too expensive.
func (e *explainer) explainUndecodable(versions []Version) {
	if !json.Valid(e.blob) {
		return
	}
	const costOfSearch = 10 // one search counts as decoding the file this many times
	budget := e.decodeBudget()
	searchIfAffordable := func(withPlaceholder []byte, target *place) {
		budget -= costOfSearch
		if budget >= 0 && !e.done() {
			e.searchWithPlaceholder(withPlaceholder, target)
		}
	}
	for _, v := range versions {
		// v.Sums is empty if the file does not decode as this version. A version that embeds JSON in a string is the exception:
		// it hashes that string without decoding it. The ordinary search can then find a damaged value, so only keys need a
		// placeholder.
		valuesNeedPlaceholder := len(v.Sums) == 0
		for _, n := range e.tree(v.Type).Nodes {
			if budget < 0 || e.done() {
				return
			}
			if valuesNeedPlaceholder {
				if placeholder, isNeeded := placeholderFor(n); isNeeded {
					searchIfAffordable(replaced(e.blob, n.From, n.To, placeholder), &place{node: n})
				}
			}
			// The only numeric map keys are the IDs of NUMA nodes.
			mustBeNumber := n.Key && hasNumericKeys(n.Up)
			if _, err := strconv.Atoi(n.Name); mustBeNumber && err != nil {
				searchIfAffordable(replaced(e.blob, n.Start, n.NameEnd, jsontree.Quote(unusedNUMANode)), &place{node: n, isName: true})
			}
		}
	}
}

// placeholderFor reports whether the value of n keeps the file from being decoded, such as a string where a number
// belongs. If so, it returns the JSON of a placeholder that has the right Go type. With the placeholder in place of the
// value, the caller can decode the rest of the file.
//
// Only scalar values and empty objects and lists are tested. isNeeded is also false if the Go type of n is unknown, or
// accepts none of the placeholders.
func placeholderFor(n *node) (placeholder string, isNeeded bool) {
	isNull := n.Kind == 'n' // null decodes into any type
	if n.Type == nil || n.Unknown || len(n.Parts) > 0 || isNull {
		return "", false
	}
	if n.Type == reflect.TypeFor[cpuset.CPUSet]() {
		return `""`, !isCPUSet(n.Value)
	}
	current := dumpKey{typ: n.Type, value: n.Value, isString: n.Kind == '"'}
	if _, ok := current.decoded(); ok {
		return "", false
	}
	for _, candidate := range []string{`""`, `"0"`, "0", "[]", "{}"} {
		if json.Unmarshal([]byte(candidate), reflect.New(n.Type).Interface()) == nil {
			return candidate, true
		}
	}
	return "", false
}

// searchWithPlaceholder searches for the original of damaged, a name or value that cannot be decoded. blob is the file
// with a decodable placeholder there. The first original with a matching checksum is added to e.found.
func (e *explainer) searchWithPlaceholder(blob []byte, damaged *place) {
	v := e.core.Read(blob)[0] // the likeliest version
	if len(v.Sums) == 0 {     // the file does not decode even with the placeholder
		return
	}
	s := e.newSearch(v, v.Sums[decidingSumIndex], jsontree.Parse(blob, v.Type))
	if s == nil {
		return
	}
	s.eachPlace(func(p *place) {
		if s.isPlaceholderFor(p, damaged) {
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

// isPlaceholderFor reports whether p, a place in the text that the checksum covers, has the placeholder that replaced
// damaged. damaged is a place in the damaged file, and s.file is that file with the placeholder.
func (s *search) isPlaceholderFor(p, damaged *place) bool {
	wantedName := damaged.Name
	if damaged.isName { // the only names that can fail to decode are the IDs of NUMA nodes
		wantedName = unusedNUMANode
	}
	// Find is slow, so first rule out most places. A list element must have the same index, and a member the same name.
	mayBeSame := p.isName == damaged.isName && (p.Index == damaged.Index || p.Name == wantedName)
	if !mayBeSame {
		return false
	}
	inFile := s.file.Find(p.node)
	return inFile != nil && inFile.Start == damaged.Start // the placeholder has moved only the text after it
}

// tryNear searches for the original of damaged, a name or value that could not be decoded and was replaced by a
// placeholder at p. It tries each single-character edit of damaged, and the common values for p. It also tries damaged
// itself, because only the quotes around it may be wrong.
func (s *search) tryNear(p *place, damaged string) {
	const maxLength = 2000
	if len(damaged) < maxLength {
		s.trySingleEdits(p, damaged, len(damaged))
	}
	s.tryOldValue(p, damaged)
	s.tryCommonValuesAt(p)
}

// explainSyntaxError tries single-byte edits that may mend a JSON syntax error, and stops at the first one with which
// the checksum matches. The parser often notices the damage late, so edits before the error are tried too.
func (e *explainer) explainSyntaxError([]Version) {
	fault := jsonfault.Find(e.blob)
	if fault == nil {
		return
	}
	bytesRead, _ := oldjson.SyntaxOffset(fault.Err) // the error of a fault is always a syntax error
	errorAt := int(bytesRead) - 1
	if e.mendOnlySpace() || e.mendLastString(errorAt) {
		return
	}
	if fault.Reason == jsonfault.Truncated && format.EndsWithChecksum(e.blob) {
		e.mendClosingBrace()
		return
	}
	if fault.Reason == jsonfault.Truncated {
		// The file may only seem truncated, because its closing brace was overwritten.
		if last := len(e.blob) - 1; e.blob[last] != ',' { // after a comma, more than the brace is missing
			e.mendWith(last, last+1, "}")
		}
		return
	}
	// Damage may have turned some character into { or [. Parsing then fails before another bracket opens, so try to mend
	// the last bracket that is still open.
	if at, found := innermostOpenBracket(e.blob); found && e.mendByte(at) {
		return
	}
	e.mendAround(errorAt)
}

// mendOnlySpace tests whether the only white space within the file has replaced another character. Inserting that character would
// match the checksum too, but a kubelet writes no white space between values.
func (e *explainer) mendOnlySpace() bool {
	text := withoutFinalSpace(e.blob)
	at := bytes.IndexAny(text, whiteSpace)
	return at >= 0 && at == bytes.LastIndexAny(text, whiteSpace) && e.mendByte(at)
}

// mendClosingBrace tests whether a closing brace was removed from the inside of the file. It records the first explanation that
// it finds.
func (e *explainer) mendClosingBrace() {
	for i, c := range slices.Backward(e.blob) {
		// An object ends before a comma, or before the end of another object or list.
		if strings.IndexByte(",}]", c) >= 0 && (e.stopped() || e.mendWith(i, i, "}")) {
			return
		}
	}
}

// innermostOpenBracket returns the offset of the last bracket that is still open where the JSON in blob breaks.
func innermostOpenBracket(blob []byte) (at int, found bool) {
	for _, n := range slices.Backward(jsontree.Parse(blob, nil).Nodes) {
		if !n.Whole && (n.Kind == '{' || n.Kind == '[') {
			return n.From, true
		}
	}
	return 0, false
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
	e.fileBudget.spend(len(was), workPerByte)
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
	// The lists [] and [""] have the same checksum, and the empty list is far likelier.
	if from < end && e.blob[from] == ']' && e.mendWith(from-1, from, "") {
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
