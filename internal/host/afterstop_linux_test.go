package host

import (
	"maps"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
)

func TestAfterStopRecallsOnlyTheSameKubelet(t *testing.T) {
	for name, c := range map[string]struct {
		change     func(t *testing.T, root string)
		isRecalled bool
	}{
		"nothing has changed": {func(*testing.T, string) {}, true},
		"a flag was added": {func(t *testing.T, root string) {
			if err := os.WriteFile(root+"/etc/default/kubelet", []byte("KUBELET_EXTRA_ARGS=--v=2\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}, false},
		"a kubelet runs again": {func(t *testing.T, root string) {
			t.Chdir(filepath.Join(root, node.StateDir, "device-plugins")) // the whole path is too long for a socket
			listener, err := net.Listen("unix", "kubelet.sock")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { listener.Close() })
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			files := maps.Clone(kubeadm)
			files["etc/default/kubelet"], files["var/lib/kubelet/device-plugins/.keep"] = "", ""
			opts := Options{Root: plant(t, files)}
			before, err := Read(t.Context(), opts)
			if err != nil {
				t.Fatal(err)
			}
			before.Process = new(node.Process)
			c.change(t, opts.Root)
			after, err := Read(AfterStop(t.Context(), before), opts)
			if err != nil {
				t.Fatal(err)
			}
			if isRecalled := after.Process == before.Process; isRecalled != c.isRecalled {
				t.Errorf("the old process is recalled: %t, want %t", isRecalled, c.isRecalled)
			}
		})
	}
}
