package assess

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// The fake nodes of the command's tests do not reach all of these steps.
func TestStepsInWordsSayWhatIsAtStake(t *testing.T) {
	r, err := Node(t.Context(), withPinnedPod(t, testNode(staticPolicy, 4)), Options{})
	if err != nil {
		t.Fatal(err)
	}
	pods := []startup.Holder{{Pod: "pod"}}
	for title, p := range map[string]problem.Problem{
		"a pod that may be unpinned": {Cause: unpinned, Uncertain: true, Pods: pods},
		"an unpinned pod":            {Cause: unpinned, Pods: pods},
		"unknown pods with memory":   {File: startup.MemoryManagerState},
		"unknown pods with claims":   {File: startup.DRAManagerState},
	} {
		steps := newChecker(r.Main.scenario).cleanUpAfter(p)
		if len(steps) != 1 || !strings.Contains(steps[0].Text, "decide whether") || !strings.Contains(steps[0].Text, "may not come back") {
			t.Errorf("%s: the steps are %q, want one that leaves the decision to the operator", title, instructionTexts(steps))
		}
	}
}
