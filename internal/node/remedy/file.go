package remedy

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// maxChance is the highest accepted probability that an explanation matches by accident,
// if it also fits the machine.
const maxChance = 1e-3

// restore proposes the file as it was before the damage, or returns nil. It needs either one certain explanation of the
// damage, or only one likely explanation whose result fits the machine. If the machine is unknown, that result must
// have no warning or error instead.
func (p *planner) restore(file string) *Step {
	blob := p.input.Files[file]
	found := p.input.Diagnose(p.ctx, file)
	found = slices.DeleteFunc(found, func(x kubelet.Explanation) bool { return x.Was == nil })
	if len(found) == 1 && found[0].Confidence == kubelet.Certain && !mayLackNewerHalf(file, blob, &found[0]) {
		return &Step{Does: Restore, Basis: "the stored checksum matches the restored content", Undone: &found[0], blob: found[0].Was}
	}
	checksumMatches := len(found)
	found = slices.DeleteFunc(found, func(x kubelet.Explanation) bool { return x.Chance > maxChance || p.isFaulty(file, x.Was) })
	if len(found) != 1 {
		return nil
	}
	if (p.fileOnly || p.restoreOnly) && !isFreeOfFindings(file, found[0].Was) {
		return nil
	}
	s := &Step{Does: Restore, Basis: "the checksum matches again, and nothing is missing", Undone: &found[0], blob: found[0].Was}
	if checksumMatches > 1 {
		s.Basis = fmt.Sprintf("the checksum matches %d possible files, and only this one fits the machine", checksumMatches)
	}
	return s
}

// mayLackNewerHalf reports whether the file that the explanation x restores may be incomplete although its checksum
// matches. Some files store their state twice, in an older and a richer newer format, and the older half is valid by
// itself. That is suspected if the file was truncated, or if restoring the damaged bytes changes their format.
func mayLackNewerHalf(file string, damaged []byte, x *kubelet.Explanation) bool {
	o := kubelet.Options{FileName: file}
	was := kubelet.Judge(damaged, o).Format
	return x.Kind == kubelet.KindTruncated || (was != "" && was != kubelet.Judge(x.Was, o).Format)
}

// isFreeOfFindings reports whether a file has no warning or error by itself. Among other things, it then
// accounts for each CPU and all memory.
func isFreeOfFindings(file string, blob []byte) bool {
	findings := kubelet.Judge(blob, kubelet.Options{FileName: file}).Findings
	return !slices.ContainsFunc(findings, func(f kubelet.Finding) bool { return f.Severity != kubelet.SeverityInfo })
}

// convert proposes the same state in the format of the selected release; nil if there is no release or the
// conversion fails.
func (p *planner) convert(file string) *Step {
	if len(p.input.Releases) == 0 || p.restoreOnly {
		return nil
	}
	blob, err := p.input.Convert(file, p.formatGates())
	if err != nil {
		return nil
	}
	return &Step{Does: Convert, Basis: "the converted file has the same content", blob: blob}
}

// replaceWithEmpty proposes the file that a kubelet writes if it finds none, and names the pods that lose the
// assignments of the old file. It returns nil for kinds other than CPU, memory, DRA and allocations, and if
// the kubelet would not start without the file either.
func (p *planner) replaceWithEmpty(file string) *Step {
	in := p.input
	in.Files, in.Backups, in.Only = nil, nil, kubelet.KindOfName(file)
	var fresh any
	switch in.Only {
	case kubelet.CPU, kubelet.Memory:
		start, err := simulateStart(in)
		if err != nil || !start.Starts {
			return nil
		}
		fresh = start.CPU
		if in.Only == kubelet.Memory {
			fresh = start.Memory
		}
	case kubelet.DRA:
		fresh = new(kubelet.DRAState)
	case kubelet.Allocated:
		fresh = new(kubelet.AllocatedState)
	default:
		return nil // the kubelet replaces such a file by itself, at the same loss
	}
	s := &Step{Does: Renew, Basis: "no pod has an assignment in this file"}
	held, readable := p.input.Holders(file)
	s.loses, s.lossUnknown = held, !readable
	// An empty state lists no pod, so these are all pods that may have exclusive CPUs according to the other files.
	absent := p.input.UnlistedPods(new(kubelet.CPUState))
	nothingReadable := !readable && held == nil
	othersNameAllPods := absent.All && !absent.Unread
	if in.Only == kubelet.CPU && nothingReadable && othersNameAllPods {
		s.loses, s.lossUnknown = asHolders(absent), false
		s.Basis = "the node's other files show that no pod has exclusive CPUs"
	}
	if len(s.loses) > 0 || s.lossUnknown {
		s.Basis = "the file cannot be repaired without a loss"
	}
	return p.propose(s, fresh)
}
