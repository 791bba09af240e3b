package assess

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestAnswerSaysWhatWasNotChecked(t *testing.T) {
	const threshold = "evictionHard.nodefs.available=50%"
	failed := []factChange{serviceHasFailed}
	runtimeIsSilent := func(n *node.Snapshot) {
		n.Since.Config, n.RuntimeSocket = []string{node.ConfigFile}, "/run/typo.sock"
		n.Gaps = append(n.Gaps, gap.Gap{Part: gap.Runtime, Err: errors.New("no answer")})
	}
	wantAdvice(t, map[string]adviceCase{
		"a setting":                {Options: asking(threshold), want: []string{"unknown: ", "does not simulate", "everything that ckpt checks is in order"}},
		"a setting without effect": {tree: []treeChange{misspeltGate}, Options: asking(threshold), want: []string{"bad: "}, omits: []string{"does not simulate"}},
		"a failed service and a loss": {tree: []treeChange{containersRun, deleted(fakenode.CPUFile)}, facts: failed,
			want: []string{"bad: ", "cpu_manager_state is missing", "note: to see why the kubelet has failed"}, omits: []string{"is in order"}},
		"a failed service and a good file": {facts: failed, Options: Options{File: fakenode.CPUFile},
			want: []string{"good: ", "note: kubelet.service has failed for another reason"}},
		"an edited endpoint": {tree: []treeChange{containersRun}, facts: []factChange{runtimeIsSilent}, want: []string{"edited containerRuntimeEndpoint"}},
		"only the state files": {tree: []treeChange{copyLacksSys, func(n *fakenode.Node) { n.Config = nil }}, Options: Options{Copied: true},
			want: []string{"unknown: ", "can also see the kubelet's configuration", "the state files that were found are intact"}},
	})
}

func TestUncheckedSettingWithdrawsThePromiseOfAStart(t *testing.T) {
	effort.Long(t)
	c := adviceCase{Options: asking("evictionHard.nodefs.available=50%")}
	if a := resultOf(t, c.snapshot(t), c.Options).Main; a.Start.Starts || a.Start.Undecided == "" || a.Basis != "" {
		t.Errorf("starts: %t, undecided: %q, basis: %q; want an undecided start", a.Start.Starts, a.Start.Undecided, a.Basis)
	}
}

func TestUnknownFieldIsNamedBeforeALoss(t *testing.T) {
	effort.Long(t)
	c := adviceCase{tree: []treeChange{emptied(fakenode.CPUFile), configured("unheardOf", 1)}}
	wantInOrder(t, rowsOf(resultOf(t, c.snapshot(t), c.Options).Main), []string{"--allow-loss", "note: the configuration has unknown fields"}, nil)
}

func TestOnlyAnUpgradeGetsNotesOnTheReleaseAfterIt(t *testing.T) {
	effort.Long(t)
	if config.NewestRelease() != "1.37" {
		t.Skip("needs a feature gate that the release after the newest one removes")
	}
	fadingGate := configured("featureGates", fakenode.GatesOn("NodeSwap"))
	wantAdvice(t, map[string]adviceCase{
		"an upgrade": {tree: []treeChange{ofRelease136, fadingGate}, releases: []string{"1.37"}, want: []string{"will then refuse"}},
		"no change":  {tree: []treeChange{fadingGate}, want: []string{"good: "}, omits: []string{"will then refuse"}},
	})
}

func TestNotesOnRestarts(t *testing.T) {
	replaced := admission.Outcome{Replaced: []string{"a"}}
	for name, c := range map[string]struct {
		admission.Outcome
		change func(*Scenario)
		want   string
	}{
		"nothing restarts":   {},
		"an edited pod":      {Outcome: replaced, want: "because their manifests or the kubelet's release changed: a"},
		"an upgrade":         {replaced, func(s *Scenario) { s.Node.Kubelet.Version, s.Node.Releases = "v1.35.1", []string{testRelease} }, "normal when its release changes: a"},
		"a single file":      {Outcome: replaced, change: func(s *Scenario) { s.File = startup.CPUManagerState }},
		"a deleted manifest": {change: func(s *Scenario) { s.Node.Specs.ManifestDir = inventory.DirRead }, want: "no valid manifest: a"},
		"another hash":       {Outcome: admission.Outcome{Restarts: admission.Restarts{All: true}}, want: "restarts all containers"},
	} {
		s := scenarioOfPods(&inventory.Pod{UID: "a", LacksManifest: true})
		s.Start.Starts, s.cache.admission = true, &c.Outcome
		if c.change != nil {
			c.change(s)
		}
		if got := strings.Join(answerer{newChecker(s)}.restartNotes(), "; "); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestPodListCannotSettleALatePlugin(t *testing.T) {
	s := scenarioOfPods(&inventory.Pod{UID: "a", Presence: inventory.PresenceUnknown})
	s.cache.admission = &admission.Outcome{Unknown: []admission.UnknownOutcome{{Pod: "a", Rejection: &admission.Rejection{Cause: admission.PluginLate}}}}
	var w Wording
	answerer{newChecker(s)}.adviseOnSpecs(&w, &Answer{Outcome: Unknown, Gap: &gap.Gap{Part: gap.Admission}})
	wantInOrder(t, strings.Join(w.Notes, "\n"), []string{"not whether a device plugin registers in time"}, nil)
}

func TestFailedStartIsNamedBeforeALoss(t *testing.T) {
	got := distinctHeadlines([]Problem{{headline: "loss"}, {Problem: problem.Problem{Stops: true}, headline: "stop"}})
	if want := []string{"stop", "loss"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStartedKubeletIsNotStartedAgain(t *testing.T) {
	cordon, edit, cleanUp := Action{Text: "cordon", isCordon: true}, Action{Text: "edit"}, Action{Kind: RestartPods, Text: "clean up"}
	for want, actions := range map[string][]Action{
		"cordon, clean up":        {cordon, startKubeletAction(), cleanUp},
		"edit, start the kubelet": {edit, startKubeletAction()}, // the edit needs another start
		"":                        nil,
	} {
		a := Answer{Actions: actions, Wording: Wording{Fix: instructionTexts(actions)}}
		if got := strings.Join(a.OnceStarted().Fix, ", "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestReleasesShareAnAnswerThatDiffersOnlyInItsFlag(t *testing.T) {
	effort.Long(t)
	c := adviceCase{tree: []treeChange{ofRelease136, containersRun, emptied(fakenode.AllocatedFile)}, releases: []string{"1.34", "1.35"}}
	answers := resultOf(t, c.snapshot(t), c.Options).Answers
	wantInOrder(t, rowsOf(&answers[0]), []string{"note: to accept the risk instead: sudo ckpt fix --kubelet 1.34"}, nil)
	if !answers[0].IsLike(&answers[1]) {
		t.Errorf("want one answer for:\n%s\n%s", rowsOf(&answers[0]), rowsOf(&answers[1]))
	}
}

func TestWhatIsKnownToBeFree(t *testing.T) {
	gets := []admission.Placement{{CPUs: "2", DeviceNodes: []int{0}}}
	for doubt, want := range map[admission.Doubt][]string{admission.RequestsUnrecorded: {"CPUs", "devices"}, admission.PluginChooses: nil} {
		if got := (Fit{Fit: admission.Fit{Doubt: doubt, Containers: gets}}).KnownToBeFree(); !slices.Equal(got, want) {
			t.Errorf("%v: got %q, want %q", doubt, got, want)
		}
	}
}

func TestNewPodAfterAChangeOfSettings(t *testing.T) {
	effort.Long(t)
	pod := &inventory.Spec{Containers: []inventory.ContainerSpec{{Name: "app"}}}
	for setting, want := range map[string]string{
		"cpuManagerPolicyOptions.strict-cpu-reservation=true": "ckpt fix has adapted",
		"cpuManagerPolicy=none":                               "the node is drained",
	} {
		c := adviceCase{tree: []treeChange{containersRun}, Options: asking(setting)}
		n := c.snapshot(t)
		if got := resultOf(t, n, c.Options).Fits(pod, "").Assumes; !strings.HasPrefix(got, want) {
			t.Errorf("%s: assumes %q, want %q", setting, got, want)
		}
		withoutPlan, err := evaluate(n, c.Options, func(startup.Input) *remedy.Plan { return nil })
		if err != nil {
			t.Fatal(err)
		}
		if got := withoutPlan.Fits(pod, "").Outcome(); got != Unknown {
			t.Errorf("%s without a plan: got %v, want an unknown answer", setting, got)
		}
	}
}

func TestNewPodOnReleasesThatDisagree(t *testing.T) {
	for want, anyRelease := range map[string]bool{"kubectl get nodes": true, "only one release": false} {
		wantInOrder(t, stepsToNameRelease(anyRelease).Next, []string{want}, nil)
	}
}

func TestPodsAreNamedOrCounted(t *testing.T) {
	for want, uids := range map[string]string{"": "", "a has CPUs": "a", "a, b and c have CPUs": "a b c", "4 pods have CPUs": "a b c d"} {
		if got := podsHave(new(node.Snapshot), holdersOf(strings.Fields(uids)), "CPUs"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
