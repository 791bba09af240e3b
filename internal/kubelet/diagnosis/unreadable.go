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
	budget := e.decodeBudget()
	for _, v := range versions {
		t := e.tree(v.Type)
		for _, n := range t.Nodes {
			if budget < 0 || e.done() {
				return
			}
			try := func(from, to int, placeholder string, isName bool) {
				budget -= 10
				if budget >= 0 && !e.done() {
					e.searchWithPlaceholder(replaced(e.blob, from, to, placeholder), n, isName)
				}
			}
			if len(v.Sums) == 0 { // the file was not decoded as v
				if placeholder, ok := isDecodable(n); !ok {
					try(n.From, n.To, placeholder, false)
				}
			}
			if _, err := strconv.Atoi(n.Name); n.Key && isNumbered(n.Up) && err != nil {
				try(n.Start, n.NameEnd, `"999"`, true)
			}
		}
	}
}

// isDecodable reports whether the value of n can be decoded into its type. If not, standIn is a value that can. It
// judges only values without parts, and also returns true if the type is unknown or has no stand-in.
func isDecodable(n *node) (standIn string, ok bool) {
	if n.Type == nil || len(n.Parts) > 0 || n.Kind == 'n' || n.Unknown {
		return "", true
	}
	if n.Type == reflect.TypeFor[cpuset.CPUSet]() {
		return `""`, isCPUSet(n.Value)
	}
	if _, ok := (dumpKey{n.Type, n.Value, n.Kind == '"'}).decoded(); ok {
		return "", true
	}
	for _, standIn := range []string{`""`, `"0"`, "0", "[]", "{}"} {
		if json.Unmarshal([]byte(standIn), reflect.New(n.Type).Interface()) == nil {
			return standIn, false
		}
	}
	return "", true
}

// searchWithPlaceholder searches for the original name or value of n. blob is the file with a placeholder at n.
func (e *explainer) searchWithPlaceholder(blob []byte, n *node, isName bool) {
	v := e.core.Read(blob)[0]
	if len(v.Sums) == 0 {
		return
	}
	s := e.newSearch(v, v.Sums[0], jsontree.Parse(blob, v.Type))
	if s == nil {
		return
	}
	now := n.Value
	if isName {
		now = n.Name
	}
	s.eachPlace(func(p *place) {
		// This cheap test rules out most places before Find is called.
		if p.isName != isName || (p.Index != n.Index && p.Name != n.Name) {
			return
		}
		if inFile := s.file.Find(p.node); inFile != nil && inFile.Start == n.Start {
			s.tryNear(p, now)
		}
	})
	if e.stopped() {
		return
	}
	e.tried = s.tried
	for _, changes := range append(s.found, s.odd...) {
		if was := s.undo(v, changes); was != nil && e.propose(was, "", "no kubelet can decode the current value") {
			return
		}
	}
}

// tryNear tests candidates for the original name or value at p: now, which is the text in the file, every
// single-character edit of now, and common values.
func (s *search) tryNear(p *place, now string) {
	const long = 2000
	if len(now) < long {
		s.trySingleEdits(p, now, len(now))
	}
	s.tryOldValue(p, now)
	s.tryCommonValuesAt(p)
}

// explainSyntaxError tries single-byte edits that may mend a JSON syntax error, and stops at the first one with which
// the checksum matches. The parser often notices the damage late, so it tries the last string before the error, the
// end of a truncated file, the brackets that are still open, and then the bytes around the error.
func (e *explainer) explainSyntaxError([]Version) {
	const (
		letters      = `{}[],:"\0123456789abcdefghijklmnopqrstuvwxyz`
		maxFileSize  = 4 << 20
		maxPositions = 2000
	)
	read, broken := oldjson.SyntaxOffset(oldjson.Unmarshal(e.blob, new(json.RawMessage)))
	if !broken || len(e.blob) > maxFileSize {
		return
	}
	at := int(read) - 1
	try := func(from, to int, old string) bool {
		if from < 0 || to > len(e.blob) || e.stopped() {
			return false
		}
		was := replaced(e.blob, from, to, old)
		e.tried++
		return json.Valid(was) && e.propose(was, "", "")
	}
	tryAnyLetter := func(i int) bool {
		for c := range len(letters) {
			if try(i, i+1, letters[c:c+1]) {
				return true
			}
		}
		return false
	}
	// In embedded JSON, a quotation mark that lost its backslash ends the string too early.
	from, end := lastString(e.blob, at)
	if try(end-1, end, `\`) || try(end, end, `\`) || tryAnyLetter(from-1) {
		return
	}
	// A string that lost its closing quotation mark runs on to the next one. Try to close it earlier.
	canFollowString := func(i int) bool { return i < len(e.blob) && strings.IndexByte(",:}] \t\r\n", e.blob[i]) >= 0 }
	for i := from; i < min(end, from+maxPositions) && !e.stopped(); i++ {
		if canFollowString(i+1) && try(i, i+1, `"`) {
			return
		}
		if canFollowString(i) && try(i, i, `"`) {
			return
		}
	}
	if f := jsonfault.Find(e.blob); f == nil || f.Reason == jsonfault.Truncated {
		if e.blob[len(e.blob)-1] != ',' { // after a comma, more than the closing brace is missing
			try(len(e.blob)-1, len(e.blob), "}")
		}
		return
	}
	// A wrong bracket is noticed only later.
	for _, n := range slices.Backward(jsontree.Parse(e.blob, nil).Nodes) {
		if !n.Whole && (n.Kind == '{' || n.Kind == '[') && tryAnyLetter(n.From) {
			return
		}
	}
	for _, i := range []int{at, at - 1, at - 2, at + 1} {
		for c := range len(letters) {
			if try(i, i+1, letters[c:c+1]) || try(i, i, letters[c:c+1]) {
				return
			}
		}
		if try(i, i+1, "") {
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
				i++
			}
		}
		end = min(i, len(blob))
	}
	return from, end
}
