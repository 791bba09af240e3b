package doctest

import (
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// readEmptyMaps continues the README's migration. The README's first example is the old program, which reads its own files and those
// of a rollback. The new program must recognize the old program's files.
const readEmptyMaps = `
	for _, written := range []map[string]string{nil, {}} {
		for _, beforeReading := range []map[string]string{nil, {}} {
			own, err := (&Checkpoint{Devices: written}).MarshalCheckpoint()
			old := &Checkpoint{Devices: beforeReading}
			fmt.Println("read:", err, old.UnmarshalCheckpoint(own), old.VerifyChecksum())

			doc, err := v2.Detect(own)
			fmt.Println("detected:", doc.Version, err)

			doc, err = v2.EncodeAs("v1", V2{Devices: written})
			old = &Checkpoint{Devices: beforeReading}
			fmt.Println("read:", err, old.UnmarshalCheckpoint(doc.JSON), old.VerifyChecksum())
		}
	}
	return nil
}

var _ = migration()`

func TestReadmeReadsNilAndEmptyMaps(t *testing.T) {
	effort.Long(t)
	examples := readmeExamples(t)
	both := examples[0]
	both.lines = slices.Concat(examples[0].lines, []string{"func migration() error {"}, examples[1].lines, []string{readEmptyMaps})
	bin := build(t, map[string]string{both.pkg(): program(both)})

	out, err := exec.Command(filepath.Join(bin, path.Base(both.pkg()))).CombinedOutput()
	if err != nil || strings.Count(string(out), "read: <nil> <nil> <nil>") != 8 || strings.Contains(string(out), "WARN") {
		t.Errorf("got %v, want eight reads without an error or a warning:\n%s", err, out)
	}
	if strings.Count(string(out), "detected: v1 <nil>") != 4 {
		t.Errorf("want four files that are detected as v1:\n%s", out)
	}
}
