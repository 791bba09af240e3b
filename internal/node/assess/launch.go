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

// withoutDeletedFiles returns the node as its kubelet will find it, without the files that are deleted first.
func withoutDeletedFiles(snap *node.Snapshot) *node.Snapshot {
	if len(snap.Deleted) == 0 || snap.Discarded != nil {
		return snap
	}
	then := *snap
	then.Files, then.Discarded, then.Gaps = maps.Clone(snap.Files), startup.Files{}, slices.Clone(snap.Gaps)
	for _, d := range snap.Deleted {
		switch {
		case d.When == node.Always, d.When == node.OnPolicyChange && refusalCode(snap, d.Name) == finding.PolicyChanged.Code:
			then.Discarded[d.Name] = nil
			if blob, exists := snap.Files[d.Name]; exists {
				then.Discarded[d.Name] = append([]byte{}, blob...)
			}
			delete(then.Files, d.Name)
		// Such scripts exist to delete a file that no longer fits.
		case d.When == node.Maybe && !snap.IsBroken(d.Name) && refusalCode(snap, d.Name) != "":
			why := fmt.Errorf("it would refuse %s (%s), but %s may delete that first", d.Name, refusalCode(snap, d.Name), deletedBy(d))
			then.Gaps.Add(gap.StateFile, d.Name, why)
			delete(then.Files, d.Name)
		}
	}
	return &then
}

// refusalCode is the code of the first finding for which the kubelet refuses a file; "": it does not.
func refusalCode(snap *node.Snapshot, file string) string {
	q := snap.Input
	q.Releases = releasesToSimulate(snap)
	starts, _ := startup.Start(q) // evaluate reports the error
	for _, start := range slices.Backward(starts) {
		for _, p := range problem.Find(q, start) {
			if p.Stops && p.File == file {
				return p.Code
			}
		}
	}
	return ""
}

// deletedBy names what deletes a state file, such as "ExecStartPre in FILE".
func deletedBy(d node.Deletion) string {
	if d.File == "" {
		return d.By
	}
	return d.By + " in " + d.File
}

// deletionOf returns what deletes a file, preferring what certainly does.
func (s *Scenario) deletionOf(file string) (found node.Deletion) {
	for _, d := range s.Node.Deleted {
		if d.Name == file && found.When != node.Always {
			found = d
		}
	}
	return found
}

// addLaunchProblems returns found with the problems of the kubelet's service added: a masked unit, and state files
// that are deleted before the start.
func (s *Scenario) addLaunchProblems(found []problem.Problem) []problem.Problem {
	if n := s.Node; n.Mask != "" {
		masked := finding.ServiceMasked
		found = append(found, problem.Problem{Code: masked.Code, Path: n.Mask, Stops: true, Finding: masked.At(n.Mask, n.Service)})
	}
	for _, f := range startup.StateFiles {
		found = s.addDeletion(found, f.Name)
	}
	return found
}

// addDeletion adds a problem if the node deletes a file before the kubelet starts. That takes the
// place of the problem that the file is missing.
func (s *Scenario) addDeletion(found []problem.Problem, file string) []problem.Problem {
	deletion := s.deletionOf(file)
	_, certain := s.Node.Discarded[file]
	if !certain && deletion.When != node.Maybe {
		return found
	}
	p := problem.Problem{Code: finding.FileDeleted.Code, Path: file, File: file}
	verb := "may delete"
	if certain {
		verb = "deletes"
		p.Pods, _ = s.filesBeforeDeletion().Holders(file)
		if i := slices.IndexFunc(found, func(o problem.Problem) bool { return o.Code == finding.FileMissing.Code && o.File == file }); i >= 0 {
			p.Pods = found[i].Pods
			found = slices.Delete(found, i, i+1)
		}
	}
	p.Finding = finding.FileDeleted.At(file, deletedBy(deletion), verb, file)
	mayHidePods := certain && s.filesBeforeDeletion().IsBroken(file) && !s.Node.Running.HasRunningPods() && s.mayAssignIn(file)
	hurtsPods := len(p.Pods) > 0 || mayHidePods
	p.Warning = !hurtsPods || s.Node.Running.Idle()
	canHurtLater := s.mayAssignIn(file) && deletion.When != node.OnPolicyChange
	if !p.Warning || canHurtLater {
		found = append(found, p)
	}
	return found
}

// possibleDeletion returns a gap if a script may delete a file in which pods have entries.
func (s *Scenario) possibleDeletion() *gap.Gap {
	for _, d := range s.Node.Deleted {
		held, _ := s.Node.Holders(d.Name)
		askedAbout := s.File == "" || s.File == d.Name
		if d.When == node.Maybe && len(held) > 0 && askedAbout {
			return &gap.Gap{Part: gap.Pods, Path: d.File, Err: fmt.Errorf("%s may delete %s", deletedBy(d), d.Name),
				Next: "check when that command deletes the file"}
		}
	}
	return nil
}

// filesBeforeDeletion is the input of a start with only the files that the node will delete.
func (s *Scenario) filesBeforeDeletion() *startup.Input {
	q := s.startInput()
	q.Files = maps.Clone(q.Discarded)
	maps.DeleteFunc(q.Files, func(_ string, blob []byte) bool { return blob == nil })
	return &q
}

// mayAssignIn reports whether this kubelet may record assignments in a file.
func (s *Scenario) mayAssignIn(file string) bool {
	_, hasPolicy := pinningPolicies[file]
	return s.Node.FilesOnlyGap() != nil || !hasPolicy || s.isStatic(file)
}

// describeDeleted returns the text and actions for a state file that the node deletes at each start: remove the
// deleting command, or avoid the policy change that triggers it.
func (s *Scenario) describeDeleted(p problem.Problem) Problem {
	deletion := s.deletionOf(p.File)
	d := Problem{headline: s.lossClause(p.File, p.Pods), cause: p.Finding.Message}
	if st, _ := s.filesBeforeDeletion().Content(p.File).(*kubelet.CPUState); st != nil && deletion.When == node.OnPolicyChange {
		d.cause += ", because the CPU policy has changed"
		d.Actions = []Action{s.setAction("cpuManagerPolicy", st.PolicyName)}
		if s.Planned {
			d.Actions = []Action{s.drainAction()}
		}
		return d
	}
	text := fmt.Sprintf("in %s remove the command that deletes %s", deletion.File, p.File)
	if s.Node.Service != "" {
		text += ", and run sudo systemctl daemon-reload"
	}
	d.Actions = []Action{{Kind: Manual, File: deletion.File, Text: text}}
	if s.Node.Discarded[p.File] == nil || s.filesBeforeDeletion().IsBroken(p.File) {
		d.Actions = append(d.Actions, s.fixAction(p))
	}
	return d
}

// describeMasked returns the text for a masked kubelet service, with the systemctl command that unmasks it.
func (s *Scenario) describeMasked() Problem {
	unmask := "sudo systemctl unmask "
	if strings.HasPrefix(s.Node.Mask, "/run/") {
		unmask += "--runtime "
	}
	kind := StartService
	if s.Node.Kubelet.Running { // this comes first then: ckpt fix does not stop what it cannot start
		kind = Manual
	}
	return Problem{headline: s.Node.Service + " is masked", Actions: []Action{{Kind: kind, Text: unmask + termtext.ShellWord(s.Node.Service)}}}
}

// launchNotes say what is assumed about the kubelet's command line.
func launchNotes(snap *node.Snapshot) []string {
	switch {
	case snap.FilesOnlyGap() != nil:
	case snap.Origin == node.FromProcess:
		return []string{"the flags are those of the running kubelet: no service that starts it was found"}
	case len(snap.Omitted) > 0:
		return []string{"not checked against settings in " + strings.Join(snap.Omitted, " or ") + ", which was not found"}
	}
	return nil
}

// placeOf is where a field is set, or belongs. A kubelet without configuration files takes a flag.
func (s *Scenario) placeOf(field string) config.Place {
	place := s.Node.Source.Place(field)
	if place == (config.Place{}) && s.Node.Origin != node.Presumed && s.Node.Source.Dir == nil {
		place.Flag = config.FlagFor(field)
	}
	return place
}

// persistentLocation returns where an operator changes a setting so that the node does not undo it, and the
// same as a path if that is a file on the node.
func (s *Scenario) persistentLocation(place config.Place) (where, file string) {
	n := s.Node
	file = place.File
	switch {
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
