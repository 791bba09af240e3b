package assess

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// setAction returns the action that sets a configuration field to a YAML value. Its text names the file, flag or
// distribution setting in which the change will not be overwritten.
func (s *Scenario) setAction(field, value string) Action {
	return s.setActionAt(s.placeOf(field), field, value)
}

// setActionAt is setAction for a given place, which need not be the one that decides the field's value.
func (s *Scenario) setActionAt(place config.Place, field, value string) Action {
	a, where := s.editAction(SetConfig, place, field, strings.Trim(value, `"`))
	switch group, key, nested := strings.Cut(field, "."); {
	case s.isBottlerocketSetting(a):
		a.Flag, a.Text = "", s.bottlerocketInstruction(a)
	case a.Flag != "" && nested:
		a.Text = fmt.Sprintf("in %s set %s in %s", where, config.FlagPair(a.Flag, key, a.Value), a.Flag)
	case a.Flag != "" && s.Node.FlagList != "" && path.Ext(a.File) == ".yaml":
		name := strings.TrimPrefix(a.Flag, "--")
		a.Text = fmt.Sprintf("in %s under %s set %s=%s", where, s.Node.FlagList, name, config.FlagValue(a.Flag, a.Value))
	case a.Flag != "":
		a.Text = fmt.Sprintf("in %s set %s=%s", where, a.Flag, config.FlagValue(a.Flag, a.Value))
	case nested:
		a.Text, a.YAML = fmt.Sprintf("in %s under %s set %s: %s", where, group, key, value), value
	default:
		a.Text, a.YAML = fmt.Sprintf("in %s set %s: %s", where, field, value), value
	}
	return a
}

// setTextAction is setAction for a value that may need quotes in YAML.
func (s *Scenario) setTextAction(field, value string) Action {
	return s.setAction(field, s.Node.Source.Literal(field, value))
}

// removeAction returns the action that removes a configuration field.
func (s *Scenario) removeAction(field string) Action {
	a, where := s.editAction(RemoveConfig, s.placeOf(field), field, "null")
	switch group, key, nested := strings.Cut(field, "."); {
	case s.isBottlerocketSetting(a):
		a.Flag, a.Text = "", s.bottlerocketInstruction(a)
	case a.Flag != "" && nested:
		a.Text = fmt.Sprintf("in %s take %s out of %s", where, key, a.Flag)
	case nested:
		a.lead, a.key = fmt.Sprintf("in %s under %s remove ", where, group), key
		a.Text = a.lead + a.key
	default:
		a.Text = fmt.Sprintf("in %s remove %s", where, cmp.Or(a.Flag, field))
	}
	return a
}

// editAction returns an action that edits a field of the configuration, still without its Text. where names the file or
// other place of the edit, for the caller to use in that text.
func (s *Scenario) editAction(kind Kind, place config.Place, field, value string) (a Action, where string) {
	where, file := s.persistentLocation(place)
	edit := &config.Edit{Place: place, Field: field, Value: value}
	return Action{Kind: kind, File: file, Field: field, Value: value, Flag: place.Flag, edit: edit}, where
}

// changing returns a candidate that consists of these actions.
func changing(actions ...Action) candidate { return candidate{actions: actions} }

// givingUp returns a candidate whose actions give up what a setting was for, such as removing an option. The search
// prefers other candidates.
func givingUp(actions ...Action) candidate { return candidate{actions: actions, concedes: true} }

// noting returns the candidate with a note.
func (c candidate) noting(note string) candidate {
	c.note = note
	return c
}

// placeOf returns the file or flag that sets a field now or, if none does, where it would be set. On a node without
// configuration files that is a flag.
func (s *Scenario) placeOf(field string) config.Place {
	place := s.Node.Source.Place(field)
	if place == (config.Place{}) && s.Node.Origin != node.Presumed && s.Node.Source.Dir == nil {
		place.Flag = config.FlagFor(field)
	}
	return place
}

// persistentLocation says where an operator has to change the setting at place so that the node does not overwrite it.
// where is a phrase for the instruction. file is the same as a path, or empty if the place is no file on the node.
func (s *Scenario) persistentLocation(place config.Place) (where, file string) {
	n := s.Node
	file = place.File
	switch {
	case place.Flag != "":
		file = n.FlagFile(place.Flag)
	case n.Origin == node.Presumed:
		file = cmp.Or(file, node.ConfigFile)
	}
	switch {
	case file != "" && !n.IsGenerated(file):
		return file, file
	case n.GeneratedFrom != "":
		return n.GeneratedFrom, ""
	case place.Flag != "":
		return "the kubelet's command line", ""
	case n.Source.Dir != nil:
		return "a drop-in in " + n.Source.Dir.Name, ""
	}
	return "a configuration file that --config names", ""
}

// locationOf names the place where an operator changes a field.
func (s *Scenario) locationOf(field string) string {
	where, _ := s.persistentLocation(s.placeOf(field))
	return where
}
