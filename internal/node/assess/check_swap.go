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
	if !ch.Node.SwapIsOn || !ch.knowsSettings() || !ch.settings().RefusesSwap() {
		return nil
	}
	if !ch.isSureThat(config.Effective.RefusesSwap) && !ch.isSetByUser(config.FailSwapOnField) {
		return nil
	}
	return []problem.Problem{{Stops: true, Field: config.FailSwapOnField, Finding: finding.SwapOn.At(config.FailSwapOnField)}}
}

// isSetByUser reports whether a flag or a file that the user has given sets a field, and not one of the node's own files.
func (ch swapCheck) isSetByUser(field string) bool {
	given := &ch.Node.Source
	return given.Sets(field) && !ch.Node.OverriddenSource.HasFile(given.Place(field).File)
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
