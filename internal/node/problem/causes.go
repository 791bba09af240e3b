package problem

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// problemOf turns a group of steps into a problem, with the details that its cause calls for.
func (f *finder) problemOf(g *group, release string) Problem {
	st := g.steps[0]
	details := startup.DetailsOf(st)
	p := Problem{Code: g.cause.Code, Path: st.Path, Stops: g.stops, Was: st.File, Is: st.Machine,
		Resource: details.Resource, Ignored: details.Ignored, Text: cmp.Or(details.Reason, st.Error+st.Warning)}
	switch g.cause.Code {
	case finding.FieldsIgnored.Code, finding.FieldTwice.Code:
		p.Warning = true
	case finding.ConfigRefused.Code, finding.ConfigUnfit.Code, finding.ReservedSum.Code, finding.NoConfigKind.Code, finding.NoCPUs.Code:
		p.Field = st.Path
		if st.Stage == startup.StageNodeAllocatable {
			p.Cause = Overcommitted
		}
		f.addConfigDetails(&p, release)
	case finding.PolicyChanged.Code:
		c := f.input.Settings()
		p.File = st.Path
		p.Field, p.Is = "cpuManagerPolicy", c.CPUManagerPolicy
		if p.File == startup.MemoryManagerState {
			p.Field, p.Is = "memoryManagerPolicy", c.MemoryManagerPolicy
		}
		p.Was = f.input.Verdict(p.File).Policy
		p.Pods = f.holdersIn(p.File)
	case finding.FileRefused.Code, finding.StateIgnored.Code, finding.DevicesIgnored.Code:
		p.File, p.Pods = st.Path, f.holdersIn(st.Path)
		p.Cause = f.damageOf(p.File)
	case finding.CPUsChanged.Code:
		p.File = startup.CPUManagerState
		interrupted := f.wasInterrupted(g) && !f.input.SettingsIn(release).RefusesOwnFile()
		f.addCPUDetails(&p, cpulist.Of(st.File), cpulist.Of(st.Machine), interrupted)
	case finding.ReservedCPUs.Code:
		p.File = startup.CPUManagerState
		if f.input.Settings().ReservedSystemCPUs != "" {
			p.Field = "reservedSystemCPUs"
		} else {
			p.Better = f.reservedByOtherRelease(release)
		}
		p.CPUs = cpulist.Of(st.Machine).Minus(cpulist.Of(st.File))
		p.Pods = holdersOfCPUs(f.holdersIn(startup.CPUManagerState), p.CPUs)
	case finding.MemoryChanged.Code, finding.ReservedMemory.Code, finding.SumsDiffer.Code:
		p.File, p.Memory = startup.MemoryManagerState, memoryChanges(g.steps)
		p.Pods = f.holdersIn(p.File)
		if f.wasInterrupted(g) {
			p.Code, p.Cause = finding.Interrupted.Code, HalfWritten
			p.Pods = f.podsInTransition(p.File)
		}
	case finding.Overlap.Code:
		p.File = startup.CPUManagerState
		if st, ok := f.input.Verdict(p.File).Content.(*kubelet.CPUState); ok {
			p.Pods = holdersOfCPUs(f.holdersIn(p.File), cpulist.Of(st.DefaultCPUSet))
		}
	default:
		p.File = startup.CPUManagerState
		if st.Stage == startup.StageMemoryStart {
			p.File = startup.MemoryManagerState
		}
		p.Pods = f.holdersIn(p.File)
	}
	return p
}

// addConfigDetails sets the cause of a problem of the configuration, with the details that belong to it: an unreadable
// file, a bad argument, a feature gate that is unknown, locked or lacks another, or reserved CPUs that are not online.
// For a policy option, it notes the feature gate that this needs.
func (f *finder) addConfigDetails(p *Problem, release string) {
	gate, isGate := strings.CutPrefix(p.Field, "featureGates.")
	c := f.input.SettingsIn(release)
	version := cmp.Or(c.Version, release)
	var fault config.Fault
	if c.Unreadable {
		fault = c.Refusals[len(c.Refusals)-1].Faults[0]
	}
	p.Arg = fault.Arg
	switch {
	case fault.File != "":
		p.Cause, p.File, p.Text = FileCorrupt, fault.File, fault.Reason
	case p.Arg != "", strings.HasPrefix(p.Field, "--"):
		p.Cause = BadArgument
	case isGate && !config.KnowsGate(version, gate):
		p.Cause, p.Gate = GateUnknown, config.StatusOfGate(version, gate)
	case isGate && p.Was != "":
		p.Cause = GateLocked
	case isGate:
		p.Cause, p.Gate.Needs = GateLacks, config.MissingGateDependencies(release, gate, c.FeatureGates)
	case p.Field == "reservedSystemCPUs" && p.Is != "":
		asked, _ := cpulist.Parse(p.Was, machine.MaxCPUs) // nothing, if it has more
		online := cpulist.Of(p.Is)
		missing := asked.Minus(online)
		p.Cause, p.CPUs = CPUsGone, missing
		p.Better = asked.Intersect(online).String()
		if len(missing) > 0 && f.allOffline(missing) {
			p.Cause = CPUsOffline
		}
	default:
		if gate := startup.OptionGate(release, p.Field); gate != "" && !c.GateOn(gate) {
			p.Gate.Needs = []string{gate}
		}
	}
}

func (f *finder) allOffline(cpus cpulist.List) bool {
	return len(cpus.Minus(cpulist.New(f.input.Machine.Offline))) == 0
}

// addCPUDetails sets p's cause, CPUs and pods by how the CPUs in the file differ from those online: new, lost,
// gone, offline, reserved or ignored. interrupted says that the file was only half written.
func (f *finder) addCPUDetails(p *Problem, file, online cpulist.List, interrupted bool) {
	gone, added := file.Minus(online), online.Minus(file)
	held := f.holdersIn(startup.CPUManagerState)
	switch {
	case interrupted:
		p.Code, p.Cause, p.CPUs = finding.Interrupted.Code, HalfWritten, added
		p.Pods = f.podsInTransition(startup.CPUManagerState)
	case len(gone) == 0 && len(holdersOfCPUs(held, added)) > 0:
		p.Cause, p.CPUs, p.Pods = CPUsIgnored, added, holdersOfCPUs(held, added)
	case len(gone) > 0 && len(gone.Minus(f.input.Machine.Online())) == 0:
		p.Cause, p.CPUs = CPUsReserved, gone
	case len(gone) > 0:
		p.Cause, p.CPUs, p.Pods = CPUsGone, gone, holdersOfCPUs(held, gone)
		if f.allOffline(gone) {
			p.Cause = CPUsOffline
		}
	case len(file) > 0 && added[0] < file[len(file)-1]: // a new CPU would have a higher number than all known ones
		p.Cause, p.CPUs = CPUsLost, added
	default:
		p.Cause, p.CPUs = CPUsNew, added
	}
}

// reservedByOtherRelease returns the CPUs that the newest other release reserves among those that accept
// cpu_manager_state; "" if there is none. Such a release has presumably written the file.
func (f *finder) reservedByOtherRelease(release string) string {
	in := *f.input
	in.Releases = nil
	results, err := startup.Start(in)
	for _, other := range slices.Backward(results) {
		if err == nil && other.Release != release && other.CPU != nil && other.ReservedCPUs != "" {
			return other.ReservedCPUs
		}
	}
	return ""
}

// holdersOfCPUs returns the pods that hold any of the CPUs, each with just its share of them.
func holdersOfCPUs(held []startup.Holder, cpus cpulist.List) (some []startup.Holder) {
	for _, h := range held {
		if share := cpulist.Of(h.CPUs).Intersect(cpus); len(share) > 0 {
			some = append(some, startup.Holder{Pod: h.Pod, CPUs: share.String()})
		}
	}
	return some
}

// damageOf returns why a kubelet cannot use a file in full.
func (f *finder) damageOf(name string) Cause {
	if f.input.Directories[name] {
		return FileDirectory
	}
	v := f.input.Verdict(name)
	switch {
	case v.Damage != nil && v.Damage.Reason == kubelet.DamageEmpty:
		return FileEmpty
	case v.Damage != nil && v.Damage.Reason == kubelet.DamageTruncated:
		return FileTruncated
	case v.State == kubelet.StateCorrupt || v.State == kubelet.StateDamaged:
		return FileCorrupt
	}
	return FileForeign
}

// memoryChanges returns the NUMA nodes' totals of memory that differ in these steps. If none does, it returns the
// reservations that differ.
func memoryChanges(steps []startup.Step) []startup.MemoryChange {
	var totals, reservations []startup.MemoryChange
	for _, st := range steps {
		if m := startup.DetailsOf(st).Memory; m.IsReservation {
			reservations = append(reservations, m)
		} else if m != (startup.MemoryChange{}) {
			totals = append(totals, m)
		}
	}
	if totals == nil {
		return reservations
	}
	return totals
}
