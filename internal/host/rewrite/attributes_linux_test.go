package rewrite

import (
	"os"
	"syscall"
	"testing"
)

// A file and its backup look like what was there: who could read it still can.
func TestAttributesAreKept(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("not root")
	}
	const attr, label = "user.label", "kept"
	d, files := newStateDir(t, "device-plugins/kubelet_internal_checkpoint")
	if err := os.Chown(files[0].Path, 12, 34); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setxattr(files[0].Path, attr, []byte(label), 0); err != nil {
		t.Skip(err)
	}
	if err := d.Replace(files); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{files[0].Path, files[0].Backup} {
		var st syscall.Stat_t
		if err := syscall.Stat(path, &st); err != nil || st.Uid != 12 || st.Gid != 34 || st.Mode&0o777 != 0o640 {
			t.Errorf("%s: owner %d:%d, mode %o, %v", path, st.Uid, st.Gid, st.Mode, err)
		}
		buf := make([]byte, 99)
		if n, err := syscall.Getxattr(path, attr, buf); err != nil || string(buf[:n]) != label {
			t.Errorf("%s: %s is %q, %v", path, attr, buf[:max(n, 0)], err)
		}
	}
}
