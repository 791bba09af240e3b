package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/termtext"
)

// Start is a kubelet that is asked about, on its node.
type Start struct {
	Node   *node.Snapshot
	Answer preflight.Answer
	// Plan is what ckpt fix would do; nil: nothing has to be done.
	Plan *remedy.Plan
	// Find makes the plan for another question; nil: there are no plans.
	Find func(preflight.Question) *remedy.Plan
	// Planned: another release or configuration is asked about than the node has, as
	// far as is known. Settings are the changes of the configuration.
	Planned  bool
	Settings []string
	// File is the only state file that is asked about; "": all are.
	File string
	// Copied: these are not the files of a system that runs. Several: it is one of
	// several, and instructions are for the node itself.
	Copied, Several bool
	// Flags are what finds this node again, with a space before each.
	Flags string
}

// Outcome is the answer to the one question.
type Outcome int

// The outcomes; a command ends with the same numbers.
const (
	Good    Outcome = 0 // it starts, and pods keep what they hold
	Bad     Outcome = 1
	Unknown Outcome = 3
)

// Told is an answer in words. Every form of output is made of it.
type Told struct {
	Outcome Outcome
	// Stops: the kubelet does not start. Unseen: the machine is not known.
	Stops, Unseen bool
	Release       string
	Problems      []string // a clause each
	Fix           []string // instructions, in order
	// Sentence is the answer behind its subject: " will start."
	Sentence string
	Rows     []page.Row
	// said is what there is to say of each problem.
	said []problem
}

// problem is what there is to say of one.
type problem struct {
	code, path string // of its finding
	what       string // a clause for the first line
	cause      string // only if it says more than what
	// general: the cause is true of many nodes, and said only if there is one problem.
	general bool
	cost    []string // what the fix takes from running pods
	// gates are those that what is about, and state is what it says of them.
	gates []string
	state string
	fix   []instruction
	note  string
	stops bool
}

// instruction is a line to be pasted, or a line of the configuration.
type instruction struct {
	turn turn
	text string
	// change is what it does to the configuration, as field=value; "": nothing that is
	// known. cpus are those that it turns on.
	change string
	cpus   []int
	// corrects is a field that needs another value, which a person has to choose.
	corrects string
	// removes ends text, if there is one line for all that is removed there.
	removes string
}

// turn is the order of instructions: pods leave while the old kubelet runs, and
// ckpt fix wants the machine and the configuration as they are meant.
type turn int

const (
	leaving turn = iota
	setting
	fixing
	starting
)

// Tell answers in words.
func (s *Start) Tell() Told {
	t := Told{Release: s.Answer.Release}
	with := ""
	if len(s.Settings) > 0 {
		with = " with " + strings.Join(s.Settings, " ")
	}
	var stop, lose []string
	all, steps := s.solve()
	if steps != nil {
		steps = append(s.planned(steps), steps...)
	}
	t.said = all
	all = together(all)
	for _, p := range all {
		switch {
		case p.what == "" || slices.Contains(stop, p.what) || slices.Contains(lose, p.what):
		case p.stops:
			stop = append(stop, p.what)
		default:
			lose = append(lose, p.what)
		}
	}
	slices.SortStableFunc(steps, func(a, b instruction) int { return cmp.Compare(a.turn, b.turn) })
	t.Fix = inLines(steps)
	next, notes := "", []string(nil)
	t.Problems = append(stop, lose...)
	unseen, undecided := "", s.Answer.Undecided
	if g := s.Node.Gaps.Find(gap.Machine); g != nil {
		unseen = g.Err.Error()
	}
	if undecided == unseen {
		undecided = ""
	}
	switch {
	case stop != nil:
		t.Outcome, t.Stops = Bad, true
		t.Sentence = " will not start" + with + ": " + strings.Join(stop, ", and ") + "."
	case undecided != "" && s.Node.Gaps.Has(gap.Config):
		t.Outcome = Unknown
		t.Sentence = " cannot be judged: " + undecided + "."
		next, notes = "sudo ckpt verify"+s.Flags+" --config FILE", nil
	case undecided != "":
		t.Outcome = Unknown
		t.Sentence = " cannot be judged" + with + ": " + undecided + "."
	case lose != nil:
		t.Outcome = Bad
		t.Sentence = " will start" + with + ", but " + strings.Join(lose, ", and ") + "."
	case unseen != "":
		t.Outcome = Unknown
		t.Sentence = " will accept these files; whether they fit the machine is unknown: " + unseen + "."
		next = "on the node: sudo ckpt verify"
	case s.File != "" && slices.ContainsFunc(s.Answer.Steps, func(st preflight.Step) bool { return !st.Reached }):
		t.Outcome = Unknown
		t.Sentence = " cannot be judged before its configuration is right."
	case s.File != "":
		t.Sentence = " will accept " + s.File + with + "."
	case s.Node.Question.Running.Idle():
		t.Sentence = " will start" + with + "."
	case len(s.Node.Question.Files) == 0 && s.Node.HadPods && s.exclusive() && !s.Node.Question.Running.Known():
		t.Outcome = Unknown
		undecided = "all state files are missing, but pods have run here"
		t.Sentence = " will start" + with + "; whether pods keep what they hold is unknown: " + undecided + "."
		next = "put the files back, if there is a copy; else " + s.withoutCopy()
	case len(s.Node.Question.Files) == 0 && !s.Node.HadPods:
		t.Sentence = " will start" + with + "; there is no state yet."
	case !s.held():
		t.Sentence = " will start" + with + "."
	default:
		t.Sentence = " will start" + with + "; all pods keep what they hold."
	}
	if t.Outcome == Unknown {
		t.Problems = []string{cmp.Or(undecided, unseen)}
	}
	if s.Planned && t.Outcome == Good {
		for _, f := range s.Node.Question.Announced(t.Release) {
			notes = append(notes, f.Message)
		}
		if own := s.Node.Kubelet.Release; own != "" && !preflight.WritesEnv.Has(own) && preflight.WritesEnv.Has(t.Release) {
			notes = append(notes, "kubelet "+t.Release+" writes the environment variables of pods to "+preflight.AllocatedPods+" in plain text, except those from Secrets")
		}
	}
	t.Unseen = unseen != "" && (t.Outcome == Bad || undecided == "")
	if t.Unseen && t.Outcome == Bad {
		notes = append(notes, "not checked against the machine: "+unseen)
	}
	t.Rows = rows(all, t.Fix, next, notes)
	return t
}

// rows puts what there is to say of problems in order.
func rows(all []problem, fix []string, next string, notes []string) (rows []page.Row) {
	add := func(label, text string) {
		if row := (page.Row{Label: label, Text: text}); text != "" && !slices.Contains(rows, row) {
			rows = append(rows, row)
		}
	}
	for _, p := range all {
		if !p.general || len(all) == 1 {
			add("cause", p.cause)
		}
	}
	for _, p := range all {
		for _, text := range p.cost {
			add("cost", text)
		}
	}
	for i, text := range fix {
		add([]string{"fix", "then"}[min(i, 1)], text)
	}
	add("next", next)
	for _, p := range all {
		add("note", p.note)
	}
	for _, text := range notes {
		add("note", text)
	}
	return rows
}

// exclusive reports whether this kubelet gives pods CPUs or memory of their own.
func (s *Start) exclusive() bool {
	c := s.Node.Question.Config.In(s.Answer.Release)
	return c.CPUManagerPolicy == "static" || c.MemoryManagerPolicy == "Static"
}

// held reports whether any pod holds anything by any file.
func (s *Start) held() bool {
	for name := range s.Node.Question.Files {
		if kubelet.KindOfName(name) == kubelet.Allocated {
			continue // what was asked for, not what is held
		}
		if pods, _ := s.Node.Question.Holders(name); len(pods) > 0 {
			return true
		}
	}
	return false
}

// pods names up to three pods, and counts more.
func (s *Start) pods(held []preflight.Holder) string {
	if len(held) > 3 {
		return page.Count(len(held), "pod", "pods")
	}
	return page.And(s.names(held)...)
}

func (s *Start) names(held []preflight.Holder) (names []string) {
	for _, h := range held {
		if pod, known := s.Node.Pods[h.Pod]; known {
			names = append(names, pod.String())
		} else {
			names = append(names, h.Pod)
		}
	}
	slices.Sort(names)
	return names
}

// has is "A has …" or "A and B have …".
func (s *Start) has(held []preflight.Holder, what string) string {
	if len(held) == 0 {
		return ""
	}
	return s.pods(held) + one(len(held), " has ", " have ") + what
}

func one(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// drain is the command that takes the pods off the node.
func (s *Start) drain() instruction {
	return instruction{turn: leaving, text: fmt.Sprintf("kubectl drain %s --ignore-daemonsets --delete-emptydir-data", termtext.ShellWord(cmp.Or(s.Node.Name, "NODE")))}
}

// leave is how pods go that the kubelet will take something from. Only one that runs can end
// them.
func (s *Start) leave(pods []preflight.Holder) []instruction {
	if s.drains() || s.Copied || s.Several { // of these, it is not known whether it runs
		return []instruction{s.drain()}
	}
	last := s.drain()
	if n := len(pods); n > 0 && n <= 3 {
		last.text = "restart " + s.pods(pods)
	}
	last.turn = starting
	return []instruction{{turn: starting, text: "start the kubelet"}, last}
}

// drains reports whether the node can be drained before a kubelet starts with its files.
func (s *Start) drains() bool { return s.Planned || s.Node.Kubelet.Running }

// run is ckpt fix on this node.
func (s *Start) run(flags string) instruction {
	// A copy may lack the kubelet, which the node has.
	if own := s.Node.Kubelet.Release; s.Answer.Release != own && (own != "" || s.Planned || !s.Copied) {
		flags = " --kubelet " + s.Answer.Release + flags
	}
	if (s.Copied || s.Node.Gaps.Has(gap.Machine)) && !s.Several {
		return instruction{turn: fixing, text: "on the node: sudo ckpt fix" + flags}
	}
	return instruction{turn: fixing, text: "sudo ckpt fix" + s.Flags + flags}
}

// set is a line of the configuration.
func (s *Start) set(field, value string) instruction {
	place, plain := s.Node.Source.Place(field), strings.Trim(value, `"`)
	change := field + "=" + plain
	if _, key, ok := strings.Cut(field, "."); ok && place.Flag != "" {
		return instruction{turn: setting, text: fmt.Sprintf("in %s set %s=%s in %s", s.Node.FlagFile(place.Flag), key, plain, place.Flag), change: change}
	}
	if place.Flag != "" {
		return instruction{turn: setting, text: fmt.Sprintf("in %s set %s=%s", s.Node.FlagFile(place.Flag), place.Flag, plain), change: change}
	}
	in := "in " + cmp.Or(place.File, node.ConfigFile)
	if group, key, ok := strings.Cut(field, "."); ok {
		in, field = in+" under "+group, key
	}
	return instruction{turn: setting, text: fmt.Sprintf("%s set %s: %s", in, field, value), change: change}
}

// remove takes a field out of the configuration.
func (s *Start) remove(field string) instruction {
	place := s.Node.Source.Place(field)
	in := instruction{turn: setting, change: field + "=null"}
	group, key, ok := strings.Cut(field, ".")
	switch {
	case place.Flag != "" && ok:
		in.text = fmt.Sprintf("in %s take %s out of %s", s.Node.FlagFile(place.Flag), key, place.Flag)
	case place.Flag != "":
		in.text = fmt.Sprintf("in %s remove %s", s.Node.FlagFile(place.Flag), place.Flag)
	case ok:
		in.text, in.removes = fmt.Sprintf("in %s under %s remove %s", cmp.Or(place.File, node.ConfigFile), group, key), key
	default:
		in.text = fmt.Sprintf("in %s remove %s", cmp.Or(place.File, node.ConfigFile), field)
	}
	return in
}

// planned are the settings that are only thought of, as lines of the configuration; but
// not those for which other steps have another value.
func (s *Start) planned(steps []instruction) (lines []instruction) {
	for _, planned := range s.Settings {
		field, value, _ := strings.Cut(planned, "=")
		if slices.ContainsFunc(steps, func(in instruction) bool { return strings.HasPrefix(in.change, field+"=") || in.corrects == field }) {
			continue
		}
		switch {
		case strings.Contains(field, "-") && !strings.Contains(field, "."):
			lines = append(lines, instruction{turn: setting, text: "give the kubelet the flag --" + planned})
		case value == "null":
			lines = append(lines, s.remove(field))
		default:
			lines = append(lines, s.set(field, s.Node.Source.Literal(field, value)))
		}
	}
	return lines
}
