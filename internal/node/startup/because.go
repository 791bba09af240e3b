package startup

import (
	"cmp"
	"fmt"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Because returns a sentence that names the conflicting values of a failed step, such as "reservedSystemCPUs is 0-9 in
// the configuration, but the kubelet expects 0-7". It returns "" if the step has no such values.
//
// st.File is the value in the state file or the configuration, and st.Machine is the value that the kubelet expects.
func (st Step) Because() string {
	field := st.Path
	source := "the configuration"
	switch st.Stage {
	case StageCPUStart, StageMemoryStart, StageDRA, StageAllocated: // these stages read state files
		source = "the file"
	}
	switch {
	case st.Cause == finding.ReservedCPUs:
		reserved := cpulist.Of(st.Machine).String()
		return fmt.Sprintf("%s is %s in the file, and %s reserved", field, cmp.Or(st.File, "empty"), words.CPUsAre(reserved))
	case st.Cause == finding.SharedEmpty:
		return fmt.Sprintf("%s is empty in the file, although the file assigns CPUs to pods", field)
	case st.Cause == finding.CPUsChanged:
		return fmt.Sprintf("the cpusets in the file add up to %s, but the kubelet expects %s", st.File, st.Machine)
	case st.capacity != "":
		return fmt.Sprintf("%s is %s in %s, but the machine has %s", field, st.File, source, st.capacity)
	case st.File != "" && st.Machine != "":
		return fmt.Sprintf("%s is %s in %s, but the kubelet expects %s", field, st.File, source, st.Machine)
	case st.File != "":
		return fmt.Sprintf("%s is %s in %s", field, st.File, source)
	case st.Machine != "":
		return fmt.Sprintf("%s: the machine has %s", field, st.Machine)
	}
	return ""
}
