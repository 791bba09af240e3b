//go:build unix

package input

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestResolve(t *testing.T) {
	root, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.MkdirAll(root+"/data/kubelet", 0o755), os.WriteFile(root+"/data/file", nil, 0o600),
		os.Symlink("/data/kubelet", root+"/absolute"), os.Symlink("../../../data", root+"/up"), os.Symlink("data/kubelet", root+"/relative"),
		os.Symlink("/data/new", root+"/dangling"), os.Symlink("loop", root+"/loop"), os.Symlink(root, root+"/outside")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(root)
	for _, c := range []struct {
		root, path, want string
		reason           Reason
	}{
		{root: root, path: "/"},
		{root: root, path: "/absolute/new", want: "/data/kubelet/new"},
		{root: root, path: "absolute/../file", want: "/data/file"},
		{root: ".", path: "/up/file", want: "/data/file"},
		{root: root, path: "/dangling", want: "/data/new"},
		{root: "relative", path: "../new", want: "/data/kubelet/new"},
		{path: "relative/../file", want: "/data/file"},
		{path: "outside/data", want: "/data"},
		{root: root, path: "/outside/data", reason: Missing},
		{root: root, path: "/none/../data", reason: Missing},
		{root: root, path: "/data/file/x", reason: NotDirectory},
		{root: root, path: "/loop", reason: SymlinkLoop},
		{root: "none", path: "/", reason: BadRoot},
		{reason: BadPath},
	} {
		got, err := (&Reader{Root: c.root}).Resolve(c.path)
		if e, failed := errors.AsType[*Error](err); failed && e.Reason != c.reason || !failed && (c.reason != "" || got != root+c.want) {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
