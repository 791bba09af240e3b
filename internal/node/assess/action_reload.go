package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

func (cmd commands) reloadAction() Action {
	return Action{Kind: Manual, Text: cmd.whereToStep(inNodeShell) + reloadCommand, Run: reloadCommand, isReload: true}
}

// reloadWarning returns the note for any advice to reload systemd if running pods have NVIDIA's devices, and otherwise "".
func (cmd commands) reloadWarning() string {
	isOfNVIDIA := func(name kubelet.ResourceName) bool { return strings.HasPrefix(string(name), "nvidia.com/") }
	for _, p := range cmd.original().pods().Pods {
		if !p.MayExist() || p.AwaitsStart {
			continue
		}
		for _, c := range p.Containers {
			resources := sorted.Keys(c.Assigned.Devices)
			if c.Resources != nil { // the device file may be damaged
				resources = append(resources, sorted.Keys(c.Resources.Limits)...)
			}
			if slices.ContainsFunc(resources, isOfNVIDIA) {
				return "if NVIDIA's container toolkit uses its legacy hook instead of CDI, daemon-reload can take the GPUs from running containers; " +
					"recreate any pod that loses its GPU"
			}
		}
	}
	return ""
}

// withReload returns the actions with a reload after the last edit of a unit. Edits that bring the kubelet up for a drain get a
// reload of their own.
func (cmd commands) withReload(actions []Action) (all []Action) {
	for i, a := range actions {
		all = append(all, a)
		editsAgain := func(later Action) bool { return later.phase() == a.phase() && cmd.editsUnit(later) }
		if cmd.editsUnit(a) && !slices.ContainsFunc(actions[i+1:], editsAgain) {
			reload := cmd.reloadAction()
			reload.when = a.when
			all = append(all, reload)
		}
	}
	return all
}

// editsUnit reports whether an action edits a systemd unit or one of its drop-ins. Alternatives do not count.
func (cmd commands) editsUnit(a Action) bool {
	isEdit := a.editsSettings() || a.isManualEdit
	// If no file is named for a flag, the operator may well put it into the unit.
	hasNoFileForFlag := (a.Flag != "" && a.File == "") || (a.choosesFlag && cmd.Node.FlagFile(a.Flag) == "")
	isFlagOfUnit := hasNoFileForFlag && cmd.Node.Service != "" && (cmd.Node.GeneratedFrom == "" || cmd.Node.EditRoute().FlagOption != "")
	return isEdit && !a.Instead && (node.IsUnitFile(a.File) || isFlagOfUnit)
}

// pendingReload returns the reload that a failing kubelet needs for an earlier edit of its unit. It returns nil if there is no such
// edit, or if the actions edit the unit again, and so get a reload anyway.
func (cmd commands) pendingReload(actions []Action) []Action {
	if cmd.Node.Kubelet.Outage != node.AwaitsReload || slices.ContainsFunc(actions, cmd.editsUnit) {
		return nil
	}
	return []Action{cmd.reloadAction()}
}
