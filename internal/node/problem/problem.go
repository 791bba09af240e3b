// Package problem derives causes from a simulated start: why the kubelet stops, and what
// running pods lose if it does not. Package assess words them and finds what to do.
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

// Problem is one cause for which a kubelet does not start, or for which a running
// pod loses something if it does. Which of the values are set depends on Code and
// Cause.
type Problem struct {
	Code, Path string // those of the finding
	Cause      Cause
	// Stops: the kubelet does not start. Otherwise running pods lose something.
	Stops bool
	// Warning is set if it does neither, and Consequence if it only follows from another problem.
	Warning, Consequence bool
	// Uncertain is set if the order of pods or a device plugin decides whether it happens.
	Uncertain bool
	// Finding reports it to programs; zero if the file's own findings do.
	Finding kubelet.Finding
	// File is the state file that it is about, or a file of the configuration that
	// cannot be read; and Field is the field of the configuration, or the flag.
	File, Field string
	// Arg is the word of its command line that the kubelet refuses.
	Arg string
	// Was is the value by the file, or the one that is configured and wrong; Is is the
	// one that is configured now, or that the machine or another field demands.
	Was, Is string
	// CPUs are those that are new, gone, offline, reserved or ignored. Better is a value
	// of the field that is right.
	CPUs   []int
	Better string
	// Pods hold what the problem is about; of CPUs, those of CPUs alone.
	Pods []startup.Holder
	// Memory is what differs by NUMA node and type.
	Memory []startup.MemoryChange
	Gate   config.GateLife
	// Resource is the type of memory whose reservations do not add up.
	Resource string
	// Ignored is what this kubelet ignores of the file.
	Ignored string
	// Text is why, in the kubelet's words.
	Text string
}

// Cause tells apart what has one code.
type Cause string

// What can be wrong with the CPUs, a state file or a feature gate.
const (
	CPUsNew      Cause = "cpus-new"
	CPUsGone     Cause = "cpus-gone"
	CPUsOffline  Cause = "cpus-offline"
	CPUsLost     Cause = "cpus-lost"     // they are in no set of the file
	CPUsReserved Cause = "cpus-reserved" // strictly, so that the file may not have them
	CPUsIgnored  Cause = "cpus-ignored"  // pods have them as a whole, and this kubelet ignores that
	HalfWritten  Cause = "half-written"  // the kubelet was killed between two writes

	FileCorrupt   Cause = "corrupt"
	FileTruncated Cause = "truncated"
	FileEmpty     Cause = "empty"
	FileForeign   Cause = "foreign" // good, but of another release
	FileDirectory Cause = "directory"

	GateUnknown Cause = "gate-unknown"
	GateLocked  Cause = "gate-locked"
	GateLacks   Cause = "gate-lacks" // another gate that it needs

	Accepted Cause = "accepted" // a loss, when ckpt fix was run

	Overcommitted Cause = "overcommitted" // more is reserved than there is
)

// Problems returns the causes behind one answer, in the order in which the kubelet meets them.
func Problems(q startup.Input, a startup.Result) (all []Problem) {
	q.Releases = []string{a.Release}
	ad := &finder{q: &q, answers: []startup.Result{a}}
	for _, g := range groups(a) {
		p := ad.problem(g, a.Release)
		p.Finding = g.cause.At(p.Path, g.message())
		switch {
		case g.cause == finding.NoCPUs && q.Machine.TopologyError != "":
			p.Finding.Message += ": " + q.Machine.TopologyError
		case p.Cause == HalfWritten:
			p.Finding.Code, p.Finding.Message = p.Code, "the kubelet was killed between two writes of "+p.File+": "+p.Finding.Message
		}
		all = append(all, p)
	}
	if q.FilesOnly() == nil {
		for _, p := range slices.Concat(ad.unlisted(), ad.podLevel(a.Release)) {
			p.Finding = p.finding()
			all = append(all, p)
		}
		all = append(all, ad.doubleAssignments()...)
	}
	for i := range all {
		p := &all[i]
		p.Warning = p.Warning || q.Running.Idle() && !p.Stops // no pod has anything to lose
		p.Consequence = slices.ContainsFunc(all, p.Follows)
	}
	return all
}

// Follows reports whether p is there only because of another problem.
func (p *Problem) Follows(of Problem) bool {
	if of.Code == finding.NoCPUs.Code && p.Field == "reservedSystemCPUs" {
		return true
	}
	switch p.Code {
	case finding.StateIgnored.Code:
		return of.Cause == CPUsIgnored && p.File == startup.CPUManagerState
	case finding.CPUsChanged.Code:
		return p.Cause == CPUsReserved && of.Code == finding.ReservedCPUs.Code
	case finding.ReservedMemory.Code:
		return of.Code == finding.ReservedSum.Code
	case finding.ReservedCPUs.Code: // they were chosen among other CPUs, or are missing in the file
		return (p.Field == "" || len(p.Pods) == 0) && (of.Cause == CPUsGone || of.Cause == CPUsOffline || of.Cause == CPUsNew || of.Cause == CPUsLost)
	}
	return p.Cause == Overcommitted && of.Cause != Overcommitted && (of.Code == finding.ConfigUnfit.Code || of.Code == finding.NoCPUs.Code)
}

func (a *finder) problem(g *group, release string) Problem {
	st := g.steps[0]
	details := startup.DetailsOf(st)
	p := Problem{Code: g.cause.Code, Path: st.Path, Stops: g.stops, Was: st.File, Is: st.Machine, Resource: details.Resource, Ignored: details.Ignored, Text: cmp.Or(details.Reason, st.Error+st.Warning)}
	switch g.cause.Code {
	case finding.FieldsIgnored.Code, finding.FieldTwice.Code:
		p.Warning = true
	case finding.ConfigRefused.Code, finding.ConfigUnfit.Code, finding.ReservedSum.Code, finding.NoConfigKind.Code, finding.NoCPUs.Code:
		if p.Field = st.Path; st.Stage == startup.StageNodeAllocatable {
			p.Cause = Overcommitted
		}
		a.configured(&p, release)
	case finding.PolicyChanged.Code:
		p.File, p.Field = st.Path, "cpuManagerPolicy"
		c := a.q.Settings()
		if p.Is = c.CPUManagerPolicy; p.File == startup.MemoryManagerState {
			p.Field, p.Is = "memoryManagerPolicy", c.MemoryManagerPolicy
		}
		p.Was, p.Pods = a.q.Verdict(p.File).Policy, a.holders(p.File)
	case finding.FileRefused.Code, finding.StateIgnored.Code, finding.DevicesIgnored.Code:
		p.File, p.Pods = st.Path, a.holders(st.Path)
		p.Cause = a.damage(p.File)
	case finding.CPUsChanged.Code:
		p.File = startup.CPUManagerState
		a.cpuProblem(&p, cpulist.Of(st.File), cpulist.Of(st.Machine), a.interrupted(g))
	case finding.ReservedCPUs.Code:
		p.File = startup.CPUManagerState
		if a.q.Settings().ReservedSystemCPUs != "" {
			p.Field = "reservedSystemCPUs"
		}
		if p.Field == "" {
			p.Better = a.reservedBefore(release)
		}
		p.CPUs = cpulist.Of(st.Machine).Minus(cpulist.Of(st.File))
		p.Pods = ofCPUs(a.holders(startup.CPUManagerState), p.CPUs)
	case finding.MemoryChanged.Code, finding.ReservedMemory.Code, finding.SumsDiffer.Code:
		p.File, p.Memory = startup.MemoryManagerState, memoryChanges(g.steps)
		if p.Pods = a.holders(p.File); a.interrupted(g) {
			p.Code, p.Cause, p.Pods = finding.Interrupted.Code, HalfWritten, a.podsInTransition(p.File)
		}
	case finding.Overlap.Code:
		p.File = startup.CPUManagerState
		if st, ok := a.q.Verdict(p.File).Content.(*kubelet.CPUState); ok {
			p.Pods = ofCPUs(a.holders(p.File), cpulist.Of(st.DefaultCPUSet))
		}
	default:
		p.File = fileOf(st)
		p.Pods = a.holders(p.File)
	}
	return p
}

// configured tells more of a field that a kubelet refuses.
func (a *finder) configured(p *Problem, release string) {
	gate, isGate := strings.CutPrefix(p.Field, "featureGates.")
	c := a.q.SettingsIn(release)
	version := cmp.Or(c.Version, release)
	var f config.Fault
	if c.Unreadable {
		f = c.Refusals[len(c.Refusals)-1].Faults[0]
	}
	switch p.Arg = f.Arg; {
	case f.File != "":
		p.Cause, p.File, p.Text = FileCorrupt, f.File, f.Reason
	case isGate && !config.KnowsGate(version, gate):
		p.Cause, p.Gate = GateUnknown, config.LifeOfGate(version, gate)
	case isGate && p.Was != "":
		p.Cause = GateLocked
	case isGate:
		p.Cause, p.Gate.Needs = GateLacks, config.LacksGates(release, gate, c.FeatureGates)
	case p.Field == "reservedSystemCPUs" && p.Is != "":
		asked, _ := cpulist.Parse(p.Was, machine.MaxCPUs) // nothing, if it has more
		there := cpulist.Of(p.Is)
		p.CPUs, p.Better = asked.Minus(there), asked.Intersect(there).String()
		if p.Cause = CPUsGone; len(p.CPUs) > 0 && len(cpulist.List(p.CPUs).Minus(cpulist.New(a.q.Machine.Offline))) == 0 {
			p.Cause = CPUsOffline
		}
	default:
		if gate := startup.OptionGate(release, p.Field); gate != "" && !c.GateOn(gate) {
			p.Gate.Needs = []string{gate}
		}
	}
}

// cpuProblem tells why a file has other CPUs than the machine.
func (a *finder) cpuProblem(p *Problem, file, online cpulist.List, interrupted bool) {
	gone, added := file.Minus(online), online.Minus(file)
	held := a.holders(startup.CPUManagerState)
	switch {
	case interrupted:
		p.Code, p.Cause, p.CPUs, p.Pods = finding.Interrupted.Code, HalfWritten, added, a.podsInTransition(startup.CPUManagerState)
	case len(gone) == 0 && len(holding(held, added)) > 0:
		p.Cause, p.CPUs, p.Pods = CPUsIgnored, added, ofCPUs(held, added)
	case len(gone) > 0 && len(gone.Minus(a.q.Machine.Online())) == 0:
		p.Cause, p.CPUs = CPUsReserved, gone
	case len(gone) > 0:
		p.CPUs, p.Pods = gone, ofCPUs(held, gone)
		if p.Cause = CPUsGone; len(gone.Minus(cpulist.New(a.q.Machine.Offline))) == 0 {
			p.Cause = CPUsOffline
		}
	case len(file) > 0 && added[0] < file[len(file)-1]:
		p.Cause, p.CPUs = CPUsLost, added
	default:
		p.Cause, p.CPUs = CPUsNew, added
	}
}

// reservedBefore are the CPUs that another release chooses to reserve, if the file fits
// them: those of the kubelet that wrote it.
func (a *finder) reservedBefore(release string) string {
	q := *a.q
	q.Releases = nil
	answers, err := startup.Start(q)
	for _, other := range slices.Backward(answers) {
		if err == nil && other.Release != release && other.CPU != nil && other.ReservedCPUs != "" {
			return other.ReservedCPUs
		}
	}
	return ""
}

// ofCPUs are those that hold any of the CPUs, with these alone.
func ofCPUs(held []startup.Holder, cpus cpulist.List) (some []startup.Holder) {
	for _, h := range holding(held, cpus) {
		some = append(some, startup.Holder{Pod: h.Pod, CPUs: cpulist.Of(h.CPUs).Intersect(cpus).String()})
	}
	return some
}

// podsInTransition are the pods that another file names and this one does not, or the other
// way round: a kubelet that was killed had begun to start or to remove them.
func (a *finder) podsInTransition(name string) (some []startup.Holder) {
	names := func(held []startup.Holder, pod string) bool {
		return slices.ContainsFunc(held, func(h startup.Holder) bool { return h.Pod == pod })
	}
	mine := a.holders(name)
	for _, other := range []string{startup.CPUManagerState, startup.MemoryManagerState} {
		for _, h := range a.holders(other) {
			if !names(mine, h.Pod) && !names(some, h.Pod) {
				some = append(some, h)
			}
		}
	}
	return some
}

// damage says what is wrong with a file; "": nothing.
func (a *finder) damage(name string) Cause {
	if a.q.Directories[name] {
		return FileDirectory
	}
	v := a.q.Verdict(name)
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

// memoryChanges are the totals that differ, or else the reservations.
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

// holding returns those that hold any of the CPUs.
func holding(held []startup.Holder, cpus cpulist.List) (some []startup.Holder) {
	for _, h := range held {
		if len(cpulist.Of(h.CPUs).Intersect(cpus)) > 0 {
			some = append(some, h)
		}
	}
	return some
}
