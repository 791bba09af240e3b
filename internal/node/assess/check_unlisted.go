package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// unlistedPodsCheck is for pods whose assignments are missing from a file, or whose file is missing.
type unlistedPodsCheck struct{ baseCheck }

// harmToWaitingPods is what a kubelet does if a file lacks containers that have not started.
var harmToWaitingPods = map[string]string{
	startup.CPUManagerState:    "start waiting containers without their exclusive CPUs",
	startup.MemoryManagerState: "reject pods that are still starting",
}

func (ch unlistedPodsCheck) describe(p problem.Problem) Problem {
	if p.Cause == problem.Accepted {
		return Problem{headline: ch.lossClause(p.File, p.Pods), aboutPods: true,
			cause: "this risk is accepted as part of a repair with ckpt fix --allow-loss"}
	}
	harm, assignments := harmOfMissingEntries(p.File)
	d := Problem{headline: unlistedPodsHeadline(p, harm)}
	// p may come from a simulation in which a directory was moved out of the file's place. Such a file is not missing yet.
	_, isDirectory := ch.original().Node.Directories[p.File]
	isMissingNow := p.Code == finding.FileMissing.Code && !isDirectory
	canPromiseRewrite := ch.Node.Kubelet.Running && p.File != startup.DRAManagerState
	if p.File == startup.DeviceCheckpoint && ch.canRewriteDeviceFile() { // the steps have a quicker way
		canPromiseRewrite = false
	}
	if isMissingNow && canPromiseRewrite {
		d.note.text = "nothing is lost yet: the running kubelet writes the file again when a pod with " + assignments + " starts"
	}
	whatPodsHave := podsHave(ch.Node, p.Pods, assignments)
	switch {
	case p.File == startup.DeviceCheckpoint && !isDirectory:
		d.cause = ch.causeOfLostDevices(p)
	case p.Code == finding.EntryMissing.Code:
		d.cause = whatPodsHave + " that " + p.File + " does not list"
		d.note.text = ch.noteOnRejections(p)
	case isDirectory:
		d.cause = whatPodsHave + " that a new " + p.File + " would not list"
	case ch.canRebuild(p): // ckpt fix can supply the entries, so the pods need not be named
		d.cause, d.omitsPods = p.File+" is missing", len(p.Pods) > 0
	default:
		d.cause = p.File + " is missing, and " + whatPodsHave
	}
	return d
}

// causeOfLostDevices says what is known of the pods that the device file does not list. The node does not show whether they
// got their devices before the file was lost, or started without any afterwards.
func (ch unlistedPodsCheck) causeOfLostDevices(p problem.Problem) string {
	pods, count := podsPhrase(ch.Node, p.Pods), len(p.Pods)
	request := pods + words.Plural(count, " requests", " request")
	switch {
	case ch.knowsDeviceUsers(p):
		return request + " devices that " + p.File + " does not list. " + words.Plural(count,
			"If the pod started while the file was lost, it may be running without its devices",
			"If the pods started while the file was lost, they may be running without their devices")
	case p.Code == finding.FileMissing.Code:
		return p.File + " is missing, and " + request + " extended resources, which may be devices"
	}
	return p.File + " lists no devices, and " + request + " extended resources, which may be devices"
}

// noteOnRejections names the pods that are certain to be rejected, if the problem p keeps them from being a problem of their own.
func (ch unlistedPodsCheck) noteOnRejections(p problem.Problem) string {
	var rejections []string
	for _, loss := range ch.readmissionLosses() {
		if makesRedundant(p, loss) && isOneOf(loss, finding.PodRejected) && !loss.Uncertain {
			rejections = append(rejections, rejectionMessages(ch.Node, loss)...)
		}
	}
	if rejections == nil {
		return ""
	}
	return "without a repair, " + strings.Join(rejections, "; ")
}

// unlistedPodsHeadline says what the kubelet may do to the problem's pods. Pods that have not started yet are harmed in
// another way than running pods, so the headline names either harm, or both.
func unlistedPodsHeadline(p problem.Problem, harmToRunningPods string) string {
	switch {
	case len(p.Waiting) == 0:
		return "may " + harmToRunningPods
	case len(p.Waiting) == len(p.Pods):
		return "may " + harmToWaitingPods[p.File]
	}
	return "may " + harmToRunningPods + " and " + harmToWaitingPods[p.File]
}

// harmOfMissingEntries returns two phrases about a state file that lacks the entries of running pods. harm is what the
// kubelet may do as a result, and assignments names what the file records.
func harmOfMissingEntries(file string) (harm, assignments string) {
	switch file {
	case startup.MemoryManagerState:
		return "give memory that is in use to other pods", "guaranteed memory"
	case startup.DRAManagerState:
		return "give claimed devices to other pods", "resource claims"
	case startup.DeviceCheckpoint:
		return "give devices that are in use to other pods", "devices"
	case startup.AllocatedPods:
		return "reject pods if a resize is pending", "allocated resources"
	}
	return "move pods to other CPUs", "exclusive CPUs"
}

// canRebuild reports whether ckpt fix can supply the problem's missing entries: without a loss, or by rebuilding the
// file from what the running containers have.
func (ch unlistedPodsCheck) canRebuild(p problem.Problem) bool {
	c := ch.repairOf(p)
	return c != nil && (!c.Lossy() || c.Rebuilds())
}

// candidates returns the possible solutions for pods whose entries, or whose whole state file, are missing. They are
// normally the standard candidates. For a missing file, they include restoring a backup if there is one. If the file
// has no backup and cannot be rebuilt, the operator is asked to put a copy back.
func (ch unlistedPodsCheck) candidates(p problem.Problem) []candidate {
	if p.Cause == problem.Accepted {
		return []candidate{ch.restartAfterAcceptedLoss(p)}
	}
	cannotBeRebuilt := p.File == startup.DRAManagerState || (p.File == startup.DeviceCheckpoint && ch.knowsDeviceUsers(p))
	if p.Code == finding.EntryMissing.Code && cannotBeRebuilt {
		return []candidate{ch.recoverEntries(p)}
	}
	if p.Code != finding.FileMissing.Code {
		return ch.standardCandidates(p)
	}
	if backup := newestCompleteBackup(ch.Node, p); backup != "" {
		return ch.standardCandidates(p, changing(ch.restoreAction(backup, p.File)))
	}
	// No copy is asked for before a planned change, or once some pods are evicted, because the affected pods can then
	// be evicted instead.
	if ch.canRebuild(p) || ch.Planned || ch.evicted {
		return ch.standardCandidates(p)
	}
	return []candidate{ch.askForCopy(p)}
}

// restartAfterAcceptedLoss returns the candidate for a loss that the user has accepted. Nothing more has to be done, so
// it only suggests restarting the pods, in a note and as optional actions.
func (ch unlistedPodsCheck) restartAfterAcceptedLoss(p problem.Problem) candidate {
	restart := ch.cleanUpAfter(p)
	if restart == nil {
		return candidate{note: note{text: "the accepted loss needs no clean-up once the kubelet runs"}, letsLossHappen: true}
	}
	return candidate{actions: asAlternatives(restart...), note: note{"once the kubelet runs", restart}, letsLossHappen: true}
}

// recoverEntries returns the candidate for claims or devices that the kubelet has already forgotten. A restart does not
// bring them back. A drain would end other pods too, and would leave the devices of claims prepared.
func (ch unlistedPodsCheck) recoverEntries(p problem.Problem) candidate {
	if !ch.Node.Kubelet.Running {
		return candidate{actions: ch.startDespite(p), letsLossHappen: true}
	}
	actions := ch.cleanUpAfter(p)
	for i := range actions {
		actions[i].when = recovering // a restart for another problem may be put off, but these steps must not be
	}
	return candidate{actions: actions, letsLossHappen: true}
}

// askForCopy returns the candidate for a missing file that ckpt can neither restore nor rebuild: the operator puts a
// copy back. If the kubelet still runs, the alternative without a copy is a check with the list of pods, or a drain.
// Otherwise it is a restart of the pods.
func (ch unlistedPodsCheck) askForCopy(p problem.Problem) candidate {
	putBack := Action{Kind: RestoreFile, File: p.File, Text: putBackText(p.File)}
	ifNoCopy := "if there is no such copy of " + p.File + ", "
	withoutCopy := ch.startDespite(p)
	when := "do this instead"
	if ch.stops() {
		when = "skip that step, and do this after the others"
	}
	switch {
	case ch.Node.Kubelet.Running && p.File == startup.AllocatedPods && ch.mayAskForPodListFirst():
		// The loss of this file matters only if a resize is pending. That is rare, and the list shows it.
		again := ch.command.verifyAt(atFiles)
		again.freshPodList, again.precedesSteps = true, true
		ask := again.step()
		return changing(append([]Action{putBack}, asAlternatives(ask)...)...).
			noting(ifNoCopy + "check again with the list of pods, and follow the new advice: " + ask.Text)
	case ch.Node.Kubelet.Running && ch.evict.drainMayHelp(p.Pods):
		drain := []Action{ch.evict.drain()}
		withoutCopy = startGuard{commands: ch.command}.guarded(append(drain, ch.evict.closingActions(drain)...))
	}
	actions := append([]Action{putBack}, asAlternatives(withoutCopy...)...)
	return candidate{actions: actions, note: note{ifNoCopy + when, withoutCopy}}
}

// putBackText returns the instruction to restore state files. An older copy would be valid, but would lack running pods.
func putBackText(files string) string {
	return "put " + files + " back, if there is a copy that was made after the newest pod on the node started"
}

func (ch unlistedPodsCheck) restoreAction(backup, file string) Action {
	command := ch.command.copyCommand("cp -p", backup, file)
	a := commandAction(RestoreFile, command, func(n *node.Snapshot) { n.Files[file] = n.Backups[backup] })
	a.File, a.Text = file, ch.whereToStep(atFiles)+command
	return a
}

// adviceWithoutBackup returns the instruction for the pods of a missing file of which there is no copy. If the kubelet
// still runs, it can drain the node; otherwise the pods have to be restarted afterwards.
func (ch checker) adviceWithoutBackup() string {
	if ch.Node.Kubelet.Running && !ch.evict.looksDrained() {
		return "drain the node before the kubelet is restarted, and uncordon it afterwards"
	}
	return "wait for the kubelet's next start, and then " + mayNotReturn.instruction("recreate the pods that had guaranteed memory or devices, and any that are rejected")
}

// newestCompleteBackup looks for intact backups of the missing file p.File that list all of the problem's pods. It returns
// the name of the newest, or "" if there is none. The names of backups sort by time.
func newestCompleteBackup(n *node.Snapshot, p problem.Problem) (newest string) {
	for name, blob := range n.Backups {
		old := startup.Input{Files: startup.Files{p.File: blob}}
		held, _ := old.Holders(p.File)
		lacks := func(pod startup.Holder) bool { return !problem.HasPod(held, pod.Pod) }
		isIntact := old.IntactContent(p.File) != nil // most backups are of the damaged files that ckpt fix has replaced
		if strings.HasPrefix(name, p.File+".") && isIntact && !slices.ContainsFunc(p.Pods, lacks) {
			newest = max(newest, name)
		}
	}
	return newest
}
