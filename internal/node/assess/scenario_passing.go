package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

// isPassingRejection reports whether a pod may be rejected only because it is starting or ending at this moment.
func (s *Scenario) isPassingRejection(uid string, r *admission.Rejection) bool {
	pod := s.pods().Pod(uid)
	if pod == nil {
		return false
	}
	if in := s.startInput(); slices.Contains(in.PodsDroppedOrLost(), uid) { // if it was deleted by force, it ends soon
		return true
	}
	return slices.ContainsFunc(pod.Containers, func(c inventory.Container) bool {
		if r.NeedsLatePlugin() {
			return c.Name == r.Container && (s.isBrieflyStopped(pod, c) || s.mayCrashAgain(c))
		}
		return pod.RunsNoApp() && s.isBrieflyStopped(pod, c)
	})
}

// mayCrashAgain reports whether a container has just been restarted, or is being restarted. In a crash loop it soon ends again,
// and its pod then has no running container to lose.
func (s *Scenario) mayCrashAgain(c inventory.Container) bool {
	if c.Starts <= 1 || s.Node.Running == nil {
		return false
	}
	lacksCgroup := c.State == inventory.StateUnknown && s.Node.PodsInFlux
	return lacksCgroup || (c.State == inventory.Running && s.Node.Running.IsJustStarting(c.Observed.Created))
}

// isBrieflyStopped reports whether a container does not run, but may be about to start, or its pod about to go.
func (s *Scenario) isBrieflyStopped(pod *inventory.Pod, c inventory.Container) bool {
	if c.State == inventory.Running || c.Starts > 1 { // a container that has been restarted is probably crashing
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
	progress := pod.LastContainerCreated()
	if progress.IsZero() {
		progress = s.Node.Running.Prepared[pod.UID]
	}
	return s.Node.Running.IsJustStarting(progress)
}
