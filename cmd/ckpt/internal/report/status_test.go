package report

import (
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

func TestHolderStatus(t *testing.T) {
	observed := &holdings.Observed{Alive: true, KubeletRuns: true, At: time.Now(), Finished: []string{"job"}, Pods: []running.Pod{
		{UID: "a", Containers: []running.Container{{Name: "app", Runs: true}, {Name: "init"}, {Name: "loop", Crashes: true}}},
		{UID: "b", Unknown: "unreadable"},
	}}
	pods := inventory.Build(inventory.Sources{Observed: observed,
		Assigned: map[string]map[string]inventory.Assignment{"a": {"later": {}}, "b": {"init": {}}, "deleted": {"app": {}}}})
	for _, c := range []struct{ pod, container, status, label string }{
		{"a", "app", statusRunning, "app"},
		{"a", "", statusRunning, "(whole pod)"},
		{"a", "init", statusEnded, "init (ended)"},
		{"a", "loop", statusNotRunning, "loop (not running)"},
		{"a", "later", statusNotRunning, "later (not started)"},
		{"job", "app", statusNotRunning, "app (not running)"},
		{"deleted", "app", statusGone, "app (pod is gone)"},
		{"b", "init", "", "init"},
	} {
		holder := assignee{UID: c.pod, Container: c.container}
		holder.setStatus(pods, observed)
		if holder.Status != c.status || holder.containerLabel() != c.label {
			t.Errorf("%s/%s: %q shown as %q, want %q and %q", c.pod, c.container, holder.Status, holder.containerLabel(), c.status, c.label)
		}
	}
	observed.Changed = observed.At
	admitted := assignee{UID: "just admitted"}
	admitted.setStatus(pods, observed)
	if admitted.Status != statusNotRunning {
		t.Errorf("a pod that may be waiting for its cgroup is %q, want %q", admitted.Status, statusNotRunning)
	}
}
