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
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// What a remedy does.
const (
	Restore = "restore" // undo the damage to the file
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
	// Waiting are the UIDs among Loses that lack an entry for a container that does not run.
	Waiting []string `json:"-"`
}

// Lossy reports whether a running pod may lose something.
func (c *Change) Lossy() bool { return !c.Idle && (c.Unread || len(c.Loses) > 0) }

// Rebuilds reports whether the change takes the file's entries from the node's containers. Either it rebuilds the file
// from the running containers, or its only step adds entries for containers that are not running.
func (c *Change) Rebuilds() bool {
	onlyAssigns := len(c.Steps) == 1 && c.Steps[0].Does == Assign
	return onlyAssigns || slices.ContainsFunc(c.Steps, func(s Step) bool { return s.Does == Rebuild })
}

// Frees reports whether the change drops the entries of pods that have no cgroup, so that the kubelet has room for
// other pods and rejects fewer.
func Frees(c *Change) bool {
	return slices.ContainsFunc(c.Steps, func(s Step) bool { return s.freed != nil })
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
	Does  string `json:"does"`  // one of the constants
	What  string `json:"what"`  // the same in words, with the UIDs of pods
	Basis string `json:"basis"` // the evidence for the step, in words
	// Changes are the values that differ, by path.
	Changes []kubelet.Change `json:"changes"`
	// Undone is the damage that a Restore step undoes.
	Undone *kubelet.Explanation `json:"undone,omitempty"`
	// Evidence names the source of each entry that a Rebuild or Assign step writes.
	Evidence []Evidence `json:"evidence,omitempty"`

	blob        []byte
	loses       []startup.Holder
	lossUnknown bool
	freed       []string // the pods without a cgroup whose entries it drops to make room
}

// Lossy reports whether a running pod may lose something by any of the changes.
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

// findPlan plans the change of each state file in turn, and simulates the start before and after. With restoreOnly
// it only undoes damage.
func findPlan(ctx context.Context, in startup.Input, restoreOnly bool) (Plan, error) {
	if len(in.Releases) != 1 {
		return Plan{}, fmt.Errorf("files are changed for one release, not for %d", len(in.Releases))
	}
	p := planner{ctx: ctx, input: in, restoreOnly: restoreOnly}
	p.restored = maps.Clone(in.Files)
	p.input.Files = startup.Files{}
	maps.Copy(p.input.Files, in.Files)
	plan := Plan{Release: in.Releases[0], Changes: []Change{}}
	var err error
	plan.Before, err = p.simulateWith(p.input.Files)
	if err != nil {
		return Plan{}, err
	}
	p.mayAdapt = acceptsConfig(plan.Before) && !restoreOnly
	changes := map[string]*Change{}
	for _, f := range startup.StateFiles {
		if _, discarded := in.Discarded[f.Name]; !discarded { // to change such a file would have no effect
			changes[f.Name] = p.planChange(f.Name)
		}
	}
	if p.mayAdapt {
		p.assignWaiting(changes)
		p.freeUnused(changes)
	}
	for _, f := range startup.StateFiles {
		// The steps may lead back to the file that the last ckpt fix wrote, whose loss has been accepted already.
		if in.Accepted[f.Name] != nil && in.Files[f.Name] != nil && bytes.Equal(p.input.Files[f.Name], in.Files[f.Name]) {
			continue
		}
		if c := changes[f.Name]; c != nil && c.Steps != nil {
			p.computeLosses(c)
			plan.Changes = append(plan.Changes, *c)
		}
	}
	plan.Input, plan.Restored = p.input, p.input
	plan.Restored.Files = p.restored
	after, err := p.simulateWith(p.input.Files)
	plan.setOutcome(after)
	return plan, err
}

// DropOptionalChanges removes the changes that the kubelet does not need in order to start and that cost pods
// something, and simulates the start again. A rebuilt file is kept, since more pods would lose without it. With
// alsoHarmless it removes every change that the start does not need. A change that frees unused entries always
// stays (see [Frees]). Copies of the plan are not affected.
func (p *Plan) DropOptionalChanges(alsoHarmless bool) error {
	before := len(p.Changes)
	p.Input.Files = maps.Clone(p.Input.Files)
	p.Changes = slices.DeleteFunc(slices.Clone(p.Changes), func(c Change) bool {
		stopsKubelet := slices.ContainsFunc(p.Before.Steps, func(st startup.Step) bool { return st.Error != "" && isAboutFile(st, c.File) })
		unwanted := alsoHarmless || (c.Lossy() && !c.Rebuilds())
		isDropped := unwanted && !stopsKubelet && !Frees(&c)
		if !isDropped {
			return false
		}
		p.Input.Files[c.File] = c.Old
		if c.Old == nil {
			delete(p.Input.Files, c.File)
		}
		return true
	})
	if len(p.Changes) == before {
		return nil
	}
	after, err := simulateStart(p.Input)
	p.setOutcome(after)
	return err
}

// setOutcome records how the kubelet starts with the changes.
func (p *Plan) setOutcome(after startup.Result) {
	p.After = after
	p.Left = append([]startup.Step{}, problemSteps(after)...)
}

// problemSteps returns the steps that stop a kubelet or cost pods something.
func problemSteps(a startup.Result) (some []startup.Step) {
	for _, st := range a.Steps {
		if st.Error != "" || (st.Warning != "" && startup.ReadsFile(st.Stage)) {
			some = append(some, st)
		}
	}
	return some
}

// FindForFile plans the change of one state file, with this name and the content blob, whose node is not known. It only
// undoes damage and, if releases names a release, converts the file for it. It returns nil if there is nothing to do,
// or nothing that is safe.
func FindForFile(ctx context.Context, name string, blob []byte, releases []string) *Change {
	p := planner{ctx: ctx, fileOnly: true, input: startup.Input{Releases: releases, Files: startup.Files{name: blob}}}
	if c := p.planChange(name); c.Steps != nil {
		return c
	}
	return nil
}

// mattersWhenIdle are the files that record more than running containers: resizes that are
// granted, and claims that drivers have prepared.
var mattersWhenIdle = []string{startup.PodStatusManager, startup.AllocatedPods, startup.DRAManagerState}

// planner works out a Plan. It has a copy of the node's input, to whose files it applies each step that it accepts.
type planner struct {
	ctx         context.Context
	input       startup.Input
	fileOnly    bool // nothing is known but one file
	restoreOnly bool
	// last is the latest simulated start, and lastFiles are its files.
	last      startup.Result
	lastFiles startup.Files
	// restored are the files without their damage.
	restored startup.Files
	// mayAdapt is set if files may be adapted to the configuration. That requires a configuration that the kubelet
	// accepts.
	mayAdapt bool
	// truncated is set if the file that is being salvaged has lost its end.
	truncated bool
	// waiting are the pods with containers that need entries and do not run, and assigned is what they get.
	waiting  []admission.WaitingPod
	assigned admission.NewEntries
	// displaced are the pods that may be rejected because their unused entries go to others.
	displaced []string
}

// acceptsConfig reports whether the kubelet accepts its configuration. An unknown feature
// gate does not count, since it changes nothing in the files.
func acceptsConfig(a startup.Result) bool {
	return !slices.ContainsFunc(a.Steps, func(st startup.Step) bool {
		isGate := strings.HasPrefix(st.Path, "featureGates.")
		return st.Error != "" && !isGate && !startup.ReadsFile(st.Stage)
	})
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
	a, err := simulateStart(in)
	if err == nil {
		p.last, p.lastFiles = a, maps.Clone(files)
	}
	return a, err
}

// planChange tries the remedies on one file, from the least to the most drastic, and applies those that help to the
// planner's copy. The returned change has no steps if none does. It also records the file as it was before any damage,
// as far as that can be read, restored or rebuilt, for Plan.Restored.
func (p *planner) planChange(file string) *Change {
	old, there := p.input.Files[file]
	c := Change{File: file, Old: old, Loses: []startup.Holder{}, Idle: p.input.Running.Idle() && !slices.Contains(mattersWhenIdle, file)}
	if there && p.restored != nil && p.isFaulty(file, old) {
		if blob, _ := p.encodeReadablePart(file, old); blob != nil {
			p.restored[file] = blob
		}
	}
	tryWhileFaulty := func(remedies ...func(string) *Step) {
		for _, remedy := range remedies {
			if now, there := p.input.Files[file]; there && p.isFaulty(file, now) {
				p.acceptStep(&c, remedy(file))
			}
		}
	}
	tryWhileFaulty(p.restore, p.convert)
	if p.mayAdapt {
		p.acceptStep(&c, p.rebuild(file)) // a kubelet finds no fault with a file in which a pod is missing
		tryWhileFaulty(p.adaptToNode, p.salvage, p.replaceWithEmpty)
	}
	return &c
}

// acceptStep adds the proposed step s to the change c, and applies it to the planner's copy of the file. It ignores a
// step that is nil or changes nothing. It also ignores one after which the kubelet still finds fault with the file,
// unless that is a restore or rebuild, which a later step may adapt.
func (p *planner) acceptStep(c *Change, s *Step) {
	file := c.File
	if s == nil || bytes.Equal(s.blob, p.input.Files[file]) {
		return
	}
	undoesDamage := s.Does == Restore || s.Does == Rebuild
	if p.isFaulty(file, s.blob) && !undoesDamage {
		return
	}
	s.Changes = secret.Changes(p.diffContents(file, p.input.Files[file], s.blob)) // plans go to logs and the journal
	if s.Undone != nil {
		s.Undone = new(secret.Explanation(*s.Undone))
	}
	s.What = s.describe(file, p.input.Releases)
	if c.Idle && (s.lossUnknown || len(s.loses) > 0) {
		s.Basis = "no pod is running, so none is affected"
	}
	p.input.Files[file], c.New = s.blob, s.blob
	c.Steps = append(c.Steps, *s)
	c.Loses = append(c.Loses, s.loses...)
	c.Unread = c.Unread || s.lossUnknown
	if p.restored != nil && undoesDamage {
		p.restored[file] = s.blob
	}
}

// isFaulty reports whether a state file with the content blob would stop the kubelet or cost pods something. If nothing
// of the node is known but this file, it reports whether the file has an error, or a selected release does not accept
// it.
func (p *planner) isFaulty(file string, blob []byte) bool {
	if p.fileOnly {
		v := p.verdictOf(file, blob)
		hasError := slices.ContainsFunc(v.Findings, func(f kubelet.Finding) bool { return f.Severity == kubelet.SeverityError })
		refused := slices.ContainsFunc(v.Kubelets, func(a kubelet.Answer) bool { return a.Verdict != kubelet.Accepted })
		return hasError || (len(p.input.Releases) > 0 && refused)
	}
	files := maps.Clone(p.input.Files)
	files[file] = blob
	a, err := p.simulateWith(files)
	if err != nil { // what cannot be simulated is not known to be good
		return true
	}
	return slices.ContainsFunc(problemSteps(a), func(st startup.Step) bool { return isAboutFile(st, file) })
}

// isAboutFile reports whether a step belongs to the kubelet's reading of a state file. Several files are read in
// StageAllocated, so there the path decides.
func isAboutFile(st startup.Step, file string) bool {
	return startup.StageReads(st.Stage, file) && (st.Stage != startup.StageAllocated || st.Path == file)
}

// formatGates returns the values of the feature gates that change the format of state files; nil if only a file is
// known.
func (p *planner) formatGates() map[string]bool {
	if p.fileOnly {
		return nil
	}
	return p.input.Settings().FormatGates()
}

// encode returns a state file as the selected release writes it, or nil if that release's format cannot store the content.
func (p *planner) encode(content any) []byte {
	blob, err := p.input.Encode(content, p.formatGates())
	if err != nil {
		return nil
	}
	return blob
}

// propose returns the step with content as the new file, or nil if that cannot be encoded.
func (p *planner) propose(s *Step, content any) *Step {
	s.blob = p.encode(content)
	if s.blob == nil {
		return nil
	}
	return s
}

// verdictOf returns the verdict of the selected release on a file with these bytes.
func (p *planner) verdictOf(file string, blob []byte) kubelet.Verdict {
	return p.input.Judge(file, blob, p.formatGates())
}

// diffContents returns the values that differ between two versions of a file; none if one cannot be decoded.
func (p *planner) diffContents(file string, old, new []byte) []kubelet.Change {
	return append([]kubelet.Change{}, p.input.Changes(file, old, new)...)
}
