package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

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

// describeBadFile words a file that is not as a kubelet wrote it, or that this kubelet does not
// read whole.
func (s *Scenario) describeBadFile(p problem.Problem) Problem {
	d := Problem{}
	switch p.Cause {
	case problem.FileForeign:
		d.headline = s.whyRefused(p.File)
		if p.Code != finding.FileRefused.Code {
			d.headline = "ignores " + p.Ignored + " in " + p.File
			const gate = kubelet.GatePodLevelResourceManagers
			if s.hasPodEntries(p.File) && s.gateTurnedOff(gate) {
				d.cause = "feature gate " + gate + " was turned off"
				d.Actions = []Action{s.setAction("featureGates."+gate, "true")}
			}
		}
	case problem.FileDirectory:
		d.headline = p.File + " is a directory"
		d.Actions = []Action{{Kind: Manual, Text: "stop the kubelet, move the directory away and start the kubelet"}}
		if _, rebuildable := pinningPolicies[p.File]; rebuildable && s.isStatic(p.File) && s.Node.Running.HasRunningPods() {
			d.Actions = []Action{{Kind: Manual, Text: "stop the kubelet and move the directory away"}, s.fixAction(p)}
		} else if problem.Loss(p.File) != "" {
			d.cost = s.costsOf(&remedy.Change{File: p.File})
		}
	default:
		d.headline = p.File + " is " + string(p.Cause)
		d.cause = s.damageCause(p)
	}
	switch {
	case p.Code != finding.DevicesIgnored.Code:
	case p.Cause == problem.FileDirectory:
		d.headline, d.cause = "will reject pods that ask for devices", d.headline
	default:
		d.headline, d.cause = "may give devices that are in use to other pods", d.headline
	}
	if !p.Stops && d.Actions == nil && !s.fixesWithoutLoss(p) {
		d.Actions = s.evictionActions(p.Pods)
	}
	return d
}

// hasPodEntries reports whether a file assigns anything to pods as a whole.
func (s *Scenario) hasPodEntries(file string) bool {
	switch st := s.Node.Content(file).(type) {
	case *kubelet.CPUState:
		return len(st.PodEntries) > 0
	case *kubelet.MemoryState:
		return len(st.PodEntries) > 0
	}
	return false
}

// whyRefused returns the headline for a refused file that is not plainly corrupt: it is of another kind, its
// legacy part is damaged, or another release wrote it.
func (s *Scenario) whyRefused(file string) string {
	blob := s.Node.Files[file]
	if kind := kubelet.Judge(blob, kubelet.Options{}).Kind; kind != "" && kind != kubelet.KindOfName(file) {
		return file + " holds " + kindNames[kind]
	}
	findings := kubelet.Judge(blob, kubelet.Options{FileName: file}).Findings
	if slices.ContainsFunc(findings, func(f kubelet.Finding) bool { return f.Code == finding.LegacyMismatch.Code }) {
		return "the part of " + file + " for older kubelets is damaged"
	}
	return file + " is from another release"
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

// damageCause says what happened to a file, if that is known.
func (s *Scenario) damageCause(p problem.Problem) string {
	for _, f := range kubelet.Judge(s.Node.Files[p.File], kubelet.Options{FileName: p.File}).Findings {
		if f.Code == finding.Pasted.Code || f.Code == finding.WrongKind.Code {
			return f.Message
		}
	}
	unknown := ""
	if p.Cause == problem.FileCorrupt {
		unknown = "unknown: no single change explains the checksum"
	}
	if s.Plan == nil || s.Plan.Change(p.File) == nil {
		return unknown
	}
	for _, step := range s.Plan.Change(p.File).Steps {
		switch {
		case step.Does != remedy.Restore:
		case step.Undone.Kind == kubelet.KindTrailing:
			return "the end of an older file is still there, as after a power loss"
		case len(step.Changes) == 1 && step.Edits() != nil:
			e := step.Edits()[0]
			return withPodNames(s.Node, e.Subject) + " " + e.Original + " became " + e.Damaged
		default:
			return step.Undone.Text
		}
	}
	return unknown
}

// describeDoubleAssignment returns the text for CPUs or devices that are assigned twice. It advises evicting the
// pods unless ckpt fix can correct the file without loss.
func (s *Scenario) describeDoubleAssignment(p problem.Problem) Problem {
	what := "CPUs"
	if p.File != startup.CPUManagerState {
		what = "devices"
	}
	d := Problem{headline: s.podsPhrase(p.Pods) + " share " + what + " that each should have alone", cause: p.File + " assigns them twice"}
	if !s.fixesWithoutLoss(p) { // otherwise only the file is wrong, not the containers
		d.Actions = s.evictionActions(p.Pods)
	}
	return d
}
