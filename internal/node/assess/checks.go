package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// A check is one kind of problem. Each is a type in a file check_*.go that embeds baseCheck, and has a row in
// [checker.checks].
type check interface {
	// find returns the problems and warnings that package problem does not derive from the simulated start. Each
	// gets its Code and Path from its Finding.
	find() []problem.Problem
	// describe returns the headline and cause that are printed for a problem. It is not called for a warning.
	describe(problem.Problem) Problem
	// candidates returns the ways that may solve a problem, the preferred one first.
	candidates(problem.Problem) []candidate
}

// baseCheck has the defaults for the methods that a check leaves out.
type baseCheck struct{ checker }

// find returns no problems. It is the default for checks whose problems all come from the simulated start.
func (baseCheck) find() []problem.Problem { return nil }

// describe is the default wording of a problem: the message of its finding becomes the headline.
func (baseCheck) describe(p problem.Problem) Problem { return Problem{headline: p.Finding.Message} }

// candidates returns the default solutions for a problem: ckpt fix, evicting the pods, or accepting a loss.
func (ch baseCheck) candidates(p problem.Problem) []candidate { return ch.standardCandidates(p) }

// A checker runs all checks on one scenario. Its fields create the actions that checks propose.
type checker struct {
	*Scenario
	edit    editor
	command commands
	evict   evictor
}

func newChecker(s *Scenario) checker {
	return checker{Scenario: s, edit: editor{s}, command: commands{s}, evict: evictor{s}}
}

func (ch checker) knowsSettings() bool {
	return ch.Node.FilesOnlyGap() == nil && !ch.settings().Unreadable
}

// prerequisiteSettings returns the settings by which swap and the credentials are judged.
//
// The value of --kubelet-flags may be only some of the kubelet's flags. So the result is then the node's own settings, with the changes
// that the user has made explicitly. Each change is FIELD=VALUE.
func (ch checker) prerequisiteSettings() (settings config.Effective, changes []string) {
	n := ch.Node
	if ch.Flags.Kubelet == nil || n.Overridden == nil {
		return ch.settings(), nil
	}
	own, ownSettings := n.OverriddenSource, n.AsInstalled(*n.Overridden)
	for _, field := range config.PrerequisiteFields {
		value, isSet := ch.settings().Text(field)
		ownValue, _ := ownSettings.Text(field)
		isFromUser := !own.HasFile(n.Source.Place(field).File)
		if !isSet || !isFromUser || value == ownValue {
			continue
		}
		change := field + "=" + value
		if err := own.Change(change, nil /* releases */); err == nil {
			changes = append(changes, change)
		}
	}
	return n.AsInstalled(own.Config()), changes
}

// A checkRow says which problems belong to a check: those with one of the findings and, if there are causes, with one
// of those. A check that only warns needs neither.
type checkRow struct {
	check
	findings []finding.Row
	causes   []problem.Cause
}

// checks returns all checks. Their problems are reported in this order, after those of the simulated start.
func (ch checker) checks() []checkRow {
	type rows = []finding.Row
	base := baseCheck{ch}
	return []checkRow{
		{check: refusedGateCheck{base}, findings: rows{finding.ConfigRefused},
			causes: []problem.Cause{problem.GateUnknown, problem.GateLocked, problem.GateLacks}},
		{check: refusedArgumentCheck{base}, findings: rows{finding.ConfigRefused},
			causes: []problem.Cause{problem.BadArgument}},
		{check: configCheck{base}, findings: rows{finding.ConfigRefused, finding.ConfigUnfit, finding.NoConfigKind, finding.NoCPUs}},
		{check: reservedMemorySumCheck{base}, findings: rows{finding.ReservedSum}},
		{check: returningPodsCheck{base}, findings: rows{finding.DevicesIgnored, finding.FileMissing, finding.EntryMissing},
			causes: []problem.Cause{podsReturn}},
		{check: badFileCheck{base}, findings: rows{finding.FileRefused, finding.DevicesIgnored, finding.StateIgnored}},
		{check: policyChangeCheck{base}, findings: rows{finding.PolicyChanged}},
		{check: reservedCPUConflictCheck{base}, findings: rows{finding.CPUsChanged}, causes: []problem.Cause{problem.CPUsReserved}},
		{check: changedCPUsCheck{base}, findings: rows{finding.CPUsChanged}},
		{check: reservedCPUConflictCheck{base}, findings: rows{finding.ReservedCPUs}},
		{check: changedMemoryCheck{base}, findings: rows{finding.MemoryChanged, finding.ReservedMemory, finding.SumsDiffer}},
		{check: contradictionCheck{base}, findings: rows{finding.Interrupted, finding.SharedEmpty, finding.Overlap}},
		{check: doubleAssignmentCheck{base}, findings: rows{finding.CPUHeldTwice, finding.DeviceHeldTwice}},
		{check: unlistedPodsCheck{base}, findings: rows{finding.FileMissing, finding.EntryMissing}},
		{check: ignoredPodLevelCheck{base}, findings: rows{finding.PodLevelIgnored}},
		{check: uncountedPodMemoryCheck{base}},
		{check: readmissionCheck{base}, findings: readmissionFindings},
		{check: routineRiskCheck{base}},
		{check: memoryUseCheck{base}, findings: rows{finding.MemoryInUse}},
		{check: missingManifestsCheck{base}, findings: rows{finding.ManifestsMissing}},
		{check: invalidManifestCheck{base}, findings: rows{finding.ManifestInvalid}},
		{check: lostAllocationsCheck{base}},
		{check: disabledManagerCheck{base}, findings: rows{finding.ManagerDisabled}},
		{check: unsupportedPodLevelCheck{base}, findings: rows{finding.PodLevelUnsupported}},
		{check: policyTurnedOffCheck{base}, findings: rows{finding.PolicyTurnedOff}},
		{check: cpuDriverCheck{base}},
		{check: maskedUnitCheck{base}, findings: rows{finding.ServiceMasked}},
		{check: brokenLinkCheck{base}, findings: rows{finding.BrokenLink}},
		{check: reservedCgroupCheck{base}, findings: rows{finding.ReservedCgroup}},
		{check: emptyReservationCheck{base}, findings: rows{finding.ReservationEmpty}},
		{check: userNamespaceCheck{base}, findings: rows{finding.UserNamespaceLength, finding.UserNamespaceDamaged}},
		{check: idRangeCheck{base}, findings: rows{finding.UserNamespaceRange, finding.UserNamespaceOutside}},
		{check: swapCheck{base}, findings: rows{finding.SwapOn}},
		{check: credentialCheck{base}, findings: rows{finding.CredentialUnusable}},
		{check: deletedFileCheck{base}, findings: rows{finding.FileDeleted}},
		{check: resizeCrashCheck{base}, findings: rows{finding.ResizeCrash}},
	}
}

// checkOf returns the first check that a problem belongs to. If there is none, the problem is taken for a contradiction
// within a state file.
func (ch checker) checkOf(p problem.Problem) check {
	if ch.podsOnSplitCores(p) != nil {
		return splitCoreCheck{baseCheck{ch}}
	}
	for _, row := range ch.checks() {
		if isOneOf(p, row.findings...) && (row.causes == nil || slices.Contains(row.causes, p.Cause)) {
			return row.check
		}
	}
	return contradictionCheck{baseCheck{ch}}
}

// problems returns the problems and warnings of all checks. The result is cached.
func (ch checker) problems() []problem.Problem {
	if ch.cache.problems == nil {
		ch.cache.problems = new(ch.findProblems())
	}
	return *ch.cache.problems
}

// findProblems returns the problems of the simulated start and of all checks, without those that another one makes
// redundant. If the question is about one file, it keeps only that file's problems and their causes.
func (ch checker) findProblems() []problem.Problem {
	found := slices.Clone(ch.startProblems())
	for _, row := range ch.checks() {
		for _, p := range row.find() {
			p.Code, p.Path = p.Finding.Code, p.Finding.Path
			found = append(found, p)
		}
	}
	if ch.assumesPrerequisites {
		found = slices.DeleteFunc(found, isUnmetPrerequisite)
	}
	// The loop reads a copy, because DeleteFunc changes found.
	for _, cause := range slices.Clone(found) {
		found = slices.DeleteFunc(found, func(other problem.Problem) bool { return makesRedundant(cause, other) })
	}
	if ch.File == "" {
		return found
	}
	ofFile := filter(found, func(p problem.Problem) bool { return p.File == ch.File })
	return filter(found, func(p problem.Problem) bool {
		followsFromP := func(effect problem.Problem) bool { return effect.FollowsFrom(p) }
		return p.File == ch.File || slices.ContainsFunc(ofFile, followsFromP)
	})
}

// describe returns a problem with the headline and cause that its check gives it.
func (ch checker) describe(p problem.Problem) Problem {
	d := ch.checkOf(p).describe(p)
	d.Problem = p
	return d
}

// stops reports whether the kubelet does not start.
func (ch checker) stops() bool {
	return slices.ContainsFunc(decisiveProblems(ch.problems()), func(p problem.Problem) bool { return p.Stops })
}

// installedKubeletStops is like stops, but for the node's own release and settings. It is false if they cannot be simulated.
func (ch checker) installedKubeletStops() bool {
	installed := ch.installedScenario()
	return installed != nil && newChecker(installed).stops()
}

// harmfulProblems returns the problems that make the outcome bad. After a simulated eviction, it leaves out losses that
// affect only evicted pods, because state files can list pods long after they have left.
func (ch checker) harmfulProblems() []problem.Problem {
	problems := decisiveProblems(ch.problems())
	if !ch.evicted {
		return problems
	}
	affectsOnlyEvictedPods := func(p problem.Problem) bool {
		isLossInFile := !p.Stops && p.File != ""
		return isLossInFile && !slices.ContainsFunc(ch.podsConcerned(p), ch.mayRun)
	}
	return slices.DeleteFunc(problems, affectsOnlyEvictedPods)
}

// podsConcerned returns the pods that a problem affects. If a problem of the device manager's file names no pods, it
// returns all pods that may have devices, because that file cannot be rebuilt.
func (ch checker) podsConcerned(p problem.Problem) []startup.Holder {
	if p.File != startup.DeviceCheckpoint || len(p.Pods) > 0 {
		return p.Pods
	}
	in := ch.startInput()
	requesting, unknown := in.PodsRequestingDevices()
	return slices.Concat(requesting, unknown)
}

// readmissionLosses returns the problems of running pods that the restarted kubelet rejects, moves or leaves unpinned.
// It includes those that are normally left out as consequences of another problem.
func (ch checker) readmissionLosses() []problem.Problem {
	return decisiveProblems(readmissionCheck{baseCheck{ch}}.find())
}
