package report

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// writeForecast writes the answer that a node would get after the plan of a dry run. It writes nothing without a node
// or changes, or if the fix was refused or failed.
func (f *Fix) writeForecast(w io.Writer, o Options) error {
	node := f.Assessment
	if node == nil || len(f.Files) == 0 || f.Refused || f.Err != nil {
		return nil
	}
	p := o.newPage()
	after := decidingGroupOf(node.After)
	after.subject = "After this fix, " + after.subject
	var rows []page.Row // if problems remain, only the sentence is printed, since the plan has listed their impact
	if node.After.FoundNothingWrong() {
		rows = after.Rows
	}
	writeGroup(p, after, rows)
	return writePage(w, p)
}

// WriteFixed writes how a fix ended, and names the backups. It writes nothing if the fix neither changed a file nor
// brought the kubelet up. For a dry run, it writes the answer that the node would get.
func WriteFixed(w io.Writer, f Fix, o Options) error {
	if f.DryRun {
		return f.writeForecast(w, o)
	}
	cameUp := f.Active && f.Err == nil
	if !f.Written && !cameUp {
		return nil
	}
	p := o.newPage()
	node := f.Assessment
	kubeletRows, backups := f.kubeletStatusRows(), f.backupRows()
	done := "Done: " + f.whatWasDone() + "."
	nodeHasNoFault := node == nil || node.After.FoundNothingWrong()
	switch {
	case f.Err != nil:
		p.Answer(page.Bad, "The change was written, but the kubelet is not running.", append(kubeletRows, backups...)...)
	case f.Obstacle != "" && nodeHasNoFault: // only the obstacle keeps the kubelet from starting
		p.Answer(page.Plain, done, backups...)
		f.writeBlocked(p, kubeletRows)
	case node == nil, !f.Written: // the fix was for single files or only started the kubelet, so no node has a new answer
		p.Answer(page.Good, done, append(backups, kubeletRows...)...)
	default: // the answer for the repaired node follows
		p.Answer(page.Plain, done, backups...)
		f.writeRepairedNode(p, node, kubeletRows)
	}
	return writePage(w, p)
}

// writeRepairedNode writes the answer for a node whose files were written. It leaves out the causes that the plan has named.
func (f *Fix) writeRepairedNode(p *page.Page, node *assess.Fix, kubeletRows []page.Row) {
	after, answer := decidingGroupOf(node.After), node.After.Main
	if node.After.DoubtsOnlyPendingPods() && f.Obstacle == "" {
		starts := " should start."
		if f.Running {
			starts = " has started."
		}
		p.Answer(page.Good, "The files are repaired, and "+after.subject+starts, kubeletRows...)
		return
	}
	if f.Active && node.After.Outcome == assess.Bad {
		after.Rows = toldOf(answer.OnceStarted()).Rows
	}
	if f.Running { // the kubelet has started, so the sentence must not say that it will
		after.Sentence = answer.SentenceAfterStart
	}
	inPlan := node.Before.Main.Causes
	if answer.Outcome == assess.Unknown {
		inPlan = append(slices.Clip(inPlan), answer.Gap.Err.Error())
		if answer.Start.Starts {
			after.subject = "The files are repaired, and " + after.subject
		}
	}
	rows := slices.DeleteFunc(slices.Clone(after.Rows), func(r page.Row) bool { return slices.Contains(inPlan, r.Text) })
	writeGroup(p, after, append(rows, kubeletRows...))
}

// kubeletStatusRows says how the kubelet is doing if the fix has started it. Otherwise it gives the advice to start the
// kubelet by hand, if there is any.
func (f *Fix) kubeletStatusRows() (rows output.Rows) {
	switch {
	case f.Running:
		rows.Add("now", "the kubelet is running")
	case f.Active:
		rows.Add("now", "the kubelet's service is active, but its sockets were not found")
	}
	return rows
}

// backupRows returns a row for each backup that the fix or undo has made.
func (f *Fix) backupRows() (rows output.Rows) {
	for _, c := range f.Files {
		switch {
		case c.Backup == "":
			continue
		case f.undoesMigration():
			rows.Add("backup", "the migrated version was saved as "+c.Backup)
		case f.Undo: // the path alone could be taken for the backup that was put back
			rows.Add("backup", "the repaired version was saved as "+c.Backup)
		default:
			rows.Add("backup", c.Backup)
		}
	}
	return rows
}

func (f *Fix) whatWasDone() string {
	var written, deleted, done []string
	for _, c := range f.Files {
		switch {
		case !f.Written: // the files are only planned
		case f.Undo && c.New == nil: // the last fix had created the file
			deleted = append(deleted, c.File)
		case f.Undo || c.Steps != nil: // a file without steps needed no fix
			written = append(written, c.File)
		}
	}
	switch {
	case written != nil && f.Undo:
		done = append(done, "restored "+page.And(written...))
	case len(written) > 2 && f.Assessment != nil: // the plan has listed them
		done = append(done, "wrote "+page.Count(len(written), "file", "files"))
	case written != nil:
		done = append(done, "wrote "+page.And(written...))
	}
	if deleted != nil {
		done = append(done, "deleted "+page.And(deleted...))
	}
	switch {
	case f.Active && f.Stop: // Active says that the service was started
		done = append(done, "restarted the kubelet")
	case f.Active:
		done = append(done, "started the kubelet")
	case f.Stop:
		done = append(done, "stopped the kubelet")
	}
	return cmp.Or(strings.Join(done, ", and "), "no file was changed")
}

// WriteFixJSON writes the plan and the result of a fix as one JSON object.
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
		Impact        []string          `json:"impact,omitempty"`
		Before        *startup.Result   `json:"before,omitempty"`
		After         *startup.Result   `json:"after,omitempty"`
	}{SchemaVersion: schemaVersion, DryRun: f.DryRun, Written: f.Written, Running: f.Running, Unlogged: f.Unlogged, Files: []file{}, Impact: f.Impact}
	if f.Err != nil {
		out.Error = f.Err.Error()
	} else {
		out.Error = f.Obstacle // what keeps the kubelet's service from starting, if anything does
	}
	if node := f.Assessment; node != nil {
		out.Impact = slices.Concat(out.Impact, node.Pitfalls())
	}
	// The simulated starts before and after the fix are given only if the node's release is known.
	if node := f.Assessment; node != nil && !node.Before.AnyRelease {
		out.Release, out.Before, out.After = node.Before.Main.Release, &node.Before.Main.Start, &node.After.Main.Start
	}
	for _, c := range f.Files {
		j := file{Change: remedy.WithAccounts(c.Change), Backup: c.Backup, Left: c.Left}
		if f.Written {
			j.Out = c.Path
		}
		out.Files = append(out.Files, j)
	}
	return output.WriteJSON(w, out)
}
