package startup_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/oracle"
)

// moment is a content that a state file had while pods came and went.
type moment struct{ File, Content string }

func moments(t *testing.T, name string) []moment {
	t.Helper()
	all, err := oracle.ReadLines[moment](name)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestHalfway: of what a real kubelet wrote while pods came and went, all that would
// raise an alarm is known to be half of a change, and the rest is not.
func TestHalfway(t *testing.T) {
	online := func() string { return "0-7" }
	files, err := filepath.Glob("../../../testdata/moments/*.jsonl.gz")
	if err != nil || len(files) < 2 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		count := map[bool]int{}
		for i, m := range moments(t, file) {
			halfway := startup.IsMidUpdate("/var/lib/kubelet/"+m.File, []byte(m.Content), online)
			count[halfway]++
			good := true
			verdict := kubelet.Judge([]byte(m.Content), kubelet.Options{FileName: m.File})
			for _, f := range verdict.Findings {
				good = good && f.Severity != kubelet.SeverityError
			}
			if st, ok := verdict.Content.(*kubelet.MemoryState); ok {
				for uid := range st.PodEntries {
					good = good && len(st.Entries[uid]) > 0
				}
			}
			if m.File == startup.CPUManagerState {
				good = allCPUs(t, m.Content)
			}
			if good == halfway {
				t.Errorf("%s, line %d: good is %t, halfway is %t", file, i+1, good, halfway)
			}
		}
		if count[true] < 10 || count[false] < 40 {
			t.Errorf("%s: got counts %v, want at least 10 true and 40 false", file, count)
		}
	}
}

// allCPUs reports whether a start with the static policy finds CPUs 0 to 7 in a file.
func allCPUs(t *testing.T, content string) bool {
	t.Helper()
	m, err := machine.Parse([]byte(`{"coresPerNuma":4,"sockets":2,"memoryPerNuma":[8589934592]}`))
	if err != nil {
		t.Fatal(err)
	}
	answers, err := startup.Start(startup.Input{
		Releases: []string{"1.37"}, Only: kubelet.CPU, Machine: m, Files: startup.Files{startup.CPUManagerState: []byte(content)},
		Config: config.OfFields(config.Config{CPUManagerPolicy: "static", ReservedSystemCPUs: "0"}), Gates: map[string]bool{"PodLevelResourceManagers": strings.Contains(content, "podEntries")},
	})
	if err != nil {
		t.Fatal(err)
	}
	return answers[0].Starts
}

// TestKilledBetweenWrites: of a node whose kubelet was killed between two writes, that
// is said, and nobody is told to turn CPUs off.
func TestKilledBetweenWrites(t *testing.T) {
	f, err := os.Open("../../../testdata/moments/killed.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	nodes := 0
	for d := json.NewDecoder(f); d.More(); nodes++ {
		var node struct {
			Name, Release string
			Machine       json.RawMessage
			Files         map[string]string
		}
		if err := d.Decode(&node); err != nil {
			t.Fatal(err)
		}
		m, err := machine.Parse(node.Machine)
		if err != nil {
			t.Fatal(err)
		}
		q := startup.Input{Releases: []string{node.Release}, Machine: m, Files: startup.Files{}, Config: config.OfFields(config.Config{
			CPUManagerPolicy: "static", ReservedSystemCPUs: "0", MemoryManagerPolicy: "Static", SystemReserved: map[string]string{"memory": "924Mi"},
			ReservedMemory: []startup.MemoryReservation{{Limits: map[string]string{"memory": "1Gi"}}},
		})}
		for name, content := range node.Files {
			q.Files[name] = []byte(content)
		}
		answer := startOne(t, q)
		report := reportOf(t, q)
		file, _, _ := strings.Cut(node.Name, ",")
		if len(report.Findings) != 1 || report.Findings[0].Code != "interrupted-change" || !strings.HasPrefix(report.Findings[0].Message, "the kubelet may have been killed between two writes of "+file) {
			t.Errorf("%s: got %+v, want only interrupted-change, about %s", node.Name, report.Findings, file)
		}
		if p := problem.Find(q, answer); len(p) != 1 || p[0].File != file || p[0].Cause != problem.HalfWritten {
			t.Errorf("%s: got %+v, want one problem: a half-written %s", node.Name, p, file)
		}
	}
	if nodes < 4 {
		t.Errorf("only %d nodes", nodes)
	}
}
