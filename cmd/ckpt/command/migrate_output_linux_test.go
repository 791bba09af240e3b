package command

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/nolocks"
)

func TestMigrateWithoutLocks(t *testing.T) {
	v2, v4 := recordedFile(t, "cpu/1.29/static-3pods.json"), recordedFile(t, "cpu/1.37/static-3pods.json")
	migrateDir(t, map[string]string{"source": v2, "replaced": "old"})
	nolocks.FailFlock(t, syscall.ENOLCK)

	for _, out := range []string{"new", "replaced"} {
		says(t, "migrate --kubelet 1.37 source -o "+out, exitGood)
		if got := contentOf(t, out); got != v4 {
			t.Errorf("%s has %q", out, got)
		}
	}
	if backups, _ := filepath.Glob("*.ckpt-backup-*"); len(backups) != 1 || contentOf(t, backups[0]) != "old" {
		t.Errorf("the backups are %q, want one with the old content", backups)
	}
	for _, destination := range []string{"--in-place", "-o cpu_manager_state"} {
		says(t, "migrate --kubelet 1.37 source "+destination, exitUndecided, "the file system does not support locks")
	}
	if hidden, _ := filepath.Glob(".*"); len(hidden) > 0 || contentOf(t, "source") != v2 {
		t.Errorf("the source has changed, or these files are left: %q", hidden)
	}

	setContent(t, ".new.lck", "") // another process may hold this lock
	says(t, "migrate --kubelet 1.35 source -o new", exitGood)
	if _, err := os.Stat(".new.lck"); err != nil {
		t.Error(err)
	}
}

func TestMigrateKeepsASourceWithATemporaryName(t *testing.T) {
	v2 := recordedFile(t, "cpu/1.29/static-3pods.json")
	migrateDir(t, map[string]string{"d/out": "", "d/.out.tmp": v2, "d/.out.lck": v2, "d/.out.nxt": v2})
	for link, target := range map[string]string{"to-out": "d/out", "to-source": "d/.out.tmp"} {
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
	}
	for _, source := range []string{"d/.out.tmp", "d/.out.lck", "d/.out.nxt", "to-source"} {
		for _, out := range []string{"d/out", "to-out", "d/out --dry-run"} {
			says(t, "migrate --kubelet 1.37 "+source+" -o "+out, exitUsage, "would delete the source")
		}
		says(t, "migrate --kubelet 1.37 "+source+" -o out", exitGood) // in another directory
		if contentOf(t, source) != v2 {
			t.Errorf("%s has changed", source)
		}
	}
}
