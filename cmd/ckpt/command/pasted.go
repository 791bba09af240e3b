package command

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/report"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/paste"
)

// pastedIn returns copies of the state files within blob, if the verdict v on blob says that they were pasted with
// other text. Otherwise it returns nil. Several are returned only if it is unclear which of them is meant.
func pastedIn(v kubelet.Verdict, blob []byte) [][]byte {
	if !slices.ContainsFunc(v.Findings, func(f kubelet.Finding) bool { return f.Code == finding.Pasted.Code }) {
		return nil
	}
	t := paste.Find(bytes.Clone(blob)) // the caller reuses its buffer
	if !t.Ambiguous() {
		return t.Files[:1]
	}
	return t.Files
}

// readablePart returns the verdict on what is left of a state file that lacks its end; nil if blob has none.
func readablePart(blob []byte) *kubelet.Verdict {
	part := paste.Readable(blob)
	if part == nil {
		return nil
	}
	if v := kubelet.Judge(part, kubelet.Options{}); v.Content != nil {
		return &v
	}
	return nil
}

// addPasted looks for state files within blob, the content of f, which may be text that a user has pasted. It stores
// whole state files in f.Pasted, and diagnoses the first few. If there is none and blob could not be decoded, it stores
// the readable part of a truncated file in f.Readable. In both cases, the log messages in the text go into f.Log.
func (how judgeOptions) addPasted(f *report.File, blob []byte) {
	const maxDiagnosed = 5 // each search may take seconds
	files := pastedIn(f.Verdict, blob)
	if files == nil && f.Verdict.Content == nil {
		f.Readable = readablePart(blob)
	}
	if f.Log == nil && (files != nil || f.Readable != nil) {
		f.Log = scanLog(blob)
	}
	for i, file := range files {
		inner := report.File{Name: "the embedded state file", Verdict: judgeBytes(input.Stdin, file, how.opts)}
		if len(files) > 1 {
			inner.Name = fmt.Sprintf("embedded state file %d of %d", i+1, len(files))
		}
		if i < maxDiagnosed {
			inner.Explanations = how.diagnose(inner.Name, file)
		}
		for j := range inner.Explanations {
			inner.Explanations[j].Was = nil // offer no repaired file: an embedded file has no path for ckpt fix
		}
		f.Pasted = append(f.Pasted, inner)
	}
}
