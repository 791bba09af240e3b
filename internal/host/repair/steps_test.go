package repair

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// realTempDir returns a temporary directory whose path has no links.
func realTempDir(t *testing.T) string {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func putFile(t *testing.T, path, content string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func replanTo(p Plan) func(context.Context) (Plan, error) {
	return func(context.Context) (Plan, error) { return p, nil }
}

func TestWhatAJobWrites(t *testing.T) {
	risk := func(kind assess.RiskKind) func(*fakeNode, *Job) {
		return func(_ *fakeNode, j *Job) { j.Plan.Risks = []assess.Risk{{Kind: kind, Doubt: true}} }
	}
	for _, c := range []struct {
		name     string
		from, to Phase
		setup    func(*fakeNode, *Job)
		written  bool
		err      string
	}{
		{"a refused plan", Stopped, Stopped, func(_ *fakeNode, j *Job) { j.Plan.Refusal = Loss }, false, ""},
		{"a failed unit that must not be stopped", Failed, Running, func(n *fakeNode, _ *Job) { n.constraints.NoStop = errInjected }, true, ""},
		{"an outage with missing evidence", Failed, Running, risk(assess.MissingEvidence), true, ""},
		{"an outage with a pod at risk", Failed, Failed, risk(assess.AtAdmission), false, "to find out more, run sudo ckpt verify"},
		{"nothing is left to fix", Stopped, Stopped, func(n *fakeNode, j *Job) { j.Replan = replanTo(Plan{Dir: n.dir}) }, false, ""},
		{"a loss appears before the stop", Running, Running, func(n *fakeNode, j *Job) {
			now := n.plan()
			now.Refusal, now.onceStopped = Loss, replanTo(Plan{Refusal: Loss})
			j.Plan.onceStopped, j.Replan = replanTo(n.plan()), replanTo(now)
		}, false, "the node has changed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newFakeNode(t, c.from, "bad")
				j := n.job()
				c.setup(n, j)
				err := fix(t.Context(), j)
				if (err == nil) != (c.err == "") || !strings.Contains(fmt.Sprint(err), c.err) || n.now() != c.to || j.Applied.Written != c.written {
					t.Errorf("phase %d, %+v, %v; want phase %d, written %t and the error %q", n.now(), j.Applied, err, c.to, c.written, c.err)
				}
			})
		})
	}
}

// What ckpt would change after a stop is no reason to stop a kubelet that needs no repair.
func TestStopAddsNoChangesToAnEmptyPlan(t *testing.T) {
	healthy := Plan{onceStopped: replanTo(Plan{Files: []rewrite.File{{Path: stateFiles[0]}}})}
	if got := healthy.withChangesAfterStop(t.Context()); len(got.Files) > 0 {
		t.Errorf("the plan writes %v", got.Files)
	}
}

func TestStartCountsOnlyOnceItHasLasted(t *testing.T) {
	for _, c := range []struct {
		name           string
		up             Phase
		upAt, failedAt time.Duration
	}{
		{"a slow start that fails after it listens", Running, 10 * time.Second, 11 * time.Second},
		{"an unseen kubelet that fails after some seconds", Active, 0, 4 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newFakeNode(t, Failed, "bad")
			n.afterStart = func(d time.Duration) Phase {
				switch {
				case d < c.upAt:
					return Starting
				case d < c.failedAt:
					return c.up
				}
				return Restarting
			}
			err := fix(t.Context(), n.job())
			if startErr, ok := errors.AsType[*StartError](err); !ok || startErr.TimedOut {
				t.Errorf("%s: got %v, want a failed start", c.name, err)
			}
		})
	}
}

func TestStepsAfterAJobThatLeavesTheKubeletStopped(t *testing.T) {
	const start = "sudo systemctl start kubelet agent"
	acceptsLoss := func(p *Plan) {
		accepted := map[string][]startup.Holder{startup.CPUManagerState: {{Pod: "pod"}}}
		p.Outlook, p.after = WillHarm, &assess.Result{Snapshot: &node.Snapshot{Input: startup.Input{Accepted: accepted}}}
	}
	for _, c := range []struct {
		name   string
		change func(*Plan)
		jobErr error
		want   string
	}{
		{"a safe start", func(*Plan) {}, nil, "[" + start + "]"},
		{"an unchecked start", func(p *Plan) { p.Outlook = Unsure }, nil, "[sudo ckpt verify unless the answer is bad"},
		{"an accepted loss", acceptsLoss, nil, "if the answer names no other problem"},
		{"a declined loss", func(p *Plan) { acceptsLoss(p); p.Refusal = NotConfirmed }, nil, "unless the answer is bad"},
		{"an error", func(*Plan) {}, errInjected, "run ckpt verify and follow its advice, then start the kubelet with: " + start},
	} {
		n := newFakeNode(t, Stopped, "bad")
		j := n.job()
		j.Plan.Live = false
		c.change(&j.Plan)
		if err := fix(t.Context(), j); err != nil {
			t.Fatal(err)
		}
		j.Steps.Dependents = []string{"agent.service"}
		err := j.Conclude(t.Context(), c.jobErr)
		if got := fmt.Sprint(j.Ending.Steps, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// The next undo may skip its writes only if the earlier one has made them, and has not ended.
func TestWhenAnUndoOnlyFinishesAnEarlierOne(t *testing.T) {
	for _, c := range []struct {
		name string
		run  func(*fakeNode, *Job) error
		want bool
	}{
		{"killed before its writes", func(_ *fakeNode, j *Job) error { return j.writePending() }, false},
		{"killed after its writes", func(_ *fakeNode, j *Job) error {
			return errors.Join(j.writePending(), j.writeFiles(context.Background()))
		}, true},
		{"ended with a failed start", func(_ *fakeNode, j *Job) error {
			if _, failed := errors.AsType[*StartError](fix(context.Background(), j)); !failed {
				return errors.New("the start has not failed")
			}
			return nil
		}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newFakeNode(t, Failed, "good")
			j := n.job()
			restored := rewrite.File{Path: filepath.Join(n.dir, stateFiles[0]), Old: []byte("good"), New: []byte("bad")}
			j.Plan = Plan{Scope: LastFix, Dir: n.dir, Files: []rewrite.File{restored}}
			if err := c.run(n, j); err != nil {
				t.Fatal(err)
			}
			if got := (Request{}).finishesUndo(readPending(j.kubelet()), j.openDir(), nil); got != c.want {
				t.Errorf("%s: got %t, want %t", c.name, got, c.want)
			}
		})
	}
}

func TestUndoOfALooseFileDoesNotDependOnTheNode(t *testing.T) {
	j := newFakeNode(t, Stopped, "bad").job()
	j.Plan.Scope, j.Plan.onNode = LastFix, false
	j.Replan = func(context.Context) (Plan, error) { return Plan{}, errInjected }
	if err := j.Recheck(t.Context()); err != nil {
		t.Error(err)
	}
}
