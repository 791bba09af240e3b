package assess

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

func checkerOfHealthyNode(t *testing.T) checker {
	t.Helper()
	r, err := Node(t.Context(), testNode(staticPolicy, 4), Options{})
	if err != nil {
		t.Fatal(err)
	}
	return r.mainChecker()
}

func TestDoubtsAboutAdmissionAreWorded(t *testing.T) {
	type doubts = []admission.UnknownOutcome
	full := &admission.Rejection{Reason: "OutOfcpu", Detail: "the node is full"}
	for _, tt := range []struct {
		doubts       doubts
		begins, ends string
	}{
		{doubts{{Pod: "a", Rejection: full}, {Pod: "b", Rejection: full}}, "2 pods may be rejected (OutOfcpu)", "b"},
		{doubts{{Pod: "a", Rejection: full}, {Pod: "b", Why: "no spec"}}, "a may be rejected (OutOfcpu)", "is also uncertain"},
		{doubts{{Pod: "a", Why: "no spec", Replaced: true}}, "the admission of a is uncertain", replacedCause},
		{doubts{{Why: "no specs"}}, "it is unknown whether the start affects pods", "no specs"},
	} {
		ch := checkerOfHealthyNode(t)
		ch.cache.admission = &admission.Outcome{Unknown: tt.doubts}
		if got := possibleImpact(ch.evidence().admissionGap()); !strings.HasPrefix(got, tt.begins) || !strings.HasSuffix(got, tt.ends) {
			t.Errorf("got %q, want %q ... %q", got, tt.begins, tt.ends)
		}
	}
}

func TestMovedPodsAreNamedIfTheHeadlineOnlyCountsThem(t *testing.T) {
	pods := holdersOf([]string{"first", "second", "third", "fourth", "fifth"})
	described := checkerOfHealthyNode(t).describe(problem.Problem{Code: finding.PodLevelMoved.Code, File: startup.CPUManagerState, Pods: pods})
	if got := described.Message(); !strings.Contains(got, "move 5 pods") || !strings.Contains(got, "first") {
		t.Errorf("got %q, want the number of the pods and their names", got)
	}
}
