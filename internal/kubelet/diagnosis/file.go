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

// fileRules propose what a file was as a whole. Each proposal is read anew.
//
// NOTE: new damage to a whole file is a rule here or, if it is about characters that
// no kubelet writes, an edit in package paste.
var fileRules = []func(*explainer, []Version){
	(*explainer).explainPasted, // before explainTrailingData, which would take the first of two files
	(*explainer).explainTrailingData,
	(*explainer).fieldNames,
	(*explainer).explainByOtherHalf,
	(*explainer).explainChecksumDigit,
	(*explainer).explainRespelling,
	(*explainer).explainUndecodable,
	(*explainer).explainSyntaxError,
}

// explainTrailingData looks for a whole file in front of the end.
func (e *explainer) explainTrailingData([]Version) {
	n := int(jsonfault.FirstObject(e.blob))
	if len(e.blob) > paste.MaxSize && jsonfault.FirstObject(e.blob[n:]) > 0 {
		return // perhaps a second file, which pasted has not looked for
	}
	if n == 0 || n == len(e.blob) {
		return
	}
	if !e.propose(e.blob[:n:n], "a tail", "the checksum of the first "+strconv.Itoa(n)+" bytes matches") {
		return
	}
	x := &e.found[0]
	x.Kind, x.Offset, x.Length = KindTrailing, int64(n), int64(len(e.blob)-n)
	switch tail := bytes.Trim(e.blob[n:], "\x00"); {
	case len(tail) == 0:
		x.Text = fmt.Sprintf("the file is intact up to byte %d, and %d NUL bytes follow, possibly from disk blocks that were never written", n, x.Length)
	case bytes.IndexByte(tail, '"') >= 0:
		x.Text = fmt.Sprintf("the file is intact up to byte %d, and %d more bytes follow, likely the end of an older, longer file", n, x.Length)
	default:
		x.Text = fmt.Sprintf("the file is intact up to byte %d, and %d more bytes follow", n, x.Length)
	}
}

// decodeBudget is how often a file of this size may be read anew.
func (e *explainer) decodeBudget() int { return 30_000_000 / (len(e.blob) + 1000) }

// part is a file, or the document within it, and what puts the whole together.
type part struct {
	*jsontree.Tree
	file func(text []byte) []byte
}

func (e *explainer) parts(v Version) []part {
	list := []part{{e.tree(v.Type), func(text []byte) []byte { return text }}}
	if data := dataString(v, list[0].Tree); data != nil {
		list = append(list, part{innerDocument(v, data.Value).Tree, func(text []byte) []byte {
			return replaced(e.blob, data.From, data.To, jsontree.Quote(string(text)))
		}})
	}
	return list
}

// fieldNames tries the names of fields that are not there in place of those that
// nobody knows: what stands under them is not covered by the checksum.
func (e *explainer) fieldNames(versions []Version) {
	left := e.decodeBudget()
	known := map[string]bool{} // by another version
	for _, v := range versions {
		for _, t := range append([]reflect.Type{v.Type}, v.Within...) {
			for _, f := range jsonfields.Of(t) {
				known[f.Name] = true
			}
		}
	}
	for _, v := range versions {
		for _, p := range e.parts(v) {
			for _, n := range p.Nodes {
				if !n.Unknown || known[n.Name] {
					continue
				}
				names := slices.Clone(jsonfields.Of(n.Up.Type))
				slices.SortStableFunc(names, func(a, b jsonfields.Field) int {
					return commonEndsLength(b.Name, n.Name) - commonEndsLength(a.Name, n.Name)
				})
				for _, f := range names {
					if n.Up.Part(f.Name) != nil {
						continue
					}
					left--
					if left < 0 || e.stopped() {
						return
					}
					renamed := p.file(replaced(p.Text, n.Start, n.NameEnd, jsontree.Quote(f.Name)))
					if e.propose(renamed, "", fmt.Sprintf("no kubelet knows a field %q here", n.Name)) {
						return
					}
				}
			}
		}
	}
}

// commonEndsLength counts the letters that two names have in common at their ends.
func commonEndsLength(a, b string) int {
	from, to, _ := differingRange(a, b)
	return from + len(a) - to
}

// explainChecksumDigit looks whether the content is right, and one digit of the stored
// checksum is not.
func (e *explainer) explainChecksumDigit(versions []Version) {
	for _, v := range versions {
		n := e.tree(v.Type).Top().Part(v.Fields[0])
		if n == nil || n.Value == "0" {
			continue
		}
		if _, ok := isDecodable(n); !ok {
			v = e.core.Read(replaced(e.blob, n.From, n.To, "0"))[0]
		}
		if len(v.Sums) == 0 {
			continue
		}
		old := strconv.FormatUint(v.Sums[0].Computed, 10)
		from, to, end := differingRange(old, n.Value)
		e.tried += 300
		evidence := "the stored and the computed checksum differ in only one digit"
		if old == n.Value {
			evidence = "the stored checksum has the right digits"
		}
		if to-from <= 1 && end-from <= 1 && e.propose(replaced(e.blob, n.From, n.To, old), "", evidence) {
			return
		}
	}
}

// explainRespelling writes a document within a string as kubelets write it.
func (e *explainer) explainRespelling(versions []Version) {
	for _, v := range versions {
		for _, p := range e.parts(v)[1:] {
			for _, t := range v.Within {
				doc := reflect.New(t)
				if json.Unmarshal(p.Text, doc.Interface()) != nil {
					continue
				}
				text, err := json.Marshal(doc.Interface())
				if err != nil {
					continue
				}
				if e.propose(p.file(text), "", "the checksum matches when the JSON is formatted as a kubelet writes it") {
					return
				}
			}
		}
	}
}
