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
	st := g.steps[0]
	details := startup.DetailsOf(st)
	// A step's File and Machine are the two values that conflict: the one it has found, and the one it expects.
	p := Problem{Code: g.cause.Code, Path: st.Path, Stops: !st.OK, Was: st.File, Is: st.Machine,
		Resource: details.Resource, Ignored: details.Ignored, Text: cmp.Or(details.Reason, st.Error+st.Warning)}
	switch g.cause.Code {
	case finding.FieldsIgnored.Code, finding.FieldTwice.Code:
		p.Warning = true
	case finding.ConfigRefused.Code, finding.ConfigUnfit.Code, finding.ReservedSum.Code, finding.NoConfigKind.Code, finding.NoCPUs.Code:
		p.Field = st.Path
		if st.Stage == startup.StageNodeAllocatable {
			p.Cause = Overcommitted
		}
		f.addConfigDetails(&p)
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
		f.addCPUDetails(&p, cpulist.Of(st.File), cpulist.Of(st.Machine))
	case finding.ReservedCPUs.Code:
		p.File = startup.CPUManagerState
		if f.input.Settings().ReservedSystemCPUs != "" {
			p.Field = "reservedSystemCPUs"
		} else {
			p.Better = f.reservedByOtherRelease()
		}
		p.CPUs = cpulist.Of(st.Machine).Minus(cpulist.Of(st.File))
		p.Pods = holdersOfCPUs(f.holdersIn(startup.CPUManagerState), p.CPUs)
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
		if st.Stage == startup.StageMemoryStart {
			p.File = startup.MemoryManagerState
		}
		p.Pods = f.holdersIn(p.File)
	}
	return p
}

// addConfigDetails sets the Cause and the details of p, a fault in this release's configuration. It distinguishes an
// unreadable file, a bad value or argument, a feature gate that is unknown, locked or needs another, and reserved CPUs
// that are not online. For a policy option whose feature gate is off, it records that gate.
func (f *finder) addConfigDetails(p *Problem) {
	gate, isGate := strings.CutPrefix(p.Field, "featureGates.")
	c := f.input.Settings()
	version := cmp.Or(c.Version, c.Release)
	var fault config.Fault
	if c.Unreadable { // earlier refusals, as of feature gates, are other problems
		if last := c.Refusals[len(c.Refusals)-1].Faults[0]; last.Path == p.Path {
			fault = last
		}
	}
	p.Arg = fault.Arg
	switch {
	case fault.File != "" && p.Field != "" && p.Code == finding.ConfigRefused.Code:
		p.Cause = BadValue
		p.File, p.Text, p.Better = fault.File, fault.Reason, fault.Better
	case fault.File != "":
		p.Cause, p.File, p.Text = FileCorrupt, fault.File, fault.Reason
	case p.Arg != "", strings.HasPrefix(p.Field, "--"):
		p.Cause = BadArgument
	case isGate && !config.KnowsGate(version, gate):
		p.Cause, p.Gate = GateUnknown, config.StatusOfGate(version, gate)
	case isGate && p.Was != "": // the kubelet refuses the value itself
		p.Cause = GateLocked
	case isGate:
		p.Cause, p.Gate.Needs = GateLacks, config.MissingGateDependencies(c.Release, gate, c.FeatureGates)
	case p.Field == "reservedSystemCPUs" && p.Is != "": // p.Was are the configured CPUs, and p.Is the online ones
		asked, _ := cpulist.Parse(p.Was, machine.MaxCPUs) // empty if the list has more than MaxCPUs
		online := cpulist.Of(p.Is)
		missing := asked.Minus(online)
		p.Cause, p.CPUs = CPUsGone, missing
		p.Better = asked.Intersect(online).String()
		if len(missing) > 0 && f.allOffline(missing) {
			p.Cause = CPUsOffline
		}
	default:
		if gate := startup.OptionGate(c.Release, p.Field); gate != "" && !c.GateOn(gate) {
			p.Gate.Needs = []string{gate}
		}
	}
}

func (f *finder) allOffline(cpus cpulist.List) bool {
	return len(cpus.Minus(cpulist.New(f.input.Machine.Offline))) == 0
}

// addCPUDetails completes p, a problem in which the CPUs of cpu_manager_state are not those that the kubelet expects.
// It sets the CPUs that differ, the pods that have them, and a Cause that says why they differ. inFile are the CPUs
// that the kubelet counts for the file. expected are the online CPUs, from which it may leave out strictly reserved
// ones.
func (f *finder) addCPUDetails(p *Problem, inFile, expected cpulist.List) {
	gone, added := inFile.Minus(expected), expected.Minus(inFile)
	mayBeNew := len(inFile) == 0 || len(added) == 0 || added[0] > slices.Max(inFile) // new CPUs have higher numbers than all known ones
	held := f.holdersIn(startup.CPUManagerState)
	switch {
	case len(gone) == 0 && len(holdersOfCPUs(held, added)) > 0: // the file assigns them, in a part that the kubelet skips
		p.Cause, p.CPUs, p.Pods = CPUsIgnored, added, holdersOfCPUs(held, added)
	case len(gone) > 0 && len(gone.Minus(f.input.Machine.Online())) == 0: // the machine has them, so only the kubelet leaves them out
		p.Cause, p.CPUs = CPUsReserved, gone
	case len(gone) > 0:
		p.Cause, p.CPUs, p.Pods = CPUsGone, gone, holdersOfCPUs(held, gone)
		if f.allOffline(gone) {
			p.Cause = CPUsOffline
		}
	case f.areCPUsHalfWritten(len(added), mayBeNew):
		p.Code, p.Cause, p.CPUs = finding.Interrupted.Code, HalfWritten, added
		p.Pods = f.podsInTransition(startup.CPUManagerState)
	case !mayBeNew:
		p.Cause, p.CPUs = CPUsLost, added
	default:
		p.Cause, p.CPUs = CPUsNew, added
	}
}

// reservedByOtherRelease returns the reserved CPUs of the newest other release that accepts cpu_manager_state, or "" if
// no other release does. It is called when the simulated release refuses the file because it reserves other CPUs. The
// release that accepts the file has presumably written it.
func (f *finder) reservedByOtherRelease() string {
	in := *f.input
	in.Releases = nil
	results, err := startup.Start(in)
	if err != nil {
		return ""
	}
	for _, other := range slices.Backward(results) {
		if other.Release != f.input.Releases[0] && other.CPU != nil && other.ReservedCPUs != "" {
			return other.ReservedCPUs
		}
	}
	return ""
}

// holdersOfCPUs returns the pods that have any of the CPUs, each with just its share of them.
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
	case format.IsCorruptOrDamaged(v.State):
		return FileCorrupt
	}
	return FileForeign
}

// memoryChanges returns the differences between memory_manager_state and the node that these failed steps have found.
// Changed totals of NUMA nodes come first: changed reservations are only returned if no total differs.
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
