package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// ckpt trusts --kubelet-flags. So a suggested command must have the flags that the kubelet has when the operator runs that command.

// NodeFlags are the flags with which a suggested command reads the same node.
type NodeFlags struct {
	// Local are the flags that name paths on this machine, such as --root, with a space before each.
	Local string
	// Kubelet is the masked value of --kubelet-flags, or nil if the user has not given that flag.
	Kubelet *string
	// GatesAndOnly are --gates and --only, with a space before each.
	GatesAndOnly string
}

// String returns the flags quoted for a shell, with a space before each.
func (f NodeFlags) String() string {
	if f.Kubelet == nil {
		return f.Local + f.GatesAndOnly
	}
	return f.Local + " --kubelet-flags " + termtext.ShellWord(*f.Kubelet) + f.GatesAndOnly
}

// After returns the flags that describe the node once the steps are taken.
func (f NodeFlags) After(steps []Action) NodeFlags {
	edits := filter(steps, func(a Action) bool { return a.editLine != nil && !a.Instead })
	if f.Kubelet == nil || len(edits) == 0 {
		return f
	}
	line, _ := config.ParseLine(*f.Kubelet) // the node was read with this line, so it is valid
	for _, a := range edits {
		line = a.editLine(line)
	}
	f.Kubelet = new(line.String())
	return f
}

// after returns a copy of the action, whose ckpt command describes the node once the steps are taken.
func (a Action) after(steps []Action) Action {
	if a.ckpt == nil || a.ckpt.precedesSteps {
		return a
	}
	c := *a.ckpt
	c.earlier = steps
	return a.running(c)
}

// EditsGivenFlags reports whether a step of the result changes what the user has given as --kubelet-flags.
func (r *Result) EditsGivenFlags() bool {
	return r.Options.Flags.Kubelet != nil && slices.ContainsFunc(r.Main.Actions, Action.editsFlag)
}

// withEditedFlags returns a copy of a procedure, in which each ckpt command follows the edits before it. Alternatives stay as they are.
func withEditedFlags(procedure []Action) []Action {
	updated := slices.Clone(procedure)
	for i, a := range procedure {
		if !a.Instead {
			updated[i] = a.after(procedure[:i])
		}
	}
	return updated
}

// withFlagsEditedBy is like withEditedFlags, for actions that are printed apart from the procedure to which they belong.
func withFlagsEditedBy(procedure []Action, part ...Action) (updated []Action) {
	for _, a := range part {
		earlier := filter(procedure, func(step Action) bool { return step.phase() <= a.phase() })
		updated = append(updated, a.after(earlier))
	}
	return updated
}

// flagsReminder returns the end of an instruction that lets the operator choose new values for the fields. ckpt cannot put
// those values into later commands. The result is "" without --kubelet-flags, or if the fields are edited in files.
func (s *Scenario) flagsReminder(fields ...string) string {
	var flags []string
	for _, field := range fields {
		flags = addOnce(flags, s.placeOf(field).Flag)
	}
	if s.Flags.Kubelet == nil || len(flags) == 0 {
		return ""
	}
	return "; put any new value of " + strings.Join(flags, " or ") + " into --kubelet-flags of later ckpt commands too"
}

// choosing completes an action in which the operator chooses new values for the fields.
func (s *Scenario) choosing(a Action, fields ...string) Action {
	reminder := s.flagsReminder(fields...)
	a.Text += reminder
	a.choosesFlag = reminder != ""
	return a
}

// choosingArgument completes an action in which the operator chooses how to correct an argument of the kubelet. Later commands keep
// the faulty argument, so that they fail until the operator has corrected it there too.
func (s *Scenario) choosingArgument(a Action) Action {
	a.editLine, a.choosesFlag = nil, true
	if s.Flags.Kubelet != nil {
		a.Text += "; make the same change in --kubelet-flags of later ckpt commands"
	}
	return a
}

// noteOnAssumedGates returns a note if the steps rely on --gates, and ckpt cannot compare those with the node's own settings.
func (s *Scenario) noteOnAssumedGates(steps []Action) string {
	assumesGates := len(s.Node.AskedGates)+len(s.Node.Gates) > 0 && s.Flags.Kubelet != nil && s.Node.Overridden == nil
	if !assumesGates || !slices.ContainsFunc(steps, func(a Action) bool { return a.ckpt != nil }) {
		return ""
	}
	return "these steps assume that the kubelet already has the feature gates of --gates. " +
		"To plan a change of a gate, ask again with --set featureGates.NAME=VALUE instead"
}
