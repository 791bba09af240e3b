package remedy

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// maxChance is the highest accepted probability that a plausible original matches the checksum by accident.
const maxChance = 1e-3

// restore proposes a node's file as it was before the damage, or returns nil if that cannot be determined.
func (p *planner) restore(file string) *Step {
	gates := slices.Collect(maps.Values(p.formatGates()))
	r := restoration{
		damaged: p.input.Files[file],
		options: kubelet.Options{FileName: file},
		// Without these feature gates, a kubelet keeps nothing that the copy for older kubelets lacks.
		olderHalfIsAll: !p.restoreOnly && !slices.Contains(gates, true),
	}
	return r.choose(p.input.Diagnose(p.ctx, file), func(original []byte) bool {
		// With restoreOnly, the machine or the configuration may be unknown, so the simulation can miss a fault.
		return !p.isFaulty(file, original) && (!p.restoreOnly || r.isFreeOfFindings(original))
	})
}

// restoration chooses the original of a damaged file, with or without its node.
type restoration struct {
	damaged []byte
	options kubelet.Options
	// olderHalfIsAll is set if the copy for older kubelets is known to have the whole state.
	olderHalfIsAll bool
}

// choose returns the step that restores the file, or nil unless exactly one of the explanations has a proven original. An
// original that is not certain may match the checksum by accident, so it must also pass isPlausible.
func (r restoration) choose(explanations []kubelet.Explanation, isPlausible func(original []byte) bool) *Step {
	candidates := slices.DeleteFunc(slices.Clone(explanations), func(c kubelet.Explanation) bool { return c.Was == nil })
	matchCount := len(candidates)
	if matchCount == 1 {
		only := &candidates[0]
		if only.Confidence == kubelet.Certain && r.proofOf(only) == wholeFile {
			return &Step{Does: Restore, Basis: "the stored checksum matches the restored content", Undone: only, newBytes: only.Was}
		}
	}
	candidates = slices.DeleteFunc(candidates, func(c kubelet.Explanation) bool {
		proof := r.proofOf(&c)
		isProven := proof == wholeFile || (proof == olderHalf && r.olderHalfIsAll)
		return !isProven || c.Chance > maxChance || !isPlausible(c.Was)
	})
	if len(candidates) != 1 {
		return nil
	}
	step := &Step{Does: Restore, Undone: &candidates[0], newBytes: candidates[0].Was}
	if matchCount > 1 {
		step.Basis = fmt.Sprintf("the checksum matches %d possible files, and only this one is consistent", matchCount)
	} else {
		step.Basis = "a checksum in the file matches the restored content, and that content is consistent"
	}
	return step
}

// proof says how much of a proposed original is confirmed by a checksum that was already in the damaged file.
type proof int

const (
	noProof   proof = iota
	olderHalf       // only the copy for older kubelets, which has no pod-level assignments and no baselines
	wholeFile
)

func (r restoration) proofOf(c *kubelet.Explanation) proof {
	original := kubelet.Judge(c.Was, r.options)
	if len(original.Checksums) == 0 {
		return noProof
	}
	hasTwoHalves := len(original.Checksums) > 1
	canHaveTwoHalves := original.Kind == kubelet.CPU || original.Kind == kubelet.Memory
	// If the diagnosis can only suspect the checksum itself, it computes a new one for the content as it is.
	hasNewChecksum := c.Confidence == kubelet.Possible && c.Path == original.Checksums[0].Field
	switch {
	case c.Kind == kubelet.KindHalves && format.AllMatch(kubelet.Judge(r.damaged, r.options).Checksums):
		return noProof // each half has its own proof, so either may be the original
	case hasNewChecksum && hasTwoHalves && format.AllMatch(original.Checksums) && finding.First(original.Findings, finding.HalvesDiffer) == nil:
		return olderHalf
	case hasNewChecksum:
		return noProof
	case canHaveTwoHalves && !hasTwoHalves && r.mayHaveHadNewerHalf(c):
		return olderHalf
	}
	return wholeFile
}

// mayHaveHadNewerHalf reports whether the damaged file may have had a copy for newer kubelets, which c.Was lacks. Even a
// file that lacks only its closing brace may have been cut between its two copies.
func (r restoration) mayHaveHadNewerHalf(c *kubelet.Explanation) bool {
	showsNewerHalf := bytes.Contains(r.damaged, []byte(`"dataChecksum"`)) || bytes.Contains(r.damaged, []byte(`:"{\"`))
	lacksOnlyItsBrace := string(bytes.TrimSpace(r.damaged))+"}" == string(bytes.TrimSpace(c.Was))
	return c.Kind == kubelet.KindTruncated || lacksOnlyItsBrace || showsNewerHalf
}

// isFreeOfFindings reports whether a file has no warning or error by itself. Among other things, it then accounts for
// each CPU and all memory.
func (r restoration) isFreeOfFindings(blob []byte) bool {
	findings := kubelet.Judge(blob, r.options).Findings
	return !slices.ContainsFunc(findings, func(f kubelet.Finding) bool { return f.Severity != kubelet.SeverityInfo })
}
