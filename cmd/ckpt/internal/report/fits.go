package report

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// WriteFit writes the answer of explain --fits as Text or JSON: whether a kubelet would admit the pod called name, and
// what the pod would get or why it is rejected.
func WriteFit(w io.Writer, format Format, name string, f assess.Fit, o Options) error {
	if format == JSON {
		return output.WriteJSON(w, struct {
			SchemaVersion int `json:"schemaVersion"`
			assess.Fit
		}{schemaVersion, f})
	}
	rows := fitRows(f)
	p := o.newPage()
	kubelet := words.Plural(len(f.Releases), "kubelet ", "kubelets ") + strings.Join(startup.ReleaseRanges(f.Releases), ", ")
	if len(f.Settings) > 0 {
		kubelet += " with " + words.And(f.Settings...)
	}
	pod := strings.TrimSpace("the pod " + name) // name may be empty
	switch f.Verdict {
	case admission.Admitted:
		p.Answer(page.Good, kubelet+" would admit "+pod+onNUMA(numaNodesUsedBy(f.Containers))+".", rows...)
	case admission.Rejected:
		p.Answer(page.Bad, kubelet+" would reject "+pod+" with "+f.Rejection.Reason+".", rows...)
	default:
		p.Answer(page.Plain, unknownFitClause(f, kubelet+" would admit "+pod)+": "+f.Why+".", rows...)
	}
	return writePage(w, p)
}

// unknownFitClause says that the answer to question is unknown. It opens with what is known, if anything is.
func unknownFitClause(f assess.Fit, question string) string {
	free := f.KnownToBeFree()
	if free == nil {
		return "Whether " + question + " is unknown"
	}
	verb := " are"
	if slices.Equal(free, []string{"memory"}) {
		verb = " is"
	}
	return "The " + words.And(free...) + verb + " free, but it is unknown whether " + question
}

// fitRows returns the rows below the first line of explain --fits: why the pod would be rejected or what its containers
// would get, the next steps, and the limits of the answer.
func fitRows(f assess.Fit) (rows output.Rows) {
	if f.Verdict == admission.Rejected {
		rows = rejectionRows(f)
	}
	withName := len(f.Containers) > 1
	for _, c := range f.Containers {
		rows.Add("gets", describePlacement(c, withName))
	}
	rows.Add("warning", f.Warning)
	rows.Add("next", f.Steps.Next)
	rows.Add("then", f.Steps.Then)
	rows.Add("note", f.Steps.Note, f.Steps.NoteOnName)
	rows.Add("note", f.WhyShared)
	if f.Assumes != "" {
		rows.Add("note", "this answer assumes that "+f.Assumes)
	}
	for _, text := range f.Unchecked {
		rows.Add("note", "not checked: "+text)
	}
	return rows
}

// numaNodesUsedBy returns the NUMA nodes on which the containers would get CPUs, memory or devices. The list is not
// sorted, and may have duplicates.
func numaNodesUsedBy(containers []admission.Placement) (nodes []int) {
	for _, c := range containers {
		nodes = slices.Concat(nodes, c.CPUNodes, c.MemoryNodes, c.DeviceNodes)
	}
	return nodes
}

// describeRejection says why a pod would be rejected. withName puts the name of the container that does not fit in front.
func describeRejection(r *admission.Rejection, withName bool) string {
	if withName && r.Container != "" {
		return "container " + r.Container + ": " + r.Detail
	}
	return r.Detail
}

// rejectionRows returns the rows that say why a new pod would be rejected, and what can help. They advise moving other
// pods away only if the pod would be admitted without them.
func rejectionRows(f assess.Fit) (rows output.Rows) {
	withName := !f.HasOneContainer
	rows.Add("cause", describeRejection(f.Rejection, withName))
	switch empty := f.OnEmptyNode; empty.Verdict {
	case admission.Admitted:
		rows.Add("next", "move other pods away, "+otherWayToFit(f.Fit))
		rows.Add("note", "the pod would fit if the node had no other pods; "+whereToSeeUsage(f.Rejection))
	case admission.Rejected:
		cause := "the pod would not fit even if the node had no other pods"
		if !isSameReason(empty.Rejection, f.Rejection) {
			cause += ". On an empty node, the reason would be: " + describeRejection(empty.Rejection, withName)
		}
		rows.Add("cause", cause)
		rows.Add("next", otherWayToFit(empty))
		if empty.Rejection.BlockedByOwnPod {
			rows.Add("note", "the pod may fit if its largest container comes first, or if the node has topologyManagerScope: pod")
		}
	default:
		rows.Add("next", otherWayToFit(f.Fit))
		rows.Add("note", "ckpt cannot tell whether moving other pods away would help")
	}
	rows.Add("note", "the kubelet stops at the first reason to reject a pod, so there may be others")
	return rows
}

// isSameReason reports whether the rejection on an empty node tells the reader nothing that the actual one does not. Two
// rejections of the same container by the topology policy count as alike, because the actual one already gives the size
// of a NUMA node.
func isSameReason(onEmptyNode, actual *admission.Rejection) bool {
	bothMisaligned := onEmptyNode.Cause == admission.Misaligned && actual.Cause == admission.Misaligned
	return *onEmptyNode == *actual || (bothMisaligned && onEmptyNode.Container == actual.Container)
}

// otherWayToFit says what can help a rejected pod, apart from moving other pods away.
func otherWayToFit(fit admission.Fit) string {
	var step string
	switch {
	case fit.NoHealthyDevice != "":
		step = "check the device plugin for " + string(fit.NoHealthyDevice) + " and its devices"
	case fit.Rejection.IsForPodLimit():
		step = "raise the kubelet's maxPods or podsPerCore"
	case fit.Rejection.Cause == admission.PodLevelOff:
		step = "remove spec.resources from the pod"
	default:
		step = "change the pod's requests"
	}
	return step + ", or choose another node"
}

// whereToSeeUsage names the command that shows which pods are in the way of a rejected pod.
func whereToSeeUsage(r *admission.Rejection) string {
	if r.Cause == admission.Overcommitted { // the map of ckpt explain does not show the requests of pods on shared CPUs
		return "kubectl describe node lists them with their requests"
	}
	return "ckpt explain without --fits shows what they use"
}

// describePlacement says which CPUs a container would get, and on which NUMA nodes its CPUs, memory and devices would
// be, as in "CPUs 2-3 on NUMA node 0, memory on any NUMA node". withName puts the container's name in front.
func describePlacement(c admission.Placement, withName bool) string {
	text := "shared CPUs"
	if c.CPUs != "" {
		text = words.CPUs(c.CPUs) + onNUMA(c.CPUNodes)
	}
	text += ", memory" + cmp.Or(onNUMA(c.MemoryNodes), " on any NUMA node")
	if len(c.DeviceNodes) > 0 {
		text += ", devices" + onNUMA(c.DeviceNodes)
	}
	if withName {
		return "container " + c.Name + ": " + text
	}
	return text
}

// onNUMA returns a suffix such as " on NUMA nodes 0-1"; "" for no nodes.
func onNUMA(nodes []int) string {
	nodes = cpulist.New(nodes) // sorted, and without duplicates
	if len(nodes) == 0 {
		return ""
	}
	return " on NUMA " + words.Plural(len(nodes), "node ", "nodes ") + cpuList(nodes)
}
