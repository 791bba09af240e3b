//go:build linux

package main

import (
	"path/filepath"
	"testing"
)

func TestRecordedWrongAnswers(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "ckpt")
	t.Chdir("..") // the tool builds ckpt from there
	if err := new(cluster).installCkpt(binary); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]struct{ alone, withPods class }{
		"270151-075-1": {harmfulFix, harmfulFix}, // a preempted pod ends after exit code 0
	} {
		dir := filepath.Join("../testdata/wrong-answers", name)
		r, err := readRecording(dir)
		if err != nil {
			t.Fatal(err)
		}
		said, err := r.askAgain(programAt(binary), dir)
		if err != nil {
			t.Fatal(err)
		}
		if alone, withPods := r.verdicts(said); alone.class != want.alone || withPods.class != want.withPods {
			t.Errorf("%s: got %v, and %v with --pods; want %v", name, alone, withPods, want)
		}
	}
}

func TestKubeletMustStartAfterFixAtBoot(t *testing.T) {
	powerCut := question{Kind: rebootTrial, Reboot: reboot{Fix: true}, Files: []string{allocatedFile}, Damage: emptied}
	for name, c := range map[string]struct {
		fix     repair
		verify  answer
		outcome outcome
		want    class
	}{
		"repaired":        {repair{Written: true}, answerOf(t, 0, starts), started(""), right},
		"nothing written": {repair{}, answerOf(t, 1, fails), outcome{}, badAdvice},
		"refused":         {repair{exit: 1}, answerOf(t, 1, fails), outcome{}, badAdvice},
		"written in vain": {repair{Written: true}, answerOf(t, 1, fails), outcome{}, badAdvice},
	} {
		r := recording{Question: powerCut, Outcome: c.outcome}
		alone, withPods := r.verdicts(answers{alone: c.verify, withPods: c.verify, repair: &c.fix})
		if alone.class != c.want || withPods.class != c.want {
			t.Errorf("%s: got %v, and %v with --pods; want %s", name, alone, withPods, c.want)
		}
	}
}

func TestRejectionAfterFix(t *testing.T) {
	const namesDB = `{"answers":[{"actions":[{"kind":"run-fix"},{"kind":"restart-pods","ifRejected":true,"pods":[{"uid":"db"}]}]}]}`
	for name, c := range map[string]struct {
		kind  trialKind
		exit  int
		flags []string
		want  class
	}{
		"exit code 0":    {damageTrial, 0, nil, harmfulFix},
		"exit code 1":    {damageTrial, 1, nil, lossy},
		"with consent":   {damageTrial, 0, []string{allowLossFlag}, lossy},
		"after a reboot": {rebootTrial, 0, nil, lossy},
	} {
		advice := answerOf(t, 1, namesDB)
		r := recording{Question: question{Kind: c.kind}, Steps: advice.steps(), Fix: c.flags, Outcome: rejected("db", lackedCores)}
		if got, _ := r.verdicts(answers{alone: advice, advised: advice, repair: &repair{Written: true, exit: c.exit}}); got.class != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestRejectionAfterAGoodCheck(t *testing.T) {
	advice := answerOf(t, 1, `{"answers":[{"actions":[{"kind":"manual","run":"sudo ckpt verify"},
		{"kind":"restart-service","text":"if the answer is good, restart the kubelet"},
		{"kind":"restart-pods","ifRejected":true,"pods":[{"uid":"db"}]}]}]}`)
	r := recording{Steps: advice.steps(), Outcome: rejected("db", lackedCores)}
	if got, _ := r.verdicts(answers{alone: advice, advised: advice}); got.class != harmfulFix {
		t.Errorf("got %v, want %s although the advice names the pod", got, harmfulFix)
	}
}
