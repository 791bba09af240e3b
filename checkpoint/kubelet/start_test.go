package kubelet

import (
	"cmp"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// startCase is a start of the managers on some machine, with their answers.
type startCase struct {
	ID       string            `json:"id"`
	Kind     Kind              `json:"kind"`
	Gates    string            `json:"gates"`
	Content  map[string]string `json:"content"` // release, or "*" for any other, → file
	Kubelets []struct {
		Version  string          `json:"version"`
		Varies   json.RawMessage `json:"varies"` // the same start ended in several ways
		Accepted bool            `json:"accepted"`
		Error    string          `json:"error"`
		Stage    string          `json:"stage"`
		State    json.RawMessage `json:"state"`
	} `json:"kubelets"`
}

// TestChecksAgainstStarts: what a real kubelet holds after a start has no fault
// by our checks.
func TestChecksAgainstStarts(t *testing.T) {
	states := 0
	for _, c := range readEvery[startCase](t, filepath.Join(testdata, "start", "cases.jsonl.gz"), 1) {
		k := testedKind(c.Kind)
		for _, kub := range c.Kubelets {
			if !kub.Accepted || kub.Stage != "started" || len(kub.State) < 3 {
				continue
			}
			var content any = &CPUState{}
			if c.Kind == Memory {
				content = &MemoryState{}
			}
			if err := json.Unmarshal(kub.State, content); err != nil {
				t.Fatal(err)
			}
			states++
			for _, f := range k.faults(content) {
				if f.Severity == finding.Error {
					t.Errorf("%s: state after start of %s: %s %s: %s", c.ID, kub.Version, f.Code, f.Path, f.Message)
				}
			}
		}
	}
	if states < 2000 {
		t.Errorf("only %d states checked", states)
	}
}

// TestProblemsAgainstStarts: a kubelet that does not start with what is left of a
// file after it has read it, by Answer.Stops, did not start. Where it ignored
// pod-level resources, it started if nothing stops it.
func TestProblemsAgainstStarts(t *testing.T) {
	// The machine of this case never had a CPU that the file gives to a pod.
	const unfit = "cpu/pod-level-off/pod-extra-cpu"
	problems, harmless := 0, 0
	for _, name := range []string{"cases.jsonl.gz", "extra.jsonl.gz"} {
		for _, c := range readEvery[startCase](t, filepath.Join(testdata, "start", name), effort.Every(4)) {
			gates := map[string]bool{}
			for gate := range strings.SplitSeq(c.Gates, ",") {
				if on, set := strings.CutSuffix(gate, "=true"); set {
					gates[on] = true
				}
			}
			for _, kub := range c.Kubelets {
				blob := cmp.Or(c.Content[kub.Version], c.Content["*"])
				if blob == "" || kub.Varies != nil || c.ID == unfit {
					continue
				}
				for _, a := range Judge([]byte(blob), Options{Kind: c.Kind, Releases: []string{kub.Version}, Gates: gates}).Kubelets {
					switch {
					case a.Stops != "" && kub.Accepted && kub.Stage == "started",
						a.Stops == "" && !kub.Accepted && a.Verdict == Lossy && strings.Contains(c.ID, "/pod-level-off/"):
						t.Errorf("%s: kubelet %s started: %t (%s), and what stops it is %q", c.ID, kub.Version, kub.Accepted, kub.Error, a.Stops)
					case a.Stops != "":
						problems++
					case a.Verdict == Lossy && kub.Accepted:
						harmless++
					}
				}
			}
		}
	}
	if problems < 1900/effort.Every(6) || harmless < 50/effort.Every(6) {
		t.Errorf("only %d problems and %d harmless losses", problems, harmless)
	}
}
