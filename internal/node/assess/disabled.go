package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

// gatedManagers are the managers that a kubelet does not create without a feature gate, by their file.
var gatedManagers = map[string]struct{ gate, holds, needed string }{
	preflight.DRAManagerState:    {preflight.GateDRA, "resource claims", "devices"},
	preflight.MemoryManagerState: {preflight.GateMemoryManager, "guaranteed memory", "NUMA affinity"},
}

// disabledManagers finds pods with assignments in a file that this kubelet does not read.
func (s *Subject) disabledManagers() (found []preflight.Problem) {
	n, own := s.Node, s.Node.Kubelet.Minor()
	if n.Only != "" || own == "" && len(n.Releases) == 0 || n.Config.In(s.Answer.Release).Unreadable {
		return nil
	}
	for _, file := range sortedKeys(gatedManagers) {
		if s.Answer.Reads(file) {
			continue
		}
		pods, _ := n.Holders(file)
		if pods = slices.DeleteFunc(pods, s.ended); len(pods) == 0 {
			continue
		}
		// A file that the node's own kubelet ignores too may list pods that are long gone.
		m := gatedManagers[file]
		_, asked := n.AskedGates[m.gate]
		current := asked || n.Running.Known() || own != "" && config.GateOn(own, m.gate, n.Configured.In(own).FeatureGates)
		found = append(found, preflight.Problem{Code: finding.ManagerDisabled.Code, Path: file, File: file, Field: "featureGates." + m.gate, Pods: pods,
			Warning: !current, Finding: finding.ManagerDisabled.At(file, m.holds, s.pods(pods), m.gate)})
	}
	return found
}

// ended reports whether the cgroups show that a pod no longer runs.
func (s *Subject) ended(h preflight.Holder) bool {
	r, is := s.Node.Running, func(p running.Pod) bool { return p.UID == h.Pod }
	return r.Known() && !slices.ContainsFunc(r.Pods, is) && !slices.ContainsFunc(r.Shared, is)
}

func (s *Subject) describeDisabled(p preflight.Problem) Problem {
	m := gatedManagers[p.File]
	t := Problem{what: "ignores the " + m.holds + " of " + s.pods(p.Pods), Actions: s.leave(p.Pods),
		cause: "feature gate " + m.gate + " is off, so containers restart without their " + m.needed}
	v := kubelet.Judge(s.Node.Files[p.File], kubelet.Options{FileName: p.File, Releases: []string{s.Answer.Release}})
	if s.turnedOff(m.gate) && slices.ContainsFunc(v.Kubelets, func(a kubelet.Answer) bool { return a.Verdict == kubelet.Accepted }) {
		t.Actions = []Action{s.set(p.Field, "true")}
	}
	return t
}
