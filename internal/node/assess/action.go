package assess

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Kind is what an action does.
type Kind string

// The kinds of actions. JSON output uses these values.
const (
	Drain         Kind = "drain"
	StopPods      Kind = "stop-pods" // stops the pods that a drain leaves running
	SetConfig     Kind = "set-config"
	RemoveConfig  Kind = "remove-config"
	CorrectConfig Kind = "correct-config" // any other edit of the configuration or the command line
	OnlineCPUs    Kind = "online-cpus"
	RestoreFile   Kind = "restore-file"
	Manual        Kind = "manual"
	RunFix        Kind = "run-fix"
	DeleteFile    Kind = "delete-file"
	StartService  Kind = "start-service"
	RestartPods   Kind = "restart-pods"

	RestartPlugin  Kind = "restart-plugin"  // any one device plugin
	RestartService Kind = "restart-service" // with the release that is asked about
	ResumePods     Kind = "resume-pods"     // undoes StopPods
	Uncordon       Kind = "uncordon"        // undoes a drain
)

// Action is one step towards a good outcome.
type Action struct {
	Kind Kind `json:"kind"`
	// Text is the instruction for people. Run is its shell command, if it has one, without any condition that Text states.
	Text string `json:"text"`
	Run  string `json:"run,omitempty"`
	// File is the file to change. Field and Value are a setting as --set takes it.
	File  string `json:"file,omitempty"`
	Field string `json:"field,omitempty"`
	Value string `json:"value,omitempty"`
	// Flag is set if the change is made to a flag. Otherwise, YAML is Value as it has to be written in the file.
	Flag string `json:"flag,omitempty"`
	YAML string `json:"yaml,omitempty"`
	// CPUs are the CPUs to bring online.
	CPUs cpuset.CPUSet `json:"-"`
	// Pods are those to stop or restart, or those that may lose something.
	Pods []Pod `json:"pods,omitempty"`
	// IfRejected is set if the action touches only those of Pods that the kubelet has rejected.
	IfRejected bool `json:"ifRejected,omitempty"`
	// Command is the command line of RunFix, and AllowLoss is set if pods may lose something by it.
	Command   string `json:"command,omitempty"`
	AllowLoss bool   `json:"allowLoss,omitempty"`
	// Instead marks an alternative to the other actions. People read it in a note.
	Instead bool `json:"instead,omitempty"`

	// edit or effect applies the action to a simulated node. An action that has neither is assumed to work.
	// An effect may change the snapshot's Files in place. It must clone any other map before changing it.
	edit   *config.Edit
	effect func(*node.Snapshot)
	// editLine makes the action's edit in the kubelet's command line. If the operator chooses that edit, choosesFlag is set instead.
	editLine    func(config.Line) config.Line
	choosesFlag bool
	// wholeFlag is set if Text shows a flag with all its keys. Earlier steps can change those keys.
	wholeFlag *wholeFlag
	// deliversEdit is set if the action brings earlier edits to the kubelet, such as those of a k0s worker profile.
	deliversEdit bool
	// undo takes back a temporary action, such as a drain. It is nil if the action is meant to last.
	undo *Action
	// textWithoutKubelet replaces Text if no kubelet runs while the procedure stops its pods. It is "" if that makes no difference.
	textWithoutKubelet string
	// isCordon is set if the action only keeps new pods off the node.
	isCordon bool
	// isReload is set if the action makes systemd read its units again.
	isReload bool
	// isUsersChange is set if the action makes a change that the user asks about.
	isUsersChange bool
	// revertsChange is set if the action takes back an earlier change of the configuration.
	revertsChange bool
	// bringsBackSettings is set if the operator can put the node's earlier settings back instead of taking the later actions.
	bringsBackSettings bool
	// isManualEdit is set if an action of the kind Manual edits File.
	isManualEdit bool
	// makesRoom is set if the action asks the operator to edit settings so that more pods fit on the node.
	makesRoom bool
	// preparesEdits is set if the action has to come before the edits of the configuration, including the user's own change.
	preparesEdits bool
	// guideRestartsKubelet is set if the instruction refers to a guide that restarts the kubelet.
	guideRestartsKubelet bool
	// includesStop is set if the instruction begins with a stop of the kubelet.
	includesStop bool
	// stopsUnit is set if the action only stops a failing kubelet.
	stopsUnit bool
	// risksEarlyStart is set if the action is one of several between which a kubelet that cannot be stopped may start, and harm pods.
	risksEarlyStart bool
	// when is the phase of an action whose kind does not decide it.
	when phase
	// removal is set if the action removes a key from a map in a file.
	removal *keyRemoval
	// ckpt is the run of ckpt from which Text, Run and Command are made, or nil.
	ckpt *ckptCommand
	// cost warns of pods that have to go for good. note is anything else to know before taking the action.
	cost, note string
}

// Pod names a pod in an action. Namespace and Name are empty if they are not known.
type Pod struct {
	UID       string `json:"uid"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
	Static    bool   `json:"static,omitempty"`
}

// phase says when an action is taken, and so orders the instructions of an answer.
type phase int

// Pods leave while the old kubelet runs. The machine and the configuration come before the state
// files, so that ckpt fix adapts the files to the corrected node.
const (
	byKind             phase = iota // no phase is given, so it follows from the kind of action
	halting                         // the unit of a failing kubelet is stopped, so that it does not restart between two steps
	preparingManifests              // references to API objects are removed, before any step leads to a kubelet that refuses them
	reviving                        // a stopped kubelet is brought up, because the drain needs one
	recovering                      // pods are recreated whose assignments the running kubelet may have forgotten already
	draining
	stopping       // pods that a drain leaves running are stopped by hand
	stoppingStatic // static pods are stopped last, because they may be the control plane, which the steps before need
	editing        // the configuration or the machine is changed; this is also the phase of any other action
	repairing      // ckpt fix runs, or a state file is deleted
	starting       // the kubelet is started or restarted
	reconfiguring  // a setting is changed that has to wait for the repair
	resumingStatic // static pods return first, because they may be the control plane, which the later steps need
	restarting     // pods are recreated, so that they get new assignments
	resuming       // the other pods that were stopped by hand return
	uncordoning
	afterwards // all steps are done
)

// phase returns when the action is taken. That normally follows from its kind.
func (a Action) phase() phase {
	if a.when != byKind {
		return a.when
	}
	switch a.Kind {
	case Drain:
		return draining
	case StopPods:
		if a.hasStaticPod() {
			return stoppingStatic
		}
		return stopping
	case RunFix, DeleteFile:
		return repairing
	case StartService, RestartService:
		return starting
	case RestartPods:
		return restarting
	case ResumePods:
		if a.hasStaticPod() {
			return resumingStatic
		}
		return resuming
	case Uncordon:
		return uncordoning
	}
	return editing
}

// inOrder sorts actions in place by their phases, and returns them.
func inOrder(actions []Action) []Action {
	slices.SortStableFunc(actions, func(a, b Action) int { return cmp.Compare(a.phase(), b.phase()) })
	return actions
}

func (a Action) hasStaticPod() bool {
	return slices.ContainsFunc(a.Pods, func(p Pod) bool { return p.Static })
}

// isSimulated reports whether the search can apply the action to a copy of the node. An alternative to the advised
// actions is never applied.
func (a Action) isSimulated() bool { return !a.Instead && (a.edit != nil || a.effect != nil) }

// preparesDrain reports whether the action brings up the kubelet that a drain needs.
func (a Action) preparesDrain() bool { return a.when == reviving }

// isFix reports whether the action is a plan's final run of ckpt fix, and not an alternative or a run that prepares a
// drain.
func (a Action) isFix() bool { return a.Kind == RunFix && !a.Instead && !a.preparesDrain() }

// isCheck reports whether the action runs ckpt verify after the changes.
func (a Action) isCheck() bool { return a.ckpt != nil && a.Kind != RunFix && !a.ckpt.asksForAdvice }

// isStart reports whether the action starts or restarts the kubelet. The command that unmasks its service has the same
// kind, but starts nothing.
func (a Action) isStart() bool {
	return a.Kind == RestartService || (a.Kind == StartService && a.Run == "")
}

// onlyReplacesPods reports whether the action recreates pods, or cordons or uncordons the node for that. Such an action
// changes nothing that the kubelet reads when it starts.
func (a Action) onlyReplacesPods() bool {
	return slices.Contains([]phase{recovering, restarting, uncordoning}, a.phase())
}

func (a Action) changesNode() bool { return !a.Instead && !a.onlyReplacesPods() }

// evicts reports whether the action takes pods off the node in an orderly way.
func (a Action) evicts() bool { return !a.Instead && (a.Kind == Drain || a.Kind == StopPods) }

func (a Action) editsSettings() bool {
	return a.Kind == SetConfig || a.Kind == RemoveConfig || a.Kind == CorrectConfig
}

func (a Action) editsFlag() bool { return !a.Instead && (a.editLine != nil || a.choosesFlag) }

func (a Action) bringsCPUsOnline() bool { return a.Kind == OnlineCPUs }

// actionID is equal for two actions that are the same instruction in the same phase.
type actionID struct {
	phase phase
	text  string
}

// id returns a key that is equal for two actions with the same instruction in the same phase.
func (a Action) id() actionID { return actionID{a.phase(), a.Text} }

// isLike reports whether two actions from the answers for different releases can be printed as one. Runs of ckpt
// and restarts of the kubelet may differ in their text, because that names the release.
func (a Action) isLike(b Action) bool {
	areFixes := a.Kind == RunFix && b.Kind == RunFix && a.AllowLoss == b.AllowLoss
	areChecks := a.isCheck() && b.isCheck()
	areRestarts := a.Kind == RestartService && b.Kind == RestartService
	return a.Instead == b.Instead && (areFixes || areChecks || areRestarts || a.id() == b.id())
}

// asAlternatives returns copies of the actions, marked as an alternative to the others.
func asAlternatives(actions ...Action) []Action {
	actions = slices.Clone(actions)
	for i := range actions {
		actions[i].Instead = true
	}
	return actions
}

// commandAction returns the action that runs a shell command on the node. effect changes a snapshot as the command
// would change the node.
func commandAction(kind Kind, command string, effect func(*node.Snapshot)) Action {
	return Action{Kind: kind, Text: command, Run: command, effect: effect}
}

// onlineAction returns the command that brings offline CPUs online. If hyperthreading (SMT) is turned off, the command
// turns that on instead, which is taken to bring back all offline CPUs.
func (cmd commands) onlineAction(cpus []int) Action {
	requested := cpuset.New(cpus...)
	var a Action
	if cmd.Node.Machine.NoSMT { // one switch brings back the second thread of every core
		const enableSMT = "echo on | sudo tee /sys/devices/system/cpu/smt/control"
		a = commandAction(OnlineCPUs, enableSMT, onlineEffect(slices.Concat(cpus, cmd.Node.Machine.Offline)))
	} else {
		a = commandAction(OnlineCPUs, "sudo chcpu -e "+requested.String(), onlineEffect(cpus))
	}
	a.CPUs, a.Text = requested, cmd.whereToStep(atFiles)+a.Run
	return a
}

// onlineEffect returns the effect that turns on those of the CPUs that are still offline when it is applied.
func onlineEffect(cpus []int) func(*node.Snapshot) {
	return func(n *node.Snapshot) {
		stillOffline := cpulist.New(cpus).Intersect(cpulist.New(n.Machine.Offline))
		n.Machine = n.Machine.TurnOn(stillOffline)
	}
}

// afterActions applies the actions to a copy of the node, and returns the scenario that results. Actions without a
// known effect, such as the final ckpt fix, change nothing. It returns nil if the start can then no longer be
// simulated.
func afterActions(s *Scenario, actions []Action) *Scenario {
	// An action may keep the node from deleting a state file, so the copy starts with all files, and the deletions are decided
	// again afterwards. The effects of actions change the map of files, so the copy needs its own.
	snap := withOnlyFiles(s.beforeDeletion(), startup.Files{})
	maps.Copy(snap.Files, s.beforeDeletion().Files)
	var edits []config.Edit
	for _, a := range actions {
		if a.edit != nil {
			edits = append(edits, *a.edit)
		} else if a.effect != nil {
			a.effect(snap)
		}
	}
	if edits != nil {
		snap.Source = snap.Source.Edited(edits, []string{s.Start.Release})
		snap.Config = snap.Source.Config()
	}
	editsBeforeFix := slices.ContainsFunc(actions, func(a Action) bool { return a.editsSettings() && a.phase() < repairing })
	changed := s.derived(withoutDeletedFiles(snap, editsBeforeFix || asksToReconfigureTalos(s.Node, s.Options, s.Start.Release)))
	changed.Plan = nil // ckpt fix has to be planned again for the changed node
	changed.evicted = slices.ContainsFunc(actions, Action.evicts)
	changed.drained = slices.ContainsFunc(actions, func(a Action) bool { return a.Kind == Drain })
	return changed.simulateStart()
}

// instructionTexts returns the text of each action, without the alternatives. Actions that remove keys from the same
// field share one text, such as "in FILE under featureGates remove A and B".
func instructionTexts(actions []Action) (texts []string) {
	removalsByLead := map[string][]*keyRemoval{}
	indexByLead := map[string]int{} // in texts
	for _, a := range actions {
		if a.Instead {
			continue
		}
		if a.removal == nil {
			texts = append(texts, a.Text)
			continue
		}
		lead := a.removal.lead
		if _, seen := indexByLead[lead]; !seen {
			indexByLead[lead] = len(texts)
			texts = append(texts, lead)
		}
		removalsByLead[lead] = append(removalsByLead[lead], a.removal)
	}
	for lead, i := range indexByLead {
		texts[i] = removalText(removalsByLead[lead]...)
	}
	return texts
}

// inOneLine joins the instructions of some actions.
func inOneLine(actions []Action) string { return strings.Join(instructionTexts(actions), "; then ") }

// A note is a remark below the steps of an answer. If it has actions, they follow its text.
type note struct {
	text    string
	actions []Action
}

func (n note) String() string {
	if n.actions == nil {
		return n.text
	}
	if c := n.actions[0].ckpt; c != nil && c.intro == "" && c.whereToStep(c.place) != "" { // those words have their own colon
		return n.text + ", run " + inOneLine(n.actions)
	}
	return n.text + ": " + inOneLine(n.actions)
}
