package startup_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// FuzzExplain: whatever the node, each start that fails is explained, on one
// line, and nothing of it keeps JSON from being written.
func FuzzExplain(f *testing.F) {
	for i, r := range readRecorded(f, filepath.Join(recordings, "cases.jsonl.gz")) {
		if i%(25*effort.Every(1)) == 0 && len(r.Machine) < 1000 {
			f.Add(string(r.Machine), string(r.Config), r.Content["*"], r.Kind == kubelet.CPU)
		}
	}
	f.Fuzz(func(t *testing.T, description, configuration, file string, cpu bool) {
		m, err := machine.Parse([]byte(description))
		if err != nil {
			return
		}
		name := startup.MemoryManagerState
		if cpu {
			name = startup.CPUManagerState
		}
		q := startup.Input{Releases: []string{"1.31", "1.37"}, Machine: m, Files: startup.Files{name: []byte(file)}, Lenient: true}
		q.Config = configOfFile([]byte(configuration))
		answers, err := startup.Start(q)
		if err != nil {
			return
		}
		report := reportOf(t, q)
		for _, a := range answers {
			if a.Starts || a.Undecided != "" {
				continue
			}
			if len(report.Findings) == 0 {
				t.Errorf("kubelet %s does not start (%s), and nothing is said", a.Release, a.Error)
			}
		}
		for _, f := range report.Findings {
			if f.Code == "" || f.Message == "" || strings.TrimSpace(f.Message) == "" {
				t.Errorf("empty finding %+v", f)
			}
		}
		if _, err := json.Marshal(report); err != nil {
			t.Error(err)
		}
	})
}
