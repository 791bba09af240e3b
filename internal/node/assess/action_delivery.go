package assess

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// Where a distribution generates the kubelet's settings, an edit may not count at the kubelet's next start. This file prefers
// a place where it does, and otherwise adds the steps that bring the edit to the kubelet. The facts are in [node.EditRoute].

// localPlaceOf is like placeOf. In place of a generated file, it returns the flag or drop-in that overrides the file, if the
// distribution has one.
func (ed editor) localPlaceOf(field string) config.Place {
	n, place := ed.Node, ed.placeOf(field)
	if !n.IsGenerated(place.File) || ed.editsOnlySource {
		return place
	}
	if flag := config.FlagFor(field); flag != "" && n.EditRoute().FlagOption != "" {
		return config.Place{Flag: flag}
	}
	if dropIn := ed.ownDropIn(); dropIn != "" {
		return config.Place{File: dropIn}
	}
	return place
}

// ownDropIn returns the path of the drop-in that overrides the generated files, or "" if there is no such path.
func (ed editor) ownDropIn() string {
	dir, name := ed.Node.Source.Dir, ed.Node.EditRoute().DropIn
	if dir == nil || name == "" {
		return ""
	}
	return strings.TrimSuffix(dir.Name, "/") + "/" + name
}

// hintOnNewFlags returns the end of an instruction that lets the operator choose new values for the fields. It is "" unless
// the operator has to add a flag for one of them.
func (ed editor) hintOnNewFlags(fields ...string) string {
	var flags []string
	for _, field := range fields {
		if local := ed.localPlaceOf(field); local != ed.placeOf(field) {
			flags = addOnce(flags, local.Flag)
		}
	}
	if flags == nil {
		return ""
	}
	return "; for that, add " + strings.Join(flags, " or ") + " with the field's whole value"
}

// editsSource reports whether an action edits what the node generates the kubelet's settings from.
func (ed editor) editsSource(a Action) bool {
	route := ed.Node.EditRoute()
	editsOption := route.FlagOption != "" && (a.Flag != "" || a.choosesFlag)
	return a.editsSettings() && route.Source != "" && a.File == "" && !editsOption
}

// withOptionsInSource is for a node that passes each flag only once. If the actions leave several options in a flag that takes
// only one, it replaces the edits of that flag with steps that move the options to the source.
func (ed editor) withOptionsInSource(actions []Action) []Action {
	const field = "cpuManagerPolicyOptions"
	if ed.Node.EditRoute().FlagOption == "" {
		return actions
	}
	flag := config.FlagFor(field)
	line := lineAfter(ed.Node.OwnSource.Line, inOrder(slices.Clone(actions)))
	if !line.Repeats(flag) {
		return actions
	}
	var options []string
	for _, item := range line.KeptItems(flag, "") {
		name, value, _ := strings.Cut(item, "=")
		options = append(options, name+": "+strconv.Quote(value))
	}
	remove, where := editAction(ed.Node, RemoveConfig, config.Place{Flag: flag}, field, "null")
	remove.Text = "in " + where + " remove " + flag + ", because that flag can pass only one option"
	move := ed.setAt(config.Place{}, field, "{"+strings.Join(options, ", ")+"}")
	editsOptions := func(a Action) bool { return a.Flag == flag && !a.Instead && !a.preparesDrain() }
	return append(slices.DeleteFunc(slices.Clone(actions), editsOptions), remove, move)
}

// withDelivery takes ordered actions. If the edits of a phase need a further step to reach the kubelet, it adds that step.
// It also adds the required header to the first edit of a new drop-in.
func (ed editor) withDelivery(actions []Action) (all []Action) {
	n, dropIn := ed.Node, ed.ownDropIn()
	needsHeader := dropIn != "" && !n.Source.HasFile(dropIn)
	delivery := ""
	for i, a := range actions {
		if a.Instead {
			all = append(all, a)
			continue
		}
		if needsHeader && a.File == dropIn {
			a.Text += " (a new file also needs " + configHeader + ")"
			needsHeader = false
		}
		all = append(all, a)
		delivery = cmp.Or(delivery, ed.deliveryOf(a))
		editsAgain := func(later Action) bool { return !later.Instead && later.phase() == a.phase() && later.editsSettings() }
		if delivery != "" && !slices.ContainsFunc(actions[i+1:], editsAgain) {
			all = append(all, Action{Kind: Manual, Text: delivery, when: a.when, deliversEdit: true})
			delivery = ""
		}
	}
	return all
}

// deliveryOf returns the instruction that brings the edit of an action to the kubelet, or "" if the action needs none.
func (ed editor) deliveryOf(a Action) string {
	n := ed.Node
	if n.IsMicroShift() && a.editsSettings() {
		return node.RepeatInMicroShift
	}
	if !ed.editsSource(a) {
		return ""
	}
	file := "the kubelet's configuration file"
	if n.Source.Main != nil {
		file = n.Source.Main.Name
	}
	restart := serviceCommand(n, "restart")
	if restart != "" {
		restart = " with " + restart
	}
	return strings.NewReplacer("{config}", file, "{restart}", restart).Replace(n.EditRoute().Delivery)
}

// withServiceRestart is for a supervisor that starts the kubelet with the old settings until its service is restarted. It returns
// the ordered actions with that restart as the way to start the kubelet after an edit. A failing kubelet gets the restart as a
// step of its own, unless ckpt fix or another step starts the service anyway.
func (cmd commands) withServiceRestart(actions []Action, isFailing bool) (all []Action) {
	restart := Action{Kind: RestartService, Text: "restart the kubelet's service", Run: serviceCommand(cmd.Node, "restart")}
	isEdited, isStopped := false, false // since the service last started
	for _, a := range actions {
		switch {
		case a.Instead:
		case a.phase() == halting:
			isStopped = true
		case a.editsSettings():
			isEdited = true
		case a.isStart(), a.Kind == RunFix, a.deliversEdit:
			if a.isStart() && isEdited && !isStopped {
				a.Text += " (" + cmp.Or(restart.Run, restart.Text) + ")"
			}
			isEdited, isStopped, isFailing = false, false, false
		}
		all = append(all, a)
	}
	if !isEdited || !isFailing || isStopped {
		return all
	}
	switch {
	case cmd.lacksLiveEvidence(): // the kubelet may still be working with its earlier settings
		restart.Text += " if the kubelet is failing"
	case restart.Run != "":
		restart.Text = restart.Run
	}
	restart.Text = cmd.whereToStep(inNodeShell) + restart.Text
	return inOrder(append(all, restart))
}

// editsFlagOption reports whether an action edits the option that passes flags to the kubelet, such as k0s's --kubelet-extra-args.
func (ed editor) editsFlagOption(a Action) bool {
	return ed.Node.EditRoute().FlagOption != "" && a.editsSettings() && !ed.editsSource(a) && a.File == ed.Node.FlagFile(a.Flag)
}

// overridesSource reports whether an action sets a value in a place that overrides the generated files.
func (ed editor) overridesSource(a Action) bool {
	isInDropIn := ed.ownDropIn() != "" && strings.HasPrefix(a.File, ed.Node.Source.Dir.Name)
	setsValue := a.Kind == SetConfig || (a.Kind == CorrectConfig && (a.Field != "" || a.makesRoom))
	return setsValue && (ed.editsFlagOption(a) || isInDropIn)
}

// notesOnEdits returns what an operator must know in order to make the edits of the actions.
func (ed editor) notesOnEdits(actions []Action) (notes []string) {
	route := ed.Node.EditRoute()
	if slices.ContainsFunc(actions, ed.editsSource) {
		notes = addOnce(notes, route.Note)
	}
	isSystemdUnit := ed.Node.Service != "" // an OpenRC script has other rules for quotes
	if route.FlagOption != "" && isSystemdUnit && slices.ContainsFunc(actions, ed.overridesSource) {
		notes = append(notes, "write "+route.FlagOption+" only once, with all flags in one quoted value: "+route.FlagOption+`="FLAG FLAG"`)
	}
	return notes
}
