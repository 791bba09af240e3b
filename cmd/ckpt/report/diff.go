package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
)

// Diff is the differences between the decoded contents of two state files.
type Diff struct {
	SchemaVersion int              `json:"schemaVersion"`
	A             string           `json:"a"` // their names
	B             string           `json:"b"`
	Kind          kubelet.Kind     `json:"kind"`
	Same          bool             `json:"same"`
	Differences   []kubelet.Change `json:"differences"`
	// HalvesDiffer is set if the copy of the state for older kubelets contradicts the rest of
	// only one file, or of both files in different ways.
	HalvesDiffer bool `json:"halvesDiffer,omitempty"`

	old, now any // contents
}

// DiffOf compares the files named a and b, whose verdicts are old and now. halvesDiffer says that the files differ in
// the copy of their state that they keep for older kubelets; they then differ even if the rest is equal.
func DiffOf(a, b string, old, now kubelet.Verdict, halvesDiffer bool) Diff {
	d := Diff{SchemaVersion: schemaVersion, A: a, B: b, Kind: old.Kind, HalvesDiffer: halvesDiffer, old: old.Content, now: now.Content}
	d.Differences = notNil(kubelet.Changes(old.Content, now.Content))
	// The pod objects in a corrupt file are not decoded, so only the computed checksums can show that they differ.
	sameSum := func(x, y kubelet.Checksum) bool { return x.Computed == y.Computed }
	hiddenPodsDiffer := d.Kind == kubelet.Allocated && old.State != now.State && old.Format == now.Format &&
		!slices.EqualFunc(old.Checksums, now.Checksums, sameSum)
	if len(d.Differences) == 0 && hiddenPodsDiffer {
		d.Differences = []kubelet.Change{{Path: "pods", Old: string(old.State), New: string(now.State)}}
	}
	d.Same = len(d.Differences) == 0 && !halvesDiffer
	return d
}

// DiffOfMissing returns the Diff for a state file that only one of two nodes has. a and b are the paths of the file on
// the two nodes. aIsMissing is true if the file at a is missing, and false if the file at b is.
func DiffOfMissing(a, b string, aIsMissing bool) Diff {
	c := kubelet.Change{Path: baseName(a), Old: "there", New: "missing"}
	if aIsMissing {
		c.Old, c.New = c.New, c.Old
	}
	return Diff{SchemaVersion: schemaVersion, A: a, B: b, Kind: kubelet.KindOfName(a), Differences: []kubelet.Change{c}}
}

// WriteDiffs writes the differences for people: a line for each changed assignment, memory total or policy, and for
// each file that one side lacks. If only other fields differ, it lists those by path. The first line says which files
// were compared, and whether they differ.
func WriteDiffs(w io.Writer, all []Diff, o Options) error {
	p := o.newPage()
	var a, b []any
	same := true
	var fileChanges []kubelet.Change // the changes that are not about assignments
	for _, d := range all {
		a, b = append(a, d.old), append(b, d.now)
		same = same && d.Same
		oneIsMissing := d.old == nil
		for _, c := range d.Differences {
			if c.Path == "policyName" || oneIsMissing {
				fileChanges = append(fileChanges, c)
			}
		}
	}
	if same { // the notation may differ, as 2,3 does from 2-3
		p.Answer(page.Good, sameFilesSentence(all))
		return writePage(w, p)
	}
	p.Answer(page.Strong, differentFilesSentence(all))
	name := withNamesFromFiles(slices.Concat(a, b), o.podName)
	lines := diffFacts(HoldingsOf(a, name, nil, "").comparableFacts(), HoldingsOf(b, name, nil, "").comparableFacts())
	if len(lines) == 0 && len(fileChanges) == 0 {
		for _, d := range all {
			fileChanges = append(fileChanges, d.Differences...)
		}
	}
	for _, c := range output.MaskChanges(fileChanges, o.ShowSecrets) {
		lines = append(lines, formatChange(c.Path, c.Old, c.New))
	}
	for _, line := range lines {
		p.Prose(line)
	}
	return writePage(w, p)
}

// sameFilesSentence says which files were compared and found to have the same content.
func sameFilesSentence(all []Diff) string {
	if len(all) == 0 {
		return "No differences: neither node has state files."
	}
	var names []string
	for _, d := range all {
		names = append(names, d.fileNames())
	}
	return "No differences in the content of " + page.And(names...) + "."
}

// differentFilesSentence says which of the compared files differ, and which do not.
func differentFilesSentence(all []Diff) string {
	var different, same []string
	for _, d := range all {
		if d.Same {
			same = append(same, d.fileNames())
		} else {
			different = append(different, d.fileNames())
		}
	}
	sentence := "Differences in the content of " + page.And(different...)
	if same != nil {
		sentence += " (none in " + page.And(same...) + ")"
	}
	return sentence + "."
}

// fileNames returns the name that both files have, or else both names.
func (d Diff) fileNames() string {
	if baseName(d.A) == baseName(d.B) {
		return baseName(d.A)
	}
	return DisplayName(d.A) + " and " + DisplayName(d.B)
}

// formatChange returns "what old → now", with "none" for an empty value.
func formatChange(what, old, now string) string {
	return what + " " + cmp.Or(old, "none") + " → " + cmp.Or(now, "none")
}

// fact is one labelled value that ckpt diff compares, such as "0-3" for "all other pods: CPUs". An amount of memory
// also has its exact bytes, since its text is rounded.
type fact struct {
	what, value string
	bytes       uint64
}

// comparableFacts flattens the assignments into labelled values for a diff: each container's resources, the shared CPUs,
// each NUMA node's memory and the registered devices. Empty values are left out.
func (h Holdings) comparableFacts() (all []fact) {
	for _, c := range h.Holders {
		who := c.Pod
		if c.Container != "" {
			who += ", container " + c.Container
		}
		all = append(all,
			fact{what: who + ": CPUs", value: c.CPUs},
			fact{what: who + ": memory", value: describeMemory(c.Memory)},
			fact{what: who + ": devices", value: describeDevices(c.Devices)},
			fact{what: who + ": requests", value: c.describeRequests()})
	}
	all = append(all, fact{what: "all other pods: CPUs", value: h.Shared})
	for _, n := range h.NUMA {
		for name, t := range n.memoryTables {
			what := fmt.Sprintf("NUMA node %d: %s", n.ID, name)
			all = append(all, fact{what: what, value: page.Size(t.TotalMemSize), bytes: t.TotalMemSize})
			if t.SystemReserved > 0 {
				reserved := what + " reserved for the system"
				all = append(all, fact{what: reserved, value: page.Size(t.SystemReserved), bytes: t.SystemReserved})
			}
		}
	}
	for _, d := range h.Plugins {
		all = append(all, fact{what: d.Resource + ": registered devices", value: fmt.Sprint(d.Registered)})
	}
	return slices.DeleteFunc(all, func(f fact) bool { return f.value == "" })
}

// diffFacts compares the old facts a with the new facts b, which are matched by their labels. It returns a line "LABEL
// OLD → NEW" for each fact that was changed, removed or added. For an amount of memory, the line also says how much
// more or less there is.
func diffFacts(a, b []fact) (lines []string) {
	byWhat := func(list []fact) map[string]fact {
		m := map[string]fact{}
		for _, f := range list {
			m[f.what] = f
		}
		return m
	}
	old, now := byWhat(a), byWhat(b)
	for _, f := range a {
		updated, found := now[f.what]
		if updated == f {
			continue
		}
		line := formatChange(f.what, f.value, updated.value)
		switch {
		case !found: // the fact was removed, so there is no amount to compare
		case updated.bytes > f.bytes:
			line += ", " + page.Size(updated.bytes-f.bytes) + " more"
		case updated.bytes < f.bytes:
			line += ", " + page.Size(f.bytes-updated.bytes) + " less"
		}
		lines = append(lines, line)
	}
	for _, f := range b {
		if _, found := old[f.what]; !found {
			lines = append(lines, formatChange(f.what, "", f.value))
		}
	}
	return lines
}

// WriteDiffsJSON writes the diffs as a JSON array if several is set, else the first as an object. Unless o shows
// secrets, it masks values, which also changes the caller's slice.
func WriteDiffsJSON(w io.Writer, all []Diff, several bool, o Options) error {
	for i, d := range all {
		all[i].Differences = output.MaskChanges(d.Differences, o.ShowSecrets)
	}
	if several {
		return output.WriteJSON(w, notNil(all))
	}
	return output.WriteJSON(w, all[0])
}
