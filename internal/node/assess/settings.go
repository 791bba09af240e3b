package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// planned returns the actions that apply the settings being asked about, except those that
// other actions give another value.
func (s *Scenario) planned(others []Action) (actions []Action) {
	for _, setting := range s.Settings {
		switch field, value, _ := strings.Cut(setting, "="); {
		case slices.ContainsFunc(others, func(a Action) bool {
			return a.Field == field || !strings.Contains(a.Field, ".") && config.FlagFor(a.Field) == "--"+field
		}):
		case strings.Contains(field, "-") && !strings.Contains(field, "."):
			actions = append(actions, Action{Kind: SetConfig, Field: field, Value: value, Text: "give the kubelet the flag --" + setting})
		case removes(setting):
			actions = append(actions, s.remove(field))
		default:
			actions = append(actions, s.set(field, s.Node.Source.Literal(field, value)))
		}
	}
	return actions
}

// blameSettings replaces an edit of the node's configuration with one of the question, if the
// value to correct or remove is only being asked about. No file on the node has that value.
func (s *Scenario) blameSettings(t *Problem, p problem.Problem) {
	if !slices.ContainsFunc(t.Actions, func(a Action) bool { return a.Kind == CorrectConfig || a.Kind == RemoveConfig }) {
		return
	}
	release := s.Answer.Release
	undecodable := s.Node.Config.In(release).Unreadable && !s.Node.Configured.In(release).Unreadable
	blamed := slices.DeleteFunc(slices.Clone(s.Settings), func(setting string) bool { return !isCause(setting, p) })
	if len(blamed) == 0 && undecodable {
		blamed = s.Settings
	}
	if len(blamed) > 0 {
		t.Actions = []Action{{Kind: CorrectConfig, Field: p.Field, Text: "correct or leave out" + setFlags(blamed), inQuestion: true}}
	}
}

// isCause reports whether a setting gives the value that a problem is about.
func isCause(setting string, p problem.Problem) bool {
	if p.Cause == problem.Overcommitted { // its field is a resource
		return sets(setting, "systemReserved."+p.Field) || sets(setting, "kubeReserved."+p.Field) || sets(setting, "evictionHard."+p.Field+".available")
	}
	return sets(setting, p.Field) || p.Arg == "--"+setting && !removes(setting)
}

// sets reports whether a setting gives a field its value.
func sets(setting, field string) bool {
	name, value, _ := strings.Cut(setting, "=")
	group, key, _ := strings.Cut(field, ".")
	whole := name == group || "--"+name == config.FlagFor(field)
	return !removes(setting) && (name == field || whole && strings.Contains(value, key) || key == "" && strings.HasPrefix(name, field+"."))
}

func removes(setting string) bool {
	_, value, _ := strings.Cut(setting, "=")
	return value == "null"
}

// setFlags are the flags that ask about settings, with a space before each.
func setFlags(settings []string) (flags string) {
	for _, setting := range settings {
		flags += " --set " + termtext.ShellWord(setting)
	}
	return flags
}
