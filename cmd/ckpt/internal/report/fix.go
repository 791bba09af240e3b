package report

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/kubelet/diagnosis"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// Fix describes a run of ckpt fix, for a node or for single files: its plan, and how much of that was carried out.
type Fix struct {
	// Assessment is the plan for a node. It is nil for a fix of single files.
	Assessment *assess.Fix
	Files      []Fixed
	// Stop and Start say whether the fix stops the kubelet's unit before it writes, and starts the unit afterwards.
	Stop, Start bool
	Undo        bool // the files are restored to their state before the last fix
	DryRun      bool
	Refused     bool // the plan would harm pods, verify advises something else, or the user declined
	Written     bool // the files were written, and not only planned

	// Services are the kubelet's unit and the units that stop with it. The default is kubelet.service.
	Services []string
	// Obstacle says what keeps the unit from starting, or is empty.
	Obstacle string
	Resume   bool // an earlier fix did not get the kubelet running
	// Active is set if the unit was started and stayed up. Running is set if its kubelet was seen to load the files.
	Active, Running bool
	Err             error // why the fix did not finish
	// Unlogged maps the path of a file to a backup that ckpt-fix.log does not list. An undo does not restore such backups.
	Unlogged map[string]string
	// MissingDirs maps the path of a file in Unlogged to its directory, if that does not exist.
	MissingDirs map[string]string
	// Impact says what may go wrong when the kubelet starts with the planned files. It need not repeat the losses in
	// Assessment, which WritePlan adds itself.
	Impact []string
}

// Fixed is one file in the plan of ckpt fix: its change and backup, or what is wrong with it if it cannot be fixed.
type Fixed struct {
	remedy.Change
	Path    string // where the new content is written
	Backup  string // the path of the backup of the old content
	Left    string // what is wrong with the file, if it cannot be fixed
	Foreign bool   // the file is not a state file of the kubelet
}

// decidingGroupOf returns the answer that decides the outcome of r, together with all releases that get the same
// answer.
func decidingGroupOf(r *assess.Result) releaseGroup {
	a := AnswerOf(r)
	return a.decidingGroup(a.groupReleases())
}

// writeGroup writes the sentence of an answer, such as "kubelet 1.37 will start.", with the given rows below it instead
// of the answer's own.
func writeGroup(p *page.Page, group releaseGroup, rows []page.Row) {
	p.Answer(group.outcomeStyle(), group.subject+group.Sentence, rows...)
}

// WritePlan writes the node's answer and the steps of the fix: what is stopped, changed, lost and started. For a node
// whose fix is refused or has nothing to do, it writes what verify would.
func WritePlan(w io.Writer, f Fix, o Options) error {
	node := f.Assessment // nil for an undo, and for a fix of single files
	nothingToDo := len(f.Files) == 0 && !f.Start
	if node != nil && (f.Refused || nothingToDo) {
		return f.writeWithoutPlan(w, node, o)
	}
	p := o.newPage()
	var rows output.Rows
	switch {
	case node != nil:
		// The first line is what verify says before the fix. The causes and the steps replace the rows that verify would add.
		answer := decidingGroupOf(node.Before)
		rows.Add("cause", node.Before.Main.Causes...)
		f.describeSteps(p, &rows, node, o)
		writeGroup(p, answer, rows)
	case f.Undo && len(f.Files) > 0:
		f.describeSteps(p, &rows, nil /* node */, o)
		p.Answer(page.Plain, "The last "+f.whatIsUndone()+" can be undone.", rows...)
	default: // single files, or nothing to undo; there is no common first line, and each file gets a sentence of its own
		f.describeSteps(p, &rows, nil /* node */, o)
		p.Rows(rows...)
	}
	return writePage(w, p)
}

// describeSteps adds a row for each step of the plan, from stopping the kubelet to starting it. What is not a step, such
// as a file that cannot be fixed, is written to p at once as a sentence of its own. node is set only for the fix of
// a node.
func (f *Fix) describeSteps(p *page.Page, rows *output.Rows, node *assess.Fix, o Options) {
	rows.Add("note", f.earlierFailure(node))
	services := cmp.Or(strings.Join(f.Services, ", "), "kubelet.service")
	if f.Stop {
		rows.Add("stop", services)
	}
	f.describeFiles(p, rows, node, o)
	f.addImpact(rows, node)
	if node != nil {
		rows.Add("note", assess.NotesOnResealed(node.Before.Snapshot, node.Plan.Changes)...)
		rows.Add("note", node.Pitfalls()...)
	}
	f.writeUndoProblems(p)
	if f.Start {
		rows.Add("start", services)
	}
}

// earlierFailure returns a note that explains why the plan starts the kubelet, if the user could not tell otherwise.
// There are two such cases: an earlier ckpt fix left the kubelet down, or no file needs a change but the kubelet's last
// start failed. In the second case, there is no note if the node's answer already mentions that failure. The result is
// "" if no note is needed.
func (f *Fix) earlierFailure(node *assess.Fix) string {
	onlyStartsKubelet := f.Start && len(f.Files) == 0
	answerNamesOutage := node != nil && node.Before.Snapshot.Kubelet.Outage != ""
	switch {
	case f.Resume:
		return "an earlier ckpt fix did not get the kubelet running"
	case onlyStartsKubelet && !answerNamesOutage:
		return "the kubelet's last start failed"
	}
	return ""
}

// writeWithoutPlan writes the output for a node on which ckpt fix will do nothing: the answer of ckpt verify or, if
// that is good but something keeps the kubelet's service from starting, that obstacle.
func (f *Fix) writeWithoutPlan(w io.Writer, node *assess.Fix, o Options) error {
	p := o.newPage()
	if f.Obstacle != "" && node.Before.FoundNothingWrong() {
		f.writeBlocked(p, nil)
	} else {
		answer := AnswerOf(node.Before)
		answer.writeText(p)
	}
	var rows output.Rows
	f.addImpact(&rows, nil /* node */) // the answer above has already named the node's losses
	p.Rows(rows...)
	return writePage(w, p)
}

// describeFiles says what happens to each file of the fix. The changes in a node's plan or an undo become rows of that
// plan. Any other file gets a sentence of its own on p. node is nil for a fix of single files.
func (f *Fix) describeFiles(p *page.Page, rows *output.Rows, node *assess.Fix, o Options) {
	var ofNode []Fixed
	for _, c := range f.Files {
		var note output.Rows
		note.Add("note", c.Change.Note)
		switch {
		case c.Left != "":
			c.writeRefusal(p, o)
		case f.Undo && c.New == nil:
			rows.Add("change", c.File+": delete the file, because it did not exist before the last "+f.whatIsUndone())
		case f.Undo:
			rows.Add("change", c.File+": restore the version from before the last "+f.whatIsUndone())
		case c.Steps == nil && c.Change.LacksNode:
			p.Answer(page.Good, c.File+": nothing to fix (not checked against a node).", note...)
		case c.Steps == nil: // the plan has no change for this file
			p.Answer(page.Good, c.File+": nothing to fix.", note...)
		case node == nil && f.Refused:
			p.Answer(page.Bad, c.File+" is left as it is, because this repair could harm running pods.", c.stepRows()...)
		case node == nil:
			p.Answer(page.Good, c.File+" can be fixed.", append(c.stepRows(), note...)...)
		default:
			ofNode = append(ofNode, c)
		}
	}
	addChangeRows(rows, ofNode, node)
	if f.Undo && len(f.Files) > 0 && !f.undoesMigration() {
		rows.Add("note", "the problems that the last fix repaired will return, so the kubelet may not start")
	}
}

func (f *Fix) undoesMigration() bool {
	return len(f.Files) > 0 && f.Files[0].Change.UndoesMigration
}

func (f *Fix) whatIsUndone() string {
	if f.undoesMigration() {
		return "migration"
	}
	return "fix"
}

func (c *Fixed) writeRefusal(p *page.Page, o Options) {
	refusal := cmp.Or(c.Change.Refusal, &remedy.Refusal{Condition: c.Left})
	var rows output.Rows
	rows.Add("cause", refusal.Cause)
	if refusal.CutShort {
		rows.Add("cause", diagnosis.WasCutShort)
	}
	if steps := assess.ActionsAfterRefusal(refusal); len(steps) > 0 {
		rows.Add("next", steps[0].Text)
		for _, step := range steps[1:] {
			rows.Add("then", step.Text)
		}
	} else if !c.Foreign { // a fix on the node repairs only the kubelet's files
		rows.Add("next", "to repair the file, run on the node: sudo ckpt fix"+o.kubeletFlag())
	}
	rows.Add("or", refusal.Alternative)
	p.Answer(page.Bad, c.File+" is "+refusal.Condition+".", rows...)
}

// addImpact adds an "impact" row for each risk in f.Impact. For the plan of a node, it also adds each loss that running pods
// still suffer when the kubelet starts with the fixed files. Some losses come from problems that the plan does not solve. Others
// arise because a starting kubelet admits all running pods again, and may reject or move some.
//
// Notes follow that say how to avoid the node's losses, or that ckpt cannot tell whether there are any.
func (f *Fix) addImpact(rows *output.Rows, node *assess.Fix) {
	var losses, prevention []string
	if node != nil {
		losses, prevention = node.Readmission()
		losses = append(node.UnsolvedLosses(), losses...)
	}
	for _, text := range append(losses, f.Impact...) {
		// An earlier row, such as a cause, may have the same text. Remove it, so that the loss is listed only once.
		*rows = slices.DeleteFunc(*rows, func(r page.Row) bool { return r.Text == text })
		rows.Add("impact", text)
	}
	if node == nil {
		return
	}
	// This note advises correcting misspelt fields of the configuration before accepting a loss.
	if text := node.Before.Main.NoteBeforeLoss(); text != "" && node.Plan.Lossy() {
		rows.Add("note", text)
	}
	for _, text := range prevention {
		rows.Add("note", "to avoid this impact, do this before the fix: "+text)
	}
	// Gap is the missing evidence that makes the outcome unknown.
	if after := node.After.WithPrerequisitesMet().Main; after.Outcome == assess.Unknown && after.Gap.Part != gap.Admission { // listed above as an impact
		rows.Add("note", "ckpt cannot tell how the kubelet's start affects running pods: "+after.Gap.Err.Error())
	}
}

// writeUndoProblems says why an undo restores nothing: there is nothing to undo, or ckpt-fix.log does not list a
// backup. In all other cases it writes nothing.
func (f *Fix) writeUndoProblems(p *page.Page) {
	// Unlogged maps the path of a file to a backup that ckpt-fix.log does not list.
	for path, backup := range sorted.All(f.Unlogged) {
		restore := "sudo cp -p " + termtext.ShellWord(backup) + " " + termtext.ShellWord(path)
		if dir, isMissing := f.MissingDirs[path]; isMissing {
			restore = "sudo mkdir -p " + termtext.ShellWord(dir) + " && " + restore
		}
		p.Answer(page.Bad, "Nothing was undone: "+path+" has a backup that ckpt-fix.log does not list.",
			page.Row{Label: "note", Text: "the file may have changed since the backup; compare the two with ckpt diff"},
			page.Row{Label: "next", Text: "to restore the backup, stop the kubelet and run: " + restore})
	}
	if !f.Undo || f.Files != nil || len(f.Unlogged) > 0 {
		return
	}
	if f.Resume {
		p.Answer(page.Plain, "No file is left to restore, but the kubelet is not running yet.")
	} else {
		p.Answer(page.Plain, "There is nothing to undo.")
	}
}

// writeBlocked writes that an obstacle kept the kubelet from being started. The given rows follow.
func (f *Fix) writeBlocked(p *page.Page, rows []page.Row) {
	p.Answer(page.Bad, "The kubelet was not started: "+f.Obstacle+".", rows...)
}
