package fileanswer

import (
	"path"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// This file has the answers for everything that is not a readable state file of the kubelet.

// adviseFindingStateFiles sets the next step for a user who has not found a state file.
func (b *builder) adviseFindingStateFiles() {
	b.answer.Next = "name a state file such as /var/lib/kubelet/cpu_manager_state, or check the whole node with: sudo ckpt verify"
	b.answer.NextIsGeneral = true
}

// LogInsteadOfFile completes the sentence "FILE is …" for a log.
const LogInsteadOfFile = "a log or a list of events, not a state file"

// describeLog answers for a log that was given in place of a state file, and suggests ckpt explain for it.
func (b *builder) describeLog() {
	b.say("is " + LogInsteadOfFile)
	b.answer.Next = "ckpt explain" + b.RootFlag + " " + termtext.ShellPath(b.Name)
}

// describeUnreadable answers for a file that is missing or cannot be read. It gives the reason, and the next step that
// fits that reason.
func (b *builder) describeUnreadable() {
	switch {
	case b.Verdict.State == kubelet.StateMissing && b.ReadReason != "dangling-link": // for such a link, ReadError says more
		b.say("does not exist")
	case b.ReadReason == "io": // the text is the system's own, so it does not fit after the file's name as a predicate
		b.answer.Sentence = ": " + b.ReadError + "."
	default:
		b.say(b.ReadError)
	}
	b.adviseOnUnreadable()
}

// mayBeMessage reports whether the user may have given the text of a message in place of a path. No file has that
// name, and the name has several words.
func (b *builder) mayBeMessage() bool {
	leadsNowhere := b.Verdict.State == kubelet.StateMissing || b.ReadReason == "bad-path"
	return leadsNowhere && strings.Contains(path.Base(b.Name), " ")
}

// adviseOnUnreadable adds the fix or the next step for a file that is missing or cannot be read.
func (b *builder) adviseOnUnreadable() {
	switch {
	case b.finding(finding.Directory) != nil: // there is a directory at the file's path
		b.addCause("a container runtime creates such a directory when a pod mounts the file before it exists")
		b.adviseManual("on the node, stop the kubelet and move the directory away")
		b.adviseFix("to replace the missing file", b.Release)
	case b.ReadReason == "permission": // suggest the same command with sudo
		b.answer.Next = b.Sudo + " " + termtext.ShellPath(b.Name)
	case b.ReadReason == "not-directory": // such as nodes.tar.gz/node-1
		b.answer.Next = "check the path; if it leads into an archive, name only the archive"
	case b.Verdict.State == kubelet.StateMissing && intendedName(b.Name) != "":
		b.answer.Next = "check the spelling; the kubelet's file is called " + intendedName(b.Name)
	case b.mayBeMessage():
		b.answer.Next = "check the path; to explain a message of the kubelet, pipe it into: ckpt explain -"
	case b.Verdict.State == kubelet.StateMissing:
		b.answer.Next = "check the path; to find and check the state files of this node, run: sudo ckpt verify"
		b.answer.NextIsGeneral = true
	default:
		b.adviseFindingStateFiles()
	}
}

// intendedName returns the name of the state file that a mistyped path probably means. It returns "" if the path ends
// in the name of a state file already, or is not close to one.
func intendedName(typed string) string {
	const maxTypos = 3
	intended, fewestTypos := "", maxTypos+1
	for _, known := range kubelet.Files() {
		name := path.Base(known.Name)
		if typos := words.Distance(path.Base(typed), name); typos < fewestTypos {
			intended, fewestTypos = name, typos
		}
	}
	if fewestTypos == 0 {
		return ""
	}
	return intended
}

// describeDriver answers for the checkpoint of a DRA driver, which is valid or corrupt. ckpt does not repair such a file.
func (b *builder) describeDriver() {
	owner := "a DRA driver"
	if b.Driver.Driver != "" {
		owner = "DRA driver " + b.Driver.Driver
	}
	if !b.Driver.Corrupt {
		b.answer.Valid = true
		b.say("is a valid checkpoint of " + owner + " (not checked against a node)")
		return
	}
	if b.Verdict.Damage != nil {
		b.say("is " + damageOfJSON(b.Verdict.Damage) + ", and its path is that of the checkpoint of " + owner)
		b.addExcerpt()
	} else {
		b.say("is a corrupt checkpoint of " + owner + ": the checksum does not match")
		b.addCause("likely the file was changed since the driver wrote it; possibly the driver computes its checksum in a way that ckpt does not know")
	}
	b.addNote("ckpt does not repair a driver's checkpoint; the driver's log shows whether it has failed or started empty")
	b.answer.Next = "to see which pods are affected, run on the node: sudo ckpt verify"
}

// damageOfJSON completes the sentence "FILE is …" for a file that does not parse.
func damageOfJSON(d *kubelet.Damage) string {
	switch d.Reason {
	case kubelet.DamageEmpty:
		return "empty"
	case kubelet.DamageTruncated:
		return "truncated"
	}
	return "not valid JSON"
}

// describeProgramState answers for a file that another program has written with the library type checkpoint.State.
func (b *builder) describeProgramState() {
	what := "state file of a program (" + b.State.Format
	if len(b.State.Versions) > 0 {
		what += ", with " + words.And(b.State.Versions...)
	}
	what += ")"
	if !b.State.Corrupt {
		b.answer.Valid = true
		b.say("is a valid " + what)
		return
	}
	b.say("is a corrupt " + what)
	if fault := b.finding(finding.StateCorrupt); fault != nil {
		b.addCause(fault.Message)
		b.adviseManual(fault.Hint)
	}
}

// describeForeign answers for a file that cannot be checked as any kind of state file. If ckpt recognises the content,
// such as the start of a state file or a kubelet configuration, the answer says what it is.
func (b *builder) describeForeign() {
	fault := b.firstFinding(kubelet.SeverityError)
	switch {
	case b.Readable != nil:
		b.say("has only the start of a state file (" + assess.KindName(b.Readable.Kind) + "), so its checksum cannot be checked")
		if fault != nil && b.Verdict.Damage != nil {
			b.addCause(fault.Message)
		}
		b.answer.Next = "copy the whole file again; if it is also truncated on the node, run there: sudo ckpt fix"
	case b.finding(finding.Compressed) != nil:
		b.say("is compressed, so it was not checked as a state file")
		b.answer.Next = b.finding(finding.Compressed).Hint
	case b.finding(finding.KubeletConfig) != nil:
		b.say("is a kubelet configuration, not a state file")
		b.answer.Next = "to check this node with that configuration, run: sudo ckpt verify" + b.RootFlag + " --config " + termtext.ShellPath(b.Name)
	case pipename.Is(b.Name) && b.finding(finding.Empty) != nil:
		b.say("is empty")
		b.answer.Next = "check the command before the pipe; if the state file itself is empty, run on its node: sudo ckpt verify"
	case b.Verdict.Damage != nil && path.Base(b.Name) == dradriver.UsualFileName:
		b.say("is " + damageOfJSON(b.Verdict.Damage) + "; no state file of the kubelet has this name, but the checkpoints of DRA drivers do")
		b.addExcerpt()
		b.answer.Next = "if the file is a driver's, see the driver's log, and run on the node: sudo ckpt verify"
	case b.finding(finding.Empty) != nil:
		b.say("is empty")
		b.answer.Next = "if it should be a state file, name its kind with --kind, such as --kind cpu"
		b.answer.NextIsGeneral = true
	case b.IsPlainText && b.Detailed:
		b.say("is neither a state file nor a message that ckpt knows")
		b.answer.Next = "if the text is from a log, give ckpt explain the whole line; to check the node, run there: sudo ckpt verify"
		b.answer.NextIsGeneral = true
	case b.Verdict.Damage != nil && fault != nil:
		b.say("is not valid JSON, and its name does not show which state file it is")
		b.addCause(fault.Message)
		b.addExcerpt()
		b.answer.Next = "if it is a damaged state file, name its kind with --kind, such as --kind cpu"
		b.answer.NextIsGeneral = true
	default:
		b.say("is not a state file of the kubelet")
		if fault != nil {
			b.addCause(fault.Message)
		}
		b.adviseFindingStateFiles()
	}
}
