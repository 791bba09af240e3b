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
	v := in.Verdict(name)
	has := func(row finding.Row) bool {
		return slices.ContainsFunc(v.Findings, func(f kubelet.Finding) bool { return f.Code == row.Code })
	}
	switch {
	case has(finding.WrongKind):
		return true
	case v.State == "" || v.State == kubelet.StateOK:
		return false
	case in.Gaps.Has(gap.Model) && (v.State == kubelet.StateOther || has(finding.UnknownField) || has(finding.WrongType)):
		return false // it may be in a format that only the unknown kubelet has
	}
	return v.State == kubelet.StateCorrupt || allRefuse(v)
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
	if len(s.ends) == 0 {
		s.result.Undecided, s.result.Stage = why.Err.Error(), StageConfig
	}
	return s.buildResult(StageStarted)
}

// checkFileWithoutConfig records the failures that a state file causes under any configuration: damage, or
// contradictions within it.
func (s *start) checkFileWithoutConfig(f StateFile) {
	v := s.input.Verdict(f.Name)
	switch broken := s.input.IsBroken(f.Name) || legacyHalfDamaged(v); {
	case broken && f.Stage == StageDevices:
		s.checkDevices()
	case broken:
		s.restoreFile(f.Stage, f.Name, "", nil)
	case v.State != kubelet.StateOK: // missing, or acceptable to some kubelet
	// The file's own policy can be assumed below, since a kubelet with another one refuses the file anyway.
	case f.Name == CPUManagerState && v.Policy == config.CPUPolicyStatic:
		s.checkCPUConsistency(v.Content.(*kubelet.CPUState))
	case f.Name == MemoryManagerState && v.Policy == config.MemoryPolicyStatic:
		s.checkMemoryConsistency(v.Content.(*kubelet.MemoryState))
	}
}

// checkMemoryConsistency checks the content of memory_manager_state against the machine when the configuration is
// unknown, taking the reservation from the file itself. It checks nothing if the file has no NUMA nodes, if the kubelet
// cannot be simulated, or if there are pod-level entries, which count only with a feature gate.
func (s *start) checkMemoryConsistency(st *kubelet.MemoryState) {
	if len(st.PodEntries) > 0 || len(st.MachineState) == 0 || s.input.Gaps.Has(gap.Model) {
		return
	}
	s.systemReserved = map[int]map[string]uint64{}
	for id, n := range st.MachineState {
		s.systemReserved[id] = map[string]uint64{}
		if n == nil {
			continue
		}
		for name, table := range n.MemoryMap {
			if table != nil {
				s.systemReserved[id][string(name)] = table.SystemReserved
			}
		}
	}
	s.checkMemoryState(st)
}

// stopIfUnreadable reports whether a state file could not be read, and if so ends the start
// undecided. A kubelet that fails before it reads that file still fails.
func (s *start) stopIfUnreadable(stage, name string) bool {
	g := s.input.Gaps.File(name)
	if g != nil {
		s.stopAtGap(stage, g)
		s.result.Steps[len(s.result.Steps)-1].Path = name
	}
	return g != nil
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
