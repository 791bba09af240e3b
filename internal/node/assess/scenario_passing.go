package assess

import (
	"time"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// isBrieflyStopped reports whether a container that does not run may be about to start, or its pod about to go.
func (s *Scenario) isBrieflyStopped(uid, container string) bool {
	pod := s.pods().Pod(uid)
	c := pod.Container(container)
	if c == nil || c.Starts > 1 { // a container that has been restarted is probably crashing
		return false
	}
	// The containers of a deleted pod end one after another. An init container ends long before its pod does.
	mayBeEnding := c.State != inventory.NotStarted && (c.Role != inventory.Init || !pod.HasRunningContainer())
	return mayBeEnding || s.isJustStarting(pod)
}

// isJustStarting reports whether the kubelet has made progress with a pod in the last few seconds.
func (s *Scenario) isJustStarting(pod *inventory.Pod) bool {
	if s.Node.Running == nil {
		return false
	}
	var progress time.Time
	for _, c := range pod.Containers {
		if c.Observed.Created.After(progress) {
			progress = c.Observed.Created
		}
	}
	if progress.IsZero() {
		progress = s.Node.Running.Prepared[pod.UID]
	}
	return s.Node.Running.IsJustStarting(progress)
}
