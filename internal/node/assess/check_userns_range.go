package assess

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// idRangeCheck is for a kubelet that exits because it refuses its range of user IDs, or because a pod has IDs outside that range.
type idRangeCheck struct{ baseCheck }

// rangeAndRules returns the range that the kubelet uses, and what it demands of that range.
func (ch idRangeCheck) rangeAndRules() (config.IDRange, config.IDRules) {
	rules, _ := ch.settings().IDRules()
	if configured := ch.Node.UserNamespaces.Range; configured != nil {
		return *configured, rules
	}
	return rules.DefaultRange(), rules
}

func (ch idRangeCheck) find() []problem.Problem {
	n := ch.Node
	mayLackSubuid := ch.nodeShowsMore() || n.SOS
	if mayLackSubuid || !ch.readsUserNamespaces() || !ch.knowsIDsPerPod() {
		return nil
	}
	if _, hasRange := ch.settings().IDRules(); !hasRange {
		return nil
	}
	ids, rules := ch.rangeAndRules()
	if len(n.UserNamespaces.BadFiles) > 0 || rules.FaultOf(ids) != config.IDRangeIsValid {
		return []problem.Problem{{Stops: true, Finding: finding.UserNamespaceRange.At("", ch.whyRefused())}}
	}
	var outside []startup.Holder
	for uid, first := range sorted.All(ch.firstIDsOfPods()) {
		if !ids.Contains(first) {
			outside = append(outside, startup.Holder{Pod: uid})
		}
	}
	if outside == nil {
		return nil
	}
	return []problem.Problem{{Stops: true, Pods: outside, Finding: finding.UserNamespaceOutside.At("", namedPods(n, outside), ch.whereRangeIs())}}
}

// firstIDsOfPods returns the first ID of each pod, by UID. It leaves out the records that userNamespaceCheck reports.
func (ch idRangeCheck) firstIDsOfPods() map[string]int64 {
	perPod, _ := ch.settings().IDsPerPod()
	firstIDs := map[string]int64{}
	for uid, length := range ch.Node.UserNamespaces.Lengths {
		if first, isKnown := ch.Node.UserNamespaces.FirstIDs[uid]; isKnown && int64(length) == perPod {
			firstIDs[uid] = int64(first)
		}
	}
	return firstIDs
}

func (ch idRangeCheck) whereRangeIs() string {
	ids, rules := ch.rangeAndRules()
	if ids == rules.DefaultRange() && rules.FaultOf(ids) == config.IDRangeIsValid {
		return fmt.Sprintf("this release uses at most the IDs %d to %d, whatever /etc/subuid says", ids.First, ids.End()-1)
	}
	return fmt.Sprintf("/etc/subuid gives the kubelet %d IDs, starting at %d", ids.Count, ids.First)
}

// rangeFaults completes a sentence that starts with /etc/subuid or /etc/subgid.
var rangeFaults = map[node.FileFault]string{
	node.NoRange:       " has no line for it",
	node.SeveralRanges: " has several lines for it",
	node.OtherRange:    " gives it a different range than /etc/subuid",
}

func (ch idRangeCheck) whyRefused() string {
	var faults []string
	for _, bad := range ch.Node.UserNamespaces.BadFiles {
		faults = append(faults, bad.Path+rangeFaults[bad.Fault])
	}
	if faults != nil {
		return "the user kubelet exists, but " + strings.Join(faults, ", and ")
	}
	ids, rules := ch.rangeAndRules()
	fault, isDefault := rules.FaultOf(ids), ch.Node.UserNamespaces.Range == nil
	fitting := int(ids.Count / rules.PerPod)
	shortage := fmt.Sprintf("enough for %d %s, but maxPods is %d", fitting, words.Plural(fitting, "pod", "pods"), rules.MaxPods)
	switch {
	case isDefault && fault == config.IDRangeUnaligned:
		return fmt.Sprintf("%s is %d, but must be a power of two unless /etc/subuid sets a range", config.IDsPerPodField, rules.PerPod)
	case isDefault:
		return fmt.Sprintf("with %s %d, the IDs are %s", config.IDsPerPodField, rules.PerPod, shortage)
	case fault == config.IDRangeUnaligned:
		return fmt.Sprintf("%s, but both numbers must be positive multiples of %d", ch.whereRangeIs(), rules.PerPod)
	case fault == config.IDRangeTooSmall:
		return ch.whereRangeIs() + ". That is " + shortage
	}
	return ch.whereRangeIs() + ", but this release refuses a range that reaches the last ID, 4294967295"
}

func (ch idRangeCheck) describe(p problem.Problem) Problem {
	if isOneOf(p, finding.UserNamespaceRange) {
		return Problem{headline: "the range of user IDs is not valid", details: []string{ch.whyRefused()}, sumsUpDetails: true}
	}
	return Problem{headline: podsHave(ch.Node, p.Pods, "user IDs outside the kubelet's range"), cause: ch.whereRangeIs(), details: ch.allNames(p.Pods)}
}

func (ch idRangeCheck) candidates(p problem.Problem) []candidate {
	if isOneOf(p, finding.UserNamespaceOutside) {
		return ch.drainingOrGoingBack(p.Pods, "the release and the range in /etc/subuid and /etc/subgid")
	}
	ids, rules := ch.rangeAndRules()
	if len(ch.Node.UserNamespaces.BadFiles) > 0 {
		return []candidate{changing(ch.correctingRange("give the user kubelet exactly one line kubelet:FIRST:COUNT, the same in both files"))}
	}
	if ch.Node.UserNamespaces.Range != nil {
		return []candidate{changing(ch.correctingRange("correct the line for kubelet"))}
	}
	// maxPods gives way only if the user asks to raise it, or if no other number of IDs per pod would help.
	perPod := rules.NearestPerPod()
	if rules.FaultOf(ids) == config.IDRangeTooSmall && (ch.asksAbout("maxPods") || perPod == rules.PerPod) {
		return []candidate{givingUp(ch.edit.set("maxPods", fmt.Sprint(ids.Count/rules.PerPod)))}
	}
	return []candidate{givingUp(ch.edit.set(config.IDsPerPodField, fmt.Sprint(perPod)))}
}

// correctingRange states the rules, and proposes no numbers. Only the operator knows which IDs other programs use.
func (ch idRangeCheck) correctingRange(instruction string) Action {
	_, rules := ch.rangeAndRules()
	text := fmt.Sprintf("in /etc/subuid and /etc/subgid, %s. The first ID and the count must be positive "+
		"multiples of %d, and the count must be at least %d", instruction, rules.PerPod, rules.PerPod*rules.MaxPods)
	if rules.AvoidsLastID {
		text += ". Their sum must be less than 4294967296"
	}
	widest := rules.DefaultRange()
	widest.Count -= widest.Count % rules.PerPod
	// A pod that no valid range can include is a problem of its own.
	if inUse := filter(slices.Sorted(maps.Values(ch.firstIDsOfPods())), widest.Contains); len(inUse) > 0 {
		text += fmt.Sprintf(". The range must include the IDs %d to %d, because pods use them", inUse[0], inUse[len(inUse)-1]+rules.PerPod-1)
	}
	return Action{Kind: Manual, Text: ch.whereToStep(inNodeShell) + text, preparesEdits: true,
		effect: func(n *node.Snapshot) { n.UserNamespaces.Range, n.UserNamespaces.BadFiles = &widest, nil }}
}
