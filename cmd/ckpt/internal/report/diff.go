package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"k8s.io/utils/set"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Diff is the differences between the decoded contents of two state files.
type Diff struct {
	SchemaVersion int              `json:"schemaVersion"`
	A             string           `json:"a"` // the name of the first file
	B             string           `json:"b"` // the name of the second file
	Kind          kubelet.Kind     `json:"kind"`
	Same          bool             `json:"same"`
	Differences   []kubelet.Change `json:"differences"`
	// HalvesDiffer is set if the copy of the state for older kubelets contradicts the rest of
	// only one file, or of both files in different ways.
	HalvesDiffer bool `json:"halvesDiffer,omitempty"`

	old, now any    // the decoded contents of A and B
	missing  string // the name of the file that one of two nodes lacks, or ""
}

// DiffOf compares the files named a and b, whose verdicts are old and now. olderCopiesDiffer says that the files differ
// in the copy of their state that they keep for older kubelets; they then differ even if the rest is equal.
func DiffOf(a, b string, old, now kubelet.Verdict, olderCopiesDiffer bool) Diff {
	d := Diff{SchemaVersion: schemaVersion, A: a, B: b, Kind: old.Kind, HalvesDiffer: olderCopiesDiffer}
	d.old, d.now = old.Content, now.Content
	d.Differences = notNil(kubelet.Changes(old.Content, now.Content))
	if len(d.Differences) == 0 && d.Kind == kubelet.Allocated {
		d.Differences = notNil(changeOfHiddenPods(old, now))
	}
	d.Same = len(d.Differences) == 0 && !olderCopiesDiffer
	return d
}

// changeOfHiddenPods returns a change if the Pod objects of two allocated_pods_state files differ although they cannot be
// compared, or nil. The caller must have found no difference in the contents of the two verdicts.
//
// The verdict on a corrupt file hides its Pod objects, so a difference in them shows only in the computed checksums. In place
// of the hidden pods, the change shows the state of each file, as in "ok" and "corrupt".
func changeOfHiddenPods(old, now kubelet.Verdict) []kubelet.Change {
	sameSum := func(x, y kubelet.Checksum) bool { return x.Computed == y.Computed }
	sumsDiffer := old.Format == now.Format && !slices.EqualFunc(old.Checksums, now.Checksums, sameSum)
	switch {
	case !sumsDiffer:
		return nil
	case old.State != now.State:
		return []kubelet.Change{{Path: "pods", Old: string(old.State), New: string(now.State)}}
	case old.State == kubelet.StateCorrupt:
		return []kubelet.Change{{Path: "pods", Old: "corrupt", New: "corrupt, and with other content"}}
	}
	return nil
}

// DiffOfMissing returns the Diff for a state file that only one of two nodes has. a and b are the paths of the file on
// the two nodes. aIsMissing is true if the file at a is missing, and false if the file at b is.
func DiffOfMissing(a, b string, aIsMissing bool) Diff {
	d := Diff{SchemaVersion: schemaVersion, A: a, B: b, Kind: kubelet.KindOfName(a)}
	if aIsMissing {
		d.missing = a
		d.Differences = []kubelet.Change{{Path: baseName(a), Old: "missing", New: "there"}}
	} else {
		d.missing = b
		d.Differences = []kubelet.Change{{Path: baseName(a), Old: "there", New: "missing"}}
	}
	return d
}

// WriteDiffs writes the differences for people. The first line says whether the files differ, and a line for each change
// follows. If several files were compared, a summary lists them first, and the changes are grouped by file.
func WriteDiffs(w io.Writer, all []Diff, o Options) error {
	p := o.newPage()
	anyDiffers := slices.ContainsFunc(all, func(d Diff) bool { return !d.Same })
	if !anyDiffers { // the content is the same, although the bytes may differ, as "2,3" does from "2-3"
		p.Answer(page.Good, sameFilesSentence(all))
		return writePage(w, p)
	}
	var contents []any
	for _, d := range all {
		contents = append(contents, d.old, d.now)
	}
	podName := withNamesFromFiles(contents, o.podName)
	if len(all) == 1 {
		p.Answer(page.Strong, "Differences in the content of "+all[0].fileNames()+".")
		for _, line := range all[0].describeChanges(podName, o.ShowSecrets) {
			p.Prose(line)
		}
		return writePage(w, p)
	}
	writeDiffSummary(p, all)
	for _, group := range groupByChanges(all, podName, o.ShowSecrets) {
		p.Heading("Changes in " + page.And(group.files...) + ":")
		for _, line := range group.changes {
			p.Prose(line)
		}
	}
	p.Line()
	return writePage(w, p)
}

// writeDiffSummary says how many of the compared files differ. A row for each file says what it records, and whether it
// is the same on both nodes.
func writeDiffSummary(p *page.Page, all []Diff) {
	var same, different output.Rows
	for _, d := range all {
		file := d.fileNames()
		if content := fileContents[d.Kind]; content != "" {
			file += " (" + content + ")"
		}
		if d.Same {
			same.Add("same", file)
		} else {
			different.Add("differs", file)
		}
	}
	sentence := fmt.Sprintf("The nodes differ in %d of the %d state files that were compared.", len(different), len(all))
	p.Answer(page.Strong, sentence, append(same, different...)...)
}

// fileContents say what each kind of state file records.
var fileContents = map[kubelet.Kind]string{
	kubelet.CPU: "CPU assignments", kubelet.Memory: "memory assignments", kubelet.Device: "device assignments",
	kubelet.DRA: "resource claims", kubelet.Allocated: "requests and limits of pods",
}

// changeGroup is a list of changes, and the files that have exactly these changes.
type changeGroup struct{ files, changes []string }

// groupByChanges describes the changes of each file, and leaves out the files without any. Files with the same changes
// share a group, as allocated_pods_state and actuated_pods_state often do.
func groupByChanges(all []Diff, podName func(uid string) string, showSecrets bool) (groups []changeGroup) {
	for _, d := range all {
		changes := d.describeChanges(podName, showSecrets)
		if len(changes) == 0 {
			continue
		}
		i := slices.IndexFunc(groups, func(g changeGroup) bool { return slices.Equal(g.changes, changes) })
		if i < 0 {
			groups = append(groups, changeGroup{files: []string{d.fileNames()}, changes: changes})
		} else {
			groups[i].files = append(groups[i].files, d.fileNames())
		}
	}
	return groups
}

// describeChanges returns a line for each changed assignment, memory total, pod UID and policy. If none of those has
// changed, it lists the fields that differ by their paths. A replaced device is always listed by its path.
func (d Diff) describeChanges(podName func(uid string) string, showSecrets bool) []string {
	if d.missing != "" {
		owner := "first"
		if d.missing == d.A {
			owner = "second"
		}
		return []string{"only the " + owner + " node has this file: " + d.missing + " does not exist"}
	}
	if d.HalvesDiffer && len(d.Differences) == 0 {
		return []string{"the copies of the state for older kubelets differ, but not in their assignments; ckpt verify shows the fault"}
	}
	old := HoldingsOf([]any{d.old}, podName, nil /* machine */, "" /* reserved */)
	now := HoldingsOf([]any{d.now}, podName, nil /* machine */, "" /* reserved */)
	ambiguous := ambiguousPodNames(old, now)
	lines := slices.Concat(
		diffFacts(old.containerFacts(ambiguous), now.containerFacts(ambiguous)),
		describeChangedUIDs(old, now),
		diffFacts(old.nodeFacts(), now.nodeFacts()))
	var policyChanges []kubelet.Change // the lines above do not cover the policy
	for _, c := range d.Differences {
		if c.Path == "policyName" {
			policyChanges = append(policyChanges, c)
		}
	}
	if len(lines) == 0 && len(policyChanges) == 0 {
		return describeFieldChanges(d.Differences, showSecrets)
	}
	replaced := replacedDevices(d.Differences, old.deviceState, now.deviceState)
	return append(lines, describeFieldChanges(append(policyChanges, replaced...), showSecrets)...)
}

// replacedDevices returns the changes in which a list of registered devices has both lost and gained a device. nodeFacts misses
// such a change, because it only counts the devices.
func replacedDevices(changes []kubelet.Change, old, now *kubelet.DeviceState) []kubelet.Change {
	if old == nil || now == nil {
		return nil
	}
	hasReplacement := map[string]bool{} // by path
	for resource, ids := range old.RegisteredDevices {
		before, after := set.New(ids...), set.New(now.RegisteredDevices[resource]...)
		hasReplacement[fmt.Sprintf("RegisteredDevices[%q]", resource)] = !after.IsSuperset(before) && !before.IsSuperset(after)
	}
	return slices.DeleteFunc(slices.Clone(changes), func(c kubelet.Change) bool { return !hasReplacement[c.Path] })
}

// maxFieldValue is the length up to which a field's value is printed. A list of devices can be far longer.
const maxFieldValue = 2000

// describeFieldChanges returns a line for each changed field, with its old and new value. Values that may be secret are
// masked unless showSecrets is set.
func describeFieldChanges(changes []kubelet.Change, showSecrets bool) (lines []string) {
	for _, c := range output.MaskChanges(changes, showSecrets) {
		if isOfNUMANode := strings.HasPrefix(c.Path, "machineState["); isOfNUMANode {
			lines = append(lines, edits.File{Kind: kubelet.Memory}.Change(c))
		} else if max(len(c.Old), len(c.New)) > maxFieldValue {
			lines = append(lines, c.Path+" has changed; -o json shows both values")
		} else {
			lines = append(lines, formatChange(c.Path, c.Old, c.New))
		}
	}
	return lines
}

// describeChangedUIDs returns a line for each pod name that both files have, but with different UIDs. Assignments are
// compared by the pod's name, so a recreated pod would otherwise look unchanged. A file can have several pods of one
// name, because the kubelet removes the entries of an ended pod only later.
func describeChangedUIDs(old, now Holdings) (lines []string) {
	uidsNow := now.uidsByPodName()
	for name, before := range sorted.All(old.uidsByPodName()) {
		after, found := uidsNow[name]
		if !found {
			continue
		}
		removed := slices.DeleteFunc(slices.Clone(before), func(uid string) bool { return slices.Contains(after, uid) })
		added := slices.DeleteFunc(slices.Clone(after), func(uid string) bool { return slices.Contains(before, uid) })
		if change := describeUIDChange(removed, added); change != "" {
			lines = append(lines, "pod "+name+change)
		}
	}
	return lines
}

// describeUIDChange says what has happened to a pod whose name is in both files, given the UIDs that only the old file has
// and those that only the new file has. The text follows the pod's name. It is "" if no UID differs.
func describeUIDChange(removed, added []string) string {
	recreated := words.Plural(len(added), " was recreated", " was recreated more than once")
	switch {
	case len(removed) > 0 && len(added) > 0:
		return recreated + " (" + listUIDs("old", removed) + "; " + listUIDs("new", added) + ")"
	case len(added) > 0:
		return recreated + " (" + listUIDs("new", added) + "); the file still has the old pod's entry too"
	case len(removed) > 0:
		return " had entries under more than one UID, and now has fewer (" + listUIDs("removed", removed) + ")"
	}
	return ""
}

// listUIDs returns a phrase such as "old UID a" or "new UIDs b and c".
func listUIDs(adjective string, uids []string) string {
	return adjective + words.Plural(len(uids), " UID ", " UIDs ") + page.And(uids...)
}

// ambiguousPodNames returns the names that several pods have within one of the files.
func ambiguousPodNames(files ...Holdings) map[string]bool {
	ambiguous := map[string]bool{}
	for _, h := range files {
		for name, uids := range h.uidsByPodName() {
			if len(uids) > 1 {
				ambiguous[name] = true
			}
		}
	}
	return ambiguous
}

func (h Holdings) uidsByPodName() map[string][]string {
	uids := map[string][]string{}
	for _, c := range h.Holders {
		uids[c.Pod] = collections.AppendUnique(uids[c.Pod], c.UID)
	}
	return uids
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
