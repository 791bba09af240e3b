package host

import (
	"net"
	"os"
	"path/filepath"
	"testing"
)

// An absolute link at the kubelet's directory means a path within the root, for sockets too.
func TestSocketWithinRoot(t *testing.T) {
	outside := plant(t, layer{"device-plugins/x": ""})
	root := plant(t, layer{"var/lib/x": "", outside + "/device-plugins/x": ""})
	if err := os.Symlink(outside, root+"/var/lib/kubelet"); err != nil {
		t.Fatal(err)
	}
	inside := filepath.Join(root, outside)
	for _, dir := range []string{outside, inside} {
		t.Chdir(dir)
		l, err := net.Listen("unix", "device-plugins/kubelet.sock")
		if err != nil {
			t.Fatal(err)
		}
		n, err := Read(t.Context(), Options{Root: root})
		l.Close()
		if err != nil {
			t.Fatal(err)
		}
		if n.Kubelet.Running != (dir == inside) || n.HostDir != inside {
			t.Errorf("with a socket in %s: running %v, directory %s", dir, n.Kubelet.Running, n.HostDir)
		}
	}
}
