// Package judgement decides everything about a single file: what it is, whether it is good, what has damaged it, and how
// ckpt fix repairs it. The commands verify, explain, diff and fix all call [Of]. The judgement is data, which package
// fileanswer puts into words.
package judgement

import (
	"bytes"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/sniff"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/text/charset"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// File is the judgement of one file.
type File struct {
	Name string
	// Verdict has the file's kind, format, checksums and findings, and what each kubelet does with it.
	Verdict kubelet.Verdict
	// Driver is set for the checkpoint of a DRA driver.
	Driver *dradriver.Checkpoint
	// IsProgramState is set for a file that a checkpoint.State has written.
	IsProgramState bool
	// Pasted are the state files within other text. Readable is the verdict on the start of a truncated file.
	Pasted   []File
	Readable *kubelet.Verdict
	// Explanations say what may have damaged the file, the best first.
	Explanations []kubelet.Explanation
	Details
}

// Details says what else was seen in a file, and how it can be repaired.
type Details struct {
	// Excerpt is the text around a JSON syntax error.
	Excerpt secret.Excerpt
	// IsPlainText is set for text that is not JSON, and is no known kind of file.
	IsPlainText bool
	// IsUTF16 is set for text in UTF-16, which no kubelet decodes.
	IsUTF16 bool
	// NeedsSearch is set if the judgement may lack a cause or a repair, because the question had no Search.
	NeedsSearch bool
	// Fix is what ckpt fix FILE does, and Reseal what it does with --reseal. A change either has steps that lead to a good
	// file, or has a refusal, or has neither because there is nothing to do.
	Fix, Reseal remedy.Change
}

// HasEditToKeep reports whether ckpt fix --reseal works, and has another result than ckpt fix.
func (d *Details) HasEditToKeep() bool {
	return d.Reseal.Steps != nil && !bytes.Equal(d.Reseal.New, d.Fix.New)
}

// Of judges the bytes of a file. Only the fields Fix and Reseal of the result refer to blob.
func Of(blob []byte, q Question) File {
	// What is the file, and what do the kubelets do with it?
	f := File{Name: q.Name, Verdict: q.verdictOn(blob)}
	v := &f.Verdict
	relabelForeignFile(v, blob)
	recogniseMistake(v, q.Name, blob)
	f.recogniseOtherPrograms(blob, q)
	f.IsPlainText = !f.isRecognised() && isPlainText(blob)
	f.IsUTF16 = charset.Detect(blob).IsUTF16()
	if v.Content == nil && !f.isOfOtherProgram() {
		f.findEmbedded(blob, q)
	}
	if v.Damage != nil && v.Damage.Reason == kubelet.DamageSyntax {
		offset := min(int(v.Damage.Offset), len(blob))
		isWithinJSON := bytes.ContainsAny(blob[:offset], `{"`) // a prompt may start like null or like a list
		if isWithinJSON && offset < len(blob) {                // the end of the file does not show where a bracket is missing
			f.Excerpt = secret.Around(blob, offset, q.ShowSecrets)
		}
	}

	// What has happened to it, and how can it be repaired?
	switch {
	case f.needsNothing():
	case q.Search == nil:
		f.NeedsSearch = true
	default:
		// The search would take a shell prompt that starts with "[" for a damaged JSON array.
		isBracketedText := v.Kind == kubelet.Unknown && bytes.HasPrefix(blob, []byte("[")) && sniff.Guess(blob) == sniff.Text
		if !isBracketedText && !f.isOfOtherProgram() {
			f.Explanations = q.Search(blob, q.KubeletOptions(v.Kind))
		}
		f.planRepairs(blob, q)
	}

	// Has all of the question been answered?
	if q.Unchecked != nil && f.isRecognised() {
		if flags := q.Unchecked(v.Kind); len(flags) > 0 {
			v.Findings = append(v.Findings, finding.NeedsNode.At("" /* path */, words.And(flags...)))
		}
	}
	return f
}

// Outcome returns the outcome for the file, which is also its exit code. With strict, a warning makes the file bad.
//
// The verdict has an error if a deciding kubelet refuses the file. Those are the releases that the user has named, or else
// the releases that write the file's format.
func (f *File) Outcome(strict bool) assess.Outcome {
	findings := f.Verdict.Findings
	switch {
	case !f.isRecognised():
		return assess.Unknown
	case f.Driver != nil && f.Driver.Corrupt, finding.FirstOfSeverity(findings, finding.Error) != nil:
		return assess.Bad
	case strict && finding.FirstOfSeverity(findings, finding.Warning) != nil:
		return assess.Bad
	case finding.First(findings, finding.NeedsNode) != nil:
		return assess.Unknown
	}
	return assess.Good
}

func (f *File) isOfOtherProgram() bool { return f.Driver != nil || f.IsProgramState }

func (f *File) isRecognised() bool { return f.Verdict.Kind != kubelet.Unknown || f.isOfOtherProgram() }

// needsNothing reports whether the file is good, has no damage at all, and loses nothing with a named release.
func (f *File) needsNothing() bool {
	flaw := finding.First(f.Verdict.Findings, finding.Unsigned, finding.LegacyMismatch, finding.HalvesDiffer, finding.Ignores)
	return flaw == nil && f.Outcome(false /* strict */) == assess.Good
}
