package assess

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// routineRiskCheck is for pods without a running app container, which any restart of the kubelet may reject. It only warns.
type routineRiskCheck struct{ baseCheck }

// find returns one warning for all pods that share a reason.
func (ch routineRiskCheck) find() (all []problem.Problem) {
	var reasons []string
	uidsByReason := map[string][]string{}
	for _, loss := range ch.routineRisks() {
		reason := "the kubelet repeats the admission of all pods when it starts"
		if loss.Rejection != nil {
			reason = "the reason would be " + loss.Rejection.String()
		}
		reasons = addOnce(reasons, reason)
		uidsByReason[reason] = append(uidsByReason[reason], loss.Pod)
	}
	for _, reason := range reasons {
		pods := holdersOf(uidsByReason[reason])
		warning := finding.PodRejected.At("", "")
		warning.Message = "any restart of the kubelet may reject " + namedPods(ch.Node, pods) + ", which " +
			words.Plural(len(pods), "has", "have") + " no running app container; " + reason
		warning.Hint = adviceAfterNextStart(ch.Node)
		all = append(all, problem.Problem{Warning: true, Pods: pods, Finding: warning})
	}
	return all
}
