package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// unlisted words what becomes of pods that a file does not list.
func (s *Scenario) unlisted(p problem.Problem) Problem {
	if p.Cause == problem.Accepted {
		restart := Action{Kind: RestartPods, Text: "once the kubelet runs, restart these pods"}
		return Problem{what: s.losing(p.File, p.Pods), cause: "this was accepted with ckpt fix --allow-loss", Actions: []Action{restart.instead()}, note: restart.Text}
	}
	t := Problem{what: "may move pods to other CPUs"}
	have := "exclusive CPUs"
	switch p.File {
	case startup.MemoryManagerState:
		t.what, have = "may hand out memory that is in use", "guaranteed memory"
	case startup.DRAManagerState:
		t.what, have = "may give devices of pods to others", "resource claims"
	}
	if s.Node.Kubelet.Running && p.Code == finding.FileMissing.Code && p.File != startup.DRAManagerState {
		t.note = "nothing is lost yet: the running kubelet writes the file again when a pod with " + have + " starts"
	}
	have = s.has(p.Pods, have)
	if c := s.change(p); c != nil && (!c.Lossy() || c.Rebuilds()) { // the containers tell
		if t.cause = have + " that " + p.File + " does not list"; p.Code == finding.FileMissing.Code {
			t.cause = p.File + " is missing"
		}
		return t
	}
	if p.Code == finding.EntryMissing.Code {
		t.cause, t.Actions = have+" that "+p.File+" does not list", s.leave(p.Pods)
		return t
	}
	t.cause = p.File + " is missing, and " + have
	if backup := s.backup(p); backup != "" {
		where, dir := "", s.Node.HostDir
		if s.remote() {
			dir = s.Node.Dir
		}
		if s.Copied && !s.Several {
			where = onNode
		}
		at := func(name string) string { return termtext.ShellWord(dir + "/" + name) }
		t.Actions = []Action{{Kind: RestoreFile, File: p.File, Text: where + "sudo cp -p " + at(backup) + " " + at(p.File)}, s.runFix(p)}
		return t
	}
	t.Actions = []Action{{Kind: RestoreFile, File: p.File, Text: "put " + p.File + " back, if there is a copy"}}
	if t.note != "" {
		t.note += "; "
	}
	t.note += "without a copy, " + s.withoutCopy()
	return t
}

// withoutCopy is what to do about pods if a file that is missing stays so. Only a kubelet
// that runs can drain its node.
func (s *Scenario) withoutCopy() string {
	if s.Node.Kubelet.Running {
		return "drain the node before the kubelet is restarted"
	}
	return "start the kubelet, and then restart these pods"
}

// file words a file that is not as a kubelet wrote it, or that this kubelet does not
// read whole.
func (s *Scenario) file(p problem.Problem) Problem {
	t := Problem{}
	switch p.Cause {
	case problem.FileForeign:
		t.what = s.foreign(p.File)
		if p.Code != finding.FileRefused.Code {
			t.what = "ignores " + p.Ignored + " in " + p.File
			const gate = kubelet.GatePodLevelResourceManagers
			if s.hasPodEntries(p.File) && s.turnedOff(gate) {
				t.cause = "feature gate " + gate + " was turned off"
				t.Actions = []Action{s.set("featureGates."+gate, "true")}
			}
		}
	case problem.FileDirectory:
		t.what = p.File + " is a directory"
		t.Actions = []Action{{Kind: Manual, Text: "stop the kubelet, move the directory away and start the kubelet"}}
		if _, rebuildable := pinningPolicies[p.File]; rebuildable && s.pins(p.File) && s.Node.Running.HasRunningPods() {
			t.Actions = []Action{{Kind: Manual, Text: "stop the kubelet and move the directory away"}, s.runFix(p)}
		} else if problem.Loss(p.File) != "" {
			t.cost = s.cost(&remedy.Change{File: p.File})
		}
	default:
		t.what = p.File + " is " + string(p.Cause)
		t.cause = s.damage(p)
	}
	switch {
	case p.Code != finding.DevicesIgnored.Code:
	case p.Cause == problem.FileDirectory:
		t.what, t.cause = "will reject pods that ask for devices", t.what
	default:
		t.what, t.cause = "may give devices that are in use to other pods", t.what
	}
	if c := s.change(p); !p.Stops && t.Actions == nil && (c == nil || c.Lossy()) {
		t.Actions = s.leave(p.Pods)
	}
	return t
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

// foreign says why a whole file is refused.
func (s *Scenario) foreign(file string) string {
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

// backup is the newest one of a missing file that lists all its pods; "": there is none.
func (s *Scenario) backup(p problem.Problem) (newest string) {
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

// damage says what happened to a file, if that is known.
func (s *Scenario) damage(p problem.Problem) string {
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
			return named(s.Node, e.Subject) + " " + e.Original + " became " + e.Damaged
		default:
			return step.Undone.Text
		}
	}
	return unknown
}

// policy words a file that was written under another policy.
func (s *Scenario) policy(p problem.Problem) Problem {
	what := pinningPolicies[p.File].holds
	if !slices.Contains(choices[p.Field], p.Was) {
		if p.Was == "" {
			return Problem{what: p.File + " names no policy"}
		}
		return Problem{what: fmt.Sprintf("%s is for policy %q", p.File, p.Was)}
	}
	if len(s.Settings) > 0 {
		return Problem{what: fmt.Sprintf("%s is for policy %s", p.File, p.Was), cause: s.has(p.Pods, what)}
	}
	t := Problem{what: fmt.Sprintf("%s changed from %s to %s", p.Field, p.Was, p.Is)}
	if c := s.change(p); len(p.Pods) > 0 && c == nil || c != nil && c.Lossy() {
		t.Actions = []Action{s.set(p.Field, p.Was)}
		if t.note = "to change the policy, drain the node first"; len(p.Pods) > 0 {
			t.note += ": " + s.has(p.Pods, what)
		}
	}
	return t
}
