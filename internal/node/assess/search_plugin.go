package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// solveNode returns the solution for a whole node. That is normally the plan which the search finds. But a lost device file comes
// first if the running kubelet can write it again, because a restart of the kubelet for any other problem would end that chance.
func (x *search) solveNode() solution {
	ch := x.node
	if !ch.canRewriteDeviceFile() || ch.endsFix { // by the end of ckpt fix, that kubelet has been stopped
		return x.solve()
	}
	if ch.fixPlan() == nil || ch.Plan.Change(startup.DeviceCheckpoint) == nil {
		return x.startWithPluginRestart()
	}
	repair := x.solve()
	isPlainFix := len(repair.actions) == 1 && repair.actions[0].isFix() && !repair.actions[0].AllowLoss
	if isPlainFix && ch.Plan.Change(startup.DeviceCheckpoint).OnlyRestores() {
		return repair
	}
	out := x.startWithPluginRestart()
	if isPlainFix {
		out.notes = append(out.notes, note{"to repair the node with a restart of the kubelet instead", repair.actions})
		out.actions = slices.Concat(out.actions, asAlternatives(repair.actions...))
	}
	return out
}

// startWithPluginRestart returns the solution that brings the device file back, and then asks for new advice. The steps for
// other problems are left to that advice, because they depend on the content of the new file.
func (x *search) startWithPluginRestart() solution {
	out := solution{actions: x.node.command.rewriteDeviceFile()}
	unchanged := x.leftToOperator()
	unchanged.steps = nil // only its problems are needed
	for _, o := range unchanged.met {
		described := unchanged.describe(o, nil /* fix */)
		described.Actions = out.actions
		out.problems = append(out.problems, described)
	}
	out.addCostsOfActions()
	return out
}
