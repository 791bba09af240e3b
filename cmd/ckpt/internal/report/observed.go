package report

import (
	"fmt"
	"slices"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Observed returns h with facts added that the state files do not have: whether each container runs, which NUMA nodes
// the devices are on, and which containers differ from their assignments. It takes them from r, the assessment of the
// node. It also modifies the original h, because the result shares its holders.
func (h Holdings) Observed(r *assess.Result) Holdings {
	pods := r.Snapshot.Inventory()
	for _, c := range h.Holders {
		c.setStatus(pods, r.Snapshot.Running)
	}
	if h.deviceState != nil {
		h.placeDevices(r.Snapshot.DeviceNodes)
	}
	h.observed = r // writeObserved later reads r.Mismatches, the containers that differ from their assignments
	return h
}

// containerLabel returns the name of the container, or "(whole pod)" for a pod-level holder. The status is added in
// parentheses, unless it is running or unknown.
func (c *assignee) containerLabel() string {
	status := c.statusLabel()
	switch {
	case c.Container == "" && status == "":
		return "(whole pod)"
	case c.Container == "":
		return "(whole pod; " + status + ")"
	case status == "":
		return c.Container
	}
	return c.Container + " (" + status + ")"
}

// statusLabel returns the holder's status in the words of the text output. It returns "" if the status is unknown, and
// for a running container, which is the normal case.
func (c *assignee) statusLabel() string {
	switch {
	case c.NotStarted:
		return "not started"
	case c.Status == statusRunning:
		return ""
	case c.Status == statusGone:
		return "pod is gone"
	}
	return c.Status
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
		// The victims are the pods on whose exclusive CPUs the container runs.
		aboutPod := isAskedPod(m.Pod) || slices.ContainsFunc(m.Victims, isAskedPod)
		if aboutPod || q.asksAboutCPUOrNodeOf(m) {
			p.Prose("warning: " + m.Finding.Message)
		}
	}
}

// asksAboutCPUOrNodeOf reports whether the CPU or NUMA node that q asks about is involved in m, a difference between a
// running container and its assignment. For example, if a container is assigned CPU 2 but runs on CPU 5, the mismatch
// matters for both --cpu 2 and --cpu 5.
func (q Who) asksAboutCPUOrNodeOf(m assess.Mismatch) bool {
	asked := q.NUMA // a mismatch lists CPUs if it is about the CPU manager, and NUMA nodes otherwise
	if m.File == startup.CPUManagerState {
		asked = q.CPU
	}
	runsElsewhere := m.Kind == holdings.OtherCPUs || m.Kind == holdings.OtherNUMANodes
	return m.Recorded.Contains(asked) || (runsElsewhere && m.Observed.Contains(asked))
}

// explainUnusedCPU returns a sentence that says when the kubelet frees an exclusive CPU whose containers have all ended
// or left the node. If some have ended and others have left, the last of them in h.Holders decides the sentence. For any
// other CPU it returns "".
func (h Holdings) explainUnusedCPU(cpu int) string {
	var lastHolder *assignee
	for _, c := range h.Holders {
		if !cpulist.Contains(c.CPUs, cpu) {
			continue
		}
		if mayUseCPU := c.Status != statusGone && c.Status != statusEnded; mayUseCPU {
			return ""
		}
		lastHolder = c
	}
	switch {
	case lastHolder == nil: // the CPU is not exclusive
		return ""
	case lastHolder.Status == statusGone:
		return "The kubelet frees this CPU at the latest when it admits the next pod."
	}
	return "The container has ended, but the CPU stays assigned for as long as the pod exists."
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
		delete(count, id) // a later occurrence then has the count 0, and is skipped
	}
	return parts
}

// mismatchMetrics returns a gauge of the containers that differ from their assignments, with a sample for each finding
// code. A count of zero is reported only if the running containers were compared with the state files, because it would
// otherwise claim too much. The result is nil if there are no samples.
func (a *NodeAnswer) mismatchMetrics() *metricFamily {
	gauge := newGaugeFamily("ckpt_assignment_mismatches",
		"Differences between the kubelet's assignments and what containers really have, by finding code.")
	wasAssessed := a.result != nil && a.Denied == ""
	containersWereCompared := wasAssessed && a.Node.Running != nil && a.Node.Only == "" // with --only, containers are not compared
	samples := 0
	for _, mismatch := range finding.Mismatches {
		count := 0
		for _, f := range a.Report.Findings {
			if f.Code == mismatch.Code {
				count++
			}
		}
		if count > 0 || containersWereCompared {
			gauge.addInt(count, "code", mismatch.Code)
			samples++
		}
	}
	if samples == 0 {
		return nil
	}
	return gauge
}
