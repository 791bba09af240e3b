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

// pastedIn returns the state files within blob, if the verdict v says that blob is a state file that was pasted together
// with other text. Otherwise it returns nil. There is normally one file; all candidates are returned if it is unclear
// which is meant. The results share no memory with blob.
func pastedIn(v kubelet.Verdict, blob []byte) [][]byte {
	wasPasted := slices.ContainsFunc(v.Findings, func(f kubelet.Finding) bool { return f.Code == finding.Pasted.Code })
	if !wasPasted {
		return nil
	}
	// The finding is made only if paste.Find finds a state file in blob, so found is not nil and has at least one file.
	found := paste.Find(bytes.Clone(blob)) // the caller reuses its buffer
	if found.Ambiguous() {
		return found.Files
	}
	return found.Files[:1]
}

// readablePart returns the verdict on the surviving part of a truncated state file in blob. It returns nil if blob has no
// such file, or if that part cannot be decoded.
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

// addPasted looks for state files within blob, the content of f. Users often copy a file from a terminal or a ticket,
// together with a prompt or lines of a log, and sometimes without its end.
//
// Whole state files go into f.Pasted, and the first few are diagnosed. If there is none and blob could not be decoded,
// the readable start of a truncated file goes into f.Readable. In both cases, any log messages in the text go into
// f.Log.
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
		verdict := judgeBytes(input.Stdin, file, how.opts) // like standard input, the file has no name that shows its kind
		inner := report.File{Name: "the embedded state file", Verdict: verdict}
		if len(files) > 1 {
			inner.Name = fmt.Sprintf("embedded state file %d of %d", i+1, len(files))
		}
		if i < maxDiagnosed {
			inner.Explanations = how.diagnose(inner.Name, file)
		}
		for j := range inner.Explanations {
			// Was is the content before the damage. ckpt fix cannot restore it here, because an embedded file has no path.
			inner.Explanations[j].Was = nil
		}
		f.Pasted = append(f.Pasted, inner)
	}
}
