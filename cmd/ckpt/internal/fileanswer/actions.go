package fileanswer

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// advise appends one step to the fix: as an action for programs, and as text for people.
func (b *builder) advise(action assess.Action) {
	b.answer.Actions = append(b.answer.Actions, action)
	b.answer.Fix = append(b.answer.Fix, action.Text)
}

// adviseManual appends a step that the user must carry out by hand.
func (b *builder) adviseManual(text string) { b.advise(assess.Action{Kind: assess.Manual, Text: text}) }

// adviseChoice adds a step that the user can take in either of two ways: by hand, or with a command. The step's text
// names both, and answer.Choices has them separately for output that gives each its own row.
func (b *builder) adviseChoice(byHand string, withCommand assess.Action) {
	b.answer.Choices = []string{byHand, withCommand.Text}
	withCommand.Text = byHand + "; or, " + withCommand.Text
	b.advise(withCommand)
}

// These phrases start the advice to run ckpt fix, and give its purpose. Two of them say "or replace", because without
// the node it is often unknown whether a file can be repaired.
const (
	toRestore = "to restore the original content"
	toRepair  = "to repair or replace the file"
	toConvert = "to convert or replace the file"
)

// AsksFirst follows a phrase such as toRepair in the advice to run ckpt fix on a node. It tells the reader that starting
// the command is safe.
const AsksFirst = " (ckpt shows its plan and asks first)"

// adviseFixOnNode appends the step of running ckpt fix for the file's whole node. purpose starts the step's text, as in
// "to repair or replace the file". release is the value for --kubelet, or "" for none.
func (b *builder) adviseFixOnNode(purpose, release string) { b.advise(b.fixOnNode(purpose, release)) }

// adviseRepair adds the step that repairs a damaged file. release is the kubelet to repair it for, or "" for the
// default. The step is the first of these that applies:
//   - ckpt fix FILE, for a copy whose original content the diagnosis has found for certain;
//   - the hint of finding.Pasted, for a copy that was damaged by pasting it as text;
//   - ckpt fix on the node to restore the file, if its original content is certain;
//   - ckpt fix on the node to repair or replace the file, because only the running containers show what it has lost.
func (b *builder) adviseRepair(release string) {
	pasted := b.finding(finding.Pasted)
	isCopy := !b.isInKubeletDir()
	switch {
	case b.canBeRestoredHere():
		command := "ckpt fix" + b.NodeFlags + kubeletFlag(release) + " " + termtext.ShellPath(b.Name)
		text := toRestore + forKubelet(release) + ", run: " + command
		b.advise(assess.Action{Kind: assess.RunFix, Text: text, Run: command, Command: command, File: b.Name})
	case pasted != nil && isCopy:
		b.adviseManual(pasted.Hint)
	case b.canBeRestored():
		b.adviseFixOnNode(toRestore, release)
	default:
		b.adviseFixOnNode(toRepair, release)
		if b.Verdict.Kind == kubelet.Device { // the running containers do not show their devices
			b.addNote("ckpt cannot rebuild lost device assignments, so ckpt fix may advise a drain instead of a repair")
		}
	}
}

// fixOnNode returns the action that runs ckpt fix for the file's whole node. Its text starts with the purpose, and ends
// with the command so that the command is easy to copy.
func (b *builder) fixOnNode(purpose, release string) assess.Action {
	whereToRun, flags := ", run on the node: ", ""
	if b.isInKubeletDir() {
		whereToRun, flags = ", run: ", b.NodeFlags
	}
	command := "ckpt fix" + flags + kubeletFlag(release)
	text := purpose + forKubelet(release) + AsksFirst + whereToRun + "sudo " + command
	return assess.Action{Kind: assess.RunFix, Text: text, Run: "sudo " + command, Command: command}
}

func forKubelet(release string) string {
	if release == "" {
		return ""
	}
	return " for kubelet " + release
}

// canBeRestored reports whether the diagnosis is certain of what the file contained before the damage, and has found no
// other candidate. A truncated file never counts: the part that is left can be a valid file for older kubelets, and
// still lack assignments.
func (b *builder) canBeRestored() bool {
	candidates := 0
	for _, e := range b.Explanations {
		if e.Was != nil { // the content before the damage
			candidates++
		}
	}
	if candidates != 1 {
		return false
	}
	best := b.Explanations[0]
	return best.Was != nil && best.Confidence == kubelet.Certain && best.Kind != kubelet.KindTruncated
}

// canBeRestoredHere reports whether ckpt fix FILE can restore the file without its node. The file must be a copy on
// disk, because a file that the kubelet uses is always repaired together with its node.
func (b *builder) canBeRestoredHere() bool {
	isStdin := b.Name == "-"
	return b.canBeRestored() && !b.isInKubeletDir() && !isStdin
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
