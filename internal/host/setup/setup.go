// Package setup has the options that the command and preflight.Verify share, so that both give the same answer for a node.
package setup

import (
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// Reading completes the options for reading a node with those that the user does not choose.
func Reading(chosen host.Options) host.Options {
	chosen.AskService = repair.AskService
	chosen.Cache = new(host.Cache)
	return chosen
}

// Assessing returns the options for assessing snap, the node that was read with where. ownRoot is the root of the machine
// that ckpt is working on, or "" for "/".
func Assessing(where host.Options, snap *node.Snapshot, ownRoot string) assess.Options {
	return assess.Options{
		Settings: where.Settings,
		Versions: where.Versions,
		PodList:  where.Pods,
		Copied:   where.IsCopy(snap, ownRoot),
	}
}
