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

// rollBackEmptyMaps continues the README's migration. It gives the files to the README's first example, which is the old program.
const rollBackEmptyMaps = `
	for _, value := range []V2{{}, {Devices: map[string]string{}}} {
		doc, err := v2.EncodeAs("v1", value)
		old := newCheckpoint()
		fmt.Println("rollback:", err, old.UnmarshalCheckpoint(doc.JSON), old.VerifyChecksum())
	}
	return nil
}

var _ = migration()`

func TestReadmeRollsBackAnEmptyMap(t *testing.T) {
	effort.Long(t)
	examples := slices.DeleteFunc(blocks(t), func(b block) bool { return b.file != "README.md" || b.lang != "go" })
	both := examples[0]
	both.lines = slices.Concat(examples[0].lines, []string{"func migration() error {"}, examples[1].lines, []string{rollBackEmptyMaps})
	bin := build(t, map[string]string{both.pkg(): program(both)})

	out, err := exec.Command(filepath.Join(bin, path.Base(both.pkg()))).CombinedOutput()
	if err != nil || strings.Count(string(out), "rollback: <nil> <nil> <nil>") != 2 || strings.Contains(string(out), "WARN") {
		t.Errorf("got %v, want two rollbacks without an error or a warning:\n%s", err, out)
	}
}
