package edits

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// IsAddition reports whether only the new content has a value at the path of c.
func IsAddition(c kubelet.Change) bool { return isBlank(c.Old) && !isBlank(c.New) }

// IsOfTotals reports whether c changes the NUMA nodes in a memory file, and no pod's entry.
func IsOfTotals(c kubelet.Change) bool { return strings.HasPrefix(c.Path, "machineState") }

func isRemoval(c kubelet.Change) bool { return isBlank(c.New) && !isBlank(c.Old) }

func isBlank(value string) bool {
	return value == "" || value == "null" || value == "{}" || value == "[]"
}

// ByEntry prepares the result of [kubelet.Changes] for a list. A map that was added or removed as a whole becomes a change for
// each of its entries. The totals of NUMA nodes come last, because they mostly follow from the entries.
func (f File) ByEntry(changes []kubelet.Change) []kubelet.Change {
	var entries, totals []kubelet.Change
	for _, c := range changes {
		if IsOfTotals(c) {
			totals = append(totals, c)
		} else {
			entries = append(entries, f.split(c)...)
		}
	}
	return slices.Concat(entries, totals)
}

// split returns a change for each pod or container that c adds or removes, or else c itself.
func (f File) split(c kubelet.Change) (parts []kubelet.Change) {
	at := splitPodPath(c.Path)
	isMapOfPods := !strings.Contains(c.Path, "[")
	isMapOfContainers := at != nil && at.container == "" && strings.HasPrefix(c.Path, "entries") && f.Kind != kubelet.DRA
	var members map[string]json.RawMessage
	if !(isMapOfPods || isMapOfContainers) || json.Unmarshal([]byte(onlyValue(c)), &members) != nil {
		return []kubelet.Change{c}
	}
	for key, value := range sorted.All(members) {
		part := kubelet.Change{Path: c.Path + "[" + strconv.Quote(key) + "]", Old: strings.Trim(string(value), `"`)}
		if IsAddition(c) {
			part.Old, part.New = "", part.Old
		}
		parts = append(parts, f.split(part)...)
	}
	return parts
}

// onlyValue returns the value that c adds or removes, or "" if it does neither.
func onlyValue(c kubelet.Change) string {
	switch {
	case IsAddition(c):
		return c.New
	case isRemoval(c):
		return c.Old
	}
	return ""
}

// Planned describes a change that a fix will make, such as "remove the entry of container app in pod prod/db (CPUs 2-3)".
func (f File) Planned(c kubelet.Change) string {
	switch {
	case IsAddition(c):
		return "add " + f.item(c)
	case isRemoval(c):
		return "remove " + f.item(c)
	}
	return "change " + f.subject(c.Path) + values(c)
}

// Made describes a change that somebody has made, such as "the entry of container app in pod prod/db (CPUs 2-3) was removed".
func (f File) Made(c kubelet.Change) string {
	switch {
	case IsAddition(c):
		return f.item(c) + " was added"
	case isRemoval(c):
		return f.item(c) + " was removed"
	}
	return f.Change(c)
}

// item names what c adds or removes, with its value if that is short.
func (f File) item(c kubelet.Change) string {
	name, value := f.subject(c.Path), onlyValue(c)
	if at := splitPodPath(c.Path); at != nil && f.Kind != kubelet.DRA {
		if at.field == "" {
			name = "the entry of " + f.owner(at)
		}
		var blocks []kubelet.Block
		switch {
		case f.Kind == kubelet.CPU:
			value = words.CPUs(value)
		case f.Kind == kubelet.Memory && at.container != "" && json.Unmarshal([]byte("["+strings.Trim(value, "[]")+"]"), &blocks) == nil:
			name, value = "the memory of "+f.owner(at), strings.Join(collections.MapSlice(blocks, describeBlock), ", ")
		}
	}
	const maxLength = 200
	if len(value) > maxLength || strings.Contains(value, "{") {
		return name
	}
	return name + " (" + value + ")"
}

// describeBlock returns a phrase such as "2 GiB of hugepages-1Gi on NUMA node 0".
func describeBlock(b kubelet.Block) string {
	amount := words.Size(b.Size)
	if b.Type != "memory" {
		amount += " of " + string(b.Type)
	}
	nodes := collections.MapSlice(b.NUMAAffinity, strconv.Itoa)
	return fmt.Sprintf("%s on NUMA %s %s", amount, words.Plural(len(nodes), "node", "nodes"), words.And(nodes...))
}
