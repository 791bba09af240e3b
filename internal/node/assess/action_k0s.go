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
	if !n.Running.Idle() { // without the file, ckpt cannot simulate what the start does to pods
		text := "copy " + g.Path + " from a worker with the same profile, so that ckpt fix can work. " +
			"k0s writes that file when it starts, but avoid that start for now, because it may harm running pods"
		return &Action{Kind: Manual, File: g.Path, Text: text}
	}
	start := &Action{Kind: Manual, File: g.Path, Run: serviceCommand(n, "start")}
	start.Text = cmd.whereToStep(inNodeShell) + "start k0s"
	if start.Run != "" {
		start.Text += " (" + start.Run + ")"
	}
	start.Text += ", and wait for " + g.Path + ". k0s writes that file when it starts, and ckpt fix works from then on"
	return start
}
