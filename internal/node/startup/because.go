package startup

import (
	"cmp"
	"fmt"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Because returns a sentence that names the conflicting values of a failed step, such as "reservedSystemCPUs is 0-9 in
// the configuration, but 0-7 is expected". It returns "" if the step has no such values.
func (st Step) Because() string {
	field := st.Path
	source := "the configuration"
	if st.Stage == StageCPUStart || st.Stage == StageMemoryStart || st.Stage == StageDRA || st.Stage == StageAllocated {
		source = "the file"
	}
	switch {
	case st.cause == finding.ReservedCPUs:
		return fmt.Sprintf("%s is %s in the file, and %s reserved", field, cmp.Or(st.File, "empty"), words.CPUsAre(cpulist.Of(st.Machine).String()))
	case st.cause == finding.SharedEmpty:
		return fmt.Sprintf("%s is empty in the file, and pods are listed", field)
	case st.cause == finding.CPUsChanged:
		return fmt.Sprintf("all sets of the file together are %s, but %s is expected", st.File, st.Machine)
	case st.capacity != "":
		return fmt.Sprintf("%s is %s in %s, and the machine has %s", field, st.File, source, st.capacity)
	case st.File != "" && st.Machine != "":
		return fmt.Sprintf("%s is %s in %s, but %s is expected", field, st.File, source, st.Machine)
	case st.File != "":
		return fmt.Sprintf("%s is %s in %s", field, st.File, source)
	case st.Machine != "":
		return fmt.Sprintf("%s: the machine has %s", field, st.Machine)
	}
	return ""
}
