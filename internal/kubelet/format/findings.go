package format

import (
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/recent"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

func (j *judging[S]) report(f finding.Finding) { j.Findings = append(j.Findings, f) }

// collectFindings fills in the findings, the worst first.
func (j *judging[S]) collectFindings() {
	if j.OtherKind != "" {
		j.report(finding.WrongKind.At("", j.OtherKind, j.kind.Name()))
	}
	if j.Damage != nil {
		j.report(j.Damage.Finding(j.blob))
	} else {
		j.reportChecksums()
		j.reportOddities()
	}
	j.reportOutcomes()
	j.reportFaults()
	slices.SortStableFunc(j.Findings, finding.WorstFirst)
}

// reportFaults adds the findings about the file's content. An interrupted change is not given as the cause of a fault if
// the checksum is wrong, because each of the kubelet's writes leaves a checksum that matches.
func (j *judging[S]) reportFaults() {
	hasWrongChecksum := j.State == Corrupt && !j.sumMatches
	for _, f := range j.faults {
		if hasWrongChecksum && f.Code == finding.Interrupted.Code {
			f = finding.WrongTotals.At(f.Path)
		}
		j.report(f)
	}
}

// Faults runs the kind's own checks on content, and returns their findings. It keeps only a limited number of findings
// with the same code, and adds one that says how many were left out.
func Faults[S any](kind Kind[S], content *S) (found []finding.Finding) {
	const limit = 20
	count := map[string]int{}
	kind.Check(content, func(f finding.Finding) {
		count[f.Code]++
		if count[f.Code] <= limit {
			found = append(found, f)
		}
	})
	for _, code := range sorted.Keys(count) {
		if more := count[code] - limit; more > 0 {
			found = append(found, finding.More.At("", more, code))
		}
	}
	return found
}

// reportChecksums adds findings for embedded JSON that does not decode, and for checksums that are missing or do not match.
func (j *judging[S]) reportChecksums() {
	file, names := j.identified, j.identified.typeNames()
	if file.innerErr != nil { // only the embedded JSON fails to decode
		j.report(finding.Inner.At(j.Version.Sums[decidingSum].Member, kubeletErrorText(file.innerErr, names)))
	}
	if file.err != nil { // the version was identified, but the file as a whole does not decode as that version
		j.report(finding.InnerOfAll.At("", kubeletErrorText(file.err, names)))
	}
	j.reportDecidingChecksum(j.Checksums[decidingSum])
	if hasLegacyHalf := len(j.Checksums) > 1; hasLegacyHalf && file.err == nil {
		j.reportLegacyHalf(j.Checksums[legacyHalfSum])
	}
}

// reportDecidingChecksum adds a finding if c, the checksum that the newest kubelet checks, is missing or does not match.
func (j *judging[S]) reportDecidingChecksum(c Checksum) {
	switch {
	case j.State == Unsigned:
		j.report(finding.Unsigned.At(c.Field))
	case c.OK || j.State == Other: // in the state Other, the checksum matters to no selected kubelet
	case c.Stored == 0:
		j.report(finding.NoChecksum.At(c.Field, c.Computed))
	default:
		fileDecodes := j.identified.err == nil // reportKubeletBug needs the whole decoded document
		isExplained := fileDecodes && j.reportKubeletBug(c)
		if !isExplained {
			j.reportMismatch(c)
		}
	}
}

// reportMismatch reports a checksum that does not match. If an unknown field may be the reason, it also reports that
// the checksum cannot be verified.
func (j *judging[S]) reportMismatch(c Checksum) {
	path := j.newFieldInChecksum()
	if path == "" {
		j.report(finding.Mismatch.At(c.Field, c.Stored, c.Computed))
		return
	}
	j.report(finding.MismatchWithNewField.At(c.Field, c.Stored, c.Computed))
	j.report(finding.Unverifiable.At(path))
}

// newFieldInChecksum returns the path of an unknown field that a newer kubelet may have included in the checksum, or "".
// Such a checksum cannot be verified: it covers the field's Go name and type, which the file does not show.
func (j *judging[S]) newFieldInChecksum() string {
	sum := &j.Version.Sums[decidingSum]
	coversText := len(sum.Names) == 0           // a checksum over a string can always be verified
	spelledAsWritten := j.identified == j.exact // the file is spelled as a kubelet writes it, so it has no unknown field
	if coversText || j.identified.err != nil || spelledAsWritten {
		return ""
	}
	file := j.oddities(j.identified)[0] // the file itself, without its embedded JSON
	if file.misspelled {                // the unknown field is damage, not the work of a newer kubelet
		return ""
	}
	for _, path := range file.newFields {
		hasField := func(v *Version[S]) bool { return jsonfields.Find(v.typ, path) != nil }
		if slices.ContainsFunc(j.kind.Versions(), hasField) {
			continue // the field is not new, but is too damaged for its own version to decode
		}
		if sum.Member == "" || strings.HasPrefix(path, sum.Member+".") {
			return path
		}
	}
	return ""
}

// reportKubeletBug checks whether the checksum c fails because of a known kubelet bug rather than damage. If so, it
// adds a finding and returns true.
//
// With such a bug, a kubelet writes a file that it cannot read back. For example, it computes the checksum over an
// empty list, but leaves the list out of the JSON. The list is read back as nil, which has another checksum.
func (j *judging[S]) reportKubeletBug(c Checksum) (found bool) {
	doc, ok := j.identified.document.(Rewritten)
	if !ok {
		return false
	}
	key := fileAsVersion{sha256.Sum256(j.blob), j.kind.Name(), j.Version.Name}
	difference := kubeletBugs.Get(key, func(fileAsVersion) string {
		// doc.Others yields the other Go values that give the same JSON. The stored checksum may belong to one of them.
		for other, difference := range doc.Others {
			// Names[0] is the Go type name that a kubelet hashes when it writes the file.
			sum, err := j.Version.computeSum(decidingSum, other.(Document[S]), j.Version.Sums[decidingSum].Names[0])
			if err == nil && sum == c.Stored {
				return difference
			}
		}
		return ""
	})
	if difference == "" {
		return false
	}
	writers := strings.Join(Writers(j.kind, j.Version), ", ")
	j.report(finding.KubeletsFault(writers).At(c.Field, difference))
	return true
}

// kubeletBugs keeps the results of reportKubeletBug, which may compute thousands of checksums. One command judges a corrupt
// file several times.
var kubeletBugs recent.Results[fileAsVersion, string]

type fileAsVersion struct {
	hash          [sha256.Size]byte
	kind, version string
}

// reportLegacyHalf checks the copy of the state that a file has for older kubelets. legacy is the checksum of that copy.
// It adds a finding if the checksum is missing or wrong, and one for each member that differs from the copy for newer
// kubelets.
func (j *judging[S]) reportLegacyHalf(legacy Checksum) {
	switch {
	case legacy.Stored == 0:
		j.report(finding.LegacyNoChecksum.At(legacy.Field))
	case !legacy.OK:
		j.report(finding.LegacyMismatch.At(legacy.Field, legacy.Stored, legacy.Computed))
	}
	for _, path := range j.differing {
		j.report(finding.HalvesDiffer.At(path))
	}
}

// differingMembers compares the file's two copies of the state, for older and for newer kubelets. It returns the names of
// the members that both have and that differ.
func (j *judging[S]) differingMembers() (paths []string) {
	j.identified.decode()
	doc := j.identified.document.(Halves[S])
	_, embedded := doc.Inner()
	olderCopy, newerCopy := reflect.ValueOf(doc.Legacy()).Elem(), reflect.ValueOf(embedded).Elem()
	for _, m := range jsonfields.Of(olderCopy.Type()) {
		counterpart := jsonfields.Find(newerCopy.Type(), m.Name)
		if counterpart == nil {
			continue // m is the checksum, which only the older copy has
		}
		older, newer := olderCopy.FieldByIndex(m.Index), newerCopy.FieldByIndex(counterpart.Index)
		if len(lostPaths(older, newer)) > 0 || len(lostPaths(newer, older)) > 0 {
			paths = append(paths, m.Name)
		}
	}
	return paths
}

// reportOddities reports irregularities that encoding/json accepts silently, such as unknown or duplicate keys.
func (j *judging[S]) reportOddities() {
	if spelledAsWritten := j.identified == j.exact; spelledAsWritten {
		return // a kubelet writes no such irregularities
	}
	total := 0
	for _, w := range j.oddities(j.identified) {
		j.Findings = append(j.Findings, w.found...)
		total += w.total
	}
	if more := total - maxOddities; more > 0 {
		j.report(finding.MoreOddities.At("", more))
	}
}

// reportOutcomes adds the findings that follow from what the kubelets do: that they refuse the file, cannot read its
// version, or ignore a part of it.
func (j *judging[S]) reportOutcomes() {
	isBroken := j.Damage != nil || j.State == Corrupt
	onlyLegacyHalfIsCorrupt := j.Damage == nil && j.State == Corrupt && len(j.Checksums) > 1 && j.Checksums[decidingSum].OK
	hasWriter := j.Version != nil && j.hasWriter(j.Version)
	var usableContent *S // stays nil unless the file has no known damage, and the selected kubelets read its version
	switch {
	case onlyLegacyHalfIsCorrupt:
		// The state is Corrupt although the newer copy's checksum matches, as when the selected kubelets try only the
		// older copy. Damage to that copy is reported only as a warning, so the refusals need findings of their own.
		j.reportRefusals()
	case isBroken: // the damage has its own finding, so the refusals are not reported again
	case j.State == Other && !hasWriter: // no release writes this version
		j.report(finding.PreRelease.At("", j.Version.Title))
	case j.State == Other && j.sumMatches: // the file is intact, but no selected kubelet reads its version
		j.report(finding.NoReader.At("", j.kind.Name()+"/"+j.Version.Name, strings.Join(Writers(j.kind, j.Version), ", ")))
	case j.State == Other: // no selected kubelet reads its version, and the checksum does not match either
		j.reportRefusals()
	default: // the state is OK or Unsigned
		usableContent = j.Content
		j.reportRefusals()
	}
	j.reportIgnored()
	if j.anyRefused() {
		j.kind.Refused(usableContent, &j.Node, j.report) // adds the findings that are specific to this kind of file
		if j.kind.Dispensable() {
			j.report(finding.StartsEmpty.At(""))
		}
	}
}

// reportIgnored adds a finding if a kubelet accepts the file, but ignores some of its data. It is normal that some old
// release does not know a newer field. So the finding needs named releases, or a file that no kubelet reads without harm.
//
// Without that data, the kubelet may fail to start, or may give the resources of running pods to other pods. The
// finding then says so, and names a feature gate that would avoid it if there is one.
func (j *judging[S]) reportIgnored() {
	const maxListed = 3
	kubelet := j.worstLossyKubelet()
	if kubelet == nil {
		return
	}
	works := func(a Answer[S]) bool { return a.Outcome != Refused && a.harmless() }
	isOnlyFault := j.State == OK && whatStopsKubelet(j.kind, j.faults) == ""
	harmsAll := isOnlyFault && !slices.ContainsFunc(j.Kubelets, works)
	if len(j.Releases) == 0 && !harmsAll {
		return
	}
	path := kubelet.Lost[0]
	ignored := strings.Join(kubelet.Lost[:min(len(kubelet.Lost), maxListed)], ", ")
	if more := len(kubelet.Lost) - maxListed; more > 0 {
		ignored += fmt.Sprintf(" and %d more", more)
	}
	stopsEveryKubelet := whatStopsKubelet(j.kind, j.faults) != "" // such a fault has its own finding
	if kubelet.harmless() || stopsEveryKubelet {
		j.report(finding.Ignores.At(path, kubelet.Release, ignored))
		return
	}
	who, gateHint := "kubelet "+kubelet.Release.String(), ""
	if gate := j.gateFor(kubelet); gate != "" {
		who += " without " + gate
		gateHint = ", or turn on that feature gate"
	}
	if kubelet.Frees != "" {
		row := finding.IgnoresAndFrees
		row.Hint += gateHint
		j.report(row.At(path, who, kubelet.Frees, ignored))
		return
	}
	row := finding.IgnoresAndStops
	row.Hint += gateHint
	j.report(row.At(path, who, ignored, kubelet.Stops))
}

// worstLossyKubelet returns the kubelet that a finding about ignored data should name, or nil if no kubelet ignores
// any. That is the first kubelet that fails to start without the data, or frees the resources of running pods. If none
// is harmed in this way, it is the first kubelet that ignores data.
//
// If the node's feature gates are unknown, only kubelets with the default gates are considered.
func (j *judging[S]) worstLossyKubelet() *Answer[S] {
	var firstHarmless *Answer[S]
	for i := range j.Kubelets {
		kubelet := &j.Kubelets[i]
		if kubelet.Outcome != Lossy {
			continue
		}
		if gatesAreUnknown := j.Gates == nil; gatesAreUnknown && len(kubelet.Changed()) > 0 {
			continue
		}
		if !kubelet.harmless() {
			return kubelet
		}
		if firstHarmless == nil {
			firstHarmless = kubelet
		}
	}
	return firstHarmless
}

// harmless reports whether the kubelet starts, and running pods keep their assignments.
func (a *Answer[S]) harmless() bool { return a.Stops == "" && a.Frees == "" }

// gateFor returns the name of a feature gate that would avoid the harm described by the answer harmed. It looks for a
// kubelet of the same release that has only this gate on, and reads the file without harm. It returns "" if there is
// none.
func (j *judging[S]) gateFor(harmed *Answer[S]) string {
	for i := range j.Kubelets {
		other := &j.Kubelets[i]
		readsWithoutHarm := other.Outcome != Refused && other.harmless()
		gatesOn := other.Gates.Names()
		if other.Release == harmed.Release && readsWithoutHarm && len(gatesOn) == 1 {
			return gatesOn[0]
		}
	}
	return ""
}

// anyRefused reports whether a selected kubelet refuses the file. A refusal by release 1.13 is too old to matter, so it
// counts only if no other kubelet is selected.
func (j *judging[S]) anyRefused() bool {
	return slices.ContainsFunc(j.Kubelets, func(a Answer[S]) bool {
		return a.Outcome == Refused && (a.Release != ancientRelease || len(j.Kubelets) == 1)
	})
}

// ancientRelease is release 1.13. It is so old that its refusal of a file matters only if no other kubelet is selected.
const ancientRelease = 13

// decidingKubelets returns the kubelets that must accept a good file: those that the user has named, or else those that
// write the file's version. It is normal that other releases cannot read a format, so they count only if all refuse it.
func (j *judging[S]) decidingKubelets() []Answer[S] {
	anyAccepts := slices.ContainsFunc(j.Kubelets, func(a Answer[S]) bool { return a.Outcome != Refused })
	if len(j.Releases) > 0 || !anyAccepts {
		return j.Kubelets
	}
	writesOtherVersion := func(a Answer[S]) bool { return WrittenBy(j.kind, a.Kubelet).Name != j.Version.Name }
	return slices.DeleteFunc(slices.Clone(j.Kubelets), writesOtherVersion)
}

// reportRefusals adds one finding if a deciding kubelet refuses the file.
func (j *judging[S]) reportRefusals() {
	deciding := j.decidingKubelets()
	quoted := refusalToQuote(deciding)
	if quoted == nil {
		// A fault that only the copy for older kubelets has is not among j.faults.
		i := slices.IndexFunc(deciding, func(a Answer[S]) bool { return a.Outcome == Accepted && a.Stops != "" })
		if i >= 0 && whatStopsKubelet(j.kind, j.faults) == "" {
			j.report(finding.Refused.Hinting(finding.HalvesDiffer.Hint).At("", deciding[i].Release, deciding[i].Stops))
		}
		return
	}
	row := finding.Refused
	switch {
	case quoted.Crashes:
		row = finding.Crash
	case !j.Checksums[decidingSum].OK:
		row = row.Hinting("the file's checksum does not match either; run ckpt explain for details")
	}
	j.report(row.At("", quoted.Release, quoted.Error))
}

// refusalToQuote returns the oldest kubelet that crashes on the file, or else the oldest that refuses it. It returns nil
// if none refuses it. Release 1.13 is too old to be of interest, so it is chosen only if no later release refuses the file.
func refusalToQuote[S any](kubelets []Answer[S]) (quoted *Answer[S]) {
	for i := range kubelets {
		kubelet := &kubelets[i]
		if kubelet.Outcome != Refused {
			continue
		}
		if quoted == nil || quoted.Release == ancientRelease || (kubelet.Crashes && !quoted.Crashes) {
			quoted = kubelet
		}
	}
	return quoted
}
