package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// A policy is dropped if its state file records the static policy, and no flag or file sets the field any more. A tool has then
// probably overwritten the configuration. Only the operator can bring back the settings that were lost with the policy.

// isDroppedPolicy reports whether p is about a dropped policy, and not about a change that the user asks about.
func isDroppedPolicy(s *Scenario, p problem.Problem) bool {
	n := s.Node
	if wasStatic := isOneOf(p, finding.PolicyChanged) && p.Was == pinningPolicies[p.File].on; !wasStatic {
		return false
	}
	isSameFile := func(a, b config.File) bool { return a.Name == b.Name }
	asksAboutOtherFiles := n.Overridden != nil && !slices.EqualFunc(n.OwnSource.Files(), n.OverriddenSource.Files(), isSameFile)
	return !n.OwnSource.Sets(p.Field) && !n.OverriddenSource.Sets(p.Field) && !s.asksAbout(p.Field) && !asksAboutOtherFiles
}

// policiesToPutBack returns the state files whose policy is dropped. It returns none if another state file may need a repair,
// because a failing kubelet would start as soon as it had its settings back.
func (t *trial) policiesToPutBack() (files []string) {
	unchanged := t.search.node
	n := unchanged.Node
	hasBrokenFile := slices.ContainsFunc(startup.StateFiles, func(f startup.StateFile) bool { return n.IsBroken(f.Name) })
	skipsFiles := n.Only != "" && !unchanged.plansFix // ckpt fix reads all files
	if hasBrokenFile || n.Gaps.Has(gap.StateFile) || (skipsFiles && !n.Kubelet.Running) {
		return nil
	}
	for _, o := range t.met {
		followsFromPlan := o.at != unchanged && o.Stops // for example, a file may not fit a setting that the plan has guessed
		switch {
		case slices.ContainsFunc(o.at.problems(), isUnknownField): // the field may be a misspelt policy
			return nil
		case isDroppedPolicy(unchanged.Scenario, o.Problem):
			files = append(files, o.File)
		case kubelet.KindOfName(o.File) != "" && !followsFromPlan, isOneOf(o.Problem, finding.UserNamespaceDamaged):
			return nil
		}
	}
	return files
}

// adviseEarlierSettings begins the steps with the advice to put back the settings of dropped policies.
func (out *solution) adviseEarlierSettings(t *trial) {
	out.droppedPolicies = t.policiesToPutBack()
	n := t.search.node.Node
	step := Action{Kind: Manual, bringsBackSettings: true}
	switch givesUp := func(file string) bool { return !t.prepared.isStatic(file) }; {
	case slices.ContainsFunc(out.droppedPolicies, givesUp):
		step.Text = unlessTurnedOff
	case out.droppedPolicies != nil && mayUseKubeadmUpgrade(n): // the steps undo the change, but have to guess the other settings
		step.Text = "if you have the earlier settings, put those settings back and check again"
	default:
		return
	}
	step.Text += ", instead of taking the next steps"
	if slices.ContainsFunc(out.actions, isStopOfUnit) { // the next steps include the start
		step.Text += ". Then start the kubelet, unless the answer is bad"
	}
	step.Text += whereKubeadmKeepsSettings(n)
	afterStop := func(actions []Action) []Action {
		return slices.Insert(slices.Clone(actions), slices.IndexFunc(actions, isStopOfUnit)+1, step)
	}
	out.actions = afterStop(out.actions)
	for i, p := range out.problems {
		if isDroppedPolicy(t.search.node.Scenario, p.Problem) && len(p.Actions) > 0 {
			out.problems[i].Actions = afterStop(p.Actions)
		}
	}
}

const unlessTurnedOff = "unless you meant to turn the static policy off, put this node's earlier settings back and check again"

// whereKubeadmKeepsSettings returns a sentence to append to the advice on earlier settings, or "" for a node without kubeadm.
func whereKubeadmKeepsSettings(n *node.Snapshot) string {
	if !mayUseKubeadmUpgrade(n) {
		return ""
	}
	return ". kubeadm upgrade overwrites " + node.ConfigFile + ", and keeps the old file below /etc/kubernetes/tmp. " +
		"Copy only your own settings from there"
}
