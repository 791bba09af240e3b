package assess

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// settingActions returns the actions that make the user's --set changes in the node's configuration. It skips values
// that the node already has, and fields that one of the other actions edits.
func (s *Scenario) settingActions(others []Action) (actions []Action) {
	for i, setting := range s.Settings {
		field, value, _ := strings.Cut(setting, "=")
		isFlag := strings.Contains(field, "-") && !strings.Contains(field, ".")
		setsSameField := func(a Action) bool {
			asFlag := !strings.Contains(a.Field, ".") && config.FlagFor(a.Field) == "--"+field
			return a.Field == field || asFlag
		}
		setAgain := slices.ContainsFunc(s.Settings[i+1:], func(later string) bool { return strings.HasPrefix(later, field+"=") })
		switch {
		case slices.ContainsFunc(others, setsSameField), setAgain && !isFlag:
		case s.Node.OwnSource.Has(setting, s.Start.Release):
		case isFlag:
			where, file := s.persistentLocation(config.Place{Flag: "--" + field})
			actions = append(actions, Action{Kind: SetConfig, File: file, Field: field, Value: value, Flag: "--" + field,
				Text: "in " + where + " set --" + setting})
		case isRemoval(setting):
			actions = append(actions, s.removeAction(field))
		default:
			actions = append(actions, s.setTextAction(field, value))
		}
	}
	return actions
}

// asksAbout reports whether the user sets or removes any of the fields with --set.
func (s *Scenario) asksAbout(fields ...string) bool {
	return slices.ContainsFunc(fields, func(field string) bool { return len(s.settingsOf(field)) > 0 })
}

// editsAskedField reports whether an action edits a field that a --set change is about.
func (s *Scenario) editsAskedField(a Action) bool { return a.edit != nil && s.asksAbout(a.Field) }

// settingsOf returns the --set changes that give a field a value, or remove it.
func (s *Scenario) settingsOf(field string) []string {
	return slices.DeleteFunc(slices.Clone(s.Settings), func(setting string) bool {
		return !setsField(setting, field) && !strings.HasPrefix(setting, field+"=")
	})
}

// respectingQuestion returns the candidates for a problem without those that take back a --set change, since the user
// asks how to make that change. Only if the kubelet refuses the configuration are those kept, as the last choice.
func (s *Scenario) respectingQuestion(p problem.Problem, all []candidate) []candidate {
	var respecting, overriding []candidate
	for _, c := range all {
		overrides := slices.ContainsFunc(c.actions, s.editsAskedField)
		switch {
		case !overrides:
			respecting = append(respecting, c)
		case isConfigProblem(p):
			c.overrides = true
			overriding = append(overriding, c)
		}
	}
	return append(respecting, overriding...)
}

// adviceOnBadSettings checks whether the plan t corrects a value that the user gave with --set; blamed reports that. If
// so, the solution is to correct that flag and ask again. No file on the node has the value, so the plan's own edits
// would mislead.
func (s *Scenario) adviceOnBadSettings(t *trial) (out solution, blamed bool) {
	var wrong, better []string
	field := ""
	for _, st := range t.steps {
		var own []string
		for _, a := range st.actions {
			if a.edit != nil {
				own = append(own, s.settingsOf(a.Field)...)
			} else if a.Kind == CorrectConfig {
				own = append(own, s.settingsBehind(st.Problem)...)
			}
		}
		if len(own) > 0 {
			wrong, field = addOnce(wrong, own...), cmp.Or(field, st.Field)
		}
	}
	if wrong == nil {
		return out, false
	}
	for _, a := range t.actions() {
		if a.Kind == SetConfig && s.asksAbout(a.Field) {
			better = append(better, a.Field+"="+a.Value)
		}
	}
	out.actions = []Action{{Kind: CorrectConfig, Field: field, Text: "correct or leave out" + setFlags(wrong)}}
	if better != nil {
		out.notes = []string{"try" + setFlags(better)}
	}
	for _, p := range decisiveProblems(s.problems()) {
		out.problems = append(out.problems, s.describe(p))
	}
	return out, true
}

// settingsBehind returns the --set changes that cause a problem. If no single one does, but the configuration is
// unreadable only with them, it returns them all.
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
	if p.Cause == problem.BadValue { // a file has it
		return false
	}
	if p.Cause == problem.Overcommitted { // its field is a resource
		fields := []string{"systemReserved." + p.Field, "kubeReserved." + p.Field, "evictionHard." + p.Field + ".available"}
		return slices.ContainsFunc(fields, func(field string) bool { return setsField(setting, field) })
	}
	isRefusedArg := p.Arg == "--"+setting && !isRemoval(setting)
	return isRefusedArg || setsField(setting, p.Field)
}

// setsField reports whether setting, a --set change, gives field a value. It may name the field itself, its flag, the
// map that the field is a key of, or a key within the field. Removing a field with "null" does not count.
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
