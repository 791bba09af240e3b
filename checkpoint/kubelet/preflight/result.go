package preflight

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// Outcome is the answer for a node. Proceed with a restart or an upgrade only on [OutcomeYes].
type Outcome int

const (
	OutcomeUnknown Outcome = iota // evidence is missing
	OutcomeYes                    // the kubelet starts, and running pods keep their assignments
	OutcomeNo                     // it does not start, or a pod may lose something
)

// String returns "yes", "no" or "unknown".
func (o Outcome) String() string {
	switch o {
	case OutcomeYes:
		return "yes"
	case OutcomeNo:
		return "no"
	}
	return "unknown"
}

// Result is the answer for a node. Base decisions on the outcome, codes and kinds, because the wording of messages may change. Names
// and messages can contain any text from the node's files. Later versions may add fields to these types, and new codes, parts and
// kinds.
type Result struct {
	Outcome Outcome
	// Summary is the answer in one line, with its reasons.
	Summary string
	// Node is the node's name. Release is the kubelet release that the answer is for, such as "1.37". Each is empty if it is
	// unknown. If the release is unknown, Verify has tried all of [Releases].
	Node, Release string
	// Causes say why the outcome is no. Actions are the steps that address them, in order. Some causes have no action, so verify
	// again afterwards.
	Causes  []Cause
	Actions []Action
	// Gaps list what could not be checked. If the outcome is unknown, the first gap is the reason. A yes can have gaps too: for
	// example, a copy without cgroups is judged by its state files alone.
	Gaps []Gap
	// Warnings do not change the outcome.
	Warnings []Warning
}

// Cause is one reason for [OutcomeNo].
type Cause struct {
	Code    string // stable, such as "cpus-changed"; docs/findings.md lists them
	Message string
	// Stops is set if the kubelet does not start. Otherwise running pods may lose something.
	Stops bool
	// File is the state or configuration file concerned, and Field the configuration field or
	// flag. Both may be empty.
	File, Field string
	// Pods are the pods whose assignments the cause affects, or that its repair would affect. The list may be incomplete or empty if
	// a file is damaged.
	Pods []Pod
}

// Pod identifies a pod. Namespace and Name are empty if the node does not reveal them.
type Pod struct{ UID, Namespace, Name string }

// ActionKind says what an action does. Treat an unknown kind as [ActionManual].
type ActionKind string

const (
	ActionDrain         ActionKind = "drain"          // drain the node
	ActionSetConfig     ActionKind = "set-config"     // set Field to Value
	ActionRemoveConfig  ActionKind = "remove-config"  // remove Field
	ActionCorrectConfig ActionKind = "correct-config" // edit the configuration as Text says
	ActionOnlineCPUs    ActionKind = "online-cpus"    // bring CPUs online
	ActionRestoreFile   ActionKind = "restore-file"   // put a copy of a file back
	ActionRunFix        ActionKind = "run-fix"        // run Command
	ActionDeleteFile    ActionKind = "delete-file"    // delete a state file
	ActionStartService  ActionKind = "start-service"  // start the kubelet
	ActionRestartPods   ActionKind = "restart-pods"   // restart the affected pods
	ActionRestartPlugin ActionKind = "restart-plugin" // restart any one device plugin
	ActionManual        ActionKind = "manual"         // follow Text
)

// Action is one step towards [OutcomeYes].
type Action struct {
	Kind ActionKind
	Text string // the instruction for people
	// File is the file to change, if it is known. Field and Value are as in [Options.Settings],
	// where "null" removes a field.
	File, Field, Value string
	CPUs               []int
	// Command is a ckpt fix command line, to run on the node as root. It contains the placeholder RELEASE if it needs the node's
	// release and that is unknown. Lossy is set if the command includes --allow-loss. Without that flag, ckpt fix takes nothing from
	// a running pod.
	Command string
	Lossy   bool
}

// Gap describes information about the node that Verify could not get.
type Gap struct {
	// Part is what is unknown: "release", "model" (how this kubelet behaves), "configuration",
	// "machine", "cpu-topology", "numa-memory", "state-file", "cgroups", "running-pods",
	// "devices", "runtime", "admission" or "limit" (an input is too large to read).
	Part    string
	Path    string // on the node; may be empty
	Message string
}

// Warning is a finding that neither stops the kubelet nor takes anything from a pod.
type Warning struct {
	Code    string // stable; docs/findings.md lists them
	Message string
}

func resultOf(from *assess.Result) Result {
	snap, a := from.Snapshot, from.Main
	r := Result{Node: snap.Name, Summary: "the kubelet" + a.SentenceWithReasons}
	switch from.Outcome {
	case assess.Good:
		r.Outcome = OutcomeYes
	case assess.Bad:
		r.Outcome = OutcomeNo
	}
	if !from.AnyRelease {
		r.Release = a.Release
		r.Summary = "kubelet " + a.Release + a.SentenceWithReasons
	}
	for _, p := range a.Problems {
		c := Cause{Code: p.Code, Message: p.Message(), Stops: p.Stops, File: p.File, Field: p.Field}
		for _, uid := range p.Affected() {
			c.Pods = append(c.Pods, Pod{uid, snap.Pods[uid].Namespace, snap.Pods[uid].Name})
		}
		r.Causes = append(r.Causes, c)
	}
	for _, do := range a.Actions {
		if !do.Instead { // a caller that works through the list must not run an alternative too
			r.Actions = append(r.Actions, Action{Kind: ActionKind(do.Kind), Text: do.Text, File: do.File, Field: do.Field, Value: do.Value,
				CPUs: append([]int(nil), do.CPUs.List()...), Command: do.Command, Lossy: do.AllowLoss})
		}
	}
	gaps := snap.Gaps
	if a.Gap != nil {
		gaps = append(gap.List{*a.Gap}, gaps...)
	}
	for _, g := range gaps {
		if g := (Gap{string(g.Part), g.Path, g.Err.Error()}); !slices.Contains(r.Gaps, g) {
			r.Gaps = append(r.Gaps, g)
		}
	}
	for _, f := range from.Warnings {
		r.Warnings = append(r.Warnings, Warning{f.Code, f.Message})
	}
	return r
}
