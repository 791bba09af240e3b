package command

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// A kubelet opens its pod resources socket before it reads its state files, also in a crash loop.
func TestOnlyAStartedKubeletIsAskedToDrain(t *testing.T) {
	for title, test := range effort.FewOf(2, map[string]struct {
		hasDeviceSocket, deviceSocketIsStale bool
		age                                  time.Duration
		wantDrain                            bool
	}{
		"started":               {hasDeviceSocket: true, wantDrain: true},
		"starting again":        {hasDeviceSocket: true, deviceSocketIsStale: true},
		"first start":           {age: -time.Hour}, // it stays new however long the test takes
		"device socket deleted": {age: time.Hour, wantDrain: true},
	}) {
		n, root := newFakeNode(t), socketDir(t)
		n.StartContainers()
		n.Files[fakenode.DeviceFile] = n.Files[fakenode.DeviceFile][:900]
		n.Write(root)
		podsSocket := root + "/var/lib/kubelet/pod-resources/kubelet.sock"
		serveGRPC(t, podsSocket, nil)
		setModTime(t, podsSocket, time.Now().Add(-test.age))
		if test.hasDeviceSocket {
			listener := listenAt(t, root+"/var/lib/kubelet/device-plugins/kubelet.sock")
			if test.deviceSocketIsStale {
				listener.Close()
			}
		}
		archive := filepath.Join(t.TempDir(), "node.tar.gz")
		runCkpt("collect", "--root", root, archive)
		for _, input := range []string{"--root=" + root, archive} {
			code, out, errs := runCkpt("verify", input)
			if code != exitBad || strings.Contains(out, "kubectl drain") != test.wantDrain {
				t.Errorf("%s, %s: exit code %d, want 1 and drain %t:\n%s%s", title, input, code, test.wantDrain, out, errs)
			}
		}
	}
}

// The archive was collected in a crash loop, by a ckpt that recorded the kubelet as listening.
func TestRecordedCrashLoopGetsNoDrain(t *testing.T) {
	code, out, errs := runCkpt("verify", "testdata/crash-loop.tar.gz")
	if code != exitBad || strings.Contains(out, "kubectl drain") || !strings.Contains(out, "set reservedMemory") {
		t.Errorf("exit code %d, want 1 and advice to revert the change:\n%s%s", code, out, errs)
	}
}
