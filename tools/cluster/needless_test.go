//go:build linux

package main

import (
	"errors"
	"net"
	"os"
	"slices"
	"testing"
)

func TestNeedlessStepsAreWrong(t *testing.T) {
	const deletesBoth = `{"answers":[{"actions":[{"kind":"restart-pods","pods":[{"uid":"a"},{"uid":"b"}]}]}]}`
	const setsGate = `{"answers":[{"actions":[{"kind":"set-config","file":"f","field":"featureGates.Gate"}]}]}`
	for name, c := range map[string]struct {
		advice string
		fix    *repair
		record recording
		want   class
	}{
		"only the rejected pod is deleted":  {deletesBoth, nil, recording{Outcome: started(podStopped, "a")}, lossy},
		"a healthy pod is deleted too":      {deletesBoth, nil, recording{Outcome: started(podStopped, "a"), Deleted: []string{"b"}}, badAdvice},
		"a moved pod is gone for good":      {deletesBoth, nil, recording{Outcome: started(podMoved, "a"), Destroyed: []string{"a"}}, badAdvice},
		"a critical pod is stopped in vain": {drainsForA, nil, recording{StoppedCritical: "cni", Unheeded: new(started(podStopped, "a"))}, badAdvice},
		"the drain saves a pod":             {drainsForA, nil, recording{Outcome: started(""), Unheeded: new(started(podStopped, "a"))}, right},
		"the drain lets the kubelet start":  {drainsForA, nil, recording{Outcome: started(""), Unheeded: &outcome{}}, right},
		"the drain saves nothing":           {drainsForA, nil, recording{Outcome: started(""), Unheeded: new(started(""))}, badAdvice},
		"the setting saves a pod":           {setsGate, nil, recording{Outcome: started(""), Unheeded: new(started(podMoved, "a"))}, right},
		"the setting saves nothing":         {setsGate, nil, recording{Outcome: started(""), Unheeded: new(started(""))}, falseAlarm},
		"fix refuses before the stop":       {`{}`, &repair{exit: 1}, recording{}, uncertain},
		"fix refuses after the stop":        {`{}`, &repair{exit: 1}, recording{Stranded: true}, badAdvice},
	} {
		said := answers{alone: answerOf(t, 1, c.advice), advised: answerOf(t, 1, c.advice), repair: c.fix}
		c.record.Steps = said.advised.steps()
		if got, _ := c.record.verdicts(said); got.class != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestHealthyPods(t *testing.T) {
	before := view{pods: map[string]pod{}, held: map[string]held{"plain/app": {}, "stopping/app": {}}}
	now := view{pods: map[string]pod{}, held: map[string]held{"plain/app": {}}}
	for name, change := range map[string]func(*pod){
		"plain":       func(*pod) {},
		"stopping":    func(*pod) {},
		"moved":       func(*pod) {},
		"intruder":    func(*pod) {},
		"failed":      func(p *pod) { p.Status.Phase = "Failed" },
		"replaced":    func(p *pod) { p.Metadata.UID = "new" },
		"terminating": func(p *pod) { p.Metadata.DeletionTimestamp = "soon" },
	} {
		var p pod
		p.Metadata.Name, p.Metadata.UID, p.Status.Phase = name, name, "Running"
		before.pods[name] = p
		change(&p)
		now.pods[name] = p
	}
	r := recording{Outcome: outcome{Harms: []harm{{Pod: "moved", Kind: podMoved}, {Pod: "intruder", Kind: podIntrudes}}}}
	r.Question.Set = object{"memoryManagerPolicy": "Static"} // that is no reason to recreate a pod
	if got := r.healthyPods(before, now); !slices.Equal(got, []string{"intruder", "plain"}) {
		t.Errorf("got %v", got)
	}
}

func TestDestroyedPods(t *testing.T) {
	running := func(name, owner, restartPolicy string) (p pod) {
		p.Metadata.Name, p.Spec.RestartPolicy, p.Status.Phase = name, restartPolicy, "Running"
		if owner != "" {
			p.Metadata.OwnerReferences = []struct{ UID string }{{owner}}
		}
		return p
	}
	got := destroyedPods([]pod{
		running("web", "web", "Always"), running("bare", "", "Always"), running("job", "job", "Never"),
		running("db-0", "db", "Always"), running("db-1", "db", "Always"),
	})
	if want := []string{"bare", "db-0", "db-1", "job"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAnotherDeleteCommandIsAnotherPlan(t *testing.T) {
	byName := []action{{Kind: "restart-pods", Run: "kubectl delete pod a"}}
	failedOnly := []action{{Kind: "restart-pods", Run: "kubectl delete pods --field-selector status.phase=Failed"}}
	if sameSteps(byName, failedOnly) {
		t.Error("what one command deleted says nothing about the other")
	}
}

func TestRestartsByHand(t *testing.T) {
	a := []namedPod{{Name: "a"}}
	for _, c := range []struct {
		step action
		want bool
	}{
		{action{Text: "restart a", Pods: a}, true},
		{action{Text: "restart b", Pods: []namedPod{{Name: "b"}}}, false},
		{action{Text: "if the kubelet rejects a, restart it", Pods: a, IfRejected: true}, false},
		{action{Text: "if a has no entry, recreate it", Pods: a}, false},
		{action{Run: "kubectl delete pod a", Pods: a}, false},
	} {
		if got := c.step.restartsByHand("a"); got != c.want {
			t.Errorf("%+v: got %t", c.step, got)
		}
	}
}

func TestCrashingKubeletHasNotComeUp(t *testing.T) {
	t.Chdir(t.TempDir()) // the absolute path may be too long for a socket
	const dir = "var/lib/kubelet/device-plugins"
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: dir + "/kubelet.sock"})
	if err != nil {
		t.Fatal(err)
	}
	if err := awaitDeviceManager(".", func() bool { return false }); err != nil {
		t.Errorf("a kubelet that listens: %v", err)
	}

	listener.SetUnlinkOnClose(false) // a killed kubelet leaves its socket behind
	listener.Close()
	looks := 0
	endsAfterFirstLook := func() bool {
		looks++
		return looks > 1
	}
	if err := awaitDeviceManager(".", endsAfterFirstLook); !errors.Is(err, errKubeletEnded) {
		t.Errorf("a kubelet that ends before it listens: got %v, want %v", err, errKubeletEnded)
	}
}
