package kubelet

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// TestRollbacks compares with real kubelets what a writer finds after another release has
// restored its file and written it again.
func TestRollbacks(t *testing.T) {
	t.Parallel()
	var recorded struct {
		Rows []struct {
			Kind, Writer string
			Cases        []string
			Answers      map[string]string
		}
	}
	text, err := os.ReadFile(filepath.Join(testdata, "kubelets", "roundtrip.json"))
	if err == nil {
		err = json.Unmarshal(text, &recorded)
	}
	if err != nil {
		t.Fatal(err)
	}
	index, n := goldensByWriter(t), 0
	for _, row := range recorded.Rows {
		if Kind(row.Kind) == Device {
			continue // recorded without the manager, which drops entries that it cannot decode
		}
		for _, c := range row.Cases {
			for _, other := range slices.Sorted(maps.Keys(row.Answers)) {
				if n++; n%effort.Every(11) != 0 {
					continue
				}
				g := index[row.Kind+"/"+row.Writer+"/"+c+".json"]
				if got := rollBack(t, g, row.Writer, g.gatesOf(row.Writer, c), other); got != row.Answers[other] {
					t.Errorf("%s/%s/%s through %s: %s, want %s", row.Kind, row.Writer, c, other, got, row.Answers[other])
				}
			}
		}
	}
	if n < effort.Every(11) {
		t.Error("no recorded answer was compared")
	}
}

// rollBack answers in the notation of testdata/kubelets/README.md.
func rollBack(t *testing.T, g golden, writer string, writerGates map[string]bool, other string) string {
	restore := func(blob []byte, release string, gates map[string]bool) Answer {
		o := g.options()
		o.Releases, o.Gates = []string{release}, gates
		if v := Judge(blob, o); len(v.Kubelets) == 1 {
			return v.Kubelets[0]
		}
		return Answer{Verdict: Refused}
	}
	release, letters, _ := strings.Cut(other, "[")
	gates := map[string]bool{GatePodLevelResourceManagers: strings.Contains(letters, "P"), GateExclusiveCPUResize: strings.Contains(letters, "X")}
	blob := g.read(t)
	there := restore(blob, release, gates)
	if there.Verdict == Refused {
		return "R"
	}
	rewritten, err := Encode(there.State(), release, gates)
	if err != nil {
		return err.Error()
	}
	switch back := restore(rewritten, releaseOf(writer), writerGates); {
	case bytes.Equal(rewritten, blob):
		return "="
	case back.Verdict == Refused:
		return "W"
	case there.Verdict == Lossy || back.Verdict == Lossy && len(Changes(restore(blob, releaseOf(writer), writerGates).State(), back.State())) > 0:
		return "LOSSY"
	}
	return "ok"
}
