package assess

import (
	"slices"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// pinningNote names the running pods whose memory the first start with the Static memory policy does not pin. Those pods
// run as well as before, so no step recreates them. It is "" without such pods, and for a question about a single file.
func (ev evictor) pinningNote() string {
	if ev.File != "" || !isFirstStaticStart(ev.Scenario) {
		return ""
	}
	pods := ev.withoutEvicted(holdersOf(ev.simulateAdmission().MemoryUnpinned))
	if len(pods) == 0 {
		return ""
	}
	return "the memory of " + namedPods(ev.Node, pods) + " is not pinned to NUMA nodes until " +
		words.Plural(len(pods), "the pod is", "the pods are") + " recreated, which can wait for a convenient time"
}

// isFirstStaticStart reports whether the state file at the start assigns no memory to any container that may run. The file
// need not be empty: ckpt fix adds entries for the containers that wait, and entries of zero bytes for their init containers.
func isFirstStaticStart(s *Scenario) bool {
	if s.Start.Memory == nil {
		return false
	}
	for uid, entries := range s.Start.Memory.Entries {
		runsWithMemory := func(c inventory.Container) bool {
			return c.State == inventory.Running && inventory.SizesOf(entries[c.Name])["memory"] > 0
		}
		pod := s.pods().Pod(uid)
		if pod == nil || !s.Node.Running.HasRunningPods() || slices.ContainsFunc(pod.Containers, runsWithMemory) {
			return false
		}
	}
	return true
}
