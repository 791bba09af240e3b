//go:build linux

package main

import (
	"slices"
	"strings"
	"testing"
)

const checkedRestart = `{"answers":[{"simulated":true,"actions":[{"kind":"drain","run":"kubectl drain"},
	{"kind":"manual","run":"sudo ckpt verify"},{"kind":"restart-service","text":"if the answer is good, restart the kubelet"}]}]}`

func TestJudgeCheckBeforeRestart(t *testing.T) {
	for _, c := range []struct {
		title string
		trial recording
		want  class
	}{
		{"held back after a failed drain", recording{DrainFailed: true, HeldBack: &objection{Exit: 1}, Outcome: started("")}, right},
		{"held back too late", recording{DrainFailed: true, HeldBack: &objection{Exit: 1}, Outcome: started(podStopped, "a")}, harmfulFix},
		{"restarted after a failed drain", recording{DrainFailed: true, Outcome: started(podStopped, "a")}, harmfulFix},
		{"bad answer after a good drain", recording{HeldBack: &objection{Exit: 1}}, badAdvice},
		{"unknown answer after a good drain", recording{HeldBack: &objection{Exit: 3}}, uncertain},
	} {
		said := answers{advised: answerOf(t, 1, checkedRestart)}
		c.trial.Steps = said.advised.steps()
		if got, _ := c.trial.verdicts(said); got.class != c.want {
			t.Errorf("%s: got %v, want %s", c.title, got, c.want)
		}
	}
}

func TestOperatorFollowsTheConditionOfAStart(t *testing.T) {
	for text, heldBackBy := range map[string][]int{
		"if the answer is good (exit code 0), restart the kubelet":  {1, 3},
		"unless the answer is bad (exit code 1), start the kubelet": {1},
		"start the kubelet": nil,
	} {
		for _, exit := range []int{0, 1, 3} {
			op := operator{record: &recording{}, last: objection{Exit: exit}}
			if isHeldBack := op.objectionTo(action{Text: text}) != nil; isHeldBack != slices.Contains(heldBackBy, exit) {
				t.Errorf("%q after exit code %d: held back is %t", text, exit, isHeldBack)
			}
		}
	}
}

func TestAdviceWithoutTheCheckIsAnotherPlan(t *testing.T) {
	checked := answerOf(t, 1, checkedRestart)
	unchecked := answerOf(t, 1, strings.Replace(checkedRestart, `{"kind":"manual","run":"sudo ckpt verify"},`, "", 1))
	r := recording{Steps: checked.steps(), Outcome: started("")}
	if got, _ := r.verdicts(answers{advised: unchecked}); got.class != otherPlan {
		t.Errorf("without the recorded check: got %v", got)
	}
	r.Steps = unchecked.steps()
	if got, _ := r.verdicts(answers{advised: checked}); got.class != right {
		t.Errorf("with a new check: got %v", got)
	}
}

func TestSharedDevices(t *testing.T) {
	var train, serve pod
	train.Metadata.Name, serve.Metadata.Name = "train", "serve"
	got := sharedDevices(view{pods: map[string]pod{"train": train, "serve": serve}}, map[string][]string{
		"train/app": {"gpu-0", "gpu-1"}, "new-0/app": {"gpu-1"}, "serve/init": {"gpu-2"}, "serve/app": {"gpu-2"}})
	if len(got) != 1 || got[0].Text != "train/app uses gpu-1, which new-0/app has got too" {
		t.Errorf("got %+v, want only the harm to train", got)
	}
}

func TestARunHasSlowKubeletsAndValidButWrongFiles(t *testing.T) {
	const nodes = 200
	releases := []string{"1.36", "1.37", "1.38"}
	slow, deviceDamage := map[string]int{}, map[damage]bool{}
	for number := 1; number <= nodes; number++ {
		n := planNode(1, number, releases)
		if n.config[reconcileField] == defaultReconcilePeriod {
			slow[n.release]++
		}
		if last := n.trials[len(n.trials)-1]; len(last.Files) == 1 && last.Files[0] == deviceFile {
			deviceDamage[last.Damage] = true
		}
	}
	for _, release := range releases {
		if 3*slow[release] < nodes/len(releases) {
			t.Errorf("%d nodes of %s have the default reconcile period, want at least a third", slow[release], release)
		}
	}
	if !deviceDamage[outdated] || !deviceDamage[forgotten] {
		t.Errorf("the device file is %v, want it outdated and forgotten too", deviceDamage)
	}
}

func TestALaterCheckMustNameThePods(t *testing.T) {
	said := answers{advised: answerOf(t, 1, `{"answers":[{"actions":[{"kind":"manual","run":"kubectl cordon node"},
		{"kind":"manual","run":"sudo ckpt verify","text":"check again and follow the new advice"},
		{"kind":"manual","text":"wait until every pod has ended"}]}]}`)}
	said.alone = said.advised
	for named, want := range map[string]class{"a": lossy, "b": harmfulFix} {
		r := recording{Steps: said.advised.steps(), Outcome: started(podMoved, "a"), NamedLater: []threat{{Pod: named}}}
		if got, _ := r.verdicts(said); got.class != want {
			t.Errorf("%s is named: got %v, want %s", named, got, want)
		}
	}
}
