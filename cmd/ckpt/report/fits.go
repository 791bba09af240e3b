package report

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/output"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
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
	var rows output.Rows
	var numaNodes []int // those on which any container would get CPUs, memory or devices
	if f.Verdict == admission.Rejected {
		rows.Add("cause", describeRejection(f.Rejection, !f.HasOneContainer))
		rows.Add("next", nextAfterRejection(f.Rejection.Cause))
		rows.Add("note", "the kubelet stops at the first reason to reject a pod, so there may be others")
	}
	for _, c := range f.Containers {
		rows.Add("gets", describePlacement(c, len(f.Containers) > 1))
		numaNodes = slices.Concat(numaNodes, c.CPUNodes, c.MemoryNodes, c.DeviceNodes)
	}
	if f.Assumes != "" {
		rows.Add("note", "this assumes that "+f.Assumes)
	}
	for _, text := range f.Unchecked {
		rows.Add("note", "not checked: "+text)
	}
	p := o.newPage()
	kubelet := "kubelet " + strings.Join(startup.ReleaseRanges(f.Releases), ", ")
	if len(f.Settings) > 0 {
		kubelet += " with " + words.And(f.Settings...)
	}
	name = strings.TrimSpace("the pod " + name)
	switch f.Verdict {
	case admission.Admitted:
		p.Answer(page.Good, kubelet+" would admit "+name+onNUMA(numaNodes)+".", rows...)
	case admission.Rejected:
		p.Answer(page.Bad, kubelet+" would reject "+name+" with "+f.Rejection.Reason+".", rows...)
	default:
		p.Answer(page.Plain, "Whether "+kubelet+" would admit "+name+" is unknown: "+f.Why+".", rows...)
	}
	return writePage(w, p)
}

// describeRejection says why a pod would be rejected. withName puts the name of the container that does not fit in front.
func describeRejection(r *admission.Rejection, withName bool) string {
	if withName && r.Container != "" {
		return "container " + r.Container + ": " + r.Detail
	}
	return r.Detail
}

// nextAfterRejection returns the step for a user whose new pod would be rejected.
func nextAfterRejection(cause admission.Cause) string {
	switch cause {
	case admission.Overcommitted: // the map of ckpt explain does not show the requests of pods on shared CPUs
		return "request less, or move other pods away; kubectl describe node lists what every pod requests"
	case admission.Shortage, admission.Misaligned, admission.WholeCores:
		return "change the pod's request, move other pods away, or choose another node; ckpt explain without --fits shows what is free"
	}
	return "change the pod's resources, or choose another node"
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
