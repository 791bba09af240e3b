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
// best too, and the evidence for each. It reports whether there was any explanation.
func (b *builder) addDiagnosis() (found bool) {
	for i, e := range b.Explanations {
		repeatsDamage := e.Kind == kubelet.KindTruncated && e.Was == nil // the damage itself has plainer words
		if e.Kind == kubelet.KindUnknown || repeatsDamage || (i > 0 && !b.Detailed) {
			break
		}
		if i == maxCauses {
			b.addCause(fmt.Sprintf("or one of %d others, which -o json lists", len(b.Explanations)-i))
			break
		}
		text := b.placeOf(e) + Cause(e, b.Verdict.Kind, b.PodName)
		if b.Detailed {
			text = strings.Join(append([]string{text}, e.Evidence...), "; ")
		}
		if e.Confidence != kubelet.Certain {
			text = string(e.Confidence) + ": " + text
		}
		b.addCause(text)
		found = true
	}
	return found
}

// addCauseOfMismatch says why a checksum does not match, as far as that is known.
func (b *builder) addCauseOfMismatch() {
	if b.Verdict.Checksums[0].Stored == 0 && !b.causeIsCertain() {
		b.addCause("probably the checksum was removed, or another program wrote the file")
		return
	}
	const wasChanged = "the file was changed after the kubelet wrote it"
	const noSingleEdit = wasChanged + "; ckpt found no single edit that explains the difference"
	if len(b.Explanations) == 0 { // no diagnosis has run
		b.addCause(wasChanged)
		if b.Name != "-" {
			b.addNote("to search for the change, run: ckpt explain" + b.RootFlag + " " + termtext.ShellPath(b.Name))
		}
		return
	}
	best := b.Explanations[0]
	if isOnlyAClue := best.Kind == kubelet.KindMissing && best.Was == nil; isOnlyAClue {
		b.addCause(noSingleEdit)
	}
	if !b.addDiagnosis() {
		b.addCause(noSingleEdit)
	}
}

func (b *builder) causeIsCertain() bool {
	return len(b.Explanations) > 0 && b.Explanations[0].Kind != kubelet.KindUnknown && b.Explanations[0].Confidence == kubelet.Certain
}

// placeOf returns the start of a cause, which says where the change is. Without it, a reader could take a changed
// value for a change of the machine or of a pod.
func (b *builder) placeOf(e kubelet.Explanation) string {
	if place := b.brokenCopy(); place != "" {
		return place
	}
	changesValue := e.Kind == kubelet.KindValue && e.Old != e.New && !isAboutChecksum(e)
	if changesValue || e.Kind == kubelet.KindKey {
		return "in the file, "
	}
	return ""
}

func isAboutChecksum(e kubelet.Explanation) bool {
	return strings.HasSuffix(strings.ToLower(e.Path), "checksum")
}

// brokenCopy returns the start of a cause for a file that has two copies of the state, of which one is intact.
func (b *builder) brokenCopy() string {
	sums := b.Verdict.Checksums
	switch {
	case len(sums) < 2 || sums[0].OK == sums[1].OK:
		return ""
	case sums[0].OK:
		return "in the copy for older kubelets, "
	}
	return "in the copy for newer kubelets, "
}

// Cause puts one explanation of a broken file into words, such as "the CPUs of container worker in pod prod/dpdk-7x
// changed from 8,10,12 to 8,10,13". podName returns the name of a pod by its UID, or "".
func Cause(e kubelet.Explanation, kind kubelet.Kind, podName func(uid string) string) string {
	if e.Kind == kubelet.KindUnknown {
		return "unknown; no single edit explains the difference"
	}
	// Equal values are either both masked, or differ only in their quotes. The explanation's own text says which.
	if e.Kind == kubelet.KindValue && e.Old == e.New {
		return withNUMANames(e)
	}
	at := splitPodPath(e.Path)
	if at == nil {
		switch {
		case e.Kind != kubelet.KindValue, isAboutChecksum(e):
			return withNUMANames(e)
		case strings.Contains(e.Path, ".memoryMap"):
			return fieldName(e.Path) + changedAmount(e.Old, e.New)
		}
		return fieldName(e.Path) + changed(e.Old, e.New)
	}
	pod := "pod " + cmp.Or(podName(at.uid), at.uid)
	owner := pod
	if at.container != "" {
		owner = "container " + at.container + " in " + pod
	}
	field := strings.TrimPrefix(at.field, ".")
	switch {
	case e.Kind == kubelet.KindAdded && field == "":
		return "an entry for " + owner + " was added"
	case e.Kind == kubelet.KindKey && field == "" && at.container == "":
		return "the UID of a pod" + changed(e.Old, e.New)
	case e.Kind == kubelet.KindKey && field == "":
		return "the name of a container in " + pod + changed(e.Old, e.New)
	case e.Kind != kubelet.KindValue:
		return e.Text
	case kind == kubelet.CPU:
		return "the CPUs of " + owner + changed(e.Old, e.New)
	case strings.HasSuffix(field, ".size"):
		return "the memory of " + owner + changedAmount(e.Old, e.New)
	}
	if m := regexp.MustCompile(`^(request|limit)s\["(.+)"\]$`).FindStringSubmatch(field); m != nil {
		requestOrLimit, resource := m[1], m[2]
		field = resource + " " + requestOrLimit
	}
	return "the " + field + " of " + owner + changed(e.Old, e.New)
}

// fieldName names a field that belongs to no pod, such as "the free memory of NUMA node 1".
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

// withNUMANames returns the explanation's own text, with the fields of NUMA nodes named as [fieldName] names them.
func withNUMANames(e kubelet.Explanation) string {
	text := e.Text
	for _, change := range append([]kubelet.Change{{Path: e.Path}}, e.Also...) {
		if strings.Contains(change.Path, "machineState[") {
			text = strings.Replace(text, change.Path, fieldName(change.Path), 1)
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

// changedAmount is like changed for two numbers of bytes. It keeps exact numbers if rounding would hide the difference.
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
