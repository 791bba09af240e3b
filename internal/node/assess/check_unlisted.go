package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// unlistedPodsCheck is for pods whose assignments are missing from a file, or whose file is missing.
type unlistedPodsCheck struct{ baseCheck }

// harmToWaitingPods is what a kubelet does if a file lacks containers that have not started.
var harmToWaitingPods = map[string]string{
	startup.CPUManagerState:    "start waiting containers without their exclusive CPUs",
	startup.MemoryManagerState: "reject pods that are still starting",
}

// describe says what may happen to pods whose assignments a state file lacks, or whose file is missing. The
// harm depends on the file, and on whether the pods have started yet. A loss that was accepted with ckpt fix
// --allow-loss is reported as such.
func (ch unlistedPodsCheck) describe(p problem.Problem) Problem {
	if p.Cause == problem.Accepted {
		return Problem{headline: lossClause(ch.Node, p.File, p.Pods), aboutPods: true, cause: "this was accepted with ckpt fix --allow-loss"}
	}
	d := Problem{headline: "may move pods to other CPUs"}
	assignments := "exclusive CPUs"
	switch p.File {
	case startup.MemoryManagerState:
		d.headline, assignments = "may give memory that is in use to other pods", "guaranteed memory"
	case startup.DRAManagerState:
		d.headline, assignments = "may give claimed devices to other pods", "resource claims"
	case startup.DeviceCheckpoint:
		d.headline, assignments = "may give devices that are in use to other pods", "devices"
	case startup.AllocatedPods:
		d.headline, assignments = "may reject pods if a resize is pending", "allocated resources"
	}
	switch harm := harmToWaitingPods[p.File]; {
	case len(p.Waiting) == 0:
	case len(p.Waiting) == len(p.Pods):
		d.headline = "may " + harm
	default:
		d.headline += " and " + harm
	}
	_, isDirectory := ch.original().Node.Directories[p.File] // the file is missing only once that is moved away
	if ch.Node.Kubelet.Running && p.Code == finding.FileMissing.Code && p.File != startup.DRAManagerState && !isDirectory {
		d.note = "nothing is lost yet: the running kubelet writes the file again when a pod with " + assignments + " starts"
	}
	// The cause names the pods, unless the file is missing and ckpt fix can rebuild it.
	podsHave := podsHave(ch.Node, p.Pods, assignments)
	switch {
	case p.Code == finding.EntryMissing.Code:
		d.cause = podsHave + " that " + p.File + " does not list"
	case isDirectory:
		d.cause = podsHave
	case ch.canRebuild(p):
		d.cause = p.File + " is missing"
	default:
		d.cause = p.File + " is missing, and " + podsHave
	}
	return d
}

// canRebuild reports whether ckpt fix can supply the problem's missing entries: without a loss, or by rebuilding the
// file from what the running containers have.
func (ch unlistedPodsCheck) canRebuild(p problem.Problem) bool {
	c := ch.plannedChange(p)
	return c != nil && (!c.Lossy() || c.Rebuilds())
}

// candidates returns the standard candidates for pods that a state file lacks, with restoring a
// backup if the file is missing and has one. There are two exceptions. A loss that was accepted only gets the advice to
// restart the pods. For a missing file that can be neither restored nor rebuilt, the operator is asked for a copy,
// unless the question is about a planned change or pods have been evicted.
func (ch unlistedPodsCheck) candidates(p problem.Problem) []candidate {
	if p.Cause == problem.Accepted { // so nothing more has to be done
		restart := ch.evict.recreate(p.Pods)
		if p.File == startup.DRAManagerState { // the kubelet prepares claims only for a new sandbox
			restart = []Action{{Kind: RestartPods, Pods: ch.evict.podsOf(p.Pods),
				Text: "stop their sandboxes with crictl stopp, or reboot; deleting them first would leave their devices prepared"}}
		}
		return []candidate{{actions: asAlternatives(restart...), note: "once the kubelet runs, restart these pods: " + inOneLine(restart), endures: true}}
	}
	if p.Code != finding.FileMissing.Code {
		return ch.standardCandidates(p)
	}
	if backup := newestCompleteBackup(ch.Node, p); backup != "" {
		return ch.standardCandidates(p, changing(ch.restoreAction(backup, p.File)))
	}
	if ch.canRebuild(p) || ch.Planned || ch.evicted {
		return ch.standardCandidates(p)
	}
	otherwise := ch.evict.restart(p.Pods)
	if ch.Node.Kubelet.Running {
		drain := []Action{ch.evict.drain()}
		otherwise = append(drain, ch.evict.closingActions(drain)...)
	}
	putBack := Action{Kind: RestoreFile, File: p.File, Text: "put " + p.File + " back, if there is a copy"}
	return []candidate{{actions: append([]Action{putBack}, asAlternatives(otherwise...)...), note: "without a copy: " + inOneLine(otherwise)}}
}

// restoreAction returns the command that copies a backup over a state file. For a copy of a single node, its text begins
// with "on the node".
func (ch unlistedPodsCheck) restoreAction(backup, file string) Action {
	command := "sudo cp -p " + ch.command.statePath(backup) + " " + ch.command.statePath(file)
	a := commandAction(RestoreFile, command, func(n *node.Snapshot) { n.Files[file] = n.Backups[backup] })
	a.File = file
	if ch.Copied && !ch.Several {
		a.Text = onNode + a.Text
	}
	return a
}

// adviceWithoutBackup returns the instruction for the pods of a missing file of which there is no copy. If the kubelet
// still runs, it can drain the node; otherwise the pods have to be restarted afterwards.
func adviceWithoutBackup(n *node.Snapshot) string {
	if n.Kubelet.Running {
		return "drain the node before the kubelet is restarted, and uncordon it afterwards"
	}
	return "start the kubelet, and then restart these pods"
}

// newestCompleteBackup returns the name of the newest backup of a missing file that lists all of the problem's pods; ""
// if there is none. Backup names sort by time.
func newestCompleteBackup(n *node.Snapshot, p problem.Problem) (newest string) {
	for name, blob := range n.Backups {
		old := startup.Input{Files: startup.Files{p.File: blob}}
		held, _ := old.Holders(p.File)
		lacks := func(pod startup.Holder) bool { return !problem.HasPod(held, pod.Pod) }
		if strings.HasPrefix(name, p.File+".") && !slices.ContainsFunc(p.Pods, lacks) {
			newest = max(newest, name)
		}
	}
	return newest
}
