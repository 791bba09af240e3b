package remedy

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/diagnosis"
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
	// Question is the node after the changes, and Restored the node with its damage
	// undone as far as it can be, and nothing else changed. What is wrong there was hidden.
	Question startup.Input `json:"-"`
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
}

// Lossy reports whether a running pod may lose something.
func (c *Change) Lossy() bool { return !c.Idle && (c.Unread || len(c.Loses) > 0) }

// Rebuilds reports whether the file is made of what containers have.
func (c *Change) Rebuilds() bool {
	return slices.ContainsFunc(c.Steps, func(s Step) bool { return s.Does == Rebuild })
}

// OnlyRestores reports whether the file becomes what it was, and no more.
func (c *Change) OnlyRestores() bool { return len(c.Steps) == 1 && c.Steps[0].Does == Restore }

// What says in words what changes, with the UIDs of pods.
func (c *Change) What() string { return c.words(func(s Step) string { return s.What }) }

// Basis says what that rests on.
func (c *Change) Basis() string { return c.words(func(s Step) string { return s.Basis }) }

func (c *Change) words(of func(Step) string) string {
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
	// Evidence is what each entry rests on; only of Rebuild.
	Evidence []Evidence `json:"evidence,omitempty"`

	blob   []byte
	loses  []startup.Holder
	unread bool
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

// Find plans for the one release in q.Releases. It fails where [startup.Start]
// does. When ctx ends, less is found.
func Find(ctx context.Context, q startup.Input) (Plan, error) {
	return find(ctx, q, q.FilesOnly() != nil)
}

// FindRestores is Find that only undoes damage, which needs no release, configuration or machine.
func FindRestores(ctx context.Context, q startup.Input) (Plan, error) { return find(ctx, q, true) }

func find(ctx context.Context, q startup.Input, restoreOnly bool) (Plan, error) {
	if len(q.Releases) != 1 {
		return Plan{}, fmt.Errorf("files are changed for one release, not for %d", len(q.Releases))
	}
	p := planner{ctx: ctx, q: q, restoreOnly: restoreOnly}
	p.q.Files, p.restored = maps.Clone(q.Files), maps.Clone(q.Files)
	plan := Plan{Release: q.Releases[0], Changes: []Change{}}
	var err error
	if plan.Before, err = p.simulate(p.q.Files); err != nil {
		return Plan{}, err
	}
	p.configured = fits(plan.Before) && !restoreOnly
	for _, f := range startup.StateFiles {
		if _, futile := q.Discarded[f.Name]; futile {
			continue
		}
		if c := p.change(f.Name); c != nil {
			plan.Changes = append(plan.Changes, *c)
		}
	}
	plan.Question, plan.Restored = p.q, p.q
	plan.Restored.Files = p.restored
	after, err := p.simulate(p.q.Files)
	plan.conclude(after)
	return plan, err
}

// DropOptionalChanges leaves out changes without which the kubelet starts: those that cost pods
// something, or all. A rebuilt file stays: without it, more pods lose something.
// Copies of the plan stay as they are.
func (p *Plan) DropOptionalChanges(all bool) error {
	before := len(p.Changes)
	p.Question.Files = maps.Clone(p.Question.Files)
	p.Changes = slices.DeleteFunc(slices.Clone(p.Changes), func(c Change) bool {
		stops := slices.ContainsFunc(about(c.File, p.Before.Steps), func(st startup.Step) bool { return st.Error != "" })
		if (all || c.Lossy() && !c.Rebuilds()) && !stops {
			if p.Question.Files[c.File] = c.Old; c.Old == nil {
				delete(p.Question.Files, c.File)
			}
			return true
		}
		return false
	})
	if len(p.Changes) == before {
		return nil
	}
	after, err := start(p.Question)
	p.conclude(after)
	return err
}

// conclude records how the kubelet starts with the changes.
func (p *Plan) conclude(after startup.Result) {
	p.After, p.Left = after, append([]startup.Step{}, wrong(after)...)
}

// wrong are the steps that stop a kubelet or cost pods something.
func wrong(a startup.Result) (some []startup.Step) {
	for _, st := range a.Steps {
		if st.Error != "" || st.Warning != "" && startup.ReadsFile(st.Stage) {
			some = append(some, st)
		}
	}
	return some
}

// FindAlone is Find for a file of which the node is not known: only damage is undone,
// and the file is converted for the one release in releases, if there is one. It
// returns nil if there is nothing to do, or nothing that is safe.
func FindAlone(ctx context.Context, name string, blob []byte, releases []string) *Change {
	p := planner{ctx: ctx, alone: true, q: startup.Input{Releases: releases, Files: startup.Files{name: blob}}}
	return p.change(name)
}

// lasting are the files that tell of more than containers that run: of resizes that are
// granted, and of claims that drivers have prepared.
var lasting = []string{startup.PodStatusManager, startup.AllocatedPods, startup.DRAManagerState}

// planner changes the files of its question one after the other.
type planner struct {
	ctx         context.Context
	q           startup.Input
	alone       bool // nothing is known but one file
	restoreOnly bool
	// last is the latest simulated start, and lastFiles are its files.
	last      startup.Result
	lastFiles startup.Files
	// restored are the files without their damage.
	restored startup.Files
	// configured: the configuration is what it is meant to be, so that a file may
	// be adapted to it.
	configured bool
	// torn: the file at hand has lost its end.
	torn bool
}

// fits reports whether the kubelet has nothing against its configuration. A feature
// gate that it does not know changes nothing in the files.
func fits(a startup.Result) bool {
	return !slices.ContainsFunc(a.Steps, func(st startup.Step) bool {
		return st.Error != "" && !strings.HasPrefix(st.Path, "featureGates.") && !startup.ReadsFile(st.Stage)
	})
}

func start(q startup.Input) (startup.Result, error) {
	answers, err := startup.Start(q)
	if err != nil {
		return startup.Result{}, err
	}
	return answers[0], nil
}

// simulate starts the kubelet with these files, unless they are those of the last start.
func (p *planner) simulate(files startup.Files) (startup.Result, error) {
	if p.lastFiles != nil && maps.EqualFunc(p.lastFiles, files, bytes.Equal) {
		return p.last, nil
	}
	q := p.q
	q.Files = files
	a, err := start(q)
	if err == nil {
		p.last, p.lastFiles = a, maps.Clone(files)
	}
	return a, err
}

// change tries the remedies on a file.
func (p *planner) change(file string) *Change {
	old, there := p.q.Files[file]
	c := Change{File: file, Old: old, Loses: []startup.Holder{}, Idle: p.q.Running.Idle() && !slices.Contains(lasting, file)}
	if there && p.restored != nil && len(p.faults(file, old)) > 0 {
		if blob, _ := p.readable(file); blob != nil {
			p.restored[file] = blob
		}
	}
	try := func(find func(string) *Step) {
		s := find(file)
		if s == nil || bytes.Equal(s.blob, p.q.Files[file]) {
			return
		}
		// A file becomes what it was also if the kubelet stops at what it says then.
		if after := p.faults(file, s.blob); len(after) > 0 && s.Does != Restore && s.Does != Rebuild {
			return
		}
		s.Changes = p.changes(file, p.q.Files[file], s.blob)
		p.mask(file, s)
		if s.What = s.words(p.q.Releases); c.Idle && (s.unread || len(s.loses) > 0) {
			s.Basis = "no pod runs, so none loses anything"
		}
		p.q.Files[file] = s.blob
		c.Steps = append(c.Steps, *s)
		c.Loses, c.Unread = append(c.Loses, s.loses...), c.Unread || s.unread
		if p.restored != nil && (s.Does == Restore || s.Does == Rebuild) {
			p.restored[file] = s.blob
		}
	}
	mend := func(remedies ...func(string) *Step) {
		for _, find := range remedies {
			if now, there := p.q.Files[file]; there && len(p.faults(file, now)) > 0 {
				try(find)
			}
		}
	}
	mend(p.restore, p.convert)
	if p.configured {
		try(p.rebuild) // a kubelet has nothing against a file in which a pod is missing
		mend(p.adapt, p.salvage, p.renew)
	}
	if c.Steps == nil {
		return nil
	}
	c.New = p.q.Files[file]
	p.prove(&c)
	return &c
}

// faults are what the kubelet has against a file with these bytes, losses included.
func (p *planner) faults(file string, blob []byte) (some []startup.Step) {
	if p.alone {
		v := p.judge(file, blob)
		if slices.ContainsFunc(v.Findings, func(f kubelet.Finding) bool { return f.Severity == kubelet.SeverityError }) ||
			len(p.q.Releases) > 0 && slices.ContainsFunc(v.Kubelets, func(a kubelet.Answer) bool { return a.Verdict != kubelet.Accepted }) {
			return []startup.Step{{Path: file}}
		}
		return nil
	}
	files := maps.Clone(p.q.Files)
	files[file] = blob
	a, err := p.simulate(files)
	if err != nil {
		return nil
	}
	return about(file, wrong(a))
}

// about returns the steps that a file is to blame for.
func about(name string, steps []startup.Step) (some []startup.Step) {
	for _, st := range steps {
		if slices.Contains(startup.StateFiles, startup.StateFile{Name: name, Stage: st.Stage}) && (st.Stage != startup.StageAllocated || st.Path == name) {
			some = append(some, st)
		}
	}
	return some
}

// gates are those that change how files are read, as this kubelet has them.
func (p *planner) gates() map[string]bool {
	if p.alone {
		return nil
	}
	settings := p.q.Settings()
	on := map[string]bool{}
	for _, gate := range []string{kubelet.GatePodLevelResourceManagers, kubelet.GateExclusiveCPUResize} {
		on[gate] = settings.GateOn(gate)
	}
	return on
}

// judge asks what this kubelet makes of a file.
func (p *planner) judge(file string, blob []byte) kubelet.Verdict {
	return kubelet.Judge(blob, kubelet.Options{FileName: file, Releases: p.q.Releases, Gates: p.gates(), Containers: p.q.Containers})
}

// changes returns what two files mean differently; none if one cannot be read.
func (p *planner) changes(file string, old, new []byte) []kubelet.Change {
	a, b := p.content(file, old), p.content(file, new)
	if a == nil || b == nil {
		return []kubelet.Change{}
	}
	return append([]kubelet.Change{}, kubelet.Changes(a, b)...)
}

// mask hides secrets in a step on a file with data of plugins. Plans go to logs and the journal.
func (p *planner) mask(file string, s *Step) {
	switch p.content(file, s.blob).(type) {
	case *kubelet.DeviceState, *kubelet.DRAState:
		if s.Changes = diagnosis.MaskedChanges(s.Changes); s.Undone != nil {
			s.Undone = new(diagnosis.Masked(*s.Undone))
		}
	}
}

// content is shared with the simulated starts, and must not be changed.
func (p *planner) content(file string, blob []byte) any {
	q := p.q
	q.Files = startup.Files{file: blob}
	return q.Content(file)
}
