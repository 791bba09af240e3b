package assess

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// atStart returns the node as its kubelet will find it, without the files that are deleted first.
func atStart(snap *node.Snapshot) *node.Snapshot {
	if len(snap.Deleted) == 0 || snap.Discarded != nil {
		return snap
	}
	then := *snap
	then.Files, then.Discarded, then.Gaps = maps.Clone(snap.Files), startup.Files{}, slices.Clone(snap.Gaps)
	for _, d := range snap.Deleted {
		switch {
		case d.When == node.Always, d.When == node.OnPolicyChange && refusal(snap, d.Name) == finding.PolicyChanged.Code:
			then.Discarded[d.Name] = nil
			if blob, exists := snap.Files[d.Name]; exists {
				then.Discarded[d.Name] = append([]byte{}, blob...)
			}
			delete(then.Files, d.Name)
		// Such scripts exist to delete a file that no longer fits.
		case d.When == node.Maybe && !snap.Broken(d.Name) && refusal(snap, d.Name) != "":
			then.Gaps.Add(gap.StateFile, d.Name, fmt.Errorf("it would refuse %s (%s), but %s may delete that first", d.Name, refusal(snap, d.Name), deleter(d)))
			delete(then.Files, d.Name)
		}
	}
	return &then
}

// refusal is the code of the first finding for which the kubelet refuses a file; "": it does not.
func refusal(snap *node.Snapshot, file string) string {
	q := snap.Input
	q.Releases = releases(snap)
	starts, _ := startup.Start(q) // evaluate reports the error
	for _, start := range slices.Backward(starts) {
		for _, p := range problem.Problems(q, start) {
			if p.Stops && p.File == file {
				return p.Code
			}
		}
	}
	return ""
}

func deleter(d node.Deletion) string {
	if d.File == "" {
		return d.By
	}
	return d.By + " in " + d.File
}

// deletion returns what deletes a file, preferring what certainly does.
func (s *Scenario) deletion(file string) (found node.Deletion) {
	for _, d := range s.Node.Deleted {
		if d.Name == file && found.When != node.Always {
			found = d
		}
	}
	return found
}

// withLaunch adds the problems of how the node launches its kubelet. A deletion takes the place
// of all that follows from the missing file.
func (s *Scenario) withLaunch(found []problem.Problem) []problem.Problem {
	n := s.Node
	if n.Mask != "" {
		found = append(found, problem.Problem{Code: finding.ServiceMasked.Code, Path: n.Mask, Stops: true, Finding: finding.ServiceMasked.At(n.Mask, n.Service)})
	}
	for _, f := range startup.StateFiles {
		d := s.deletion(f.Name)
		_, certain := n.Discarded[f.Name]
		if !certain && d.When != node.Maybe {
			continue
		}
		p := problem.Problem{Code: finding.FileDeleted.Code, Path: f.Name, File: f.Name, Finding: finding.FileDeleted.At(f.Name, deleter(d), "may delete", f.Name)}
		if certain {
			p.Finding = finding.FileDeleted.At(f.Name, deleter(d), "deletes", f.Name)
			p.Pods, _ = s.onDisk().Holders(f.Name)
			if i := slices.IndexFunc(found, func(o problem.Problem) bool { return o.Code == finding.FileMissing.Code && o.File == f.Name }); i >= 0 {
				p.Pods = found[i].Pods
				found = slices.Delete(found, i, i+1)
			}
		}
		unseen := certain && s.onDisk().Broken(f.Name) && !n.Running.HasRunningPods() && s.assigns(f.Name)
		if p.Warning = len(p.Pods) == 0 && !unseen || n.Running.Idle(); !p.Warning || s.assigns(f.Name) && d.When != node.OnPolicyChange {
			found = append(found, p)
		}
	}
	return found
}

// possibleDeletion returns a gap if a script may delete a file in which pods have entries.
func (s *Scenario) possibleDeletion() *gap.Gap {
	for _, d := range s.Node.Deleted {
		if held, _ := s.Node.Holders(d.Name); d.When == node.Maybe && len(held) > 0 && (s.File == "" || s.File == d.Name) {
			return &gap.Gap{Part: gap.Pods, Path: d.File, Err: fmt.Errorf("%s may delete %s", deleter(d), d.Name), Next: "check when that command deletes the file"}
		}
	}
	return nil
}

// onDisk is a question about the files that will be deleted.
func (s *Scenario) onDisk() *startup.Input {
	q := s.question()
	q.Files = maps.Clone(q.Discarded)
	maps.DeleteFunc(q.Files, func(_ string, blob []byte) bool { return blob == nil })
	return &q
}

// assigns reports whether this kubelet may record assignments in a file.
func (s *Scenario) assigns(file string) bool {
	_, hasPolicy := pinningPolicies[file]
	return s.Node.FilesOnly() != nil || !hasPolicy || s.pins(file)
}

func (s *Scenario) deleted(p problem.Problem) Problem {
	d := s.deletion(p.File)
	t := Problem{what: s.losing(p.File, p.Pods), cause: p.Finding.Message}
	if st, _ := s.onDisk().Content(p.File).(*kubelet.CPUState); st != nil && d.When == node.OnPolicyChange {
		t.cause += ", because the CPU policy has changed"
		if t.Actions = []Action{s.set("cpuManagerPolicy", st.PolicyName)}; s.Planned {
			t.Actions = []Action{s.drain()}
		}
		return t
	}
	t.Actions = []Action{{Kind: Manual, File: d.File, Text: fmt.Sprintf("in %s remove the command that deletes %s", d.File, p.File)}}
	if s.Node.Service != "" {
		t.Actions[0].Text += ", and run sudo systemctl daemon-reload"
	}
	if s.Node.Discarded[p.File] == nil || s.onDisk().Broken(p.File) {
		t.Actions = append(t.Actions, s.runFix(p))
	}
	return t
}

func (s *Scenario) masked() Problem {
	unmask := "sudo systemctl unmask "
	if strings.HasPrefix(s.Node.Mask, "/run/") {
		unmask += "--runtime "
	}
	kind := StartService
	if s.Node.Kubelet.Running { // this comes first then: ckpt fix does not stop what it cannot start
		kind = Manual
	}
	return Problem{what: s.Node.Service + " is masked", Actions: []Action{{Kind: kind, Text: unmask + termtext.ShellWord(s.Node.Service)}}}
}

// launchNotes say what is assumed about the kubelet's command line.
func launchNotes(snap *node.Snapshot) []string {
	switch {
	case snap.FilesOnly() != nil:
	case snap.Origin == node.FromProcess:
		return []string{"the flags are those of the running kubelet: no service that starts it was found"}
	case len(snap.Omitted) > 0:
		return []string{"not checked against settings in " + strings.Join(snap.Omitted, " or ") + ", which was not found"}
	}
	return nil
}

// place is where a field is set, or belongs. A kubelet without configuration files takes a flag.
func (s *Scenario) place(field string) config.Place {
	place := s.Node.Source.Place(field)
	if place == (config.Place{}) && s.Node.Origin != node.Presumed && s.Node.Source.Dir == nil {
		place.Flag = config.FlagFor(field)
	}
	return place
}

// lasting returns where an operator changes a setting so that the node does not undo it, and the
// same as a path if that is a file on the node.
func (s *Scenario) lasting(place config.Place) (where, file string) {
	n := s.Node
	switch file = place.File; {
	case place.Flag != "":
		file = n.FlagFile(place.Flag)
	case n.Origin == node.Presumed:
		file = cmp.Or(file, node.ConfigFile)
	}
	switch {
	case file != "" && !n.IsGenerated(file):
		return file, file
	case n.GeneratedFrom != "":
		return n.GeneratedFrom, ""
	case place.Flag != "":
		return "the kubelet's command line", ""
	case n.Source.Dir != nil:
		return "a drop-in in " + n.Source.Dir.Name, ""
	}
	return "a configuration file that --config names", ""
}
