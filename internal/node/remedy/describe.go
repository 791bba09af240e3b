package remedy

import (
	"slices"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// describe returns the line of the plan for this step on file, such as "add CPUs 4-7 to the shared pool". A conversion
// names the first of releases as its target.
func (s *Step) describe(file string, releases []string) string {
	if s.freedPods != nil {
		return "drop the entries of " + words.And(s.freedPods...)
	}
	switch s.Does {
	case Restore:
		return s.describeRestore()
	case Convert:
		return "convert the content to the format of kubelet " + releases[0]
	case Rebuild:
		if kubelet.KindOfName(file) == kubelet.Allocated {
			return "rebuild the entries from the resources that the containers were last given"
		}
		return "rebuild the entries from the running containers"
	case Assign:
		return "add entries for containers that are not running"
	case Salvage:
		if s.completesChecksum {
			return "complete the checksum that was cut off"
		}
		return "keep the entries that can still be read"
	case Renew:
		return "write a valid file without assignments"
	}
	// What remains is Adapt, which applies only to the memory file and the CPU file.
	if file == startup.MemoryManagerState {
		return "recalculate NUMA memory totals"
	}
	return s.describeCPUAdaptation()
}

// describeRestore lists the values that are set back, or says in words what is undone.
func (s *Step) describeRestore() string {
	switch s.Undone.Kind {
	case kubelet.KindTrailing:
		return "remove the extra data after the end of the JSON"
	case kubelet.KindTruncated:
		return "recreate the end that was cut off"
	}
	if values := s.valuesSetBack(); len(values) > 0 {
		return strings.Join(collections.MapSlice(values, s.file.SetBack), "; ")
	}
	if s.Undone.Kind == kubelet.KindPair { // the step's account lists them
		return "undo several changes"
	}
	return "undo this damage: " + s.file.Cause(*s.Undone)
}

// valuesSetBack returns the changes of a Restore step, if its line in the plan can list them.
func (s *Step) valuesSetBack() []kubelet.Change {
	damage, changes := s.Undone, s.Changes
	if damage.Kind == kubelet.KindValue && len(changes) == 0 {
		// s.Changes covers neither the checksums nor the copy for older kubelets, so take the value from the diagnosis.
		changes = []kubelet.Change{{Path: damage.Path, Old: damage.New, New: damage.Old}}
	}
	const maxInLine = 3
	if len(changes) > maxInLine || damage.Kind == kubelet.KindKey || slices.ContainsFunc(changes, cannotBeListed) {
		return nil
	}
	return changes
}

// names reports whether the step's line in the plan already tells of this change of the file's content.
func (s *Step) names(c kubelet.Change) bool {
	switch {
	case s.Does == Restore:
		return slices.Contains(s.valuesSetBack(), c)
	case s.Does == Convert: // the same content may get other paths
		return true
	case s.Does == Adapt || s.freedPods != nil:
		pod := edits.PodOf(c.Path)
		losesCPUs := slices.ContainsFunc(s.losers, func(h startup.Holder) bool { return h.Pod == pod && h.CPUs != "" })
		isUnassigned := c.Path == "defaultCpuSet" || edits.IsOfTotals(c)
		return isUnassigned || losesCPUs || slices.Contains(s.freedPods, pod)
	}
	return false
}

// cannotBeListed reports whether the two values of a change would tell a reader nothing.
func cannotBeListed(c kubelet.Change) bool {
	isWholeEntry := strings.Contains(c.Old+c.New, "{")
	isSecret := strings.Contains(c.Old+c.New, secret.Hidden)
	return isWholeEntry || isSecret || c.Old == c.New // binary data is shown only as its length
}

// describeCPUAdaptation says which CPUs pods lose by the step, and which CPUs enter or leave the shared pool.
func (s *Step) describeCPUAdaptation() string {
	var oldShared, newShared cpuset.CPUSet // both empty if the shared pool stays as it is
	for _, c := range s.Changes {
		if c.Path == "defaultCpuSet" {
			oldShared, newShared = cpulist.Set(c.Old), cpulist.Set(c.New)
		}
	}
	added, removed := newShared.Difference(oldShared), oldShared.Difference(newShared)
	var parts []string
	for _, loser := range s.losers {
		if lost := cpulist.Set(loser.CPUs); !lost.IsEmpty() {
			parts = append(parts, "remove the whole assignment of "+loser.Pod+" ("+words.CPUs(lost.String())+")")
			added = added.Difference(lost) // so that they are not named twice
		}
	}
	if !added.IsEmpty() {
		parts = append(parts, "add "+words.CPUs(added.String())+" to the shared pool")
	}
	if !removed.IsEmpty() {
		parts = append(parts, "take "+words.CPUs(removed.String())+" out of the shared pool")
	}
	if len(parts) == 0 { // no CPU moves, so the step only drops fields
		return "keep only the fields that this kubelet reads"
	}
	return words.And(parts...)
}
