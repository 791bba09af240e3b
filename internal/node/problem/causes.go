package problem

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// problemOf turns the steps that have one cause into a Problem. Depending on the cause, it adds the file or field, the
// CPUs or memory that differ, and the pods that are affected.
func (f *finder) problemOf(g *group) Problem {
	first := g.steps[0]
	// A step's File and Machine are the two values that conflict: the one it has found, and the one it expects.
	found, expected := first.File, first.Machine
	p := Problem{Code: g.cause.Code, Path: first.Path, Stops: !first.OK, Was: found, Is: expected,
		Resource: first.Resource, Ignored: first.Ignored, Text: cmp.Or(first.Reason, first.Error+first.Warning)}
	switch g.cause.Code {
	case finding.FieldsIgnored.Code, finding.FieldTwice.Code:
		p.Warning = true
	case finding.ConfigRefused.Code, finding.ConfigUnfit.Code, finding.ReservedSum.Code, finding.NoConfigKind.Code, finding.NoCPUs.Code:
		p.Field = first.Path
		if first.Stage == startup.StageNodeAllocatable {
			p.Cause = Overcommitted
		}
		f.addConfigDetails(&p)
	case finding.PolicyChanged.Code:
		p.File = first.Path
		f.addPolicyDetails(&p)
	case finding.FileRefused.Code, finding.StateIgnored.Code, finding.DevicesIgnored.Code:
		p.File, p.Pods = first.Path, f.holdersIn(first.Path)
		p.Cause = f.damageOf(p.File, p.Stops)
	case finding.CPUsChanged.Code:
		p.File = startup.CPUManagerState
		f.addCPUDetails(&p, cpulist.Of(found), cpulist.Of(expected))
	case finding.ReservedCPUs.Code:
		p.File = startup.CPUManagerState
		f.addReservedCPUDetails(&p, cpulist.Of(found), cpulist.Of(expected))
	case finding.MemoryChanged.Code, finding.ReservedMemory.Code, finding.SumsDiffer.Code:
		p.File = startup.MemoryManagerState
		p.Memory = memoryChanges(g.steps)
		p.Pods = f.holdersIn(p.File)
		if g.cause == finding.SumsDiffer && f.isMemoryHalfWritten() {
			p.Code, p.Cause = finding.Interrupted.Code, HalfWritten
			p.Pods = f.podsInTransition(p.File)
		}
	case finding.Overlap.Code:
		p.File = startup.CPUManagerState
		if cpus := f.input.CPUState(); cpus != nil {
			p.Pods = holdersOfCPUs(f.holdersIn(p.File), cpulist.Of(cpus.DefaultCPUSet))
		}
	default: // any other fault that the CPU or memory manager finds in its file
		p.File = startup.CPUManagerState
		if first.Stage == startup.StageMemoryStart {
			p.File = startup.MemoryManagerState
		}
		p.Pods = f.holdersIn(p.File)
	}
	return p
}

// addPolicyDetails completes p, a problem in which the state file p.File was written under another policy than the
// configured one. It sets the policy's field, the file's policy (Was), the configured one (Is), and the file's pods.
func (f *finder) addPolicyDetails(p *Problem) {
	settings := f.input.Settings()
	if p.File == startup.MemoryManagerState {
		p.Field, p.Is = "memoryManagerPolicy", settings.MemoryManagerPolicy
	} else {
		p.Field, p.Is = "cpuManagerPolicy", settings.CPUManagerPolicy
	}
	p.Was = f.input.Verdict(p.File).Policy
	p.Pods = f.holdersIn(p.File)
}

// addReservedCPUDetails completes p, a problem in which the reserved CPUs conflict with the shared pool of
// cpu_manager_state. It sets the reserved CPUs that the pool lacks, and the pods that have them.
func (f *finder) addReservedCPUDetails(p *Problem, shared, reserved cpulist.List) {
	if f.input.Settings().ReservedSystemCPUs != "" {
		p.Field = "reservedSystemCPUs"
	} else {
		// The kubelet picks the CPUs itself, and may pick other ones after an upgrade. Suggest the CPUs of a release
		// that accepts the file as a value for reservedSystemCPUs.
		p.Better = f.reservedByOtherRelease()
	}
	p.CPUs = reserved.Minus(shared)
	p.Pods = holdersOfCPUs(f.holdersIn(startup.CPUManagerState), p.CPUs)
	if !f.input.Settings().SharesReserved() { // the pool is meant to lack them, so only those that pods have are at fault
		var assigned []int
		for _, pod := range p.Pods {
			assigned = append(assigned, cpulist.Of(pod.CPUs)...)
		}
		p.CPUs = cpulist.New(assigned)
	}
}

// addConfigDetails sets the Cause and the details of p, a fault in this release's configuration. It distinguishes an
// unreadable file, a bad value or argument, a feature gate that is unknown, locked or needs another, and reserved CPUs
// that are not online. For a policy option whose feature gate is off, it records that gate.
func (f *finder) addConfigDetails(p *Problem) {
	gate, isGate := strings.CutPrefix(p.Field, "featureGates.")
	settings := f.input.Settings()
	version := cmp.Or(settings.Version, settings.Release)
	fault := loadingFaultAt(settings, p.Path)
	p.Arg = fault.Arg
	fileDoesNotLoad := fault.File != ""
	oneFieldIsAtFault := p.Field != "" && p.Code == finding.ConfigRefused.Code
	// A fault that is about a value comes with that value (p.Was), or with the value that the machine requires (p.Is).
	refusesGateValue := isGate && p.Was != ""
	reservesAbsentCPUs := p.Field == "reservedSystemCPUs" && p.Is != "" // p.Is has the online CPUs
	switch {
	case fileDoesNotLoad && oneFieldIsAtFault:
		p.Cause = BadValue
		p.File, p.Text, p.Better = fault.File, fault.Reason, fault.Better
	case fileDoesNotLoad:
		p.Cause, p.File, p.Text = FileCorrupt, fault.File, fault.Reason
	case p.Arg != "", strings.HasPrefix(p.Field, "--"):
		p.Cause = BadArgument
	case isGate && !config.KnowsGate(version, gate):
		p.Cause, p.Gate = GateUnknown, config.StatusOfGate(version, gate)
	case refusesGateValue:
		p.Cause = GateLocked
	case isGate: // the gate is on, but depends on another gate that is off
		p.Cause, p.Gate.Needs = GateLacks, config.MissingGateDependencies(settings.Release, gate, settings.FeatureGates)
	case reservesAbsentCPUs:
		f.addAbsentCPUDetails(p)
	default: // the field may be a policy option that is allowed only with a feature gate
		if optionGate := startup.OptionGate(settings.Release, p.Field); optionGate != "" && !settings.GateOn(optionGate) {
			p.Gate.Needs = []string{optionGate}
		}
	}
}

// loadingFaultAt returns the fault that keeps the kubelet from loading its configuration, if that fault is at the given
// path of a field or flag. Otherwise it returns the zero value.
func loadingFaultAt(settings config.Effective, path string) config.Fault {
	if !settings.Unreadable {
		return config.Fault{}
	}
	// The last refusal is the one that ended the loading. Earlier ones, such as of feature gates, are other problems.
	lastRefusal := settings.Refusals[len(settings.Refusals)-1]
	if fault := lastRefusal.Faults[0]; fault.Path == path {
		return fault
	}
	return config.Fault{}
}

// addAbsentCPUDetails completes p, a problem in which reservedSystemCPUs (p.Was) has CPUs that are not among the online
// ones (p.Is). It sets those CPUs, whether they are offline or gone, and the field's value without them (Better).
func (f *finder) addAbsentCPUDetails(p *Problem) {
	reserved, _ := cpulist.Parse(p.Was, machine.MaxCPUs) // empty if the list has more than MaxCPUs
	online := cpulist.Of(p.Is)
	absent := reserved.Minus(online)
	p.CPUs = absent
	p.Better = reserved.Intersect(online).String()
	if len(absent) > 0 && f.allOffline(absent) {
		p.Cause = CPUsOffline
	} else {
		p.Cause = CPUsGone
	}
}

// allOffline reports whether the machine has each of the CPUs, and has it turned off.
func (f *finder) allOffline(cpus cpulist.List) bool {
	return len(cpus.Minus(cpulist.New(f.input.Machine.Offline))) == 0
}

// addCPUDetails completes p, a problem in which the CPUs of cpu_manager_state are not those that the kubelet expects.
// It sets the CPUs that differ, the pods that have them, and a Cause that says why they differ. inFile are the CPUs
// that the kubelet finds in the file. expected are the CPUs that it expects there: the online CPUs, usually without the
// reserved ones if strict-cpu-reservation is on.
func (f *finder) addCPUDetails(p *Problem, inFile, expected cpulist.List) {
	if unexpected := inFile.Minus(expected); len(unexpected) > 0 {
		f.addUnexpectedCPUDetails(p, unexpected)
		return
	}
	added := expected.Minus(inFile)
	// CPUs that are new to the machine have higher numbers than all earlier ones. If there are no numbers to compare, the added
	// CPUs may be new too.
	mayBeNew := len(inFile) == 0 || len(added) == 0 || added[0] > slices.Max(inFile)
	podsWithAdded := holdersOfCPUs(f.holdersIn(startup.CPUManagerState), added)
	p.MayHaveBeenStrict = len(podsWithAdded) == 0 && f.looksStrictlyReserved(added)
	p.WasStrict = p.MayHaveBeenStrict && !mayBeNew && !f.mayPodHaveReserved(added)
	isHalfWritten := !p.WasStrict && f.areCPUsHalfWritten(len(added), mayBeNew)
	hasNoOtherExplanation := !isHalfWritten && !mayBeNew
	switch {
	case len(podsWithAdded) > 0: // pods have these CPUs, in a part of the file that the kubelet skips
		p.Cause, p.CPUs, p.Pods = CPUsIgnored, added, podsWithAdded
	case f.mayHaveBeenReserved(added) && (hasNoOtherExplanation || f.input.Since.Config != nil || f.wereSharedBeforeFix(added)):
		p.Cause, p.CPUs = CPUsReleased, added
	case isHalfWritten:
		p.Code, p.Cause, p.CPUs = finding.Interrupted.Code, HalfWritten, added
		p.Pods = f.podsInTransition(startup.CPUManagerState)
	case !mayBeNew: // the machine probably had these CPUs before, so the file has lost them
		p.Cause, p.CPUs = CPUsLost, added
	default:
		p.Cause, p.CPUs = CPUsNew, added
	}
}

// mayHaveBeenReserved reports whether an earlier reservation can explain why cpu_manager_state lacks some CPUs. That needs
// a kubelet that leaves reserved CPUs out of the file, and no sign of a pod that has these CPUs.
func (f *finder) mayHaveBeenReserved(cpus cpulist.List) bool {
	state := f.input.IntactCPUState()
	if state == nil || f.input.Settings().SharesReserved() {
		return false
	}
	if f.canInferAssignments() {
		return len(f.runningPodsWith(func(c startup.Assignment) bool { return slices.ContainsFunc(cpus, c.CPUs.Contains) })) == 0
	}
	return len(f.input.UnlistedPods(state).Pods) == 0
}

// wereSharedBeforeFix reports whether a backup that ckpt fix has made has the CPUs in its shared pool.
func (f *finder) wereSharedBeforeFix(cpus cpulist.List) bool {
	for _, backup := range f.input.Backups {
		old, _ := f.input.ContentOf(startup.CPUManagerState, backup).(*kubelet.CPUState)
		if old != nil && len(cpus.Minus(cpulist.Of(old.DefaultCPUSet))) == 0 {
			return true
		}
	}
	return false
}

// addUnexpectedCPUDetails completes p, a problem in which cpu_manager_state has CPUs that the kubelet does not expect there.
// The Cause says whether those CPUs are strictly reserved, offline or gone.
func (f *finder) addUnexpectedCPUDetails(p *Problem, unexpected cpulist.List) {
	absent := unexpected.Minus(f.input.Machine.Online())
	if len(absent) == 0 { // the kubelet expects every online CPU, unless it is strictly reserved
		p.Cause = CPUsReserved
		f.addReservedCPUDetails(p, nil /* shared */, unexpected)
		return
	}
	p.CPUs, p.Pods = absent, holdersOfCPUs(f.holdersIn(startup.CPUManagerState), absent)
	if f.allOffline(absent) {
		p.Cause = CPUsOffline
	} else {
		p.Cause = CPUsGone
	}
}

// reservedByOtherRelease returns the reserved CPUs of the newest other release that accepts cpu_manager_state, or "" if
// no other release does. It is called when the simulated release refuses the file because it reserves other CPUs. The
// release that accepts the file has presumably written it.
func (f *finder) reservedByOtherRelease() string {
	in := *f.input
	// The other releases get only the CPU manager's settings, so that an unrelated flag or gate cannot rule them out.
	own := in.Settings()
	in.Config = config.OfFields(config.Config{CPUManagerPolicy: own.CPUManagerPolicy, CPUManagerPolicyOptions: own.CPUManagerPolicyOptions,
		KubeReserved: own.KubeReserved, SystemReserved: own.SystemReserved, Reserved: own.Reserved, UngatedUncore: own.UngatedUncore})
	in.Gates, in.Only = own.Gates(), kubelet.CPU
	in.Releases = nil // simulate all known releases, the oldest first
	results, err := startup.Start(in)
	if err != nil {
		return ""
	}
	for _, other := range slices.Backward(results) {
		acceptsFile := other.CPU != nil
		if other.Release != f.input.Releases[0] && acceptsFile && other.ReservedCPUs != "" {
			return other.ReservedCPUs
		}
	}
	return ""
}

// holdersOfCPUs returns those pods in held that have any of the given CPUs. Each result lists only the CPUs that are
// among the given ones.
func holdersOfCPUs(held []startup.Holder, cpus cpulist.List) (some []startup.Holder) {
	for _, h := range held {
		if share := cpulist.Of(h.CPUs).Intersect(cpus); len(share) > 0 {
			some = append(some, startup.Holder{Pod: h.Pod, CPUs: share.String()})
		}
	}
	return some
}

// damageOf returns what is wrong with a state file that the kubelet refuses or ignores: it is a directory, empty,
// truncated or corrupt. If it is none of these, it is from another release.
func (f *finder) damageOf(name string, isRefused bool) Cause {
	if f.input.Directories[name] {
		return FileDirectory
	}
	verdict := f.input.Verdict(name)
	switch {
	case verdict.Damage != nil && verdict.Damage.Reason == kubelet.DamageEmpty:
		return FileEmpty
	case verdict.Damage != nil && verdict.Damage.Reason == kubelet.DamageTruncated:
		return FileTruncated
	case format.IsCorruptOrDamaged(verdict.State):
		return FileCorrupt
	case isRefused && verdict.State == kubelet.StateUnsigned: // only other releases accept it without a checksum
		return FileCorrupt
	}
	return FileForeign
}

// memoryChanges returns the differences between memory_manager_state and the node that these failed steps have found.
// If the total memory of any NUMA node has changed, it returns only such changes. Otherwise it returns the changed
// reservations.
func memoryChanges(steps []startup.Step) []startup.MemoryChange {
	var totals, reservations []startup.MemoryChange
	for _, step := range steps {
		if change := step.Memory; change.IsReservation {
			reservations = append(reservations, change)
		} else if change != (startup.MemoryChange{}) {
			totals = append(totals, change)
		}
	}
	if totals == nil {
		return reservations
	}
	return totals
}
