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

// isSimulated reports whether the action changes the input of a start in a known way.
func (a Action) isSimulated() bool {
	return !a.Instead && (a.Kind == SetConfig || a.Kind == RemoveConfig || a.Kind == OnlineCPUs)
}

// worksWithoutKubelet reports whether the action needs no running kubelet.
func (a Action) worksWithoutKubelet() bool {
	return a.Kind != Drain && phases[a.Kind] < phases[StartService]
}

// overriddenBy reports whether a later action gives the same field another value.
func (a Action) overriddenBy(later Action) bool {
	return a.Kind == SetConfig && later.Kind == SetConfig && !a.Instead && !later.Instead && a.Field == later.Field && a.Value != later.Value
}

// asAlternative returns a copy of the action marked as an optional alternative to the others.
func (a Action) asAlternative() Action {
	a.Instead = true
	return a
}

// onlineAction returns the action that brings CPUs online with chcpu.
func onlineAction(cpus []int) Action {
	set := cpuset.New(cpus...)
	return Action{Kind: OnlineCPUs, CPUs: set, Text: "sudo chcpu -e " + set.String()}
}

// drainAction returns the kubectl drain command for this node, with NODE if its name is unknown.
func (s *Scenario) drainAction() Action {
	name := termtext.ShellWord(cmp.Or(s.Node.Name, "NODE"))
	return Action{Kind: Drain, Text: "kubectl drain " + name + " --ignore-daemonsets --delete-emptydir-data"}
}

// evictionActions returns the actions that get pods off the node: a drain if one may be possible, and otherwise
// starting the kubelet and then restarting the pods.
func (s *Scenario) evictionActions(pods []startup.Holder) []Action {
	if s.canDrain() || s.lacksLiveEvidence() { // a copy does not show whether the kubelet runs
		return []Action{s.drainAction()}
	}
	restart := Action{Kind: RestartPods, Text: s.drainAction().Text}
	if n := len(pods); n > 0 && n <= 3 {
		restart.Text = "restart " + s.podsPhrase(pods)
	}
	return []Action{{Kind: StartService, Text: "start the kubelet"}, restart}
}

// canDrain reports whether a kubelet is there to drain the node: one runs now, or the release or settings in
// question are only planned.
func (s *Scenario) canDrain() bool { return s.Planned || s.Node.Kubelet.Running }

// isCopy reports whether ckpt reads a copy of the node's files, or one of several nodes, so that commands must be
// run elsewhere.
func (s *Scenario) isCopy() bool { return s.Copied || s.Several }

// lacksLiveEvidence reports whether ckpt would see more on the node than it does in this copy.
func (s *Scenario) lacksLiveEvidence() bool { return s.isCopy() && !(s.Node.Collected && s.Node.Live) }

// verifyCommand returns the ckpt verify command line that checks this whole node with the same releases and
// settings.
func (s *Scenario) verifyCommand() string { return "sudo ckpt verify" + s.Flags + s.questionFlags() }

// verifyCommandOnNode is verifyCommand to be run on the node itself: prefixed with "on the node:", and without the
// flags that locate a copy.
func (s *Scenario) verifyCommandOnNode() string {
	return onNode + "sudo ckpt verify" + s.questionFlags()
}

// questionFlags returns the --kubelet and --set flags that select this scenario's releases and settings, with a
// space before each.
func (s *Scenario) questionFlags() (flags string) {
	if len(s.Node.Releases) > 0 {
		flags = " --kubelet " + strings.Join(s.Node.Releases, ",")
	}
	return flags + setFlags(s.Settings)
}

const onNode = "on the node: "

// fixAction returns the ckpt fix command that solves a problem, with the flags that it needs.
func (s *Scenario) fixAction(p problem.Problem) Action {
	c := s.plannedChange(p)
	restores := c != nil && c.OnlyRestores() // which works whatever is missing
	flags := ""
	switch own := s.Node.Kubelet.Minor(); {
	case own == "" && !s.Planned && s.Copied && s.lacksLiveEvidence(): // a copy may lack the kubelet, which the node has
	case len(s.Node.Releases) > 0 && s.Start.Release != own:
		flags = " --kubelet " + s.Start.Release
	case own == "" && !(restores && s.Node.IsBroken(p.File)):
		flags = " --kubelet RELEASE"
	}
	where := ""
	switch g := s.blockingGap(); {
	case s.Several:
	case s.Copied, g != nil && !restores && !s.Node.Live:
		where = onNode
	default:
		flags = s.Flags + flags
	}
	return Action{Kind: RunFix, Command: "ckpt fix" + flags, Text: where + "sudo ckpt fix" + flags}
}

// allowingLoss returns a copy of a ckpt fix action with --allow-loss added.
func (a Action) allowingLoss() Action {
	const flag = " --allow-loss"
	a.AllowLoss, a.Command, a.Text = true, a.Command+flag, a.Text+flag
	return a
}

// setAction returns the action that sets a configuration field to a YAML value.
func (s *Scenario) setAction(field, value string) Action {
	place := s.placeOf(field)
	where, file := s.persistentLocation(place)
	a := Action{Kind: SetConfig, File: file, Field: field, Value: strings.Trim(value, `"`)}
	switch group, key, nested := strings.Cut(field, "."); {
	case place.Flag != "" && nested:
		a.Text = fmt.Sprintf("in %s set %s in %s", where, config.FlagPair(place.Flag, key, a.Value), place.Flag)
	case place.Flag != "" && s.Node.FlagList != "" && path.Ext(file) == ".yaml":
		name := strings.TrimPrefix(place.Flag, "--")
		a.Text = fmt.Sprintf("in %s under %s set %s=%s", where, s.Node.FlagList, name, config.FlagValue(place.Flag, a.Value))
	case place.Flag != "":
		a.Text = fmt.Sprintf("in %s set %s=%s", where, place.Flag, config.FlagValue(place.Flag, a.Value))
	case nested:
		a.Text = fmt.Sprintf("in %s under %s set %s: %s", where, group, key, value)
	default:
		a.Text = fmt.Sprintf("in %s set %s: %s", where, field, value)
	}
	return a
}

// removeAction returns the action that removes a configuration field.
func (s *Scenario) removeAction(field string) Action {
	place := s.placeOf(field)
	where, file := s.persistentLocation(place)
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

// isDrain reports whether an action is a drain that is required, not just an alternative.
func isDrain(a Action) bool { return a.Kind == Drain && !a.Instead }

// acceptsLoss reports whether an action is ckpt fix --allow-loss, and required rather than an alternative.
func acceptsLoss(a Action) bool { return a.AllowLoss && !a.Instead }
