package startup_test

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	snapshot "github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// reportOf returns the findings and the advice for an input, without a search for damage.
func reportOf(t *testing.T, q startup.Input) assess.Report {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	q.Cache = new(startup.Cache)
	result, err := assess.Node(ctx, &snapshot.Snapshot{Input: q}, assess.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return result.Report
}

func explain(t *testing.T, r recorded, release string) ([]startup.Result, assess.Report) {
	t.Helper()
	q, err := r.input(release)
	if err != nil {
		t.Fatal(err)
	}
	answers, err := startup.Start(q)
	if err != nil {
		t.Fatal(err)
	}
	return answers, reportOf(t, q)
}

// Each start that fails has an error that says so, and advice for each; one
// that succeeds has none.
func TestEveryFailureHasAdvice(t *testing.T) {
	codes := map[string]int{}
	for _, r := range readRecorded(t, filepath.Join(recordings, "cases.jsonl.gz")) {
		for i, k := range r.Kubelets {
			if (i+len(r.ID))%effort.Every(4) != 0 {
				continue
			}
			answers, report := explain(t, r, k.Version)
			errors := 0
			for _, f := range report.Findings {
				codes[f.Code]++
				if f.Code == "" || f.Message == "" {
					t.Errorf("%s on %s: a finding without code or message: %+v", r.ID, k.Version, f)
				}
				if f.Severity == kubelet.SeverityError {
					errors++
					advised := slices.ContainsFunc(report.Advice, func(a assess.Advice) bool { return a.Code == f.Code })
					if !advised && f.Code != "start-by-chance" {
						t.Errorf("%s on %s: no advice on %s", r.ID, k.Version, f.Code)
					}
				}
			}
			if answers[0].Starts != (errors == 0) {
				t.Errorf("%s on %s: starts %v with %d errors", r.ID, k.Version, answers[0].Starts, errors)
			}
			for _, a := range report.Advice {
				if a.Drain != (len(a.Lost) > 0) && !strings.Contains(a.Deleting, "cannot be read") && !strings.Contains(a.Deleting, " may hold ") {
					t.Errorf("%s on %s: drain %v for %d pods", r.ID, k.Version, a.Drain, len(a.Lost))
				}
			}
			if blob, err := json.Marshal(report); err != nil || strings.Contains(string(blob), ":null") {
				t.Errorf("%s on %s: %v %s", r.ID, k.Version, err, blob)
			}
		}
	}
	t.Logf("%v", codes)
	if effort.Quick() { // a small sample does not have every code
		return
	}
	for _, code := range []string{"config-refused", "config-unfit", "reserved-memory-sum", "no-cpus", "policy-changed", "state-file-refused",
		"default-set-empty", "reserved-cpus-changed", "assignment-overlap", "cpus-changed", "memory-changed", "reserved-memory-changed",
		"memory-books-differ", "start-crash", "start-by-chance"} {
		if codes[code] == 0 {
			t.Errorf("no recorded start has %s", code)
		}
	}
}

// What is said about some starts.
func TestExplain(t *testing.T) {
	byID := map[string]recorded{}
	for _, r := range readRecorded(t, filepath.Join(recordings, "cases.jsonl.gz")) {
		byID[r.ID] = r
	}
	for _, test := range []struct {
		id, release string
		codes       string // of errors, in the order of the start
		first       string // of the advice on the first: the price of deleting the file, and the pods
	}{
		{"cpu/policy/none-to-static", "1.37", "policy-changed",
			"nothing is lost: no pod has an assignment in this file"},
		{"cpu/policy/static-to-none-busy", "1.37", "policy-changed",
			"1 pod, if it goes on running, may get other CPUs, or be stopped if no suitable CPUs are free | p1 2"},
		{"cpu/cpus/offline-default", "1.35", "cpus-changed",
			"2 pods, if they go on running, may get other CPUs, or be stopped if no suitable CPUs are free | p1 2,10 | p2 4-5"},
		{"cpu/cpus/offline-assigned", "1.37", "reserved-cpus-changed cpus-changed",
			"2 pods, if they go on running, may get other CPUs, or be stopped if no suitable CPUs are free | p1 2,10 | p2 4-5"},
		{"cpu/reserved/set-1", "1.37", "reserved-cpus-changed",
			"1 pod, if it goes on running, may get other CPUs, or be stopped if no suitable CPUs are free | p1 1,9"},
		{"cpu/fresh/reservedSystemCPUs-99", "1.30", "config-unfit",
			""},
		{"cpu/strict/turned-on", "1.31", "config-refused",
			""},
		{"cpu/strict/turned-on", "1.37", "reserved-cpus-changed cpus-changed",
			"1 pod, if it goes on running, may get other CPUs, or be stopped if no suitable CPUs are free | p1 2,10"},
		{"memory/machine/total+4k-idle", "1.34", "memory-changed",
			"nothing is lost: no pod has an assignment in this file"},
		{"memory/machine/percent-drift", "1.37", "reserved-memory-sum memory-changed",
			""},
		{"memory/broken/checksum", "1.36", "state-file-refused",
			"1 pod, if it goes on running, may lose guaranteed memory to other pods; the file is damaged, so more pods may be affected | p1"},
	} {
		r, ok := byID[test.id]
		if !ok {
			t.Errorf("no start %s", test.id)
			continue
		}
		_, report := explain(t, r, test.release)
		var codes []string
		for _, f := range report.Findings {
			if f.Severity == kubelet.SeverityError {
				codes = append(codes, f.Code)
			}
		}
		if got := strings.Join(codes, " "); got != test.codes {
			t.Errorf("%s on %s: %s, want %s", test.id, test.release, got, test.codes)
		}
		if len(report.Advice) == 0 {
			t.Errorf("%s on %s: no advice", test.id, test.release)
			continue
		}
		a := report.Advice[0]
		var parts []string
		if a.Deleting != "" {
			parts = append(parts, a.Deleting)
		}
		for _, h := range a.Lost {
			parts = append(parts, strings.TrimSpace(h.Pod+" "+h.CPUs))
		}
		if got := strings.Join(parts, " | "); got != test.first {
			t.Errorf("%s on %s:\n got %s\nwant %s", test.id, test.release, got, test.first)
		}
	}
}

// A cause that stops only some of all known kubelets is a warning; one that
// stops a kubelet that was asked for is not.
func TestSeverity(t *testing.T) {
	q := startup.Input{Config: config.OfFields(config.Config{CPUManagerPolicy: "static", SystemReserved: map[string]string{"cpu": "1"},
		CPUManagerPolicyOptions: map[string]string{"strict-cpu-reservation": "true"}})}
	var err error
	if q.Machine, err = machine.Parse([]byte(`{"coresPerNuma":4,"memoryPerNuma":[4294967296]}`)); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		releases []string
		want     kubelet.Severity
		message  string
	}{
		{nil, kubelet.SeverityWarning, "kubelet 1.29–1.32: "},
		{[]string{"1.31", "1.37"}, kubelet.SeverityError, "kubelet 1.31: "},
		{[]string{"1.31"}, kubelet.SeverityError, "new static policy error: "},
	} {
		q.Releases = test.releases
		f := reportOf(t, q).Findings[0]
		if f.Severity != test.want || !strings.HasPrefix(f.Message, test.message) {
			t.Errorf("%v: got %+v, want severity %v and a message that begins with %q", test.releases, f, test.want, test.message)
		}
	}
}

// Files of which nothing stops a kubelet are told of all the same.
func TestForgotten(t *testing.T) {
	q := startup.Input{Releases: []string{"1.37"}, Files: startup.Files{startup.DeviceCheckpoint: []byte(`{"Data":{},"Checksum":1}`)}}
	var err error
	if q.Machine, err = machine.Parse([]byte(`{"coresPerNuma":4,"memoryPerNuma":[4294967296]}`)); err != nil {
		t.Fatal(err)
	}
	answers, err := startup.Start(q)
	if err != nil || !answers[0].Starts {
		t.Fatalf("got error %v and %+v, want a kubelet that starts", err, answers)
	}
	report := reportOf(t, q)
	var codes []string
	for _, f := range report.Findings {
		codes = append(codes, f.Code+" "+string(f.Severity))
	}
	if want := []string{"devices-forgotten warning"}; !slices.Equal(codes, want) {
		t.Errorf("%q, want %q", codes, want)
	}
}

// Each of several faults is named, with its own advice.
func TestEachFaultIsNamed(t *testing.T) {
	n := newNode(t)
	n.config.CPUManagerPolicyOptions = map[string]string{"a": "1", "b": "1", "full-pcpus-only": "x"}
	n.config.EvictionHard["memory.available"] = "y"
	n.files[startup.AllocatedPods] = []byte("{")
	n.files[startup.DRAManagerState] = []byte("{")
	q := n.input()
	report := reportOf(t, q)
	var got []string
	for i, f := range report.Findings {
		if f.Severity == kubelet.SeverityError {
			got = append(got, f.Code+" "+f.Path)
		}
		if i < len(report.Advice) && report.Advice[i].Path != "" && report.Advice[i].Path != f.Path {
			t.Errorf("advice on %s beside %s", report.Advice[i].Path, f.Path)
		}
	}
	want := []string{"config-refused evictionHard.memory.available", "state-file-refused dra_manager_state",
		"config-refused cpuManagerPolicyOptions.a", "config-refused cpuManagerPolicyOptions.b", "config-refused cpuManagerPolicyOptions.full-pcpus-only",
		"state-file-refused allocated_pods_state"}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// What the file is said to hold is in it: no set of it is the union.
func TestBecauseOfTheUnion(t *testing.T) {
	n := newNode(t)
	n.online("7")
	for _, st := range startOne(t, n.input()).Steps {
		if strings.HasPrefix(st.Error, "current set") && st.Because() != "the cpusets in the file add up to 0-15, but the kubelet expects 0-6,8-15" {
			t.Error(st.Because())
		}
	}
}

// Allocated amounts are lost with their file as well, whether it is broken or of
// another release.
func TestPriceOfAllocated(t *testing.T) {
	for _, test := range []struct {
		from, release, edit, code string
	}{
		{"1.37", "1.37", "900m", "state-file-refused"},
		{"1.37", "1.37", "", ""},
		{"1.32", "1.33", "", "state-forgotten"},
	} {
		blob, err := os.ReadFile(filepath.Join("..", "..", "..", "testdata", "kubelets", "allocated", test.from, "2pods.json"))
		if err != nil {
			t.Fatal(err)
		}
		if test.edit != "" {
			blob = []byte(strings.Replace(string(blob), "500m", test.edit, 1))
		}
		n := newNode(t)
		n.release = test.release
		n.files[startup.AllocatedPods] = blob
		q := n.input()
		report := reportOf(t, q)
		if test.code == "" {
			if len(report.Advice) > 0 {
				t.Errorf("got %+v, want no advice", report)
			}
			continue
		}
		if len(report.Advice) != 1 {
			t.Fatalf("got %+v, want one piece of advice", report)
		}
		a := report.Advice[0]
		if a.Code != test.code || !a.Drain || len(a.Lost) != 2 || strings.Contains(a.Deleting, "nothing") || a.Lost[1].Allocated["cpu"] == "" || !strings.Contains(a.Deleting, "2 pods") {
			t.Errorf("%s: got %+v, want advice %s to drain, with 2 lost pods and their allocations", test.release, a, test.code)
		}
	}
}
