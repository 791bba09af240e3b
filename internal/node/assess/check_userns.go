package assess

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// userNamespaceCheck is for a kubelet that exits because of the record of a pod's user namespace.
type userNamespaceCheck struct{ baseCheck }

// readsUserNamespaces reports whether the question is about the whole node, and its kubelet is known to read the records.
func (ch checker) readsUserNamespaces() bool {
	const gate = config.GateUserNamespaces
	isAlwaysOn := config.GateOn(ch.Start.Release, gate, map[string]bool{gate: false}) // a locked gate ignores this value
	return ch.Node.Only == "" && (isAlwaysOn || (ch.knowsSettings() && ch.settings().GateOn(gate)))
}

// knowsIDsPerPod reports whether the settings are known, and the kubelet accepts their idsPerPod.
func (ch checker) knowsIDsPerPod() bool {
	return ch.knowsSettings() && !slices.ContainsFunc(ch.startProblems(), func(p problem.Problem) bool { return p.Field == config.IDsPerPodField })
}

// find returns one problem for all damaged records, and one for all records with a wrong length.
func (ch userNamespaceCheck) find() (found []problem.Problem) {
	n := ch.Node
	if len(n.UserNamespaces.Lengths) == 0 || !ch.readsUserNamespaces() {
		return nil
	}
	expected, _ := ch.settings().IDsPerPod()
	knowsExpected := ch.knowsIDsPerPod()
	var damaged, wrong []startup.Holder
	var lengths []string
	for uid, length := range sorted.All(n.UserNamespaces.Lengths) {
		switch {
		case length == node.DamagedRecord:
			damaged = append(damaged, startup.Holder{Pod: uid})
		case int64(length) != expected && knowsExpected:
			wrong = append(wrong, startup.Holder{Pod: uid})
			lengths = addOnce(lengths, fmt.Sprint(length))
		}
	}
	if damaged != nil {
		found = append(found, problem.Problem{Stops: true, Pods: damaged, Finding: finding.UserNamespaceDamaged.At("", namedPods(n, damaged))})
	}
	if wrong != nil {
		p := problem.Problem{Stops: true, Pods: wrong, Field: config.IDsPerPodField, Was: words.And(lengths...), Is: fmt.Sprint(expected)}
		p.Finding = finding.UserNamespaceLength.At(p.Field, p.Is, namedPods(n, wrong), p.Was)
		found = append(found, p)
	}
	return found
}

func (ch userNamespaceCheck) describe(p problem.Problem) (d Problem) {
	haveIDs := podsHave(ch.Node, p.Pods, p.Was+" user IDs")
	switch _, isFixed := ch.settings().IDsPerPod(); {
	case isOneOf(p, finding.UserNamespaceDamaged):
		d.headline = podsHave(ch.Node, p.Pods, "a damaged user namespace record")
	case isFixed:
		d.headline, d.cause = haveIDs, "this release always expects "+p.Is+", whatever "+p.Field+" says"
	default:
		d.headline = p.Field + " is " + p.Is + ", but " + haveIDs
	}
	d.details = ch.allNames(p.Pods)
	return d
}

// allNames returns a row that names the pods, if there are too many for a headline.
func (ch checker) allNames(pods []startup.Holder) []string {
	if len(pods) <= maxNamedPods {
		return nil
	}
	return []string{"this affects " + namedPods(ch.Node, pods)}
}

// candidates never proposes to delete an intact record, because another pod could then get the same IDs.
func (ch userNamespaceCheck) candidates(p problem.Problem) (all []candidate) {
	if isOneOf(p, finding.UserNamespaceDamaged) {
		return []candidate{ch.deletingRecords(p.Pods)}
	}
	if _, isFixed := ch.settings().IDsPerPod(); !isFixed && !ch.asksAbout("userNamespaces") {
		recorded := fmt.Sprint(ch.Node.UserNamespaces.Lengths[p.Pods[0].Pod])
		all = append(all, ch.command.undoing(p.Field+"="+p.Is, ch.edit.set(p.Field, recorded)))
	}
	return append(all, ch.drainingOrGoingBack(p.Pods, "the release and settings")...)
}

// drainingOrGoingBack returns the candidates for pods whose intact records the kubelet refuses. changed names what may have changed.
func (ch checker) drainingOrGoingBack(pods []startup.Holder, changed string) (all []candidate) {
	if mayDrain := ch.Planned || ch.Node.Kubelet.Running; mayDrain {
		all = ch.evict.candidates(pods)
	}
	goBack := "go back to " + changed + " with which the kubelet last ran. If you change them again later, drain the node first"
	return append(all, givingUp(Action{Kind: Manual, Text: goBack}))
}

// deletingRecords returns the candidate that deletes the records of some pods, and recreates those that may still use their IDs.
func (ch userNamespaceCheck) deletingRecords(pods []startup.Holder) candidate {
	command := "sudo rm"
	for _, h := range pods {
		command += " " + ch.command.statePath(node.UserNamespaceRecord(h.Pod))
	}
	remove := commandAction(DeleteFile, command, func(n *node.Snapshot) {
		forgetUserNamespaces(n, func(uid string) bool { return problem.HasPod(pods, uid) })
	})
	remove.Text = ch.whereToStep(atFiles) + command
	remove.when = editing // ckpt fix needs a kubelet that can start
	inUse := filter(pods, func(h startup.Holder) bool { return ch.mayRun(h) && !ch.evict.podBeforeActions(h.Pod).AwaitsStart })
	if len(inUse) > 0 {
		remove.note = "a pod that runs without its record has to be recreated, because another pod could get the same IDs"
	}
	actions := append([]Action{remove}, ch.evict.recreateEach(inUse)...)
	// A running kubelet still knows the IDs, and forgets them when it restarts. So the pods are recreated first.
	if ch.Node.Kubelet.Running {
		for i := range actions {
			actions[i].when = recovering
		}
	}
	return changing(actions...)
}

// userNamespaceGap returns a gap if the kubelet may read a record that ckpt could not read.
func (e evidence) userNamespaceGap() *gap.Gap {
	unread := e.Node.UserNamespaces.Unread
	if unread == "" || e.File != "" || !e.readsUserNamespaces() {
		return nil
	}
	return &gap.Gap{Part: gap.StateFile, Path: unread, Err: fmt.Errorf("ckpt cannot read %s", unread),
		Next: "check on the node that root can read that path, because the kubelet reads the user namespace record of each pod"}
}
