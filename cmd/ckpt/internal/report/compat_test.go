package report

import (
	"errors"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// snapshotAfter reads the healthy test node after a change.
func snapshotAfter(t *testing.T, change func(*fakenode.Node)) *node.Snapshot {
	t.Helper()
	snap, err := host.Read(t.Context(), host.Options{Root: fakenode.Situation{Make: change}.Tree(t, nil)})
	if err != nil {
		t.Fatal(err)
	}
	return snap
}

// startAfter makes a Start as a caller of an earlier release does.
func startAfter(t *testing.T, change func(*fakenode.Node)) *Start {
	t.Helper()
	snap := snapshotAfter(t, change)
	input := snap.Input
	input.Releases = []string{snap.Kubelet.Release}
	answers, err := startup.Start(input)
	if err != nil {
		t.Fatal(err)
	}
	find := func(input startup.Input) *remedy.Plan {
		plan, err := remedy.Find(t.Context(), input)
		if err != nil {
			t.Fatal(err)
		}
		return &plan
	}
	return &Start{Node: snap, Answer: answers[0], Plan: find(input), Find: find}
}

func TestStartAndFixOfACaller(t *testing.T) {
	type result struct {
		told, afterFix               Outcome
		stops, advised, restartHarms bool
	}
	for name, c := range map[string]struct {
		change func(*fakenode.Node)
		want   result
	}{
		"healthy":             {func(*fakenode.Node) {}, result{told: Good, afterFix: Good}},
		"a corrupt file":      {fakenode.EditCPUNumber, result{told: Bad, afterFix: Good, stops: true, advised: true}},
		"a bad configuration": {func(n *fakenode.Node) { n.Config["cpuManagerPolicy"] = "fast" }, result{told: Bad, afterFix: Bad, stops: true, restartHarms: true}},
	} {
		start := startAfter(t, c.change)
		start.Node.Kubelet.Running = true
		told, fix := start.Tell(), &Fix{Node: start}
		if got := (result{told.Outcome, fix.Outcome(), told.Stops, start.Advised(), fix.RestartHarms()}); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestOutcomeOfAFixOfFiles(t *testing.T) {
	changed := []Fixed{{Path: "cpu_manager_state"}}
	for name, c := range map[string]struct {
		fix  Fix
		want Outcome
	}{
		"written":            {Fix{Files: changed, Written: true}, Good},
		"a dry run":          {Fix{Files: changed, DryRun: true}, Bad},
		"nothing to do":      {Fix{DryRun: true}, Good},
		"left broken":        {Fix{Files: []Fixed{{Left: "truncated"}}}, Bad},
		"failed":             {Fix{Err: errors.New("the disk is full")}, Bad},
		"refused":            {Fix{Refused: true}, Bad},
		"the unit is masked": {Fix{Obstacle: "masked"}, Bad},
	} {
		if got := c.fix.Outcome(); got != c.want || c.fix.RestartHarms() {
			t.Errorf("%s: got %v, want %v and a harmless restart", name, got, c.want)
		}
	}
}

func TestPlainEnvAndHidePods(t *testing.T) {
	withEnv := snapshotAfter(t, func(n *fakenode.Node) {
		n.Files[fakenode.AllocatedFile] = n.Recorded("allocated/1.38/pod-env-only")
	})
	if got := PlainEnv(withEnv, true); len(got) != 1 {
		t.Errorf("got %v, want a finding for a pod with variables", got)
	}
	if got := PlainEnv(snapshotAfter(t, func(*fakenode.Node) {}), true); len(got) > 0 {
		t.Errorf("got %v, want no finding without variables", got)
	}
	const pods = "Q2hlY2twb2ludA"
	for _, text := range []string{`{"podList":"` + pods + `","n":7}`, `{"n":7,"podList":"` + pods} {
		if got := HidePods(text); strings.Contains(got, pods) || !strings.Contains(got, `"n":7`) {
			t.Errorf("%s becomes %s, want only the pods hidden", text, got)
		}
	}
}

func TestMetricsOfAnAnswerWithoutItsNode(t *testing.T) {
	var out strings.Builder
	answer := NodeAnswer{Told: []Told{{Outcome: Good, Release: "1.36"}}}
	if err := WriteNode(&out, Prom, answer, Options{}); err != nil || !strings.Contains(out.String(), `release="1.36"`) {
		t.Errorf("error %v, metrics:\n%s", err, &out)
	}
}

func TestExplainingANodeTwiceGivesTheSameText(t *testing.T) {
	explained := Explained{NodeAnswer: NodeAnswer{Told: []Told{{Outcome: Bad, Release: "1.36", Sentence: " will not start."}}}}
	explained.Answers = []startup.Result{{Release: "1.36", Error: "checkpoint is corrupted"}}
	var first, second strings.Builder
	err := errors.Join(ExplainNode(&first, explained, Options{}), ExplainNode(&second, explained, Options{}))
	if err != nil || !strings.Contains(first.String(), "checkpoint is corrupted") || first.String() != second.String() {
		t.Errorf("error %v, first:\n%s\nsecond:\n%s", err, &first, &second)
	}
}
