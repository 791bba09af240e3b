package assess

import (
	"bytes"
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// An editor makes the actions that change the kubelet's configuration.
type editor struct{ *Scenario }

// set returns the action that sets a configuration field to a YAML value. Its text names the file, flag or
// distribution setting in which the change will not be overwritten. A place on the node is preferred.
func (ed editor) set(field, value string) Action {
	place, local := ed.placeOf(field), ed.localPlaceOf(field)
	edit := config.Edit{Place: place, Field: field, Value: strings.Trim(value, `"`)}
	if local != place && ed.Node.Source.CanOverride(edit, local, ed.Start.Release) {
		place = local
	}
	return ed.setAt(place, field, value)
}

// setAt returns the action that sets a configuration field to a YAML value in the given file or flag. That place need
// not be the one that decides the field's value now. The instruction is worded for the kind of place: a Bottlerocket
// setting, a flag, or a YAML file.
func (ed editor) setAt(place config.Place, field, value string) Action {
	// a.Value is the value as --set takes it, without YAML's quotes. Only an instruction for a YAML field keeps the quotes.
	a, where := editAction(ed.Node, SetConfig, place, field, strings.Trim(value, `"`))
	group, key, nested := place.Split(field)
	isFlag := a.Flag != ""
	// k3s and RKE2 list the kubelet's flags in a YAML file, without their dashes.
	isInFlagList := isFlag && ed.Node.FlagList != "" && path.Ext(a.File) == ".yaml"
	switch {
	case isBottlerocketSetting(ed.Node, a):
		a.Text = ed.bottlerocketInstruction(a)
		a.Flag = "" // the operator changes the setting, not a flag that is generated from it
	case isFlag && nested && ed.Node.EditRoute().FlagOption != "": // a second occurrence of the flag would replace the first
		line := ed.Node.OwnSource.Line
		if line.Flag(a.Flag) == "" {
			a.edit.Initial = ed.Node.Source.InitialValue(*a.edit, ed.Start.Release)
		}
		a.wholeFlag = a.wholeFlagAfter(line, nil)
		a.Text = fmt.Sprintf("in %s set %s", where, a.wholeFlag.text)
	case isFlag && nested: // "set cpu=1 in --kube-reserved", even in a list of flags, because only one key changes
		pair := config.FlagPair(a.Flag, key, a.Value)
		a.Text = fmt.Sprintf("in %s set %s in %s", where, pair, a.Flag) + hintToQuote(a.File, pair)
	case isInFlagList: // "under kubelet-arg set max-pods=50"
		name := strings.TrimPrefix(a.Flag, "--")
		a.Text = fmt.Sprintf("in %s under %s set %s=%s", where, ed.Node.FlagList, name, config.FlagValue(a.Flag, a.Value))
	case isFlag: // "set --max-pods=50"
		flagValue := config.FlagValue(a.Flag, a.Value)
		a.Text = fmt.Sprintf("in %s set %s=%s", where, a.Flag, flagValue) + hintToQuote(a.File, flagValue)
	case nested: // "under kubeReserved set cpu: 1"
		a.Text, a.YAML = fmt.Sprintf("in %s under %s set %s: %s", where, group, key, value), value
	default: // "set maxPods: 50"
		a.Text, a.YAML = fmt.Sprintf("in %s set %s: %s", where, field, value), value
	}
	if mayDropTalosDefaults(ed.Node, a) {
		a.Text += ", and list the other keys of systemReserved with their current values, or Talos drops its defaults for them"
	}
	return ed.withHintToRepeat(a)
}

// setText returns the action that sets a configuration field to a plain value. It puts the value in quotes if YAML
// needs them.
func (ed editor) setText(field, value string) Action {
	return ed.set(field, ed.Node.Source.Literal(field, value))
}

// remove returns the action that removes a field, or one key of it, from the file, flag or distribution setting that
// sets it.
func (ed editor) remove(field string) Action { return ed.removeAt(ed.placeOf(field), field) }

func (ed editor) removeAt(place config.Place, field string) Action {
	const removal = "null" // as in --set FIELD=null
	a, where := editAction(ed.Node, RemoveConfig, place, field, removal)
	switch group, key, nested := place.Split(field); {
	case isBottlerocketSetting(ed.Node, a):
		a.Text = ed.bottlerocketInstruction(a)
		a.Flag = "" // the operator changes the setting, not a flag that is generated from it
	case nested && config.TakesOnePair(a.Flag) && ed.Node.Source.Line.KeptItems(a.Flag, key) == nil:
		a.Text = fmt.Sprintf("in %s remove the flag %s that sets %s", where, a.Flag, key)
	case a.Flag != "" && nested:
		a.Text = fmt.Sprintf("in %s remove %s from %s", where, key, a.Flag)
		files := ed.Node.Source
		files.Line = config.Line{}
		emptyFlagOverridesFiles := group != "featureGates" && files.Sets(group)
		emptyFlagOverridesDefaults := group == "evictionHard" && ed.Node.Source.Line.HasItems(a.Flag)
		if emptyFlagOverridesFiles || emptyFlagOverridesDefaults || config.TakesOnePair(a.Flag) {
			a.Text += " (and remove that flag if it is then empty)"
		}
	case nested:
		a.removal = &keyRemoval{lead: fmt.Sprintf("in %s under %s remove ", where, group), key: key, ed: ed}
		a.removal.emptiedMap = ed.Node.Source.EmptiedMap(*a.edit, nil, ed.Start.Release)
		a.Text = removalText(a.removal)
	default:
		a.Text = fmt.Sprintf("in %s remove %s", where, cmp.Or(a.Flag, field))
	}
	return ed.withHintToRepeat(a)
}

// withHintToRepeat tells the operator to repeat --cpu-manager-policy-options if the edit leaves several options in that flag.
// The kubelet does not split its value at commas.
func (ed editor) withHintToRepeat(a Action) Action {
	mayRepeat := ed.Node.EditRoute().FlagOption == "" // k0s passes each flag only once
	if a.Flag != "" && mayRepeat && a.editLine(ed.Node.Source.Line).Repeats(a.Flag) {
		a.Text += "; that flag takes only one option, so repeat the flag for each option, or move all options to the configuration"
	}
	return a
}

// hintToQuote returns the end of an instruction that puts a flag's value into a file, if a shell may misread that value there.
// It does not add the quotes itself, because the flag may be in a variable that has them already.
func hintToQuote(file, value string) string {
	if value == "" || termtext.ShellWord(value) == value || !node.MayBeReadByShell(file) {
		return ""
	}
	return "; keep the value inside quotes, so that no shell interprets it"
}

// editAction returns an action that edits a field of the configuration, still without its Text. where names the file or
// other place of the edit, for the caller to use in that text.
func editAction(n *node.Snapshot, kind Kind, place config.Place, field, value string) (a Action, where string) {
	where, file := persistentLocation(n, place)
	edit := &config.Edit{Place: place, Field: field, Value: value}
	a = Action{Kind: kind, File: file, Field: field, Value: value, Flag: place.Flag, edit: edit}
	if place.Flag != "" {
		a.editLine = func(l config.Line) config.Line { return l.Edited(*edit) }
	}
	return a, where
}

// placeOf returns the file or flag in which to change a field. It is the first of these that applies:
//   - the file or flag that sets the field now;
//   - the main configuration file;
//   - an empty place, if the command line is unknown or there is a directory for drop-ins. [persistentLocation] then
//     normally names kubeadm's usual file, or a new drop-in;
//   - the field's flag.
func (ed editor) placeOf(field string) config.Place {
	n := ed.Node
	if place := n.Source.Place(field); place != (config.Place{}) {
		return place
	}
	isCommandLineUnknown := n.Origin == node.Presumed && ed.Flags.Kubelet == nil
	if hasDropInDir := n.Source.Dir != nil; isCommandLineUnknown || hasDropInDir {
		return config.Place{}
	}
	return config.Place{Flag: config.FlagFor(field)}
}

// persistentLocation says where an operator has to change the setting at place. If the node generates the file that has
// the setting, an edit of that file would be overwritten, so the result names what the file is generated from.
//
// where is a phrase for the instruction. file is the path of the file to edit, or "" if there is no such file.
func persistentLocation(n *node.Snapshot, place config.Place) (where, file string) {
	file = fileOfPlace(n, place)
	route := n.EditRoute()
	switch {
	case place.Flag != "" && route.FlagOption != "": // an archive may not name the service's file
		return "the " + route.FlagOption + " of " + cmp.Or(file, "the node's service"), file
	case file != "" && !n.IsGenerated(file):
		return file, file
	case place.Flag != "" && route.FlagSource != "":
		return route.FlagSource, ""
	case n.GeneratedFrom != "":
		return n.GeneratedFrom, ""
	case place.Flag != "":
		return "the kubelet's command line", ""
	case n.Source.Dir != nil:
		return "a drop-in in " + n.Source.Dir.Name, ""
	}
	return "a configuration file that --config names", ""
}

// fileOfPlace returns the path of the file that has the setting or flag at place, even if the node generates that file.
// It returns "" if no such file is known.
func fileOfPlace(n *node.Snapshot, place config.Place) string {
	switch {
	case place.Flag != "":
		return n.FlagFile(place.Flag)
	case place.File == "" && n.Origin == node.Presumed: // the command line is unknown, so the usual file is assumed
		return node.ConfigFile
	}
	return place.File
}

func (ed editor) enableGates(gates ...string) (actions []Action) {
	for _, gate := range gates {
		actions = append(actions, ed.set("featureGates."+gate, "true"))
	}
	return actions
}

// lineAction returns an action that edits the kubelet's command line, in the file that has the argument arg.
// instruction tells the operator what to do there, and change makes the same edit in a simulation.
func lineAction(snap *node.Snapshot, arg, instruction string, change func(config.Line) config.Line) Action {
	where, file := persistentLocation(snap, config.Place{Flag: arg})
	return Action{Kind: CorrectConfig, File: file, Flag: arg, Text: "in " + where + " " + instruction, editLine: change, effect: func(n *node.Snapshot) {
		n.Source.Line = change(n.Source.Line)
		n.Config = n.Source.Config()
	}}
}

// respellAction returns the action that gives a misspelt field the name that was probably meant. Its Field is the wrong
// name, and its Value the right one.
func respellAction(snap *node.Snapshot, m config.Misspelling) Action {
	where, file := persistentLocation(snap, config.Place{File: m.File})
	text := "in " + where + " change " + m.Name + " to " + m.Meant
	return Action{Kind: CorrectConfig, File: file, Field: m.Name, Value: m.Meant, Text: text,
		effect: func(n *node.Snapshot) { respell(n, m) }}
}

// settingActions returns the actions that make the user's --set changes in the node's configuration. It skips a change
// if a later --set overrides it, if one of the actions in others edits the same field, or if the node already has that value.
// An edit before the drain only brings the kubelet up, so the user's change still follows it.
func (ed editor) settingActions(others []Action) (actions []Action) {
	beforeDrain := filter(others, Action.preparesDrain)
	others = slices.DeleteFunc(slices.Clone(others), Action.preparesDrain)
	for i, setting := range ed.Settings {
		field, value, _ := strings.Cut(setting, "=")
		isFlag := strings.Contains(field, "-") && !strings.Contains(field, ".") // such as max-pods, not maxPods
		isSetAgain := slices.ContainsFunc(ed.Settings[i+1:], func(later string) bool { return strings.HasPrefix(later, field+"=") })
		isOverridden := isSetAgain && !isFlag // the values of a repeated flag can add up
		nodeHasValue := ed.Node.OwnSource.Has(setting, ed.Start.Release) && !anySetsField(beforeDrain, field)
		if isOverridden || anySetsField(others, field) || nodeHasValue {
			continue
		}
		if isFlag {
			actions = append(actions, ed.setFlag(field, value))
		} else {
			actions = append(actions, ed.changeField(setting)...)
		}
	}
	return actions
}

// changeField returns the actions for a --set that names a field. One edit is normally enough, but earlier files can still supply
// the field, or keys of it. Generated files are left alone, because what they supply may be the distribution's own default.
func (ed editor) changeField(setting string) []Action {
	field, value, _ := strings.Cut(setting, "=")
	var first Action
	if isRemoval(setting) {
		first = ed.remove(field)
	} else {
		first = ed.setText(field, value)
	}
	if first.edit.LeavesFlagWithoutPair(ed.Start.Release) {
		first = ed.removeAt(first.edit.Place, field)
	}
	actions := []Action{first}
	isOwnFile := func(file string) bool { return !ed.Node.IsGenerated(file) }
	for _, file := range ed.Node.OwnSource.FilesToRepeat(*first.edit, ed.Start.Release, isOwnFile) {
		if place := (config.Place{File: file}); isRemoval(setting) {
			actions = append(actions, ed.removeAt(place, field))
		} else {
			actions = append(actions, ed.setAt(place, field, value))
		}
	}
	return actions
}

// setFlag returns the action for a --set that names a flag without its dashes, such as max-pods.
func (ed editor) setFlag(name, value string) Action {
	flag := "--" + name
	where, file := persistentLocation(ed.Node, config.Place{Flag: flag})
	a := Action{Kind: SetConfig, File: file, Field: name, Value: value, Flag: flag, Text: "in " + where + " set " + flag + "=" + value}
	a.editLine = func(l config.Line) config.Line { return l.WithValue(flag, value) }
	if ed.Node.OwnSource.Line.KeptItems(flag, value) != nil {
		a.Text += ", and keep the other values of that flag"
	}
	a.Text += hintToQuote(file, value)
	return ed.withHintToRepeat(a)
}

// asUsersChanges puts "apply your change: " before the text of each action, in place, and returns the actions. They are
// the steps that make the user's own --set changes. Without these words, the user could think that ckpt offers the very
// setting that causes the problem as its fix.
func asUsersChanges(actions []Action) []Action {
	for i := range actions {
		actions[i].Text = "apply your change: " + actions[i].Text
		actions[i].isUsersChange = true
	}
	return actions
}

// anySetsField reports whether any of the actions edits the named setting. name is a field such as maxPods, or a flag
// without its dashes, such as max-pods.
func anySetsField(actions []Action, name string) bool {
	for _, a := range actions {
		// An edit of one key, such as kubeReserved.cpu, does not count as an edit of the flag for the whole map.
		editsWholeFlag := !strings.Contains(a.Field, ".") && config.FlagFor(a.Field) == "--"+name
		if a.Field == name || editsWholeFlag {
			return true
		}
	}
	return false
}

// editsAskedField reports whether an action edits a field that a --set change is about.
func (ed editor) editsAskedField(a Action) bool { return a.edit != nil && ed.asksAbout(a.Field) }

// manualCorrection returns the action that asks the operator to correct the problem's field, argument or configuration
// file, for which ckpt knows no right value. If kubeadm's configuration file is missing or empty, the action has kubeadm
// write it again.
func (ed editor) manualCorrection(p problem.Problem) Action {
	if p.Cause == problem.BadArgument {
		where, file := persistentLocation(ed.Node, config.Place{Flag: cmp.Or(p.Arg, p.Field)})
		return ed.choosingArgument(Action{Kind: CorrectConfig, File: file, Text: "in " + where + " correct " + ed.argumentPhrase(p)})
	}
	if isAboutWholeFile := p.File != "" && p.Field == "" && p.Cause != problem.BadValue; isAboutWholeFile {
		isKubeadmFile := p.File == node.ConfigFile && ed.Node.UsesKubeadm()
		if isKubeadmFile && len(bytes.TrimSpace(ed.Node.Source.Main.Bytes)) == 0 {
			return commands(ed).kubeadmConfigAction()
		}
		return Action{Kind: CorrectConfig, File: p.File, Text: "correct " + p.File}
	}
	place, instruction := ed.placeOf(p.Field), "correct "+cmp.Or(p.Field, "the setting that the kubelet refuses")
	if p.Cause == problem.BadValue { // the problem names the file that has the value
		place = config.Place{File: p.File}
	} else if local := ed.localPlaceOf(p.Field); local != place && p.Field != "" {
		place, instruction = local, "add "+cmp.Or(local.Flag, p.Field)+" with a correct value"
		if group, key, nested := local.Split(p.Field); nested && local.Flag != "" {
			instruction += " for " + key + ", and with the other keys of " + group
		}
	}
	where, file := persistentLocation(ed.Node, place)
	correct := Action{Kind: CorrectConfig, File: file, Field: p.Field, Text: "in " + where + " " + instruction}
	if place.Flag != "" {
		return ed.choosingArgument(correct)
	}
	return correct
}

// argumentPhrase names the argument that the kubelet refuses, by its flag or its position in the unedited command line.
// It never quotes the argument, which may hold a secret. If the argument occurs more than once, as masked secrets do,
// the phrase lists the positions.
func (ed editor) argumentPhrase(p problem.Problem) string {
	if p.Arg == "" {
		return p.Field
	}
	var phrases []string
	for _, position := range ed.original().Node.Source.Line.Positions(p.Arg) {
		phrases = append(phrases, positionPhrase(position))
	}
	const maxPhrases = 4
	if len(phrases) > maxPhrases {
		named, rest := phrases[:maxPhrases-1], phrases[maxPhrases-1:]
		phrases = append(named, strconv.Itoa(len(rest))+" more like them")
	}
	return cmp.Or(words.And(phrases...), "the argument that the kubelet refuses")
}

// positionPhrase describes a position in the kubelet's command line, such as "the 2nd argument after --node-labels".
func positionPhrase(at config.Position) string {
	if at.Flag == "" {
		return "the kubelet's " + ordinal(at.After) + " argument"
	}
	flag := at.Flag
	// Occurrence counts from 1 for a flag that is repeated, and is 0 for a flag that occurs only once.
	if isRepeated := at.Occurrence > 0; isRepeated {
		flag = "the " + ordinal(at.Occurrence) + " " + flag
	}
	switch at.After {
	case 0: // the position is the flag itself, or its value
		return flag
	case 1:
		return "the argument after " + flag
	}
	return "the " + ordinal(at.After) + " argument after " + flag
}

// mayDropTalosDefaults reports whether an action sets one key of systemReserved in the machine configuration of Talos.
// Talos adds its defaults to systemReserved only while no key is set, so the other keys may lose their values.
func mayDropTalosDefaults(n *node.Snapshot, a Action) bool {
	editsMachineConfig := n.IsTalos() && a.File == "" && a.Flag == ""
	return editsMachineConfig && strings.HasPrefix(a.Field, "systemReserved.")
}
