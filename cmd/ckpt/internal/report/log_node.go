package report

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/logscan"
	"github.com/kubeckpt/ckpt/internal/node/message"
)

// writeNodeOfLog writes the current answer for the node that the log f is from. If the log is about pods, the node's
// assignments follow.
//
// The log and that answer can seem to contradict each other, and a note then explains why: either ckpt does not find
// the logged fault on the node, or the log has an error that ckpt does not know and so cannot check.
func (f File) writeNodeOfLog(p *page.Page) {
	node := f.nodeOfLog()
	p.Heading("On " + cmp.Or(node.Name, "the node") + ", now:")
	if slices.ContainsFunc(f.Log.Findings, isAboutPods) {
		node.write(p) // the answer and the assignments
	} else {
		node.NodeAnswer.writeText(p)
	}
	switch {
	case slices.ContainsFunc(f.Log.Findings, f.mayComeFromExtraArgs):
		p.Rows(page.Row{Label: "note", Text: noteOnExtraArgs})
	case f.nodeLacksLoggedFailure():
		const note = "ckpt does not find the logged fault on this node. " +
			"Possibly it has been fixed, the log is from another node, or ckpt does not check that setting"
		p.Rows(page.Row{Label: "note", Text: note})
	case f.Log.Unknown != nil && node.result.Main.Basis != "": // Basis is set if ckpt expects the kubelet to start
		p.Rows(page.Row{Label: "note", Text: "ckpt cannot check whether the error in the log will stop the kubelet again"})
	}
}

const noteOnExtraArgs = "the log names a policy that the configuration file does not have, so a flag may still stop the kubelet. " +
	"To check that, " + node.PassExtraArgs

// mayComeFromExtraArgs reports whether m names a policy that only the unknown flags of a kubelet on Talos can have set.
func (f File) mayComeFromExtraArgs(m *logscan.Finding) bool {
	if !isUnresolvedStop(m) || !slices.Contains(m.Entry.Codes, finding.PolicyChanged) {
		return false
	}
	// The two managers spell their policies differently, so one cannot be taken for the other.
	n, policy := f.LogNode.result.Snapshot, m.Values["policy"]
	own := n.InstalledSettings()
	hasConfig := n.Source.Main != nil && !own.Unreadable
	return n.LacksExtraArgs() && hasConfig && policy != own.CPUManagerPolicy && policy != own.MemoryManagerPolicy
}

// nodeOfLog returns the answer for the node that the log f is from. Normally a running kubelet counts as evidence that
// its next start will succeed. If the log shows a failed start, that evidence is not trusted, and the result is a copy
// of the answer that rests on the simulated start alone.
func (f File) nodeOfLog() *Explained {
	// Log.Unknown is a fatal error that is not among the messages that ckpt knows.
	showsFailure := f.Log != nil && (f.Log.Unknown != nil || slices.ContainsFunc(f.Log.Findings, isUnresolvedStop))
	if !showsFailure || f.LogNode.result == nil {
		return f.LogNode
	}
	node := *f.LogNode
	simulated := AnswerOf(node.result.BySimulationAlone())
	node.result, node.Told = simulated.result, simulated.Told
	return &node
}

// RefusesManifest reports whether ckpt has found that the node's kubelet refuses the manifest at this path.
func (e Explained) RefusesManifest(path string) bool {
	return e.result != nil && e.result.RefusesManifest(path)
}

// isUnresolvedStop reports whether a message says that the kubelet failed to start, and no later line shows a start.
func isUnresolvedStop(m *logscan.Finding) bool { return m.Effect == message.Stops && !m.Resolved }

// nodeLacksLoggedFailure reports whether the log shows a failed start that ckpt cannot reproduce on the node. That is
// so if the node's kubelet would start now, or would fail for another cause than the logged one. Only the newest
// failure that no later start resolves is compared. The result is false if the node's outcome is unknown.
func (f File) nodeLacksLoggedFailure() bool {
	result := f.LogNode.result
	// The findings are sorted with the newest first.
	i := slices.IndexFunc(f.Log.Findings, isUnresolvedStop)
	if i < 0 || result.Outcome == assess.Unknown {
		return false
	}
	if kubeletStarts := !result.Main.Stops; kubeletStarts {
		return true
	}
	loggedFaults := f.Log.Findings[i].Entry.Codes // the findings that can cause the logged message
	if loggedFaults == nil {                      // nothing to compare, so it may be the same failure
		return false
	}
	for _, problem := range result.Main.Problems {
		if slices.ContainsFunc(loggedFaults, func(fault finding.Row) bool { return fault.Code == problem.Code }) {
			return false
		}
	}
	return true
}
