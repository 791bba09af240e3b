package report

import (
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

// Fix is what is to be done to the files of a node, or to files alone, and what was.
type Fix struct {
	Node  *Start // with its Plan; nil: the files alone are known
	Files []Fixed
	// Stop and Start: the kubelet's unit is stopped before and started after.
	Stop, Start bool
	Down        bool // somebody else has stopped the unit, so it stays stopped
	Undo        bool // the files become what they were before the last fix
	DryRun      bool
	Refused     bool // it would cost pods something, verify says something else, or a person said no
	Written     bool
}

// Fixed is a file that changes.
type Fixed struct {
	remedy.Change
	Path   string // which is written
	Backup string // of what it held
	Left   string // what is wrong with it, if nothing can be done
}

// Outcome says how things are once the plan is carried out.
func (f *Fix) Outcome() Outcome {
	switch {
	case f.Refused, f.DryRun && slices.ContainsFunc(f.Files, func(f Fixed) bool { return f.Path != "" }), slices.ContainsFunc(f.Files, func(f Fixed) bool { return f.Left != "" }):
		return Bad
	case f.Node != nil:
		return f.after().Outcome
	}
	return Good
}

// Advised reports whether ckpt verify answers with ckpt fix, be it for want of something better.
func (s *Start) Advised() bool {
	return slices.ContainsFunc(s.Tell().Rows, func(r page.Row) bool { return strings.Contains(r.Text, "sudo ckpt fix") })
}

// RestartHarms reports whether a kubelet runs that would not come back with the new files, or
// would take something from pods. As long as it runs, nothing is lost.
func (f *Fix) RestartHarms() bool {
	return f.Node.Node.Kubelet.Running && !f.Node.Planned && f.after().Outcome == Bad
}

// after answers for the node with the new files.
func (f *Fix) after() Told {
	s, n := *f.Node, *f.Node.Node
	n.Question, s.Answer, s.Plan = f.Node.Plan.Question, f.Node.Plan.After, nil
	s.Node = &n
	n.Kubelet.Running = n.Kubelet.Running || f.Start
	t := s.Tell()
	if f.Node.Plan.Lossy() && !t.Stops && t.Outcome != Unknown { // what it costs was said, and accepted
		return Told{Release: t.Release, Sentence: " will start."}
	}
	return t
}

func answerOn(p *page.Page, t Told, rows []page.Row) {
	p.Answer(t.style(), "kubelet "+t.Release+t.Sentence, rows...)
}

// WritePlan shows what would be done, before a person is asked.
func WritePlan(w io.Writer, f Fix, o Options) error {
	p := page.New(o.Width, o.Color)
	var t Told
	var rows []page.Row
	if f.Node != nil {
		t = f.Node.Tell()
		rows = t.Rows
		if f.Refused {
			f.Files = nil
		} else if len(f.Files) > 0 { // the other rows say how, which is said here
			rows = slices.DeleteFunc(slices.Clone(rows), func(r page.Row) bool { return r.Label != "cause" })
		}
	}
	add := func(label, text string) { rows = append(rows, page.Row{Label: label, Text: text}) }
	if f.Stop {
		add("stop", "kubelet.service")
	}
	for _, c := range f.Files {
		switch {
		case c.Left != "":
			p.Answer(page.Bad, c.File+" is "+c.Left+".", page.Row{Label: "next", Text: "on its node: sudo ckpt fix"})
		case f.Undo && c.New == nil:
			add("change", c.File+": delete it, since it was missing before the last fix")
		case f.Undo:
			add("change", c.File+": put back the version from before the last fix")
		case c.Steps == nil:
			p.Answer(page.Good, c.File+": nothing to fix.")
		case f.Node == nil:
			p.Answer(page.Good, c.File+" can be fixed.", page.Row{Label: "change", Text: c.What()}, page.Row{Label: "basis", Text: c.Basis()})
		default:
			add("change", c.File+": "+f.Node.named(c.What()))
			add("basis", f.Node.named(c.Basis()))
			if c.Lossy() {
				for _, text := range f.Node.cost(&c.Change) {
					add("cost", text)
				}
				continue
			}
			for _, h := range c.Loses {
				if had := had(h); had != "" {
					add("note", f.Node.pods([]preflight.Holder{h})+" had "+had)
				}
			}
		}
	}
	if f.Undo && f.Files == nil {
		p.Answer(page.Plain, "There is nothing to undo.")
	}
	switch {
	case f.Start:
		add("start", "kubelet.service")
	case f.Stop:
		add("next", "install kubelet "+t.Release+" and start it")
	}
	if f.Node != nil {
		answerOn(p, t, rows)
	} else {
		p.Rows(rows...)
	}
	_, err := p.WriteTo(w)
	return err
}

// had says what a pod had to itself.
func had(h preflight.Holder) string {
	var all []string
	if own := cpus(h.CPUs); !own.IsEmpty() {
		all = append(all, one(own.Size(), "CPU ", "CPUs ")+own.String())
	}
	for _, kind := range sortedKeys(h.Memory) {
		all = append(all, page.Size(h.Memory[kind])+" of "+kind)
	}
	return page.And(all...)
}

// named gives pods their names.
func (s *Start) named(text string) string {
	var pairs []string
	for uid, pod := range s.Node.Pods {
		pairs = append(pairs, uid, pod.String())
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// WriteFixed says what was done.
func WriteFixed(w io.Writer, f Fix, o Options) error {
	if !f.Written {
		return nil
	}
	p := page.New(o.Width, o.Color)
	var rows []page.Row
	if f.Down && f.Node != nil && !f.Node.Planned && f.after().Outcome == Good {
		rows = append(rows, page.Row{Label: "next", Text: "sudo systemctl start kubelet"})
	}
	for _, c := range f.Files {
		if c.Backup != "" {
			rows = append(rows, page.Row{Label: "kept", Text: c.Backup})
		}
	}
	if f.Node == nil {
		p.Answer(page.Good, "Done.", rows...)
	} else {
		t := f.after()
		answerOn(p, t, append(t.Rows, rows...))
	}
	_, err := p.WriteTo(w)
	return err
}

// WriteFixJSON writes the same as one object.
func WriteFixJSON(w io.Writer, f Fix, _ Options) error {
	type file struct {
		remedy.Change
		Out    string `json:"out,omitempty"`
		Backup string `json:"backup,omitempty"`
		Left   string `json:"left,omitempty"`
	}
	out := struct {
		SchemaVersion int               `json:"schemaVersion"`
		Release       string            `json:"release,omitempty"`
		DryRun        bool              `json:"dryRun"`
		Written       bool              `json:"written"`
		Files         []file            `json:"files"`
		Before        *preflight.Answer `json:"before,omitempty"`
		After         *preflight.Answer `json:"after,omitempty"`
	}{SchemaVersion: schemaVersion, DryRun: f.DryRun, Written: f.Written, Files: []file{}}
	if f.Node != nil {
		plan := f.Node.Plan
		out.Release, out.Before, out.After = plan.Release, &plan.Before, &plan.After
	}
	for _, c := range f.Files {
		j := file{Change: c.Change, Backup: c.Backup, Left: c.Left}
		if f.Written {
			j.Out = c.Path
		}
		out.Files = append(out.Files, j)
	}
	return writeJSON(w, out, true)
}
