package startup

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// FilesOnlyGap returns the missing information (the gap) that rules out a full simulation, or nil if there is none.
// Either the configuration is unknown, or ckpt cannot simulate this kubelet. With such a gap, only the state files
// themselves are checked.
func (in *Input) FilesOnlyGap() *gap.Gap { return in.Gaps.Find(gap.Model, gap.Config) }

// IsBroken reports whether a state file is refused under any configuration and on any machine. That is the case if it
// is a directory, is of the wrong kind, is corrupt, or is refused by every release. A missing file is not broken.
// Neither is a file that is damaged only in the copy of its data for older releases.
func (in *Input) IsBroken(name string) bool {
	if in.Directories[name] {
		return true
	}
	verdict := in.Verdict(name)
	hasFinding := func(row finding.Row) bool {
		return slices.ContainsFunc(verdict.Findings, func(f kubelet.Finding) bool { return f.Code == row.Code })
	}
	if hasFinding(finding.WrongKind) {
		return true
	}
	isMissing := verdict.State == ""
	if isMissing || verdict.State == kubelet.StateOK {
		return false
	}
	kubeletUnknown := in.Gaps.Has(gap.Model)
	hasUnknownFormat := verdict.State == kubelet.StateOther || hasFinding(finding.UnknownField) || hasFinding(finding.WrongType)
	if kubeletUnknown && (hasUnknownFormat || HasUnknownLayout(verdict)) {
		return false // a kubelet that ckpt does not know may read that format
	}
	return verdict.State == kubelet.StateCorrupt || allRefuse(verdict)
}

// HasUnknownLayout reports whether the JSON that a file embeds cannot be decoded, although its checksum shows that it is
// as it was written.
func HasUnknownLayout(v kubelet.Verdict) bool {
	isUndecodable := slices.ContainsFunc(v.Findings, func(f kubelet.Finding) bool { return f.Code == finding.Inner.Code })
	return isUndecodable && len(v.Checksums) > 0 && v.Checksums[0].OK
}

// allRefuse reports whether the verdict on a state file lists at least one kubelet release, and all that it lists
// refuse the file.
func allRefuse(v kubelet.Verdict) bool {
	for _, a := range v.Kubelets {
		if a.Verdict != kubelet.Refused {
			return false
		}
	}
	return len(v.Kubelets) > 0
}

// legacyHalfDamaged reports whether a file is intact for new kubelets but has a wrong checksum for older ones. Some
// formats store their data twice, so that a node can be rolled back; the legacy half is the copy for older releases.
func legacyHalfDamaged(v kubelet.Verdict) bool {
	return v.State == kubelet.StateOK && slices.ContainsFunc(v.Checksums, func(c kubelet.Checksum) bool { return !c.OK })
}

// AllFilesIntact reports whether there are state files, and the checksums of all match.
func (in *Input) AllFilesIntact() bool {
	for name := range in.Files {
		if v := in.Verdict(name); v.State != kubelet.StateOK || legacyHalfDamaged(v) {
			return false
		}
	}
	return len(in.Files) > 0
}

// runFilesOnly simulates the start of a kubelet whose configuration or behaviour is unknown, by checking only its state
// files. why describes the missing information. The start fails if a state file is refused under any configuration, and
// is undecided otherwise.
func (s *start) runFilesOnly(why *gap.Gap) Result {
	s.result.Gap = why
	s.addStep(StageConfig, Step{Warning: why.Err.Error()})
	for _, stage := range stages[1:] { // all after StageConfig
		s.checkStageWithoutConfig(stage)
	}
	// possibleEnds has the errors with which the kubelet may exit. Without any, the files alone decide nothing.
	if len(s.possibleEnds) == 0 {
		s.result.Undecided, s.result.Stage = why.Err.Error(), StageConfig
	}
	return s.buildResult(StageStarted)
}

// checkFileWithoutConfig records the failures that a state file causes under any configuration: damage, or
// contradictions within it. It is used when too little is known for a full simulation.
func (s *start) checkFileWithoutConfig(f StateFile) {
	verdict := s.input.Verdict(f.Name)
	// Some formats store a second copy of their data for older releases. Damage to that copy affects only those releases.
	someReleaseMayRefuse := s.input.IsBroken(f.Name) || legacyHalfDamaged(verdict)
	if someReleaseMayRefuse {
		if f.Stage == StageDevices { // a bad device checkpoint is only a warning
			s.checkDevices()
		} else {
			s.restoreFile(f.Stage, f.Name, anyPolicy, noDefaultState) // fails the start if this release refuses the file
		}
		return
	}
	// Contradictions are looked for only in an intact file. Any other file that gets here is missing, or may suit some kubelet
	// although it has no checksum or does not decode as expected.
	if verdict.State != kubelet.StateOK {
		return
	}
	// The file's own policy can be assumed, since a kubelet with another policy refuses the file anyway.
	switch {
	case f.Name == CPUManagerState && verdict.Policy == config.CPUPolicyStatic:
		s.checkCPUConsistency(verdict.Content.(*kubelet.CPUState))
	case f.Name == MemoryManagerState && verdict.Policy == config.MemoryPolicyStatic:
		s.checkMemoryConsistency(verdict.Content.(*kubelet.MemoryState))
	}
}

// checkMemoryConsistency checks the content of memory_manager_state against the machine when the configuration is unknown.
// It assumes that the configuration reserves what the file records as reserved.
//
// It checks nothing if the file lists no NUMA nodes, or if ckpt does not know how this kubelet behaves. It also skips a
// file with pod-level entries, because the unknown feature gates decide whether the kubelet counts them.
func (s *start) checkMemoryConsistency(st *kubelet.MemoryState) {
	dependsOnFeatureGate := len(st.PodEntries) > 0 // pod-level entries count only if a gate is on
	kubeletUnknown := s.input.Gaps.Has(gap.Model)
	if dependsOnFeatureGate || kubeletUnknown || len(st.MachineState) == 0 {
		return
	}
	s.reservedByNode = recordedReservation(st.MachineState)
	s.checkMemoryState(st)
}

// recordedReservation returns the bytes that memory_manager_state records as reserved for the system, by NUMA node and
// type of memory.
func recordedReservation(nodes kubelet.NUMANodes) map[int]map[string]uint64 {
	reserved := map[int]map[string]uint64{}
	for id, node := range nodes {
		reserved[id] = map[string]uint64{}
		if node == nil {
			continue
		}
		for name, table := range node.MemoryMap {
			if table != nil {
				reserved[id][string(name)] = table.SystemReserved
			}
		}
	}
	return reserved
}

// stopIfUnreadable reports whether ckpt could not read the state file called name. If so, it ends the start as undecided
// in this stage, unless an earlier fault has already ended it.
func (s *start) stopIfUnreadable(stage, name string) bool {
	unreadable := s.input.Gaps.File(name)
	if unreadable == nil {
		return false
	}
	s.stopAtGap(stage, unreadable)
	addedStep := &s.result.Steps[len(s.result.Steps)-1]
	addedStep.Path = name
	return true
}

// stopAtGap records that a stage cannot be simulated because the information that g describes is missing. It leaves the
// start undecided, unless the start has already ended.
func (s *start) stopAtGap(stage string, g *gap.Gap) {
	if s.result.Gap == nil {
		s.result.Gap = g
	}
	s.stopUndecided(stage, g.Err.Error())
}

// machineGap returns the missing information about the machine (the gap) that affects this start, or nil if there is
// none. Unknown memory sizes affect it only if the Static memory manager is simulated.
func (s *start) machineGap() *gap.Gap {
	if s.config.StaticMemory() && s.input.Only != kubelet.CPU {
		return s.input.Gaps.Find(gap.Machine, gap.Memory)
	}
	return s.input.Gaps.Find(gap.Machine)
}

// checkStageWithoutConfig checks the state files that the kubelet reads in a stage, but only for faults that they have
// under any configuration, such as damage. If that records no step, it marks the stage as not reached.
func (s *start) checkStageWithoutConfig(stage string) {
	before := len(s.result.Steps)
	for _, f := range StateFiles {
		selected := s.input.Only == "" || s.input.Only == kubelet.KindOfName(f.Name)
		if f.Stage == stage && usesFile(s.release, f.Name) && selected {
			s.checkFileWithoutConfig(f)
		}
	}
	if len(s.result.Steps) == before {
		s.markNotReached(stage)
	}
}

// Reads reports whether the release and its feature gates make this kubelet read a state file.
func (r *Result) Reads(file string) bool {
	// A stage that a feature gate turns off leaves no step.
	stageRuns := slices.ContainsFunc(r.Steps, func(st Step) bool { return StageReads(st.Stage, file) })
	return usesFile(r.Release, file) && stageRuns
}
