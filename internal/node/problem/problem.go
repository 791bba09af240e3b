// Package problem derives causes from a simulated start: why the kubelet stops, and what
// running pods lose if it does not. Package assess puts the problems into words, and finds what
// to do about them.
package problem

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Problem is one cause for which a kubelet does not start, or for which a running
// pod loses something if it does. Which of the values are set depends on Code and
// Cause.
type Problem struct {
	Code, Path string // those of the finding
	Cause      Cause
	// Stops is set if the kubelet does not start. Otherwise, running pods lose something.
	Stops bool
	// Warning is set if the kubelet starts and no pod loses anything. Consequence is set if the problem only follows
	// from another problem.
	Warning, Consequence bool
	// Uncertain is set if the problem may not occur, for example because it depends on the order in which pods are admitted.
	Uncertain bool
	// Finding reports the problem to programs. It is zero if the file's own findings already report it.
	Finding kubelet.Finding
	// File is the state file that the problem is about, or a configuration file that cannot be read. Field is the
	// configuration field or flag that it is about.
	File, Field string
	// Arg is the word of its command line that the kubelet refuses.
	Arg string
	// Was and Is are the two values that conflict. Was is the value in the state file, or a configured value that is
	// wrong. Is is the value that is configured now, or that the machine or another field requires.
	Was, Is string
	// CPUs are the CPUs that are new, gone, offline, reserved or ignored. Better is a value for Field that would work.
	CPUs   []int
	Better string
	// MayHaveBeenStrict is set if turning strict-cpu-reservation off explains why the file lacks the CPUs. WasStrict is also set if
	// nothing else explains that.
	MayHaveBeenStrict, WasStrict bool
	// Pods are the affected pods. If the problem is about certain CPUs, they are only the pods that have those CPUs.
	Pods []startup.Holder
	// Waiting are the UIDs among Pods that lack only entries for containers that have not started.
	Waiting []string
	// Memory lists the differences between memory_manager_state and the node, for each NUMA node and type of memory.
	Memory []startup.MemoryChange
	// Gate says why the release does not know a feature gate, or which other gates a gate or a policy option needs.
	Gate config.GateStatus
	// Resource is the type of memory whose reservations do not add up.
	Resource string
	// Ignored names the part of File that this kubelet ignores, as a phrase for messages.
	Ignored string
	// Text is the reason, in the kubelet's words.
	Text string
}

// Cause says more precisely what is wrong, where one finding code has several causes.
type Cause string

// What can be wrong with the CPUs, a state file or a feature gate.
const (
	CPUsNew      Cause = "cpus-new"
	CPUsGone     Cause = "cpus-gone"
	CPUsOffline  Cause = "cpus-offline"
	CPUsLost     Cause = "cpus-lost"     // the file neither assigns nor shares these CPUs, and they do not seem new
	CPUsReserved Cause = "cpus-reserved" // they are strictly reserved, so the file must not list them
	CPUsReleased Cause = "cpus-released" // the file lacks them, probably because they were strictly reserved before
	CPUsIgnored  Cause = "cpus-ignored"  // they are pod-level CPUs, which this kubelet ignores
	HalfWritten  Cause = "half-written"  // the kubelet was probably killed between two writes

	FileCorrupt   Cause = "corrupt"
	FileTruncated Cause = "truncated"
	FileEmpty     Cause = "empty"
	FileForeign   Cause = "foreign" // intact, but written by another release
	FileDirectory Cause = "directory"
	FileDeleted   Cause = "deleted" // by the node, before each start

	GateUnknown Cause = "gate-unknown"
	GateLocked  Cause = "gate-locked"
	GateLacks   Cause = "gate-lacks" // the gate depends on another gate that is off

	BadArgument Cause = "bad-argument" // an argument on the command line is refused
	BadValue    Cause = "bad-value"    // a field's value keeps its file from being decoded

	Accepted Cause = "accepted" // the user accepted this loss when running ckpt fix

	Overcommitted Cause = "overcommitted" // more is reserved than there is
)

// Find returns the problems that result, one simulated start of a node, shows: why the kubelet stops, and what running
// pods lose. in is the input of that simulation. The kubelet's errors and warnings come first, in the order in which it
// meets them. The losses that it does not log follow.
//
// If no pod runs, a problem that does not stop the kubelet is only a warning. A problem that follows from another one
// is marked as a Consequence.
func Find(in startup.Input, result startup.Result) (all []Problem) {
	in.Releases = []string{result.Release}
	f := &finder{input: &in, results: []startup.Result{result}}
	for _, g := range groupByCause(result) {
		p := f.problemOf(g)
		p.Finding = f.findingOf(g, &p)
		all = append(all, p)
	}
	// Some losses cause no error or warning in the kubelet. Only a simulation of the whole start can show them.
	isFullSimulation := in.FilesOnlyGap() == nil && in.Only == ""
	if isFullSimulation {
		for _, p := range slices.Concat(f.unlistedProblems(), f.podLevelIgnored()) {
			p.Finding = p.lossFinding()
			all = append(all, p)
		}
		all = append(all, f.doubleAssignments()...)
	}
	for i := range all {
		p := &all[i]
		f.downgradeIfIdle(p)
		p.Consequence = slices.ContainsFunc(all, p.FollowsFrom)
	}
	return all
}

// findingOf returns the finding that reports p, the problem that problemOf has made of the steps in g.
func (f *finder) findingOf(g *group, p *Problem) kubelet.Finding {
	report := g.cause.At(p.Path, g.message())
	switch {
	case g.cause == finding.NoCPUs && f.input.Machine.TopologyError != "":
		report.Message += ": " + f.input.Machine.TopologyError
	case p.Cause == HalfWritten: // g.cause is what the kubelet complains of, but problemOf has found a more exact code
		report.Code = p.Code
		report.Message = "the kubelet may have been killed between two writes of " + p.File + ": " + report.Message
	}
	return report
}

// downgradeIfIdle makes p a warning if it threatens running pods without stopping the kubelet, and no pod runs.
func (f *finder) downgradeIfIdle(p *Problem) {
	// A problem that is a warning anyway, such as a misspelt setting, does not become harmless on an idle node.
	if p.Stops || p.Warning || !f.input.Running.Idle() {
		return
	}
	p.Warning = true
	// With a directory in place of the device checkpoint, the kubelet rejects new pods that ask for devices.
	harmsNewPods := p.Cause == FileDirectory
	if !harmsNewPods {
		p.Finding.Message += ". You can ignore this for now, because no container is running at the moment"
	}
}

// FollowsFrom reports whether p is only a consequence of the problem other, so that other is the one to solve. For
// example, the reserved CPUs no longer match cpu_manager_state because some CPUs are offline.
func (p *Problem) FollowsFrom(other Problem) bool {
	if other.Code == finding.NoCPUs.Code && p.Field == "reservedSystemCPUs" { // no CPU can be reserved if none is found
		return true
	}
	switch p.Code {
	case finding.StateIgnored.Code:
		// p says that the kubelet ignores a part of the file. CPUsIgnored says that it misses the pod-level CPUs in that part.
		return other.Cause == CPUsIgnored && p.File == startup.CPUManagerState
	case finding.CPUsChanged.Code:
		// CPUsReserved means that the file's unexpected CPUs are online but strictly reserved, so the reservation is the cause.
		return p.Cause == CPUsReserved && other.Code == finding.ReservedCPUs.Code
	case finding.ReservedMemory.Code:
		// reservedMemory differs from the file (p), but it has to be changed in any case if its total is wrong.
		return other.Code == finding.ReservedSum.Code
	case finding.ReservedCPUs.Code:
		// The file's shared pool lacks reserved CPUs (p). A change of the machine's CPUs explains that in two cases.
		cpusChanged := other.Cause == CPUsGone || other.Cause == CPUsOffline || other.Cause == CPUsNew || other.Cause == CPUsLost
		// Without reservedSystemCPUs, the kubelet picks the reserved CPUs itself, and may pick others on the changed machine.
		kubeletPicksCPUs := p.Field == ""
		// If no pod has the CPUs that the pool lacks, they are missing from the whole file, and the problem other is about that.
		noPodHasReservedCPUs := len(p.Pods) == 0
		return cpusChanged && (kubeletPicksCPUs || noPodHasReservedCPUs)
	}
	// If the configuration does not fit the machine in another way, that also explains why too much is reserved.
	configDoesNotFitMachine := other.Code == finding.ConfigUnfit.Code || other.Code == finding.NoCPUs.Code
	return p.Cause == Overcommitted && other.Cause != Overcommitted && configDoesNotFitMachine
}
