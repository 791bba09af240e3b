package assess

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// distinctPods sorts pods by their UIDs, and keeps each once.
func distinctPods(pods []startup.Holder) []startup.Holder {
	slices.SortStableFunc(pods, func(a, b startup.Holder) int { return strings.Compare(a.Pod, b.Pod) })
	return slices.CompactFunc(pods, func(a, b startup.Holder) bool { return a.Pod == b.Pod })
}

func podUIDs(pods []startup.Holder) []string {
	return collections.MapSlice(pods, func(h startup.Holder) string { return h.Pod })
}

// deletionAsChange returns the deletion of a file as a remedy.Change, with the pods that lose by it.
func deletionAsChange(n *node.Snapshot, file string) *remedy.Change {
	held, readable := n.Holders(file)
	// Unread says that the file may have more pods than can be named. Idle says that no pod runs, so none loses anything.
	return &remedy.Change{File: file, Loses: held, Unread: !readable || n.Directories[file], Idle: n.Running.Idle()}
}

// harmsPods reports whether a change of a state file takes something from a pod. A file can still list pods that a
// simulated drain has removed. So after an eviction, the change is harmful only if one of the pods that lose by it may
// still run.
func (s *Scenario) harmsPods(c *remedy.Change) bool {
	if s.evicted {
		return c.AffectsPods() && slices.ContainsFunc(c.Loses, s.mayRun)
	}
	return c.AffectsPods()
}

// withoutEvicted returns a copy of pods. If the scenario is the result of a simulated eviction, such as a drain, the
// copy has only the pods that may still be on the node.
func (s *Scenario) withoutEvicted(pods []startup.Holder) []startup.Holder {
	if !s.evicted {
		return slices.Clone(pods)
	}
	return filter(pods, s.mayRun)
}

// costsOf returns sentences that say what is lost by a change of a state file.
func (s *Scenario) costsOf(c *remedy.Change) (costs []string) {
	if c.DropsField == "" {
		return s.costsForPods(c)
	}
	if c.AffectsPods() {
		costs = s.costsForPods(c)
	}
	return append(costs, c.File+" loses the unknown field "+strconv.Quote(c.DropsField)+
		"; a patched kubelet may need that field, and may refuse the new file")
}

// costsForPods returns sentences that say what pods lose by a change of a state file. Pods that lose the same share a
// sentence. If the pods are not known, one sentence speaks of such pods in general. It returns nil if all pods have
// been evicted.
func (s *Scenario) costsForPods(c *remedy.Change) (costs []string) {
	switch {
	case s.evicted && s.Node.Running.Idle():
		return nil
	case c.Unread || len(c.Loses) == 0:
		return []string{s.lossClause(c.File, nil)}
	}
	byCost := map[string][]startup.Holder{}
	for _, h := range s.withoutEvicted(c.Loses) {
		cost := s.lossIn(c.File)
		if slices.Contains(c.Waiting, h.Pod) {
			cost = problem.WaitingLoss
		}
		if h.Why != "" {
			cost += ". ckpt cannot rebuild every assignment, because " + h.Why
		}
		byCost[cost] = append(byCost[cost], h)
	}
	for cost, pods := range sorted.All(byCost) {
		costs = append(costs, namedPods(s.Node, pods)+" "+cost)
	}
	return costs
}

// lossClause says what pods lose if their entries in file are gone, such as
// "prod/db may lose guaranteed memory to other pods". If pods is empty, the subject is a general one, such as
// "pods with guaranteed memory".
func (s *Scenario) lossClause(file string, pods []startup.Holder) string {
	return cmp.Or(podsPhrase(s.Node, pods), holderKinds[kubelet.KindOfName(file)]) + " " + s.lossIn(file)
}

// lossIn is like [problem.Loss], for the node's policy. The policy none assigns no CPUs, so it can neither move nor stop a pod.
func (s *Scenario) lossIn(file string) string {
	if file == startup.CPUManagerState && s.Node.FilesOnlyGap() == nil && s.policyOf(file) == config.CPUPolicyNone {
		return "will no longer have exclusive CPUs"
	}
	return problem.Loss(file)
}
