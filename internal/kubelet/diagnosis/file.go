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
	(*explainer).fieldNames,
	(*explainer).explainByOtherHalf,
	(*explainer).explainChecksumDigit,
	(*explainer).explainRespelling,
	(*explainer).explainUndecodable,
	(*explainer).explainSyntaxError,
}

// explainTrailingData tests whether the file starts with a complete, valid file that other bytes follow.
func (e *explainer) explainTrailingData([]Version) {
	n := int(jsonfault.FirstObject(e.blob))
	if len(e.blob) > paste.MaxSize && jsonfault.FirstObject(e.blob[n:]) > 0 {
		return // this may be a second state file, in an input too large for explainPasted
	}
	if n == 0 || n == len(e.blob) {
		return
	}
	// The description only keeps propose from comparing the values. It is replaced below.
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

// decodeBudget returns how many candidates a rule may decode. Larger files get fewer.
func (e *explainer) decodeBudget() int { return 30_000_000 / (len(e.blob) + 1000) }

// part is either the file or the JSON embedded in it. file returns the complete file with text in place of the
// part.
type part struct {
	*jsontree.Tree
	file func(text []byte) []byte
}

// parts returns the file as version v, followed by its embedded JSON if it has any.
func (e *explainer) parts(v Version) []part {
	list := []part{{e.tree(v.Type), func(text []byte) []byte { return text }}}
	if data := dataString(v, list[0].Tree); data != nil {
		list = append(list, part{innerDocument(v, data.Value).Tree, func(text []byte) []byte {
			return replaced(e.blob, data.From, data.To, jsontree.Quote(string(text)))
		}})
	}
	return list
}

// fieldNames tests whether the name of a field was damaged. In place of each unknown name, it tries the known
// fields that the object lacks. The search in the checksummed text cannot find this, because the decoder drops
// unknown fields.
func (e *explainer) fieldNames(versions []Version) {
	budget := e.decodeBudget()
	known := map[string]bool{} // the field names of all versions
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
				// Try the most similar names first.
				names := slices.Clone(jsonfields.Of(n.Up.Type))
				slices.SortStableFunc(names, func(a, b jsonfields.Field) int {
					return commonEndsLength(b.Name, n.Name) - commonEndsLength(a.Name, n.Name)
				})
				for _, f := range names {
					if n.Up.Part(f.Name) != nil {
						continue
					}
					budget--
					if budget < 0 || e.stopped() {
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

// commonEndsLength returns the total length of the common prefix and the common suffix of two names.
func commonEndsLength(a, b string) int {
	from, to, _ := differingRange(a, b)
	return from + len(a) - to
}

// explainChecksumDigit tests whether the content is intact and one digit of the stored checksum was changed.
func (e *explainer) explainChecksumDigit(versions []Version) {
	for _, v := range versions {
		n := e.tree(v.Type).Top().Part(v.Fields[0])
		if n == nil || n.Value == "0" {
			continue
		}
		if _, ok := isDecodable(n); !ok { // a checksum that is no number keeps the file from being decoded
			v = e.core.Read(replaced(e.blob, n.From, n.To, "0"))[0]
		}
		if len(v.Sums) == 0 {
			continue
		}
		old := strconv.FormatUint(v.Sums[0].Computed, 10)
		from, to, end := differingRange(old, n.Value)
		e.tried += 300 // at most this many numbers differ from a checksum in one digit
		evidence := "the stored and the computed checksum differ in only one digit"
		if old == n.Value {
			evidence = "the stored checksum has the right digits"
		}
		if to-from <= 1 && end-from <= 1 && e.propose(replaced(e.blob, n.From, n.To, old), "", evidence) {
			return
		}
	}
}

// explainRespelling tests whether the embedded JSON was only reformatted, by encoding it again as a kubelet does.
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
