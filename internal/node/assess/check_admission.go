package assess

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// readmissionCheck is for running pods that a starting kubelet rejects or moves.
type readmissionCheck struct{ baseCheck }

// admissionFields maps the cause of a rejection to the configuration field that brings it about, if there is one.
var admissionFields = map[admission.Cause]string{
	admission.WholeCores:  "cpuManagerPolicyOptions." + admission.OptionWholeCores,
	admission.Misaligned:  "topologyManagerPolicy",
	admission.PodLevelOff: "featureGates." + startup.GatePodLevel,
}

// Values of a problem's Cause that this check uses besides those of [admission.Cause].
const (
	podLevelMoved       = ""                      // a pod is admitted, but its pod-level resources are assigned anew
	unpinned            = "unpinned"              // a container starts without its exclusive CPUs or memory
	replacedAndMoved    = "replaced-and-moved"    // a static pod restarts with a new UID, and gets other assignments
	replacedAndRejected = "replaced-and-rejected" // a static pod restarts with a new UID, and is rejected
	lockedOut           = "locked-out"            // a static pod that has not started yet is rejected
)

// find returns the problems of the pods that a starting kubelet rejects, moves or leaves unpinned when it admits them.
// Pods share a problem if their losses have the same cause, and are equally certain.
func (ch readmissionCheck) find() (all []problem.Problem) {
	rowByCode := map[string]finding.Row{}
	for _, loss := range ch.simulateAdmission().Losses {
		p, row := ch.problemOfLoss(loss)
		p.Code, p.Path = row.Code, cmp.Or(p.File, p.Field)
		rowByCode[row.Code] = row
		isAlike := func(other problem.Problem) bool { return other.Cause == p.Cause && other.Uncertain == p.Uncertain }
		if earlier := findFirst(all, isAlike); earlier != nil {
			earlier.Pods = append(earlier.Pods, p.Pods...)
		} else {
			all = append(all, p)
		}
	}
	// The message of a finding names all its pods, so it can be written only now.
	for i, p := range all {
		all[i].Finding = rowByCode[p.Code].At(p.Path, strings.Join(rejectionMessages(ch.Node, p), "; "))
	}
	return all
}

// problemOfLoss classifies what happens to one pod at admission. It returns a problem with only that pod, and the kind
// of finding that reports it. The caller fills in the problem's Code, Path and Finding.
func (ch readmissionCheck) problemOfLoss(loss admission.Loss) (p problem.Problem, row finding.Row) {
	pod, rejection := startup.Holder{Pod: loss.Pod}, loss.Rejection
	known := ch.pods().Pod(loss.Pod)
	switch {
	case loss.Replaced && rejection == nil:
		row, p.Cause = finding.StaticPodReplaced, replacedAndMoved
	case loss.Replaced:
		row, p.Cause = finding.StaticPodReplaced, replacedAndRejected
		pod.Why = rejection.String()
	case loss.Unpinned:
		row, p.Cause = finding.PodUnpinned, unpinned
	case rejection == nil:
		row, p.Cause, p.File = finding.PodLevelMoved, podLevelMoved, startup.CPUManagerState
	// The usual advice for a rejected pod is to recreate it. A static pod that has not started yet would only be rejected
	// again, unless its device plugin was late, so it gets a cause with advice of its own.
	case known.IsStatic() && known.AwaitsStart && !rejection.NeedsLatePlugin():
		row, p.Cause = finding.PodRejected, lockedOut
		pod.Why = rejection.String()
	default:
		row, p.Cause = finding.PodRejected, problem.Cause(rejection.Cause)
		p.Field = admissionFields[rejection.Cause]
		pod.Why = rejection.String()
		if rejection.Cause == admission.InitMemory {
			row, p.File = finding.InitMemory, startup.MemoryManagerState
		}
	}
	p.Pods, p.Uncertain = []startup.Holder{pod}, !loss.Certain
	return p, row
}

// rejectionMessages says what happens to the pods of a problem of admission: they are rejected, moved or left unpinned.
// Pods with the same reason for their rejection share a sentence.
func rejectionMessages(n *node.Snapshot, p problem.Problem) (lines []string) {
	byRejection := map[string][]startup.Holder{} // the key is "" for pods that are admitted
	for _, pod := range p.Pods {
		byRejection[pod.Why] = append(byRejection[pod.Why], pod)
	}
	for rejection, pods := range byRejection {
		outcome := " be rejected with " + rejection
		switch {
		case p.Cause == unpinned:
			outcome = " start a container without its exclusive CPUs or memory"
		case p.Cause == replacedAndMoved:
			outcome = " be restarted with other CPUs, memory or devices"
		case rejection == "": // the only other harm to an admitted pod is podLevelMoved
			outcome = " get other CPUs or memory"
		}
		lines = append(lines, namedPods(n, pods)+" "+willOrMay(p)+outcome)
	}
	slices.Sort(lines)
	return lines
}

const (
	emptyStatusCause = "up to 1.34, the kubelet reads requests from the pod's status; " +
		"they are missing there if a container has not started, or if kubelet 1.32 wrote the status"
	replacedCause = "after a change of release or an edit of its manifest, a static pod needs new CPUs, memory or devices " +
		"before its old ones are freed"
)

// describe says which running pods a restarted kubelet stops, moves or leaves unpinned, and explains the
// causes that lie in the kubelet itself. The details name each pod with its reason. p.Cause is either an
// [admission.Cause] of a rejection, or one of the further causes that this file declares.
func (ch readmissionCheck) describe(p problem.Problem) Problem {
	details := rejectionMessages(ch.Node, p)
	switch p.Cause {
	case podLevelMoved:
		return ch.describePodLevelMove(p, details)
	case unpinned:
		headline := willOrMay(p) + " leave " + podsPhrase(ch.Node, p.Pods) + " unpinned"
		return Problem{headline: headline, cause: emptyStatusCause, details: details}
	case replacedAndMoved:
		headline := willOrMay(p) + " restart " + podsPhrase(ch.Node, p.Pods) + " with new assignments"
		return Problem{headline: headline, cause: replacedCause, details: details}
	}
	return Problem{headline: ch.rejectionHeadline(p), cause: ch.rejectionCause(p), details: details}
}

// describePodLevelMove is for pods that are admitted, but whose pod-level resources are assigned anew. The details are
// shown only if there are too many pods for the headline to name them.
func (ch readmissionCheck) describePodLevelMove(p problem.Problem, details []string) Problem {
	d := Problem{headline: willOrMay(p) + " move " + podsPhrase(ch.Node, p.Pods) + " to other CPUs"}
	// The first of the problem's pods decides the wording for all of them.
	if hasPodLevelCPUs := ch.Start.CPU != nil && ch.Start.CPU.PodEntries[p.Pods[0].Pod] != ""; hasPodLevelCPUs {
		d.cause = "the kubelet assigns pod-level CPUs again at each start, a bug that 1.38 fixes"
	} else {
		d.headline += " or NUMA nodes"
		d.cause = "the kubelet makes new assignments for pods with pod-level resources"
	}
	if len(p.Pods) > maxNamedPods {
		d.details = details
	}
	return d
}

// rejectionCause explains a rejection that is due to the kubelet's own behaviour. It returns "" for any other rejection.
func (ch readmissionCheck) rejectionCause(p problem.Problem) string {
	switch admission.Cause(p.Cause) {
	case admission.EmptyStatus:
		return emptyStatusCause
	case replacedAndRejected:
		return replacedCause
	case admission.InitMemory:
		return "a completed init container has no entry in " + p.File + ", so the starting kubelet assigns it memory again"
	case admission.WholeCores:
		// The release is to blame only if the pod has its CPUs already, because later releases exempt such a pod from
		// full-pcpus-only. The first of the problem's pods stands for all of them.
		hasCPUs := ch.Start.CPU != nil && ch.Start.CPU.Entries[p.Pods[0].Pod] != nil
		ignoresAssignedCPUs := !admission.KeepsPartialCores(ch.Start.Release)
		if hasCPUs && ignoresAssignedCPUs {
			return "kubelets up to 1.36 check each running pod again at every start, as if it were a new pod"
		}
	}
	return ""
}

// rejectionHeadline returns a headline such as "will stop 5 pods". It covers all rejections that are as certain as the
// problem p, whatever their cause, so that the answer's first line needs only one clause for them. The verb is "reject"
// if none of the pods has started yet.
func (ch readmissionCheck) rejectionHeadline(p problem.Problem) string {
	isCertain := !p.Uncertain
	var rejected []startup.Holder
	for _, loss := range ch.simulateAdmission().Losses {
		if loss.Rejection != nil && loss.Certain == isCertain {
			rejected = append(rejected, startup.Holder{Pod: loss.Pod})
		}
	}
	verb := " reject "
	if slices.ContainsFunc(rejected, ch.hasStarted) {
		verb = " stop "
	}
	return willOrMay(p) + verb + podsPhrase(ch.Node, rejected)
}

// candidates returns the possible solutions for pods that a restarted kubelet rejects or moves, the preferred one first.
// They depend on the cause. The standard candidates apply if ckpt fix solves the problem, or if the cause has no
// solution of its own.
func (ch readmissionCheck) candidates(p problem.Problem) []candidate {
	if ch.repairOf(p) != nil {
		return ch.standardCandidates(p)
	}
	switch admission.Cause(p.Cause) {
	case replacedAndMoved, replacedAndRejected: // static pods can be stopped beforehand, even while no kubelet runs
		return append([]candidate{changing(ch.evict.stop(p.Pods)...)}, ch.lossCandidates(p)...)
	case lockedOut: // these static pods would be rejected again if they were recreated
		text := "lower the requests in the manifests of " + namedPods(ch.Node, p.Pods) + ", or make room on the node"
		return []candidate{changing(ch.edit.choosing(Action{Kind: Manual, Text: text, Pods: ch.evict.podsOf(p.Pods)}, roomFields...))}
	case admission.Overcommitted:
		return ch.candidatesForFullNode(p)
	case admission.WholeCores:
		return ch.candidatesForStrictSetting(p, ch.edit.remove(p.Field))
	case admission.Misaligned:
		return ch.candidatesForStrictSetting(p, ch.relaxTopologyPolicy(p))
	case admission.PodLevelOff:
		return ch.candidatesForStrictSetting(p, ch.edit.set(p.Field, "true"))
	case admission.EmptyStatus: // a working kubelet fills in the status when it starts the containers
		hasApp := func(h startup.Holder) bool { return !ch.pods().Pod(h.Pod).RunsNoApp() }
		if ch.Node.Kubelet.Running && !slices.ContainsFunc(p.Pods, hasApp) {
			text := "before the kubelet is restarted, " + waitForAppContainers(ch.Node, p.Pods)
			return []candidate{changing(Action{Kind: Manual, Text: text, when: draining})}
		}
	}
	if admission.Cause(p.Cause) == admission.PluginLate || !slices.ContainsFunc(p.Pods, ch.hasStarted) {
		return []candidate{ch.takeTheRisk(p)}
	}
	return ch.standardCandidates(p)
}

// relaxTopologyPolicy returns the edit with which the kubelet admits pods whose resources are not aligned. The edit names
// its cost, and the steps end with setting the policy back.
func (ch readmissionCheck) relaxTopologyPolicy(p problem.Problem) Action {
	relax := ch.edit.set(p.Field, "best-effort")
	relax.note = "with best-effort, the kubelet also admits new pods whose CPUs, memory and devices are on different NUMA nodes"
	text := "once " + podsHave(ch.Node, p.Pods, "ended or been replaced") + ", set " + p.Field + " back to " +
		ch.settings().TopologyManagerPolicy + "; the setting takes effect at the kubelet's next start"
	relax.undo = &Action{Kind: Manual, Text: text, when: resuming}
	return relax
}

func (ch readmissionCheck) hasStarted(h startup.Holder) bool {
	return !ch.pods().Pod(h.Pod).IsPending()
}

// takeTheRisk returns the candidate for pods that do not run yet, or that are rejected only if their device plugin is
// late. A drain would stop these pods for certain, and all others too. So the candidate does not count as a loss, which
// the search would avoid with a drain.
func (ch readmissionCheck) takeTheRisk(p problem.Problem) candidate {
	c := candidate{actions: ch.startDespite(p), letsLossHappen: true}
	switch {
	case !ch.Node.Kubelet.Running: // without a kubelet, pods can neither start nor leave
	case slices.ContainsFunc(p.Pods, ch.hasStarted):
		c.note.text = "to make a restart safe, " + ch.evict.howToVacate(p.Pods)
	default:
		c.note.text = "to make a restart safe, first wait until " + podsHave(ch.Node, p.Pods, "started")
	}
	return c
}

// candidatesForFullNode returns the possible solutions for pods that are rejected because the node lacks room. In
// order, they are: evict the pods, have the operator make room, or accept the loss.
func (ch readmissionCheck) candidatesForFullNode(p problem.Problem) []candidate {
	all := ch.evict.candidates(p.Pods)
	var edits []Action
	var fields []string
	for _, resource := range ch.simulateAdmission().Withheld {
		edit, named := ch.edit.makeRoom(resource)
		edits, fields = append(edits, edit), append(fields, named...)
	}
	hasStaticPod := slices.ContainsFunc(p.Pods, func(h startup.Holder) bool { return ch.pods().Pod(h.Pod).IsStatic() })
	if edits != nil && !ch.asksAbout(fields...) {
		// Making room has the price of a loss. If it were cheaper, the search would solve other problems by overfilling the node.
		// It is cheaper only if a static pod is at risk, because that pod cannot move to another node.
		steps := append(edits, ch.startDespite(p)...)
		return append(all, candidate{actions: steps, note: note{text: noteWithoutRoom}, loses: !hasStaticPod, concedes: true})
	}
	// The machine is too small for all pods, or the user has chosen one of these fields with --set.
	const advice = "lower the reservations, or raise the limit on pods"
	if hasStaticPod {
		all = append(all, givingUp(ch.edit.choosing(Action{Kind: Manual, Text: "leave room for the static pods: " + advice}, roomFields...)))
	}
	for _, loss := range ch.lossCandidates(p) {
		all = append(all, loss.noting("to keep more pods, first "+advice+ch.edit.flagsReminder(roomFields...)))
	}
	return all
}

// candidatesForStrictSetting returns the possible solutions for pods that are rejected because of a setting. In order,
// they are: evict the pods, relax the setting with the given edit, or accept the loss.
func (ch readmissionCheck) candidatesForStrictSetting(p problem.Problem, edit Action) []candidate {
	relax := givingUp(edit)
	relax.alternativeIntro = "to avoid the drain, do this instead"
	return slices.Concat(ch.evict.candidates(p.Pods), []candidate{relax}, ch.lossCandidates(p))
}
