package startup

import (
	"strings"
)

// logPrefix returns the text that the kubelet of a release prints in front of the error of a step, such as "failed to
// run Kubelet: ". The text depends on the stage that failed. An error that is a panic already gets none.
func logPrefix(release string, st Step) string {
	const failedToRun = "failed to run Kubelet: "
	if strings.HasPrefix(st.Error, "panic: ") {
		return ""
	}
	switch st.Stage {
	case StageReservation, StageTopology, StageCPUNew, StageMemoryNew:
		return failedToRun
	case StageDRA:
		if namesClaims.Has(release) {
			return failedToRun + "create ResourceClaim cache: GetOrCreate() on checkpoint state: "
		}
		return failedToRun + "failed to create claimInfo cache: error calling GetOrCreate() on checkpoint state: "
	case StageAllocated:
		if st.Path == ActuatedPods && returnsActuated.Has(release) {
			return failedToRun + "failed to create kubelet: failed to initialize actuated state checkpoint: "
		}
		return "panic: "
	case StageCPUStart:
		return "start cpu manager error: "
	case StageMemoryStart:
		return "start memory manager error: "
	}
	return ""
}
