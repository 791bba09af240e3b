package admission

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// DoubtsAfterBoot returns the pods that may no longer fit on the machine after a reboot. These pods wait to start, and
// their requests are not recorded, so their admission cannot be simulated. Pods that outcome already lists as unknown are
// skipped.
//
// No file records the RuntimeClass overhead of a pod. So if the machine has lost CPUs and is nearly full, the result is a
// doubt about the node as a whole, even if all requests are recorded.
//
// The doubt ends as soon as any pod from the API server has started since the boot, and the result is then nil. By that
// time the kubelet has received all its pods, and has decided which of them to admit.
func (k *Kubelet) DoubtsAfterBoot(in *startup.Input, outcome *Outcome) (doubts []UnknownOutcome) {
	if in.Running == nil || len(in.Running.Waiting) == 0 || in.Inventory().HasStartedAPIPod() {
		return nil
	}
	const why = "it has not started since the boot, and its requests are not recorded on the node"
	for _, p := range in.Inventory().Pods {
		isListed := slices.ContainsFunc(outcome.Unknown, func(u UnknownOutcome) bool { return u.Pod == p.UID })
		if p.AwaitsStart && p.IsUnrecorded() && !isListed {
			doubts = append(doubts, UnknownOutcome{Pod: p.UID, Why: why, AfterBoot: true})
		}
	}
	hasLostCPUs := len(in.FormerCPUs.Minus(in.Machine.Online())) > 0
	if hasLostCPUs && doubts == nil && outcome.Unknown == nil {
		if why := k.UnknownAfterShrinking(Room{allocatable: amounts{cpu: maxAmount}}); why != "" {
			return []UnknownOutcome{{Why: why, OfRequests: true}}
		}
	}
	return doubts
}
