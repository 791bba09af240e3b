package startup_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// notReached are the stages that are not judged, or not to their end.
func notReached(a startup.Result) (stages []string) {
	for _, s := range a.Steps {
		if !s.Reached {
			stages = append(stages, s.Stage)
		}
		if s.OK && (!s.Reached || s.Error != "") || !s.Reached && s != (startup.Step{Stage: s.Stage}) {
			stages = append(stages, "contradiction in "+s.Stage)
		}
	}
	return stages
}

// TestReached: what cannot be judged is not called good, and what can be is.
func TestReached(t *testing.T) {
	for _, c := range []struct {
		name    string
		prepare func(n *node)
		open    []string
		failing []string // stages
	}{
		{"all is good", func(*node) {}, nil, nil},
		{"unknown CPU option", func(n *node) { n.option("bogus") }, []string{"cpu-new", "cpu-start"}, []string{"cpu-new"}},
		{"unknown CPU option, overlap", func(n *node) {
			n.option("bogus")
			n.cpu.DefaultCPUSet = "0-15"
		}, []string{"cpu-new", "cpu-start"}, []string{"cpu-new", "cpu-start"}},
		{"unknown CPU policy", func(n *node) { n.config.CPUManagerPolicy = "x" }, []string{"cpu-start"}, []string{"cpu-new"}},
		{"unknown memory policy", func(n *node) { n.config.MemoryManagerPolicy = "x" }, []string{"memory-start"}, []string{"memory-new"}},
		{"bad threshold", func(n *node) { n.config.EvictionHard["memory.available"] = "x" },
			[]string{"memory-new", "node-allocatable"}, []string{"reservation"}},
		{"bad threshold, less memory", func(n *node) {
			n.config.EvictionHard["memory.available"] = "x"
			n.sizes("8589930496", "512")
		}, []string{"memory-new", "node-allocatable"}, []string{"reservation", "memory-start"}},
		{"bad CPUs", func(n *node) { n.config.SystemReserved["cpu"] = "x" },
			[]string{"cpu-new", "cpu-start", "node-allocatable"}, []string{"reservation"}},
		{"no memory reserved", func(n *node) { n.config.ReservedMemory = nil }, []string{"memory-start"}, []string{"memory-new"}},
	} {
		n := newNode(t)
		c.prepare(n)
		a := startOne(t, n.input())
		if diff := cmp.Diff(c.open, notReached(a)); diff != "" {
			t.Errorf("%s: stages not reached (-want +got):\n%s", c.name, diff)
		}
		var failed []string
		for _, s := range a.Steps {
			if s.Reached && !s.OK {
				failed = append(failed, s.Stage)
			}
		}
		if diff := cmp.Diff(c.failing, slices.Compact(failed)); diff != "" {
			t.Errorf("%s: failing stages (-want +got):\n%s", c.name, diff)
		}
	}
}

// With a configuration that no kubelet reads, only files that are broken under any other are judged.
func TestBrokenConfigJudgesOnlyBrokenFiles(t *testing.T) {
	q := newNode(t).input()
	q.Files[startup.DeviceCheckpoint] = []byte("no")
	for name, doc := range map[string]string{"empty": "", "a number": `{"systemReserved":{"memory":0.5}}`} {
		q.Config = configOfFile([]byte(doc))
		a := startOne(t, q)
		if a.Starts || a.Stage != startup.StageConfig || len(a.Steps) != 12 || len(notReached(a)) != 10 {
			t.Errorf("%s: got %+v, want a failure in config, with 10 of 12 steps not reached", name, a)
		}
		report := reportOf(t, q)
		if len(report.Advice) != 2 || report.Findings[0].Code != "config-refused" || report.Advice[1].File != startup.DeviceCheckpoint ||
			strings.Contains(report.Advice[0].Do, "delete") {
			t.Errorf("%s: got %+v, want config-refused without advice to delete, then advice for the device file", name, report)
		}
	}
}
