package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/config"
)

// ckpt trusts --kubelet-flags. So a suggested command must have the flags that the kubelet has when the operator runs that command.

// FlagsAfter returns the flags that describe the node once the steps are taken.
func FlagsAfter(f NodeFlags, steps []Action) NodeFlags {
	if f.Kubelet != nil {
		f.Kubelet = new(lineAfter(*f.Kubelet, steps))
	}
	return f
}

// lineAfter returns the kubelet's command line once the steps are taken.
func lineAfter(line config.Line, steps []Action) config.Line {
	for _, a := range steps {
		if a.editLine != nil && !a.Instead {
			line = a.editLine(line)
		}
	}
	return line
}

// A wholeFlag is the flag in an instruction that changes one of its keys, but shows them all.
type wholeFlag struct {
	line config.Line // before all steps
	text string      // such as --kube-reserved=cpu=1,memory=1Gi
}

// wholeFlagAfter returns the flag that the action leaves in line, once the earlier steps are taken.
func (a Action) wholeFlagAfter(line config.Line, earlier []Action) *wholeFlag {
	edited := a.editLine(lineAfter(line, earlier))
	text := edited.Flag(a.Flag)
	if edited.Repeats(a.Flag) {
		text += " (that flag can pass only one option, so to keep the others, move all options to the configuration)"
	}
	return &wholeFlag{line, text}
}

// after returns a copy of the action, whose ckpt command, whole flag or removal describes the node once the steps are taken.
func (a Action) after(steps []Action) Action {
	if a.removal != nil {
		return a.withRemovalAfter(steps)
	}
	if old := a.wholeFlag; old != nil {
		a.wholeFlag = a.wholeFlagAfter(old.line, steps)
		a.Text = strings.Replace(a.Text, old.text, a.wholeFlag.text, 1)
	}
	if a.ckpt == nil || a.ckpt.precedesSteps {
		return a
	}
	c := *a.ckpt
	c.earlier = steps
	return a.running(c)
}

// withEditedFlags returns a copy of a procedure, in which each ckpt command has the kubelet's flags as the earlier steps have edited
// them. Alternatives stay as they are.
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
func (ed editor) flagsReminder(fields ...string) string {
	if ed.Flags.Kubelet == nil {
		return ""
	}
	var flags []string
	for _, field := range fields {
		flags = addOnce(flags, ed.localPlaceOf(field).Flag)
	}
	if len(flags) == 0 {
		return ""
	}
	return "; put any new value of " + strings.Join(flags, " or ") + " into --kubelet-flags of later ckpt commands too"
}

// choosing adds the reminder about --kubelet-flags to an action in which the operator chooses new values for the fields.
func (ed editor) choosing(a Action, fields ...string) Action {
	reminder := ed.flagsReminder(fields...)
	a.Text += reminder
	a.choosesFlag = reminder != ""
	return a
}

// choosingArgument is like choosing, for an argument of the kubelet that the operator has to correct. Later commands keep
// the faulty argument, so that they fail until the operator has corrected it there too.
func (ed editor) choosingArgument(a Action) Action {
	a.editLine, a.choosesFlag = nil, true
	if ed.Flags.Kubelet != nil {
		a.Text += "; make the same change in --kubelet-flags of later ckpt commands"
	}
	return a
}

// noteOnAssumedGates returns a note if the steps rely on --gates, and ckpt cannot compare those with the node's own settings.
func (ed editor) noteOnAssumedGates(steps []Action) string {
	assumesGates := len(ed.Node.AskedGates)+len(ed.Node.Gates) > 0 && ed.Flags.Kubelet != nil && ed.Node.Overridden == nil
	if !assumesGates || !slices.ContainsFunc(steps, func(a Action) bool { return a.ckpt != nil }) {
		return ""
	}
	return "these steps assume that the kubelet already has the feature gates of --gates. " +
		"To plan a change of a gate, ask again with --set featureGates.NAME=VALUE instead"
}
