//go:build unix

package host

import (
	"net"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/startup"
)

func TestPluginSockets(t *testing.T) {
	root := plant(t, map[string]string{"var/lib/kubelet/cpu_manager_state": "", "var/lib/kubelet/device-plugins/DEPRECATION": ""})
	t.Chdir(root + "/var/lib/kubelet/device-plugins") // the path of a socket has to be short
	if got := snapshotAt(t, root).PluginSockets; got != startup.SocketsUnknown {
		t.Errorf("without any socket: got %q, want unknown", got)
	}
	for _, step := range []struct {
		socket string
		want   startup.PluginSockets
	}{{"kubelet.sock", startup.SocketsNone}, {"gpu", startup.SocketsFound}} {
		listener, err := net.Listen("unix", step.socket)
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		if got := snapshotAt(t, root).PluginSockets; got != step.want {
			t.Errorf("with the socket %s: got %q, want %q", step.socket, got, step.want)
		}
	}
}
