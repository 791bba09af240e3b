package rewrite

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

const deviceFile = "device-plugins/kubelet_internal_checkpoint"

func namesBelow(t *testing.T, dir string) (names []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		names = append(names, path)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func TestRehearsalLeavesNothingBehind(t *testing.T) {
	d, files := newStateDir(t, "cpu_manager_state", deviceFile)
	want := namesBelow(t, d.Path)
	if err := os.WriteFile(trialFile{dir: d.Path, original: files[0].Path}.path(), []byte("from a crash"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := d.Rehearse(t.Context(), files); err != nil {
		t.Fatal(err)
	}
	if got := namesBelow(t, d.Path); !slices.Equal(got, want) {
		t.Errorf("files are %q, want %q", got, want)
	}
	for _, f := range files {
		check(t, f.Path, "old")
	}
}

// The kernel is the oracle: a rehearsal fails where the real write does, and says what helps.
func TestRehearsalFindsWhatStopsAWrite(t *testing.T) {
	for _, c := range []struct{ name, target, do, undo, want string }{
		{"immutable file", "cpu_manager_state", "chattr +i $0", "chattr -i $0", "chattr -i $0"},
		{"immutable second file", deviceFile, "chattr +i $0", "chattr -i $0", "chattr -i $0"},
		{"append-only file", "cpu_manager_state", "chattr +a $0", "chattr -a $0", "chattr -a $0"},
		{"immutable directory", "device-plugins", "chattr +i $0", "chattr -i $0", "chattr -i $0"},
		{"append-only directory", ".", "chattr +a $0", "chattr -a $0", "chattr -a $0"},
		{"append-only log", Log, ": >$0; chattr +a $0", "chattr -a $0", "chattr -a $0"},
		{"mounted file", "cpu_manager_state", "mount --bind $0 $0", "umount $0", "umount $0"},
		{"read-only directory", "device-plugins", "mount --bind -o ro $0 $0", "umount $0", "read-only"},
		{"full disk", "device-plugins", "mount -t tmpfs -o size=4k none $0 && printf old >$0/kubelet_internal_checkpoint", "umount $0", "no space"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if strings.HasPrefix(c.do, "mount") {
				effort.Mounts(t)
			}
			d, files := newStateDir(t, "cpu_manager_state", deviceFile)
			target := filepath.Join(d.Path, c.target)
			if out, err := exec.Command("sh", "-c", c.do, target).CombinedOutput(); err != nil {
				t.Skipf("%v: %s", err, out)
			}
			t.Cleanup(func() {
				if out, err := exec.Command("sh", "-c", c.undo, target).CombinedOutput(); err != nil {
					t.Errorf("%s: %v: %s", c.undo, err, out)
				}
			})
			before, want := namesBelow(t, d.Path), strings.ReplaceAll(c.want, "$0", target)
			if err := d.Rehearse(t.Context(), files); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the rehearsal ends with %v, want an error with %q", err, want)
			}
			if after := namesBelow(t, d.Path); !slices.Equal(after, before) {
				t.Errorf("files are %q, want %q", after, before)
			}
			if d.Replace(files) == nil {
				t.Error("the files were replaced, want that to fail as the rehearsal did")
			}
		})
	}
}
