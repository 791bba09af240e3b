package admission

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// DoubtsAfterBoot returns the pods whose requests nothing records, and that out does not name, if no kubelet has started
// a pod of the API server since the boot. Nothing then shows that they fit the machine as it is now.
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
