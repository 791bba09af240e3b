package report

import (
	"io"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// simulation is the simulated start of each kubelet release on a node, with the findings and the advice.
type simulation struct {
	Answers []startup.Result
	Report  assess.Report
	// Plan has the assumed changes of the configuration, as FIELD=VALUE. Now has the starts without those changes.
	// Both are nil if there are no changes.
	Plan []string
	Now  []startup.Result
	// Files are the names of the state files that were found.
	Files []string
	// Undecided says why some or all of the input could not be read, or is empty. There may be answers all the same, for
	// the part that was read.
	Undecided string
}

// preflightObject is the JSON of a simulation. The names of the fields are a contract.
type preflightObject struct {
	Kubelets  []output.Start       `json:"kubelets"`
	Findings  []kubelet.Finding    `json:"findings"`
	Advice    []assess.Advice      `json:"advice"`
	Plan      []string             `json:"plan,omitempty"`
	Now       []output.Start       `json:"now,omitempty"`
	Undecided string               `json:"undecided,omitempty"`
	Files     []string             `json:"files"`
	Admission []assess.Readmission `json:"admission,omitempty"`
}

func (p *simulation) jsonObject() preflightObject {
	return preflightObject{Kubelets: output.Starts(p.Answers),
		Findings: notNil(p.Report.Findings), Advice: notNil(p.Report.Advice), Admission: p.Report.Admission,
		Plan: p.Plan, Now: output.Starts(p.Now), Undecided: p.Undecided, Files: notNil(p.Files)}
}

// preflightProm writes the ckpt_preflight_* gauges in Prometheus' text format.
func preflightProm(w io.Writer, p simulation) error {
	starts := newGaugeFamily("ckpt_preflight_starts", "1 if the kubelet of a release would start; 0 if it would not, or if that is uncertain.")
	info := newGaugeFamily("ckpt_preflight_info", "The stage that the start reaches; always 1.")
	random := newGaugeFamily("ckpt_preflight_random", "Whether the result of the start depends on chance.")
	for _, a := range p.Answers {
		starts.addBool(a.Starts, "release", a.Release)
		info.addInt(1, "release", a.Release, "stage", a.Stage, "gates", config.GateList(a.Gates))
		random.addBool(a.Random, "release", a.Release)
	}
	findings := newGaugeFamily("ckpt_preflight_findings", "Findings by code and severity.")
	counts := map[string]map[kubelet.Severity]int{} // by code and severity
	for _, f := range p.Report.Findings {
		if counts[f.Code] == nil {
			counts[f.Code] = map[kubelet.Severity]int{}
		}
		counts[f.Code][f.Severity]++
	}
	for code, bySeverity := range sorted.All(counts) {
		for severity, count := range sorted.All(bySeverity) {
			findings.addInt(count, "code", code, "severity", string(severity))
		}
	}
	unknown := newGaugeFamily("ckpt_preflight_undecided", "1 if the node could not be read, so that there is no answer; otherwise 0.")
	unknown.addBool(p.Undecided != "")
	return writeFamilies(w, starts, info, random, findings, unknown)
}
