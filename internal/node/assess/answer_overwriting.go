package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// NoteOnAdaptedFile returns the note that says what can undo an edit, if the answer's steps adapt a state file to that edit.
// Otherwise it returns "".
func NoteOnAdaptedFile(a *Answer) string {
	if !a.advice.adaptsFileToEdit {
		return ""
	}
	return answerer{newChecker(a.scenario)}.noteOnOverwriting(a)
}

// noteOnOverwriting returns the one note on what can undo an edit of the kubelet's settings, or "". An answer always has that
// note if its steps adapt a state file to an edit on the node. The notes for known tools appear in some other answers too.
func (an answerer) noteOnOverwriting(a *Answer) string {
	const general = "if a tool manages this node, make the same change there. Otherwise the tool can undo the edit, and the kubelet may then not start"
	route, adaptsFile := an.Node.EditRoute(), a.advice.adaptsFileToEdit
	usesKubeadm := mayUseKubeadmUpgrade(an.Node)
	kubeadmOverwritesEdit := usesKubeadm && slices.ContainsFunc(a.Actions, func(step Action) bool { return step.File == node.ConfigFile })
	switch {
	case kubeadmOverwritesEdit:
		note := "kubeadm upgrade overwrites config.yaml, so also check the ConfigMap kubelet-config"
		if adaptsFile {
			note = "kubeadm upgrade overwrites config.yaml, and the kubelet may then not start. So also check the ConfigMap kubelet-config"
		}
		if an.upgradeMayDropPolicy() {
			note += ". After kubeadm upgrade, run ckpt verify again before you restart the kubelet"
		}
		return note
	case usesKubeadm && an.upgradeMayDropPolicy():
		note := "if you use kubeadm upgrade, run ckpt verify again before you restart the kubelet, because kubeadm overwrites " +
			node.ConfigFile + " with the ConfigMap kubelet-config"
		if adaptsFile { // the edit is in a file that kubeadm's note does not cover
			note += ". " + words.Capitalise(general)
		}
		return note
	case slices.ContainsFunc(a.Actions, an.edit.overridesSource):
		return "on this node, the local setting overrides " + route.Source +
			". For other and future nodes, make the same change there, but first check each node with ckpt verify --set. " + words.Capitalise(route.UndoneBy)
	case !adaptsFile, an.Node.IsMicroShift(): // MicroShift has a step for this
		return ""
	case slices.ContainsFunc(a.Actions, an.edit.editsFlagOption): // a removal overrides nothing
		return route.UndoneBy
	}
	return general
}

// upgradeMayDropPolicy reports whether the answer is about another release, and kubeadm's configuration file sets a static policy.
func (an answerer) upgradeMayDropPolicy() bool {
	settings := an.Node.AsInstalled(an.Node.Config) // the other release has no settings if it refuses a flag
	isInFile := func(field string) bool { return an.Node.Source.Place(field) == config.Place{File: node.ConfigFile} }
	setsStaticCPU := settings.StaticCPU() && isInFile("cpuManagerPolicy")
	setsStaticMemory := settings.StaticMemory() && isInFile("memoryManagerPolicy")
	return (setsStaticCPU || setsStaticMemory) && isOtherRelease(an.Node, an.Start.Release)
}
