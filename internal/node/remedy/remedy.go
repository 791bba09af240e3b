package remedy

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// What a remedy does.
const (
	Restore = "restore" // undo the damage to the file
	Reseal  = "reseal"  // keep an edit, and compute new checksums
	Convert = "convert" // write the file in the format of the selected release
	Rebuild = "rebuild" // record what the running containers have
	Adapt   = "adapt"   // adapt the file to the machine or the policy, or complete an interrupted write
	Salvage = "salvage" // keep what can still be read
	Renew   = "renew"   // write a valid file without assignments
	Assign  = "assign"  // choose CPUs and memory for containers that do not run
)

// Plan is the changes to a node's state files for one kubelet release, with the simulated start before and after them.
type Plan struct {
	Release string `json:"release"`
	// Changes are the files to write, in the order in which the kubelet reads them.
	Changes []Change `json:"changes"`
	// Before and After are the simulated starts without and with the changes.
	Before startup.Result `json:"before"`
	After  startup.Result `json:"after"`
	// Left are the steps of the start that still fail, or harm pods, after the changes. If there are none, the kubelet
	// starts and all pods keep their assignments.
	Left []startup.Step `json:"left"`
	// Input is the node after the changes. Restored is the node with its damage undone as far as possible, and nothing
	// else changed. It shows the problems that the damage was hiding.
	Input    startup.Input `json:"-"`
	Restored startup.Input `json:"-"`
}

// Change is the change of one state file: its old and new bytes, the steps between them, and the pods that may lose
// something.
type Change struct {
	File  string `json:"file"` // "cpu_manager_state"
	Old   []byte `json:"-"`
	New   []byte `json:"-"`
	Steps []Step `json:"steps"`
	// Loses are the pods that may lose their assignments in this file. Unread is set if the file is too damaged to name
	// all such pods. Idle is set if no pod is running, so that the loss affects none.
	Loses  []startup.Holder `json:"loses"`
	Unread bool             `json:"unread"`
	Idle   bool             `json:"idle,omitempty"`
	// DropsField is the path of an unknown field that the change removes, and that a patched or newer kubelet may need.
	DropsField string `json:"dropsField,omitempty"`
	// Waiting are the UIDs among Loses that lack an entry for a container that does not run.
	Waiting []string `json:"-"`

	// The fields below are for single files.
	Refusal         *Refusal `json:"-"` // set instead of Steps if the file cannot be fixed
	LacksNode       bool     `json:"-"` // the file was not checked against a node
	Note            string   `json:"-"` // a remark for the user
	UndoesMigration bool     `json:"-"` // the change takes back a migration, and not a fix
}

// Lossy reports whether an operator has to accept the change, because it affects pods or drops data that ckpt does not understand.
func (c *Change) Lossy() bool { return c.AffectsPods() || c.DropsField != "" }

// AffectsPods reports whether the change may take an assignment, such as CPUs, memory or a claim, from a pod.
func (c *Change) AffectsPods() bool {
	if c.Idle { // no pod is running, so none can lose anything
		return false
	}
	hasKnownLosers := len(c.Loses) > 0
	mayHaveUnknownLosers := c.Unread // the file is too damaged to name all the pods in it
	return hasKnownLosers || mayHaveUnknownLosers
}

// Rebuilds reports whether the change takes the file's entries from the node's containers. Either it rebuilds the file
// from the running containers, or its only step adds entries for containers that are not running.
func (c *Change) Rebuilds() bool {
	onlyAssigns := len(c.Steps) == 1 && c.Steps[0].Does == Assign
	return onlyAssigns || slices.ContainsFunc(c.Steps, func(s Step) bool { return s.Does == Rebuild })
}

// Frees reports whether the change drops the entries of pods that have no cgroup, so that the kubelet has room for
// other pods and rejects fewer.
func Frees(c *Change) bool {
	return slices.ContainsFunc(c.Steps, func(s Step) bool { return s.freedPods != nil })
}

// OnlyRestores reports whether the change only undoes damage to the file.
func (c *Change) OnlyRestores() bool { return len(c.Steps) == 1 && c.Steps[0].Does == Restore }

// What describes all steps of the change in words, with the UIDs of pods.
func (c *Change) What() string { return c.joinSteps(func(s Step) string { return s.What }) }

// Basis describes in words why each step of the change is believed to be right, such as "every pod keeps its memory".
func (c *Change) Basis() string { return c.joinSteps(func(s Step) string { return s.Basis }) }

// joinSteps joins one text of each step with semicolons.
func (c *Change) joinSteps(textOf func(Step) string) string {
	return strings.Join(collections.MapSlice(c.Steps, textOf), "; ")
}

// Step is one remedy applied to a file, such as undoing its damage or adapting it to the machine. A Change has one or
// more.
type Step struct {
	Does  string `json:"does"`  // the kind of remedy, such as Restore
	What  string `json:"what"`  // what the step does, in words; pods are named by their UIDs
	Basis string `json:"basis"` // the evidence for the step, in words
	// Changes are the values that differ, by path.
	Changes []kubelet.Change `json:"changes"`
	// Undone is the damage that a Restore step undoes.
	Undone *kubelet.Explanation `json:"undone,omitempty"`
	// Evidence names the source of each entry that a Rebuild or Assign step writes.
	Evidence []Evidence `json:"evidence,omitempty"`
	// Edit describes the edit that the step keeps. Effect describes the changes of content that What does not name. They
	// are complete only after WithAccounts.
	Edit   []string `json:"edit,omitempty"`
	Effect []string `json:"effect,omitempty"`

	file        edits.File       // has the words for the file's values
	original    []byte           // for Reseal, the file before the edit; nil if it is unknown
	newBytes    []byte           // the file after this step
	losers      []startup.Holder // the pods that may lose assignments by this step
	lossUnknown bool             // further pods, which cannot be named, may lose theirs
	freedPods   []string         // the pods without a cgroup whose entries it drops to make room
	// mayHideResize is set if no pod runs, and the step drops the record of the resources that pods had before a pending resize.
	mayHideResize bool
	// completesChecksum is set for a Salvage of a file that lacks only the end of its checksum.
	completesChecksum bool
}

// Lossy reports whether an operator has to accept any change of the plan.
func (p *Plan) Lossy() bool {
	return slices.ContainsFunc(p.Changes, func(c Change) bool { return c.Lossy() })
}

// Change returns the plan's change of the named file, or nil if the file stays as it is.
func (p *Plan) Change(file string) *Change {
	i := slices.IndexFunc(p.Changes, func(c Change) bool { return c.File == file })
	if i < 0 {
		return nil
	}
	return &p.Changes[i]
}

// Find plans the smallest change of the node's state files with which its kubelet starts. If the configuration is
// unknown or the kubelet is not simulated, it only undoes damage, as [FindRestores] does. The input must name exactly
// one release, and must be one that [startup.Start] can simulate. If ctx ends, the search for damage stops early, so the
// plan may have a costlier remedy or none.
func Find(ctx context.Context, in startup.Input) (Plan, error) {
	restoreOnly := in.FilesOnlyGap() != nil
	return findPlan(ctx, in, restoreOnly)
}

// FindRestores plans the changes that undo damage to the node's state files, and no others. Unlike those of [Find],
// they do not depend on knowing the node's configuration or machine. The input must name exactly one release.
func FindRestores(ctx context.Context, in startup.Input) (Plan, error) {
	const restoreOnly = true
	return findPlan(ctx, in, restoreOnly)
}

// findPlan plans the change of each state file in turn, and simulates the kubelet's start before and after the changes.
// With restoreOnly it only undoes damage.
func findPlan(ctx context.Context, in startup.Input, restoreOnly bool) (Plan, error) {
	if len(in.Releases) != 1 {
		return Plan{}, fmt.Errorf("files are changed for one release, not for %d", len(in.Releases))
	}
	p := planner{ctx: ctx, input: in, restoreOnly: restoreOnly, restored: maps.Clone(in.Files)}
	p.input.Files = startup.Files{} // a copy that the planner may change, and that is never nil
	maps.Copy(p.input.Files, in.Files)
	before, err := p.simulateWith(p.input.Files)
	if err != nil {
		return Plan{}, err
	}
	p.mayAdapt = hasUsableConfig(before) && !restoreOnly
	p.planChanges()
	plan := Plan{Release: in.Releases[0], Before: before, Changes: []Change{}}
	for _, f := range startup.StateFiles {
		change := p.changes[f.Name]
		if change == nil || change.Steps == nil {
			continue
		}
		// An earlier ckpt fix may have written this file with a loss that the user accepted. If the steps only lead back to
		// the same bytes, there is nothing to write, and the user must not be asked again.
		endsUnchanged := in.Files[f.Name] != nil && bytes.Equal(p.input.Files[f.Name], in.Files[f.Name])
		if endsUnchanged && in.Accepted[f.Name] != nil {
			continue
		}
		p.computeLosses(change)
		change.DropsField = p.droppedField(change)
		plan.Changes = append(plan.Changes, *change)
	}
	plan.Input, plan.Restored = p.input, p.input
	plan.Restored.Files = p.restored
	after, err := p.simulateWith(p.input.Files)
	plan.setOutcome(after)
	return plan, err
}

// DropOptionalChanges removes optional changes from the plan, and simulates the start again. A change is optional if the
// kubelet starts without it, unless it frees unused entries or protects returning pods. Normally only the optional changes
// that harm pods are removed. With alsoHarmless, all of them are. Copies of the plan are not affected.
func (p *Plan) DropOptionalChanges(alsoHarmless bool) error {
	return KeepChanges(p, func(c Change) bool {
		// A rebuild counts as harmless even if it is incomplete, since more pods would lose their assignments without it.
		isHarmless := !c.Lossy() || c.Rebuilds()
		stopsAtFile := func(step startup.Step) bool { return step.Error != "" && isAboutFile(step, c.File) }
		// A change that frees unused entries always stays, since the kubelet would reject pods without it.
		isNeeded := slices.ContainsFunc(p.Before.Steps, stopsAtFile) || Frees(&c) || p.protectsReturningPods(&c)
		isWorthKeeping := isHarmless && !alsoHarmless
		return isNeeded || isWorthKeeping
	})
}

// KeepChanges removes the changes that are not wanted from the plan, and simulates the start again. Copies of the plan are
// not affected.
func KeepChanges(p *Plan, isWanted func(Change) bool) error {
	p.Input.Files = maps.Clone(p.Input.Files)
	kept := make([]Change, 0, len(p.Changes))
	for _, c := range p.Changes {
		if isWanted(c) {
			kept = append(kept, c)
			continue
		}
		if c.Old == nil { // the file did not exist
			delete(p.Input.Files, c.File)
		} else {
			p.Input.Files[c.File] = c.Old
		}
	}
	p.Changes = kept
	after, err := simulateStart(p.Input)
	p.setOutcome(after)
	return err
}

// protectsReturningPods reports whether a change restores the device file for pods that will start again, as after a boot.
// Without that file, the kubelet may start them without their devices.
func (p *Plan) protectsReturningPods(c *Change) bool {
	if c.File != startup.DeviceCheckpoint || !c.Idle || !c.OnlyRestores() {
		return false
	}
	pods, _ := p.Input.ReturningPodsWithDevices()
	return len(pods) > 0
}

// setOutcome records after, the simulated start with the changes, and the problems that are left in it.
func (p *Plan) setOutcome(after startup.Result) {
	p.After = after
	p.Left = append([]startup.Step{}, problemSteps(after)...) // never nil, so that JSON has a list
}

// problemSteps returns the steps of a simulated start that stop the kubelet or cost pods something. A warning counts
// only if it comes from reading a state file.
func problemSteps(start startup.Result) (problems []startup.Step) {
	for _, step := range start.Steps {
		warnsOfFile := step.Warning != "" && startup.ReadsFile(step.Stage)
		if step.Error != "" || warnsOfFile {
			problems = append(problems, step)
		}
	}
	return problems
}

// recordsResizes reports whether a state file records which resizes the kubelet has granted.
func recordsResizes(file string) bool {
	return file == startup.PodStatusManager || file == startup.AllocatedPods
}

// planner works out a Plan. It has a copy of the node's input, to whose files it applies each step that it accepts.
type planner struct {
	ctx         context.Context
	input       startup.Input
	restoreOnly bool // the planner may only undo damage
	// changes has the files that are planned so far, by name. A change has no steps if its file stays as it is.
	changes map[string]*Change
	// last caches the latest start that simulateWith has simulated, and lastFiles are the state files of that start.
	last      startup.Result
	lastFiles startup.Files
	// restored collects the files of Plan.Restored: each with its damage undone as far as possible, and not adapted to the
	// node.
	restored startup.Files
	// mayAdapt is set if files may be adapted to the configuration. That requires a configuration that the kubelet
	// accepts.
	mayAdapt bool
	// salvaging is set while input has only the readable part of a damaged file, from which entries may be missing.
	salvaging bool
	// waiting are the pods with containers that need entries and do not run, and assigned is what they get.
	waiting  []admission.WaitingPod
	assigned admission.NewEntries
	// displaced are the UIDs of the pods that the kubelet may reject only because freeUnused has dropped entries.
	displaced []string
}

// hasUsableConfig reports whether state files can be adapted to the configuration of a simulated start. That needs a
// configuration without errors, because correcting one may change what the files must contain. An error about a feature
// gate, such as an unknown name, is allowed, so that it does not hold up the repair.
func hasUsableConfig(start startup.Result) bool {
	for _, step := range start.Steps {
		isConfigError := step.Error != "" && !startup.ReadsFile(step.Stage)
		if isConfigError && !strings.HasPrefix(step.Path, "featureGates.") {
			return false
		}
	}
	return true
}

// simulateStart returns the simulated start of the first selected release.
func simulateStart(in startup.Input) (startup.Result, error) {
	answers, err := startup.Start(in)
	if err != nil {
		return startup.Result{}, err
	}
	return answers[0], nil
}

// simulateWith returns the simulated start with these files. It caches the result for the latest files.
func (p *planner) simulateWith(files startup.Files) (startup.Result, error) {
	if p.lastFiles != nil && maps.EqualFunc(p.lastFiles, files, bytes.Equal) {
		return p.last, nil
	}
	in := p.input
	in.Files = files
	start, err := simulateStart(in)
	if err == nil {
		p.last, p.lastFiles = start, maps.Clone(files)
	}
	return start, err
}

// isAboutFile reports whether a step of a simulated start belongs to the kubelet's reading of a state file.
func isAboutFile(step startup.Step, file string) bool {
	if !startup.StageReads(step.Stage, file) {
		return false
	}
	readsSeveralFiles := step.Stage == startup.StageAllocated
	// In a stage that reads several files, step.Path names the file that the step is about.
	return !readsSeveralFiles || step.Path == file
}

func (p *planner) formatGates() map[string]bool { return p.input.Settings().FormatGates() }

// encode returns a state file as the selected release writes it, or nil if that release's format cannot store the content.
func (p *planner) encode(content any) []byte {
	blob, err := p.input.Encode(content, p.formatGates())
	if err != nil {
		return nil
	}
	return blob
}

// propose encodes content as the file that the step s would write, and returns s. It returns nil if content cannot be
// encoded. The step takes effect only once acceptStep accepts it.
func (p *planner) propose(s *Step, content any) *Step {
	s.newBytes = p.encode(content)
	if s.newBytes == nil {
		return nil
	}
	return s
}

// verdictOf returns what the selected release does with a state file that has these bytes, under the node's feature gates.
func (p *planner) verdictOf(file string, blob []byte) kubelet.Verdict {
	return p.input.Judge(file, blob, p.formatGates())
}

// diffContents returns the values that differ between two versions of a file, or none if either cannot be decoded. The
// result is a copy, and is never nil.
func (p *planner) diffContents(file string, old, new []byte) []kubelet.Change {
	return append([]kubelet.Change{}, p.input.Changes(file, old, new)...)
}
