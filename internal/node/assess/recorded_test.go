package assess

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// TestEveryFailureHasAFix words starts that real kubelets have answered: whoever is told
// that a kubelet will not start is told what to do.
func TestEveryFailureHasAFix(t *testing.T) {
	f, err := os.Open("../../../testdata/start/extra.jsonl.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(z)
	lines.Buffer(nil, 16<<20)
	fails := 0
	for i := 0; lines.Scan(); i++ {
		if i%effort.Every(20) != 0 {
			continue
		}
		var r struct {
			Kind            string
			Machine, Config json.RawMessage
			Content         map[string]string
		}
		if err := json.Unmarshal(lines.Bytes(), &r); err != nil {
			t.Fatal(err)
		}
		q := startup.Input{Releases: []string{"1.37"}, Lenient: true, Files: startup.Files{}}
		if q.Machine, err = machine.Parse(r.Machine); err != nil {
			t.Fatal(err)
		}
		q.Config, _ = config.Parse(r.Config)
		if text, ok := r.Content["*"]; ok {
			q.Files[r.Kind+"_manager_state"] = []byte(text)
		}
		answers, err := startup.Start(q)
		if err != nil {
			t.Fatal(err)
		}
		got := (&Scenario{Node: &node.Snapshot{Input: q, Source: config.SourceOf(q.Config)}, Start: answers[0]}).Assess()
		if answers[0].Starts || answers[0].Random || answers[0].Undecided != "" {
			continue
		}
		fails++
		if got.Outcome != Bad || !got.Stops || len(got.Fix) == 0 || !strings.HasPrefix(got.Sentence, " will not start: ") || strings.Contains(got.Sentence, "%!") {
			t.Errorf("case %s\nfails with %s\nand gets %+v\nwant a bad outcome with a fix", lines.Text(), answers[0].Error, got)
		}
	}
	if fails < 10 {
		t.Errorf("only %d starts failed", fails)
	}
}
