package remedy

import (
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
)

// describe returns the step's line in the plan, such as "add CPUs 4-7 to the shared pool". releases[0] is the
// target of a conversion.
func (s *Step) describe(releases []string) string {
	switch s.Does {
	case Restore:
		return s.describeRestore()
	case Convert:
		return "write it as kubelet " + releases[0] + " does"
	case Rebuild:
		return "rebuild it from the running containers"
	case Assign:
		return "add entries for containers that do not run"
	case Salvage:
		return "keep what can still be read"
	case Renew:
		return "write a valid file without assignments"
	}
	return s.describeAdaptation()
}

// describeRestore lists the values that are set back, or says in words what is undone.
func (s *Step) describeRestore() string {
	var all []string
	for _, e := range s.Edits() {
		all = append(all, e.Subject+" "+e.Damaged+" → "+e.Original)
	}
	switch {
	case s.Undone.Kind == kubelet.KindTrailing:
		return "remove what comes after its end"
	case s.Undone.Kind == kubelet.KindTruncated:
		return "add the missing end"
	case len(all) == 0:
		return "undo: " + s.Undone.Text
	}
	return strings.Join(all, "; ")
}

// describeAdaptation says which CPUs pods lose, and which enter or leave the shared pool. An adaptation
// that leaves the shared pool alone is taken for one of the memory file.
func (s *Step) describeAdaptation() string {
	for _, c := range s.Changes {
		if c.Path != "defaultCpuSet" {
			continue
		}
		was, is := cpulist.Set(c.Old), cpulist.Set(c.New)
		var all []string
		for _, h := range s.loses {
			if own := cpulist.Set(h.CPUs); !own.IsEmpty() {
				all = append(all, "take "+formatCPUs(own)+" from "+h.Pod)
				is = is.Difference(own)
			}
		}
		if more := is.Difference(was); !more.IsEmpty() {
			all = append(all, "add "+formatCPUs(more)+" to the shared pool")
		}
		if less := was.Difference(is); !less.IsEmpty() {
			all = append(all, "take "+formatCPUs(less)+" out of the shared pool")
		}
		return strings.Join(all, ", ")
	}
	return "recalculate NUMA memory totals"
}

func formatCPUs(set cpuset.CPUSet) string {
	if set.Size() == 1 {
		return "CPU " + set.String()
	}
	return "CPUs " + set.String()
}
