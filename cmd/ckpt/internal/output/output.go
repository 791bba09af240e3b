// Package output has the parts of answers that packages command and report both print. It exists because those two
// export no new names.
package output

import (
	"encoding/json"
	"io"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// Rows collects the labelled rows below a sentence.
type Rows []page.Row

// Add appends a row with this label for each text that is not empty.
func (r *Rows) Add(label string, texts ...string) {
	for _, text := range texts {
		if text != "" {
			*r = append(*r, page.Row{Label: label, Text: text})
		}
	}
}

// WriteJSON writes value as indented JSON and a newline, with characters escaped that could harm a terminal.
func WriteJSON(w io.Writer, value any) error {
	enc := json.NewEncoder(termtext.JSONWriter(w))
	enc.SetIndent("", "  ")
	return enc.Encode(value)
}

// Start is the JSON of a simulated start, with the state that the kubelet then has. The names and the order of its
// fields must not change.
type Start struct {
	startup.Result
	CPUState    *kubelet.CPUState    `json:"cpuState,omitempty"`
	MemoryState *kubelet.MemoryState `json:"memoryState,omitempty"`
}

// Starts converts simulated starts of the kubelet to their JSON form. Nil gates and steps become empty ones, so that
// the JSON has {} and [] instead of null.
func Starts(results []startup.Result) []Start {
	all := []Start{}
	for _, r := range results {
		if r.Gates == nil {
			r.Gates = map[string]bool{}
		}
		if r.Steps == nil {
			r.Steps = []startup.Step{}
		}
		all = append(all, Start{r, r.CPU, r.Memory})
	}
	return all
}

// MaskChanges returns a copy of changes with their values masked, unless showSecrets is set. It is never nil.
func MaskChanges(changes []kubelet.Change, showSecrets bool) []kubelet.Change {
	if showSecrets {
		return append([]kubelet.Change{}, changes...)
	}
	return secret.Changes(changes)
}

// MaskExplanations returns a copy of list with its secret values masked, unless showSecrets is set. It is never nil.
func MaskExplanations(list []kubelet.Explanation, showSecrets bool) []kubelet.Explanation {
	out := make([]kubelet.Explanation, 0, len(list))
	for _, e := range list {
		if !showSecrets {
			e = secret.Explanation(e)
		}
		out = append(out, e)
	}
	return out
}
