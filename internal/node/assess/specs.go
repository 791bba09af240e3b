package assess

import (
	"cmp"

	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// adviseOnSpecs adds how to get the specs of pods where they could settle the answer, or why
// those that were given do not.
func (s *Scenario) adviseOnSpecs(w *Wording, a *Answer) {
	specs := s.Node.Specs
	lacksSpecs := a.Gap != nil && a.Gap.Part == gap.Admission && !specs.Listed
	switch {
	case specs.NamesOnly:
		w.Notes = append(w.Notes, NamesOnlyNote)
	case lacksSpecs && specs.ListFault != "":
		w.Notes = append(w.Notes, "the list of pods counts only in part: "+specs.ListFault)
	case lacksSpecs && a.Outcome == Unknown && a.Gap.Next == "" && s.Node.Running.ListsAllPods():
		selector := ""
		if !s.Several && s.Node.Name != "" {
			selector = " --field-selector " + termtext.ShellWord("spec.nodeName="+s.Node.Name)
		}
		w.Next = ""
		w.WithSpecs = []string{"kubectl get pods -A -o json" + selector + " > pods.json", cmp.Or(s.Question, s.verifyCommand()) + " --pods pods.json"}
	}
}

// NamesOnlyNote says that a list of pods was too large for its specs to be kept.
const NamesOnlyNote = "the list of pods is too large, so only its names were read; list fewer with --field-selector spec.nodeName=NODE"
