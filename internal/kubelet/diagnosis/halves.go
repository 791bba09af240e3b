package diagnosis

import (
	"bytes"
	"encoding/json"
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

// twoHalves has the parts of a file that contains the state twice, as text. A part is empty if it was not found in the file.
type twoHalves struct {
	version            Version
	legacyMembers      string // the members of the legacy half, without braces or checksum: "policyName":"static",…
	legacySum, dataSum string // the stored checksums of the two halves
	data               string // the JSON of the data half, without the quotes and escapes of the string around it
	sharedMembers      string // the members of data that the legacy half has too
	dataOnlyMembers    string // the other members of data
	dataParses         bool   // data is complete JSON
	isReformatted      bool   // the file is valid JSON, but a tool has changed its white space or sorted its keys
}

var (
	legacySumPattern = regexp.MustCompile(`"checksum"\s*:\s*([0-9]{1,10})\s*,\s*"data"`)
	dataSumPattern   = regexp.MustCompile(`"dataChecksum"\s*:\s*([0-9]{1,10})\s*}\s*$`)
)

// halvesOf takes apart a file that contains the state twice: as top-level members for older kubelets (the legacy
// half), and as JSON in a string for newer ones (the data half). It returns false if version v has only one copy.
func halvesOf(blob []byte, v Version) (h twoHalves, ok bool) {
	if v.Data == "" || len(v.Fields) != 2 { // two copies need a string with embedded JSON, and two checksum fields
		return h, false
	}
	h.version = v
	file := jsontree.Parse(blob, v.Type)
	h.readMembers(file)
	if !file.Complete() {
		h.readBehindDamage(blob)
	}
	h.splitData()
	kubeletsStart := `{"` + jsonfields.Of(v.Within[0])[0].Name + `":"`
	h.isReformatted = file.Complete() && !bytes.HasPrefix(blob, []byte(kubeletsStart))
	return h, true
}

// readBehindDamage stores in h what it finds of the embedded JSON and the two checksums in blob, which is invalid JSON.
// These parts come last in the file, so they may be intact although the parser did not reach them.
func (h *twoHalves) readBehindDamage(blob []byte) {
	if comma := bytes.LastIndex(blob, []byte(`,"`+h.version.Data+`":"`)); comma >= 0 {
		tailAsObject := slices.Concat([]byte{'{'}, blob[comma+1:])
		h.readMembers(jsontree.Parse(tailAsObject, h.version.Type))
	}
	if match := legacySumPattern.FindSubmatch(blob); match != nil {
		h.legacySum = string(match[1])
	}
	if match := dataSumPattern.FindSubmatch(blob); match != nil {
		h.dataSum = string(match[1])
	}
}

// splitData parses h.data, the copy of the state for newer kubelets. It sorts the members into those that the copy for
// older kubelets has too, and those that only h.data has.
func (h *twoHalves) splitData() {
	data := jsontree.Parse([]byte(h.data), h.version.Within[0]) // Within[0] is the newest Go type of the embedded JSON
	topLevelFields := jsonfields.Of(h.version.Type)
	var shared, dataOnly []string
	for _, member := range data.Top().Parts {
		text := h.data[member.Start:member.To]
		if slices.ContainsFunc(topLevelFields, func(f jsonfields.Field) bool { return f.Name == member.Name }) {
			shared = append(shared, text)
		} else {
			dataOnly = append(dataOnly, text)
		}
	}
	h.sharedMembers = strings.Join(shared, ",")
	h.dataOnlyMembers = strings.Join(dataOnly, ",")
	h.dataParses = data.Complete()
}

// readMembers stores the complete top-level members of the parsed file t in h: the string with the embedded JSON, the
// two checksums, and the text of all other members. A field of h keeps its value if t lacks that part.
func (h *twoHalves) readMembers(t *jsontree.Tree) {
	var members []string
	for _, n := range t.Top().Parts {
		switch {
		case !n.Whole: // skip a member that is cut off
		case n.Name == h.version.Data:
			h.data = n.Value
		case n.Name == h.version.Fields[decidingSumIndex]:
			h.dataSum = n.Value
		case n.Name == h.version.Fields[legacySumIndex]:
			h.legacySum = n.Value
		default:
			members = append(members, string(t.Text[n.Start:n.To]))
		}
	}
	if len(members) > 0 {
		h.legacyMembers = compactMembers(strings.Join(members, ","))
	}
}

// compactMembers removes the white space that a tool such as jq has put between the members of an object.
func compactMembers(members string) string {
	var object bytes.Buffer
	if !strings.ContainsAny(members, " \t\n") || json.Compact(&object, []byte("{"+members+"}")) != nil {
		return members
	}
	return string(object.Bytes()[1 : object.Len()-1])
}

// file returns the JSON file that has the parts in h, in the kubelet's order: the members for older kubelets, their
// checksum, the string with the copy for newer kubelets, and the checksum of that string.
func (h *twoHalves) file() []byte {
	member := func(name, value string) string { return `,"` + name + `":` + value }
	return []byte("{" + h.legacyMembers +
		member(h.version.Fields[legacySumIndex], h.legacySum) +
		member(h.version.Data, jsontree.Quote(h.data)) +
		member(h.version.Fields[decidingSumIndex], h.dataSum) + "}")
}

// explainByOtherHalf explains a file that contains the state twice, for older and for newer kubelets, if one of the two
// copies is intact. The kubelet writes both from one state, so the intact copy shows what the other one was.
func (e *explainer) explainByOtherHalf(versions []Version) {
	for _, v := range versions {
		h, ok := halvesOf(e.blob, v)
		if ok && (e.proposeDataFromLegacy(h) || e.proposeLegacyFromData(h)) {
			e.preferMendedByte(versions)
			return
		}
	}
}

// preferMendedByte replaces the rebuilt file in e.found, if mending one byte is enough. Rebuilding loses unknown fields and indentation.
func (e *explainer) preferMendedByte(versions []Version) {
	rebuilt := e.found
	if losesText := len(rebuilt[0].Was) < len(e.blob)-1; !losesText {
		return
	}
	e.found = nil
	e.explainSyntaxError(versions)
	if len(e.found) == 0 || e.found[0].BothHalves || e.found[0].Confidence != Certain {
		e.found = rebuilt
	}
}

// proposeDataFromLegacy assumes that the copy of the state for older kubelets is intact. It tests whether the copy for
// newer kubelets was damaged. It reports whether it has recorded an explanation.
func (e *explainer) proposeDataFromLegacy(h twoHalves) bool {
	const evidence = "the copy for older kubelets is intact and still has the original content"
	// The newer copy repeats the members of the older one, and may have more. Rebuild it with those extra members and
	// without them, because they may be the result of the damage.
	members := slices.DeleteFunc([]string{h.legacyMembers, h.dataOnlyMembers}, func(s string) bool { return s == "" })
	withExtraMembers := "{" + strings.Join(members, ",") + "}"
	sameAsLegacy := "{" + h.legacyMembers + "}"
	propose := e.proposeIfAllSumsMatch
	if h.legacySum == "0" { // the newer checksum alone can confirm the content
		propose = e.proposeOriginal
	}
	for _, data := range []string{withExtraMembers, sameAsLegacy} {
		rebuilt := h
		rebuilt.data = data
		if h.isReformatted {
			rebuilt.data = string(respelled([]byte(data), h.version.Within[0]))
		}
		// The rebuilt file can be tested only if the stored checksum of the newer copy was found.
		if h.dataSum != "" && propose(rebuilt.file(), evidence) {
			return true
		}
	}
	return false
}

// explainAgreeingHalves suspects the stored checksum of the newer copy, if that copy only repeats the intact older one.
// That is no proof: the file looks the same after the members that only the newer copy has were removed. It reports
// whether it has recorded an explanation. e.found must be empty.
func (e *explainer) explainAgreeingHalves(versions []Version) bool {
	for _, v := range versions {
		h, ok := halvesOf(e.blob, v)
		if !ok || h.data != "{"+h.legacyMembers+"}" {
			continue
		}
		if e.proposeResealed(h, decidingSumIndex, "both copies of the state have the same content") {
			x := &e.found[0]
			x.Kind, x.Path, x.Confidence = KindValue, v.Fields[decidingSumIndex], Possible
			x.Text = "the stored checksum was changed, or data that only newer kubelets read was removed"
			return true
		}
	}
	return false
}

// proposeLegacyFromData assumes that the copy of the state for newer kubelets is intact. It tests whether the copy for
// older kubelets, or its checksum, was damaged. It reports whether it has recorded an explanation.
func (e *explainer) proposeLegacyFromData(h twoHalves) bool {
	if !h.dataParses {
		return false
	}
	const evidence = "the copy for newer kubelets is intact and still has the original content"
	rebuilt := h
	rebuilt.legacyMembers = h.sharedMembers
	// The rebuilt file can be tested only if the stored checksum of the older copy was found.
	if h.legacySum != "" && e.proposeIfAllSumsMatch(rebuilt.file(), evidence) {
		return true
	}
	// If the copies agree, only the stored checksum can be damaged.
	copiesAgree := h.legacyMembers == h.sharedMembers
	return copiesAgree && e.proposeResealed(h, legacySumIndex, "the copy for newer kubelets is intact and has the same content")
}

// explainDifferentHalves records an explanation if the file's two copies of the state, for older and for newer
// kubelets, have different content. The file does not show which copy was changed, so the one for newer kubelets is
// taken as the original. The checksum of that copy must match. allSumsMatch says whether the checksum of the other copy
// matches too. e.found must be empty.
func (e *explainer) explainDifferentHalves(versions []Version, allSumsMatch bool) {
	evidence := "only the copy for newer kubelets has a matching checksum"
	if allSumsMatch {
		evidence = "both checksums match, so one of them was likely recomputed after an edit"
	}
	for _, v := range versions {
		h, ok := halvesOf(e.blob, v)
		if !ok || !h.dataParses {
			continue
		}
		h.legacyMembers = h.sharedMembers // rebuild the copy for older kubelets from the other
		if !e.proposeResealed(h, legacySumIndex, evidence) {
			continue
		}
		x := &e.found[0] // the only explanation, which proposeResealed has just recorded
		if x.Kind == KindEncoding {
			// The copies differ only in order or white space. Their content is the same, so withdraw the explanation.
			e.found = nil
			return
		}
		x.Kind = KindHalves
		x.Text = x.sentence()
		return
	}
}

// proposeIfAllSumsMatch tests whether original is the undamaged file. If all of its checksums match, it records an
// explanation and returns true. evidence tells the user why the explanation is credible.
func (e *explainer) proposeIfAllSumsMatch(original []byte, evidence string) bool {
	// proposeOriginal alone would accept a file in which only the deciding checksum matches.
	if _, allSumsMatch := e.core.Good(original); !allSumsMatch {
		e.tried++ // proposeOriginal counts the candidates that get further
		return false
	}
	return e.proposeOriginal(original, evidence)
}

// proposeResealed recomputes one of the two checksums in h, the one at sumIndex. If both checksums of the resulting file
// match, it records that file as the original and returns true. evidence tells the user why that is credible.
func (e *explainer) proposeResealed(h twoHalves, sumIndex int, evidence string) bool {
	resealed := e.resealed(h, sumIndex)
	return resealed != nil && e.proposeIfAllSumsMatch(resealed, evidence)
}

// resealed returns the file h with a computed checksum at sumIndex, or nil if h does not decode.
func (e *explainer) resealed(h twoHalves, sumIndex int) []byte {
	for _, v := range e.core.Read(h.file()) {
		if v.Type != h.version.Type || sumIndex >= len(v.Sums) {
			continue
		}
		sum := strconv.FormatUint(v.Sums[sumIndex].Computed, 10)
		if sumIndex == decidingSumIndex {
			h.dataSum = sum
		} else {
			h.legacySum = sum
		}
		return h.file()
	}
	return nil
}

// repairLegacyHalf rebuilds a file's copy of the state for older kubelets, and its checksum, from the intact copy for
// newer ones. The newer copy's checksum covers all of that content. If this fails, it returns blob and false.
func (e *explainer) repairLegacyHalf(blob []byte) (repaired []byte, ok bool) {
	for _, v := range e.core.Read(blob) {
		if h, ok := halvesOf(blob, v); ok && h.dataParses {
			h.legacyMembers, h.legacySum = h.sharedMembers, "0"
			repaired = e.resealed(h, legacySumIndex)
			if _, allSumsMatch := e.core.Good(repaired); allSumsMatch {
				return repaired, true
			}
		}
	}
	return blob, false
}
