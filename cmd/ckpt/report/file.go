package report

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/logscan"
)

// File is one file that was judged, or that could not be.
type File struct {
	// Name is the path as the user knows it; "-" is standard input.
	Name string
	// Verdict of its bytes. Where there are none, only State (missing or
	// unreadable) and perhaps Kind are set.
	Verdict kubelet.Verdict
	// Failure says why there are no bytes to judge; nil if there were.
	Failure *Failure
	// Driver is what the file says if it is not the kubelet's but that of a DRA driver.
	Driver *dradriver.Checkpoint
	// StateFile is set if a checkpoint.State has written the file.
	StateFile *StateFile
	// Explanations of a broken file, the best first.
	Explanations []kubelet.Explanation
	// Pasted are the state files within a file that was pasted or re-saved.
	Pasted []File
	// Readable is the verdict on what is left of a truncated file; nil: nothing is, or it is not truncated.
	Readable *kubelet.Verdict
	// Log is what the file says as a log or as events; nil if it is neither. LogNode is its node, if that is at hand.
	Log     *logscan.Report
	LogNode *Explained
	// OnNode is the result for the file as part of its node, which then decides; nil: there is none.
	OnNode *assess.Result
}

// Failure is why a file could not be judged.
type Failure struct {
	Reason  string `json:"reason"`  // one stable word: "permission", "directory", "too-large"
	Message string `json:"message"` // a sentence for people, lower case, no full stop
}

// Options control the output: its width and colour, the masking of secrets, and the flags in suggested commands. The
// zero Options wraps nothing, has no colour, and hides secrets.
type Options struct {
	// Width is that of the terminal; 0: there is none.
	Width int
	// Color allows ANSI colours.
	Color bool
	// ShowSecrets prints values that are not known to be harmless.
	ShowSecrets bool
	// Content adds what the file says to JSON objects.
	Content bool
	// Strict shows the warnings about a file, because they count.
	Strict bool
	// Root is the directory in which files are looked up, for commands to be given.
	Root string
	// Asked is the rest of the question, for the same commands.
	Asked asked
	// Pod returns what people call the pod with a UID, "" if that is not known; nil: no
	// names are known.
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

// isBad reports whether the file is bad for its node or, without one, is a driver's corrupt checkpoint or has an error.
func (f File) isBad() bool {
	switch {
	case f.OnNode != nil:
		return f.OnNode.Outcome == assess.Bad
	case f.Driver != nil:
		return f.Driver.Corrupt
	}
	return f.hasErrors()
}

// writeNodeAnswer writes the answer that the file got when it was checked as part of its node, after the file's name.
func (f File) writeNodeAnswer(p *page.Page) {
	a := AnswerOf(f.OnNode)
	a.prefix = f.Name + ": "
	a.writeText(p)
}

// isUnreadable reports whether the file is missing or could not be read.
func (f File) isUnreadable() bool {
	return f.Failure != nil || f.Verdict.State == kubelet.StateMissing || f.Verdict.State == kubelet.StateUnreadable
}

// allFindings returns the findings that only the node shows, and the file's own.
func (f File) allFindings() []kubelet.Finding {
	if f.OnNode == nil {
		return f.Verdict.Findings
	}
	redundant := func(x kubelet.Finding) bool {
		explainedByFile := x.Code == finding.FileRefused.Code && f.hasErrors()
		return f.hasFinding(x.Code) || explainedByFile
	}
	return append(slices.DeleteFunc(slices.Clone(f.OnNode.Findings), redundant), f.Verdict.Findings...)
}

// hasFinding reports whether the file has a finding of its own with this code.
func (f File) hasFinding(code string) bool {
	return slices.ContainsFunc(f.Verdict.Findings, func(x kubelet.Finding) bool { return x.Code == code })
}

// hasErrors reports whether the file has an error of its own, not only one that its node shows.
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
	beforeLast := path[:max(len(path)-1, 0)]
	return path[strings.LastIndexAny(beforeLast, `/\`)+1:]
}

// severities in the order in which they matter.
var severities = []kubelet.Severity{kubelet.SeverityError, kubelet.SeverityWarning, kubelet.SeverityInfo}

// worstFirst returns the file's own findings by their severity.
func (f File) worstFirst() []kubelet.Finding {
	return slices.SortedStableFunc(slices.Values(f.Verdict.Findings), finding.WorstFirst)
}
