package repair

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestWorkingKubeletIsNotStranded(t *testing.T) {
	for _, c := range []struct {
		name       string
		unsettled  bool
		refusedFor time.Duration // how long the plan for a stopped kubelet is refused
		err        string
	}{
		{"the plan holds", true, 0, ""},
		{"a pod finishes starting", true, 9 * time.Second, ""},
		{"pods keep starting", true, time.Hour, "wait until they have finished"},
		{"waiting cannot help", false, time.Hour, "sudo systemctl stop kubelet"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, begin := newFakeNode(t, Running, "bad"), time.Now()
				onceStopped := func(context.Context) (Plan, error) {
					p := n.plan()
					if time.Since(begin) < c.refusedFor {
						p.Refusal = Loss
					}
					return p, nil
				}
				j := n.job()
				j.Plan.onceStopped, j.Plan.unsettled, j.Plan.beforeStop = onceStopped, c.unsettled, new(node.Snapshot)
				j.Replan = func(ctx context.Context) (Plan, error) {
					if n.phase == Running {
						return j.Plan, nil
					}
					return onceStopped(ctx)
				}
				err := fix(t.Context(), j)
				goesAhead := c.err == ""
				if n.now() != Running || j.Applied.Begun != goesAhead || j.Applied.Written != goesAhead || !strings.Contains(fmt.Sprint(err), c.err) {
					t.Errorf("phase %d, %+v, %v; want a running kubelet and the error %q", n.now(), j.Applied, err, c.err)
				}
			})
		})
	}
}

// A container on other CPUs than its entry counts only once no kubelet runs. The plan before the stop must foresee that,
// even if the CPU file has just been written.
func TestPlanOnceStoppedIsThePlanAfterTheStop(t *testing.T) {
	n, root := fakenode.New(t, nil), t.TempDir()
	n.StartContainers()
	n.Files[fakenode.MemoryFile] = []byte{}
	n.Write(root)
	plan := func(kubeletRuns bool, fileAge time.Duration) Plan {
		snap, err := host.Read(t.Context(), host.Options{Root: root})
		if err != nil {
			t.Fatal(err)
		}
		snap.Kubelet.Running, snap.Running.KubeletRuns = kubeletRuns, kubeletRuns
		snap.Running.Changed = snap.Running.At.Add(-fileAge)
		for _, pod := range snap.Running.Pods {
			for i, c := range pod.Containers {
				if c.Name == "sidecar" {
					pod.Containers[i].CPUs = cpuset.New(15)
				}
			}
		}
		p, err := ForNode(t.Context(), Request{Where: host.Options{Root: root}}, snap)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	for _, fileAge := range []time.Duration{10 * time.Second, time.Hour} {
		before, after := plan(true, fileAge), plan(false, fileAge)
		predicted, err := before.onceStopped(t.Context())
		if err != nil || len(before.Files) != 2 || !before.isConfirmedBy(after) || !predicted.isConfirmedBy(after) {
			t.Errorf("after %v, %d files are planned before the stop, %d are predicted (%v), and %d are planned after it; want the same two",
				fileAge, len(before.Files), len(predicted.Files), err, len(after.Files))
		}
	}
}

func TestFailedStartWithOldFilesPrintsSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := newFakeNode(t, Running, "bad").job()
		j.Replan = func(context.Context) (Plan, error) {
			return Plan{Refusal: OtherAdvice, recovery: []string{"set the policy back"}}, nil
		}
		if err := fix(t.Context(), j); !strings.Contains(fmt.Sprint(err), "take these steps:\n  set the policy back\n") {
			t.Errorf("got %v, want the steps that bring the kubelet back", err)
		}
	})
}

func TestAllowedLossDoesNotRestartIntoACrash(t *testing.T) {
	n, root := fakenode.New(t, nil), t.TempDir()
	n.UseFilesOf("1.36", "1.29/static-3pods")
	n.Config["cgroupsPerQOS"], n.Config["enforceNodeAllocatable"] = false, []string{"none"}
	n.Config["cpuManagerPolicy"] = "none"
	n.TurnOffMemoryManager()
	delete(n.Files, fakenode.CPUFile)
	n.Files[fakenode.AllocatedFile], n.Files[fakenode.ActuatedFile] = []byte{}, []byte{}
	n.Write(root)
	snap, err := host.Read(t.Context(), host.Options{Root: root})
	if err != nil {
		t.Fatal(err)
	}
	snap.Kubelet.Running = true
	plan, err := ForNode(t.Context(), Request{Where: host.Options{Root: root}, AllowLoss: true}, snap)
	if err != nil {
		t.Fatal(err)
	}
	j := Job{Plan: plan, AllowLoss: true}
	if _, err := j.passGate(Steps{Stop: true, Start: true}, Running, nil); !strings.Contains(fmt.Sprint(err), "this kubelet crashes") {
		t.Errorf("got %v, want a refusal that names the crash", err)
	}
}

func TestResumedUndoHoldsTheStartAsPlanned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNode(t, Stopped, "good")
		j := n.job()
		j.Plan.Scope, j.Plan.Risks = LastFix, unchecked // a later check finds no risk
		if err := j.writePending(); err != nil {
			t.Fatal(err)
		}
		err := fix(t.Context(), j)
		if !j.Steps.StartIsHeld || n.starts > 0 {
			t.Errorf("steps %+v, %d starts, %v; want the kubelet to stay stopped", j.Steps, n.starts, err)
		}
	})
}

func TestKubeletIsNotStoppedForAPlanThatTheUserHasNotSeen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNode(t, Running, "bad")
		j := n.job()
		j.Plan.onceStopped = func(context.Context) (Plan, error) {
			harmless := n.plan()
			harmless.Files[0].Why = "another change"
			return harmless, nil
		}
		j.Replan = func(context.Context) (Plan, error) { return j.Plan, nil }
		if err := fix(t.Context(), j); !errors.Is(err, ErrChanged) || j.Applied.Begun {
			t.Errorf("got %+v, %v; want no step, and an error that says the node has changed", j.Applied, err)
		}
	})
}

// A reading of the node can finish without an error although it was interrupted.
func TestInterruptDuringTheLastReadingStopsNothing(t *testing.T) {
	for name, scope := range map[string]Scope{"a node": WholeNode, "named files": NamedFiles, "an undo": LastFix} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, interrupt := context.WithCancel(t.Context())
				defer interrupt()
				n := newFakeNode(t, Running, "bad")
				j := n.job()
				j.Plan.Scope, j.Plan.beforeStop, j.Plan.onceStopped = scope, new(node.Snapshot), replanTo(n.plan())
				j.Replan = func(context.Context) (Plan, error) {
					interrupt()
					return j.Plan, nil
				}
				err := fix(ctx, j)
				if !errors.Is(err, context.Canceled) || j.Applied.Begun || j.Applied.Written || readPending(j.kubelet()) != nil {
					t.Errorf("got %+v, %v; want an interrupted job that has taken no step", j.Applied, err)
				}
			})
		})
	}
}

// The plan that is made after the stop needs to know the kubelet as it ran, also if the user has agreed to a predicted plan.
func TestPredictedPlanRemembersTheRunningKubelet(t *testing.T) {
	n := newFakeNode(t, Running, "bad")
	running, stopped := n.plan(), n.plan()
	stopped.Files[0].Why = "another change"
	running.onceStopped, running.beforeStop = replanTo(stopped), new(node.Snapshot)
	if got := running.withChangesAfterStop(t.Context()); !got.isSameAs(stopped) || got.beforeStop != running.beforeStop {
		t.Errorf("got %+v, want the predicted plan with the snapshot from before the stop", got)
	}
}

func TestRefusalForAnotherCauseIgnoresChangedManifests(t *testing.T) {
	risk := func(kind assess.RiskKind, pod string) []assess.Risk {
		return []assess.Risk{{Kind: kind, Pods: []string{pod}}}
	}
	touched := &node.Snapshot{ChangedManifests: []inventory.ChangedManifest{{Pod: "etcd", File: "/etcd.yaml", Touched: "/etcd.yaml"}}}
	j := newFakeNode(t, Running, "bad").job()
	for name, c := range map[string]struct {
		now, stopped []assess.Risk
		want         string
	}{
		"the pod is replaced":      {nil, risk(assess.AtAdmission, "etcd"), "sudo touch"},
		"another pod is rejected":  {nil, risk(assess.AtAdmission, "db"), "sudo systemctl stop"},
		"a file lacks the pod":     {nil, risk(assess.LostAssignments, "etcd"), "sudo systemctl stop"},
		"the user knows that risk": {risk(assess.AtAdmission, "etcd"), risk(assess.AtAdmission, "etcd"), "sudo systemctl stop"},
	} {
		if err := j.riskyStopError(Plan{beforeStop: touched, Risks: c.now}, Plan{Risks: c.stopped}); !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
