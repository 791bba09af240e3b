package assess

import (
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// swapCheck is for a kubelet that exits because the node has swap.
type swapCheck struct{ baseCheck }

func (ch swapCheck) find() []problem.Problem {
	if !ch.Node.SwapIsOn || !ch.knowsSettings() {
		return nil
	}
	if settings, _ := ch.prerequisiteSettings(); !settings.RefusesSwap() {
		return nil
	}
	return []problem.Problem{{Stops: true, Field: config.FailSwapOnField, Finding: finding.SwapOn.At(config.FailSwapOnField)}}
}

// candidates leaves the choice to the operator, and has no command for scripts. swapoff can run the node out of memory.
func (ch swapCheck) candidates(p problem.Problem) []candidate {
	cure := Action{Kind: Manual, preparesEdits: true, effect: func(n *node.Snapshot) { n.SwapIsOn = false }}
	cure.Text = ch.whereToStep(inNodeShell) + "turn swap off with sudo swapoff -a. To keep it off after a reboot, remove it from /etc/fstab, " +
		"and mask any systemd unit that turns it on, as for zram"
	if !ch.asksAbout(p.Field) {
		allow := ch.edit.set(p.Field, "false")
		cure.Text += ". To keep swap instead, " + allow.Text
		cure.File, cure.isManualEdit = allow.File, true
	}
	return []candidate{changing(cure)}
}
