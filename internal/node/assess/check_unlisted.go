package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// unlistedCheck is about pods whose assignments are missing from a file, or whose file is missing.
func unlistedCheck() check {
	return check{
		findings: []finding.Row{finding.FileMissing, finding.EntryMissing},
		describe: (*Scenario).describeUnlisted,
		hides:    hidesReadmission,
	}
}

// harmToWaitingPods is what a kubelet does if a file lacks containers that have not started.
var harmToWaitingPods = map[string]string{
	startup.CPUManagerState:    "start waiting containers without their exclusive CPUs",
	startup.MemoryManagerState: "reject pods that are still starting",
}

// describeUnlisted returns the text and actions for pods whose assignments are missing from a state file, or whose
// file is missing.
func (s *Scenario) describeUnlisted(p problem.Problem) Problem {
	if p.Cause == problem.Accepted {
		restart := Action{Kind: RestartPods, Text: "once the kubelet runs, restart these pods"}
		return Problem{headline: s.lossClause(p.File, p.Pods), cause: "this was accepted with ckpt fix --allow-loss",
			Actions: []Action{restart.asAlternative()}, note: restart.Text}
	}
	d := Problem{headline: "may move pods to other CPUs"}
	have := "exclusive CPUs"
	switch p.File {
	case startup.MemoryManagerState:
		d.headline, have = "may hand out memory that is in use", "guaranteed memory"
	case startup.DRAManagerState:
		d.headline, have = "may give devices of pods to others", "resource claims"
	case startup.DeviceCheckpoint:
		d.headline, have = "may give devices that are in use to other pods", "devices"
	case startup.AllocatedPods:
		d.headline, have = "may reject pods if a resize is pending", "allocated resources"
	}
	switch harm := harmToWaitingPods[p.File]; {
	case len(p.Waiting) == 0:
	case len(p.Waiting) == len(p.Pods):
		d.headline = "may " + harm
	default:
		d.headline += " and " + harm
	}
	if s.Node.Kubelet.Running && p.Code == finding.FileMissing.Code && p.File != startup.DRAManagerState {
		d.note = "nothing is lost yet: the running kubelet writes the file again when a pod with " + have + " starts"
	}
	have = s.podsHave(p.Pods, have)
	if c := s.plannedChange(p); c != nil && (!c.Lossy() || c.Rebuilds()) { // the file can be rebuilt from the containers
		d.cause = have + " that " + p.File + " does not list"
		if p.Code == finding.FileMissing.Code {
			d.cause = p.File + " is missing"
		}
		return d
	}
	if p.Code == finding.EntryMissing.Code {
		d.cause, d.Actions = have+" that "+p.File+" does not list", s.evictionActions(p.Pods)
		return d
	}
	d.cause = p.File + " is missing, and " + have
	if backup := s.newestCompleteBackup(p); backup != "" {
		d.Actions = []Action{s.restoreAction(backup, p.File), s.fixAction(p)}
		return d
	}
	d.Actions = []Action{{Kind: RestoreFile, File: p.File, Text: "put " + p.File + " back, if there is a copy"}}
	if d.note != "" {
		d.note += "; "
	}
	d.note += "without a copy, " + s.adviceWithoutBackup()
	return d
}

// restoreAction returns the command that copies a backup to a state file.
func (s *Scenario) restoreAction(backup, file string) Action {
	where, dir := "", s.Node.HostDir
	if s.isCopy() {
		dir = s.Node.Dir
	}
	if s.Copied && !s.Several {
		where = onNode
	}
	from, to := termtext.ShellWord(dir+"/"+backup), termtext.ShellWord(dir+"/"+file)
	return Action{Kind: RestoreFile, File: file, Text: where + "sudo cp -p " + from + " " + to}
}

// adviceWithoutBackup is what to do about pods if a file that is missing stays so. Only a kubelet
// that runs can drain its node.
func (s *Scenario) adviceWithoutBackup() string {
	if s.Node.Kubelet.Running {
		return "drain the node before the kubelet is restarted"
	}
	return "start the kubelet, and then restart these pods"
}

// newestCompleteBackup is the newest backup of a missing file that lists all its pods; "": there is none.
func (s *Scenario) newestCompleteBackup(p problem.Problem) (newest string) {
	for name, blob := range s.Node.Backups {
		old := startup.Input{Files: startup.Files{p.File: blob}}
		held, _ := old.Holders(p.File)
		lacks := func(pod startup.Holder) bool {
			return !slices.ContainsFunc(held, func(h startup.Holder) bool { return h.Pod == pod.Pod })
		}
		if strings.HasPrefix(name, p.File+".") && !slices.ContainsFunc(p.Pods, lacks) {
			newest = max(newest, name)
		}
	}
	return newest
}

// lacksEntries reports whether a problem is that the kubelet starts without some CPU or memory assignments.
// Rejections at admission are then only a consequence.
func lacksEntries(p problem.Problem) bool {
	switch p.Code {
	case finding.FileMissing.Code, finding.FileDeleted.Code, finding.EntryMissing.Code, finding.StateIgnored.Code:
		return !p.Warning && (p.File == startup.CPUManagerState || p.File == startup.MemoryManagerState)
	}
	return false
}

// hidesReadmission reports whether other is a rejection that only follows from the entries that own lacks.
func hidesReadmission(own, other problem.Problem) bool {
	return lacksEntries(own) && isReadmission(other)
}
