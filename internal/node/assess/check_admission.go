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

// admissionFields are the settings behind rejections.
var admissionFields = map[admission.Cause]string{
	admission.WholeCores:  "cpuManagerPolicyOptions." + admission.OptionWholeCores,
	admission.Misaligned:  "topologyManagerPolicy",
	admission.PodLevelOff: "featureGates." + startup.GatePodLevel,
}

// The causes of losses that no rejection's cause describes.
const (
	unpinned            = "unpinned"
	replacedAndMoved    = "replaced-and-moved"
	replacedAndRejected = "replaced-and-rejected"
	lockedOut           = "locked-out" // a static pod that does not run is rejected
)

// find returns the pods that a starting kubelet rejects, moves or leaves unpinned when it
// admits them, as one problem for each cause and certainty.
func (ch readmissionCheck) find() (all []problem.Problem) {
	rowByCode := map[string]finding.Row{}
	for _, loss := range ch.simulateAdmission().Losses {
		p := problem.Problem{Uncertain: !loss.Certain}
		row, pod := finding.PodRejected, startup.Holder{Pod: loss.Pod}
		known := ch.pods().Pod(loss.Pod)
		switch r := loss.Rejection; {
		case loss.Replaced:
			row, p.Cause = finding.StaticPodReplaced, replacedAndMoved
			if r != nil {
				pod.Why, p.Cause = r.String(), replacedAndRejected
			}
		case loss.Unpinned:
			row, p.Cause = finding.PodUnpinned, unpinned
		case r == nil: // admitted, but with other pod-level assignments
			row, p.File = finding.PodLevelMoved, startup.CPUManagerState
		case known.IsStatic() && known.AwaitsStart && r.Cause != admission.PluginLate:
			pod.Why, p.Cause = r.String(), lockedOut
		default:
			pod.Why = r.String()
			p.Cause, p.Field = problem.Cause(r.Cause), admissionFields[r.Cause]
			if r.Cause == admission.InitMemory {
				row, p.File = finding.InitMemory, startup.MemoryManagerState
			}
		}
		p.Code, p.Path = row.Code, cmp.Or(p.File, p.Field)
		rowByCode[row.Code] = row
		i := slices.IndexFunc(all, func(o problem.Problem) bool { return o.Cause == p.Cause && o.Uncertain == p.Uncertain })
		if i < 0 {
			i = len(all)
			all = append(all, p)
		}
		all[i].Pods = append(all[i].Pods, pod)
	}
	// The message of a finding names all its pods, so it can be written only now.
	for i, p := range all {
		all[i].Finding = rowByCode[p.Code].At(p.Path, strings.Join(rejectionMessages(ch.Node, p), "; "))
	}
	return all
}

// rejectionMessages says what happens to the pods of a problem of admission: they are rejected, moved or left unpinned.
// Pods with the same reason share a sentence.
func rejectionMessages(n *node.Snapshot, p problem.Problem) (lines []string) {
	byReason := map[string][]startup.Holder{}
	for _, pod := range p.Pods {
		byReason[pod.Why] = append(byReason[pod.Why], pod)
	}
	for why, pods := range byReason {
		outcome := " be rejected with " + why
		switch {
		case p.Cause == unpinned:
			outcome = " start a container without its exclusive CPUs or memory"
		case p.Cause == replacedAndMoved:
			outcome = " be restarted with other CPUs, memory or devices"
		case why == "":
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
	replacedCause = "after an edit or a change of release, the kubelet admits a static pod as a new pod before it frees the old assignments"
)

// describe says which running pods a restarted kubelet stops, moves or leaves unpinned, and explains the
// causes that lie in the kubelet itself. The details name each pod with its reason.
func (ch readmissionCheck) describe(p problem.Problem) Problem {
	// Collect the rejected pods of all causes, not only those of p, so that the first line needs only one clause.
	var stopped []startup.Holder
	for _, loss := range ch.simulateAdmission().Losses {
		sameCertainty := loss.Certain != p.Uncertain
		if loss.Rejection != nil && sameCertainty {
			stopped = append(stopped, startup.Holder{Pod: loss.Pod})
		}
	}
	// The kubelet "stops" pods if any of them has started, and otherwise only "rejects" them.
	verb := " reject "
	if slices.ContainsFunc(stopped, func(h startup.Holder) bool { return !ch.pods().Pod(h.Pod).AwaitsStart }) {
		verb = " stop "
	}
	d := Problem{headline: willOrMay(p) + verb + podsPhrase(ch.Node, stopped), details: rejectionMessages(ch.Node, p)}
	switch admission.Cause(p.Cause) {
	case "": // pod-level resources are assigned anew
		d.headline = willOrMay(p) + " move " + podsPhrase(ch.Node, p.Pods) + " to other CPUs"
		d.cause = "the kubelet assigns pod-level CPUs again at each start, a bug that 1.38 fixes"
		if st := ch.Start.CPU; st == nil || st.PodEntries[p.Pods[0].Pod] == "" {
			d.headline, d.cause = d.headline+" or NUMA nodes", "the kubelet makes new assignments for pods with pod-level resources"
		}
		if len(p.Pods) <= maxNamedPods { // the first line names them
			d.details = nil
		}
	case unpinned:
		d.headline = willOrMay(p) + " leave " + podsPhrase(ch.Node, p.Pods) + " unpinned"
		d.cause = emptyStatusCause
	case admission.EmptyStatus:
		d.cause = emptyStatusCause
	case replacedAndMoved:
		d.headline = willOrMay(p) + " restart " + podsPhrase(ch.Node, p.Pods) + " with new assignments"
		d.cause = replacedCause
	case replacedAndRejected:
		d.cause = replacedCause
	case admission.InitMemory:
		d.cause = "the kubelet reserves memory for completed init containers again, and too little memory is free"
	case admission.WholeCores:
		d.cause = "up to 1.36, a starting kubelet checks running pods as if they had no CPUs yet"
		// That explanation applies only to a release with this check, and to a pod that already has CPUs.
		hasCPUs := ch.Start.CPU != nil && ch.Start.CPU.Entries[p.Pods[0].Pod] != nil
		if admission.KeepsPartialCores(ch.Start.Release) || !hasCPUs {
			d.cause = ""
		}
	}
	return d
}

// candidates returns the remedies for pods that a restarted kubelet rejects or moves. If ckpt fix solves the problem,
// they are the standard candidates. Otherwise they depend on the cause.
//
// If a setting rejects the pods, the remedies are, in order: evict the pods, relax that setting, or accept the loss.
// Static pods that are replaced are stopped beforehand, or else the loss is accepted. If the node lacks room, pods are
// evicted or the operator has to make room. Any other cause gets the standard candidates.
func (ch readmissionCheck) candidates(p problem.Problem) []candidate {
	if ch.plannedChange(p) != nil {
		return ch.standardCandidates(p)
	}
	var relax candidate
	switch admission.Cause(p.Cause) {
	case replacedAndMoved, replacedAndRejected: // their manifests can be moved while no kubelet runs
		return append([]candidate{changing(ch.evict.stop(p.Pods)...)}, ch.lossCandidates(p)...)
	case lockedOut: // to create them again would change nothing
		text := "lower the requests in the manifests of " + namedPods(ch.Node, p.Pods) + ", or make room on the node"
		return []candidate{changing(Action{Kind: Manual, Text: text, Pods: ch.evict.podsOf(p.Pods)})}
	case admission.Overcommitted:
		const makeRoom = "lower the reservations, or raise the limit on pods"
		all := ch.evict.candidates(p.Pods)
		if slices.ContainsFunc(p.Pods, func(h startup.Holder) bool { return ch.pods().Pod(h.Pod).IsStatic() }) { // they have no other node
			all = append(all, givingUp(Action{Kind: Manual, Text: "leave room for the static pods: " + makeRoom}))
		}
		for _, loss := range ch.lossCandidates(p) {
			all = append(all, loss.noting("to keep more pods, first "+makeRoom))
		}
		return all
	case admission.WholeCores:
		relax = givingUp(ch.edit.remove(p.Field))
	case admission.Misaligned:
		relax = givingUp(ch.edit.set(p.Field, "best-effort"))
	case admission.PodLevelOff:
		relax = givingUp(ch.edit.set(p.Field, "true"))
	default:
		return ch.standardCandidates(p)
	}
	relax.offer = "or, without a drain: "
	return slices.Concat(ch.evict.candidates(p.Pods), []candidate{relax}, ch.lossCandidates(p))
}
