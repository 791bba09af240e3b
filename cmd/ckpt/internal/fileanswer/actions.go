package fileanswer

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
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

// These phrases start the advice to run ckpt fix, and give its purpose.
const (
	toRestore = "to restore the original content"
	toRepair  = "to repair the file"
	toConvert = "to convert the file"
)

// adviseFix appends the step of running ckpt fix; see fixAction.
func (b *builder) adviseFix(purpose, release string) { b.advise(b.fixAction(purpose, release)) }

// fixAction returns the action that runs ckpt fix FILE if the judgement has found that this works. Otherwise the action
// runs ckpt fix for the file's whole node. purpose then starts its text, and release is the value for --kubelet, or "".
func (b *builder) fixAction(purpose, release string) assess.Action {
	if b.canBeFixedHere() {
		return b.fixHere()
	}
	whereToRun, flags := ", run on the node: ", ""
	if b.isInKubeletDir() {
		whereToRun, flags = ", run: ", b.NodeFlags
	}
	command := "ckpt fix" + flags + kubeletFlag(release)
	return assess.Action{Kind: assess.RunFix, Text: purpose + whereToRun + "sudo " + command, Run: "sudo " + command, Command: command}
}

// canBeFixedHere reports whether to advise ckpt fix FILE. A file that a kubelet uses is repaired together with its node.
func (b *builder) canBeFixedHere() bool {
	return b.Fix.Steps != nil && !pipename.Is(b.Name) && !b.OnNode && !b.isInKubeletDir()
}

func (b *builder) fixHere() assess.Action {
	purpose := toConvert
	if b.Fix.Steps[0].Does == remedy.Restore {
		purpose = toRestore
	}
	command := "ckpt fix" + b.fileArguments()
	return assess.Action{Kind: assess.RunFix, Text: purpose + ", run: " + command, Run: command, Command: command, File: b.Name}
}

func (b *builder) fileArguments() string {
	return b.NodeFlags + kubeletFlag(b.Release) + " " + termtext.ShellPath(b.Name)
}

// adviseRepair adds the step that repairs a damaged file. release is the kubelet to repair it for, or "" for the default.
func (b *builder) adviseRepair(release string) {
	pasted := b.finding(finding.Pasted)
	switch {
	case pasted != nil && !b.canBeFixedHere() && !b.isInKubeletDir():
		b.adviseManual(finding.PastedBeyondFix.Hint)
	case b.Fix.OnlyRestores():
		b.adviseFix(toRestore, release)
	default: // only the running containers show what the file has lost
		b.adviseFix(toRepair, release)
		if b.Verdict.Kind == kubelet.Device { // they do not show their devices
			b.addNote("ckpt cannot rebuild lost device assignments, so ckpt fix may advise a drain instead of a repair")
		}
	}
	b.answer.KeepEdit = b.stepToKeepEdit()
}

// stepToKeepEdit advises ckpt fix --reseal, or returns "". For a file on its node, the node's answer has that advice.
func (b *builder) stepToKeepEdit() string {
	if !b.HasEditToKeep() || pipename.Is(b.Name) || b.OnNode {
		return ""
	}
	return remedy.ToKeepEdit + "ckpt fix --reseal" + b.fileArguments()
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
