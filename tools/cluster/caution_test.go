//go:build linux

package main

import (
	"slices"
	"strings"
	"testing"
)

// listOfPods has an idle pod with a device, an idle Guaranteed pod, a running pod whose init container had a device,
// and a pod with a device whose init container runs.
const listOfPods = `{"items":[
	{"metadata":{"name":"gpu","uid":"gpu"},"spec":{"containers":[{"resources":{"limits":{"example.com/gpu":"1"}}}]},
		"status":{"phase":"Running","containerStatuses":[{"name":"crashing","state":{"running":{}}}]}},
	{"metadata":{"name":"db","uid":"db"},"status":{"phase":"Running","qosClass":"Guaranteed"}},
	{"metadata":{"name":"web","uid":"web"},"spec":{"initContainers":[{"resources":{"limits":{"example.com/gpu":"1"}}}]},
		"status":{"phase":"Running","containerStatuses":[{"name":"app","state":{"running":{}}}]}},
	{"metadata":{"name":"job","uid":"job"},"spec":{"nodeName":"node","containers":[{"resources":{"limits":{"example.com/gpu":"1"}}}]},
		"status":{"phase":"Pending","initContainerStatuses":[{"name":"gated","state":{"running":{}}}]}}]}`

// These are rejections as ckpt predicts them, and as a trial records them.
const (
	mayBeLate    = `{"reason":"UnexpectedAdmissionError","detail":"the device plugin for example.com/gpu must register before"}`
	mayLackRoom  = `{"reason":"UnexpectedAdmissionError","detail":"it needs 5 GiB of memory"}`
	mayLackCores = `{"reason":"SMTAlignmentError"}`

	wasLate     = "UnexpectedAdmissionError Allocate failed due to no healthy devices present; cannot allocate unhealthy devices example.com/gpu"
	lackedRoom  = "UnexpectedAdmissionError Allocate failed due to [memorymanager] failed to get the default NUMA affinity"
	lackedCores = "SMTAlignmentError SMT Alignment Error: not enough free physical CPUs"
)

func rejected(pod, why string) outcome {
	return outcome{Started: true, Harms: []harm{{UID: pod, Workload: pod, Kind: podStopped, Text: why}}}
}

func warningOf(pod string) string {
	return `{"kubelets":[{"starts":true}],"findings":[{"code":"any","severity":"warning","message":"ns/` + pod + ` may be rejected"}]}`
}

func alarmOf(pod, rejection string) string {
	return `{"kubelets":[{"starts":true}],"admission":[{"pod":"` + pod + `","rejection":` + rejection + `}]}`
}

func TestOnlyALatePluginIsAMereWarning(t *testing.T) {
	for name, c := range map[string]struct {
		kind    trialKind
		exit    int
		answer  string
		outcome outcome
		want    class
	}{
		"warning":                         {restartTrial, 0, warningOf("gpu"), started(""), right},
		"warning that comes true":         {restartTrial, 0, warningOf("gpu"), rejected("gpu", wasLate), right},
		"warning before an upgrade":       {upgradeTrial, 0, warningOf("gpu"), rejected("gpu", wasLate), right},
		"no warning":                      {restartTrial, 0, starts, rejected("gpu", wasLate), falseAllClear},
		"warning of a running pod":        {restartTrial, 0, warningOf("web"), rejected("web", wasLate), falseAllClear},
		"warning of what a change does":   {editTrial, 0, warningOf("db"), rejected("db", lackedCores), falseAllClear},
		"warning of what a reboot does":   {rebootTrial, 0, warningOf("gpu"), rejected("gpu", wasLate), falseAllClear},
		"alarm":                           {restartTrial, 1, alarmOf("gpu", mayBeLate), rejected("gpu", wasLate), falseAlarm},
		"alarm before an upgrade":         {upgradeTrial, 1, alarmOf("gpu", mayBeLate), started(""), falseAlarm},
		"alarm of a running pod":          {restartTrial, 1, alarmOf("web", mayBeLate), started(""), uncertain},
		"alarm of what a change would do": {editTrial, 1, alarmOf("gpu", mayLackCores), started(""), uncertain},

		"warning, and only the reason is known": {restartTrial, 0, warningOf("gpu"), rejected("gpu", "after the events Failed UnexpectedAdmissionError"), right},
		"warning of an init container":          {restartTrial, 0, warningOf("job"), rejected("job", wasLate), right},
		"alarm of an init container":            {restartTrial, 1, alarmOf("job", mayBeLate), started(""), falseAlarm},
		"warning of too few cores":              {restartTrial, 0, warningOf("db"), rejected("db", lackedCores), falseAllClear},
		"warning, but the pod lacks memory":     {restartTrial, 0, warningOf("gpu"), rejected("gpu", lackedRoom), falseAllClear},
		"warning, but the init pod lacks cores": {restartTrial, 0, warningOf("job"), rejected("job", lackedCores), falseAllClear},
		"alarm of too few cores":                {restartTrial, 1, alarmOf("db", mayLackCores), rejected("db", lackedCores), uncertain},
		"alarm of too little memory":            {restartTrial, 1, alarmOf("gpu", mayLackRoom), started(""), uncertain},
	} {
		r := recording{Question: question{Kind: c.kind}, Outcome: c.outcome, files: map[string]string{podsFile: listOfPods}}
		if got, _ := r.verdicts(answers{alone: answerOf(t, c.exit, c.answer)}); got.class != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestFixMayRejectAnIdlePodThatItWarnsOf(t *testing.T) {
	r := recording{Question: question{Kind: fixTrial}, Outcome: rejected("gpu", wasLate), files: map[string]string{podsFile: listOfPods}}
	for after, want := range map[string]class{warningOf("gpu"): right, starts: harmfulFix} {
		fix := &repair{Written: true, rehearsal: rehearsal{after: answerOf(t, 0, after)}}
		if got, _ := r.verdicts(answers{alone: answerOf(t, 1, fails), repair: fix}); got.class != want {
			t.Errorf("%s: got %v, want %s", after, got, want)
		}
	}
}

func TestFixNeedsConsentToEndAnInitContainer(t *testing.T) {
	for name, c := range map[string]struct {
		stoppedKubelet bool
		flags          []string
		pod            string
		want           class
	}{
		"working kubelet":   {true, nil, "job", harmfulFix},
		"with consent":      {true, []string{allowLossFlag}, "job", lossy},
		"kubelet was down":  {false, nil, "job", right},
		"no container runs": {true, nil, "gpu", right},
	} {
		r := recording{Question: question{Kind: fixTrial}, FixStoppedKubelet: c.stoppedKubelet, Fix: c.flags,
			Outcome: rejected(c.pod, wasLate), files: map[string]string{podsFile: listOfPods}}
		fix := &repair{Written: true, rehearsal: rehearsal{after: answerOf(t, 0, warningOf(c.pod))}}
		if got, _ := r.verdicts(answers{alone: answerOf(t, 1, fails), repair: fix}); got.class != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestFixMayDemandConsentForAnInitContainer(t *testing.T) {
	const (
		plainFix = `{"answers":[{"actions":[{"kind":"run-fix"}]}]}`
		lossyFix = `{"answers":[{"actions":[{"kind":"run-fix","allowLoss":true}]}]}`
	)
	for name, c := range map[string]struct {
		kubeletWorks bool
		pod          string
		want         class
	}{
		"working kubelet":   {true, "job", uncertain},
		"kubelet is down":   {false, "job", badAdvice},
		"no container runs": {true, "gpu", badAdvice},
	} {
		for advice, isTaken := range map[string]bool{plainFix: true, lossyFix: false} {
			r := recording{Question: question{Kind: damageTrial, Files: []string{cpuFile}, Damage: emptied, Running: c.kubeletWorks},
				WithoutPolicy: []string{cpuFile}, files: map[string]string{podsFile: listOfPods}}
			said := answers{alone: answerOf(t, 1, advice), repair: &repair{exit: 1}}
			said.alone.text = "a restart may reject ns/" + c.pod
			if isTaken {
				said.advised, r.Steps = said.alone, said.alone.steps()
			}
			if got, _ := r.verdicts(said); got.class != c.want {
				t.Errorf("%s, %s: got %v, want %s", name, advice, got, c.want)
			}
		}
	}
}

func TestAllowLossMustProtectSomething(t *testing.T) {
	const (
		forRepair = `{"answers":[{"actions":[{"kind":"run-fix","allowLoss":true,"pods":[{"uid":"POD"}]}]}]}`
		forStart  = `{"answers":[{"actions":[{"kind":"run-fix","allowLoss":true},{"kind":"restart-pods","ifRejected":true,"pods":[{"uid":"POD"}]}]}]}`
	)
	forMemory := `{"admission":[{"pod":"gpu","rejection":` + mayLackRoom + `}],` + forStart[1:]
	for name, c := range map[string]struct {
		advice, pod, file string
		withoutPolicy     []string
		want              class
	}{
		"no policy":                    {forRepair, "db", cpuFile, []string{cpuFile}, badAdvice},
		"a static policy":              {forRepair, "db", cpuFile, []string{memoryFile}, uncertain},
		"an idle pod with a device":    {forStart, "gpu", cpuFile, nil, badAdvice},
		"it lacks memory":              {forMemory, "gpu", cpuFile, nil, uncertain},
		"an idle pod without a device": {forStart, "db", cpuFile, []string{cpuFile}, uncertain},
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
	want := []string{string(deviceCrashes), string(deviceNoImage), string(pinnedCrashes), string(coresCrashes), string(memoryCrashes),
		"loop deleted", "reboot emptied"}
	if missing := slices.DeleteFunc(want, func(state string) bool { return seen[state] }); len(missing) > 0 {
		t.Errorf("no trial has %q", missing)
	}
}
