package repair

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

var errInjected = errors.New("injected")

// Whatever happens at whichever step, the kubelet runs on good files, or the error says why
// not and a second run gets there. fakeNode fails the test for a write or start that does harm.
func TestFaultAtEveryStep(t *testing.T) {
	runs := 0
	for _, start := range effort.Few(2, []struct {
		name, content string
		phase         Phase
	}{{"running", "corrupt", Running}, {"running without files", "missing", Running}, {"crash loop", "corrupt", Restarting}, {"failed", "missing", Failed}}) {
		for _, fault := range []string{"fails once", "fails always", "everything fails", "signal", "kill"} {
			for at, reached := 1, true; reached; at++ {
				reached = false
				t.Run(fmt.Sprintf("%s/%s/%d", start.name, fault, at), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						if reached = runWithFault(t, newFakeNode(t, start.phase, start.content), fault, at); reached {
							runs++
						}
					})
				})
			}
		}
	}
	t.Logf("%d runs with a fault", runs)
}

func runWithFault(t *testing.T, n *fakeNode, fault string, at int) (reached bool) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	count, hit, before := 0, "", n.phase
	n.step = func(name string) error {
		if count++; count == at {
			hit = name
		}
		switch {
		case hit == "":
		case fault == "signal":
			interrupt()
		case fault == "kill":
			runtime.Goexit()
		case count == at, fault == "everything fails", fault == "fails always" && name == hit:
			return errInjected
		}
		return nil
	}
	killed := errors.New("killed")
	err, ended := killed, make(chan struct{})
	go func() {
		defer close(ended)
		err = fix(ctx, n.job())
	}()
	<-ended

	switch {
	case err == killed:
	case err == nil:
		if !n.healthy() {
			t.Errorf("%s: success in phase %d", hit, n.phase)
		}
	case fault == "signal":
		if n.phase != before || n.starts > 0 || len(n.plan().Files) != len(stateFiles) {
			t.Errorf("%s: a signal ended what had begun: %v", hit, err)
		}
	case !errors.Is(err, errInjected):
		t.Errorf("%s: the cause is hidden: %v", hit, err)
	case n.phase == Stopped:
		if !strings.Contains(err.Error(), "sudo systemctl start kubelet agent") || fault == "fails once" && n.plan().Harm == nil {
			t.Errorf("%s: stopped without a reason: %v", hit, err)
		}
	}
	n.step = func(string) error { return nil }
	if second := fix(t.Context(), n.job()); second != nil || !n.healthy() {
		t.Errorf("%s: after %q, the second run ends in phase %d: %v", hit, err, n.phase, second)
	}
	return hit != ""
}

func TestOutcomes(t *testing.T) {
	masked := func(n *fakeNode, _ *Job) { n.constraints.NoStart = &Obstacle{"it is masked", "unmask"} }
	becomes := func(first, then Phase) func(*fakeNode, *Job) {
		return func(n *fakeNode, _ *Job) {
			n.afterStart = func(d time.Duration) Phase {
				if d < time.Second {
					return first
				}
				return then
			}
		}
	}
	replans := func(change func(*Plan)) func(*fakeNode, *Job) {
		return func(n *fakeNode, j *Job) {
			j.Replan = func(context.Context) (Plan, error) {
				p := n.plan()
				change(&p)
				return p, nil
			}
		}
	}
	forOtherRelease := func(n *fakeNode, j *Job) {
		j.Plan.Awaits.Release = "1.36"
		replans(func(p *Plan) { p.Awaits.Release = "1.36" })(n, j)
	}
	unsure := func(_ *fakeNode, j *Job) { j.Plan.Outlook = Unsure }
	blocked := func(name string) func(*fakeNode, *Job) {
		return func(n *fakeNode, _ *Job) {
			if err := os.Mkdir(n.dir+"/"+name, 0o700); err != nil {
				n.t.Fatal(err)
			}
		}
	}
	boot := func(_ *fakeNode, j *Job) { j.Boot, j.Plan.Booted = true, time.Now().AddDate(200, 0, 0) }
	for _, c := range []struct {
		name     string
		from, to Phase
		content  string
		setup    func(*fakeNode, *Job)
		written  bool
		err      string
	}{
		{"stopped by an operator", Stopped, Stopped, "bad", nil, true, ""},
		{"waits for this process", Waiting, Waiting, "bad", nil, true, ""},
		{"queued", Queued, Running, "bad", nil, true, ""},
		{"queued at boot", Queued, Queued, "bad", boot, true, ""},
		{"restarting at boot", Restarting, Restarting, "bad", boot, false, "would overwrite"},
		{"failed on good files", Failed, Running, "good", nil, false, ""},
		{"masked and running", Running, Running, "bad", masked, false, "it is masked"},
		{"masked and failed", Failed, Failed, "bad", masked, true, ""},
		{"masked in a crash loop", Restarting, Stopped, "bad", masked, true, ""},
		{"upheld", Running, Running, "bad", func(n *fakeNode, _ *Job) { n.constraints.NoStop = errInjected }, false, "injected"},
		{"another release", Running, Stopped, "bad", forOtherRelease, true, ""},
		{"fails after it listens", Running, Restarting, "bad", becomes(Running, Restarting), true, "the kubelet's own error"},
		{"is never started", Running, Failed, "bad", becomes(Failed, Failed), true, "did not come up"},
		{"hangs", Running, Starting, "bad", becomes(Queued, Starting), true, "within 120 seconds"},
		{"a new plan", Running, Running, "bad", replans(func(p *Plan) { p.Files[0].Why = "else" }), true, ""},
		{"a new plan with a cost", Running, Stopped, "missing", replans(func(p *Plan) { p.Files[0].Cost = &rewrite.Cost{} }), false, "left stopped: pods would move"},
		{"a new plan with a worse result", Running, Stopped, "missing", replans(func(p *Plan) { p.Outlook = WillHarm }), false, "has changed"},
		{"the runtime stops too", Running, Running, "missing", replans(func(p *Plan) { p.NoRuntime, p.Refusal = true, Loss }), true, ""},
		{"and a pod is new", Running, Stopped, "missing", replans(func(p *Plan) { p.NoRuntime, p.Refusal, p.Containers = true, Loss, []Container{{Pod: "new"}} }), false, "has changed"},
		{"the same plan with less evidence", Running, Running, "missing", replans(func(p *Plan) { p.Outlook = Unsure }), true, ""},
		{"would not come back", Running, Running, "bad", func(_ *fakeNode, j *Job) { j.Plan.Outlook = WillFail }, false, "would not come back"},
		{"an unknown result", Running, Running, "bad", unsure, false, "--allow-loss"},
		{"an unknown result without sockets", Active, Active, "bad", unsure, false, "--allow-loss"},
		{"an unknown result that is allowed", Running, Running, "bad", func(_ *fakeNode, j *Job) { j.Plan.Outlook, j.AllowLoss = Unsure, true }, true, ""},
		{"an unknown result in a crash loop", Restarting, Running, "bad", unsure, true, ""},
		{"a file cannot be replaced", Running, Running, "missing", blocked(stateFiles[1]), false, "nothing was changed"},
		{"the log cannot be replaced", Running, Running, "bad", blocked(rewrite.Log), false, "nothing was changed"},
		{"a panic", Running, Restarting, "bad", replans(func(*Plan) { panic("oops") }), false, "a bug in ckpt"},
		{"the disk takes no write", Running, Running, "bad", blocked(rewrite.Pending), false, "nothing was changed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newFakeNode(t, c.from, c.content)
				j := n.job()
				if c.setup != nil {
					c.setup(n, j)
				}
				err := fix(t.Context(), j)
				if (err == nil) != (c.err == "") || !strings.Contains(fmt.Sprint(err), c.err) || n.now() != c.to || j.Applied.Written != c.written {
					t.Errorf("phase %d, %+v, %v", n.now(), j.Applied, err)
				}
			})
		})
	}
}

// A conversion plans no start, but the installed kubelet must not stay down if the conversion fails.
func TestFailedConversionRestartsKubelet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNode(t, Running, "good")
		j := n.job()
		j.Plan.Awaits.Release = "1.36"
		j.Plan.Files = []rewrite.File{{Path: n.dir + "/" + stateFiles[0], Old: []byte("good"), New: []byte("converted")}}
		conversion := j.Plan
		j.Replan = func(context.Context) (Plan, error) { return conversion, nil }
		n.step = func(name string) error {
			if name == "before write" {
				return errInjected
			}
			return nil
		}
		if err := fix(t.Context(), j); !errors.Is(err, errInjected) || n.starts != 1 || !n.healthy() {
			t.Errorf("phase %d after %d starts, %v; want the write's error and a restarted kubelet", n.now(), n.starts, err)
		}
	})
}

// A failed write may have replaced some files, so the first plan no longer shows that a start is safe.
func TestFailedWriteAndCheckLeaveKubeletStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNode(t, Running, "bad")
		writeFailed := false
		n.step = func(name string) error {
			if name == "after write" {
				writeFailed = true
				return errInjected
			}
			if name == "before replan" && writeFailed {
				return errInjected
			}
			return nil
		}
		if err := fix(t.Context(), n.job()); !strings.Contains(fmt.Sprint(err), "left stopped") || n.now() != Stopped {
			t.Errorf("phase %d, %v; want the kubelet left stopped", n.now(), err)
		}
	})
}

// Once a kubelet has come up after an unfinished fix, a stopped one is the operator's doing.
func TestPendingStartExpires(t *testing.T) {
	n := newFakeNode(t, Stopped, "good")
	j := n.job()
	if err := errors.Join(j.writePending(), j.Prepare(t.Context())); err != nil || !j.Steps.Start {
		t.Fatal(j.Steps, err)
	}
	err := errors.Join(os.Mkdir(n.dir+"/device-plugins", 0o700), os.WriteFile(n.dir+"/device-plugins/kubelet.sock", nil, 0o600), j.Prepare(t.Context()))
	if err != nil || j.Steps.Start {
		t.Error(j.Steps, err)
	}
}
