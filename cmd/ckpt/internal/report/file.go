package report

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/judgement"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/logscan"
)

// File is the result of checking one file.
type File struct {
	// Name is the path as the user gave it, or "-" for standard input.
	Name string
	// Verdict is the verdict on the file's bytes. If the file is missing or unreadable, only State and perhaps Kind are set.
	Verdict kubelet.Verdict
	// Failure says why the file could not be read. It is nil if the file was read.
	Failure *Failure
	// Driver is set if the file is the checkpoint of a DRA driver.
	Driver *dradriver.Checkpoint
	// StateFile is set if a checkpoint.State has written the file.
	StateFile *programState
	// Explanations say what may have damaged the file, the best first.
	Explanations []kubelet.Explanation
	// Pasted are the state files within a file that was pasted or re-saved.
	Pasted []File
	// Readable is the verdict on the readable start of a truncated file. It is nil if there is no such part.
	Readable *kubelet.Verdict
	// Log has the known messages in the file, if the file is a log or a list of events.
	Log *logscan.Report
	// LogNode is the node that the log is from, if that node was checked too.
	LogNode *Explained
	// OnNode is set if the file was checked as part of its node. That result then decides the outcome.
	OnNode *assess.Result

	judgement.Details
}

// Failure is why a file could not be judged.
type Failure struct {
	Reason  string `json:"reason"`  // one stable word: "permission", "directory", "too-large"
	Message string `json:"message"` // a sentence for people, lower case, no full stop
}

// Options control the output: its width and colour, the masking of secrets, and the flags in suggested commands. The
// zero Options wraps nothing, has no colour, and hides secrets.
type Options struct {
	// Width is the width of the terminal, or 0 if there is no terminal.
	Width int
	// Color allows ANSI colours.
	Color bool
	// ShowSecrets prints values that are not known to be harmless.
	ShowSecrets bool
	// Content is set for ckpt explain. It adds to each file's JSON object the decoded content, the explanations of any
	// damage, and any pasted state files and log messages.
	Content bool
	// Strict makes a warning count as a fault, and so shows all warnings.
	Strict bool
	// Root is the value of --root, which suggested commands repeat.
	Root string
	// Asked has the other flags that suggested commands repeat.
	Asked asked
	// Pod returns the name of the pod with a UID, or "" if the name is not known. It may be nil.
	Pod func(uid string) string
}

// decodedContent returns the decoded state of the file. For pasted text around exactly one state file, it returns the
// state of that file.
func (f File) decodedContent() any {
	if len(f.Pasted) == 1 {
		return f.Pasted[0].Verdict.Content
	}
	return f.Verdict.Content
}

// isOnlyALog reports whether the file is a log without a state file in it.
func (f File) isOnlyALog() bool {
	// Readable is set if the text has the start of a truncated state file.
	return f.Log != nil && f.Verdict.Kind == kubelet.Unknown && f.Readable == nil
}

// DisplayName returns the name of a file for a sentence: its path, or "standard input" for "-".
func DisplayName(path string) string {
	if path == "-" {
		return "standard input"
	}
	return path
}

// Outcome returns the answer for the file, which is also its exit code. A file that was checked on its node has the
// node's outcome, and one of no known kind is unknown. With strict, a warning makes a file bad.
func (f File) Outcome(strict bool) assess.Outcome {
	if f.OnNode != nil {
		return f.OnNode.Outcome
	}
	return f.facts().Outcome(strict)
}

// writeNodeAnswer writes the answer for the node on which the file was checked, with the file's name in front.
func (f File) writeNodeAnswer(p *page.Page) {
	a := AnswerOf(f.OnNode)
	a.prefix = f.Name + ": "
	a.writeText(p)
}

// isUnreadable reports whether the file is missing or could not be read.
func (f File) isUnreadable() bool {
	return f.Failure != nil || f.Verdict.State == kubelet.StateMissing || f.Verdict.State == kubelet.StateUnreadable
}

// allFindings returns the findings from checking the file on its node, if it was, followed by the findings about the
// file itself. A finding from the node is left out if the file has one with the same code, or if it only says that the
// kubelet refuses a file that has errors of its own.
func (f File) allFindings() []kubelet.Finding {
	if f.OnNode == nil {
		return f.Verdict.Findings
	}
	redundant := func(x kubelet.Finding) bool {
		explainedByFile := x.Code == finding.FileRefused.Code && f.hasErrors()
		hasSameCode := func(own kubelet.Finding) bool { return own.Code == x.Code }
		return slices.ContainsFunc(f.Verdict.Findings, hasSameCode) || explainedByFile
	}
	return append(slices.DeleteFunc(slices.Clone(f.OnNode.Findings), redundant), f.Verdict.Findings...)
}

// hasErrors reports whether the verdict on the file's own bytes has a finding of severity error. Findings from checking
// the file on its node do not count.
func (f File) hasErrors() bool { return countBySeverity(f.Verdict.Findings, kubelet.SeverityError) > 0 }

func countBySeverity(findings []kubelet.Finding, s kubelet.Severity) (n int) {
	for _, finding := range findings {
		if finding.Severity == s {
			n++
		}
	}
	return n
}

// baseName returns the last element of a path with slashes or backslashes. A trailing separator stays part of it.
func baseName(path string) string {
	if path == "" {
		return ""
	}
	withoutLastByte := path[:len(path)-1]                    // so that a trailing separator is not found
	separator := strings.LastIndexAny(withoutLastByte, `/\`) // -1 if there is none
	return path[separator+1:]
}

// severities lists the severities, the worst first.
var severities = []kubelet.Severity{kubelet.SeverityError, kubelet.SeverityWarning, kubelet.SeverityInfo}
