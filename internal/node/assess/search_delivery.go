package assess

import "slices"

// searchAtSource returns a search that overrides no generated file, if that has to replace the plan t. Otherwise it returns nil.
//
// A plan that edits the source makes all its edits there. A local setting could hide an edit of the source, and a new node
// would lack it. The source is also used if local settings cannot solve as much.
func (x *search) searchAtSource(t *trial) *search {
	route := x.node.Node.EditRoute()
	if x.node.editsOnlySource || (route.FlagOption == "" && route.DropIn == "") {
		return nil
	}
	s := *x.node.Scenario
	s.editsOnlySource = true
	if slices.ContainsFunc(t.procedure(), x.node.edit.editsSource) {
		return newSearch(&s)
	}
	shortfall := func(t *trial) int { return t.price().unsolved + t.price().overrides }
	if shortfall(t) == 0 {
		return nil
	}
	if other := newSearch(&s).cheapestFrom(plan{}); other != nil && shortfall(other) < shortfall(t) {
		return newSearch(&s)
	}
	return nil
}

// withEditsApplied returns the ordered actions with the steps that make their edits count, apart from a reload of systemd.
func (x *search) withEditsApplied(actions []Action) []Action {
	actions = x.node.edit.withDelivery(actions)
	if x.node.Node.EditRoute().Supervises && x.mayRestartByItself() {
		return x.node.command.withServiceRestart(actions)
	}
	return actions
}

// addNotesOnEdits adds what the operator must know about the places that the plan t edits.
func (out *solution) addNotesOnEdits(t *trial) {
	edit := t.search.node.edit
	for _, text := range edit.notesOnEdits(out.actions) {
		out.addNote(text)
	}
	if !slices.ContainsFunc(out.actions, func(a Action) bool { return !a.Instead && edit.editsSource(a) }) {
		return
	}
	switch route := edit.Node.EditRoute(); {
	case route.DeliveryCost != "":
		out.simulated = false
		out.costs = append(out.costs, route.DeliveryCost)
	case route.Supervises && t.firstRiskyStart(out.actions) != never:
		out.simulated = false
		out.costs = append(out.costs, "the restart that fetches the edit starts the kubelet before all steps are done, "+
			"so running pods may be affected. If ckpt fix can already repair the state files, run it before that restart")
	}
}
