//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func answerOf(t *testing.T, exit int, text string) answer {
	t.Helper()
	a := answer{exit: exit}
	if err := json.Unmarshal([]byte(text), &a); err != nil {
		t.Fatal(err)
	}
	return a
}

const (
	starts    = `{"kubelets":[{"starts":true}]}`
	fails     = `{"kubelets":[{"starts":false}]}`
	undecided = `{"kubelets":[{"undecided":"no /sys"}]}`
	warns     = `{"kubelets":[{"starts":true}],"findings":[{"code":"request-above-limit","severity":"warning"}]}`
	willLoseA = `{"kubelets":[{"starts":true}],"admission":[{"pod":"a","certain":true}]}`
	mayLoseA  = `{"kubelets":[{"starts":true}],"admission":[{"pod":"a"}]}`
	mayLoseB  = `{"kubelets":[{"starts":true}],"admission":[{"pod":"b"}]}`
)

func started(kind harmKind, uids ...string) outcome {
	o := outcome{Started: true}
	for _, uid := range uids {
		o.Harms = append(o.Harms, harm{UID: uid, Kind: kind, Text: uid})
	}
	return o
}

func TestJudgeAnswer(t *testing.T) {
	tests := []struct {
		exit    int
		answer  string
		outcome outcome
		want    class
	}{
		{0, starts, started(""), right},
		{0, starts, outcome{}, falseAllClear},
		{0, starts, started(podMoved, "a"), falseAllClear},
		{0, starts, started(podIntrudes, "a"), falseAllClear},
		{0, starts, started(podReplaced, "a"), right},
		{0, warns, started(""), falseWarning},
		{1, fails, outcome{}, right},
		{1, fails, started(""), falseAlarm},
		{1, willLoseA, started(podStopped, "a"), right},
		{1, willLoseA, started(podReplaced, "a"), right},
		{1, willLoseA, started(""), falseAlarm},
		{1, willLoseA, started(podStopped, "a", "b"), falseAllClear},
		{1, mayLoseA, started(""), uncertain},
		{1, mayLoseA, started(podStopped, "a"), uncertain},
		{1, mayLoseA, outcome{}, falseAllClear},
		{1, strings.Replace(willLoseA, "{", `{"findings":[{"code":"start-undecided"}],`, 1), started(podStopped, "a", "b"), uncertain},
		{3, undecided, started(podStopped, "a"), uncertain},
	}
	for _, tt := range tests {
		r := recording{Outcome: tt.outcome}
		if got := r.judgeAnswer(answerOf(t, tt.exit, tt.answer)).class; got != tt.want {
			t.Errorf("exit code %d with %s, then %+v: got %s, want %s", tt.exit, tt.answer, tt.outcome.Harms, got, tt.want)
		}
	}
}

func TestNoteAnnouncesOnlyRestarts(t *testing.T) {
	for _, c := range []struct {
		note string
		harm harmKind
		want class
	}{
		{"the kubelet restarts all containers", podRestarted, right},
		{"the kubelet restarts all containers", podStopped, falseAllClear},
		{"the kubelet restarts static pods: ns/b", podRestarted, falseAllClear},
	} {
		a, r := answerOf(t, 0, starts), recording{Outcome: started(c.harm, "a")}
		a.text = c.note
		if got := r.judgeAnswer(a).class; got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestJudgeRepair(t *testing.T) {
	const rebuilds = `{"written":true,"files":[{"file":"f","loses":[{"pod":"a"}]}]}`
	rebuilt := []string{"f 1234"}
	plain, atBoot := question{Kind: fixTrial}, question{Kind: rebootTrial, Reboot: reboot{Fix: true}}
	tests := []struct {
		name     string
		question question
		fix      repair
		text     string
		plan     []string
		outcome  outcome
		want     class
	}{
		{"no harm", plain, repair{}, rebuilds, rebuilt, started(""), right},
		{"harm without --allow-loss", plain, repair{}, rebuilds, rebuilt, started(podMoved, "a"), harmfulFix},
		{"harm that only verify had named", plain, repair{}, rebuilds, rebuilt, started(podStopped, "b"), harmfulFix},
		{"harm that fix named", plain, repair{exit: 1, rehearsal: rehearsal{after: answerOf(t, 1, mayLoseB)}}, rebuilds, rebuilt, started(podStopped, "b"), lossy},
		{"no start", plain, repair{}, rebuilds, rebuilt, outcome{}, harmfulFix},
		{"damage not noticed", plain, repair{}, `{}`, nil, started(podMoved, "a"), falseAllClear},
		{"refused", plain, repair{exit: 1}, `{}`, nil, outcome{}, uncertain},
		{"not what was tried", plain, repair{}, rebuilds, nil, started(""), otherPlan},
		{"too little hardware", atBoot, repair{}, rebuilds, rebuilt, started(podStopped, "b"), uncertain},
		{"worse than no file", atBoot, repair{}, rebuilds, rebuilt, started(podLockedOut, "b"), harmfulFix},
	}
	for _, tt := range tests {
		if err := json.Unmarshal([]byte(tt.text), &tt.fix); err != nil {
			t.Fatal(err)
		}
		if tt.fix.Written {
			tt.fix.plan = rebuilt
		}
		r := recording{Question: tt.question, Plan: tt.plan, Outcome: tt.outcome}
		if got, _ := r.verdicts(answers{alone: answerOf(t, 1, mayLoseB), repair: &tt.fix}); got.class != tt.want {
			t.Errorf("%s: got %v, want %s", tt.name, got, tt.want)
		}
	}
}

func TestOnlyTrueAndUsefulAnswersPass(t *testing.T) {
	clear, unknown := answerOf(t, 0, starts), answerOf(t, 3, undecided)
	healthy := recording{Question: question{Kind: restartTrial}, Outcome: started("")}
	for name, c := range map[string]struct {
		answer answer
		last   recording
		passes bool
	}{
		"right":          {clear, healthy, true},
		"always unknown": {unknown, healthy, false},
		"one is wrong":   {clear, recording{Outcome: started(podStopped, "a")}, false},
	} {
		var all tally
		for _, r := range []recording{healthy, healthy, c.last} {
			all.add(io.Discard, &r, answers{alone: c.answer, withPods: c.answer})
		}
		if err := all.print(io.Discard); (err == nil) != c.passes {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestAFewUnsettledTrialsPass(t *testing.T) {
	for count, passes := range map[int]bool{10: true, 11: false} {
		all := slices.Concat(
			slices.Repeat(tally{{withPods: verdict{class: right}}}, 200-count),
			slices.Repeat(tally{{withPods: verdict{class: unsettled}}}, count))
		var report strings.Builder
		if err := all.print(&report); (err == nil) != passes || !strings.Contains(report.String(), fmt.Sprint(count, " more did not settle")) {
			t.Errorf("%d of 200 unsettled: got %v after\n%s", count, err, &report)
		}
	}
}

func TestARunHasTheFragileWorkloads(t *testing.T) {
	var all []workload
	for number := range 80 {
		plan := planNode(1, number, strings.Split(currentReleases, ","))
		all = slices.Concat(all, plan.residents, plan.trials[0].visitors)
	}
	for name, is := range map[string]func(workload) bool{
		"pod without a controller": func(w workload) bool { return w.kind == "Pod" && w.shape == plain },
		"running Job": func(w workload) bool {
			return w.kind == "Job" && w.shape == batch && w.spec["restartPolicy"] == "Never"
		},
		"pair of replicas":   func(w workload) bool { return w.replicas == 2 },
		"critical DaemonSet": func(w workload) bool { return w.kind == "DaemonSet" && w.spec["priorityClassName"] == criticalClass },
	} {
		if !slices.ContainsFunc(all, is) {
			t.Errorf("no node has a %s", name)
		}
	}
}

func TestHealthyChanges(t *testing.T) {
	short, long := answerOf(t, 0, starts), answerOf(t, 0, starts)
	short.text, long.text = "answer\n", "answer\n  note\n"
	var all tally
	for _, r := range []recording{
		{Question: question{Kind: editTrial}, Outcome: started("")},
		{Question: question{Kind: editTrial}, Outcome: started(podStopped, "a")},
		{Question: question{Kind: editTrial, Set: object{manifestsField: "/"}}, Outcome: started("")},
		{Question: question{Kind: restartTrial}, Outcome: started("")},
	} {
		all.add(io.Discard, &r, answers{alone: long, withPods: short})
	}
	if healthy := all.count(func(j judged) bool { return j.healthyChange }); healthy != 1 || all[0].quietAlone || !all[0].quietWithPods {
		t.Errorf("got %+v", all)
	}
}

func TestQuietAnswers(t *testing.T) {
	for _, c := range []struct {
		note      string
		restarted []string
		want      bool
	}{
		{"the kubelet restarts static pods: ns/a and ns/b", []string{"a", "b"}, true},
		{"the kubelet restarts static pods: ns/a and ns/b", []string{"a"}, false},
		{"the kubelet restarts all containers", []string{"a"}, true},
		{"the kubelet restarts all containers", nil, false},
		{"the kubelet restarts containers with resizePolicy RestartContainer", []string{"a"}, false},
		{"something else about ns/a", []string{"a"}, false},
	} {
		a := answer{text: "answer\n  note   " + c.note + "\n"}
		if got := a.isQuiet(c.restarted); got != c.want {
			t.Errorf("%q after the restart of %v: quiet is %t, want %t", c.note, c.restarted, got, c.want)
		}
	}
}

func TestLawOfPods(t *testing.T) {
	clear, unknown, down := answerOf(t, 0, starts), answerOf(t, 3, undecided), answerOf(t, 1, fails)
	will, may, other := answerOf(t, 1, willLoseA), answerOf(t, 1, mayLoseA), answerOf(t, 1, mayLoseB)
	for i, pair := range [][2]answer{{clear, clear}, {will, will}, {may, will}, {may, clear}, {unknown, down}, {unknown, will}} {
		if breach := breachOfLaw(pair[0], pair[1]); breach != "" {
			t.Errorf("pair %d should keep the law, but %s", i, breach)
		}
	}
	for i, pair := range [][2]answer{{clear, may}, {clear, unknown}, {will, may}, {will, clear}, {down, clear}, {may, other}} {
		if breachOfLaw(pair[0], pair[1]) == "" {
			t.Errorf("pair %d should break the law", i)
		}
	}
}

func TestSeedDecidesThePlan(t *testing.T) {
	releases := []string{"1.32", "1.34"}
	for number := range 200 {
		plan := planNode(1, number, releases)
		if !reflect.DeepEqual(plan, planNode(1, number, releases)) {
			t.Fatalf("node %d should have the same plan each time", number)
		}
		for _, trial := range plan.trials[:len(plan.trials)-1] {
			if trial.Kind.isLast() {
				t.Errorf("node %d: no trial may come after one of kind %s", number, trial.Kind)
			}
		}
	}
}

func TestHalfOfTheTrialsAreIndirect(t *testing.T) {
	kinds, total := map[trialKind]int{}, 0
	for number := range 1000 {
		for _, trial := range planNode(1, number, []string{"1.32", "1.33", "1.34"}).trials {
			kinds[trial.Kind]++
			total++
		}
	}
	indirect := kinds[policyTrial] + kinds[editTrial] + kinds[rebootTrial] + kinds[manifestTrial] + kinds[resizeTrial] + kinds[loopTrial]
	if percent := 100 * indirect / total; len(kinds) != 12 || percent < 47 || percent > 53 {
		t.Errorf("got %v", kinds)
	}
}
