package launch

import (
	"path"
	"testing"
)

// Whatever is mounted, a path is unknown or has a clean place in its file system.
func FuzzMounts(f *testing.F) {
	f.Add("22 1 8:1 / / rw - ext4 /dev/sda1 rw\n30 22 8:2 /a\\040b /var/lib rw shared:1 - xfs /dev/sda2 rw\n", "/var/lib/kubelet")
	f.Fuzz(func(t *testing.T, mountinfo, dir string) {
		at := parseMounts(mountinfo).locate(path.Clean(dir))
		known := at != location{}
		if known && (at.device == "" || at.path != path.Clean(at.path)) {
			t.Errorf("%q is at %+v, want a device and a clean path", dir, at)
		}
	})
}
