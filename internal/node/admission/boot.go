package admission

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// DoubtsAfterBoot returns the pods that may no longer fit on the machine after a reboot: they wait to start, and their
// requests are not recorded. It leaves out the pods that out already lists as unknown. It returns nil once the kubelet
// has started any pod from the API server since the boot.
func DoubtsAfterBoot(in *startup.Input, out *Outcome) (doubts []UnknownOutcome) {
	if in.Running == nil || len(in.Running.Waiting) == 0 {
		return nil
	}
	inv := in.Inventory()
	if slices.ContainsFunc(inv.Pods, func(p *inventory.Pod) bool { return p.Observed != nil && !p.IsStatic() }) {
		return nil
	}
	for _, p := range inv.Pods {
		isNamed := slices.ContainsFunc(out.Unknown, func(u UnknownOutcome) bool { return u.Pod == p.UID })
		if p.AwaitsStart && p.IsUnrecorded() && !isNamed {
			doubts = append(doubts, UnknownOutcome{Pod: p.UID, Why: "it has not started since the boot, and its requests are not recorded on the node"})
		}
	}
	return doubts
}
