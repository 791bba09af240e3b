package assess

import (
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// Without the release, ckpt cannot know which format an adapted file needs.
func TestFixAdaptsNoFileForAnUnknownRelease(t *testing.T) {
	n := newResultNode(t, resultNode.addCPUs, resultNode.hideRelease)
	if fix := n.planFix(FixOptions{AllowLoss: true}); len(fix.Plan.Changes) > 0 {
		t.Errorf("the fix would %s", fix.Plan.Changes[0].What())
	}
}

func TestKubeletThatStillFailsHasNoUnsolvedLosses(t *testing.T) {
	n := newResultNode(t, resultNode.addCPUs, resultNode.emptyMemoryFile)
	fix := n.planFix(FixOptions{Files: []string{startup.CPUManagerState, startup.AllocatedPods}})
	if losses := fix.UnsolvedLosses(); !fix.After.Main.Stops || losses != nil {
		t.Errorf("stops: %t, losses: %q; want a kubelet that fails, and so harms no pod", fix.After.Main.Stops, losses)
	}
}

// A loss that the user has accepted must not hold up the start once more.
func TestAcceptedLossLeavesTheStartSafe(t *testing.T) {
	fix := newResultNode(t, resultNode.removePinnedCPU, resultNode.hidePods).planFix(FixOptions{AllowLoss: true})
	if !fix.Plan.Lossy() || !fix.After.SparesRunningPods() {
		t.Errorf("lossy: %t, outcome %v; want a loss, and then a safe start", fix.Plan.Lossy(), fix.After.Outcome)
	}
}

func TestRepairOfOnlyTheFilesIsOfferedWithItsCost(t *testing.T) {
	offline := func(n resultNode) { n.removePinnedCPU(); n.Machine.Offline = []int{3} }
	policyOff := func(n resultNode) { n.configure(func(c *config.Config) { c.CPUManagerPolicy = "none" }) }
	for name, c := range map[string]struct {
		changes []resultChange
		dir     *NamedDir
		want    string
	}{
		"an offline CPU":          {[]resultChange{offline}, nil, "ckpt fix --allow-loss"},
		"a named directory":       {[]resultChange{offline}, &NamedDir{Path: "copy"}, "copy"},
		"a policy turned off":     {[]resultChange{policyOff}, nil, "ckpt fix --allow-loss"},
		"no pod runs":             {[]resultChange{offline, resultNode.reboot}, nil, ""},
		"the loss is advised":     {[]resultChange{resultNode.removePinnedCPU}, nil, ""},
		"the kubelet still fails": {[]resultChange{offline, func(n resultNode) { n.Directories = map[string]bool{startup.MemoryManagerState: true} }}, nil, ""},
	} {
		command, costs := newResultNode(t, c.changes...).planFix(FixOptions{Dir: c.dir}).LossyAlternative()
		wantResultText(t, name, command, c.want)
		if command != "" && !slices.ContainsFunc(costs, func(cost string) bool { return strings.Contains(cost, "CPUs") }) {
			t.Errorf("%s: the costs %q do not say that the pod loses its CPUs", name, costs)
		}
	}
}

// A pod that returns without its devices is not rejected, so a list of failed pods would not show it.
func TestStepAfterStartFindsPodsWithoutDevices(t *testing.T) {
	n := newResultNode(t, resultNode.reboot)
	n.giveGPU("app")
	delete(n.Files, startup.DeviceCheckpoint)
	wantResultText(t, "step", n.assess(Options{}).StepAfterStart(), "once the device plugins have registered")
}

func TestPodListIsSuggestedOnlyIfItMayHelp(t *testing.T) {
	var unassessed *Result
	wantResultText(t, "no assessment", unassessed.FixWithPodList(), "")
	wantResultText(t, "no assessment", unassessed.VerifyCommand(), "ckpt verify")
	wantResultText(t, "a healthy node", newResultNode(t).assess(Options{}).FixWithPodList(), "")
	wantResultText(t, "an unknown role", newResultNode(t, resultNode.awaitTrainer).assess(Options{}).FixWithPodList(), "--pods -")
}
