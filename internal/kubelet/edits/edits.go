// Package edits puts a change in a state file into words. The answers for files and nodes, the plan of a fix and ckpt
// diff all use it, so that one change has one description.
package edits

import (
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// File is the state file whose changes are described.
type File struct {
	Kind kubelet.Kind
	// PodName returns the name of a pod, or "" if only its UID is known. It may be nil.
	PodName func(uid string) string
}

// Cause describes an explanation of a broken file, such as "the CPUs of container worker in pod prod/dpdk-7x changed
// from 8,10,12 to 8,10,13".
func (f File) Cause(e kubelet.Explanation) string {
	at := splitPodPath(e.Path)
	isWholeEntry := at != nil && at.field == ""
	switch {
	case e.Kind == kubelet.KindUnknown:
		return "unknown; ckpt could not find out what was changed"
	case showsTwoValues(e):
		return f.Change(kubelet.Change{Path: e.Path, Old: e.Old, New: e.New})
	case e.Kind == kubelet.KindPair:
		parts := []string{f.Change(kubelet.Change{Path: e.Path, Old: e.Old, New: e.New})}
		if isWholeEntry && e.New == "" && at.container == "" {
			parts[0] = "the entry of " + f.owner(at) + " was removed"
		}
		for _, change := range e.Also {
			parts = append(parts, f.Change(change))
		}
		return strings.Join(parts, ", and ")
	case isWholeEntry && e.Kind == kubelet.KindAdded:
		return "an entry for " + f.owner(at) + " was added"
	case isWholeEntry && e.Kind == kubelet.KindKey && at.container == "":
		return "the UID of a pod changed" + fromTo(strconv.Quote(e.Old), strconv.Quote(e.New)) // a plan shows a bare UID as a name
	case isWholeEntry && e.Kind == kubelet.KindKey:
		return "the name of a container in " + f.pod(at.uid) + " changed" + fromTo(e.Old, e.New)
	}
	text := e.Text
	for _, change := range append([]kubelet.Change{{Path: e.Path}}, e.Also...) {
		if numaField().MatchString(change.Path) {
			text = strings.Replace(text, change.Path, f.subject(change.Path), 1)
		}
	}
	return text
}

// Place returns "in the file, " for a cause that a reader could take for a change of the machine or of a pod. For any
// other cause, it returns "".
func Place(e kubelet.Explanation) string {
	if showsTwoValues(e) || e.Kind == kubelet.KindKey || e.Kind == kubelet.KindPair {
		return "in the file, "
	}
	return ""
}

// showsTwoValues reports whether e is best described by its old and new value. The two are equal if both are masked, or
// if only their quotes have changed.
func showsTwoValues(e kubelet.Explanation) bool {
	isChecksum := strings.HasSuffix(strings.ToLower(e.Path), "checksum")
	return e.Kind == kubelet.KindValue && e.Old != e.New && !isChecksum
}

// Change describes a changed value, such as "the free memory of NUMA node 1 changed from 2 GiB to 1 GiB".
func (f File) Change(c kubelet.Change) string { return f.subject(c.Path) + " changed" + values(c) }

// SetBack describes a change that undoes damage, such as "set the free memory of NUMA node 1 back from 1 GiB to 2 GiB".
func (f File) SetBack(c kubelet.Change) string {
	return "set " + f.subject(c.Path) + " back" + values(c)
}

// values returns " from OLD to NEW". Amounts of memory get units, unless rounding would hide the difference.
func values(c kubelet.Change) string {
	isMemory := strings.Contains(c.Path, ".memoryMap[") || strings.HasSuffix(c.Path, ".size")
	oldBytes, oldErr := strconv.ParseUint(c.Old, 10, 64)
	newBytes, newErr := strconv.ParseUint(c.New, 10, 64)
	switch {
	case !isMemory || oldErr != nil || newErr != nil:
		return fromTo(c.Old, c.New)
	case words.Size(oldBytes) == words.Size(newBytes):
		return fromTo(c.Old, c.New) + " bytes"
	}
	return fromTo(words.Size(oldBytes), words.Size(newBytes))
}

// fromTo returns " from OLD to NEW", or "" for values that look the same, as masked ones do.
func fromTo(old, now string) string {
	if old == now {
		return ""
	}
	return " from " + visible(old) + " to " + visible(now)
}

// visible puts a value in quotes if it is empty, or starts or ends with white space.
func visible(value string) string {
	if value == "" || value != strings.TrimSpace(value) {
		return strconv.Quote(value)
	}
	return value
}
