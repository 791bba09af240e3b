package remedy

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// adaptMemory proposes the memory state st with its NUMA tables recomputed for the machine as it is now. Pods keep
// their blocks, and it returns nil if those do not fit.
//
// Who may lose memory depends on whether the file's totals agree with its entries:
//   - Normally they agree. The file then lists all assignments, and no pod loses anything.
//   - If they look as if a kubelet was killed between two writes, pods that the file does not list may lose their memory.
//   - If they contradict the entries in another way, any pod may be missing from the file, so the loss is unknown.
func (p *planner) adaptMemory(st *kubelet.MemoryState) *Step {
	rebuilt, err := startup.RebuildMemoryState(p.input, st)
	if err != nil {
		return nil
	}
	findings := p.verdictOf(startup.MemoryManagerState, p.input.Files[startup.MemoryManagerState]).Findings
	isError := func(f kubelet.Finding) bool { return f.Severity == kubelet.SeverityError }
	interruptedAt := slices.IndexFunc(findings, func(f kubelet.Finding) bool { return f.Code == finding.Interrupted.Code })
	step := &Step{Does: Adapt}
	switch {
	case interruptedAt >= 0:
		// An error that was found before the interrupted write still makes the loss unknown. Later findings do not count.
		step.lossUnknown = slices.ContainsFunc(findings[:interruptedAt], isError)
		step.losers = p.input.PodsUnlistedInMemory(st)
		if step.losers != nil {
			step.Basis = "the file has no owner for some used memory, and pods that are missing from the file may be using that memory"
		} else { // for example, the totals are off by exactly the request of one container
			step.Basis = "every pod that the file lists keeps its memory, and only the totals change"
		}
	case slices.ContainsFunc(findings, isError):
		step.Basis, step.lossUnknown = "the file contradicts itself, so a pod may be missing from it", true
	default:
		step.Basis = "every pod keeps its memory"
	}
	return p.propose(step, rebuilt)
}
