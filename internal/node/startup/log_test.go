package startup_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/logscan"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/oracle"
)

// findInLog returns the messages in the line with which a kubelet ends for an error. The recordings have no stacks,
// so a crash gets the frame of its manager.
func findInLog(t *testing.T, text string) []*logscan.Finding {
	t.Helper()
	log := fmt.Sprintf(`Mar 03 09:00:00 node-a kubelet[900]: E0303 09:00:00.000000 900 run.go:72] "command failed" err=%q`, text)
	if strings.HasPrefix(text, "strict decoding error") { // after which a kubelet goes on
		log = fmt.Sprintf(`I0303 09:00:00.000000 900 codec.go:102] "Using lenient decoding as strict decoding failed" err=%q`, text)
	} else if strings.HasPrefix(text, "panic: runtime error") {
		log = text + "\n\ngoroutine 1 [running]:\nk8s.io/kubernetes/pkg/kubelet/cm/memorymanager.(*staticPolicy).Start()"
	}
	report, err := logscan.Read(strings.NewReader(log))
	if err != nil {
		t.Fatal(err)
	}
	return report.Findings
}

// checkLogAgrees checks that the error of a real kubelet alone names a cause that the whole node has.
func checkLogAgrees(t *testing.T, id, text string, q startup.Input) {
	t.Helper()
	results, err := startup.Start(q)
	if err != nil {
		t.Fatal(err)
	}
	var onNode []string
	for _, p := range problem.Find(q, results[0]) {
		onNode = append(onNode, p.Code)
	}
	found := findInLog(t, text)
	if len(found) == 0 {
		t.Errorf("%s on %s: no message in %.300q, want one of %v", id, q.Releases[0], text, onNode)
	}
	for _, f := range found {
		if !slices.ContainsFunc(f.Entry.Codes, func(row finding.Row) bool { return slices.Contains(onNode, row.Code) }) {
			t.Errorf("%s on %s: %.300q is taken for %s, want one of %v", id, q.Releases[0], text, f.Entry.ID, onNode)
		}
	}
}

// A failure is an error of a real kubelet, and the node on which it happened.
type failure struct {
	id, text string
	node     func() startup.Input
}

func TestLogAgreesWithNode(t *testing.T) {
	var all []failure
	for _, name := range []string{"cases", "extra", "options", "reserved"} {
		for _, r := range readRecorded(t, filepath.Join(recordings, name+".jsonl.gz")) {
			for _, k := range r.Kubelets {
				node := func() startup.Input {
					q, err := r.input(k.Version)
					if err != nil {
						t.Fatal(err)
					}
					if k.Error == "" {
						q.Only = "" // a manager alone does not compare the reservation with the machine
					}
					return q
				}
				all = append(all, failure{r.ID, k.Error + k.NotAllocated, node})
			}
		}
	}
	configs, err := oracle.ReadLines[recordedConfig]("../../../testdata/config/cases.jsonl.gz")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range configs {
		for _, k := range r.Kubelets {
			node := func() startup.Input {
				return startup.Input{Releases: k.Releases[:1], Config: r.source().Config(), Lenient: true, Machine: machine.Machine{CPUs: 1, MemoryCapacity: 1 << 30}}
			}
			all = append(all, failure{r.ID, k.Error, node})
		}
	}
	all = slices.DeleteFunc(all, func(f failure) bool { return f.text == "" })
	all = slices.CompactFunc(all, func(a, b failure) bool { return a.id == b.id && a.text == b.text })
	if len(all) == 0 {
		t.Fatal("no recorded start has failed")
	}
	t.Logf("%d failed starts", len(all))
	for i := 0; i < len(all); i += effort.Every(16) {
		checkLogAgrees(t, all[i].id, all[i].text, all[i].node())
	}
}

// The error for each damaged file stops the kubelet, and names that file. The device manager only logs its errors.
func TestLogNamesDamagedFile(t *testing.T) {
	files, _ := filepath.Glob("../../../testdata/mutations/*.gz")
	kindOf := map[string]string{}
	for _, name := range effort.Few(1, files) {
		lines, err := oracle.ReadLines[struct {
			Kind     string
			Kubelets json.RawMessage
		}](name)
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range lines {
			var answers map[string]struct{ Error string }
			if err := json.Unmarshal(line.Kubelets, &answers); err != nil {
				t.Fatal(err)
			}
			for _, a := range answers {
				if a.Error != "" && line.Kind != "device" {
					kindOf[a.Error] = line.Kind
				}
			}
		}
	}
	if len(kindOf) < 100/effort.Every(1) {
		t.Fatalf("%d errors, want hundreds", len(kindOf))
	}
	t.Logf("%d errors", len(kindOf))
	fileNames := map[string]string{"cpu": "cpu_manager_state", "memory": "memory", "dra": "dra_manager_state", "allocated": "_state"}
	for text, kind := range kindOf {
		if kind == "dra" {
			text = "create ResourceClaim cache: GetOrCreate() on checkpoint state: " + text
		}
		found := findInLog(t, text)
		if len(found) != 1 || found[0].Effect != message.Stops {
			t.Errorf("%d messages in %.300q, want one that stops the kubelet", len(found), text)
		} else if says := found[0].Entry.Say(found[0].Values); !strings.Contains(says, fileNames[kind]) {
			t.Errorf("%.300q says %q, want it to name %s", text, says, fileNames[kind])
		}
	}
}
