package diagnosis

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

// A kubelet writes both halves of a file from one state: the members that older
// kubelets read, and the same members and more in a string. The half that is whole
// thus says what the other was.

// twoHalves are the parts of such a file, as they stand in it.
type twoHalves struct {
	v             Version
	members       string // of the legacy half: "policyName":"static",…
	sum, dataSum  string
	data          string // decoded
	whole, extras string // members of data that the legacy half has too, and others
	isData        bool   // data can be read
}

var (
	behindSum     = regexp.MustCompile(`"checksum"\s*:\s*([0-9]{1,10})\s*,\s*"data"`)
	behindDataSum = regexp.MustCompile(`"dataChecksum"\s*:\s*([0-9]{1,10})\s*}\s*$`)
)

// halvesOf takes a file apart, which need not decode.
func halvesOf(blob []byte, v Version) (h twoHalves, ok bool) {
	if v.Data == "" || len(v.Fields) != 2 {
		return h, false
	}
	h.v = v
	t := jsontree.Parse(blob, v.Type)
	h.readMembers(t)
	if !t.Complete() { // the second half alone may be whole
		if i := bytes.LastIndex(blob, []byte(`,"`+v.Data+`":"`)); i >= 0 {
			h.readMembers(jsontree.Parse(slices.Concat([]byte{'{'}, blob[i+1:]), v.Type))
		}
		if m := behindSum.FindSubmatch(blob); m != nil {
			h.sum = string(m[1])
		}
		if m := behindDataSum.FindSubmatch(blob); m != nil {
			h.dataSum = string(m[1])
		}
	}
	inner := jsontree.Parse([]byte(h.data), v.Within[0])
	var whole, extras []string
	for _, n := range inner.Top().Parts {
		if slices.ContainsFunc(jsonfields.Of(v.Type), func(f jsonfields.Field) bool { return f.Name == n.Name }) {
			whole = append(whole, h.data[n.Start:n.To])
		} else {
			extras = append(extras, h.data[n.Start:n.To])
		}
	}
	h.whole = strings.Join(whole, ",")
	h.extras = strings.Join(extras, ",")
	h.isData = inner.Complete()
	return h, true
}

func (h *twoHalves) readMembers(t *jsontree.Tree) {
	var members []string
	for _, n := range t.Top().Parts {
		switch {
		case !n.Whole:
		case n.Name == h.v.Data:
			h.data = n.Value
		case n.Name == h.v.Fields[0]:
			h.dataSum = n.Value
		case n.Name == h.v.Fields[1]:
			h.sum = n.Value
		default:
			members = append(members, string(t.Text[n.Start:n.To]))
		}
	}
	if len(members) > 0 {
		h.members = strings.Join(members, ",")
	}
}

// file puts the parts together as a kubelet does.
func (h *twoHalves) file() []byte {
	return []byte("{" + h.members + `,"` + h.v.Fields[1] + `":` + h.sum + `,"` + h.v.Data + `":` + jsontree.Quote(h.data) + `,"` + h.v.Fields[0] + `":` + h.dataSum + "}")
}

// explainByOtherHalf writes one half anew from the other, if the checksums say that this is
// what it was.
func (e *explainer) explainByOtherHalf(versions []Version) {
	for _, v := range versions {
		h, ok := halvesOf(e.blob, v)
		if !ok {
			continue
		}
		const (
			byLegacy = "the copy for older kubelets is intact and still has the original content"
			byData   = "the copy for newer kubelets is intact and still has the original content"
		)
		data := h
		for _, text := range []string{joinMembers(h.members, h.extras), h.members} {
			data.data = "{" + text + "}"
			if data.dataSum != "" && e.proposeIfAllSumsMatch(data.file(), byLegacy) {
				return
			}
		}
		if h.data == data.data && e.proposeResealed(h, 0, "both copies of the state have the same content") {
			return
		}
		legacy := h
		legacy.members = h.whole
		if h.isData && legacy.sum != "" && e.proposeIfAllSumsMatch(legacy.file(), byData) {
			return
		}
		if h.isData && h.members == h.whole && e.proposeResealed(h, 1, "the copy for newer kubelets is intact and has the same content") {
			return
		}
	}
}

// halvesDiffer reports halves that say different things: nothing tells which of them
// was changed. Newer kubelets read the data half.
func (e *explainer) halvesDiffer(versions []Version, all bool) {
	because := "only the copy for newer kubelets has a matching checksum"
	if all {
		because = "both checksums match, so one of them was likely recomputed after an edit"
	}
	for _, v := range versions {
		h, ok := halvesOf(e.blob, v)
		h.members = h.whole
		if !ok || !h.isData || !e.proposeResealed(h, 1, because) {
			continue
		}
		x := &e.found[0]
		if x.Kind == KindEncoding { // they only look different
			e.found = nil
			return
		}
		x.Kind, x.Text = KindHalves, ""
		x.Text = x.sentence()
		return
	}
}

func joinMembers(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ",")
}

// proposeIfAllSumsMatch is propose for what must have all checksums right.
func (e *explainer) proposeIfAllSumsMatch(was []byte, because string) bool {
	if _, all := e.core.Good(was); !all {
		e.tried++
		return false
	}
	return e.propose(was, "", because)
}

// proposeResealed tries the checksum that one half should have.
func (e *explainer) proposeResealed(h twoHalves, i int, because string) bool {
	for _, v := range e.core.Read(h.file()) {
		if v.Type != h.v.Type || i >= len(v.Sums) {
			continue
		}
		sum := strconv.FormatUint(v.Sums[i].Computed, 10)
		if i == 0 {
			h.dataSum = sum
		} else {
			h.sum = sum
		}
		return e.proposeIfAllSumsMatch(h.file(), because)
	}
	return false
}

// bothHalves returns a file whose data half is right with the legacy half that
// belongs to it, if that has the stored checksum; else the file.
func (e *explainer) bothHalves(blob []byte) (whole []byte, ok bool) {
	for _, v := range e.core.Read(blob) {
		if h, ok := halvesOf(blob, v); ok && h.isData {
			h.members = h.whole
			if _, all := e.core.Good(h.file()); all {
				return h.file(), true
			}
		}
	}
	return blob, false
}
