package repair

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

var stateFiles = []string{"cpu_manager_state", "memory_manager_state"}

// fakeNode is a Service with real files. Its kubelet runs if they are "good", fails on any
// other content, and moves pods if one is missing.
type fakeNode struct {
	t           *testing.T
	dir         string
	phase       Phase
	starts      int
	started     time.Time
	constraints Constraints
	dependent   bool                      // runs, and stops with the kubelet
	afterStart  func(time.Duration) Phase // overrides what the kubelet does
	step        func(name string) error
}

func newFakeNode(t *testing.T, phase Phase, content string) *fakeNode {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	n := &fakeNode{t: t, dir: dir, phase: phase, dependent: true, step: func(string) error { return nil }}
	for _, name := range stateFiles {
		if content == "missing" {
			break
		}
		if err := os.WriteFile(filepath.Join(n.dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	real := replace
	t.Cleanup(func() { replace = real })
	// Package rewrite tests faults within a write.
	replace = func(_ *rewrite.Dir, files []rewrite.File) error {
		if !n.phase.isDown() && n.phase != Queued {
			t.Error("a write beside a kubelet")
		}
		for i := range files {
			if err := n.call(context.Background(), "write", func() {
				if err := os.WriteFile(files[i].Path, files[i].New, 0o600); err != nil {
					t.Error(err)
				}
			}); err != nil {
				return err
			}
		}
		return nil
	}
	return n
}

// call makes two steps of an action: a fault can come before or after it has its effect.
func (n *fakeNode) call(ctx context.Context, name string, effect func()) error {
	if err := errors.Join(n.step("before "+name), ctx.Err()); err != nil {
		return err
	}
	effect()
	return errors.Join(n.step("after "+name), ctx.Err())
}

func (n *fakeNode) plan() Plan {
	p := Plan{Dir: n.dir, Live: true, onNode: true}
	for _, name := range stateFiles {
		path := filepath.Join(n.dir, name)
		old, err := os.ReadFile(path)
		if err != nil {
			p.Harm = []assess.Risk{{Kind: assess.LostAssignments, Text: "pods would move"}}
		}
		if string(old) != "good" {
			p.Files = append(p.Files, rewrite.File{Path: path, Old: old, New: []byte("good")})
		}
	}
	return p
}

func (n *fakeNode) job() *Job {
	return &Job{Root: n.dir, Plan: n.plan(), Service: n, Progress: func(string) {},
		Replan: func(ctx context.Context) (p Plan, err error) {
			err = n.call(ctx, "replan", func() { p = n.plan() })
			return p, err
		}}
}

func fix(ctx context.Context, j *Job) error {
	if err := j.Prepare(ctx); err != nil {
		return err
	}
	return j.Apply(ctx)
}

func (n *fakeNode) now() Phase {
	switch {
	case n.phase != Starting:
	case n.afterStart != nil:
		return n.afterStart(time.Since(n.started))
	case time.Since(n.started) < pollInterval:
	case len(n.plan().Files) > 0:
		n.phase = Restarting
	default:
		n.phase = Running
	}
	return n.phase
}

func (n *fakeNode) healthy() bool {
	return n.now() == Running && n.dependent && len(n.plan().Files) == 0
}

func (n *fakeNode) Name() string                     { return "kubelet.service" }
func (n *fakeNode) LastError(context.Context) string { return "the kubelet's own error" }

func (n *fakeNode) State(ctx context.Context) (State, error) {
	return State{Phase: n.now(), Invocation: strconv.Itoa(n.starts)}, errors.Join(n.step("state"), ctx.Err())
}

func (n *fakeNode) Constraints(ctx context.Context) (Constraints, error) {
	c := n.constraints
	if n.dependent {
		c.Dependents = []string{"agent.service"}
	}
	return c, errors.Join(n.step("constraints"), ctx.Err())
}

func (n *fakeNode) Stop(ctx context.Context) error {
	return n.call(ctx, "stop", func() { n.phase, n.dependent = Stopped, false })
}

func (n *fakeNode) Start(ctx context.Context, dependents []string) error {
	return n.call(ctx, "start", func() {
		if n.dependent = n.dependent || len(dependents) > 0; n.phase >= Starting {
			return
		}
		if n.plan().Harm != nil {
			n.t.Error("the kubelet was started without its files")
		}
		n.phase, n.started = Starting, time.Now()
		n.starts++
	})
}
