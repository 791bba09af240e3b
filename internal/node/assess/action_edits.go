package assess

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// An editor makes the actions that change the kubelet's configuration.
type editor struct{ *Scenario }

// set returns the action that sets a configuration field to a YAML value. Its text names the file, flag or
// distribution setting in which the change will not be overwritten.
func (ed editor) set(field, value string) Action {
	return ed.setAt(placeOf(ed.Node, field), field, value)
}

// setAt returns the action that sets a configuration field to a YAML value in the given file or flag. That place need
// not be the one that decides the field's value now. The instruction is worded for the kind of place: a Bottlerocket
// setting, a flag, or a YAML file.
func (ed editor) setAt(place config.Place, field, value string) Action {
	a, where := editAction(ed.Node, SetConfig, place, field, strings.Trim(value, `"`))
	switch group, key, nested := strings.Cut(field, "."); {
	case isBottlerocketSetting(ed.Node, a):
		a.Flag, a.Text = "", ed.bottlerocketInstruction(a)
	case a.Flag != "" && nested:
		a.Text = fmt.Sprintf("in %s set %s in %s", where, config.FlagPair(a.Flag, key, a.Value), a.Flag)
	case a.Flag != "" && ed.Node.FlagList != "" && path.Ext(a.File) == ".yaml":
		name := strings.TrimPrefix(a.Flag, "--")
		a.Text = fmt.Sprintf("in %s under %s set %s=%s", where, ed.Node.FlagList, name, config.FlagValue(a.Flag, a.Value))
	case a.Flag != "":
		a.Text = fmt.Sprintf("in %s set %s=%s", where, a.Flag, config.FlagValue(a.Flag, a.Value))
	case nested:
		a.Text, a.YAML = fmt.Sprintf("in %s under %s set %s: %s", where, group, key, value), value
	default:
		a.Text, a.YAML = fmt.Sprintf("in %s set %s: %s", where, field, value), value
	}
	if mayDropTalosDefaults(ed.Node, a) {
		a.Text += ", and list the other keys of systemReserved with their current values, or Talos drops its defaults for them"
	}
	return a
}

// setText returns the action that sets a configuration field to a plain value. It puts the value in quotes if YAML
// needs them.
func (ed editor) setText(field, value string) Action {
	return ed.set(field, ed.Node.Source.Literal(field, value))
}

// remove returns the action that removes a field, or one key of it, from the file, flag or distribution setting that
// sets it.
func (ed editor) remove(field string) Action {
	a, where := editAction(ed.Node, RemoveConfig, placeOf(ed.Node, field), field, "null")
	switch group, key, nested := strings.Cut(field, "."); {
	case isBottlerocketSetting(ed.Node, a):
		a.Flag, a.Text = "", ed.bottlerocketInstruction(a)
	case a.Flag != "" && nested:
		a.Text = fmt.Sprintf("in %s remove %s from %s", where, key, a.Flag)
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
func editAction(n *node.Snapshot, kind Kind, place config.Place, field, value string) (a Action, where string) {
	where, file := persistentLocation(n, place)
	edit := &config.Edit{Place: place, Field: field, Value: value}
	return Action{Kind: kind, File: file, Field: field, Value: value, Flag: place.Flag, edit: edit}, where
}

// placeOf returns the file or flag that sets a field now or, if none does, where it would be set. On a node without
// configuration files that is a flag.
func placeOf(n *node.Snapshot, field string) config.Place {
	place := n.Source.Place(field)
	if place == (config.Place{}) && n.Origin != node.Presumed && n.Source.Dir == nil {
		place.Flag = config.FlagFor(field)
	}
	return place
}

// persistentLocation says where an operator has to change the setting at place so that the node does not overwrite it.
// where is a phrase for the instruction. file is the same as a path, or empty if the place is no file on the node.
func persistentLocation(n *node.Snapshot, place config.Place) (where, file string) {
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
func locationOf(n *node.Snapshot, field string) string {
	where, _ := persistentLocation(n, placeOf(n, field))
	return where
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
	return Action{Kind: CorrectConfig, File: file, Flag: arg, Text: "in " + where + " " + instruction, effect: func(n *node.Snapshot) {
		n.Source.Line = change(n.Source.Line)
		n.Config = n.Source.Config()
	}}
}

// respellAction returns the action that gives a misspelt field the name that was probably meant. Its Field is the wrong
// name, and its Value the right one.
func respellAction(snap *node.Snapshot, m config.Misspelling) Action {
	where, file := persistentLocation(snap, config.Place{File: m.File})
	return Action{Kind: CorrectConfig, File: file, Field: m.Name, Value: m.Meant, Text: "in " + where + " change " + m.Name + " to " + m.Meant,
		effect: func(n *node.Snapshot) { respell(n, m) }}
}

// settingActions returns the actions that make the user's --set changes in the node's configuration. It skips values
// that the node already has, fields that one of the other actions edits, and a field that a later --set sets again. A
// --set that names a flag is kept even if that flag is repeated.
func (ed editor) settingActions(others []Action) (actions []Action) {
	for i, setting := range ed.Settings {
		field, value, _ := strings.Cut(setting, "=")
		isFlag := strings.Contains(field, "-") && !strings.Contains(field, ".") // such as max-pods, not maxPods
		setsSameField := func(a Action) bool {
			asFlag := !strings.Contains(a.Field, ".") && config.FlagFor(a.Field) == "--"+field
			return a.Field == field || asFlag
		}
		setAgain := slices.ContainsFunc(ed.Settings[i+1:], func(later string) bool { return strings.HasPrefix(later, field+"=") })
		switch {
		case slices.ContainsFunc(others, setsSameField), setAgain && !isFlag:
		case ed.Node.OwnSource.Has(setting, ed.Start.Release):
		case isFlag:
			where, file := persistentLocation(ed.Node, config.Place{Flag: "--" + field})
			actions = append(actions, Action{Kind: SetConfig, File: file, Field: field, Value: value, Flag: "--" + field,
				Text: "in " + where + " set --" + setting})
		case isRemoval(setting):
			actions = append(actions, ed.remove(field))
		default:
			actions = append(actions, ed.setText(field, value))
		}
	}
	return actions
}

// editsAskedField reports whether an action edits a field that a --set change is about.
func (ed editor) editsAskedField(a Action) bool { return a.edit != nil && ed.asksAbout(a.Field) }

// manualCorrection returns the action that asks the operator to correct the problem's field, argument or configuration
// file, for which ckpt knows no right value. If kubeadm's configuration file cannot be read, the action has kubeadm
// write it again.
func (ed editor) manualCorrection(p problem.Problem) Action {
	place := placeOf(ed.Node, p.Field)
	switch {
	case p.Cause == problem.BadArgument:
		where, file := persistentLocation(ed.Node, config.Place{Flag: cmp.Or(p.Arg, p.Field)})
		return Action{Kind: CorrectConfig, File: file, Text: "in " + where + " correct " + ed.argumentPhrase(p)}
	case p.Cause == problem.BadValue:
		place = config.Place{File: p.File}
	case p.Field == "" && p.File == node.ConfigFile && ed.Node.UsesKubeadm() && ed.Node.Source.Main.Err != "":
		return kubeadmConfigAction(ed.Node)
	case p.Field == "" && p.File != "":
		return Action{Kind: CorrectConfig, File: p.File, Text: "correct " + p.File}
	}
	where, file := persistentLocation(ed.Node, place)
	setting := cmp.Or(p.Field, "the setting that the kubelet refuses")
	return Action{Kind: CorrectConfig, File: file, Field: p.Field, Text: "in " + where + " correct " + setting}
}

// argumentPhrase names the refused argument by its flag, or by its position in the line as the operator sees it before
// any edit. It never repeats the argument, which may hold a secret. Masked arguments look alike, so it may name several.
func (ed editor) argumentPhrase(p problem.Problem) string {
	if p.Arg == "" {
		return p.Field
	}
	var all []string
	for _, at := range ed.original().Node.Source.Line.Positions(p.Arg) {
		flag := at.Flag
		if at.Occurrence > 0 {
			flag = "the " + ordinal(at.Occurrence) + " " + flag
		}
		switch {
		case at.Flag == "":
			all = append(all, "the kubelet's "+ordinal(at.After)+" argument")
		case at.After == 0:
			all = append(all, flag)
		case at.After == 1:
			all = append(all, "the argument after "+flag)
		default:
			all = append(all, "the "+ordinal(at.After)+" argument after "+flag)
		}
	}
	const most = 4
	if len(all) > most {
		all = append(all[:most-1], strconv.Itoa(len(all)-most+1)+" more like them")
	}
	return cmp.Or(words.And(all...), "the argument that the kubelet refuses")
}

// kubeadmConfigAction returns the action that has kubeadm write the kubelet's missing configuration file.
func kubeadmConfigAction(n *node.Snapshot) Action {
	if len(n.Files) == 0 && !n.HadPods {
		return Action{Kind: Manual, Text: "run kubeadm init or kubeadm join, which writes the configuration file"}
	}
	// kubeadm backs the file up before it writes, and fails if there is none.
	const command = "sudo touch " + node.ConfigFile + " && sudo kubeadm upgrade node phase kubelet-config"
	return Action{Kind: Manual, Text: "put the file back, or have kubeadm write it from the cluster's ConfigMap: " + command}
}

// mayDropTalosDefaults reports whether an action sets one key of systemReserved in the machine configuration of Talos.
// Talos adds its defaults to systemReserved only while no key is set, so the other keys may lose their values.
func mayDropTalosDefaults(n *node.Snapshot, a Action) bool {
	return n.Distribution == "Talos" && a.File == "" && a.Flag == "" && strings.HasPrefix(a.Field, "systemReserved.")
}
