package startup

import (
	"cmp"
	"fmt"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Because says which values conflict; "" if that is not known.
func (st Step) Because() string {
	what := st.Path
	written := "the configuration"
	if st.Stage == StageCPUStart || st.Stage == StageMemoryStart || st.Stage == StageDRA || st.Stage == StageAllocated {
		written = "the file"
	}
	switch {
	case st.cause == finding.ReservedCPUs:
		return fmt.Sprintf("%s is %s in the file, and %s reserved", what, cmp.Or(st.File, "empty"), cpusAsSubject(cpulist.Of(st.Machine)))
	case st.cause == finding.SharedEmpty:
		return fmt.Sprintf("%s is empty in the file, and pods are listed", what)
	case st.cause == finding.CPUsChanged:
		return fmt.Sprintf("all sets of the file together are %s, but %s is expected", st.File, st.Machine)
	case st.capacity != "":
		return fmt.Sprintf("%s is %s in %s, and the machine has %s", what, st.File, written, st.capacity)
	case st.File != "" && st.Machine != "":
		return fmt.Sprintf("%s is %s in %s, but %s is expected", what, st.File, written, st.Machine)
	case st.File != "":
		return fmt.Sprintf("%s is %s in %s", what, st.File, written)
	case st.Machine != "":
		return fmt.Sprintf("%s: the machine has %s", what, st.Machine)
	}
	return ""
}

// cpusAsSubject returns "CPU 3 is" or "CPUs 3-4 are".
func cpusAsSubject(l cpulist.List) string {
	return words.Plural(len(l), "CPU ", "CPUs ") + l.String() + words.Plural(len(l), " is", " are")
}
