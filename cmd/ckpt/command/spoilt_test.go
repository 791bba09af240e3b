package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// An archive that a shell has changed on its way is named with the cause, also under another name beside a good node.
func TestSpoiltArchive(t *testing.T) {
	dir := t.TempDir()
	node := filepath.Join(dir, "node-07")
	newFakeNode(t).Write(node)
	var archive, notes strings.Builder
	env := Env{Stdin: strings.NewReader(""), Stdout: &archive, Stderr: &notes, Getenv: func(string) string { return "" }}
	if code := Run(env, []string{"collect", "--root", node}); code != exitGood {
		t.Fatalf("collect: exit %d, want 0\n%s", code, &notes)
	}
	for want, content := range map[string]string{
		"login banner":  "Welcome\n" + archive.String(),
		"saved as text": toUTF16(archive.String()),
	} {
		if err := os.WriteFile(filepath.Join(dir, "node-08"), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{"-", dir} {
			if code, got := runWithInput(content, "verify", path); code != exitUndecided || !strings.Contains(got, want) {
				t.Errorf("verify %s: exit %d, want %d and %q in\n%s", path, code, exitUndecided, want, got)
			}
		}
	}
}
