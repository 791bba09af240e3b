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
		return s.describeRestore(edits.File{Kind: kubelet.KindOfName(file)})
	case Convert:
		return "convert it to the format of kubelet " + releases[0]
	case Rebuild:
		if kubelet.KindOfName(file) == kubelet.Allocated {
			return "rebuild it from the resources that the containers were last given"
		}
		return "rebuild it from the running containers"
	case Assign:
		return "add entries for containers that are not running"
	case Salvage:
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
func (s *Step) describeRestore(file edits.File) string {
	damage := s.Undone
	switch damage.Kind {
	case kubelet.KindTrailing:
		return "remove the extra data after the end of the JSON"
	case kubelet.KindTruncated:
		return "recreate the end that was cut off"
	}
	changes := s.Changes
	if damage.Kind == kubelet.KindValue && len(changes) == 0 {
		// s.Changes covers neither the checksums nor the copy for older kubelets, so take the value from the diagnosis.
		changes = []kubelet.Change{{Path: damage.Path, Old: damage.New, New: damage.Old}}
	}
	if len(changes) == 0 || damage.Kind == kubelet.KindKey || slices.ContainsFunc(changes, cannotBeListed) {
		return "undo this damage: " + file.Cause(*damage)
	}
	return strings.Join(collections.MapSlice(changes, file.SetBack), "; ")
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
