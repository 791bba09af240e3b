package assess

import (
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// PassingObjections returns the UIDs of the pods that keep the answer for a live node from being good, but that the running
// kubelet may be starting or removing at this moment. The UID "" stands for a pod that is not known.
func (r *Result) PassingObjections() (pods []string) {
	n, a := r.Snapshot, r.worstAnswer()
	if r.Outcome == Good || !n.Kubelet.Running || n.Collected {
		return nil
	}
	if r.Outcome == Unknown && n.PodsInFlux {
		pods = append(pods, "")
	}
	// A pod that is deleted by force loses its entries one file after another, while its containers still run.
	for _, p := range a.found {
		if p.Code == finding.EntryMissing.Code && n.Running != nil && n.Running.MayBeChanging() {
			pods = append(pods, collections.MapSlice(p.Pods, func(h startup.Holder) string { return h.Pod })...)
		}
	}
	admitted := a.scenario.simulateAdmission()
	losses := filter(admitted.Losses, func(loss admission.Loss) bool { return loss.Rejection.NeedsLatePlugin() })
	// With --strict, warnings count too. An ending pod gets a warning if its devices have already gone to another pod.
	if r.Options.Strict {
		losses = append(losses, a.scenario.routineRisks()...)
	}
	for _, loss := range losses {
		if loss.Rejection != nil && a.scenario.isBrieflyStopped(loss.Pod, loss.Rejection.Container) {
			pods = append(pods, loss.Pod)
		}
	}
	for _, doubt := range admitted.Unknown {
		if pod := a.scenario.pods().Pod(doubt.Pod); pod != nil && pod.MayAwaitInit() && a.scenario.isJustStarting(pod) {
			pods = append(pods, doubt.Pod)
		}
	}
	return pods
}
