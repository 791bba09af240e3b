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

// Since 1.37, the CPU and memory files contain the state twice. The legacy half is the top-level members, which older
// kubelets read. The data half is a string with the same members, and possibly more, as JSON. The kubelet writes both
// from one state, so an intact half shows what the other one was.

// twoHalves are the parts of such a file, as text.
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

// halvesOf splits a file into its halves. If the file is invalid JSON, it looks for the data half and the checksums
// separately, since they may be intact behind the damage. It returns false if v has no halves.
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

// readMembers stores the complete top-level members of the parsed file t in h: the string with the embedded JSON, the
// two checksums, and the text of all other members. A field of h keeps its value if t lacks that part.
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

// file returns the JSON file that has the parts in h, in the kubelet's order: the members for older kubelets, their
// checksum, the string with the copy for newer kubelets, and the checksum of that string.
func (h *twoHalves) file() []byte {
	return []byte("{" + h.members + `,"` + h.v.Fields[1] + `":` + h.sum + `,"` + h.v.Data + `":` + jsontree.Quote(h.data) + `,"` + h.v.Fields[0] + `":` + h.dataSum + "}")
}

// explainByOtherHalf rebuilds each half from the other, and proposes the result if its checksums match. If both halves
// have the same content, it tests whether one of the stored checksums was damaged instead.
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
		// Rebuild the data half, with and without the members that only it has.
		newData := h
		for _, text := range []string{joinMembers(h.members, h.extras), h.members} {
			newData.data = "{" + text + "}"
			if newData.dataSum != "" && e.proposeIfAllSumsMatch(newData.file(), byLegacy) {
				return
			}
		}
		if h.data == newData.data && e.proposeResealed(h, 0, "both copies of the state have the same content") {
			return
		}
		// Rebuild the legacy half from the members that the data half shares with it.
		newLegacy := h
		newLegacy.members = h.whole
		if h.isData && newLegacy.sum != "" && e.proposeIfAllSumsMatch(newLegacy.file(), byData) {
			return
		}
		if h.isData && h.members == h.whole && e.proposeResealed(h, 1, "the copy for newer kubelets is intact and has the same content") {
			return
		}
	}
}

// halvesDiffer records an explanation if the file's two copies of the state, for older and for newer kubelets, have
// different content. The file does not show which one was changed, so the copy for newer kubelets is taken as the
// original. all says whether both checksums match.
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

// proposeIfAllSumsMatch tests whether was is the undamaged file. If all of its checksums match, it records an
// explanation and returns true. because tells the user why the explanation is credible.
func (e *explainer) proposeIfAllSumsMatch(was []byte, because string) bool {
	if _, all := e.core.Good(was); !all {
		e.tried++
		return false
	}
	return e.propose(was, "", because)
}

// proposeResealed recomputes one of the two checksums in h. If both checksums of the resulting file match, it records
// that file as the original and returns true. i is 0 for the checksum of the copy for newer kubelets, and 1 for that of
// the copy for older ones. because tells the user why the explanation is credible.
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

// bothHalves rebuilds the legacy half of a file from its intact data half. It returns the result if that matches
// the stored legacy checksum, and otherwise the unchanged file and false.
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
