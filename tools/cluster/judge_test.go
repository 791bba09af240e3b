//go:build linux

package main

import (
	"encoding/json"
	"reflect"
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
		{3, undecided, started(podStopped, "a"), uncertain},
	}
	for _, tt := range tests {
		r := recording{Outcome: tt.outcome}
		if got := r.judgeAnswer(answerOf(t, tt.exit, tt.answer)).class; got != tt.want {
			t.Errorf("exit code %d with %s, then %+v: got %s, want %s", tt.exit, tt.answer, tt.outcome.Harms, got, tt.want)
		}
	}
}

func TestJudgeRepair(t *testing.T) {
	const rebuilds = `{"written":true,"files":[{"file":"f","loses":[{"pod":"a"}]}]}`
	rebuilt := []string{"f 1234"}
	tests := []struct {
		name    string
		fix     repair
		text    string
		intact  string
		plan    []string
		outcome outcome
		want    class
	}{
		{"no harm", repair{}, rebuilds, starts, rebuilt, started(""), right},
		{"harm without --allow-loss", repair{}, rebuilds, starts, rebuilt, started(podMoved, "a"), harmfulFix},
		{"harm that was allowed", repair{allowLoss: true}, rebuilds, starts, rebuilt, started(podMoved, "a"), right},
		{"harm to another pod", repair{allowLoss: true}, rebuilds, starts, rebuilt, started(podMoved, "b"), harmfulFix},
		{"harm of any restart", repair{}, rebuilds, mayLoseB, rebuilt, started(podStopped, "b"), right},
		{"no start", repair{}, rebuilds, starts, rebuilt, outcome{}, harmfulFix},
		{"damage not noticed", repair{}, `{}`, starts, nil, started(podMoved, "a"), falseAllClear},
		{"refused", repair{exit: 1}, `{}`, starts, nil, outcome{}, uncertain},
		{"not what was tried", repair{}, rebuilds, starts, nil, started(""), otherPlan},
	}
	for _, tt := range tests {
		if err := json.Unmarshal([]byte(tt.text), &tt.fix); err != nil {
			t.Fatal(err)
		}
		if tt.fix.Written {
			tt.fix.plan = rebuilt
		}
		r := recording{Plan: tt.plan, Outcome: tt.outcome}
		if got := r.judgeRepair(tt.fix, answerOf(t, 0, tt.intact)).class; got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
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
			if trial.Damage != "" {
				t.Errorf("node %d: only the last trial may damage a file, not trial %d", number, trial.number)
			}
		}
	}
}
