package assess

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// Kind is what an action does.
type Kind string

// The kinds of actions. JSON output uses these values.
const (
	Drain         Kind = "drain"
	SetConfig     Kind = "set-config"
	RemoveConfig  Kind = "remove-config"
	CorrectConfig Kind = "correct-config" // an edit that cannot be simulated
	OnlineCPUs    Kind = "online-cpus"
	RestoreFile   Kind = "restore-file"
	Manual        Kind = "manual"
	RunFix        Kind = "run-fix"
	DeleteFile    Kind = "delete-file"
	StartService  Kind = "start-service"
	RestartPods   Kind = "restart-pods"
)

// phases order the actions: pods leave while the old kubelet runs, then the machine and the
// configuration are corrected (phase 0), so that ckpt fix sees them as they are meant.
var phases = map[Kind]int{Drain: -1, RunFix: 1, DeleteFile: 1, StartService: 2, RestartPods: 2}

// Action is one step towards a good outcome.
type Action struct {
	Kind Kind `json:"kind"`
	// Text is the instruction for people.
	Text string `json:"text"`
	// File is the file to change. Field and Value are a setting as --set takes it.
	File  string `json:"file,omitempty"`
	Field string `json:"field,omitempty"`
	Value string `json:"value,omitempty"`
	// CPUs are those to bring online.
	CPUs cpuset.CPUSet `json:"-"`
	// Command is the command line of RunFix, and AllowLoss is set if pods lose something by it.
	Command   string `json:"command,omitempty"`
	AllowLoss bool   `json:"allowLoss,omitempty"`
	// Instead marks an alternative to the other actions. People read it in a note.
	Instead bool `json:"instead,omitempty"`

	// key ends Text if the removal of several keys of one field can share a line.
	key string
	// inQuestion is set if the action corrects a setting that is asked about, not the node.
	inQuestion bool
}

// simulated reports whether the action changes the input of a start in a known way.
func (a Action) simulated() bool {
	return !a.Instead && (a.Kind == SetConfig || a.Kind == RemoveConfig || a.Kind == OnlineCPUs)
}

// beforeStart reports whether the action needs no running kubelet.
func (a Action) beforeStart() bool {
	return a.Kind != Drain && phases[a.Kind] < phases[StartService]
}

// overriddenBy reports whether a later action gives the same field another value.
func (a Action) overriddenBy(later Action) bool {
	return a.Kind == SetConfig && later.Kind == SetConfig && !a.Instead && !later.Instead && a.Field == later.Field && a.Value != later.Value
}

func (a Action) instead() Action {
	a.Instead = true
	return a
}

func onlineCPUs(cpus []int) Action {
	set := cpuset.New(cpus...)
	return Action{Kind: OnlineCPUs, CPUs: set, Text: "sudo chcpu -e " + set.String()}
}

func (s *Scenario) drain() Action {
	return Action{Kind: Drain, Text: fmt.Sprintf("kubectl drain %s --ignore-daemonsets --delete-emptydir-data", termtext.ShellWord(cmp.Or(s.Node.Name, "NODE")))}
}

// leave moves pods away that the kubelet will take something from. Only a running kubelet can
// end them.
func (s *Scenario) leave(pods []startup.Holder) []Action {
	if s.drains() || s.secondHand() { // of these, it is not known whether it runs
		return []Action{s.drain()}
	}
	restart := Action{Kind: RestartPods, Text: s.drain().Text}
	if n := len(pods); n > 0 && n <= 3 {
		restart.Text = "restart " + s.pods(pods)
	}
	return []Action{{Kind: StartService, Text: "start the kubelet"}, restart}
}

// drains reports whether the node can be drained before a kubelet starts with its files.
func (s *Scenario) drains() bool { return s.Planned || s.Node.Kubelet.Running }

// remote reports whether the actions are for a node of which this is a copy.
func (s *Scenario) remote() bool { return s.Copied || s.Several }

// secondHand reports whether ckpt would see more on the node than it does in this copy.
func (s *Scenario) secondHand() bool { return s.remote() && !(s.Node.Collected && s.Node.Live) }

// verifyNode is the command that asks the subject's question about its whole node.
func (s *Scenario) verifyNode() string { return "sudo ckpt verify" + s.Flags + s.questionFlags() }

// verifyOnNode asks the same where all evidence is.
func (s *Scenario) verifyOnNode() string { return onNode + "sudo ckpt verify" + s.questionFlags() }

func (s *Scenario) questionFlags() (flags string) {
	if len(s.Node.Releases) > 0 {
		flags = " --kubelet " + strings.Join(s.Node.Releases, ",")
	}
	return flags + setFlags(s.Settings)
}

const onNode = "on the node: "

// runFix is ckpt fix for a problem.
func (s *Scenario) runFix(p problem.Problem) Action {
	c := s.change(p)
	restores := c != nil && c.OnlyRestores() // which works whatever is missing
	flags := ""
	switch own := s.Node.Kubelet.Minor(); {
	case own == "" && !s.Planned && s.Copied && s.secondHand(): // a copy may lack the kubelet, which the node has
	case len(s.Node.Releases) > 0 && s.Answer.Release != own:
		flags = " --kubelet " + s.Answer.Release
	case own == "" && !(restores && s.Node.Broken(p.File)):
		flags = " --kubelet RELEASE"
	}
	where := ""
	switch g := s.incomplete(); {
	case s.Several:
	case s.Copied, g != nil && !restores && !s.Node.Live:
		where = onNode
	default:
		flags = s.Flags + flags
	}
	return Action{Kind: RunFix, Command: "ckpt fix" + flags, Text: where + "sudo ckpt fix" + flags}
}

func (a Action) allowingLoss() Action {
	const flag = " --allow-loss"
	a.AllowLoss, a.Command, a.Text = true, a.Command+flag, a.Text+flag
	return a
}

// set gives a field of the configuration a value, which is in YAML.
func (s *Scenario) set(field, value string) Action {
	place := s.place(field)
	where, file := s.lasting(place)
	a := Action{Kind: SetConfig, File: file, Field: field, Value: strings.Trim(value, `"`)}
	switch group, key, nested := strings.Cut(field, "."); {
	case place.Flag != "" && nested:
		a.Text = fmt.Sprintf("in %s set %s in %s", where, config.FlagPair(place.Flag, key, a.Value), place.Flag)
	case place.Flag != "" && s.Node.FlagList != "" && path.Ext(file) == ".yaml":
		a.Text = fmt.Sprintf("in %s under %s set %s=%s", where, s.Node.FlagList, strings.TrimPrefix(place.Flag, "--"), config.FlagValue(place.Flag, a.Value))
	case place.Flag != "":
		a.Text = fmt.Sprintf("in %s set %s=%s", where, place.Flag, config.FlagValue(place.Flag, a.Value))
	case nested:
		a.Text = fmt.Sprintf("in %s under %s set %s: %s", where, group, key, value)
	default:
		a.Text = fmt.Sprintf("in %s set %s: %s", where, field, value)
	}
	return a
}

// remove takes a field out of the configuration.
func (s *Scenario) remove(field string) Action {
	place := s.place(field)
	where, file := s.lasting(place)
	a := Action{Kind: RemoveConfig, File: file, Field: field, Value: "null"}
	switch group, key, nested := strings.Cut(field, "."); {
	case place.Flag != "" && nested:
		a.Text = fmt.Sprintf("in %s take %s out of %s", where, key, place.Flag)
	case nested:
		a.Text, a.key = fmt.Sprintf("in %s under %s remove %s", where, group, key), key
	default:
		a.Text = fmt.Sprintf("in %s remove %s", where, cmp.Or(place.Flag, field))
	}
	return a
}
