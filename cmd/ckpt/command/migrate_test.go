package command

import (
	"encoding/json"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// Real kubelets of many releases have written the same states. ckpt migrate turns each of their files into each other one.
func TestMigrateWritesFilesOfRealKubelets(t *testing.T) {
	knowRelease138(t)
	const recorded = "../../../testdata/kubelets/"
	var index []struct {
		File, Kind string
		State      *json.RawMessage // nil if the state was not recorded
		Writers    []struct{ Writer, Gates string }
	}
	if err := json.Unmarshal([]byte(contentOf(t, recorded+"index.json")), &index); err != nil {
		t.Fatal(err)
	}
	conversions := map[string]int{}
	for _, from := range index {
		for _, to := range index {
			isSameState := from.Kind == to.Kind && from.State != nil && to.State != nil && string(*from.State) == string(*to.State)
			if !isSameState || from.File == to.File || (from.Kind != "cpu" && from.Kind != "memory") {
				continue
			}
			// A bug made kubelet 1.36 write a checksum that no kubelet accepts. ckpt does not imitate that bug.
			const unreadable = "memory/1.36/static-pod-level-odd+PLRM.json"
			if from.File == unreadable || to.File == unreadable {
				continue
			}
			want := contentOf(t, recorded+to.File)
			for _, w := range effort.Few(1, to.Writers) {
				conversions[from.Kind]++
				code, got, errs := runCkpt("migrate", "--kubelet", w.Writer, "--gates="+w.Gates, "-o", "-", recorded+from.File)
				if code != exitGood || got != want {
					t.Errorf("%s for kubelet %s %s: exit code %d, want 0 and the bytes of %s:\n%s%s", from.File, w.Writer, w.Gates, code, to.File, errs, got)
				}
			}
		}
	}
	t.Log("conversions:", conversions)
	if conversions["cpu"] < 20 || conversions["memory"] < 20 {
		t.Error("too few files have the same state")
	}
}
