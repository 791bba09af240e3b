//go:build linux

package main

import (
	"slices"
	"strings"
	"testing"
)

const (
	fixes         = `{"answers":[{"actions":[{"kind":"run-fix"},{"kind":"run-fix","allowLoss":true,"instead":true,"pods":[{"uid":"a"}]}]}]}`
	fixesWithPods = `{"answers":[{"actions":[{"kind":"run-fix","text":"kubectl get pods | sudo ckpt fix --pods -"}]}]}`
	costsA        = `{"answers":[{"actions":[{"kind":"run-fix","allowLoss":true,"pods":[{"uid":"a"}]}]}]}`
	costsUnknown  = `{"answers":[{"actions":[{"kind":"run-fix","allowLoss":true}],"costs":["unknown"]}]}`
	drainsForA    = `{"answers":[{"actions":[{"kind":"drain","run":"kubectl drain"}]}],"admission":[{"pod":"a"}]}`
)

func TestJudgeAdvice(t *testing.T) {
	written := &repair{Written: true}
	for _, c := range []struct {
		advice  string
		fix     *repair
		outcome outcome
		want    class
	}{
		{fixes, written, started(""), right},
		{fixes, written, outcome{}, harmfulFix},
		{fixes, written, started(podMoved, "a"), harmfulFix},
		{fixes, &repair{exit: 1}, outcome{}, badAdvice},
		{costsA, written, started(""), lossy},
		{costsA, written, started(podMoved, "a"), lossy},
		{costsA, written, started(podMoved, "a", "b"), harmfulFix},
		{costsUnknown, written, started(podMoved, "a"), lossy},
		{drainsForA, nil, started(podStopped, "a"), harmfulFix},
	} {
		said := answers{alone: answerOf(t, 1, c.advice), advised: answerOf(t, 1, c.advice), repair: c.fix}
		r := recording{Steps: said.advised.steps(), Outcome: c.outcome}
		if r.Steps[0].AllowLoss {
			r.Fix = []string{allowLossFlag}
		}
		if got, _ := r.verdicts(said); got.class != c.want {
			t.Errorf("%s, then %s: got %v, want %s", c.advice, c.outcome, got, c.want)
		}
		if got, _ := r.verdicts(answers{}); got.class != otherPlan {
			t.Errorf("%s, replayed without advice: got %v", c.advice, got)
		}
	}
}

func TestNeedlessLossIsBadAdvice(t *testing.T) {
	said := answers{advised: answerOf(t, 1, costsA), withPods: answerOf(t, 1, fixesWithPods), repair: &repair{Written: true}}
	r := recording{Steps: said.advised.steps(), Fix: []string{allowLossFlag}, Outcome: started("")}
	if got, _ := r.verdicts(said); got.class != badAdvice {
		t.Errorf("got %v", got)
	}
}

func TestChooseAdvice(t *testing.T) {
	const barePod = `{"items":[{"status":{"phase":"Running"}}]}`
	for _, c := range []struct {
		alone, text, withPods, podList string
		takesPods                      bool
	}{
		{costsA, "", fixes, "", false},
		{undecided, "add --pods", fixes, "", true},
		{fixesWithPods, "--pods", fixesWithPods, "", false},
		{fixesWithPods, "--pods", costsA, "", true},
		{drainsForA, "", drainsForA, "", false},
		{drainsForA, "", drainsForA, barePod, true},
	} {
		said := answers{alone: answerOf(t, 1, c.alone), withPods: answerOf(t, 1, c.withPods)}
		said.alone.text, said.withPods.text = c.text, "with pods"
		if got := said.chooseAdvice(c.podList).text == "with pods"; got != c.takesPods {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestFixFlags(t *testing.T) {
	got := fixFlags("sudo kubectl get pods -A -o json | sudo ckpt fix --pods - --yes --kubelet 1.34")
	if !slices.Equal(got, []string{podsFlag, "--kubelet", "1.34"}) {
		t.Errorf("got %q", got)
	}
}

func TestEditYAML(t *testing.T) {
	const before = "evictionHard:\n  memory.available: 100Mi\n"
	for want, step := range map[string]action{
		before + "reservedSystemCPUs: \"0\"\n":     {Kind: "set-config", Field: "reservedSystemCPUs", YAML: `"0"`},
		before + "featureGates:\n  Gate: true\n":   {Kind: "set-config", Field: "featureGates.Gate", YAML: "true"},
		"evictionHard:\n  memory.available: 1Gi\n": {Kind: "set-config", Field: "evictionHard.memory.available", YAML: "1Gi"},
		"evictionHard: {}\n":                       {Kind: "remove-config", Field: "evictionHard.memory.available"},
	} {
		if got, err := editYAML([]byte(before), step); err != nil || string(got) != want {
			t.Errorf("%+v: got %q, %v; want %q", step, got, err, want)
		}
	}
}

func TestADoubtThatThePodsEndExcusesNoHarm(t *testing.T) {
	doubts := strings.Replace(fixesWithPods, `"actions"`, `"costs":["unknown"],"actions"`, 1)
	said := answers{advised: answerOf(t, 1, doubts), withPods: answerOf(t, 1, fixesWithPods), repair: &repair{}}
	r := recording{Steps: said.advised.steps(), Fix: []string{podsFlag}, Outcome: started(podMoved, "a")}
	if got, _ := r.verdicts(said); got.class != harmfulFix {
		t.Errorf("got %v", got)
	}
}

func TestCommandIsFoundAmongTheStepsOfANote(t *testing.T) {
	const command = "kubectl get pods -o json | sudo ckpt verify --pods -"
	note := "do this instead: kubectl cordon a; then check again: sudo " + command + "; then kubectl uncordon a"
	if got := verifyWithPods.FindString(note); got != command {
		t.Errorf("got %q, want %q", got, command)
	}
}

func TestOperatorWhoCannotMakeRoomAcceptsTheLoss(t *testing.T) {
	steps := answerOf(t, 1, `{"answers":[{"actions":[
		{"kind":"correct-config","text":"make room for the pods: raise maxPods"},
		{"kind":"run-fix","text":"ckpt fix"},
		{"kind":"run-fix","text":"ckpt fix --allow-loss","allowLoss":true,"instead":true},
		{"kind":"start-service","text":"unless the answer is bad (exit code 1), start the kubelet"}]}]}`).steps()
	if got, want := describe(steps), "ckpt fix --allow-loss; if the answer names no other problem, start the kubelet"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
