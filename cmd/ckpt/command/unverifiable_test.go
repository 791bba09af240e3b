package command

import (
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// A checksum that may cover an unknown field proves no damage.
func TestUnverifiableFileIsNotCalledCorrupt(t *testing.T) {
	effort.Long(t)
	n, dir := newFakeNode(t), t.TempDir()
	n.UseFilesOf("1.36", "1.29/static-3pods")
	n.ReplaceText(fakenode.MemoryFile, `{"policyName"`, `{"generation":7,"policyName"`)
	n.Files[fakenode.MemoryFile] = regexp.MustCompile(`"checksum":\d+`).ReplaceAll(n.Files[fakenode.MemoryFile], []byte(`"checksum":12345`))
	n.Others = map[string]string{"copy": string(n.Files[fakenode.MemoryFile])}
	n.Write(dir)
	for _, args := range [][]string{{"explain", dir + "/copy"}, {"verify", "--root", dir}} {
		code, said, _ := runCkpt(args...)
		if code != exitBad || strings.Contains(firstLine(said), "corrupt") || !strings.Contains(said, `unknown field "generation"`) {
			t.Errorf("%s: exit code %d, want 1 and the unknown field in place of corruption:\n%s", args[0], code, said)
		}
	}
}
