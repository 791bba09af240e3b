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

// evidence returns the helper that works out what ckpt could not find out about the checker's scenario.
func (ch checker) evidence() evidence { return evidence{ch} }

// gap returns what ckpt could not find out about the node, if that makes the outcome unknown or may hide more problems.
// Otherwise it returns nil. Doubts about admission, eviction and disabled features count only if nothing else is
// missing, and no state file is known to lack assignments.
func (e evidence) gap() *gap.Gap {
	if g := cmp.Or(e.missingEvidence(), e.reservedCgroupGap()); g != nil {
		return g
	}
	if slices.ContainsFunc(e.problems(), startsWithoutAssignments) {
		return nil
	}
	return cmp.Or(e.admissionGap(), e.evictionGap(), disabledFeatureGap(e.Node, e.problems()))
}

// missingEvidence returns the gap in the evidence that keeps the answer from being good, or nil. Doubts about the
// admission of pods are left to admissionGap. If the question is about one file, gaps that cannot affect that file are
// ignored.
func (e evidence) missingEvidence() *gap.Gap {
	// Only these two files depend on the machine and on what containers have.
	aboutPinning := e.asksAboutFile(startup.CPUManagerState) || e.asksAboutFile(startup.MemoryManagerState)
	switch g := e.Start.Gap; {
	case g != nil && (aboutPinning || !isMachineGap(g)):
		return g
	case g == nil && e.Start.Undecided != "":
		return &gap.Gap{Part: gap.Model, Err: errors.New(e.Start.Undecided)}
	case e.File != "" && !e.Start.Checked(e.File): // the kubelet stops before it gets to the file
		return &gap.Gap{Part: gap.Model, Err: errors.New("the kubelet's configuration has to be corrected first"), Next: e.command.verify()}
	case e.Node.SOS && len(e.Node.Files) == 0:
		return &gap.Gap{Part: gap.StateFile, Err: errors.New("this sos report has no state files"), Next: e.command.verifyOnNode()}
	case e.Node.Running.Idle(): // the remaining gaps are about running pods
		return nil
	case !aboutPinning:
		return e.possibleDeletionGap()
	}
	if e.File != "" {
		return cmp.Or(e.missingPodEvidence(), e.possibleDeletionGap())
	}
	return cmp.Or(e.missingPodEvidence(), e.possibleDeletionGap(), e.deviceFileGap())
}

func isMachineGap(g *gap.Gap) bool {
	return g.Part == gap.Machine || g.Part == gap.Memory || g.Part == gap.Cores
}

// missingPodEvidence returns a gap if pods may have CPUs or memory that ckpt cannot see, and otherwise nil. That is so
// if their state is in another directory. If a policy is or may have been static, it is also so if the pods cannot be
// listed; and if it is static now, also if all state files are missing.
func (e evidence) missingPodEvidence() *gap.Gap {
	n := e.Node
	if n.StrayPods {
		return &gap.Gap{Part: gap.Pods, Err: errors.New("the running pods have their state in a directory other than " + n.Dir)}
	}
	if !e.hasStaticPolicy() {
		mayHaveBeenStatic := e.isPolicyUnrecorded(startup.CPUManagerState) || e.isPolicyUnrecorded(startup.MemoryManagerState)
		if mayHaveBeenStatic {
			return n.Gaps.Find(gap.Pods)
		}
		return nil
	}
	if len(n.Files) == 0 && n.HadPods && !n.Running.HasRunningPods() {
		return &gap.Gap{Part: gap.Pods, Err: errors.New("all state files are missing, but pods have run here"),
			Next: "put the files back, if there is a copy; otherwise " + adviceWithoutBackup(e.Node)}
	}
	return n.Gaps.Find(gap.Pods)
}

// possibleDeletionGap returns a gap if a script may delete a file in which pods have entries.
func (e evidence) possibleDeletionGap() *gap.Gap {
	isInUse := func(file string) bool {
		held, _ := e.Node.Holders(file)
		return len(held) > 0 && e.asksAboutFile(file)
	}
	for _, d := range e.Node.Deleted {
		switch {
		case d.When != node.Maybe:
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

// deviceFileGap returns a gap if the device manager's file is missing, and it is unknown whether pods have devices;
// otherwise nil. The pods' requests alone do not tell, since an extended resource need not be a device.
func (e evidence) deviceFileGap() *gap.Gap {
	const file = startup.DeviceCheckpoint
	q := e.startInput()
	_, discarded := q.Discarded[file]
	if !q.IsMissing(file) || discarded || q.Only != "" || q.PluginSockets == startup.SocketsNone || !q.Running.HasRunningPods() {
		return nil
	}
	switch pods, unknown := q.PodsRequestingDevices(); {
	case q.PluginSockets == startup.SocketsUnknown && len(pods) > 0:
		return &gap.Gap{Part: gap.Pods, Next: e.command.verifyOnNode(),
			Err: errors.New("there is no " + file + ", and " + podsHave(e.Node, pods, "extended resources") + ", which may be devices")}
	case q.PluginSockets == startup.SocketsFound && len(pods) == 0 && len(unknown) > 0:
		return &gap.Gap{Part: gap.Pods, Next: "put " + file + " back, if there is a copy; otherwise " + adviceWithoutBackup(e.Node),
			Err: errors.New("the node has a device plugin, but no " + file + ", so devices in use may be given to other pods")}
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
// from a pod whose spec is missing, and the cgroups show which pods exist.
func (e evidence) specsMaySettle() bool {
	for _, unknown := range e.simulateAdmission().Unknown {
		needsOwnSpec := unknown.Pod != "" && lacksSpec(e.pods().Pod(unknown.Pod))
		needsAnySpec := unknown.OfRequests && slices.ContainsFunc(e.pods().Pods, lacksSpec)
		if !needsOwnSpec && !needsAnySpec {
			return false
		}
	}
	return e.Node.Running.ListsAllPods()
}

// mayGetSpecs reports whether it makes sense to ask the user for a list of pods (--pods), which has the pods' specs.
// That is so if no list was given yet, and the cgroups show all pods, so that a list can be matched with them.
func (e evidence) mayGetSpecs() bool {
	return !hasPodList(e.Node) && !e.Node.Specs.NamesOnly && e.Node.Running.ListsAllPods()
}

// specsMayAvoid reports whether giving --pods could spare a pod its loss by one of these changes.
func (e evidence) specsMayAvoid(changes []remedy.Change) bool {
	return e.mayGetSpecs() && slices.ContainsFunc(changes, func(c remedy.Change) bool {
		// A spec has the resources that the files of allocated and actuated pods record, and names containers that do
		// not run.
		needsResources := c.File == startup.ActuatedPods || (c.File == startup.AllocatedPods && c.Rebuilds())
		return slices.ContainsFunc(c.Loses, func(h startup.Holder) bool {
			needsContainers := slices.Contains(c.Waiting, h.Pod) && !remedy.Frees(&c)
			return (needsResources || needsContainers) && lacksSpec(e.pods().Pod(h.Pod))
		})
	})
}

// lacksSpec reports whether a list of pods would tell more about a pod: its spec, or whether it is still on the node.
func lacksSpec(p *inventory.Pod) bool {
	if p == nil || len(p.Containers) > inventory.MaxContainers {
		return false
	}
	return (p.Presence == inventory.Exists && p.Spec == nil) || (p.Presence == inventory.PresenceUnknown && !p.IsStatic())
}

// sparesRunningPods reports whether running pods are safe: no evidence is missing, and every problem or doubt is about
// the admission of pods that have yet to start.
func (e evidence) sparesRunningPods() bool {
	// A doubt without a UID may be about any pod, so it counts as one about a running pod.
	runs := func(uid string) bool { return uid == "" || !e.pods().Pod(uid).AwaitsStart }
	for _, p := range decisiveProblems(e.problems()) {
		if !isReadmission(p) || slices.ContainsFunc(p.Pods, func(h startup.Holder) bool { return runs(h.Pod) }) {
			return false
		}
	}
	doubts := e.simulateAdmission().Unknown
	hasGap := e.missingEvidence() != nil || e.evictionGap() != nil
	return !hasGap && !slices.ContainsFunc(doubts, func(u admission.UnknownOutcome) bool { return runs(u.Pod) })
}

// startEndangersPods reports whether the kubelet will start, and may then take CPUs, memory or devices from running
// pods, or evict them. Such pods are safe only for as long as the kubelet stays down.
func (e evidence) startEndangersPods() bool {
	if !e.Node.Running.HasRunningPods() || e.stops() || e.sparesRunningPods() {
		return false
	}
	return len(e.harmfulProblems()) > 0 || e.admissionGap() != nil || e.evictionGap() != nil
}
