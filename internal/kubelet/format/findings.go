package format

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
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
		j.findInSums()
		j.findOddities()
	}
	j.findInAnswers()
	j.Findings = append(j.Findings, j.faults...)
	slices.SortStableFunc(j.Findings, finding.WorstFirst)
}

// Faults returns the findings of the kind's own checks on content. It returns a limited number for each code, and
// counts the rest.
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

// findInSums adds findings for embedded JSON that does not decode, and for checksums that are missing or do not match.
func (j *judging[S]) findInSums() {
	names := j.is.typeNames()
	if j.is.badInner != nil {
		j.report(finding.Inner.At(j.Version.Sums[0].Member, kubeletErrorText(j.is.badInner, names)))
	}
	if j.is.err != nil {
		j.report(finding.InnerOfAll.At("", kubeletErrorText(j.is.err, names)))
	}
	switch c := j.Checksums[0]; {
	case j.State == Unsigned:
		j.report(finding.Unsigned.At(c.Field))
	case j.State == Other || c.OK:
	case c.Stored == 0:
		j.report(finding.NoChecksum.At(c.Field, c.Computed))
	case j.is.err == nil && j.reportKubeletBug(c):
	default:
		j.findMismatch(c)
	}
	if len(j.Checksums) > 1 && j.is.err == nil {
		j.findInHalves(j.Checksums[1])
	}
}

// findMismatch reports a checksum that does not match. If an unknown field may be the reason, it also reports that
// the checksum cannot be verified.
func (j *judging[S]) findMismatch(c Checksum) {
	path := j.newFieldInChecksum()
	if path == "" {
		j.report(finding.Mismatch.At(c.Field, c.Stored, c.Computed))
		return
	}
	j.report(finding.MismatchWithNewField.At(c.Field, c.Stored, c.Computed))
	j.report(finding.Unverifiable.At(path))
}

// newFieldInChecksum returns the path of an unknown field that the file's writer would have included in the
// checksum, or "". Such a checksum cannot be verified, because a dump contains the field's Go name and type, and
// the file does not. A checksum over a string can always be verified.
func (j *judging[S]) newFieldInChecksum() string {
	sum := &j.Version.Sums[0]
	coversText := len(sum.Names) == 0
	spelledAsWritten := j.is == j.exact // the file is spelled as a kubelet writes it, so it has no unknown field
	if coversText || j.is.err != nil || spelledAsWritten {
		return ""
	}
	file := j.oddities(j.is)[0] // the file itself, without its embedded JSON
	if file.misspelled {        // the unknown field is damage, not the work of a newer kubelet
		return ""
	}
	for _, path := range file.newFields {
		if sum.Member == "" || strings.HasPrefix(path, sum.Member+".") {
			return path
		}
	}
	return ""
}

// reportKubeletBug checks whether the checksum fails because of a known kubelet bug, in which the kubelet writes a
// file that it cannot read back. If so, it adds a finding and returns true.
func (j *judging[S]) reportKubeletBug(c Checksum) (found bool) {
	doc, ok := j.is.document.(Rewritten)
	if !ok {
		return false
	}
	doc.Others(func(other any, why string) bool {
		text, err := j.Version.text(0, other.(Document[S]), j.Version.Sums[0].Names[0])
		found = err == nil && text.Sum == c.Stored
		if found {
			j.report(finding.KubeletsFault(strings.Join(Writers(j.kind, j.Version), ", ")).At(c.Field, why))
		}
		return !found
	})
	return found
}

// findInHalves checks the legacy half of a file: its checksum, and whether it agrees with the data half.
func (j *judging[S]) findInHalves(legacy Checksum) {
	switch {
	case legacy.Stored == 0:
		j.report(finding.LegacyNoChecksum.At(legacy.Field))
	case !legacy.OK:
		j.report(finding.LegacyMismatch.At(legacy.Field, legacy.Stored, legacy.Computed))
	}
	for _, path := range j.halvesDiffer() {
		j.report(finding.HalvesDiffer.At(path))
	}
}

// halvesDiffer compares the file's two copies of the state, for older and for newer kubelets. It returns the names of
// the members that both have and that differ.
func (j *judging[S]) halvesDiffer() (paths []string) {
	j.is.decode()
	doc := j.is.document.(Halves[S])
	_, into := doc.Inner()
	old, whole := reflect.ValueOf(doc.Legacy()).Elem(), reflect.ValueOf(into).Elem()
	for _, m := range jsonfields.Of(old.Type()) {
		to := jsonfields.Find(whole.Type(), m.Name)
		if to == nil {
			continue // its checksum
		}
		a, b := old.FieldByIndex(m.Index), whole.FieldByIndex(to.Index)
		if len(lostPaths(a, b)) > 0 || len(lostPaths(b, a)) > 0 {
			paths = append(paths, m.Name)
		}
	}
	return paths
}

// findOddities reports irregularities that encoding/json accepts silently, such as unknown or duplicate keys.
func (j *judging[S]) findOddities() {
	if spelledAsWritten := j.is == j.exact; spelledAsWritten {
		return // a kubelet writes no such irregularities
	}
	total := 0
	for _, w := range j.oddities(j.is) {
		j.Findings = append(j.Findings, w.found...)
		total += w.total
	}
	if more := total - maxOddities; more > 0 {
		j.report(finding.MoreOddities.At("", more))
	}
}

// findInAnswers adds the findings that follow from what the kubelets do: that they refuse the file, cannot read its
// version, or ignore a part of it. If a file is damaged or its deciding checksum is wrong, that has its own finding,
// and the refusals are not reported again.
func (j *judging[S]) findInAnswers() {
	usable := false // the file is intact, and in a format that the selected kubelets read
	switch hasWriter := j.Version != nil && j.hasWriter(j.Version); {
	case j.Damage == nil && j.State == Corrupt && len(j.Checksums) > 1 && j.Checksums[0].OK:
		j.findRefusals() // a damaged legacy half is only a warning, but these kubelets read it
	case j.Damage != nil || j.State == Corrupt:
	case j.State == Other && !hasWriter:
		j.report(finding.PreRelease.At("", j.Version.Title))
	case j.State == Other && j.good:
		j.report(finding.NoReader.At("", j.kind.Name()+"/"+j.Version.Name, strings.Join(Writers(j.kind, j.Version), ", ")))
	default:
		usable = true
		j.findRefusals()
	}
	j.findIgnored()
	if j.anyRefused() {
		content := j.Content
		if !usable {
			content = nil
		}
		j.kind.Refused(content, &j.Node, j.report)
		if j.kind.Dispensable() {
			j.report(finding.StartsEmpty.At(""))
		}
	}
}

// findIgnored reports the data that an explicitly selected kubelet ignores. If there are several such kubelets, it
// reports the first one for which that does harm, or else the first one.
func (j *judging[S]) findIgnored() {
	var chosen *Answer[S]
	for i := range j.Kubelets {
		next := &j.Kubelets[i]
		if next.Outcome != Lossy {
			continue
		}
		askedFor := len(next.Changed()) == 0 || j.Gates != nil // it has the default gates, or the configured ones
		worse := chosen == nil || (chosen.harmless() && !next.harmless())
		if askedFor && worse {
			chosen = next
		}
	}
	if chosen == nil || len(j.Releases) == 0 {
		return
	}
	ignored := strings.Join(chosen.Lost[:min(len(chosen.Lost), 3)], ", ")
	if more := len(chosen.Lost) - 3; more > 0 {
		ignored += fmt.Sprintf(" and %d more", more)
	}
	if chosen.harmless() || whatStopsKubelet(j.kind, j.faults) != "" { // a fault that stops every kubelet has its own finding
		j.report(finding.Ignores.At(chosen.Lost[0], chosen.Release, ignored))
		return
	}
	who := "kubelet " + chosen.Release.String()
	row := finding.IgnoresAndStops
	if chosen.Frees != "" {
		row = finding.IgnoresAndFrees
	}
	if gate := j.gateFor(chosen); gate != "" {
		who += " without " + gate
		row.Hint += ", or turn on that feature gate"
	}
	if chosen.Frees != "" {
		j.report(row.At(chosen.Lost[0], who, chosen.Frees, ignored))
	} else {
		j.report(row.At(chosen.Lost[0], who, ignored, chosen.Stops))
	}
}

// harmless reports whether the kubelet starts, and running pods keep their assignments.
func (a *Answer[S]) harmless() bool { return a.Stops == "" && a.Frees == "" }

// gateFor returns a feature gate with which a's release reads the file without harm, or "".
func (j *judging[S]) gateFor(a *Answer[S]) string {
	for i := range j.Kubelets {
		b := &j.Kubelets[i]
		if names := b.Gates.Names(); b.Release == a.Release && b.Outcome != Refused && b.harmless() && len(names) == 1 {
			return names[0]
		}
	}
	return ""
}

// anyRefused reports whether a selected kubelet refuses the file. Release 1.13 counts only if it is the only one
// selected.
func (j *judging[S]) anyRefused() bool {
	return slices.ContainsFunc(j.Kubelets, func(a Answer[S]) bool {
		return a.Outcome == Refused && (a.Release != ancient || len(j.Kubelets) == 1)
	})
}

// ancient is release 1.13, which is too old for its refusal to need a finding.
const ancient = 13

// findRefusals adds a finding if every kubelet refuses the file, or if an explicitly selected one does. It quotes the
// oldest kubelet that refuses it, but 1.13 only if there is no other.
func (j *judging[S]) findRefusals() {
	refused, crash := 0, false
	var first *Answer[S]
	for i := range j.Kubelets {
		if a := &j.Kubelets[i]; a.Outcome == Refused {
			refused++
			crash = crash || a.Crashes
			if first == nil || first.Release == ancient {
				first = a
			}
		}
	}
	someAccept := refused < len(j.Kubelets)
	if refused == 0 || (someAccept && len(j.Releases) == 0) {
		return
	}
	row := finding.Refused
	switch {
	case crash:
		row = finding.Crash
	case !j.Checksums[0].OK:
		row = row.Hinting("the file's checksum does not match either; run ckpt explain for details")
	}
	j.report(row.At("", first.Release, first.Error))
}
