package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/termtext"
)

// word says of a problem what an operator would say.
func (s *Start) word(p preflight.Problem) problem {
	var t problem
	switch p.Code {
	case "config-refused", "config-unfit", "config-without-kind", "no-cpus", "reserved-memory-sum":
		t = s.configuration(p)
	case "state-file-refused", "devices-forgotten", "state-forgotten":
		t = s.file(p)
	case "policy-changed":
		t = s.policy(p)
	case "cpus-changed", "interrupted-change":
		t = s.cpus(p)
	case "reserved-cpus-changed":
		t = s.reservedCPUs(p)
	case "memory-changed", "reserved-memory-changed", "memory-books-differ":
		t = s.memory(p)
	case "default-set-empty":
		t = problem{what: p.File + " contradicts itself", cause: "no CPU is left in the shared pool"}
	case "assignment-overlap":
		t = problem{what: p.File + " contradicts itself", cause: "CPUs of " + s.pods(p.Pods) + " are in the shared pool as well"}
	case "state-file-missing", "state-entry-missing":
		t = s.unlisted(p)
	case "pod-level-resources-ignored":
		t = problem{what: "ignores the pod-level resources of " + s.pods(p.Pods), cause: "an older kubelet did not record these resources; such a pod may get other CPUs, or be stopped",
			fix: []instruction{s.set(p.Field, "false")}}
	case "pod-level-cpus-moved":
		t = problem{what: "will move " + s.pods(p.Pods) + " to other CPUs", cause: "it assigns pod-level CPUs again at each start, a bug that 1.38 fixes", fix: s.leave(p.Pods)}
	case "init-memory-taken":
		t = problem{what: "may stop " + s.pods(p.Pods), cause: "it reserves memory for completed init containers again, and too little is free"}
	case "cpu-held-twice", "device-held-twice":
		what := "CPUs"
		if p.File != preflight.CPUManagerState {
			what = "devices"
		}
		t = problem{what: s.pods(p.Pods) + " share " + what + " that each should have alone", cause: p.File + " assigns them twice", fix: s.leave(p.Pods)}
	default:
		t = problem{what: p.File + " contradicts itself", cause: p.Text}
	}
	if t.fix == nil {
		s.remedy(&t, p)
	}
	t.code, t.path, t.stops = p.Code, p.Path, p.Stops
	return t
}

// unlisted words what becomes of pods that a file does not list.
func (s *Start) unlisted(p preflight.Problem) problem {
	if p.Cause == preflight.Accepted {
		return problem{what: s.losing(p.File, p.Pods), cause: "this was accepted with ckpt fix --allow-loss", fix: []instruction{}, note: "once the kubelet runs, restart these pods"}
	}
	t := problem{what: "may move pods to other CPUs"}
	have := "exclusive CPUs"
	switch p.File {
	case preflight.MemoryManagerState:
		t.what, have = "may hand out memory that is in use", "guaranteed memory"
	case preflight.DRAManagerState:
		t.what, have = "may give devices of pods to others", "resource claims"
	}
	if s.Node.Kubelet.Running && p.Code == "state-file-missing" && p.File != preflight.DRAManagerState {
		t.note = "nothing is lost yet: the running kubelet writes the file again when a pod with " + have + " starts"
	}
	have = s.has(p.Pods, have)
	if c := s.change(p); c != nil && (!c.Lossy() || c.Rebuilds()) { // the containers tell
		if t.cause = have + " that " + p.File + " does not list"; p.Code == "state-file-missing" {
			t.cause = p.File + " is missing"
		}
		return t
	}
	if p.Code == "state-entry-missing" {
		t.cause, t.fix = have+" that "+p.File+" does not list", s.leave(p.Pods)
		return t
	}
	t.cause = p.File + " is missing, and " + have
	if backup := s.backup(p); backup != "" {
		dir := termtext.ShellWord(s.Node.HostDir) + "/"
		t.fix = []instruction{{turn: setting, text: "sudo cp -p " + dir + backup + " " + dir + p.File}, s.run("")}
		return t
	}
	t.fix = []instruction{{turn: setting, text: "put " + p.File + " back, if there is a copy"}}
	if t.note != "" {
		t.note += "; "
	}
	t.note += "without a copy, " + s.withoutCopy()
	return t
}

// withoutCopy is what to do about pods if a file that is missing stays so. Only a kubelet
// that runs can drain its node.
func (s *Start) withoutCopy() string {
	if s.Node.Kubelet.Running {
		return "drain the node before the kubelet is restarted"
	}
	return "start the kubelet, and then restart these pods"
}

const allowLoss = " --allow-loss"

// remedy is the way out of a problem that the configuration is not to blame for.
func (s *Start) remedy(t *problem, p preflight.Problem) {
	c := s.change(p)
	switch {
	case c != nil && !c.Lossy():
		t.fix = []instruction{s.run("")}
	case len(p.Pods) > 0 && s.drains() && (c == nil || !c.Rebuilds()):
		t.fix = []instruction{s.drain()}
		if p.Cause != preflight.CPUsIgnored && p.Code != "reserved-cpus-changed" { // these are settled without pods
			t.fix = append(t.fix, s.run(""))
		}
	case c != nil:
		t.fix = []instruction{s.run(allowLoss)}
		t.cost = s.cost(c)
	case s.correcting():
		t.fix = []instruction{s.run("")} // what it will cost is known once the configuration is right
	default:
		if t.fix = []instruction{{turn: fixing, text: "stop the kubelet, delete " + p.File + " and start the kubelet"}}; s.drains() {
			t.fix = append(t.fix, s.drain())
		} else if _, known := losses[kubelet.KindOfName(p.File)]; known {
			t.cost = s.cost(&remedy.Change{File: p.File, Loses: p.Pods})
		}
	}
}

// change is what ckpt fix does about a problem; nil: it has no remedy.
func (s *Start) change(p preflight.Problem) *remedy.Change {
	if s.Plan == nil {
		return nil
	}
	left := preflight.Problems(s.Plan.Question, s.Plan.After)
	if slices.ContainsFunc(left, func(l preflight.Problem) bool { return l.Code == p.Code && l.File == p.File }) {
		return nil
	}
	return s.Plan.Change(p.File)
}

// correcting reports whether the configuration has to be corrected first.
func (s *Start) correcting() bool {
	return slices.ContainsFunc(s.Answer.Steps, func(st preflight.Step) bool {
		return st.Error != "" && !preflight.ReadsFile(st.Stage)
	})
}

// losses is what becomes of pods that lose their place in a file.
var losses = map[kubelet.Kind][2]string{
	kubelet.CPU:       {"pods with exclusive CPUs", "may get other CPUs, or be stopped if none fit"},
	kubelet.Memory:    {"pods with guaranteed memory", "may have to share memory with other pods"},
	kubelet.Device:    {"pods with devices", "may lose them to others"},
	kubelet.DRA:       {"pods with resource claims", "may lose their devices to others"},
	kubelet.Allocated: {"resized pods", "may be resized again"},
}

// losing says what pods lose by a file; none: those who do are not known.
func (s *Start) losing(file string, pods []preflight.Holder) string {
	words := losses[kubelet.KindOfName(file)]
	if len(pods) > 0 {
		words[0] = s.pods(pods)
	}
	return words[0] + " " + words[1]
}

// cost says what a change takes from running pods, and why where that is not plain.
func (s *Start) cost(c *remedy.Change) (costs []string) {
	if c.Unread || len(c.Loses) == 0 {
		return []string{s.losing(c.File, nil)}
	}
	because := map[string][]preflight.Holder{}
	for _, h := range c.Loses {
		because[h.Why] = append(because[h.Why], h)
	}
	for _, why := range sortedKeys(because) {
		text := page.And(s.names(because[why])...) + " " + losses[kubelet.KindOfName(c.File)][1]
		if why != "" {
			text += ": " + why
		}
		costs = append(costs, text)
	}
	return costs
}

// file words a file that is not as a kubelet wrote it, or that this kubelet does not
// read whole.
func (s *Start) file(p preflight.Problem) problem {
	t := problem{}
	switch p.Cause {
	case preflight.FileForeign:
		t.what = s.foreign(p.File)
		if p.Code != "state-file-refused" {
			t.what = "ignores " + p.Ignored + " in " + p.File
			const gate = kubelet.GatePodLevelResourceManagers
			if strings.Contains(p.Ignored, "podEntries") && s.turnedOff(gate) {
				t.cause = "feature gate " + gate + " was turned off"
				t.fix = []instruction{s.set("featureGates."+gate, "true")}
			}
		}
	case preflight.FileDirectory:
		t.what = p.File + " is a directory"
		t.fix = []instruction{{turn: setting, text: "stop the kubelet, move the directory away and start the kubelet"}}
		if _, known := losses[kubelet.KindOfName(p.File)]; known {
			t.cost = s.cost(&remedy.Change{File: p.File})
		}
	default:
		t.what = p.File + " is " + string(p.Cause)
		t.cause = s.damage(p)
	}
	switch {
	case p.Code != "devices-forgotten":
	case p.Cause == preflight.FileDirectory:
		t.what, t.cause = "will reject pods that ask for devices", t.what
	default:
		t.what, t.cause = "may give devices that are in use to other pods", t.what
	}
	if c := s.change(p); !p.Stops && t.fix == nil && (c == nil || c.Lossy()) {
		t.fix = s.leave(p.Pods)
	}
	return t
}

// foreign says why a whole file is refused.
func (s *Start) foreign(file string) string {
	blob := s.Node.Question.Files[file]
	if kind := kubelet.Judge(blob, kubelet.Options{}).Kind; kind != "" && kind != kubelet.KindOfName(file) {
		return file + " holds " + kindNames[kind]
	}
	findings := kubelet.Judge(blob, kubelet.Options{FileName: file}).Findings
	if slices.ContainsFunc(findings, func(f kubelet.Finding) bool { return f.Code == "legacy-checksum-mismatch" }) {
		return "the part of " + file + " for older kubelets is damaged"
	}
	return file + " is from another release"
}

// backup is the newest one of a missing file that lists all its pods; "": there is none.
func (s *Start) backup(p preflight.Problem) (newest string) {
	for name, blob := range s.Node.Question.Backups {
		old := preflight.Question{Files: preflight.Files{p.File: blob}}
		held, _ := old.Holders(p.File)
		lacks := func(pod preflight.Holder) bool {
			return !slices.ContainsFunc(held, func(h preflight.Holder) bool { return h.Pod == pod.Pod })
		}
		if (!s.Copied || s.Several) && strings.HasPrefix(name, p.File+".") && !slices.ContainsFunc(p.Pods, lacks) {
			newest = max(newest, name)
		}
	}
	return newest
}

// damage says what happened to a file, if that is known.
func (s *Start) damage(p preflight.Problem) string {
	unknown := ""
	if p.Cause == preflight.FileCorrupt {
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
		case len(step.Changes) == 1:
			return s.became(kubelet.KindOfName(p.File), step.Changes[0])
		default:
			return step.Undone.Text
		}
	}
	return unknown
}

// became words a value that was changed in a file. Change undoes it.
func (s *Start) became(kind kubelet.Kind, c kubelet.Change) string {
	keys := strings.FieldsFunc(c.Path, func(r rune) bool { return strings.ContainsRune(`."[]`, r) })
	what := ""
	if kind == kubelet.CPU {
		what = "CPUs "
	}
	// entries["uid"]["app"], and of allocated resources
	// entries["uid"].ContainerResources["app"].limits["memory"].
	keys = slices.DeleteFunc(keys, func(k string) bool { return k == "ContainerResources" })
	if len(keys) >= 5 {
		what = keys[4] + " " + strings.TrimSuffix(keys[3], "s") + " "
	}
	change := fmt.Sprintf("%s%s became %s", what, c.New, c.Old)
	if len(keys) < 3 {
		return page.And(keys...) + ": " + change
	}
	return fmt.Sprintf("%s, container %s: %s", s.pods([]preflight.Holder{{Pod: keys[1]}}), keys[2], change)
}

// policy words a file that was written under another policy.
func (s *Start) policy(p preflight.Problem) problem {
	what := "exclusive CPUs"
	if p.File == preflight.MemoryManagerState {
		what = "guaranteed memory"
	}
	if !slices.Contains(choices[p.Field], p.Was) {
		if p.Was == "" {
			return problem{what: p.File + " names no policy"}
		}
		return problem{what: fmt.Sprintf("%s is for policy %q", p.File, p.Was)}
	}
	if len(s.Settings) > 0 {
		return problem{what: fmt.Sprintf("%s is for policy %s", p.File, p.Was), cause: s.has(p.Pods, what)}
	}
	t := problem{what: fmt.Sprintf("%s changed from %s to %s", p.Field, p.Was, p.Is)}
	if c := s.change(p); len(p.Pods) > 0 && c == nil || c != nil && c.Lossy() {
		t.fix = []instruction{s.set(p.Field, p.Was)}
		if t.note = "to change the policy, drain the node first"; len(p.Pods) > 0 {
			t.note += ": " + s.has(p.Pods, what)
		}
	}
	return t
}
