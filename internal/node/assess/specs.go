package assess

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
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
	case lacksSpecs && a.Outcome == Unknown && a.Gap.Next == "" && s.specsMaySettle():
		selector := ""
		if !s.Several && s.Node.Name != "" {
			selector = " --field-selector " + termtext.ShellWord("spec.nodeName="+s.Node.Name)
		}
		w.Next = ""
		w.WithSpecs = []string{"kubectl get pods -A -o json" + selector + " > pods.json", cmp.Or(s.Question, s.verifyCommand()) + " --pods pods.json"}
	}
}

// specsMaySettle reports whether a list of pods could remove every doubt about admission: each concerns a pod whose
// spec is missing, and the cgroups show which pods exist.
func (s *Scenario) specsMaySettle() bool {
	lacksSpec := func(p *inventory.Pod) bool {
		return p != nil && p.Spec == nil && p.Presence == inventory.Exists && len(p.Containers) <= inventory.MaxContainers
	}
	for _, unknown := range s.simulateAdmission().Unknown {
		switch {
		case unknown.Pod != "" && lacksSpec(s.pods().Pod(unknown.Pod)):
		case unknown.OfRequests && slices.ContainsFunc(s.pods().Pods, lacksSpec):
		default:
			return false
		}
	}
	return s.Node.Running.ListsAllPods()
}

// NamesOnlyNote says that a list of pods was too large for its specs to be kept.
const NamesOnlyNote = "the list of pods is too large, so only its names were read; list fewer with --field-selector spec.nodeName=NODE"
