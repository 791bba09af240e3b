package remedy

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// What a remedy does.
const (
	Restore = "restore" // undo what happened to the file
	Convert = "convert" // write it as the asked release does
	Rebuild = "rebuild" // list what the containers that run have
	Adapt   = "adapt"   // to the machine, the policy, or what a killed kubelet left half-made
	Salvage = "salvage" // keep what can still be read
	Renew   = "renew"   // write a valid file without assignments
	Assign  = "assign"  // choose CPUs and memory for containers that do not run
)

// Plan is what has to change.
type Plan struct {
	Release string `json:"release"`
	// Changes are the files to write, in the order in which the kubelet reads them.
	Changes []Change `json:"changes"`
	// Before and After are how the kubelet starts without and with them.
	Before startup.Result `json:"before"`
	After  startup.Result `json:"after"`
	// Left is what the kubelet has against the node even then, or what it takes from
	// pods; none: it starts, and all pods keep what they hold.
	Left []startup.Step `json:"left"`
	// Input is the node after the changes, and Restored the node with its damage
	// undone as far as it can be, and nothing else changed. What is wrong there was hidden.
	Input    startup.Input `json:"-"`
	Restored startup.Input `json:"-"`
}

// Change is a file with its new bytes.
type Change struct {
	File  string `json:"file"` // "cpu_manager_state"
	Old   []byte `json:"-"`
	New   []byte `json:"-"`
	Steps []Step `json:"steps"`
	// Loses are the pods that may lose what they hold by this file. Unread: the
	// file does not tell all of them. Idle: none of them runs, so that this costs nothing.
	Loses  []startup.Holder `json:"loses"`
	Unread bool             `json:"unread"`
	Idle   bool             `json:"idle,omitempty"`
	// Waiting are the UIDs among Loses that lack an entry for a container that does not run.
	Waiting []string `json:"-"`
}

// Lossy reports whether a running pod may lose something.
func (c *Change) Lossy() bool { return !c.Idle && (c.Unread || len(c.Loses) > 0) }

// Rebuilds reports whether the file is made of what containers have or need: it is rebuilt, or its only
// change is new entries for containers that do not run.
func (c *Change) Rebuilds() bool {
	onlyAssigns := len(c.Steps) == 1 && c.Steps[0].Does == Assign
	return onlyAssigns || slices.ContainsFunc(c.Steps, func(s Step) bool { return s.Does == Rebuild })
}

// OnlyRestores reports whether the file becomes what it was, and no more.
func (c *Change) OnlyRestores() bool { return len(c.Steps) == 1 && c.Steps[0].Does == Restore }

// What describes all steps of the change in words, with the UIDs of pods.
func (c *Change) What() string { return c.joinSteps(func(s Step) string { return s.What }) }

// Basis describes the evidence on which the steps of the change rest.
func (c *Change) Basis() string { return c.joinSteps(func(s Step) string { return s.Basis }) }

// joinSteps joins one text of each step with semicolons.
func (c *Change) joinSteps(of func(Step) string) string {
	var all []string
	for _, s := range c.Steps {
		all = append(all, of(s))
	}
	return strings.Join(all, "; ")
}

// Step is one remedy of those that make a change.
type Step struct {
	Does  string `json:"does"`  // one of the constants
	What  string `json:"what"`  // the same in words, with the UIDs of pods
	Basis string `json:"basis"` // what it rests on
	// Changes are the values that differ, by path.
	Changes []kubelet.Change `json:"changes"`
	// Undone is what had happened to the file; only of Restore.
	Undone *kubelet.Explanation `json:"undone,omitempty"`
	// Evidence is what each entry rests on; only of Rebuild and Assign.
	Evidence []Evidence `json:"evidence,omitempty"`

	blob        []byte
	loses       []startup.Holder
	lossUnknown bool
}

// Lossy reports whether a running pod may lose something by any of the changes.
func (p *Plan) Lossy() bool {
	return slices.ContainsFunc(p.Changes, func(c Change) bool { return c.Lossy() })
}

// Change returns that of a file, or nil.
func (p *Plan) Change(file string) *Change {
	i := slices.IndexFunc(p.Changes, func(c Change) bool { return c.File == file })
	if i < 0 {
		return nil
	}
	return &p.Changes[i]
}

// Find plans the least change of the state files with which the one release in q.Releases starts. It fails where
// [startup.Start] does. When ctx ends, less is found.
func Find(ctx context.Context, q startup.Input) (Plan, error) {
	return findPlan(ctx, q, q.FilesOnlyGap() != nil)
}

// FindRestores is Find that only undoes damage, which needs no release, configuration or machine.
func FindRestores(ctx context.Context, q startup.Input) (Plan, error) { return findPlan(ctx, q, true) }

// findPlan plans the change of each state file in turn, and simulates the start before and after. With restoreOnly
// it only undoes damage.
func findPlan(ctx context.Context, q startup.Input, restoreOnly bool) (Plan, error) {
	if len(q.Releases) != 1 {
		return Plan{}, fmt.Errorf("files are changed for one release, not for %d", len(q.Releases))
	}
	p := planner{ctx: ctx, q: q, restoreOnly: restoreOnly}
	p.q.Files, p.restored = startup.Files{}, maps.Clone(q.Files)
	maps.Copy(p.q.Files, q.Files)
	plan := Plan{Release: q.Releases[0], Changes: []Change{}}
	var err error
	plan.Before, err = p.simulateWith(p.q.Files)
	if err != nil {
		return Plan{}, err
	}
	p.mayAdapt = acceptsConfig(plan.Before) && !restoreOnly
	changes := map[string]*Change{}
	for _, f := range startup.StateFiles {
		if _, discarded := q.Discarded[f.Name]; !discarded { // to change such a file would have no effect
			changes[f.Name] = p.planChange(f.Name)
		}
	}
	if p.mayAdapt {
		if err := p.assignWaiting(changes); err != nil {
			return Plan{}, err
		}
	}
	for _, f := range startup.StateFiles {
		if c := changes[f.Name]; c != nil && c.Steps != nil {
			p.computeLosses(c)
			plan.Changes = append(plan.Changes, *c)
		}
	}
	plan.Input, plan.Restored = p.q, p.q
	plan.Restored.Files = p.restored
	after, err := p.simulateWith(p.q.Files)
	plan.setOutcome(after)
	return plan, err
}

// DropOptionalChanges removes changes of files with which the kubelet starts anyway, and simulates the start
// again. With all set it removes every such change. Otherwise it removes only those that cost pods something,
// except for a rebuilt file, without which more pods would lose. Copies of the plan stay as they are.
func (p *Plan) DropOptionalChanges(all bool) error {
	before := len(p.Changes)
	p.Input.Files = maps.Clone(p.Input.Files)
	p.Changes = slices.DeleteFunc(slices.Clone(p.Changes), func(c Change) bool {
		stopsKubelet := slices.ContainsFunc(stepsForFile(c.File, p.Before.Steps), func(st startup.Step) bool { return st.Error != "" })
		unwanted := all || (c.Lossy() && !c.Rebuilds())
		if stopsKubelet || !unwanted {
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
	p.After, p.Left = after, append([]startup.Step{}, problemSteps(after)...)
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

// FindForFile is Find for a file of which the node is not known: only damage is undone,
// and the file is converted for the one release in releases, if there is one. It
// returns nil if there is nothing to do, or nothing that is safe.
func FindForFile(ctx context.Context, name string, blob []byte, releases []string) *Change {
	p := planner{ctx: ctx, fileOnly: true, q: startup.Input{Releases: releases, Files: startup.Files{name: blob}}}
	if c := p.planChange(name); c.Steps != nil {
		return c
	}
	return nil
}

// mattersWhenIdle are the files that record more than running containers: resizes that are
// granted, and claims that drivers have prepared.
var mattersWhenIdle = []string{startup.PodStatusManager, startup.AllocatedPods, startup.DRAManagerState}

// planner changes the files of its input q one after the other.
type planner struct {
	ctx         context.Context
	q           startup.Input
	fileOnly    bool // nothing is known but one file
	restoreOnly bool
	// last is the latest simulated start, and lastFiles are its files.
	last      startup.Result
	lastFiles startup.Files
	// restored are the files without their damage.
	restored startup.Files
	// mayAdapt: the configuration is what it is meant to be, so that a file may
	// be adapted to it.
	mayAdapt bool
	// truncated: the file that is being salvaged has lost its end.
	truncated bool
	// waiting are the pods with containers that need entries and do not run, and assigned is what they get.
	waiting  []admission.WaitingPod
	assigned admission.NewEntries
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
func simulateStart(q startup.Input) (startup.Result, error) {
	answers, err := startup.Start(q)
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
	q := p.q
	q.Files = files
	a, err := simulateStart(q)
	if err == nil {
		p.last, p.lastFiles = a, maps.Clone(files)
	}
	return a, err
}

// planChange tries the remedies on a file in their order, and leaves the new content in p.q.Files. The change
// has no steps if no remedy applies. It also keeps p.restored up to date: a faulty file is there as its
// readable part, unless a step restores or rebuilds it.
func (p *planner) planChange(file string) *Change {
	old, there := p.q.Files[file]
	c := Change{File: file, Old: old, Loses: []startup.Holder{}, Idle: p.q.Running.Idle() && !slices.Contains(mattersWhenIdle, file)}
	if there && p.restored != nil && len(p.faultsWith(file, old)) > 0 {
		if blob, _ := p.encodeReadablePart(file, old); blob != nil {
			p.restored[file] = blob
		}
	}
	tryWhileFaulty := func(remedies ...func(string) *Step) {
		for _, propose := range remedies {
			if now, there := p.q.Files[file]; there && len(p.faultsWith(file, now)) > 0 {
				p.acceptStep(&c, propose(file))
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

// acceptStep adds a proposed step to c and applies it to p.q.Files. It drops a step that is nil, changes nothing
// or leaves faults; but a restore or rebuild is kept even if faults remain.
func (p *planner) acceptStep(c *Change, s *Step) {
	file := c.File
	if s == nil || bytes.Equal(s.blob, p.q.Files[file]) {
		return
	}
	// Damage is undone even if the kubelet refuses the result: a later step may adapt it.
	undoesDamage := s.Does == Restore || s.Does == Rebuild
	if len(p.faultsWith(file, s.blob)) > 0 && !undoesDamage {
		return
	}
	s.Changes = p.diffContents(file, p.q.Files[file], s.blob)
	s.maskSecrets()
	s.What = s.describe(file, p.q.Releases)
	if c.Idle && (s.lossUnknown || len(s.loses) > 0) {
		s.Basis = "no pod runs, so none loses anything"
	}
	p.q.Files[file], c.New = s.blob, s.blob
	c.Steps = append(c.Steps, *s)
	c.Loses = append(c.Loses, s.loses...)
	c.Unread = c.Unread || s.lossUnknown
	if p.restored != nil && undoesDamage {
		p.restored[file] = s.blob
	}
}

// faultsWith returns the steps at which the kubelet fails, or pods lose something, if a file has these bytes.
// If only the file is known, no start is simulated: one placeholder step stands for an error in its verdict.
func (p *planner) faultsWith(file string, blob []byte) (some []startup.Step) {
	if p.fileOnly {
		v := p.verdictOf(file, blob)
		hasError := slices.ContainsFunc(v.Findings, func(f kubelet.Finding) bool { return f.Severity == kubelet.SeverityError })
		refused := slices.ContainsFunc(v.Kubelets, func(a kubelet.Answer) bool { return a.Verdict != kubelet.Accepted })
		if hasError || (len(p.q.Releases) > 0 && refused) {
			return []startup.Step{{Path: file}}
		}
		return nil
	}
	files := maps.Clone(p.q.Files)
	files[file] = blob
	a, err := p.simulateWith(files)
	if err != nil { // what cannot be simulated is not known to be good
		return []startup.Step{{Path: file, Error: err.Error()}}
	}
	return stepsForFile(file, problemSteps(a))
}

// stepsForFile returns those of the steps that belong to the kubelet's reading of one state file.
func stepsForFile(name string, steps []startup.Step) (some []startup.Step) {
	for _, st := range steps {
		readsThisFile := slices.Contains(startup.StateFiles, startup.StateFile{Name: name, Stage: st.Stage})
		// Several files are read in StageAllocated, so there the path has to tell.
		if readsThisFile && (st.Stage != startup.StageAllocated || st.Path == name) {
			some = append(some, st)
		}
	}
	return some
}

// formatGates returns the values of the feature gates that change the format of state files; nil if only a file is
// known.
func (p *planner) formatGates() map[string]bool {
	if p.fileOnly {
		return nil
	}
	return p.q.Settings().FormatGates()
}

// verdictOf returns the verdict of the selected release on a file with these bytes.
func (p *planner) verdictOf(file string, blob []byte) kubelet.Verdict {
	return kubelet.Judge(blob, kubelet.Options{FileName: file, Releases: p.q.Releases, Gates: p.formatGates(), Containers: p.q.Containers})
}

// diffContents returns the values that differ between two versions of a file; none if one cannot be decoded.
func (p *planner) diffContents(file string, old, new []byte) []kubelet.Change {
	a, b := p.decodeFile(file, old), p.decodeFile(file, new)
	if a == nil || b == nil {
		return []kubelet.Change{}
	}
	return append([]kubelet.Change{}, kubelet.Changes(a, b)...)
}

// maskSecrets masks the values that a step quotes. Plans go to logs and the journal.
func (s *Step) maskSecrets() {
	s.Changes = secret.Changes(s.Changes)
	if s.Undone != nil {
		s.Undone = new(secret.Explanation(*s.Undone))
	}
}

// decodeFile returns the content of a file. It is shared with the simulated starts, and must not be changed.
func (p *planner) decodeFile(file string, blob []byte) any {
	q := p.q
	q.Files = startup.Files{file: blob}
	return q.Content(file)
}
