package assess

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// addFileActions sets d's actions and their cost for a problem of a state file. It prefers a lossless ckpt fix,
// then a drain, then ckpt fix --allow-loss, and last deleting the file.
func (s *Scenario) addFileActions(d *Problem, p problem.Problem) {
	c, g := s.plannedChange(p), s.blockingGap()
	needsEvidence := g != nil && g.Part != gap.Model && (c == nil || !c.OnlyRestores())
	plannedAgainstPods := s.Planned && len(p.Pods) > 0
	drainAvoidsLoss := slices.ContainsFunc(p.Pods, s.mayRun) && s.canDrain() && (c == nil || !c.Rebuilds())
	switch {
	case needsEvidence && !plannedAgainstPods:
		// How the file can be repaired, and at what cost, is known once the gap is closed.
		if s.Node.Live && !s.lacksLiveEvidence() {
			d.Actions = []Action{{Kind: Manual, File: g.Path, Text: cmp.Or(g.Next, "correct this first: "+g.Err.Error())}}
		}
		d.Actions = append(d.Actions, s.fixAction(p))
	case c != nil && !c.Lossy():
		d.Actions = []Action{s.fixAction(p)}
	case drainAvoidsLoss:
		d.Actions = []Action{s.drainAction()}
		if !s.drainSuffices(p) {
			d.Actions = append(d.Actions, s.fixAction(p))
		}
	case c != nil:
		d.Actions = []Action{s.fixAction(p).allowingLoss()}
		d.cost = s.costsOf(c)
	case s.hasConfigError():
		d.Actions = []Action{s.fixAction(p)} // what it will cost is known once the configuration is right
	default:
		d.Actions = []Action{{Kind: DeleteFile, File: p.File, Text: "stop the kubelet, delete " + p.File + " and start the kubelet"}}
		if s.canDrain() {
			d.Actions = append(d.Actions, s.drainAction())
		} else if problem.Loss(p.File) != "" {
			d.cost = s.costsOf(&remedy.Change{File: p.File, Loses: p.Pods})
		}
	}
}

// drainSuffices reports whether the file fits again once the pods have left.
func (s *Scenario) drainSuffices(p problem.Problem) bool {
	freesReservedCPUs := p.Code == finding.ReservedCPUs.Code && s.Node.Config.In(s.Start.Release).SharesReserved()
	return freesReservedCPUs || p.Cause == problem.CPUsIgnored
}

// fixesWithoutLoss reports whether ckpt fix solves a problem and takes nothing from a pod.
func (s *Scenario) fixesWithoutLoss(p problem.Problem) bool {
	c := s.plannedChange(p)
	return c != nil && !c.Lossy()
}

// plannedChange returns the planned change to a problem's file, or nil if there is none or the problem would
// remain after it.
func (s *Scenario) plannedChange(p problem.Problem) *remedy.Change {
	if s.Plan == nil || s.Plan.Change(p.File) == nil {
		return nil
	}
	left := decisiveProblems(s.afterFix().findProblems())
	if slices.ContainsFunc(left, func(l problem.Problem) bool { return l.Code == p.Code && l.File == p.File }) {
		return nil
	}
	return s.Plan.Change(p.File)
}

// hasConfigError reports whether the start fails in a stage that reads no state file, so that the configuration
// has to be corrected first.
func (s *Scenario) hasConfigError() bool {
	return slices.ContainsFunc(s.Start.Steps, func(st startup.Step) bool {
		return st.Error != "" && !startup.ReadsFile(st.Stage)
	})
}

// holderKinds name the pods that have entries in a kind of file.
var holderKinds = map[kubelet.Kind]string{
	kubelet.CPU:       "pods with exclusive CPUs",
	kubelet.Memory:    "pods with guaranteed memory",
	kubelet.Device:    "running pods",
	kubelet.DRA:       "pods with resource claims",
	kubelet.Allocated: "resized pods",
}

// lossClause says what some pods lose with a file. Without pods, it speaks of their kind.
func (s *Scenario) lossClause(file string, pods []startup.Holder) string {
	return cmp.Or(s.podsPhrase(pods), holderKinds[kubelet.KindOfName(file)]) + " " + problem.Loss(file)
}

// costsOf returns sentences that name the pods a change takes something from, one for each reason.
func (s *Scenario) costsOf(c *remedy.Change) (costs []string) {
	if c.Unread || len(c.Loses) == 0 {
		return []string{s.lossClause(c.File, nil)}
	}
	byCost := map[string][]startup.Holder{}
	for _, h := range c.Loses {
		cost := problem.Loss(c.File)
		if slices.Contains(c.Waiting, h.Pod) {
			cost = problem.WaitingLoss
		}
		if h.Why != "" {
			cost += ": " + h.Why
		}
		byCost[cost] = append(byCost[cost], h)
	}
	for _, cost := range sortedKeys(byCost) {
		costs = append(costs, words.And(s.podNames(byCost[cost])...)+" "+cost)
	}
	return costs
}
