package assess

import (
	"errors"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// qualifiedAnswerFor returns the answer for a scenario, and weakens it if something that ckpt does not simulate may
// stop the kubelet: an unchecked setting, or whatever has made its service fail. A good outcome then becomes unknown.
func qualifiedAnswerFor(s *Scenario) Answer {
	a := AnswerFor(s)
	an := answerer{newChecker(s)}
	an.qualifyBySettings(&a)
	an.qualifyByOutage(&a)
	a.Start = an.amendedStart(a.Start)
	return a
}

// qualifyByOutage amends the answer a if the node's kubelet is down although it starts in the simulation. If it is
// merely not running, the answer gets a note. If its service has failed, the answer can no longer be good. Answers
// about a planned change or a single file stay as they are.
func (an answerer) qualifyByOutage(a *Answer) {
	n := an.Node
	aboutPresentKubelet := !an.Planned && an.File == "" && n.Only == ""
	if !aboutPresentKubelet || (n.Kubelet.Outage == node.NoOutage && !n.Kubelet.UnitTouched) {
		return
	}
	if a.hasFound(finding.ResizeCrash) { // a state file may well be the reason
		return
	}
	unit := termtext.ShellWord(strings.TrimSuffix(n.Service, ".service"))
	readLog := an.where(atFiles) + "sudo journalctl -n 50 -u " + unit
	startsInSimulation := !a.Stops && a.Start.Starts && a.Start.Undecided == ""
	switch {
	case n.Kubelet.Outage == node.AwaitsReload:
		an.reportPendingReload(a, unit, readLog)
	case !startsInSimulation:
	case n.Kubelet.Outage == node.Absent: // someone may have stopped it on purpose
		a.Notes = append(a.Notes, "the kubelet is not running, and its state files are not the reason; to see why: "+readLog)
	case n.Kubelet.Outage == node.Failed:
		an.reportFailedService(a, readLog)
	}
	if n.Kubelet.UnitTouched {
		a.Notes = addOnce(a.Notes, ReloadHint(n.Service), an.command.reloadWarning())
	}
}

// reportFailedService amends the answer a for a kubelet whose service has failed although it starts in the simulation.
// A bad answer gets a note. Any other becomes unknown, and its first line names the failure. readLog is the command
// that shows the kubelet's log.
func (an answerer) reportFailedService(a *Answer, readLog string) {
	why := an.Node.Service + " has failed, and the state files are not the reason"
	const noNextStep = ""
	an.withdrawAllClear(a, why, noNextStep)
	if a.Outcome == Bad {
		a.Notes = append(a.Notes, "to see why the kubelet has failed: "+readLog)
		return
	}
	a.FirstLine = fixedFirstLine(" is not running: " + why + ".")
	a.Causes, a.Next = nil, readLog // the only cause would repeat the first line
}

// reportPendingReload amends the answer a if the kubelet has failed, and systemd still has an older version of its unit.
// An answer with problems already has the reload among its steps. Any other answer becomes unknown, because ckpt cannot read
// the version that systemd has.
func (an answerer) reportPendingReload(a *Answer, unit, readLog string) {
	why := an.Node.Service + " has failed, and has changed since systemd loaded it"
	if a.hasProblems() {
		a.Notes = append(a.Notes, why)
		return
	}
	a.Outcome = Unknown // so that withdrawAllClear does not say that everything is in order
	// A unit that has reached its start limit, or has no Restart=, does not start by itself.
	an.withdrawAllClear(a, why, an.where(inNodeShell)+reloadCommand+" && sudo systemctl start "+unit)
	a.FirstLine, a.Causes = fixedFirstLine(" is not running: "+why+"."), nil
	a.Notes = addOnce(a.Notes, an.command.reloadWarning(), "if the kubelet fails again, to see why: "+readLog)
}

// qualifyBySettings amends the answer a if the question changes something that ckpt does not simulate, and that can
// stop the kubelet or pods. The answer then names those changes, and can no longer be good. An answer about one file or
// one manager only gets a note.
func (an answerer) qualifyBySettings(a *Answer) {
	namesByRisk := map[string][]string{}
	var nextSteps []string
	for _, setting := range an.uncheckedSettings() {
		risk := setting.Class.Risk()
		a.UncheckedSettings = addOnce(a.UncheckedSettings, setting.Name)
		namesByRisk[risk] = addOnce(namesByRisk[risk], setting.Name)
		nextSteps = addOnce(nextSteps, strings.ReplaceAll(manualChecks[setting.Class], "NODE", nodeArgument(an.Node)))
	}
	count := len(a.UncheckedSettings)
	if count == 0 {
		return
	}
	if an.File != "" || an.Node.Only != "" { // such an answer claims nothing that these settings could undo
		values := words.Plural(count, "the value of ", "the values of ") + words.And(a.UncheckedSettings...)
		a.Notes = append(a.Notes, values+words.Plural(count, " was", " were")+" not checked")
		return
	}
	if len(nextSteps) == 0 {
		nextSteps = []string{"try the change on a test node first"}
	}
	// The steps of a bad answer would otherwise apply the change as if it had been checked.
	if a.advisesUsersChange() {
		a.Actions = slices.Insert(slices.Clone(a.Actions), 0, Action{Kind: Manual, Text: strings.Join(nextSteps, "; ")})
	}
	var clauses []string
	for risk, names := range sorted.All(namesByRisk) {
		clauses = append(clauses, strings.Join(names, " or ")+", which can "+risk)
	}
	an.withdrawAllClear(a, "ckpt does not simulate "+strings.Join(clauses, ", nor "), strings.Join(nextSteps, "; "))
}

// manualChecks say how an operator can rule out a risk.
var manualChecks = map[config.Class]string{
	config.RiskEviction: "check that the node has more available than the threshold: kubectl get --raw /api/v1/nodes/NODE/proxy/stats/summary",
	config.RiskLimit:    "on the node, check that the cgroup uses well below the new amount: systemd-cgtop -n 1",
	config.RiskStorage:  "check that the ephemeral-storage that no pod requests covers the increase: kubectl describe node NODE",
}

// withdrawAllClear makes a good answer unknown, because the start may fail for a reason that is not simulated. why
// names that reason, and becomes the answer's gap; next, if not empty, says how to rule it out. A bad answer stays bad.
// Either way the answer is worded again.
func (an answerer) withdrawAllClear(a *Answer, why, next string) {
	before := *a
	a.Gap = &gap.Gap{Part: gap.Model, Err: errors.New(why), Next: next}
	a.Outcome = Worse(a.Outcome, Unknown)
	a.Simulated = false
	if !a.Stops {
		a.Start.Starts, a.Start.Undecided = false, why
		a.Basis = ""
	}
	a.Wording = an.wordAnswer(a)
	if before.Gap != nil { // an answer has only one gap, so the replaced one becomes a note
		a.Notes = addOnce(a.Notes, uncheckedNote(before.Gap))
	}
	if before.Outcome == Good {
		a.Notes = addOnce(a.Notes, "everything that ckpt checks is in order")
	}
}
