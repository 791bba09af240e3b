package assess

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// evidence says what the checks of a scenario leave unknown, and whether they show that running pods are safe.
type evidence struct{ checker }

// evidence returns the helper that lists what ckpt could not find out about the checker's scenario.
func (ch checker) evidence() evidence { return evidence{ch} }

// gap returns what ckpt could not find out about the node, if that makes the outcome unknown or may hide more problems.
// Otherwise it returns nil. Of several gaps, it returns the most basic one.
func (e evidence) gap() *gap.Gap {
	if g := cmp.Or(e.crashGap(), e.refusalGap(), e.missingEvidence(), e.limitGap(), e.reservedCgroupGap(), e.userNamespaceGap()); g != nil {
		return g
	}
	// If pods are known to lose their assignments, further doubts about those pods add nothing.
	if slices.ContainsFunc(e.problems(), startsWithoutAssignments) {
		return nil
	}
	return cmp.Or(e.admissionGap(), e.evictionGap(), disabledFeatureGap(e.Node, e.problems()), e.returningPodsGap())
}

// missingEvidence returns the first gap in the evidence about the node that keeps the answer from being good, or nil. If
// the question is about one file, it ignores gaps that cannot affect that file.
func (e evidence) missingEvidence() *gap.Gap {
	// Only the CPU and memory files depend on the machine, and on what containers have.
	aboutCPUsOrMemory := e.asksAboutFile(startup.CPUManagerState) || e.asksAboutFile(startup.MemoryManagerState)

	// First come the gaps that keep the start from being simulated.
	startGap := e.Start.Gap
	hardware := []gap.Part{gap.Machine, gap.Memory, gap.Cores}
	startGapMatters := startGap != nil && (aboutCPUsOrMemory || !slices.Contains(hardware, startGap.Part))
	// A gap can set Start.Undecided too. That must not bring back a gap that is ignored, so Undecided counts only without a gap.
	isUndecidedWithoutGap := startGap == nil && e.Start.Undecided != ""
	switch {
	case startGapMatters:
		return startGap
	case isUndecidedWithoutGap:
		return &gap.Gap{Part: gap.Model, Err: errors.New(e.Start.Undecided)}
	case e.File != "" && !e.Start.Checked(e.File): // the kubelet stops before it gets to the file
		return &gap.Gap{Part: gap.Model, Err: errors.New("the kubelet's configuration has to be corrected first"), Next: e.command.verify()}
	case e.Node.SOS && len(e.Node.Files) == 0:
		return &gap.Gap{Part: gap.StateFile, Err: errors.New("this sos report has no state files"), Next: e.command.verifyOnNode()}
	}

	// The remaining gaps are about running pods.
	if e.Node.Running.Idle() {
		return nil
	}
	if e.Node.StaticPodIsStopping { // no file can be compared with the pods
		return e.Node.Gaps.Find(gap.Pods)
	}
	if aboutCPUsOrMemory {
		if g := e.missingPodEvidence(); g != nil {
			return g
		}
	}
	if g := e.possibleDeletionGap(); g != nil {
		return g
	}
	if e.asksAboutFile(startup.DeviceCheckpoint) {
		return e.deviceFileGap()
	}
	return nil
}

// limitGap returns a gap if an input is past one of ckpt's limits, and the question is about the whole node. A state file that
// is past a limit has a gap of its own.
func (e evidence) limitGap() *gap.Gap {
	if e.File != "" || e.Node.Only != "" {
		return nil
	}
	return e.Node.Gaps.Find(gap.Limit)
}

// missingPodEvidence returns a gap if pods may have exclusive CPUs or guaranteed memory that ckpt cannot see, and
// otherwise nil.
func (e evidence) missingPodEvidence() *gap.Gap {
	n := e.Node
	if n.StrayPods {
		return &gap.Gap{Part: gap.Pods, Err: errors.New("the running pods have their state in a directory other than " + n.Dir)}
	}
	podListGap := n.Gaps.Find(gap.Pods) // nil if the node's pods could be listed
	if !e.hasStaticPolicy() {
		// Pods can have assignments only from an earlier static policy. The state files normally show that policy. If they
		// do not, only the pods themselves can.
		mayHaveBeenStatic := e.isPolicyUnrecorded(startup.CPUManagerState) || e.isPolicyUnrecorded(startup.MemoryManagerState)
		if mayHaveBeenStatic {
			return podListGap
		}
		return nil
	}
	hasLostAllFiles := len(n.Files) == 0 && n.HadPods
	if hasLostAllFiles && !n.Running.HasRunningPods() { // no container shows what the files assigned
		return &gap.Gap{Part: gap.Pods, Err: errors.New("all state files are missing, but pods have run here"),
			Next: putBackText("the files") + "; otherwise " + e.adviceWithoutBackup()}
	}
	return podListGap
}

// refusalGap returns a gap if the kubelet refuses a state file, but a script may delete that file first.
func (e evidence) refusalGap() *gap.Gap {
	for _, p := range decisiveProblems(e.problems()) {
		if d := possibleDeletionOf(e.Node, p); d != nil {
			why := fmt.Errorf("the kubelet would refuse %s, but %s may delete the file first", d.Name, deletedBy(*d))
			return &gap.Gap{Part: gap.StateFile, Path: d.Name, Err: why, Next: reviewDeletion(*d)}
		}
	}
	return nil
}

// mayAllBeDeleted reports whether each problem is a refused state file that a script may delete first.
func (e evidence) mayAllBeDeleted() bool {
	isCertain := func(p problem.Problem) bool { return possibleDeletionOf(e.Node, p) == nil }
	return !slices.ContainsFunc(decisiveProblems(e.problems()), isCertain)
}

// possibleDeletionGap returns a gap if a script may delete a file in which pods have entries.
func (e evidence) possibleDeletionGap() *gap.Gap {
	isInUse := func(file string) bool {
		held, _ := e.Node.Holders(file)
		return len(held) > 0 && e.asksAboutFile(file)
	}
	for _, d := range e.Node.Deleted {
		if d.When != node.Maybe {
			continue
		}
		switch {
		case d.Name == node.AnyStateFile && slices.ContainsFunc(sorted.Keys(e.Node.Files), isInUse):
			why := fmt.Errorf("%s may delete files that ckpt cannot identify", deletedBy(d))
			return &gap.Gap{Part: gap.Pods, Path: d.File, Err: why, Next: reviewDeletion(d)}
		case isInUse(d.Name):
			why := fmt.Errorf("%s may delete %s", deletedBy(d), d.Name)
			return &gap.Gap{Part: gap.Pods, Path: d.File, Err: why, Next: reviewDeletion(d)}
		}
	}
	return nil
}

// disabledFeatureGap returns a gap if a state file lists pods that use a feature which is turned off, and it is unknown
// whether they still run; otherwise nil. The checks report such pods as warnings, so it looks for those among the found
// problems.
func disabledFeatureGap(n *node.Snapshot, found []problem.Problem) *gap.Gap {
	for _, p := range found {
		usesDisabledFeature := p.Code == finding.ManagerDisabled.Code || p.Code == finding.PodLevelUnsupported.Code
		if usesDisabledFeature && p.Warning && !n.Running.Idle() {
			return &gap.Gap{Part: gap.Pods, Err: fmt.Errorf("there are no cgroups that show whether the pods in %s still run", p.File)}
		}
	}
	return nil
}

// specsMaySettle reports whether giving --pods could remove every doubt about admission. That is so if each doubt comes
// from missing specs, and the cgroups show which pods exist. A doubt is either about one pod, or about what all pods request
// together (OfRequests). For the second kind, the spec of any pod may be the one that is missing.
func (e evidence) specsMaySettle() bool {
	for _, doubt := range e.simulateAdmission().Unknown {
		needsOwnSpec := doubt.Pod != "" && lacksSpec(e.pods().Pod(doubt.Pod))
		needsAnySpec := doubt.OfRequests && slices.ContainsFunc(e.pods().Pods, lacksSpec)
		if !needsOwnSpec && !needsAnySpec {
			return false
		}
	}
	return e.Node.Running.ListsAllPods()
}

// mayGetSpecs reports whether it makes sense to ask the user for a list of pods (--pods), which has the pods' specs. It
// makes no sense if a list was given already, even one that was too large for its specs to be kept (NamesOnly). The
// cgroups must also show all pods of the node, so that a list can be matched with them.
func (e evidence) mayGetSpecs() bool {
	return !hasPodList(e.Node) && !e.Node.Specs.NamesOnly && e.Node.Running.ListsAllPods()
}

// specsMayAvoidLoss reports whether a list of pods (--pods) could spare any pod the loss that these changes of ckpt fix
// would cause. The list has the pods' specs, from which some missing entries can be rebuilt.
func (e evidence) specsMayAvoidLoss(changes []remedy.Change) bool {
	if !e.mayGetSpecs() {
		return false
	}
	lossy := filter(changes, func(c remedy.Change) bool { return c.Lossy() })
	mayBeUnneeded := filter(lossy, func(c remedy.Change) bool { return c.Unread && e.specsMayShowNoNeed(c.File) })
	if len(lossy) > 0 && len(mayBeUnneeded) == len(lossy) {
		return true
	}
	for _, change := range changes {
		// A lost entry of actuated_pods_state harms only a container that restarts on a resize. Its spec says whether it does.
		needsResizePolicy := change.File == startup.ActuatedPods
		// A rebuild of allocated_pods_state takes resources from the specs.
		needsResources := change.File == startup.AllocatedPods && change.Rebuilds()
		for _, loser := range change.Loses {
			// A waiting pod lacks only the entries of containers that have not started, and its spec names those containers.
			// That does not help if the change drops entries on purpose, to make room for other pods.
			needsContainers := slices.Contains(change.Waiting, loser.Pod) && !remedy.Frees(&change)
			needsSpec := needsResizePolicy || needsResources || needsContainers
			if needsSpec && lacksSpec(e.pods().Pod(loser.Pod)) {
				return true
			}
		}
	}
	return false
}

// specsMayShowNoNeed reports whether a list of pods could show that no pod needs a file which cannot be decoded.
func (e evidence) specsMayShowNoNeed(file string) bool {
	in := e.startInput()
	if in.Content(file) != nil {
		return false
	}
	isKnownToHaveClaims := in.DRADrivers == startup.DriversHaveClaims || len(in.PodsWithClaims()) > 0
	return file == startup.AllocatedPods || (file == startup.DRAManagerState && !isKnownToHaveClaims)
}

// lacksSpec reports whether a list of pods would tell more about a pod: its spec, or whether it is still on the node.
func lacksSpec(p *inventory.Pod) bool {
	if p == nil || len(p.Containers) > inventory.MaxContainers { // so many containers are not simulated even with a spec
		return false
	}
	existsWithoutSpec := p.Presence == inventory.Exists && p.Spec == nil
	mayBeGone := p.Presence == inventory.PresenceUnknown && !p.IsStatic()
	return existsWithoutSpec || mayBeGone
}

// sparesRunningPods reports whether the kubelet's start is safe for the pods that run now. For example, after a reboot
// the kubelet may reject a pod that has yet to start, but that harms no running pod. The start is safe if no evidence
// is missing, and every problem or doubt is about the admission of pods that have yet to start.
func (e evidence) sparesRunningPods() bool {
	for _, p := range decisiveProblems(e.problems()) {
		isAboutAdmission := isReadmission(p) || p.Cause == podsReturn
		if !isAboutAdmission || slices.ContainsFunc(p.Pods, e.isAdmitted) {
			return false
		}
	}
	// A limit does not count by itself. If an unread input is needed to judge a running pod, that pod has a gap or a doubt.
	hasGap := e.missingEvidence() != nil || e.evictionGap() != nil
	return !hasGap && !e.doubtsRunningPods()
}

// doubtsRunningPods reports whether the admission of a running pod is unknown. A doubt without a UID may be about any pod.
func (e evidence) doubtsRunningPods() bool {
	return slices.ContainsFunc(e.simulateAdmission().Unknown, func(doubt admission.UnknownOutcome) bool {
		return doubt.Pod == "" || !e.pods().Pod(doubt.Pod).IsPending()
	})
}

// startEndangersPods reports whether the kubelet will start, and may then take CPUs, memory or devices from running
// pods, or evict them. Such pods are safe only for as long as the kubelet stays down.
func (e evidence) startEndangersPods() bool {
	if !e.Node.Running.HasRunningPods() || e.stops() || e.sparesRunningPods() {
		return false
	}
	harmsAtStart := func(p problem.Problem) bool { return !waitsForTalos(e.Scenario, p) }
	return slices.ContainsFunc(e.harmfulProblems(), harmsAtStart) || e.admissionGap() != nil || e.evictionGap() != nil
}
