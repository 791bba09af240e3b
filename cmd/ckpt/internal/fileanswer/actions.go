package fileanswer

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// advise adds the next step of the fix.
func (b *builder) advise(action assess.Action) {
	b.answer.Actions = append(b.answer.Actions, action)
	b.answer.Fix = append(b.answer.Fix, action.Text)
}

func (b *builder) adviseManual(text string) { b.advise(assess.Action{Kind: assess.Manual, Text: text}) }

func (b *builder) adviseFixOnNode(release string) { b.advise(b.fixOnNode(release)) }

// adviseRepair adds the step that repairs a damaged file for a release, which may be empty. ckpt fix FILE can only
// undo damage that the checksum proves. Anything else needs the node, whose containers tell what the file has lost.
func (b *builder) adviseRepair(release string) {
	pasted := b.finding(finding.Pasted)
	switch {
	case b.canBeRestored() && b.Name != "-" && !b.isInKubeletDir():
		command := "ckpt fix" + b.NodeFlags + kubeletFlag(release) + " " + termtext.ShellPath(b.Name)
		b.advise(assess.Action{Kind: assess.RunFix, Text: command, Run: command, Command: command, File: b.Name})
	case pasted != nil && !b.isInKubeletDir():
		b.adviseManual(pasted.Hint)
	default:
		b.adviseFixOnNode(release)
	}
}

// fixOnNode returns the action that runs ckpt fix for the file's whole node.
func (b *builder) fixOnNode(release string) assess.Action {
	where, flags := "on the node, run: ", ""
	if b.isInKubeletDir() {
		where, flags = "", b.NodeFlags
	}
	command := "ckpt fix" + flags + kubeletFlag(release)
	return assess.Action{Kind: assess.RunFix, Text: where + "sudo " + command, Run: "sudo " + command, Command: command}
}

// canBeRestored reports whether the diagnosis has found exactly one earlier content, and is certain of it. The start of
// a truncated file does not count: it can be a valid file for older kubelets and still lack assignments.
func (b *builder) canBeRestored() bool {
	candidates := 0
	for _, e := range b.Explanations {
		if e.Was != nil {
			candidates++
		}
	}
	if candidates != 1 {
		return false
	}
	best := b.Explanations[0]
	return best.Was != nil && best.Confidence == kubelet.Certain && best.Kind != kubelet.KindTruncated
}

// isInKubeletDir reports whether the file has the path at which a kubelet reads it by default.
func (b *builder) isInKubeletDir() bool {
	return slices.ContainsFunc(kubelet.Files(), func(known kubelet.File) bool { return known.Path("") == b.Name })
}

func kubeletFlag(release string) string {
	if release == "" {
		return ""
	}
	return " --kubelet " + termtext.ShellWord(release)
}
