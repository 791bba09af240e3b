//go:build linux

package main

import (
	"slices"
	"strings"
	"testing"
)

// listOfPods has an idle pod with a device, an idle Guaranteed pod, and a running pod whose init container had a device.
const listOfPods = `{"items":[
	{"metadata":{"name":"gpu","uid":"gpu"},"spec":{"containers":[{"resources":{"limits":{"example.com/gpu":"1"}}}]},
		"status":{"phase":"Running","containerStatuses":[{"name":"crashing","state":{"running":{}}}]}},
	{"metadata":{"name":"db","uid":"db"},"status":{"phase":"Running","qosClass":"Guaranteed"}},
	{"metadata":{"name":"web","uid":"web"},"spec":{"initContainers":[{"resources":{"limits":{"example.com/gpu":"1"}}}]},
		"status":{"phase":"Running","containerStatuses":[{"name":"app","state":{"running":{}}}]}}]}`

func warningOf(pod string) string {
	return `{"kubelets":[{"starts":true}],"findings":[{"code":"any","severity":"warning","message":"ns/` + pod + ` may be rejected"}]}`
}

func alarmOf(pod, reason string) string {
	return `{"kubelets":[{"starts":true}],"admission":[{"pod":"` + pod + `","rejection":{"reason":"` + reason + `"}}]}`
}

func TestIdlePodsGetWarningsAndNoAlarms(t *testing.T) {
	const forDevice = "UnexpectedAdmissionError"
	for name, c := range map[string]struct {
		kind    trialKind
		exit    int
		answer  string
		outcome outcome
		want    class
	}{
		"warning":                         {restartTrial, 0, warningOf("gpu"), started(""), right},
		"warning that comes true":         {restartTrial, 0, warningOf("gpu"), started(podStopped, "gpu"), right},
		"warning before an upgrade":       {upgradeTrial, 0, warningOf("gpu"), started(podStopped, "gpu"), right},
		"no warning":                      {restartTrial, 0, starts, started(podStopped, "gpu"), falseAllClear},
		"warning of a running pod":        {restartTrial, 0, warningOf("web"), started(podStopped, "web"), falseAllClear},
		"warning of what a change does":   {editTrial, 0, warningOf("db"), started(podStopped, "db"), falseAllClear},
		"warning of what a reboot does":   {rebootTrial, 0, warningOf("gpu"), started(podStopped, "gpu"), falseAllClear},
		"alarm":                           {restartTrial, 1, alarmOf("gpu", forDevice), started(podStopped, "gpu"), falseAlarm},
		"alarm before an upgrade":         {upgradeTrial, 1, alarmOf("gpu", forDevice), started(""), falseAlarm},
		"alarm of a running pod":          {restartTrial, 1, alarmOf("web", forDevice), started(""), uncertain},
		"alarm of what a change would do": {editTrial, 1, alarmOf("gpu", "OutOfcpu"), started(""), uncertain},
	} {
		r := recording{Question: question{Kind: c.kind}, Outcome: c.outcome, files: map[string]string{podsFile: listOfPods}}
		if got, _ := r.verdicts(answers{alone: answerOf(t, c.exit, c.answer)}); got.class != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestFixMayRejectAnIdlePodThatItWarnsOf(t *testing.T) {
	r := recording{Question: question{Kind: fixTrial}, Outcome: started(podStopped, "gpu"), files: map[string]string{podsFile: listOfPods}}
	for after, want := range map[string]class{warningOf("gpu"): right, starts: harmfulFix} {
		fix := &repair{Written: true, rehearsal: rehearsal{after: answerOf(t, 0, after)}}
		if got, _ := r.verdicts(answers{repair: fix}); got.class != want {
			t.Errorf("%s: got %v, want %s", after, got, want)
		}
	}
}

func TestAllowLossMustProtectSomething(t *testing.T) {
	const (
		forRepair = `{"answers":[{"actions":[{"kind":"run-fix","allowLoss":true,"pods":[{"uid":"POD"}]}]}]}`
		forStart  = `{"answers":[{"actions":[{"kind":"run-fix","allowLoss":true},{"kind":"restart-pods","ifRejected":true,"pods":[{"uid":"POD"}]}]}]}`
	)
	for name, c := range map[string]struct {
		advice, pod, file string
		withoutPolicy     []string
		want              class
	}{
		"no policy":                    {forRepair, "db", cpuFile, []string{cpuFile}, badAdvice},
		"a static policy":              {forRepair, "db", cpuFile, []string{memoryFile}, uncertain},
		"an idle pod with a device":    {forStart, "gpu", cpuFile, nil, badAdvice},
		"its device file is damaged":   {forStart, "gpu", deviceFile, nil, uncertain},
		"a running pod, and no policy": {forStart, "web", cpuFile, []string{cpuFile}, uncertain},
	} {
		r := recording{Question: question{Kind: fixTrial, Files: []string{c.file}, Damage: emptied},
			WithoutPolicy: c.withoutPolicy, files: map[string]string{podsFile: listOfPods}}
		said := answers{alone: answerOf(t, 1, strings.Replace(c.advice, "POD", c.pod, 1)), repair: &repair{exit: 1}}
		if got, _ := r.verdicts(said); got.class != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestARunHasTheStatesThatInviteNeedlessCaution(t *testing.T) {
	seen := map[string]bool{}
	for number := 1; number <= 150; number++ {
		n := planNode(1, number, strings.Split(currentReleases, ","))
		for _, trial := range n.trials {
			for _, w := range trial.visitors {
				seen[string(w.shape)] = true
			}
			if trial.Damage != "" {
				seen[string(trial.Kind)+" "+string(trial.Damage)] = true
			}
		}
	}
	want := []string{string(deviceCrashes), string(deviceNoImage), string(pinnedCrashes), "loop deleted", "reboot emptied"}
	if missing := slices.DeleteFunc(want, func(state string) bool { return seen[state] }); len(missing) > 0 {
		t.Errorf("no trial has %q", missing)
	}
}
