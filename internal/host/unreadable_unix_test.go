//go:build unix

package host

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// TestUnreadable: one file that cannot be read hides no other.
func TestUnreadable(t *testing.T) {
	root := plant(t, map[string]string{"var/lib/kubelet/config.yaml": "", "var/lib/kubelet/cpu_manager_state": "", "var/lib/kubelet/memory_manager_state": "{}"})
	for _, name := range []string{"config.yaml", "cpu_manager_state"} {
		if err := os.Chmod(filepath.Join(root, node.StateDir, name), 0); err != nil {
			t.Fatal(err)
		}
	}
	dropRoot(t)
	n, err := Read(t.Context(), Options{Root: root})
	if err != nil {
		t.Fatal(err)
	}
	if denied := n.Gaps.Denied(); denied == nil || denied.Path != node.ConfigFile {
		t.Errorf("the first denied file is %v, want %s", denied, node.ConfigFile)
	}
	if !n.Gaps.Has(gap.StateFile) {
		t.Errorf("the gaps are %v, want one for cpu_manager_state", n.Gaps)
	}
	if len(n.Input.Files) != 1 {
		t.Errorf("%d state files were read, want only memory_manager_state", len(n.Input.Files))
	}
}

func TestUnreadableNodeFolderIsNamed(t *testing.T) {
	for _, folder := range []string{"node-1", "node-1/var/lib"} {
		t.Run(folder, func(t *testing.T) {
			root := plant(t, map[string]string{"node-1/var/lib/kubelet/cpu_manager_state": ""})
			dropRoot(t)
			locked := filepath.Join(root, folder)
			if err := os.Chmod(locked, 0); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { os.Chmod(locked, 0o755) })
			places := FindPlaces(Options{}, nil, []string{root})
			if places == nil {
				t.Fatal("the directory was taken for one of single files")
			}
			if _, err := places.Only(t.Context()); !errors.Is(err, fs.ErrPermission) {
				t.Errorf("got %v, want a denied permission", err)
			}
		})
	}
}

// Without root, ckpt cannot look into the directory of pods. That is no sign of another --root-dir.
func TestUnreadablePodsAreNotStray(t *testing.T) {
	root := plant(t, withPod(map[string]string{"proc/self/cgroup": ""}))
	dropRoot(t)
	pods := filepath.Join(root, node.StateDir, "pods")
	if err := os.Chmod(pods, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.Chmod(pods, 0o755) })
	if n := snapshotAt(t, root); !n.Running.HasRunningPods() || n.StrayPods {
		t.Errorf("the running pods are %+v, and StrayPods is %v; want a pod that is not stray", n.Running, n.StrayPods)
	}
}

// dropRoot makes the process an ordinary user who owns the test's temporary directories,
// until the test ends. Root could read any file.
func dropRoot(t *testing.T) {
	const nobody = 65534
	if os.Geteuid() != 0 {
		return
	}
	err := filepath.WalkDir(filepath.Dir(t.TempDir()), func(name string, _ fs.DirEntry, _ error) error { return os.Lchown(name, nobody, -1) })
	if err == nil {
		err = syscall.Seteuid(nobody)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Seteuid(0); err != nil {
			t.Error(err)
		}
	})
}
