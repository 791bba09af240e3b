package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// settingActions returns the actions that put the --set changes into the node's configuration, except for fields
// that one of others already changes.
func (s *Scenario) settingActions(others []Action) (actions []Action) {
	for _, setting := range s.Settings {
		field, value, _ := strings.Cut(setting, "=")
		setsSameField := func(a Action) bool {
			asFlag := !strings.Contains(a.Field, ".") && config.FlagFor(a.Field) == "--"+field
			return a.Field == field || asFlag
		}
		switch {
		case slices.ContainsFunc(others, setsSameField):
		case strings.Contains(field, "-") && !strings.Contains(field, "."):
			actions = append(actions, Action{Kind: SetConfig, Field: field, Value: value, Text: "give the kubelet the flag --" + setting})
		case isRemoval(setting):
			actions = append(actions, s.removeAction(field))
		default:
			actions = append(actions, s.setAction(field, s.Node.Source.Literal(field, value)))
		}
	}
	return actions
}

// redirectActionsToSetFlags replaces d's actions with "correct or leave out --set …" if the value to change comes
// from --set, so that no file on the node has it. A value known to work goes into d.note.
func (s *Scenario) redirectActionsToSetFlags(d *Problem, p problem.Problem) {
	var blamed []string
	suggestion := ""
	for _, a := range d.Actions {
		switch a.Kind {
		case CorrectConfig, RemoveConfig:
			blamed = addOnce(blamed, s.settingsBehind(p)...)
		case SetConfig:
			overridden := slices.DeleteFunc(slices.Clone(s.Settings), func(setting string) bool {
				return !setsField(setting, a.Field) && !strings.HasPrefix(setting, a.Field+"=")
			})
			if len(overridden) > 0 {
				blamed = addOnce(blamed, overridden...)
				suggestion += setFlags([]string{a.Field + "=" + a.Value})
			}
		}
	}
	if len(blamed) > 0 {
		d.Actions = []Action{{Kind: CorrectConfig, Field: p.Field, Text: "correct or leave out" + setFlags(blamed), inQuestion: true}}
	}
	if suggestion != "" {
		d.note = "try" + suggestion
	}
}

// settingsBehind returns the --set changes that cause a problem; all of them if only they make the configuration
// unreadable.
func (s *Scenario) settingsBehind(p problem.Problem) []string {
	causes := slices.DeleteFunc(slices.Clone(s.Settings), func(setting string) bool { return !isCause(setting, p) })
	release := s.Start.Release
	onlySettingsFailToDecode := s.Node.Config.In(release).Unreadable && !s.Node.Configured.In(release).Unreadable
	if len(causes) == 0 && onlySettingsFailToDecode {
		return s.Settings
	}
	return causes
}

// isCause reports whether a --set change, field=value, gives the value that a problem is about.
func isCause(setting string, p problem.Problem) bool {
	if p.Cause == problem.Overcommitted { // its field is a resource
		fields := []string{"systemReserved." + p.Field, "kubeReserved." + p.Field, "evictionHard." + p.Field + ".available"}
		return slices.ContainsFunc(fields, func(field string) bool { return setsField(setting, field) })
	}
	isRefusedArg := p.Arg == "--"+setting && !isRemoval(setting)
	return isRefusedArg || setsField(setting, p.Field)
}

// setsField reports whether a --set change gives field a value: directly, through its parent or flag, or by one of
// its keys. A removal does not.
func setsField(setting, field string) bool {
	name, value, _ := strings.Cut(setting, "=")
	group, key, _ := strings.Cut(field, ".")
	setsGroup := name == group || "--"+name == config.FlagFor(field)
	setsKeyInGroup := setsGroup && strings.Contains(value, key)
	setsPartOfField := key == "" && strings.HasPrefix(name, field+".")
	return !isRemoval(setting) && (name == field || setsKeyInGroup || setsPartOfField)
}

// isRemoval reports whether a --set change is field=null, which removes the field.
func isRemoval(setting string) bool {
	_, value, _ := strings.Cut(setting, "=")
	return value == "null"
}

// setFlags formats settings as " --set field=value" each, quoted for a shell.
func setFlags(settings []string) (flags string) {
	for _, setting := range settings {
		flags += " --set " + termtext.ShellWord(setting)
	}
	return flags
}
