package startup_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// A file that cannot be read leaves what comes before it certain.
func TestUnreadFile(t *testing.T) {
	for _, test := range []struct {
		name, file, want string // the end, or ? and the stage at which nothing is known
		prepare          func(n *node)
	}{
		{"devices, last of all", startup.DeviceCheckpoint, "?devices", func(*node) {}},
		{"devices, after a failure", startup.DeviceCheckpoint, "cpu-start", func(n *node) { n.online("7") }},
		{"cpu, before a failure", startup.CPUManagerState, "?cpu-start", func(n *node) { n.sizes("8589938688", "512") }},
		{"memory, after a failure", startup.MemoryManagerState, "cpu-start", func(n *node) { n.online("7") }},
		{"claims, after a failure", startup.DRAManagerState, "reservation", func(n *node) { n.config.EvictionHard = map[string]string{"memory.available": "x"} }},
		{"a file that this release does not read", startup.PodStatusManager, "started", func(*node) {}},
		{"allocated pods", startup.AllocatedPods, "?allocated", func(*node) {}},
	} {
		n := newNode(t)
		test.prepare(n)
		q := n.input()
		delete(q.Files, test.file)
		q.Gaps.Add(gap.StateFile, test.file, errors.New("it is a named pipe"))
		a := startOne(t, q)
		got := a.Stage
		if a.Undecided != "" {
			got = "?" + got
		}
		if got != test.want || a.Starts != (got == "started") || (a.Error != "") == (a.Starts || a.Undecided != "") {
			t.Errorf("%s: %s, want %s: %+v", test.name, got, test.want, a)
		}
		unread := slices.ContainsFunc(a.Steps, func(st startup.Step) bool { return st.Warning == "it is a named pipe" && !st.OK })
		if unread != (got != "started") {
			t.Errorf("%s: got steps %+v, want one for the unread file exactly if the kubelet does not start", test.name, a.Steps)
		}
		report := reportOf(t, q)
		for _, f := range report.Findings {
			if f.Code == "state-file-missing" {
				t.Errorf("%s: it is not missing: %+v", test.name, f)
			}
		}
	}
}

// Without the configuration, only a broken file is certain.
func TestUnknownConfig(t *testing.T) {
	n := newNode(t)
	n.config = startup.Config{}
	q := n.input()
	q.Gaps.Add(gap.Config, "/c.yaml", errors.New("there is no /c.yaml"))
	a := startOne(t, q)
	if a.Starts || a.Error != "" || a.Undecided != "there is no /c.yaml" {
		t.Errorf("got %+v, want an undecided start for the missing configuration", a)
	}
	for _, st := range a.Steps[1:] {
		if st.Reached || st.Error != "" {
			t.Errorf("got %+v, want a step that is not reached and has no error", st)
		}
	}
	report := reportOf(t, q)
	if f := report.Findings; len(f) != 1 || f[0].Code != "start-undecided" || f[0].Hint == "" || len(report.Advice) != 0 {
		t.Errorf("got %+v, want only start-undecided, with a hint and without advice", report)
	}
	q.Files[startup.MemoryManagerState] = nil
	if a := startOne(t, q); a.Stage != startup.StageMemoryStart || a.Error == "" || a.Undecided != "" {
		t.Errorf("got %+v, want a certain failure in memory-start", a)
	}
}

// One of two files is gone: the pods of the other are not known to its manager.
func TestMissingFile(t *testing.T) {
	for file, other := range map[string]string{startup.CPUManagerState: startup.MemoryManagerState, startup.MemoryManagerState: startup.CPUManagerState} {
		n := newNode(t)
		q := n.input()
		delete(q.Files, file)
		codes := func() (all []string) {
			for _, f := range reportOf(t, q).Findings {
				all = append(all, f.Code+" "+f.Path)
			}
			return all
		}
		if got := codes(); !slices.Equal(got, []string{"state-file-missing " + file}) {
			t.Errorf("without %s: %q", file, got)
		}
		delete(q.Files, other)
		if got := codes(); got != nil {
			t.Errorf("without both: %q", got)
		}
	}
}

// TestNewestDecides: up to 1.32, no file names all pods. The newest kubelet that is
// asked for decides, wherever it stands in the list.
func TestNewestDecides(t *testing.T) {
	allocated, err := kubelet.Encode(new(kubelet.AllocatedState), "1.37", nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		releases []string
		want     bool
	}{
		{nil, true},
		{[]string{"1.32", "1.37"}, true},
		{[]string{"1.37", "1.32"}, true},
		{[]string{"1.32", "1.31"}, false},
	} {
		q := startup.Input{Releases: test.releases, Files: startup.Files{startup.AllocatedPods: allocated}}
		if got := q.UnlistedPods(new(kubelet.CPUState)).All; got != test.want {
			t.Errorf("%q: %t, want %t", test.releases, got, test.want)
		}
	}
}
