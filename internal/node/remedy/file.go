package remedy

import (
	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// convert proposes the same state in the format of the selected release. It returns nil if the planner may only undo
// damage, if the file may not be converted, or if the conversion fails.
func (p *planner) convert(file string) *Step {
	if p.restoreOnly || !mayConvert(p.input.Verdict(file)) {
		return nil
	}
	blob, err := p.input.Convert(file, p.formatGates())
	if err != nil {
		return nil
	}
	return conversionTo(blob)
}

// mayConvert reports whether a checksum confirms a file's content. Otherwise the new checksum would hide an edit.
func mayConvert(v kubelet.Verdict) bool {
	hasKubeletBug := finding.First(v.Findings, finding.KubeletsFault("")) != nil
	return v.Content != nil && (v.Checksums[0].OK || hasKubeletBug)
}

func conversionTo(blob []byte) *Step {
	return &Step{Does: Convert, Basis: "the converted file has the same content", newBytes: blob}
}

// replaceWithEmpty proposes the file that a kubelet writes if it finds none, and names the pods that lose the
// assignments of the old file. It returns nil if an empty file would not help.
func (p *planner) replaceWithEmpty(file string) *Step {
	kind := kubelet.KindOfName(file)
	empty, ok := p.emptyState(kind)
	if !ok {
		return nil
	}
	step := &Step{Does: Renew}
	step.losers, step.lossUnknown, step.Basis = p.lossByEmptying(file)
	return p.propose(step, empty)
}

// dropUnsigned proposes an empty file in place of one without a checksum, if no container needs its entries. People remove
// the checksum when they edit a file. A salvage would keep that edit, and would not ask, because it harms no running pod.
func (p *planner) dropUnsigned(file string) *Step {
	if !format.LacksChecksum(p.input.Verdict(file).Checksums) || recordsResizes(file) || file == startup.DRAManagerState {
		return nil
	}
	step := p.replaceWithEmpty(file)
	if step == nil || p.input.Running.Idle() {
		return step
	}
	trial := Change{File: file, Old: p.input.Files[file], New: step.newBytes, Steps: []Step{*step}, Unread: true}
	p.computeLosses(&trial)
	if trial.Lossy() {
		return nil
	}
	return step
}

// lossByEmptying returns the pods that lose assignments if a state file is replaced by an empty one, whether further
// pods that cannot be named may lose theirs, and the reasoning that the plan prints.
func (p *planner) lossByEmptying(file string) (losers []startup.Holder, lossUnknown bool, basis string) {
	const unavoidable = "the file cannot be repaired without a loss"
	holders, readable := p.input.Holders(file)
	if file == startup.DeviceCheckpoint { // the kubelet keeps the entries of ended pods until it next allocates a device
		holders, readable = nil, false
	}
	if len(holders) > 0 {
		return holders, !readable, unavoidable
	}
	if readable {
		return holders, false, "no pod has an assignment in this file"
	}
	if users := p.dependentsOf(file); users != nil {
		if len(users.pods) == 0 {
			return nil, false, users.whyNone
		}
		return users.pods, false, unavoidable
	}
	if nothingReadable := holders == nil; nothingReadable && kubelet.KindOfName(file) == kubelet.CPU {
		// An empty state lists no pod, so these are all pods that may have exclusive CPUs according to the other files.
		byOtherFiles := p.evidence().UnlistedPods(new(kubelet.CPUState))
		// All says that the other files name every admitted pod. Unread says that one of those files is damaged or unreadable.
		if isComplete := byOtherFiles.All && !byOtherFiles.Unread; isComplete {
			if len(byOtherFiles.Pods) == 0 {
				return nil, false, "the node's other files show that no pod has exclusive CPUs"
			}
			return asHolders(byOtherFiles), false, unavoidable
		}
	}
	return holders, true, unavoidable
}

// emptyState returns the content that a kubelet writes if it finds no state file of this kind. ok is false if the
// kubelet would not start without the file either. It is also false for the kinds of file that a kubelet replaces by
// itself, unless an empty file is known to be right.
func (p *planner) emptyState(kind kubelet.Kind) (content any, ok bool) {
	switch kind {
	case kubelet.CPU, kubelet.Memory: // these depend on the machine, so simulate a start without any files
		in := p.input
		in.Files, in.Backups, in.Only = nil, nil, kind
		start, err := simulateStart(in)
		if err != nil || !start.Starts {
			return nil, false
		}
		if kind == kubelet.Memory {
			return start.Memory, true
		}
		return start.CPU, true
	case kubelet.Device:
		return new(kubelet.DeviceState), p.evidence().RunsWithoutDevices()
	case kubelet.DRA:
		return new(kubelet.DRAState), true
	case kubelet.Allocated:
		return new(kubelet.AllocatedState), true
	}
	return nil, false
}
