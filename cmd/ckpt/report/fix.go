package report

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Fix is what is to be done to the files of a node, or to files alone, and what was.
type Fix struct {
	// Assessment is the plan for a node; nil: the files alone are known. Node, with its Plan, is
	// another way to give it.
	Assessment *assess.Fix
	Node       *Start
	Files      []Fixed
	// Stop and Start: the kubelet's unit is stopped before and started after.
	Stop, Start bool
	Down        bool // somebody else has stopped the unit, so it stays stopped
	Undo        bool // the files become what they were before the last fix
	DryRun      bool
	Refused     bool // it would cost pods something, verify says something else, or a person said no
	Written     bool

	// Services are the kubelet's unit and those that stop with it; none: kubelet.service.
	// StartCommand starts them.
	Services     []string
	StartCommand string
	// Obstacle keeps the unit from starting, and Remedy is the command against it.
	Obstacle, Remedy string
	Resume           bool // an earlier fix did not get the kubelet running
	// Active: the unit was started and stayed up. Running: its kubelet was seen to load the files.
	Active, Running bool
	Err             error // why the fix did not get to its end
	// Unlogged are backups that Undo cannot vouch for, by the path of their file.
	Unlogged map[string]string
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
	case f.Err != nil, f.Obstacle != "" && !f.Undo, f.DryRun && f.Start, len(f.Unlogged) > 0:
		return Bad
	case f.Refused, f.DryRun && slices.ContainsFunc(f.Files, func(f Fixed) bool { return f.Path != "" }), slices.ContainsFunc(f.Files, func(f Fixed) bool { return f.Left != "" }):
		return Bad
	case f.assessment() != nil:
		return Outcome(f.Assessment.After.Outcome)
	}
	return Good
}

// headline is the answer that decides a result.
func headline(r *assess.Result) joint {
	a := AnswerOf(r)
	return a.deciding(a.joined())
}

func answerOn(p *page.Page, j joint, rows []page.Row) {
	p.Answer(j.style(), j.subject+j.Sentence, rows...)
}

// WritePlan shows what would be done, before a person is asked.
func WritePlan(w io.Writer, f Fix, o Options) error {
	p := page.New(o.Width, o.Color)
	var t joint
	var rows []page.Row
	node := f.assessment()
	if node != nil {
		if f.Refused || len(f.Files) == 0 && !f.Start {
			if f.Obstacle != "" && node.Before.Outcome == assess.Good {
				f.blocked(p, nil)
			} else if err := WriteNode(w, Text, AnswerOf(node.Before), o); err != nil {
				return err
			} else {
				p.Rows(append(f.next(), labelled("note", node.WithoutCPUs()...)...)...)
			}
			_, err := p.WriteTo(w)
			return err
		}
		t = headline(node.Before)
		rows = labelled("cause", node.Before.Main.Causes...) // the other rows say how, which is said here
	}
	add := func(label, text string) { rows = append(rows, page.Row{Label: label, Text: text}) }
	services := cmp.Or(strings.Join(f.Services, ", "), "kubelet.service")
	if f.Resume {
		add("note", "an earlier ckpt fix did not get the kubelet running")
	} else if f.Start && len(f.Files) == 0 {
		add("note", "its last start failed")
	}
	if f.Stop {
		add("stop", services)
	}
	for _, c := range f.Files {
		switch {
		case c.Left != "":
			p.Answer(page.Bad, c.File+" is "+c.Left+".", page.Row{Label: "next", Text: "on its node: sudo ckpt fix" + o.kubeletFlag()})
		case f.Undo && c.New == nil:
			add("change", c.File+": delete it, since it was missing before the last fix")
		case f.Undo:
			add("change", c.File+": put back the version from before the last fix")
		case c.Steps == nil:
			p.Answer(page.Good, c.File+": nothing to fix.")
		case node == nil:
			p.Answer(page.Good, c.File+" can be fixed.", page.Row{Label: "change", Text: c.What()}, page.Row{Label: "basis", Text: c.Basis()})
		default:
			add("change", c.File+": "+node.Before.Named(c.What()))
			add("basis", node.Before.Named(c.Basis()))
			if c.Lossy() {
				for _, text := range node.Costs(&c.Change) {
					add("cost", text)
				}
				continue
			}
			for _, h := range c.Loses {
				if had := had(h); had != "" {
					add("note", node.Before.Named(h.Pod)+" had "+had)
				}
			}
		}
	}
	if f.Undo && len(f.Files) > 0 {
		add("note", "whatever that fix repaired comes back, so the kubelet may not start")
	}
	if node != nil {
		losses, prevention := node.Readmission()
		for _, text := range append(node.Unsolved(), losses...) {
			rows = slices.DeleteFunc(rows, func(r page.Row) bool { return r.Text == text }) // it is no cause of this plan
			add("cost", text)
		}
		if text := node.Before.Main.BeforeLoss(); text != "" && node.Plan.Lossy() {
			add("note", text)
		}
		for _, text := range prevention {
			add("note", "to prevent that, first "+text)
		}
		if after := node.After.Main; f.Start && after.Outcome == assess.Unknown {
			add("note", "what a start does to running pods is unknown: "+after.Gap.Err.Error())
		}
	}
	for _, path := range sortedKeys(f.Unlogged) {
		p.Answer(page.Bad, "Nothing was undone: "+path+" has a backup that ckpt-fix.log does not list.",
			page.Row{Label: "note", Text: "the file may have changed since; compare them with ckpt diff"},
			page.Row{Label: "next", Text: "with the kubelet stopped: sudo cp -p " + termtext.ShellWord(f.Unlogged[path]) + " " + termtext.ShellWord(path)})
	}
	if f.Undo && f.Files == nil && len(f.Unlogged) == 0 {
		p.Answer(page.Plain, "There is nothing to undo.")
	}
	switch {
	case f.Start:
		add("start", services)
	case f.Stop:
		add("next", "install kubelet "+t.Release+" and start it")
	}
	if node != nil {
		answerOn(p, t, rows)
	} else {
		p.Rows(rows...)
	}
	_, err := p.WriteTo(w)
	return err
}

// had says what a pod had to itself.
func had(h startup.Holder) string {
	var all []string
	if own, _ := kubelet.ParseCPUs(h.CPUs); len(own) > 0 {
		all = append(all, words.Plural(len(own), "CPU ", "CPUs ")+cpuList(own))
	}
	for _, kind := range sortedKeys(h.Memory) {
		all = append(all, page.Size(h.Memory[kind])+" of "+kind)
	}
	return page.And(all...)
}

func (f *Fix) startCommand() string { return cmp.Or(f.StartCommand, "sudo systemctl start kubelet") }

// next says how to start a kubelet that stays stopped, if that is safe.
func (f *Fix) next() []page.Row {
	if node := f.assessment(); f.Down && f.Obstacle == "" && node != nil && !node.Planned && node.After.Outcome == assess.Good {
		return labelled("next", f.startCommand())
	} else if f.Written && f.Obstacle != "" && node != nil && node.After.Outcome != assess.Good { // which names the obstacle
		return labelled("next", "once ckpt verify agrees: "+f.startCommand())
	}
	return nil
}

// blocked answers for a unit that cannot be started.
func (f *Fix) blocked(p *page.Page, rows []page.Row) {
	p.Answer(page.Bad, "The kubelet was not started: "+f.Obstacle+".", slices.Concat(labelled("fix", f.Remedy), labelled("then", f.startCommand()), rows)...)
}

// WriteFixed says what was done.
func WriteFixed(w io.Writer, f Fix, o Options) error {
	if !f.Written && (!f.Active || f.Err != nil) {
		return nil
	}
	p := page.New(o.Width, o.Color)
	node, rows := f.assessment(), f.next()
	if f.Running {
		rows = labelled("now", "the kubelet is running")
	} else if f.Active {
		rows = labelled("now", "its service is active; the kubelet's own sockets were not found")
	}
	for _, c := range f.Files {
		if c.Backup != "" {
			rows = append(rows, page.Row{Label: "kept", Text: c.Backup})
		}
	}
	switch {
	case f.Err != nil:
		p.Answer(page.Bad, "The change was written, but the kubelet is not up.", rows...)
	case f.Obstacle != "" && (node == nil || node.After.Outcome == assess.Good):
		f.blocked(p, rows)
	case node == nil, !f.Written:
		p.Answer(page.Good, "Done.", rows...)
	default:
		t := headline(node.After)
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
		Running       bool              `json:"running,omitempty"`
		Error         string            `json:"error,omitempty"`
		Unlogged      map[string]string `json:"unloggedBackups,omitempty"`
		Files         []file            `json:"files"`
		Before        *startup.Result   `json:"before,omitempty"`
		After         *startup.Result   `json:"after,omitempty"`
	}{SchemaVersion: schemaVersion, DryRun: f.DryRun, Written: f.Written, Running: f.Running, Error: f.Obstacle, Unlogged: f.Unlogged, Files: []file{}}
	if f.Err != nil {
		out.Error = f.Err.Error()
	}
	if node := f.assessment(); node != nil && !node.Before.AnyRelease {
		out.Release, out.Before, out.After = node.Before.Main.Release, &node.Before.Main.Start, &node.After.Main.Start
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
