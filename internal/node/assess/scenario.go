package assess

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Scenario is one kubelet release on one node, with its simulated start. The node is as it was read or, during the
// search, as some actions would leave it.
type Scenario struct {
	Options
	Node  *node.Snapshot
	Start startup.Result // the simulated start of the release on Node
	// Plan is what ckpt fix --allow-loss would do. It is nil until fixPlan has called Find to make it, and stays nil if
	// no plan can be made.
	Plan *remedy.Plan
	Find func(startup.Input) *remedy.Plan
	// Planned is set if the user asks about a change that is yet to be made: another release (--kubelet) or another
	// configuration (--set). It has nothing to do with Plan.
	Planned bool

	mismatched bool           // the result has mismatches: running containers or claims differ from the state files
	undeleted  *node.Snapshot // Node with the state files that it deletes before a start; nil stands for Node itself
	origin     *Scenario      // the scenario before any simulated action; nil stands for this scenario itself
	evicted    bool           // a simulated action has taken pods off the node, by a drain or by hand
	drained    bool           // one of the simulated actions is a drain
	cache      scenarioCache
}

// scenarioCache holds what is computed for a scenario on first use. A field is nil until then.
type scenarioCache struct {
	startProblems, problems *[]problem.Problem
	respellings             *[]respelling
	admission               *admission.Outcome
	routineRisks            []admission.Loss // set together with admission
	pods                    *inventory.Inventory
	afterPlan               *Scenario
}

// original returns the scenario of the node as it was read, before any simulated action.
func (s *Scenario) original() *Scenario { return cmp.Or(s.origin, s) }

// beforeDeletion returns the node as it is before it deletes any state file. Some nodes delete such files before each
// start of the kubelet, and s.Node already lacks them.
func (s *Scenario) beforeDeletion() *node.Snapshot { return cmp.Or(s.undeleted, s.Node) }

// startInput is the input of a simulated start of this release alone.
func (s *Scenario) startInput() startup.Input {
	q := s.Node.Input
	q.Releases = []string{s.Start.Release}
	return q
}

// settings returns the effective configuration of this kubelet: its files, flags and defaults together.
func (s *Scenario) settings() config.Effective { return s.Node.SettingsIn(s.Start.Release) }

// pods returns what is known about each pod on the node. The result is cached.
func (s *Scenario) pods() *inventory.Inventory {
	if s.cache.pods == nil {
		q := s.startInput()
		s.cache.pods = q.Inventory()
	}
	return s.cache.pods
}

// mayRun reports whether a pod may still be on the node.
func (s *Scenario) mayRun(h startup.Holder) bool { return s.pods().MayRun(h.Pod) }

// isAdmitted reports whether a pod is on the node, whether or not any of its containers runs. A pod that has yet to return
// after a boot is not.
func (s *Scenario) isAdmitted(h startup.Holder) bool { return !s.pods().Pod(h.Pod).AwaitsStart }

// fixPlan returns the changes that ckpt fix --allow-loss would make; nil if they are not known. The plan is made on
// first use.
func (s *Scenario) fixPlan() *remedy.Plan {
	if s.Plan == nil && s.Find != nil {
		s.Plan = s.Find(s.startInput())
	}
	return s.Plan
}

// derived returns a copy of the scenario for the changed node snap, with an empty cache. Its start and plan are still
// those of s.
func (s *Scenario) derived(snap *node.Snapshot) *Scenario {
	changed := *s
	changed.Node = snap
	changed.origin = s.original()
	changed.cache = scenarioCache{}
	return &changed
}

// wholeNode returns the scenario without its limit to one state file.
func (s *Scenario) wholeNode() *Scenario {
	if s.File == "" {
		return s
	}
	whole := *s
	whole.File, whole.Question = "", ""
	whole.cache = scenarioCache{startProblems: s.cache.startProblems, pods: s.cache.pods}
	return &whole
}

// hasAssignments reports whether any file assigns anything to a pod.
func hasAssignments(n *node.Snapshot) bool {
	return slices.ContainsFunc(startup.StateFiles, func(f startup.StateFile) bool { return len(n.AssignedPods(f.Name)) > 0 })
}

// withOnlyFiles returns a shallow copy of the node n in which files replace the state files.
func withOnlyFiles(n *node.Snapshot, files startup.Files) *node.Snapshot {
	snap := *n
	snap.Files = files
	return &snap
}

// withConfigOverwritten returns the scenario as a later ckpt command would see it, after the operator has edited the
// configuration file. That command cannot know with which configuration the running pods were admitted. It returns s
// itself if no pod runs, or if the node already shows such an edit.
func (s *Scenario) withConfigOverwritten() *Scenario {
	// Since.Config lists the configuration files that were modified since the kubelet last started.
	if !s.Node.Running.HasRunningPods() || s.Node.Since.Config != nil {
		return s
	}
	snap := *s.Node
	snap.Since.Config = []string{node.ConfigFile}
	return s.derived(&snap)
}

// afterFix returns the scenario after ckpt fix has written the files of plan, or s itself if plan changes nothing. plan
// must have all or some of the changes of s.Plan. The result is cached only if it has all of them.
func (s *Scenario) afterFix(plan *remedy.Plan) *Scenario {
	if plan == nil || len(plan.Changes) == 0 {
		return s
	}
	if isPartial := len(plan.Changes) < len(s.Plan.Changes); isPartial {
		return s.withFilesOf(plan)
	}
	if s.cache.afterPlan == nil {
		s.cache.afterPlan = s.withFilesOf(plan)
	}
	return s.cache.afterPlan
}

// withFilesOf returns the scenario after ckpt fix has written the state files of plan. If the node deletes some of
// those files before the kubelet starts, the start is simulated again without them. If that simulation is not possible,
// the result keeps all the written files, and the start that plan predicts.
func (s *Scenario) withFilesOf(plan *remedy.Plan) *Scenario {
	written := s.derived(withOnlyFiles(s.Node, plan.Input.Files))
	written.Start = plan.After
	atStart := withoutDeletedFiles(written.Node, false /* isReconfigured */)
	if deletesSome := len(atStart.Files) < len(written.Node.Files); deletesSome {
		if simulated := written.derived(atStart).simulateStart(); simulated != nil {
			return simulated
		}
	}
	return written
}

// afterRestore returns the scenario as it would be if the damage to its state files were undone, and nothing else
// changed. It returns nil if ckpt fix has no plan, or if the start cannot be simulated.
func (s *Scenario) afterRestore() *Scenario {
	plan := s.fixPlan()
	if plan == nil {
		return nil
	}
	restored, fixed := plan.Restored.Files, plan.Input.Files
	if maps.EqualFunc(restored, fixed, bytes.Equal) { // ckpt fix does nothing else, so its simulation can be reused
		return s.afterFix(plan)
	}
	return s.derived(withOnlyFiles(s.Node, restored)).simulateStart()
}

// simulateStart sets s.Start for a scenario that was just derived, and returns s. It returns nil if the start cannot be
// simulated, but not if the kubelet merely fails.
func (s *Scenario) simulateStart() *Scenario {
	starts, err := startup.Start(s.startInput())
	if err != nil {
		return nil
	}
	s.Start = starts[0] // the input names one release, so there is one start
	return s
}

// blockingGap returns the missing evidence that keeps ckpt fix from adapting the state files to this node, or nil. The
// gap either limits the simulated start, or is about a state file. With such a gap, ckpt fix can only undo damage to
// the files.
func (s *Scenario) blockingGap() *gap.Gap {
	if s.Start.Gap != nil {
		return s.Start.Gap
	}
	return s.Node.Gaps.Find(gap.StateFile)
}

// startProblems returns the problems that the simulated start shows. The result is cached.
func (s *Scenario) startProblems() []problem.Problem {
	if s.cache.startProblems == nil {
		s.cache.startProblems = new(problem.Find(s.Node.Input, s.Start))
	}
	return *s.cache.startProblems
}

// installedScenario returns the scenario of the kubelet that is installed on the node, with the node's own settings and
// no --set change. It returns nil if that start cannot be simulated, as when the installed release is unknown.
func (s *Scenario) installedScenario() *Scenario {
	snap := *s.beforeDeletion()
	snap.Source, snap.Config = snap.OwnSource, snap.Configured // without --set
	snap.Releases = nil                                        // without --kubelet
	installed := &Scenario{Options: s.Options, Node: withoutDeletedFiles(&snap, false /* isReconfigured */), Find: s.Find, undeleted: &snap}
	installed.Settings, installed.File = nil, ""
	installed.Start.Release = snap.Kubelet.Release
	return installed.simulateStart()
}

// releasesToSimulate returns the releases that the user asks about, or else the node's own release. If ckpt cannot
// simulate that one, it returns the newest or the oldest release that it knows, whichever is nearer. An empty result
// stands for all known releases.
func releasesToSimulate(snap *node.Snapshot) []string {
	installed := snap.Kubelet.Minor()
	if len(snap.Releases) > 0 || installed == "" {
		return snap.Releases
	}
	return []string{startup.NearestRelease(installed)}
}

// isOtherRelease reports whether the user asks about an upgrade or a rollback to release. A running kubelet whose
// release is unknown is taken to have another one.
func isOtherRelease(snap *node.Snapshot, release string) bool {
	installed := snap.Kubelet.Minor()
	userNamesRelease := len(snap.Releases) > 0
	hasKubelet := installed != "" || snap.Kubelet.Running
	return userNamesRelease && hasKubelet && release != installed
}
