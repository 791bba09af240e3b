package assess

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
)

// withoutNeedlessOverrides returns the plan to advise. That is normally t, whose edits may override generated files with a flag
// or a drop-in.
//
// If t also edits the source, the result is a plan without new overrides. An override could hide the edit of the source, and a new
// node would lack it. Such a plan is also preferred if it solves more problems than t.
func (t *trial) withoutNeedlessOverrides() *trial {
	x := t.search
	route := x.node.Node.EditRoute()
	if route.FlagOption == "" && route.DropIn == "" {
		return t
	}
	shortfall := func(t *trial) int { return t.price().unsolved + t.price().overrides }
	editsSource := slices.ContainsFunc(t.procedure(), x.node.edit.editsSource)
	if !editsSource && shortfall(t) == 0 {
		return t
	}
	s := *x.node.Scenario
	s.editsOnlySource = true
	if atSource := newSearch(&s).cheapestFrom(plan{}); atSource != nil && (editsSource || shortfall(atSource) < shortfall(t)) {
		return atSource
	}
	return t
}

// withEditsApplied returns the ordered actions with the steps that make their edits count, apart from a reload of systemd.
func (x *search) withEditsApplied(actions []Action) []Action {
	actions = x.node.edit.withDelivery(actions)
	if x.node.Node.EditRoute().Supervises {
		return x.node.command.withServiceRestart(actions, x.mayRestartByItself())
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

// adaptsFileToEdit reports whether the steps of the plan t change a setting on the node, and their ckpt fix then writes a file that
// depends on the change.
func (t *trial) adaptsFileToEdit(steps []Action) bool {
	fix := slices.IndexFunc(steps, Action.isFix)
	if fix < 0 {
		return false
	}
	edits := filter(steps[:fix], func(a Action) bool {
		return a.editsSettings() && !a.Instead && !a.revertsChange && !t.search.node.edit.editsSource(a)
	})
	if len(edits) == 0 {
		return false
	}
	if t.written != nil && t.isVerifiable() {
		followsSettings := func(c remedy.Change) bool {
			_, dependsOnConfig := pinningPolicies[c.File]
			return dependsOnConfig && !c.OnlyRestores()
		}
		if !slices.ContainsFunc(t.written.Changes, followsSettings) {
			return false
		}
		snap := *t.fixed.Node
		snap.Config = *cmp.Or(snap.Overridden, &snap.Configured)
		undone := t.fixed.derived(&snap).simulateStart()
		if undone != nil && !newChecker(undone).hasConfigError() {
			return !undone.Start.Starts
		}
	}
	// No simulation shows whether a kubelet with the old settings accepts the new files, so the edited fields decide.
	return slices.ContainsFunc(edits, editsRecordedSetting)
}

// editsRecordedSetting reports whether an action edits a setting on which the CPU or memory file depends.
func editsRecordedSetting(a Action) bool {
	recorded := []string{"cpuManagerPolicy", "cpuManagerPolicyOptions.strict-cpu-reservation", "reservedSystemCPUs", "memoryManagerPolicy"}
	isEdited := func(field string) bool {
		return a.Field == field || strings.HasPrefix(a.Field, field+".") || "--"+a.Field == config.FlagFor(field)
	}
	return a.makesRoom || slices.ContainsFunc(append(recorded, memoryRoomFields...), isEdited)
}
