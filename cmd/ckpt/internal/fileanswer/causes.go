package fileanswer

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// maxCauses is the number of explanations in a detailed answer.
const maxCauses = 3

// addDiagnosis adds the best explanation of the file's damage as a cause. For a detailed question, it adds the next
// best too, and the evidence for each. It reports whether it has added any; if not, the caller adds a general cause.
func (b *builder) addDiagnosis() (found bool) {
	explanations := b.Explanations
	if !b.Detailed && len(explanations) > 1 {
		explanations = explanations[:1]
	}
	for i, e := range explanations {
		// A truncation without the earlier content tells nothing new: the answer already says that the file is truncated.
		onlySaysTruncated := e.Kind == kubelet.KindTruncated && e.Was == nil
		if e.Kind == kubelet.KindUnknown || onlySaysTruncated {
			break
		}
		if i == maxCauses {
			b.addCause(fmt.Sprintf("or one of %d others, which -o json lists", len(explanations)-maxCauses))
			break
		}
		b.addCause(explanationInWords(b, e))
		found = true
	}
	return found
}

// explanationInWords returns e as the text of a cause. The text starts with the confidence, unless e is certain. For a
// detailed question, it ends with the evidence.
func explanationInWords(b *builder, e kubelet.Explanation) string {
	text := b.placeOf(e) + Cause(e, b.Verdict.Kind, b.PodName)
	if b.Detailed {
		text = strings.Join(append([]string{text}, e.Evidence...), "; ")
	}
	if e.Confidence != kubelet.Certain {
		return string(e.Confidence) + ": " + text
	}
	return text
}

// addCauseOfMismatch says why a checksum does not match, as far as that is known.
func (b *builder) addCauseOfMismatch() {
	// The first checksum is the one that the newest kubelet checks.
	checksumIsMissing := b.Verdict.Checksums[0].Stored == 0
	if checksumIsMissing && !b.causeIsCertain() {
		b.addCause("probably the checksum was removed, or another program wrote the file")
		return
	}
	const wasChanged = "the file was changed after the kubelet wrote it"
	const noSingleEdit = wasChanged + ", and ckpt could not find out what was changed"
	if len(b.Explanations) == 0 { // no diagnosis has run
		b.addCause(wasChanged)
		if b.Name != "-" {
			b.addNote("to search for the change, run: ckpt explain" + b.RootFlag + " " + termtext.ShellPath(b.Name))
		}
		return
	}
	best := b.Explanations[0]
	// The diagnosis may find signs that something is missing, without finding the earlier content. Such a clue does not
	// explain the checksum, so the answer first says that no edit was found, and then gives the clue.
	if isOnlyAClue := best.Kind == kubelet.KindMissing && best.Was == nil; isOnlyAClue {
		b.addCause(noSingleEdit)
	}
	if added := b.addDiagnosis(); !added {
		b.addCause(noSingleEdit)
	}
}

// causeIsCertain reports whether the diagnosis has found what damaged the file, and is certain of it.
func (b *builder) causeIsCertain() bool {
	if len(b.Explanations) == 0 {
		return false
	}
	best := b.Explanations[0]
	return best.Kind != kubelet.KindUnknown && best.Confidence == kubelet.Certain
}

// placeOf returns the words that go before the cause e to say where the change is. If only one of the file's two copies
// of the state is broken, they name that copy. Otherwise a changed value or key gets "in the file, ", so that a reader
// does not take it for a change of the machine or of a pod. Any other cause gets "".
func (b *builder) placeOf(e kubelet.Explanation) string {
	if e.Kind == kubelet.KindHalves { // this cause names the copies itself
		return ""
	}
	if place := b.brokenCopyPrefix(); place != "" {
		return place
	}
	showsTwoValues := e.Old != e.New // they are equal if both are masked, or if only their quotes have changed
	changesValue := e.Kind == kubelet.KindValue && showsTwoValues && !isAboutChecksum(e)
	if changesValue || e.Kind == kubelet.KindKey {
		return "in the file, "
	}
	return ""
}

func isAboutChecksum(e kubelet.Explanation) bool {
	return strings.HasSuffix(strings.ToLower(e.Path), "checksum")
}

// brokenCopyPrefix is for a file that stores its state twice, for newer and for older kubelets. If only one copy has a
// wrong checksum, it returns words that name that copy, to put before a cause. Otherwise it returns "".
func (b *builder) brokenCopyPrefix() string {
	sums := b.Verdict.Checksums
	if len(sums) < 2 {
		return ""
	}
	newerCopyIsOK, olderCopyIsOK := sums[0].OK, sums[1].OK
	switch {
	case newerCopyIsOK && !olderCopyIsOK:
		return "in the copy for older kubelets, "
	case olderCopyIsOK && !newerCopyIsOK:
		return "in the copy for newer kubelets, "
	}
	return ""
}

// Cause puts one explanation of a broken file into words, such as "the CPUs of container worker in pod prod/dpdk-7x
// changed from 8,10,12 to 8,10,13". podName returns the name of a pod by its UID, or "".
func Cause(e kubelet.Explanation, kind kubelet.Kind, podName func(uid string) string) string {
	if e.Kind == kubelet.KindUnknown {
		return "unknown; ckpt could not find out what was changed"
	}
	// Equal values are either both masked, or differ only in their quotes. The explanation's own text says which.
	if e.Kind == kubelet.KindValue && e.Old == e.New {
		return withNUMANames(e)
	}
	inPod := splitPodPath(e.Path)
	switch {
	case inPod != nil:
		return causeInPodEntry(e, inPod, kind, podName)
	case e.Kind != kubelet.KindValue, isAboutChecksum(e): // the explanation's own text is clear enough
		return withNUMANames(e)
	}
	return FieldChange(e.Path, e.Old, e.New)
}

// FieldChange says that the field at path, which belongs to no pod, has changed from old to now. An example is "the free
// memory of NUMA node 1 changed from 2 GiB to 1 GiB".
func FieldChange(path, old, now string) string {
	if isBytes := strings.Contains(path, ".memoryMap"); isBytes {
		return fieldName(path) + changedAmount(old, now)
	}
	return fieldName(path) + changed(old, now)
}

// causeInPodEntry describes e, a change within the entry of a pod, as in "an entry for pod prod/db was added". at is
// the parsed path of the change, and kind is the kind of state file. podName returns the name of a pod by its UID, or
// "".
func causeInPodEntry(e kubelet.Explanation, at *podPath, kind kubelet.Kind, podName func(uid string) string) string {
	pod := "pod " + cmp.Or(podName(at.uid), at.uid)
	owner := pod
	if at.container != "" {
		owner = "container " + at.container + " in " + pod
	}
	field := strings.TrimPrefix(at.field, ".")
	isWholeEntry := field == ""
	switch {
	case e.Kind == kubelet.KindAdded && isWholeEntry:
		return "an entry for " + owner + " was added"
	case e.Kind == kubelet.KindKey && isWholeEntry && at.container == "":
		return "the UID of a pod" + changed(e.Old, e.New)
	case e.Kind == kubelet.KindKey && isWholeEntry:
		return "the name of a container in " + pod + changed(e.Old, e.New)
	case e.Kind != kubelet.KindValue:
		return e.Text
	case kind == kubelet.CPU: // such an entry has nothing but CPUs
		return "the CPUs of " + owner + changed(e.Old, e.New)
	case strings.HasSuffix(field, ".size"):
		return "the memory of " + owner + changedAmount(e.Old, e.New)
	}
	// A field such as requests["cpu"] becomes "cpu request".
	if m := regexp.MustCompile(`^(request|limit)s\["(.+)"\]$`).FindStringSubmatch(field); m != nil {
		requestOrLimit, resource := m[1], m[2]
		field = resource + " " + requestOrLimit
	}
	return "the " + field + " of " + owner + changed(e.Old, e.New)
}

// fieldName names a field of a state file that belongs to no pod. A path into the memory manager's table of NUMA nodes,
// such as machineState["1"].memoryMap["memory"].free, becomes "the free memory of NUMA node 1". Any other path only
// loses its prefix "data.".
func fieldName(path string) string {
	path = strings.TrimPrefix(path, "data.")
	if m := regexp.MustCompile(`^machineState\["(\d+)"\]\.memoryMap\["([^"]+)"\]\.(\w+)$`).FindStringSubmatch(path); m != nil {
		numaNode, resource, amount := m[1], m[2], m[3]
		return "the " + amount + " " + resource + " of NUMA node " + numaNode
	}
	if m := regexp.MustCompile(`^machineState\["(\d+)"\]\.(.+)$`).FindStringSubmatch(path); m != nil {
		numaNode, field := m[1], m[2]
		return "the field " + field + " of NUMA node " + numaNode
	}
	return path
}

// withNUMANames returns the explanation's own text, with each path into the memory manager's table of NUMA nodes replaced
// by words, such as "the free memory of NUMA node 1".
func withNUMANames(e kubelet.Explanation) string {
	text := e.Text
	paths := []string{e.Path}
	for _, change := range e.Also { // the other fields that the same damage has changed
		paths = append(paths, change.Path)
	}
	for _, path := range paths {
		if strings.Contains(path, "machineState[") {
			text = strings.Replace(text, path, fieldName(path), 1)
		}
	}
	return text
}

// changed returns " changed from OLD to NEW". It leaves out values that look the same, as masked ones do.
func changed(old, now string) string {
	if old == now {
		return " changed"
	}
	return " changed from " + cmp.Or(old, `""`) + " to " + cmp.Or(now, `""`)
}

// changedAmount returns " changed from OLD to NEW" for two numbers of bytes, with units such as GiB. It keeps the exact
// numbers if rounding would hide the difference, and leaves values that are no numbers as they are.
func changedAmount(old, now string) string {
	oldBytes, oldErr := strconv.ParseUint(old, 10, 64)
	newBytes, newErr := strconv.ParseUint(now, 10, 64)
	switch {
	case oldErr != nil || newErr != nil:
		return changed(old, now)
	case words.Size(oldBytes) == words.Size(newBytes):
		return changed(old, now) + " bytes"
	}
	return changed(words.Size(oldBytes), words.Size(newBytes))
}

// podPath is the path of a field within a pod's entry of a state file. Container and field may be empty.
type podPath struct{ uid, container, field string }

// splitPodPath parses a path such as entries["UID"]["worker"]. It returns nil if the path is not about a pod.
func splitPodPath(path string) *podPath {
	// The map of pods is called allocationEntries, podEntries or entries.
	const pod = `^(?:data\.)?(?:allocationE|podE|e)ntries\["([^"]+)"\]`
	const container = `(?:\.ContainerResources|\.PodLevelResources)?(?:\["([^"]+)"\])?`
	m := regexp.MustCompile(pod + container + `(.*)$`).FindStringSubmatch(path)
	if m == nil {
		return nil
	}
	return &podPath{uid: m[1], container: m[2], field: m[3]}
}

// PodOf returns the UID of the pod whose entry a path into a state file leads to, or "".
func PodOf(path string) string {
	if at := splitPodPath(path); at != nil {
		return at.uid
	}
	return ""
}
