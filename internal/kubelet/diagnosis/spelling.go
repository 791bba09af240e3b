package diagnosis

import (
	"bytes"
	"reflect"
	"slices"
	"strconv"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
)

// Most checksums cover the decoded value, so they do not prove how the file was spelled. For example, "01" is the same NUMA
// node as "1", and a field with the value 0 can have any name.

// parseOriginal parses a file as the version whose deciding checksum matches.
func (e *explainer) parseOriginal(blob []byte) (*jsontree.Tree, Version) {
	versions := e.core.Read(blob)
	matching := slices.IndexFunc(versions, func(v Version) bool {
		return len(v.Sums) > 0 && v.Sums[decidingSumIndex].Stored == v.Sums[decidingSumIndex].Computed
	})
	v := versions[max(matching, 0)]
	return jsontree.Parse(blob, v.Type), v
}

const whiteSpace = " \t\r\n"

func withoutFinalSpace(text []byte) []byte { return bytes.TrimRight(text, whiteSpace) }

// hasOneExtraLineBreak reports whether the damaged file is original with one line break inserted. That looks like a wrapped line, but
// the line break may have replaced a character.
func (e *explainer) hasOneExtraLineBreak(original []byte) bool {
	from, endOfOriginal, endOfFile := differingRange(withoutFinalSpace(original), withoutFinalSpace(e.blob))
	inserted := string(e.blob[from:endOfFile])
	return from == endOfOriginal && (inserted == "\n" || inserted == "\r") && !isTooLarge(original)
}

// token is a name, or a value without parts. Its text is at [from:to], including any quotation marks.
type token struct {
	*node
	isName   bool
	from, to int
}

// mendedToken returns the only token in which original differs from damaged. It returns nil for any other difference.
func mendedToken(original *jsontree.Tree, damaged []byte) *token {
	from, to, _ := differingRange(withoutFinalSpace(original.Text), withoutFinalSpace(damaged))
	if from == to && 0 < from && from < len(damaged) && damaged[from] == damaged[from-1] {
		from-- // either of two equal bytes may be the one that was removed
	}
	for _, n := range original.Nodes {
		for _, t := range []token{{n, true, n.Start, n.NameEnd}, {n, false, n.From, n.To}} {
			isWithin := t.from <= from && from < t.to && t.from < to && to <= t.to
			if isWithin && (t.isName || len(n.Parts) == 0) {
				return new(t)
			}
		}
	}
	return nil
}

// isIgnored reports whether t belongs to a field that the kubelet does not know. No checksum covers such a field.
func (t *token) isIgnored() bool {
	for n := t.node; n != nil; n = n.Up {
		if n.Unknown {
			return true
		}
	}
	return false
}

// kubeletsSpelling returns the JSON that a kubelet would write in place of t, or "" if that is unknown.
func (t *token) kubeletsSpelling(v Version) string {
	switch {
	case t.isName && t.Unknown:
		if names := absentFieldsLike(t.node); len(names) > 0 {
			return jsontree.Quote(names[0])
		}
	case t.isName && hasNumericKeys(t.Up):
		if id, err := strconv.Atoi(t.Name); err == nil {
			return jsontree.Quote(strconv.Itoa(id))
		}
	case t.isName:
		return jsontree.Quote(t.Name)
	case v.Tag != "" && t.Path() == "version":
		return jsontree.Quote(v.Tag)
	case t.Type == reflect.TypeFor[cpuset.CPUSet]():
		if cpus, err := cpuset.Parse(t.Value); err == nil { // the file has been decoded, so the set is not huge
			return jsontree.Quote(cpus.String())
		}
	case t.Type != nil && !isNullOrEmpty(t.node):
		return string(respelled([]byte(t.Raw), t.Type))
	}
	return ""
}

// withKubeletsSpelling returns original with its token t as a kubelet would write it. It returns nil if that changes nothing, or if
// the result differs more from the damaged file than original does.
func (e *explainer) withKubeletsSpelling(original []byte, t *token, v Version) []byte {
	spelling := t.kubeletsSpelling(v)
	if spelling == "" || spelling == string(original[t.from:t.to]) {
		return nil
	}
	damagedBytes := func(candidate []byte) int {
		from, endOfCandidate, endOfFile := differingRange(withoutFinalSpace(candidate), withoutFinalSpace(e.blob))
		return max(endOfCandidate, endOfFile) - from
	}
	corrected := replaced(original, t.from, t.to, spelling)
	if damagedBytes(corrected) > damagedBytes(original) {
		return nil
	}
	return corrected
}
