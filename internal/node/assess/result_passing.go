package assess

import (
	"slices"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// PassingObjections returns the UIDs of the pods that keep the answer for a live node from being good, but that the running
// kubelet may be starting or removing at this moment. The UID "" stands for a pod that is not known.
func (r *Result) PassingObjections() (pods []string) {
	n, a := r.Snapshot, r.worstAnswer()
	if r.Outcome == Good || !n.Kubelet.Running || n.Collected {
		return nil
	}
	if a.OnlyDevicesAreUnknown() {
		pods = a.scenario.uncheckedPodsThatMayEnd()
	}
	if r.FoundNothingWrong() { // then only the unchecked devices keep the answer from being good
		return pods
	}
	if a.Gap != nil && n.PodsInFlux {
		// The caller waits for each UID separately. Without UIDs, a series of starting pods would use up a single wait.
		if n.Running != nil {
			for _, p := range n.Running.AllPods() {
				if p.Unknown != "" {
					pods = append(pods, p.UID)
				}
			}
		}
		if len(pods) == 0 {
			pods = append(pods, "")
		}
	}
	// The kubelet needs two writes for each assignment, and on a busy disk they can be seconds apart.
	onlineCPUs := func() string { return cpuset.New(n.Machine.Online()...).String() }
	isMidUpdate := func(p problem.Problem) bool { return startup.IsMidUpdate(p.File, n.Files[p.File], onlineCPUs) }
	if n.Running != nil && n.Running.MayBeAdmitting() && slices.ContainsFunc(decisiveProblems(a.found), isMidUpdate) {
		pods = append(pods, "")
	}
	// A pod that is deleted by force loses its entries one file after another, while its containers still run.
	for _, p := range a.found {
		if p.Code == finding.EntryMissing.Code && n.Running != nil && n.Running.MayBeChanging() {
			pods = append(pods, collections.MapSlice(p.Pods, func(h startup.Holder) string { return h.Pod })...)
		}
	}
	admitted := a.scenario.simulateAdmission()
	losses := admitted.Losses
	if r.Options.Strict { // warnings count too
		losses = slices.Concat(losses, a.scenario.routineRisks())
	}
	for _, loss := range losses {
		if a.scenario.isPassingRejection(loss.Pod, loss.Rejection) {
			pods = append(pods, loss.Pod)
		}
	}
	for _, doubt := range admitted.Unknown {
		pod := a.scenario.pods().Pod(doubt.Pod)
		mayBeInInit := pod != nil && pod.MayAwaitInit() && a.scenario.isJustStarting(pod)
		if mayBeInInit || a.scenario.isPassingRejection(doubt.Pod, doubt.Rejection) {
			pods = append(pods, doubt.Pod)
		}
	}
	return pods
}

// PassingObjectionsToRestart is like [Result.PassingObjections], but also has the pods whose init container has only just
// started. Many init containers end within seconds.
func (r *Result) PassingObjectionsToRestart() (pods []string) {
	s := r.worstAnswer().scenario
	_, initializing := s.podsAtRoutineRisk()
	for _, h := range initializing {
		if s.Node.Kubelet.Running && s.isJustStarting(s.pods().Pod(h.Pod)) {
			pods = append(pods, h.Pod)
		}
	}
	return append(pods, r.PassingObjections()...)
}
