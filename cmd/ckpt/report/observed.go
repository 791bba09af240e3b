package report

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Observed returns h with facts added that the state files do not have: whether each container runs, which NUMA nodes
// the devices are on, and which containers differ from their assignments. It takes them from r, the assessment of the
// node. The holders in h are updated in place.
func (h Holdings) Observed(r *assess.Result) Holdings {
	pods := r.Snapshot.Inventory()
	for _, c := range h.Holders {
		c.setStatus(pods, r.Snapshot.Running)
	}
	if h.deviceState != nil {
		h.placeDevices(r.Snapshot.DeviceNodes)
	}
	h.observed = r
	return h
}

// containerLabel returns the name of the container, or "(whole pod)" for a pod-level holder. The status is added in
// parentheses, unless it is running or unknown.
func (c *Holder) containerLabel() string {
	mark := c.Status
	switch {
	case c.NotStarted:
		mark = "not started"
	case c.Status == statusRunning:
		mark = ""
	case c.Status == statusGone:
		mark = "pod is gone"
	}
	switch {
	case c.Container == "" && mark == "":
		return "(whole pod)"
	case c.Container == "":
		return "(whole pod; " + mark + ")"
	case mark == "":
		return c.Container
	}
	return c.Container + " (" + mark + ")"
}

// writeObserved adds what the running containers show to the answer for the CPU, NUMA node or pod that q asks about. It
// says if the CPU is assigned but unused, and warns of each container there that differs from its assignment.
func (h Holdings) writeObserved(p *page.Page, q Who) {
	if h.observed == nil {
		return
	}
	if text := h.explainUnusedCPU(q.CPU); text != "" {
		p.Prose(text)
	}
	isAskedPod := func(uid string) bool { return q.Pod != "" && q.namesPod(uid, h.observed.Snapshot.PodName(uid)) }
	for _, m := range h.observed.Mismatches {
		id := q.NUMA // a mismatch lists CPUs if it is about the CPU manager, and NUMA nodes otherwise
		if m.File == startup.CPUManagerState {
			id = q.CPU
		}
		misplaced := m.Kind == holdings.OtherCPUs || m.Kind == holdings.OtherNUMANodes
		aboutPod := isAskedPod(m.Pod) || slices.ContainsFunc(m.Victims, isAskedPod)
		aboutID := m.Recorded.Contains(id) || (misplaced && m.Observed.Contains(id))
		if aboutPod || aboutID {
			p.Prose("warning: " + m.Finding.Message)
		}
	}
}

// explainUnusedCPU returns a sentence that says when the kubelet frees an exclusive CPU whose containers have all ended
// or left the node. For any other CPU it returns "".
func (h Holdings) explainUnusedCPU(cpu int) (text string) {
	for _, c := range h.Holders {
		switch {
		case !cpulist.Contains(c.CPUs, cpu):
		case c.Status == statusGone:
			text = "The kubelet frees this CPU at the latest when it admits the next pod."
		case c.Status == statusEnded:
			text = "The container has ended, but the CPU stays assigned for as long as the pod exists."
		default:
			return ""
		}
	}
	return text
}

// countRepeats returns each ID once, in order. A repeated one gets "(listed N times)".
func countRepeats(ids []string) (parts []string) {
	count := map[string]int{}
	for _, id := range ids {
		count[id]++
	}
	for _, id := range ids {
		switch n := count[id]; {
		case n == 1:
			parts = append(parts, id)
		case n > 1:
			parts = append(parts, fmt.Sprintf("%s (listed %d times)", id, n))
		}
		delete(count, id)
	}
	return parts
}

// mismatchMetrics returns a gauge of the containers that differ from their assignments, by
// finding code. A count of zero is only reported if the containers were observed. Without any sample the result is nil.
func (a *NodeAnswer) mismatchMetrics() *metricFamily {
	m := newGaugeFamily("ckpt_assignment_mismatches",
		"Differences between the kubelet's assignments and what containers really have, by finding code.")
	observed := a.result != nil && a.Denied == "" && a.Node.Running != nil && a.Node.Only == ""
	samples := 0
	for _, row := range finding.Mismatches {
		n := 0
		for _, f := range a.Report.Findings {
			if f.Code == row.Code {
				n++
			}
		}
		if n > 0 || observed {
			m.addInt(n, "code", row.Code)
			samples++
		}
	}
	if samples == 0 {
		return nil
	}
	return m
}
