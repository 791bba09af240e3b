package startup

import (
	"strings"
)

// logPrefix returns what the kubelet logs before the error of a step.
func logPrefix(release string, st Step) string {
	const run = "failed to run Kubelet: "
	if strings.HasPrefix(st.Error, "panic: ") {
		return ""
	}
	switch st.Stage {
	case StageReservation, StageTopology, StageCPUNew, StageMemoryNew:
		return run
	case StageDRA:
		if namesClaims.Has(release) {
			return run + "create ResourceClaim cache: GetOrCreate() on checkpoint state: "
		}
		return run + "failed to create claimInfo cache: error calling GetOrCreate() on checkpoint state: "
	case StageAllocated:
		if st.Path == ActuatedPods && returnsActuated.Has(release) {
			return run + "failed to create kubelet: failed to initialize actuated state checkpoint: "
		}
		return "panic: "
	case StageCPUStart:
		return "start cpu manager error: "
	case StageMemoryStart:
		return "start memory manager error: "
	}
	return ""
}
