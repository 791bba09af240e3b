package report

import (
	"io"
	"slices"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// Explained is what ckpt explain shows of a node: its answer, its assignments, and the checkpoints of its DRA drivers.
type Explained struct {
	NodeAnswer
	Holdings
	Drivers []Driver
}

// claims returns the status of the node's resource claims.
func (e Explained) claims() []dradriver.Status {
	if e.Node == nil {
		return nil
	}
	return e.Node.Claims()
}

// ExplainNode writes the page of ckpt explain for a node: the answer, the error that its kubelet would log, and the
// assignments.
func ExplainNode(w io.Writer, e Explained, o Options) error {
	p := o.newPage()
	e.write(p)
	return writePage(w, p)
}

// write writes the node's answer and, unless access was denied, the assignments and the status of claims.
//
// If one kubelet release was checked and it does not start, the answer gets a "log" row with the error that this
// kubelet would log. The user can then match the answer with the kubelet's real log.
func (e Explained) write(p *page.Page) {
	// Each release words its errors differently, so the error is quoted only if ckpt simulates this very release.
	// gap.Model marks a kubelet that ckpt cannot simulate, such as one that is too old or too new.
	releaseIsSimulated := e.Node == nil || !e.Node.Gaps.Has(gap.Model)
	onlyReleaseFails := len(e.Answers) == 1 && e.Answers[0].Error != ""
	if onlyReleaseFails && releaseIsSimulated {
		e.Told = slices.Clone(e.Told) // the caller's answer must not change
		start := &e.Answers[0]
		firstNote := len(e.Told[0].Rows) - e.Told[0].noteRows
		e.Told[0].Rows = slices.Insert(slices.Clone(e.Told[0].Rows), firstNote, page.Row{Label: "log", Text: start.Prefix + start.Error})
	}
	e.NodeAnswer.writeText(p)
	if e.Denied == "" {
		e.Holdings.writeHoldings(p)
		e.Holdings.writeCPUDriverNote(p)
		writeClaims(p, e.claims())
	}
}

// ExplainNodeJSON writes a node as JSON: the object that ckpt verify prints, with the assignments, the DRA drivers and the
// claims added.
func ExplainNodeJSON(w io.Writer, e Explained, o Options) error {
	return output.WriteJSON(w, e.object(o))
}

// explainedObject is the JSON of a node in ckpt explain.
type explainedObject struct {
	nodeObject
	Holdings
	Drivers []Driver           `json:"drivers"`
	Claims  []dradriver.Status `json:"claims,omitempty"`
}

// object returns the JSON form of the explained node: its answer, assignments, DRA drivers and claims.
func (e Explained) object(o Options) *explainedObject {
	return &explainedObject{nodeObject: e.jsonObject(o), Holdings: e.Holdings, Drivers: notNil(e.Drivers), Claims: e.claims()}
}
