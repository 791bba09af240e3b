package remedy

import (
	"bytes"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// This file has the loop that tries the remedies on each state file, and decides which of their steps to keep.

// planChanges applies the remedies to the planner's copy of each state file, and stores the changes in p.changes.
func (p *planner) planChanges() {
	p.changes = map[string]*Change{}
	for _, f := range startup.StateFiles {
		// To change a file that the node deletes before the kubelet starts would have no effect.
		_, discarded := p.input.Discarded[f.Name]
		// With --only, the start of the other managers is not simulated, so nothing would check a change of their files.
		isSelected := p.input.Only == "" || p.input.Only == kubelet.KindOfName(f.Name)
		if isSelected && !discarded {
			p.changes[f.Name] = p.planChange(f.Name)
		}
	}
	if p.mayAdapt {
		p.assignWaiting(p.changes)
		p.freeUnused(p.changes)
	}
}

// evidence returns the node with each file in p.changes as a kubelet last wrote it, as far as that is known. Only this may show
// what pods have: a file that the plan has emptied or rebuilt proves nothing. Steps that restore or convert a file are applied.
func (p *planner) evidence() *startup.Input {
	in := p.input
	in.Files = maps.Clone(in.Files)
	for name, c := range p.changes {
		in.Files[name] = c.Old
		for _, s := range c.Steps {
			// With a list of pods, a complete rebuild of allocated_pods_state only repeats the specs and actuated_pods_state.
			isFromSpecs := name == startup.AllocatedPods && s.Does == Rebuild && len(s.losers) == 0 && in.Specs.Listed
			if !s.keepsContent() && !isFromSpecs {
				break
			}
			in.Files[name] = s.newBytes
		}
		if in.Files[name] == nil {
			delete(in.Files, name)
		}
	}
	return &in
}

// planChange tries the remedies on one file, from the least to the most drastic, and applies those that help to the
// planner's copy. The returned change has no steps if none helps.
func (p *planner) planChange(file string) *Change {
	change := &Change{File: file, Old: p.input.Files[file], Loses: []startup.Holder{}}
	// Idle means that a loss in this file affects no pod, because none runs. But a claim stays prepared without its pod.
	change.Idle = p.input.Running.Idle() && file != startup.DRAManagerState
	p.noteReadablePartAsRestored(file)
	p.tryWhileFaulty(change, p.restore, p.convert)
	if p.mayAdapt {
		// A rebuild is tried even if the file is not faulty, because a kubelet accepts a file that lacks a pod's entry.
		p.acceptStep(change, p.rebuild(file))
		p.tryWhileFaulty(change, p.adaptToNode, p.dropUnsigned, p.salvage, p.replaceWithEmpty)
	}
	return change
}

// noteReadablePartAsRestored stores what can still be read of a faulty file in p.restored. That map has the files of Plan.Restored,
// which is the node with only its damage undone. A later step that restores or rebuilds the file replaces the stored bytes.
func (p *planner) noteReadablePartAsRestored(file string) {
	blob, exists := p.input.Files[file]
	if !exists || p.restored == nil || !p.isFaulty(file, blob) {
		return
	}
	if readable, _ := p.encodeReadablePart(file, blob); readable != nil {
		p.restored[file] = readable
	}
}

// tryWhileFaulty tries the remedies in order on the file of a change, as long as that file exists and is faulty. Each
// remedy proposes a step, or returns nil.
func (p *planner) tryWhileFaulty(change *Change, remedies ...func(file string) *Step) {
	for _, remedy := range remedies {
		if current, exists := p.input.Files[change.File]; exists && p.isFaulty(change.File, current) {
			p.acceptStep(change, remedy(change.File))
		}
	}
}

// acceptStep adds a proposed step to a change, and applies it to the planner's copy of the file. It ignores a step that is
// nil or changes nothing. It also ignores a step that leaves the file faulty, unless the step restores or rebuilds the file.
// The result of a restore or a rebuild is kept for Plan.Restored too.
func (p *planner) acceptStep(change *Change, step *Step) {
	file := change.File
	if step == nil || bytes.Equal(step.newBytes, p.input.Files[file]) {
		return
	}
	// A restored or rebuilt file may still be faulty, because a later step can adapt it to the machine.
	undoesDamage := step.Does == Restore || step.Does == Rebuild
	if p.isFaulty(file, step.newBytes) && !undoesDamage {
		return
	}
	// Plans go to logs and the journal, so secrets in the values are masked.
	step.Changes = secret.Changes(p.diffContents(file, p.input.Files[file], step.newBytes))
	if step.Undone != nil {
		step.Undone = new(secret.Explanation(*step.Undone))
	}
	step.file = edits.File{Kind: kubelet.KindOfName(file)}
	step.What = step.describe(file, p.input.Releases)
	if change.Idle && (step.lossUnknown || len(step.losers) > 0) {
		step.Basis = "no pod runs at the moment"
		step.mayHideResize = recordsResizes(file)
	}
	change.New = step.newBytes
	change.Steps = append(change.Steps, *step)
	change.Loses = append(change.Loses, step.losers...)
	// Unread means that the change may also affect pods that cannot be named.
	change.Unread = change.Unread || step.lossUnknown
	p.input.Files[file] = step.newBytes
	if p.restored != nil && undoesDamage {
		p.restored[file] = step.newBytes
	}
}

// isFaulty reports whether a state file with the content blob would stop the kubelet or cost pods something. It
// simulates a start with that content.
func (p *planner) isFaulty(file string, blob []byte) bool {
	files := maps.Clone(p.input.Files)
	files[file] = blob
	start, err := p.simulateWith(files)
	if err != nil { // what cannot be simulated is not known to be good
		return true
	}
	return slices.ContainsFunc(problemSteps(start), func(step startup.Step) bool { return isAboutFile(step, file) })
}
