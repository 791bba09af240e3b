package remedy

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// maxChance is the highest accepted probability that an explanation matches by accident,
// if it also fits the machine.
const maxChance = 1e-3

// restore proposes the file as it was before the damage, or returns nil if that cannot be determined. It starts from
// the candidates that the diagnosis finds: contents that differ slightly from the damaged file, and match its checksum.
//
// restore takes a sole candidate at once if its diagnosis is certain and no part of it can be missing. In all other cases, a
// candidate may match the checksum by accident, or be incomplete. restore then drops the candidates that are likely accidents
// or are faulty, and succeeds only if exactly one remains.
func (p *planner) restore(file string) *Step {
	damaged := p.input.Files[file]
	candidates := p.input.Diagnose(p.ctx, file)
	lacksUndamagedFile := func(c kubelet.Explanation) bool { return c.Was == nil } // Was is the file before the damage
	candidates = slices.DeleteFunc(candidates, lacksUndamagedFile)
	matchCount := len(candidates) // how many contents match the checksum, including the implausible ones
	if matchCount == 1 {
		only := &candidates[0]
		if only.Confidence == kubelet.Certain && !mayLackNewerHalf(file, damaged, only) {
			return &Step{Does: Restore, Basis: "the stored checksum matches the restored content", Undone: only, newBytes: only.Was}
		}
	}
	// Chance is the probability that the search has matched the checksum by accident. isFaulty finds an incomplete candidate,
	// because the simulated kubelet notices CPUs or memory that a file does not account for.
	isImplausible := func(c kubelet.Explanation) bool { return c.Chance > maxChance || p.isFaulty(file, c.Was) }
	candidates = slices.DeleteFunc(candidates, isImplausible)
	if len(candidates) != 1 {
		return nil
	}
	only := &candidates[0]
	// isFaulty can miss an incomplete candidate if the node's machine or configuration is unknown. That is so for a single file,
	// and may be so with restoreOnly, which is the mode for such nodes. Then the file's own findings have to show that it is complete.
	if nodeMayBeUnknown := p.fileOnly || p.restoreOnly; nodeMayBeUnknown && !isFreeOfFindings(file, only.Was) {
		return nil
	}
	step := &Step{Does: Restore, Undone: only, newBytes: only.Was}
	if matchCount > 1 {
		step.Basis = fmt.Sprintf("the checksum matches %d possible files, and only this one fits the machine", matchCount)
	} else {
		step.Basis = "a checksum in the file matches the restored content, and that content is consistent"
	}
	return step
}

// mayLackNewerHalf reports whether the file that an explanation restores may be incomplete although its checksum
// matches. Some files store their state twice, in an older and a richer newer half, and the older half is valid by itself.
// So the newer half may be gone if the file was truncated. It may also be gone if the restored file has another format than the
// damaged one, because a file with only the older half counts as an older format.
func mayLackNewerHalf(file string, damaged []byte, explanation *kubelet.Explanation) bool {
	if explanation.Kind == kubelet.KindTruncated {
		return true
	}
	options := kubelet.Options{FileName: file}
	damagedFormat := kubelet.Judge(damaged, options).Format
	return damagedFormat != "" && damagedFormat != kubelet.Judge(explanation.Was, options).Format
}

// isFreeOfFindings reports whether a file has no warning or error by itself. Among other things, it then
// accounts for each CPU and all memory.
func isFreeOfFindings(file string, blob []byte) bool {
	findings := kubelet.Judge(blob, kubelet.Options{FileName: file}).Findings
	return !slices.ContainsFunc(findings, func(f kubelet.Finding) bool { return f.Severity != kubelet.SeverityInfo })
}

// convert proposes the same state in the format of the selected release. It returns nil if no release is selected, if
// the planner may only undo damage, or if the conversion fails.
func (p *planner) convert(file string) *Step {
	if len(p.input.Releases) == 0 || p.restoreOnly {
		return nil
	}
	blob, err := p.input.Convert(file, p.formatGates())
	if err != nil {
		return nil
	}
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

// lossByEmptying returns the pods that lose assignments if a state file is replaced by an empty one, whether further
// pods that cannot be named may lose theirs, and the reasoning that the plan prints.
func (p *planner) lossByEmptying(file string) (losers []startup.Holder, lossUnknown bool, basis string) {
	const unavoidable = "the file cannot be repaired without a loss"
	holders, readable := p.input.Holders(file)
	if len(holders) > 0 {
		return holders, !readable, unavoidable
	}
	if readable {
		return holders, false, "no pod has an assignment in this file"
	}
	if nothingReadable := holders == nil; nothingReadable && kubelet.KindOfName(file) == kubelet.CPU {
		// An empty state lists no pod, so these are all pods that may have exclusive CPUs according to the other files.
		byOtherFiles := p.input.UnlistedPods(new(kubelet.CPUState))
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
// itself.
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
	case kubelet.DRA:
		return new(kubelet.DRAState), true
	case kubelet.Allocated:
		return new(kubelet.AllocatedState), true
	}
	return nil, false
}
