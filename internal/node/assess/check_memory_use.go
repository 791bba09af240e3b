package assess

import (
	"cmp"
	"fmt"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
)

// evictionRule says when a kubelet evicts pods for lack of memory. All amounts are in bytes.
type evictionRule struct {
	// threshold applies to the available memory of the whole node. It is the higher of the hard and the soft threshold.
	// thresholdField is the configuration field that has it, such as evictionHard.memory.available.
	threshold      uint64
	thresholdField string
	// limitsPods is set if the cgroup of all pods is limited to the machine's memory minus reserved, which is the memory
	// in kubeReserved and systemReserved. Only hardThreshold applies to what is left below that limit.
	limitsPods              bool
	reserved, hardThreshold uint64
	// availableHugepages are those that the kubelet mistakes for available memory, as it does up to 1.36.
	availableHugepages uint64
}

// evictionRuleOf returns the rule by which a kubelet with the configuration c evicts pods from the node n for lack of
// memory.
func evictionRuleOf(n *node.Snapshot, c config.Effective) evictionRule {
	rule := evictionRule{limitsPods: c.LimitsPodsCgroup(), reserved: c.ReservedMemoryBytes()}
	rule.thresholdField, rule.threshold = c.MemoryThreshold(n.Machine.MemoryCapacity)
	rule.hardThreshold = c.HardMemoryThreshold(n.Machine.MemoryCapacity)
	if !c.GateOn(config.GateHugepageEviction) { // without the gate, the kubelet counts hugepages as available memory
		rule.availableHugepages = hugepageBytes(n)
	}
	return rule
}

// heldBack returns how much of the machine's memory pods cannot use without being evicted.
func (rule evictionRule) heldBack() uint64 {
	if !rule.limitsPods {
		return rule.threshold
	}
	return max(rule.threshold, rule.reserved+rule.hardThreshold)
}

func hugepageBytes(n *node.Snapshot) (total uint64) {
	for _, numaNode := range n.Machine.Nodes {
		for _, pages := range numaNode.Hugepages {
			total += pages.NumPages * pages.PageSizeKiB * 1024
		}
	}
	return total
}

func readableBytes(bytes uint64) string { return admission.FormatBytes(inventory.ClampAmount(bytes)) }

// comparesMemoryUse reports whether ckpt should compare the memory that is in use now with the kubelet's eviction
// threshold. That needs a question about the whole node, a kubelet that starts, and a known amount of memory. It makes
// no sense after a simulated drain, which frees an unknown amount.
func (ch checker) comparesMemoryUse() bool {
	isAboutWholeNode := ch.File == "" && ch.Node.Only == ""
	return isAboutWholeNode && ch.Start.Starts && !ch.drained && ch.Node.Machine.MemoryCapacity > 0
}

// memoryUsedByPods returns the working set of all pods, or 0 if that is unknown.
func (ch checker) memoryUsedByPods() uint64 {
	if !ch.Node.Running.HasRunningPods() {
		return 0
	}
	return ch.Node.Running.Room.UsedMemory
}

// memoryLeftToPods returns how much all pods together can use before the kubelet evicts one.
func (ch checker) memoryLeftToPods() uint64 {
	capacity := ch.Node.Machine.MemoryCapacity
	return capacity - min(evictionRuleOf(ch.Node, ch.settings()).heldBack(), capacity)
}

// memoryUseCheck is for pods that use more memory than the reservations and the eviction threshold leave them.
type memoryUseCheck struct{ baseCheck }

// find returns a problem if the pods together use more memory now than the started kubelet allows before it evicts one.
func (ch memoryUseCheck) find() []problem.Problem {
	used := ch.memoryUsedByPods()
	if used == 0 || !ch.comparesMemoryUse() || used <= ch.memoryLeftToPods() {
		return nil
	}
	// The problem is uncertain because the use can fall before the kubelet starts.
	found := finding.MemoryInUse.At("memory", readableBytes(used), readableBytes(ch.memoryLeftToPods()))
	return []problem.Problem{{Uncertain: true, Finding: found}}
}

func (memoryUseCheck) describe(p problem.Problem) Problem {
	return Problem{headline: "may evict pods for lack of memory", cause: p.Finding.Message}
}

// candidates returns the only solution for pods that use too much memory: the operator moves pods away, or reserves
// less.
func (ch memoryUseCheck) candidates(problem.Problem) []candidate {
	text := "before the kubelet restarts, move pods away until the rest use less than " + readableBytes(ch.memoryLeftToPods()) +
		", or choose a lower memory reservation or eviction threshold"
	return []candidate{changing(ch.edit.choosing(Action{Kind: Manual, Text: text}, memoryRoomFields...))}
}

// evictionGap returns a gap if the kubelet may evict pods for lack of memory although memoryUseCheck cannot show it, and
// otherwise nil.
func (e evidence) evictionGap() *gap.Gap {
	if !e.comparesMemoryUse() {
		return nil
	}
	rule := evictionRuleOf(e.Node, e.settings())
	why := cmp.Or(e.doubtAboutNodeMemory(rule), e.doubtAboutPodMemory(rule))
	if why == nil {
		return nil
	}
	next := "check how much memory is in use: kubectl get --raw /api/v1/nodes/" + nodeArgument(e.Node) + "/proxy/stats/summary"
	return &gap.Gap{Part: gap.Admission, Err: why, Next: next}
}

// doubtAboutNodeMemory returns an error if the kubelet may evict pods because the node's available memory is below the
// rule's threshold, and otherwise nil. The eviction is not certain: ckpt takes the free memory from /proc/meminfo, and
// the kubelet may count more memory than that as available.
//
// A rule that the running kubelet already applies causes no such doubt. If the free memory is unknown, there is a doubt
// only if the threshold was raised.
func (e evidence) doubtAboutNodeMemory(rule evictionRule) error {
	free, threshold := e.Node.UnusedMemory, readableBytes(rule.threshold)
	if isFreeUnknown := free == 0; isFreeUnknown {
		// The pods run under the previous threshold, so only a higher one is a risk.
		if rule.threshold > e.previousEvictionRule().threshold {
			return fmt.Errorf("it is unknown whether the node has the %s of free memory that %s requires", threshold, rule.thresholdField)
		}
		return nil
	}
	countedHugepages := rule.availableHugepages // all of them or none, depending on the kubelet
	hasEnough := free+countedHugepages >= rule.threshold
	if hasEnough || e.isInForce(rule) {
		return nil
	}
	// Mention hugepages if they make the difference: the node would have enough memory if this kubelet counted them as available.
	if allHugepages := hugepageBytes(e.Node); free+allHugepages >= rule.threshold {
		return fmt.Errorf("the kubelet evicts pods below %s of free memory, and only %s is free outside hugepages",
			threshold, readableBytes(free))
	}
	return fmt.Errorf("the kubelet evicts pods below %s of free memory, and only %s is free", threshold, readableBytes(free))
}

// doubtAboutPodMemory returns an error if the kubelet may evict pods because together they use too much memory, and
// otherwise nil. It is for a node on which the pods' use is unknown, so that memoryUseCheck cannot decide. It estimates
// the most that the pods can be using from the node's free memory, and returns nil if the free memory is unknown too.
func (e evidence) doubtAboutPodMemory(rule evictionRule) error {
	n := e.Node
	if !rule.limitsPods || n.Running.Idle() {
		return nil
	}
	knowsPodUse, knowsNodeUse := e.memoryUsedByPods() > 0, n.UnusedMemory > 0
	if knowsPodUse || !knowsNodeUse {
		return nil
	}
	// Pods may use all memory except what the rule holds back. So they fit if at least that much is certainly not theirs.
	notUsedByPods := n.UnusedMemory + hugepageBytes(n)
	if rule.heldBack() <= notUsedByPods {
		return nil
	}
	// They also fit if they have as much room as under the previous kubelet, which has not evicted them.
	if rule.heldBack() <= e.previousEvictionRule().heldBack() {
		return nil
	}
	return fmt.Errorf("the kubelet evicts pods if together they use more than %s, and their current use is not known",
		readableBytes(e.memoryLeftToPods()))
}

// isInForce reports whether the running kubelet already evicts pods by this rule, so that a restart brings no new risk.
func (ch checker) isInForce(rule evictionRule) bool {
	n := ch.Node
	// Feature gates that the user only asks about are mixed into n.Configured, which then differs from what the kubelet has.
	knowsRunningConfig := n.Kubelet.StartedAsConfigured && len(n.AskedGates) == 0
	if !knowsRunningConfig {
		return false
	}
	runningRelease := cmp.Or(n.Kubelet.Release, ch.Start.Release)
	runningSettings := config.Resolve(n.Configured, runningRelease, nil)
	return rule == evictionRuleOf(n, runningSettings)
}

// previousEvictionRule returns the rule of the kubelet that has admitted the running pods.
func (ch checker) previousEvictionRule() evictionRule {
	if ch.isReconfigured() {
		if in, start := ch.previousStart(); start != nil {
			return evictionRuleOf(ch.Node, in.SettingsIn(start.Release))
		}
	}
	return evictionRuleOf(ch.Node, ch.settings())
}
