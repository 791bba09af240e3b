package command

import (
	"fmt"
	"slices"
	"testing"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// TestSituations holds the decisions about each situation, without their wording.
func TestSituations(t *testing.T) {
	const file = "testdata/situations.txt"
	if !effort.Quick() {
		golden(t, file, transcript(t, decide))
		return
	}
	goldenTranscript(t, file, decide)
}

// decide assesses a situation, checks what has to hold for every result, and lists its decisions.
func decide(t *testing.T, s fakenode.Situation) string {
	where := host.Options{Root: s.Tree(t, runCkpt), Releases: s.FlagValues("--kubelet"), Settings: s.FlagValues("--set")}
	snap, err := host.Read(t.Context(), where)
	if err != nil {
		t.Fatal(err)
	}
	r, err := assess.Node(t.Context(), snap, assess.Options{Settings: where.Settings, File: s.File()})
	if err != nil {
		t.Fatal(err)
	}
	a := r.Main
	if bad := r.Outcome == assess.Bad; bad != (len(a.Problems) > 0) || bad != (len(a.Actions) > 0) {
		t.Errorf("outcome %s with %d problems and %d actions, want both exactly if it is bad", r.Outcome, len(a.Problems), len(a.Actions))
	}
	if r.Outcome != assess.Bad && (r.Outcome == assess.Unknown) != (a.Gap != nil) {
		t.Errorf("outcome %s with gap %v, want a gap exactly if it is unknown", r.Outcome, a.Gap)
	}
	var codes, kinds []string
	for _, p := range a.Problems {
		codes = append(codes, p.Code)
	}
	for _, action := range a.Actions {
		kinds = append(kinds, string(action.Kind))
	}
	text := fmt.Sprintf("%s\n  %s, stops: %t, problems: %v, actions: %v\n", s.Title, r.Outcome, a.Stops, codes, kinds)
	if r.Outcome != assess.Bad || !s.IsWholeNode() {
		return text
	}
	plan, err := repair.ForNode(t.Context(), repair.Request{Where: where}, snap)
	if err != nil {
		t.Fatal(err)
	}
	fix := plan.Assessment
	if fix.Plan.Lossy() && !plan.Refused() {
		t.Error("a plan with a loss is allowed, want it refused without AllowLoss")
	}
	var files []string
	for _, c := range fix.Plan.Changes {
		files = append(files, c.File)
	}
	slices.Sort(files)
	return text + fmt.Sprintf("  fix changes %v, refused: %t, then %s\n", files, plan.Refused(), fix.After.Outcome)
}
