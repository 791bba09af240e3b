package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
)

// Risk is one way in which a start of the kubelet may harm running pods. ckpt-fix.pending stores risks as JSON.
type Risk struct {
	Kind RiskKind `json:"kind"`
	File string   `json:"file,omitempty"` // only for LostAssignments
	Part gap.Part `json:"part,omitempty"` // only for MissingEvidence
	// Pods are the UIDs of the affected pods. Without any, every pod may be affected.
	Pods []string `json:"pods,omitempty"`
	// Doubt is set if ckpt does not predict the harm, but cannot rule it out.
	Doubt bool   `json:"-"`
	Text  string `json:"-"`
}

// RiskKind says what may happen to the pods of a Risk.
type RiskKind string

// The kinds of risks.
const (
	AtAdmission     RiskKind = "admission" // the kubelet rejects, moves or evicts the pods
	LostAssignments RiskKind = "assignments"
	MissingEvidence RiskKind = "evidence"
)

// Risks returns what running pods may lose if the kubelet of r starts, the worst risk first. There are none if the kubelet
// fails to start, because it then leaves the pods alone. A kubelet that only lacks a prerequisite is judged as if
// it started; see [Result.WithPrerequisitesMet].
func (r *Result) Risks() (all []Risk) {
	r = r.WithPrerequisitesMet()
	ch := r.mainChecker()
	if r.Main.Stops || ch.Node.Running.Idle() {
		return nil
	}
	if r.Main.scenario == nil { // the answer depends on the release
		return []Risk{doubtOf(r.Main.Gap, MissingEvidence)}
	}
	if ch.File == "" { // admission depends on all files together
		for _, p := range ch.readmissionLosses() {
			p.Pods = filter(p.Pods, ch.isAdmitted)
			for _, text := range rejectionMessages(ch.Node, p) {
				all = append(all, Risk{Kind: AtAdmission, Pods: podUIDs(p.Pods), Text: text})
			}
		}
	}
	for _, p := range decisiveProblems(ch.problems()) {
		if !isReadmission(p) {
			all = append(all, Risk{Kind: LostAssignments, File: p.File, Pods: podUIDs(p.Pods), Text: ch.describeLoss(p)})
		}
	}
	e := ch.evidence()
	if e.doubtsRunningPods() && e.admissionGap() != nil {
		all = append(all, doubtOf(e.admissionGap(), AtAdmission))
	}
	if g := e.evictionGap(); g != nil {
		all = append(all, doubtOf(g, AtAdmission))
	} else if g := e.gap(); g != nil && g.Part != gap.Admission {
		all = append(all, doubtOf(g, MissingEvidence))
	}
	return all
}

// RestartWarnings returns the warnings that matter before any restart of the kubelet. They are about device plugins that have gone,
// and about pods without a running app container.
func (r *Result) RestartWarnings() (texts []string) {
	for _, warning := range r.GonePluginWarnings() {
		texts = append(texts, warning.Message)
	}
	for _, p := range (routineRiskCheck{baseCheck{r.mainChecker()}}).find() {
		texts = append(texts, p.Finding.Message)
	}
	return texts
}

// GonePluginWarnings returns a warning for each container and resource whose device plugin has gone.
func (r *Result) GonePluginWarnings() (all []kubelet.Finding) {
	for _, m := range r.Mismatches {
		if m.Kind == holdings.PluginGone {
			all = append(all, m.Finding)
		}
	}
	return all
}

// RunningInitWarning returns the warning about pods that any restart may reject while an init container runs, or nil. Its hint
// says how to avoid that.
func (r *Result) RunningInitWarning() *kubelet.Finding {
	if p := findFirst(r.Main.found, isAboutRunningInit); p != nil {
		return &p.Finding
	}
	return nil
}

func doubtOf(g *gap.Gap, kind RiskKind) Risk {
	risk := Risk{Kind: kind, Doubt: true, Text: possibleImpact(g)}
	if kind == MissingEvidence {
		risk.Part = g.Part
	}
	return risk
}

// NewRisks returns the risks that go beyond the accepted ones, in their kind or in their pods.
func NewRisks(risks, accepted []Risk) []Risk {
	return filter(risks, func(r Risk) bool { return !r.isCoveredBy(accepted) })
}

func (r Risk) isCoveredBy(accepted []Risk) bool {
	var pods []string
	for _, a := range accepted {
		if a.Kind != r.Kind || a.File != r.File || a.Part != r.Part {
			continue
		}
		if len(a.Pods) == 0 {
			return true
		}
		pods = append(pods, a.Pods...)
	}
	isOtherPod := func(uid string) bool { return !slices.Contains(pods, uid) }
	return len(r.Pods) > 0 && !slices.ContainsFunc(r.Pods, isOtherPod)
}

// RiskTexts returns the descriptions of the risks.
func RiskTexts(risks []Risk) (texts []string) {
	for _, r := range risks {
		texts = addOnce(texts, r.Text)
	}
	return texts
}
