package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// The sockets beside it tell a lost file of the device manager from one that was never needed.
func TestDeviceFileIsMissing(t *testing.T) {
	for _, tt := range effort.Few(2, []struct {
		socket, says string
		code         int
	}{
		{"gpu.sock", "may give devices that are in use to other pods", 1},
		{"kubelet.sock", "pods keep their CPUs, memory and devices.", 0},
		{"", "which may be devices", 3},
	}) {
		n := fakenode.New(t, runCkpt)
		n.StartContainers()
		n.EditAllocated(func(pods map[string]kubelet.PodResources) {
			worker := pods[fakenode.DPDKPod].ContainerResources["worker"]
			worker.Requests["example.com/gpu"] = worker.Requests["cpu"]
			worker.Limits["example.com/gpu"] = worker.Requests["cpu"]
		})
		delete(n.Files, fakenode.DeviceFile)
		if tt.socket != "" {
			n.Others["var/lib/kubelet/device-plugins/"+tt.socket] = ""
		}
		dir := t.TempDir()
		n.Write(dir)
		if code, out, _ := runCkpt("verify", "--root", dir); code != tt.code || !strings.Contains(out, tt.says) {
			t.Errorf("socket %q: exit code %d: %s\nwant %d and %q", tt.socket, code, out, tt.code, tt.says)
		}
	}
}
