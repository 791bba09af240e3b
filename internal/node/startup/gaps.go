package startup

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// FilesOnly returns the gap because of which only the state files themselves can be checked,
// or nil.
func (q *Input) FilesOnly() *gap.Gap { return q.Gaps.Find(gap.Model, gap.Config) }

// Broken reports whether a state file is one that every kubelet refuses, whatever its configuration
// and machine. Of a file in two halves, the releases that write it count.
func (q *Input) Broken(name string) bool {
	if q.Directories[name] {
		return true
	}
	v := q.Verdict(name)
	has := func(row finding.Row) bool {
		return slices.ContainsFunc(v.Findings, func(f kubelet.Finding) bool { return f.Code == row.Code })
	}
	switch {
	case has(finding.WrongKind):
		return true
	case v.State == "" || v.State == kubelet.StateOK:
		return false
	case q.Gaps.Has(gap.Model) && (v.State == kubelet.StateOther || has(finding.UnknownField) || has(finding.WrongType)):
		return false // it may be in a format that only the unknown kubelet has
	}
	return v.State == kubelet.StateCorrupt || allRefuse(v)
}

func allRefuse(v kubelet.Verdict) bool {
	return len(v.Kubelets) > 0 && !slices.ContainsFunc(v.Kubelets, func(a kubelet.Answer) bool { return a.Verdict != kubelet.Refused })
}

// legacyHalfDamaged reports whether a file is good but for the half that older releases read.
func legacyHalfDamaged(v kubelet.Verdict) bool {
	return v.State == kubelet.StateOK && slices.ContainsFunc(v.Checksums, func(c kubelet.Checksum) bool { return !c.OK })
}

// Intact reports whether there are state files, and the checksums of all match.
func (q *Input) Intact() bool {
	for name := range q.Files {
		if v := q.Verdict(name); v.State != kubelet.StateOK || legacyHalfDamaged(v) {
			return false
		}
	}
	return len(q.Files) > 0
}

// runFilesOnly is the start of a kubelet whose configuration or behaviour is unknown. It fails
// only for what no configuration can excuse, and is undecided otherwise.
func (s *start) runFilesOnly(why *gap.Gap) Result {
	s.answer.Gap = why
	s.step(StageConfig, Step{Warning: why.Err.Error()})
	for _, stage := range stages[1:] {
		s.checkStageAlone(stage)
	}
	if len(s.ends) == 0 {
		s.answer.Undecided, s.answer.Stage = why.Err.Error(), StageConfig
	}
	return s.finish(StageStarted)
}

// checkAlone checks a file without a configuration.
func (s *start) checkAlone(f StateFile) {
	v := s.q.Verdict(f.Name)
	switch broken := s.q.Broken(f.Name) || legacyHalfDamaged(v); {
	case broken && f.Stage == StageDevices:
		s.checkDevices()
	case broken:
		s.restoreFile(f.Stage, f.Name, "", nil)
	case v.State != kubelet.StateOK:
	// A kubelet with another policy than the file's refuses it for that.
	case f.Name == CPUManagerState && v.Policy == config.CPUPolicyStatic:
		s.checkCPUConsistency(v.Content.(*kubelet.CPUState))
	case f.Name == MemoryManagerState && v.Policy == config.MemoryPolicyStatic:
		s.checkMemoryConsistency(v.Content.(*kubelet.MemoryState))
	}
}

// checkMemoryConsistency checks a memory file against the machine, with the reservation that
// the file records. Pod-level entries count only with a feature gate, which is not known.
func (s *start) checkMemoryConsistency(st *kubelet.MemoryState) {
	if len(st.PodEntries) > 0 || len(st.MachineState) == 0 || s.q.Gaps.Has(gap.Model) {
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

// unreadable ends the start undecided if a state file could not be read. A kubelet that fails
// before it comes to that file still fails.
func (s *start) unreadable(stage, name string) bool {
	g := s.q.Gaps.File(name)
	if g != nil {
		s.lacks(stage, g)
		s.answer.Steps[len(s.answer.Steps)-1].Path = name
	}
	return g != nil
}

// lacks ends the start undecided for a gap.
func (s *start) lacks(stage string, g *gap.Gap) {
	if s.answer.Gap == nil {
		s.answer.Gap = g
	}
	s.undecided(stage, g.Err.Error())
}

// machineGap returns the gap in the machine that matters to this kubelet, or nil.
func (s *start) machineGap() *gap.Gap {
	if s.config.StaticMemory() && s.q.Only != kubelet.CPU {
		return s.q.Gaps.Find(gap.Machine, gap.Memory)
	}
	return s.q.Gaps.Find(gap.Machine)
}

// checkStageAlone reports what is wrong with the files of a stage under any configuration.
func (s *start) checkStageAlone(stage string) {
	before := len(s.answer.Steps)
	for _, f := range StateFiles {
		if f.Stage == stage && usesFile(s.release, f.Name) && (s.q.Only == "" || s.q.Only == kubelet.KindOfName(f.Name)) {
			s.checkAlone(f)
		}
	}
	if len(s.answer.Steps) == before {
		s.notReached(stage)
	}
}

// Reads reports whether the release and its feature gates make this kubelet read a state file.
func (a *Result) Reads(file string) bool {
	return usesFile(a.Release, file) && slices.ContainsFunc(a.Steps, func(st Step) bool { return slices.Contains(StateFiles, StateFile{file, st.Stage}) })
}
