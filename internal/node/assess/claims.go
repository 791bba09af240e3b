package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

const claimsField = "featureGates." + preflight.GateDRA

// ignoredClaims finds pods with resource claims under a kubelet without a DRA manager, the default
// before 1.34. It restarts their containers without the devices, and never unprepares the claims.
func (s *Subject) ignoredClaims() []preflight.Problem {
	const file = preflight.DRAManagerState
	n, own := s.Node, s.Node.Kubelet.Minor()
	if s.Answer.Reads(file) || n.Only != "" || own == "" && len(n.Releases) == 0 || n.Config.In(s.Answer.Release).Unreadable {
		return nil
	}
	pods, _ := n.Holders(file)
	if n.Running.Known() {
		all := slices.Concat(n.Running.Pods, n.Running.Shared)
		pods = slices.DeleteFunc(pods, func(h preflight.Holder) bool {
			return !slices.ContainsFunc(all, func(p running.Pod) bool { return p.UID == h.Pod })
		})
	}
	if len(pods) == 0 {
		return nil
	}
	// A file that the node's own kubelet ignores too may list pods that are long gone.
	_, asked := n.AskedGates[preflight.GateDRA]
	current := asked || n.Running.Known() || own != "" && config.GateOn(own, preflight.GateDRA, n.Configured.In(own).FeatureGates)
	return []preflight.Problem{{Code: finding.ClaimsIgnored.Code, Path: file, File: file, Field: claimsField, Pods: pods,
		Warning: !current, Finding: finding.ClaimsIgnored.At(file, s.pods(pods))}}
}

func (s *Subject) describeIgnoredClaims(p preflight.Problem) Problem {
	t := Problem{what: "ignores the resource claims of " + s.pods(p.Pods), Actions: s.leave(p.Pods),
		cause: "feature gate " + preflight.GateDRA + " is off, so containers restart without their devices"}
	v := kubelet.Judge(s.Node.Files[p.File], kubelet.Options{FileName: p.File, Releases: []string{s.Answer.Release}})
	if s.turnedOff(preflight.GateDRA) && slices.ContainsFunc(v.Kubelets, func(a kubelet.Answer) bool { return a.Verdict == kubelet.Accepted }) {
		t.Actions = []Action{s.set(claimsField, "true")}
	}
	return t
}
