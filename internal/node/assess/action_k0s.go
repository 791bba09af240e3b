package assess

import (
	"errors"
	"io/fs"

	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// k0sConfigAction returns the step for the gap g if k0s has not yet written the kubelet's configuration, as after a boot. It
// returns nil for any other gap.
func (cmd commands) k0sConfigAction(g *gap.Gap) *Action {
	n := cmd.Node
	isUnwritten := n.Distribution == "k0s" && n.IsGenerated(g.Path) && errors.Is(g.Err, fs.ErrNotExist)
	if !isUnwritten || !n.Live || cmd.lacksLiveEvidence() { // a copy may only have left the file out
		return nil
	}
	a := &Action{Kind: Manual, File: g.Path, Text: "k0s writes " + g.Path + " when it starts, and ckpt fix works from then on. "}
	if !n.Running.Idle() { // without the file, ckpt cannot simulate what the start does to pods
		a.Text += "But that start may harm running pods, so first copy the file from a worker with the same profile"
		return a
	}
	a.Text += "No pod is running, so start k0s on the node, and wait for the file"
	a.Run = serviceCommand(n, "start")
	if a.Run != "" {
		a.Text += ": " + a.Run
	}
	return a
}
