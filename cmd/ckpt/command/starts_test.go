package command

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// Planning a fix for a healthy node simulates only a few starts.
func TestStartsOfHealthyFix(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.StartContainers()
	n.Write(dir)
	snap, err := host.Read(t.Context(), host.Options{Root: dir, Whole: true})
	if err != nil {
		t.Fatal(err)
	}
	planned, err := assess.PlanFix(t.Context(), snap, assess.FixOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d simulated starts", snap.Cache.Starts)
	if planned.Before.Outcome != assess.Good || snap.Cache.Starts == 0 || snap.Cache.Starts > 5 {
		t.Errorf("the node is %v after %d starts, want good after 1 to 5", planned.Before.Outcome, snap.Cache.Starts)
	}
}
