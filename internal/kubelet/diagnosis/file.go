package diagnosis

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/kubelet/paste"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// fileRules propose originals for the file as a whole. Each proposal is decoded again to check it.
//
// NOTE: a new kind of damage to a whole file gets a rule here. If it is about characters that no kubelet writes,
// add it to package paste instead.
var fileRules = []func(*explainer, []Version){
	(*explainer).explainPasted, // before explainTrailingData, which would take the first of two files
	(*explainer).explainTrailingData,
	(*explainer).explainFieldName,
	(*explainer).explainByOtherHalf,
	(*explainer).explainChecksumDigit,
	(*explainer).explainRespelling,
	(*explainer).explainUndecodable,
	(*explainer).explainSyntaxError,
}

// explainTrailingData tests whether a complete, valid file is followed by extra bytes. If so, it adds an explanation
// to e.found. Like all fileRules, it runs only while e.found is empty.
func (e *explainer) explainTrailingData([]Version) {
	intact := int(jsonfault.FirstObject(e.blob)) // the length of the JSON object that the file starts with, or 0
	// If a second state file follows, the first may be outdated and must not be proposed as the original. explainPasted
	// normally handles that case before this rule runs, but it skips inputs above paste.MaxSize.
	if len(e.blob) > paste.MaxSize && jsonfault.FirstObject(e.blob[intact:]) > 0 {
		return
	}
	if intact == 0 || intact == len(e.blob) {
		return
	}
	// Any description keeps propose from comparing the values of the two files. The real text is set below.
	const placeholder = "a tail"
	evidence := "the checksum of the first " + strconv.Itoa(intact) + " bytes matches"
	if !e.propose(slices.Clip(e.blob[:intact]), placeholder, evidence) {
		return
	}
	x := &e.found[0] // the only explanation, which propose has just recorded
	x.Kind, x.Offset, x.Length = KindTrailing, int64(intact), int64(len(e.blob)-intact)
	x.Text = describeTail(e.blob[intact:], intact)
}

// describeTail returns the sentence for a valid file of intactLength bytes that is followed by tail. It names the likely
// origin of the tail if the bytes show one.
func describeTail(tail []byte, intactLength int) string {
	start := fmt.Sprintf("the file is intact up to byte %d, and %d ", intactLength, len(tail))
	switch {
	case len(bytes.Trim(tail, "\x00")) == 0:
		return start + "NUL bytes follow, possibly from disk blocks that were never written"
	case bytes.Contains(tail, []byte(`"`)): // a quotation mark suggests left-over JSON
		return start + "more bytes follow, likely the end of an older, longer file"
	}
	return start + "more bytes follow"
}

// decodeBudget returns how many candidates a rule may decode. Larger files get fewer.
func (e *explainer) decodeBudget() int {
	const totalBytes, overheadPerCandidate = 30_000_000, 1000
	return totalBytes / (len(e.blob) + overheadPerCandidate)
}

// part is either the file or the JSON embedded in it. wholeFile returns the complete file with text in place of the
// part.
type part struct {
	*jsontree.Tree
	wholeFile func(text []byte) []byte
}

// parts returns the file parsed as version v, followed by its embedded JSON if it has any. Each part comes with a
// function that builds the whole file from a new text for that part.
func (e *explainer) parts(v Version) []part {
	file := part{Tree: e.tree(v.Type), wholeFile: func(text []byte) []byte { return text }}
	data := dataString(v, file.Tree)
	if data == nil {
		return []part{file}
	}
	embed := func(text []byte) []byte { return replaced(e.blob, data.From, data.To, jsontree.Quote(string(text))) }
	return []part{file, {Tree: innerDocument(v, data.Value).Tree, wholeFile: embed}}
}

// explainFieldName tests whether the name of a field was damaged. In place of each unknown name, it tries the known
// fields that the object lacks. The search in the checksummed text cannot find this, because the decoder drops
// unknown fields. Each candidate requires decoding the file again, so it gives up after e.decodeBudget candidates.
func (e *explainer) explainFieldName(versions []Version) {
	budget := e.decodeBudget()
	known := topLevelFieldNames(versions)
	for _, v := range versions {
		for _, p := range e.parts(v) {
			for _, member := range p.Nodes {
				// A name that another version has at its top level is a real field, not a damaged one.
				if !member.Unknown || known[member.Name] {
					continue
				}
				for _, candidate := range absentFieldsLike(member) {
					budget--
					if budget < 0 || e.stopped() {
						return
					}
					renamed := replaced(p.Text, member.Start, member.NameEnd, jsontree.Quote(candidate))
					if e.proposeOriginal(p.wholeFile(renamed), fmt.Sprintf("no kubelet knows a field %q here", member.Name)) {
						return
					}
				}
			}
		}
	}
}

// topLevelFieldNames returns the JSON names that any of the versions has at the top of the file or of its embedded JSON.
func topLevelFieldNames(versions []Version) map[string]bool {
	names := map[string]bool{}
	for _, v := range versions {
		for _, t := range append([]reflect.Type{v.Type}, v.Within...) {
			for _, f := range jsonfields.Of(t) {
				names[f.Name] = true
			}
		}
	}
	return names
}

// absentFieldsLike returns the names that an unknown member of a JSON object may have had: the fields of the object's
// Go type that the object lacks. The name that is most similar to the member's comes first.
func absentFieldsLike(member *node) (names []string) {
	object := member.Up
	for _, f := range jsonfields.Of(object.Type) {
		if object.Part(f.Name) == nil {
			names = append(names, f.Name)
		}
	}
	slices.SortStableFunc(names, func(a, b string) int {
		return commonEndsLength(b, member.Name) - commonEndsLength(a, member.Name)
	})
	return names
}

// commonEndsLength returns the total length of the common prefix and the common suffix of two names.
func commonEndsLength(a, b string) int {
	prefixLength, suffixStart, _ := differingRange(a, b)
	return prefixLength + len(a[suffixStart:])
}

// explainChecksumDigit tests whether the content is intact and one digit of the stored checksum was changed, inserted or
// removed. It also finds a checksum that has the right digits but does not decode, such as one in quotes.
func (e *explainer) explainChecksumDigit(versions []Version) {
	for _, v := range versions {
		stored := e.tree(v.Type).Top().Part(v.Fields[decidingSumIndex])
		if stored == nil || stored.Value == "0" { // 0 stands for a missing checksum, not for a damaged one
			continue
		}
		computed, ok := e.computedSum(v, stored)
		if !ok {
			continue
		}
		e.tried += 300 // at most this many numbers differ from a checksum in one digit
		if !differsInAtMostOneByte(computed, stored.Value) {
			continue
		}
		evidence := "the stored and the computed checksum differ in only one digit"
		if computed == stored.Value { // for example, the number was put in quotes
			evidence = "the stored checksum has the right digits"
		}
		if e.proposeOriginal(replaced(e.blob, stored.From, stored.To, computed), evidence) {
			return
		}
	}
}

// computedSum returns, in decimal, the deciding checksum that the file's content should have. stored is the checksum in
// the file. computedSum returns false if the content cannot be decoded.
func (e *explainer) computedSum(v Version, stored *node) (string, bool) {
	// A checksum that is not a number keeps the file from being decoded, so read the file again with a number in its place.
	if _, isUndecodable := placeholderFor(stored); isUndecodable {
		v = e.core.Read(replaced(e.blob, stored.From, stored.To, "0"))[0] // Read lists the likeliest version first
	}
	if len(v.Sums) == 0 {
		return "", false
	}
	return strconv.FormatUint(v.Sums[decidingSumIndex].Computed, 10), true
}

// differsInAtMostOneByte reports whether a and b are equal, or differ by one changed, inserted or removed byte.
func differsInAtMostOneByte(a, b string) bool {
	from, endInA, endInB := differingRange(a, b)
	return endInA-from <= 1 && endInB-from <= 1
}

// explainRespelling tests whether the embedded JSON was only reformatted, by encoding it again as a kubelet does.
func (e *explainer) explainRespelling(versions []Version) {
	for _, v := range versions {
		embedded := e.parts(v)[1:] // the first part is the file itself
		for _, p := range embedded {
			for _, t := range v.Within {
				text := respelled(p.Text, t)
				if text != nil && e.proposeOriginal(p.wholeFile(text), "the checksum matches when the JSON is formatted as a kubelet writes it") {
					return
				}
			}
		}
	}
}

// respelled returns JSON as a kubelet writes it for a value of type t, or nil if it does not decode.
func respelled(text []byte, t reflect.Type) []byte {
	doc := reflect.New(t).Interface()
	if json.Unmarshal(text, doc) != nil {
		return nil
	}
	text, _ = json.Marshal(doc) // nil after an error
	return text
}
