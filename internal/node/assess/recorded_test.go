package assess

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// TestEveryFailureHasAFix words starts that real kubelets have answered: whoever is told
// that a kubelet will not start is told what to do, and it starts after that advice. The exceptions are in
// cannotBeSimulated.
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
		source := config.Source{Main: &config.File{Name: "config.yaml", Bytes: r.Config}, Part: true}
		q.Config = source.Config()
		if text, ok := r.Content["*"]; ok {
			q.Files[r.Kind+"_manager_state"] = []byte(text)
		}
		answers, err := startup.Start(q)
		if err != nil {
			t.Fatal(err)
		}
		result, err := Node(t.Context(), &node.Snapshot{Input: q, Configured: q.Config, Source: source}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		got := result.Main
		if answers[0].Starts || answers[0].Random || answers[0].Undecided != "" {
			continue
		}
		fails++
		if got.Outcome != Bad || !got.Stops || len(got.Fix) == 0 || !strings.HasPrefix(got.Sentence, " will not start: ") || strings.Contains(got.Sentence, "%!") {
			t.Errorf("case %s\nfails with %s\nand gets %+v\nwant a bad outcome with a fix", lines.Text(), answers[0].Error, got)
		}
		if !got.Simulated && cannotBeSimulated(got) {
			continue
		}
		if after := startAfter(t, q, source, got.Actions); after.Error != "" {
			t.Errorf("case %s\nafter %q\nfails with %s, want a start", lines.Text(), got.Fix, after.Error)
		}
	}
	if fails == 0 || !effort.Quick() && fails < 10 {
		t.Errorf("%d starts failed, want 10 or more", fails)
	}
}

// cannotBeSimulated lists the advice whose result ckpt cannot know.
func cannotBeSimulated(a *Answer) bool {
	advises := func(kind Kind) bool {
		return slices.ContainsFunc(a.Actions, func(do Action) bool { return do.Kind == kind && !do.Instead })
	}
	return advises(CorrectConfig) || // only the operator knows the right value
		advises(OnlineCPUs) || // /sys does not say to which core an offline CPU belongs
		a.hasFound(finding.NoCPUs) // the machine needs a repair
}

// startAfter applies actions as an editor and ckpt fix do, and simulates the start.
func startAfter(t *testing.T, q startup.Input, source config.Source, actions []Action) startup.Result {
	q.Files = maps.Clone(q.Files)
	for _, a := range actions {
		switch {
		case a.Instead:
		case a.edit != nil:
			source = source.Edited([]config.Edit{*a.edit}, q.Releases)
			q.Config = source.Config()
		case a.Kind == OnlineCPUs:
			q.Machine = q.Machine.TurnOn(a.CPUs.List())
		case a.Kind == DeleteFile:
			delete(q.Files, a.File)
		case a.Kind == RunFix:
			plan, err := remedy.Find(t.Context(), q)
			if err != nil || (plan.Lossy() && !a.AllowLoss) {
				t.Fatalf("%s has error %v and a loss: %t, want neither", a.Text, err, plan.Lossy())
			}
			q.Files = plan.Input.Files
		}
	}
	starts, err := startup.Start(q)
	if err != nil {
		t.Fatal(err)
	}
	return starts[0]
}
