// Package fileanswer puts the judgement of a single file into words: whether the file is intact, which kubelets can read
// it, and what to do next. The answer is data of the same type as a node's answer. Package report prints both.
package fileanswer

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// File is the judgement of a file, with what else the command knows about it. Secrets in its explanations must be masked.
type File struct {
	judgement.File
	// ReadError says why the file could not be read. ReadReason is the input.Reason for that, such as "permission".
	ReadError, ReadReason string
	// State is set for a file that a checkpoint.State has written.
	State *ProgramState
	// IsLog is set for a log or a list of events that has no state file in it.
	IsLog bool
	// OnNode is set if the file was also checked on its node, and FitsNode if the outcome there is good.
	OnNode, FitsNode bool
}

// ProgramState describes a file that a checkpoint.State has written.
type ProgramState struct {
	Format   string   // the layout of the file, as in report.StateFile
	Versions []string // the names of the versions that the last write has stored, such as "v2"
	Corrupt  bool
}

// Question holds the parts of the user's command line that change the answer or its commands.
type Question struct {
	// Strict makes a warning count as a fault.
	Strict bool
	// Detailed asks for every checksum, and for further causes with their evidence.
	Detailed bool
	// Sudo is the user's command, run as root and without its paths.
	Sudo string
	// RootFlag is " --root DIR", and NodeFlags are all flags that locate the node. Both may be empty.
	RootFlag, NodeFlags string
	// Release is the one release that the user asked about, if ckpt fix accepts it.
	Release string
	// PodName returns the name of a pod, or its UID if no name is known.
	PodName func(uid string) string
}

// Answer is the answer for a file. Its Sentence follows the file's name.
type Answer struct {
	assess.Answer
	// Valid is set if the sentence calls the file valid. A good outcome alone does not mean that: some kubelets accept
	// a file without a checksum, or one that is partly corrupt.
	Valid bool
	// IgnoresCorruptNewerCopy is set if the copy for newer kubelets is corrupt, but stops no release that was asked about.
	IgnoresCorruptNewerCopy bool
	// Checksums describe the checksums that do not match or were not checked. For a detailed question, they also describe
	// those that match.
	Checksums []string
	// OldTypeNames describe the old Go type names under which checksums are computed. They are kept apart from Checksums,
	// because beside a checksum that does not match, such a name would be taken for the cause.
	OldTypeNames []string
	// Warnings are faults that do not stop a kubelet.
	Warnings []string
	// Choices are set if there are two ways to solve the problem. Fix then has both in one step.
	Choices []string
	// KeepEdit is the advice for a user who has edited the file on purpose. It is an alternative to Fix.
	KeepEdit string
	// NextIsGeneral is set if the next step says nothing about this file, so that one mention is enough for many files.
	NextIsGeneral bool
}

// stateCopy matches the name of a copy that a checkpoint.State has made before it changed its file.
var stateCopy = lazyregexp.New(`\.old-[0-9a-f]{8}$`)

// Answer says in words whether the file is good, what is wrong with it, and what to do. q has the user's options.
func (f *File) Answer(q Question) Answer {
	b := builder{File: f, Question: q, readers: ReadersOf(f.Verdict.Kubelets)}
	b.answer.Outcome = f.Outcome(q.Strict)
	switch {
	case f.IsLog:
		b.describeLog()
	case f.ReadError != "", f.Verdict.State == kubelet.StateMissing:
		b.describeUnreadable()
	case f.Driver != nil:
		b.describeDriver()
	case f.State != nil:
		b.describeProgramState()
	case assess.KindName(f.Verdict.Kind) == "": // not a known kind of state file
		b.describeForeign()
	default:
		b.describeStateFile()
	}
	if b.answer.Valid && stateCopy().MatchString(f.Name) {
		b.addNote("this is an old copy that lacks all later changes, so restoring it can lose data")
	}
	if len(b.answer.Fix) == 0 && b.canBeFixedHere() {
		b.advise(b.fixHere())
		b.answer.Next, b.answer.NextIsGeneral = "", false
	}
	b.addUncheckedFlags()
	return b.answer
}

// builder collects the parts of an answer.
type builder struct {
	*File
	Question
	readers Readers
	answer  Answer
}

// say sets the answer's sentence. The predicate has no full stop, and the file's name is its subject.
func (b *builder) say(predicate string) { b.answer.Sentence = " " + predicate + "." }

func (b *builder) addCause(text string) { b.answer.Causes = append(b.answer.Causes, text) }

func (b *builder) addNote(text string) { b.answer.Notes = append(b.answer.Notes, text) }

// addUncheckedFlags says which of the user's flags, such as --machine, could not be checked without the file's node. A
// bad file only gets a note. For any other file, the unchecked flags are why the outcome is unknown, so the answer's
// sentence is replaced by one that names them.
func (b *builder) addUncheckedFlags() {
	unchecked := b.finding(finding.NeedsNode)
	if unchecked == nil {
		return
	}
	if b.answer.Outcome == assess.Bad {
		b.addNote(unchecked.Message)
		return
	}
	// The sentence so far becomes the first note.
	b.answer.Notes = slices.Insert(b.answer.Notes, 0, "the file"+strings.TrimSuffix(b.answer.Sentence, "."))
	if b.answer.Valid {
		b.say("is intact, but " + unchecked.Message)
	} else {
		b.say("was only partly checked: " + unchecked.Message)
	}
	b.answer.Valid = false
	b.answer.Next = unchecked.Hint
}

// finding returns the file's first finding that is of one of the given kinds, or nil.
func (f *File) finding(kinds ...finding.Row) *kubelet.Finding {
	return finding.First(f.Verdict.Findings, kinds...)
}

// hasCode reports whether the finding x is of one of the given kinds. Each kind of finding has its own code.
func hasCode(x kubelet.Finding, kinds ...finding.Row) bool {
	return slices.ContainsFunc(kinds, func(kind finding.Row) bool { return kind.Code == x.Code })
}

// firstFinding returns the file's first finding of this severity, or nil.
func (f *File) firstFinding(severity kubelet.Severity) *kubelet.Finding {
	return finding.FirstOfSeverity(f.Verdict.Findings, severity)
}

// hasSeverity reports whether the file has a finding of this severity.
func (f *File) hasSeverity(severity kubelet.Severity) bool { return f.firstFinding(severity) != nil }
